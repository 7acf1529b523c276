"""The load balancers on the nodes: machines lose their power and their network."""
import contextlib
import imaplib
import json
import smtplib
import subprocess
import threading
import time

from clients import PASSWORD, trust_all
from load import ANN, Load, eventually
from machine import check
from manual import recipe

SHARED = "192.0.2.10"


def holders(operator):
    return [m for m in operator.machines.values() if m.output(f"ip -o address show to {SHARED}") != [""]]


def is_candidate(machine):
    """keepalived is past its start-up delay and its first election, and HAProxy reaches a node."""
    said = machine.output("curl -sf -o /dev/null 127.0.0.1:9181/alive && ps -o etimes= -p $(systemctl show -P MainPID keepalived)")[0]
    return said.strip().isdigit() and int(said) >= 10


def holder(operator):
    """Once every node could take the address, and one has it."""
    for m in operator.machines.values():
        eventually(lambda: is_candidate(m), f"the load balancer does not start on {m.name}", 60)
    return eventually(lambda: len(found := holders(operator)) == 1 and found[0], "not exactly one node has the shared address", 60)


def cable(machine, is_plugged):
    """Unplugged, the machine is silent, and its own link stays up."""
    subprocess.run(["ip", "link", "set", f"vb-{machine.name}", *(["master", "lan"] if is_plugged else ["nomaster"])], check=True)


def first_served():
    """The seconds until a new connection has had a message acknowledged. One starts every 0.2 s."""
    start, served = time.monotonic(), []

    def attempt():
        with contextlib.suppress(OSError), smtplib.SMTP_SSL(SHARED, 465, "client.example", timeout=10, context=trust_all()) as s:
            s.login(ANN, PASSWORD)
            s.sendmail(ANN, [ANN], f"From: {ANN}\r\nSubject: 0 again\r\n\r\nHello.\r\n")
            served.append(time.monotonic() - start)

    threads = []
    while not served:
        check(time.monotonic() < start + 60, "no new connection is served")
        threads.append(threading.Thread(target=attempt))
        threads[-1].start()
        time.sleep(0.2)
    return min(served), threads


def load_expunge():
    with imaplib.IMAP4_SSL(SHARED, ssl_context=trust_all(), timeout=60) as c:
        c.login(ANN, PASSWORD)
        c.select("INBOX")
        found = c.search(None, "NOT", "SUBJECT", "submission", "NOT", "SUBJECT", "server")[1][0].split()
        c.store(b",".join(found), "+FLAGS", r"(\Deleted)")
        c.expunge()


def power_off(operator, prepare=None):
    """Of the machine that has both the shared address and the leadership. prepare: is called with the one that replaces it."""
    mail1, victim, mail3 = (operator.machines[name] for name in ("mail1", "mail2", "mail3"))
    holder(operator)
    for m in mail3, mail1:
        m.feed("systemctl stop merlion-balancer", "")
    eventually(lambda: holders(operator) == [victim], "a stopped load balancer does not hand the address over", 30)
    for m in mail1, mail3:
        m.feed("systemctl start merlion-balancer", "")
    mail1.feed("mailctl leader transfer mail2 --wait", "")
    check(holder(operator) is victim, "the address has moved back")
    nodes = json.loads(mail1.feed("mailctl balancer status --json", ""))["nodes"]
    check({n["name"]: n["holds"] for n in nodes} == {"mail1": False, "mail2": True, "mail3": False}, f"balancer status: {nodes}")
    load = Load(SHARED)
    load.verify()
    usual, _ = first_served()
    cable(victim, False)
    threading.Thread(target=victim.end).start()
    wait, attempts = first_served()
    operator.say(f"mail2 is off, with the address and the leadership: a new message is accepted after {wait:.1f} s (usually {usual:.1f} s)")
    victim.process.wait(30)
    operator.buy("mail2")
    if prepare:
        prepare(operator.machines["mail2"])
    before = holders(operator)
    operator.follow(recipe("Replace a failed node"))
    check([holder(operator)] == before, "the address has moved as a node was replaced")
    load.verify(operator.machines["mail2"].address)
    operator.say(load.finish())
    for m in operator.machines.values():
        servers = m.output("grep -c 'server .*:9180' /run/merlion-balancer/haproxy.cfg; ps -o user= -C haproxy | sort -u")
        check(servers == ["6", "haproxy", "root"], f"the health checks and the users of HAProxy on {m.name}: {servers}")
    check(any(" submissions/mail" in line for line in before[0].output("journalctl -u haproxy -o cat")), "HAProxy logs no connection")
    for thread in attempts:
        thread.join()
    load_expunge()


def cut_off(operator):
    victim = holder(operator)
    cable(victim, False)
    eventually(lambda: len(found := holders(operator)) == 1 and found != [victim], "a node that is cut off keeps the address", 30)
    successor = holders(operator)
    cable(victim, True)
    eventually(lambda: is_candidate(victim), "its HAProxy reaches no node", 60)
    time.sleep(4)  # it would take the address within this time
    check(holders(operator) == successor, "the address has moved back")
    operator.say("a node that is cut off gives the shared address up")


def drill(operator):
    """Under the sandbox of maild.service, and systemd's watchdog."""
    first = operator.machines["mail1"]
    eventually(lambda: "refused" not in str(first.output("mailctl cluster drill --preview")), "a drill stays unsafe", 60)
    operator.follow(recipe("Rehearse a failover"))
    record = json.loads("".join(first.output("mailctl cluster drill status --json")))
    waits = [step["wait_ms"] for step in record["steps"] if step["kind"] == "away"]
    check(record["state"] == "passed" and len(waits) == 3, f"the drill: {record}")
    operator.say(f"a failover drill passes, with waits of {waits} ms")


def faults_are_reported(operator):
    def reports(text):
        return text in " ".join(first.output("mailctl status"))
    first = holder(operator)
    second = next(m for m in operator.machines.values() if m is not first)
    first.feed("systemctl restart maild", "")
    check(holders(operator) == [first], "a restart of maild has moved the address")
    first.feed("mount --bind /bin/false /usr/bin/mailctl && sleep 100", "")
    first.feed("sleep 30 && umount /usr/bin/mailctl", "")
    check(holders(operator) == [first], "a ready node has stopped its load balancer, because the files could not be updated")
    second.feed("systemctl stop merlion-balancer", "")
    eventually(lambda: reports("its load balancer is not running"), "a stopped load balancer is not reported")
    second.feed("systemctl start merlion-balancer", "")
    holder(operator)
    second.feed(f"ip address add {SHARED}/32 dev lo", "")  # as keepalived would if a firewall blocked VRRP
    eventually(lambda: reports("and so does another node"), "two holders of the address are not reported")
    second.feed(f"ip address del {SHARED}/32 dev lo", "")
    first.feed("systemctl restart merlion-balancer", "")  # clients may have learned the other machine's MAC address
    holder(operator)
    operator.say("status reports a stopped load balancer, and two holders of the address")


def removed_node_stops(operator):
    """It keeps running, and its HAProxy still reaches the others. It must not claim the address beside their holder."""
    kept = holder(operator)
    removed = next(m for m in operator.machines.values() if m is not kept)
    kept.feed(f"mailctl node remove {removed.name} --yes --wait", "")
    deadline = time.monotonic() + 170
    while removed.output("systemctl is-active keepalived") == ["active"]:
        check(holders(operator) == [kept], "the shared address has moved, or two machines have it")
        check(time.monotonic() < deadline, "a removed node keeps its load balancer")
        time.sleep(1)
    operator.say("a removed node stops its load balancer, and never takes the address")
