"""Last logins, logins from new networks and jumps in sending and downloading, with the manual's recipes."""
import json
import re
import shlex
import time
from pathlib import Path

from support.api import Api
from support.cluster import PASSWORD, TOP, check, wait_for
from support.jmap import Jmap
from support.logins import LOGINS
from support.mail import Imap, Pop3, Smtp
from support.mailctl import ask
from support.manual import mailctl_lines
from support.submit import Submit, message

KINDS = "network", "sending", "download"


class From:
    """A node, for clients that connect from another loopback address."""

    def __init__(self, node, source):
        self.node, self.source, self.cluster = node, source, node.cluster

    def connect(self, service, timeout=60):
        return self.node.connect(service, timeout, self.source)


def recipe(node, page, heading):
    """Runs the commands of a section of the manual, and returns their output."""
    lines = mailctl_lines(Path(TOP, "docs", "guide", page).read_text(), heading)
    return "".join(node.ctl(*shlex.split(line, comments=True)).stdout for line in lines)


def last_logins(node, user):
    return {row["protocol"]: row for row in ask(node, "user", "show", user)["last_logins"]}


def events(cluster):
    return [sum(n.metric(f'merlion_unusual_use_total{{kind="{kind}"}}') for n in cluster.nodes) for kind in KINDS]


def events_wait(cluster, expected):
    wait_for(lambda: events(cluster) == expected, 30, lambda: f"events: {events(cluster)}, not {expected}", every=0.2)


def first_logins(cluster, ann, bob, idle):
    """All nodes write the same record at once."""
    node = cluster.nodes[0]
    for i, login in enumerate(LOGINS.values()):
        wire, refusal = login(cluster.nodes[i % 3], ann, PASSWORD)
        check(wire, refusal)
        wire.close()
    check(not LOGINS["imap"](node, idle, "a wrong password")[0], "a wrong password is accepted")
    wait_for(lambda: list(last_logins(node, ann)) == list(LOGINS), 30, lambda: f"last logins: {last_logins(node, ann)}", every=0.2)
    rows = last_logins(node, ann).values()
    check(all(r["client"].startswith("127.0.0.") and abs(r["time_ms"] / 1000 - time.time()) < 300 for r in rows), rows)
    wait_for(lambda: time.time() > max(r["time_ms"] for r in rows) / 1000 + 1.5, 10, "the clock stands still")
    Imap(From(node, "127.0.5.1"), bob).logout()
    wait_for(lambda: last_logins(node, bob), 30, "no last login", every=0.2)
    users = ask(node, "user", "list", "--sort", "last-login")["users"]
    check([u["address"] for u in users] == [bob, ann, idle] and users[2]["last_login_ms"] is None, users)
    shown = recipe(node, "users-and-quotas.md", "Last login")
    check(re.search(r"Last pop3 login: \d{4}-.* UTC from 127\.0\.0\.", shown) and "LAST LOGIN" in shown, shown)


def no_write_per_login(cluster, bob):
    def entries():
        before = cluster.verify()
        for node in cluster.nodes * 4:
            Imap(From(node, "127.0.5.2"), bob).logout()
            time.sleep(0.1)  # spans a round of the writers
        return cluster.verify() - before - 1
    check(any(entries() == 0 for _ in range(5)), "repeated logins are written to the log")


def on_the_web(cluster, bob):
    node = cluster.nodes[0]
    Api(node, source="127.0.11.1").login(bob, PASSWORD)
    events_wait(cluster, [2, 1, 1])
    check("web login from 127.0.11.1" in node.ctl("audit", "unusual", bob).stdout, "the web login is not reported")
    jmap = Jmap(node, bob, source="127.0.5.1")
    jmap.download(jmap.upload(bytes(700_000))["blobId"])
    jmap.call("Core/echo", text="x" * 700_000)
    events_wait(cluster, [2, 1, 2])


def web_only(node, user):
    Api(node).login(user, PASSWORD)
    login = last_logins(node, user)
    listed = {u["address"]: u["last_login_ms"] for u in ask(node, "user", "list", "--sort", "last-login")["users"]}
    check(list(login) == ["web"] and listed[user] == login["web"]["time_ms"] == next(iter(listed.values())), f"{login}, {listed}")


def run(t):
    cluster = t.cluster()
    a, b, c = cluster.nodes
    ann, bob, idle = users = "ann@example.org", "bob@example.org", "idle@example.org"
    a.ctl("domain", "add", "example.org")
    for user in users:
        a.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    exported = a.ctl("export").stdout
    first_logins(cluster, *users)
    check(a.ctl("export").stdout == exported, "export lists last logins")
    no_write_per_login(cluster, bob)
    check(events(cluster) == [0, 0, 0], "events while learning")

    recipe(a, "rate-limits.md", "Settings for unusual use")
    check("expected a number" in a.ctl("settings", "set", "unusual.recipients", "many", ok=False).stderr, "a bad floor is accepted")
    for name, value in ("learning_days", "0"), ("recipients", "8"), ("download_mb", "1"):
        a.ctl("settings", "set", f"unusual.{name}", value)
    Smtp(a, "lmtp").send("x@example.net", [ann], message("large", "x@example.net", ann, 400_000))
    sieve, _ = LOGINS["managesieve"](a, ann, PASSWORD)
    sieve.send(b'PUTSCRIPT "hide" {8+}\r\ndiscard;\r\nSETACTIVE "hide"\r\n')
    check(sieve.line().startswith(b"OK") and sieve.line().startswith(b"OK"), "the script is not active")

    for node in cluster.nodes:
        Imap(From(node, "127.0.9.1"), ann).logout()
    events_wait(cluster, [1, 0, 0])
    for i, node in enumerate(cluster.nodes * 3):  # no node sees more than the floor
        Submit(node, ann).send(ann, [idle], message(f"m{i}", ann, idle))
    events_wait(cluster, [1, 1, 0])
    Imap(a, ann).fetch_all("INBOX")
    Pop3(b, ann).lines("RETR 1")
    Imap(c, ann).fetch_all("INBOX")
    events_wait(cluster, [1, 1, 1])

    imap = Imap(b, ann)
    wait_for(lambda: ask(b, "user", "show", ann)["messages"] == 4, 30, "not one notice for each event", every=0.2)
    imap.select("INBOX")
    check("SEARCH 2" in repr(imap.do('SEARCH BODY "imap login from 127.0.9.1"')), "the notice lacks the address")
    rows = json.loads(c.ctl("audit", "unusual", ann, "--json").stdout)["commands"]
    check(sorted(r["command"] for r in rows) == sorted(f"unusual {kind} {ann}" for kind in KINDS), rows)
    shown = recipe(a, "rate-limits.md", "Finding events")
    check("9 recipients today" in shown and "127.0.9.1" in shown, shown)
    check(sum(len(re.findall("unusual use.*account=" + ann, n.log_text())) for n in cluster.nodes) == 3, "not one log line for each event")
    check(events(cluster) == [1, 1, 1], "an event was repeated")
    on_the_web(cluster, bob)
    web_only(a, idle)
    cluster.verify()
