"""Only nodes that have joined count as voters, a join token names its cluster, and members share their configuration."""
import json
import os
import subprocess
import time

from support.alerts import Hooks, alert_list, wait_sent
from support.cluster import check, wait_for

SAME, OTHER, NO_MEMBER, CANNOT_TELL = 0, 1, 3, 4


def maild(node, *words, text=""):
    return subprocess.run([os.path.join(node.cluster.build, "maild"), *words, "--config", node.conf], input=text, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)


def must(node, *words, text=""):
    r = maild(node, *words, text=text)
    check(r.returncode == 0, f"maild {' '.join(words)} on {node.name}: {r.stdout}")
    return r.stdout


def invite(member, new, *words):
    words = words or ("add",)
    return json.loads(member.ctl("node", *words, new.name, f"{new.host}:{new.port['peer']}", "--json").stdout)["token"]


def join(node, token):
    must(node, "join", text=token)
    node.start()


def without_name(token):
    """As a member prints it that has no metadata yet."""
    return token.split(",", 1)[1]


def verdict(node, token, expected, reason=""):
    r = maild(node, "join", "--check", text=token)
    check(r.returncode == expected and reason in r.stdout,
          f"{node.name} exits with {r.returncode} for {token!r}, not {expected}: {r.stdout}")


def expect(node, *codes):
    def found():
        return sorted(c for c in node.cluster.status(node)["codes"] if c in ("two-voters", "voter-missing", "single-copy"))
    wait_for(lambda: found() == list(codes), 60, lambda: f"the problems are {found()}, not {codes}")


def printed_command(member):
    for name, address, options in (("mx", "localhost:9", " --host localhost --name mx"),
                                   ("m$x", "[::1]:9", ""), ("mx", "127.0.0.1:9", " --name mx")):
        command = "merlion-setup --join --inherit" + options
        result = json.loads(member.ctl("node", "add", name, address, "--json").stdout)
        check(result["command"] == command, f"node add {name} {address}: {result}")
        member.ctl("node", "remove", name, "--yes")


def shared_config(member, new, token):
    """A tiebreaker's file is not the cluster's."""
    def shown(**node):
        member.stop()
        member.configure("node", **node)
        member.start()
        member.cluster.leader(60)
        return maild(new, "join", "--show-config", text=token)
    member.configure("peer", voters=3)
    r = shown(clients="no")
    check(r.returncode == 1 and "no member shares" in r.stdout, f"from a node that serves no clients: {r.stdout}")
    sections = shown(clients=None).stdout.strip().split("\n\n")
    with open(member.conf) as f:
        own = [s.strip() for s in f.read().split("\n\n") if s.startswith(("[listener ", "[http]", "[filter]"))]
    rest = "\n".join(s for s in sections if s not in own)
    check(len(own) > 3 and set(own) <= set(sections), f"--show-config prints {sections}, not {own}")
    check("\nvoters = 3" in rest and not any(f"\n{key} =" in rest for key in ("name", "data", "listen", "advertise", "socket", "key")),
          f"--show-config also prints {rest}")
    wrong = token[:-1] + ("X" if token[-1] != "X" else "Y")
    r = maild(new, "join", "--show-config", text=wrong)
    check(r.returncode == 1 and "listen" not in r.stdout, f"with a wrong token: {r.stdout}")


def growth(hooks, first, second, third):
    """Returns the tokens of the second and the third node."""
    tokens = invite(first, second), invite(first, third)
    expect(first)
    verdict(second, tokens[0], NO_MEMBER)
    verdict(first, without_name(tokens[0]), OTHER, "a cluster of its own")
    shared_config(first, second, tokens[0])
    join(second, tokens[0])
    expect(first, "two-voters")
    wait_for(lambda: any(a["state"] == "maintenance" for a in alert_list(first)["alerts"]), 60, lambda: f"alerts: {alert_list(first)}")
    time.sleep(4)  # two delays
    check(not any(r.body["group"] == "two-voters" for r in hooks.at("/json")), "an alert while the cluster grows")
    join(third, without_name(tokens[1]))
    expect(first)
    return tokens


def replacement(hooks, first, dead, new):
    def news():
        return [r.body for r in hooks.at("/json")[earlier:]]

    def open_with(code):
        return {n["id"] for n in news() if n["status"] == "firing" and code in (p["code"] for p in n["problems"])}

    def resolved():
        return incident & {n["id"] for n in news() if n["status"] == "resolved"}
    first.cluster.wait_well()
    first.ctl("leader", "transfer", first.name, "--wait")
    wait_sent(first)
    earlier = len(hooks.at("/json"))
    dead.kill()
    incident = wait_for(lambda: open_with("unreachable"), 60, "no alert for a dead node")
    token = invite(first, new, "replace", "--yes", dead.name)
    wait_for(lambda: open_with("voter-missing"), 60, "no alert for a replacement that does not come")
    check(open_with("voter-missing") == incident and not resolved(), "the dead node's alert has ended")
    must(new, "join", text=token)  # it has a certificate now, but does not run
    expect(first, "two-voters", "voter-missing")
    new.start()
    expect(first)
    wait_for(lambda: resolved() or any(c.startswith("slow-") for c in first.cluster.status()["codes"]), 120, "the alert stays open")


def recovery(first, second, tokens):
    """The second node goes on alone."""
    for token in tokens:
        verdict(second, token, SAME)
    verdict(second, without_name(tokens[1]), CANNOT_TELL)
    verdict(second, "cluster=0000000000000001," + without_name(tokens[0]), OTHER, "cluster 0000000000000001")
    for n in first.cluster.nodes:
        if n.pid():
            n.stop()
    verdict(second, tokens[1], SAME)
    must(second, "recover", "--lead")
    second.start()
    wait_for(second.ready, 60, "the recovered node does not serve")
    token = invite(second, first)
    expect(second, "single-copy", "voter-missing")
    verdict(first, token, OTHER, "recovered without this node")
    verdict(second, token, SAME)
    verdict(second, tokens[0], SAME)
    verdict(second, tokens[1], OTHER, "the token is of the old one")
    verdict(second, "", CANNOT_TELL)
    must(first, "reset", "--yes")
    verdict(first, token, NO_MEMBER)
    join(first, token)
    expect(second, "two-voters")


def restore(t, restored, old, absent):
    backup, earlier = t.folder("backup"), invite(old, absent)
    old.ctl("backup", "run", backup, "--plain")
    old.stop()
    restored.stop()
    must(restored, "reset", "--yes")
    must(restored, "restore", backup)
    restored.start()
    wait_for(restored.ready, 60, "the restored node does not serve")
    verdict(old, invite(restored, old), OTHER, "recovered without this node")
    verdict(old, earlier, SAME)
    verdict(restored, earlier, OTHER, "the token is of the old one")


def first_command(member, new):
    """The command that follows `cluster init` finds the newest format."""
    def state_format(node):
        return json.loads(node.ctl("upgrade", "--json").stdout)["format"]
    new.start()
    new.ctl("cluster", "init")
    check(state_format(new) == state_format(member), "a new cluster begins with an old format")
    new.stop()


def run(t):
    cluster, hooks = t.cluster(nodes=1), Hooks(t)
    cluster.machines_add(4)
    first, second, third, fourth, fifth = cluster.nodes
    first_command(first, fifth)
    first.ctl("settings", "set", "alert.delay_s", "2")
    first.ctl("settings", "set", "alert.webhooks", f"json {hooks.url}/json")
    tokens = growth(hooks, first, second, third)
    t.say("growing causes no alert")
    replacement(hooks, first, third, fourth)
    t.say("the alert for a dead node lasts until its replacement votes")
    printed_command(first)
    recovery(first, second, tokens)
    restore(t, first, second, third)
    t.say("tokens tell a recovered or restored cluster from the old one")
