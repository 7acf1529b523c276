"""Breaks each part of a way in, one at a time, with real HAProxy and keepalived. At a standby, the status must name the fault, and the
address must stay. At the holder, an outside client must get its service back. MERLION_CASES selects faults."""
import collections
import dataclasses
import fnmatch
import itertools
import json
import os
import re
import threading
import time

from support.cluster import check, wait_for
from support.health import say_alert
from support.hosts import MADE, NETWORK, PATIENCE_S, SHARED, SHARED6, Lan, each

PORTS = [993, 143, 995, 4190, 465, 587, 25, 443, 80]
MAIL_PORTS = "{ " + ", ".join(map(str, PORTS)) + " }"
# Exactly what the installation page opens.
FIREWALL = ["ct state established,related accept", "meta l4proto { icmp, ipv6-icmp } accept", f"tcp dport {MAIL_PORTS} accept",
            "ip saddr 192.0.2.131-192.0.2.139 tcp dport { 7450, 7451, 9180 } accept",
            "ip saddr 192.0.2.131-192.0.2.139 ip protocol 112 accept", "drop"]
CODES = ("way-in-fails", "balancer-omits-node")


@dataclasses.dataclass
class Fault:
    plant: object  # both are called with the machine
    repair: object
    text: str  # of the condition; empty: no test of a standby shows it
    stops_logins: bool = True


def rule(line, text, **more):
    return Fault(lambda m: m.firewall(line, *FIREWALL), lambda m: m.firewall(*FIREWALL), text, **more)


def commands(plant, repair, text, **more):
    return Fault(lambda m: m.must(plant), lambda m: m.must(repair), text, **more)


def trust(nodes, networks):
    for node in nodes:
        node.must(f"sed -i 's|^proxy_trusted = .*|proxy_trusted = {networks}|' /etc/merlion/maild.conf")
    for node in nodes:
        node.must("systemctl restart maild")
        wait_for(lambda: node.ask("status").get("leader"), PATIENCE_S, f"{node.name} does not return", 0.3)


def member_forget(m):
    other = next(node for node in m.lan.machines if node is not m)
    m.must(f"""printf '#!/bin/sh\\nexit 1\\n' >/run/false; chmod +x /run/false; mount --bind /run/false $(command -v mailctl)
        sleep 1; sed -i '/server {other.name} /d' {MADE}/haproxy.cfg; systemctl reload haproxy""")


def service_restart(m):
    m.firewall(*FIREWALL)
    m.must("systemctl restart merlion-balancer")


HAPROXY = "$(pgrep -x haproxy)"
FAULTS = {
    **{f"port-{port}": rule(f"tcp dport {port} drop", f"IPv4 port {port}, IPv6 port {port}:", stops_logins=port == 993) for port in PORTS},
    "ports-rejected": rule(f"tcp dport {MAIL_PORTS} reject", "all ports: no other node can connect"),
    "ipv4": rule(f"meta nfproto ipv4 tcp dport {MAIL_PORTS} drop", "fails on IPv4 port"),
    "ipv6": rule("meta nfproto ipv6 drop", "fails on IPv6 port"),
    "ipv6-off": Fault(lambda m: m.must("sysctl -qw net.ipv6.conf.eth0.disable_ipv6=1"),
                      lambda m: m.must(f"sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0; ip address add {m.address6}/64 dev eth0 nodad"),
                      "no IPv6 route"),
    "service-stopped": commands("systemctl stop merlion-balancer", "systemctl start merlion-balancer", "not running"),
    "haproxy-frozen": commands(f"kill -STOP {HAPROXY}", f"kill -CONT {HAPROXY}", "not running"),
    "keepalived-fault": commands("mount --bind /bin/false /usr/bin/curl", "umount /usr/bin/curl", "fault state"),
    "stale-members": Fault(member_forget, lambda m: m.must("umount $(command -v mailctl)"), "checks do not reach", stops_logins=False),
    "shared-address": Fault(lambda m: m.firewall(f"ip daddr {SHARED} drop", *FIREWALL), service_restart, ""),
}
QUICK = {"standby": ["port-4190", "keepalived-fault"], "holder": ["port-993", "ipv6"]}


class Client(threading.Thread):
    """Logs in five times a second, at each address, and notes when it failed."""

    def __init__(self, lan):
        super().__init__()
        self.lan, self.attempts, self.failures, self.ends = lan, [], [], threading.Event()

    def attempt(self, address):
        began = time.monotonic()
        if not self.lan.logs_in(address):
            self.failures.append((began, address))

    def lost_s(self):
        """At the worst address."""
        worst = max(collections.Counter(address for _, address in self.failures).values(), default=0)
        return self.lasted * worst * len(self.lan.shared) / len(self.attempts)

    def run(self):
        began = time.monotonic()
        while not self.ends.wait(0.2):
            for address in self.lan.shared:
                self.attempts.append(threading.Thread(target=self.attempt, args=[address]))
                self.attempts[-1].start()
        self.lasted = time.monotonic() - began

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.join()
        for attempt in self.attempts:
            attempt.join()


def faults(member):
    return [c for c in member.ask("status").get("conditions", []) if c["code"] in CODES]


def balancers(member):
    return member.ask("balancer status").get("balancers", [])


def out_of_rotation(member):
    return [m.name for m in member.lan.machines if not member.works(f"curl -sf {m.address}:9180/readyz/read")]


def wait_sound(lan):
    """Another machine has seen every way in work, and each standby could take over."""
    def is_sound(m):
        found = balancers(m)
        return len(found) == len(lan.machines) and not faults(m) and all(
            b["state"] == "works" and b["keepalived"] in ("master", "backup") and len(b["uses"]) == len(found) for b in found)
    for m in lan.machines:
        wait_for(lambda: is_sound(m), PATIENCE_S, lambda: m.run("mailctl balancer status; mailctl status").stdout, 0.5)
    return lan.holder()


def cluster_make(lan):
    machines = lan.add(1, 2, 3)
    for m in machines:
        m.firewall(*FIREWALL)
    lan.three_nodes(machines)
    holder = wait_sound(lan)
    for b in balancers(holder):
        check(sorted((w["address"], w["port"]) for w in b["ways"]) == sorted((a, p) for a in lan.shared for p in PORTS), f"ways: {b}")
        check(all(w["witness"] not in (None, b["name"]) and w["age_ms"] is not None for w in b["ways"]), f"witnesses: {b}")
    return machines


def chosen(t, role):
    patterns = os.environ.get("MERLION_CASES", "").split() or (QUICK[role] if t.quick else ["*"])
    return {name: fault for name, fault in FAULTS.items() if any(fnmatch.fnmatch(name, p) for p in patterns)}


def moves(lan):
    """The first node's taking the address counts as one."""
    taken = sorted((time.strptime(at), m.name) for m in lan.machines
                   for at in re.findall(r"(?m)^(.*): .* Entering MASTER", m.log("keepalived")))
    return len(list(itertools.groupby(name for _, name in taken)))


def standby_breaks(t, lan, name, fault):
    holder, moved = wait_sound(lan), moves(lan)
    standby = next(m for m in lan.machines if m is not holder)
    fault.plant(standby)
    began = time.monotonic()
    wait_for(lambda: any(n["subject"] == standby.name and fault.text in n["detail"] for n in faults(holder)), PATIENCE_S,
             lambda: f"{name} at {standby.name} is not named: {faults(holder)}", 0.5)
    t.say(f"standby, {name}: named after {time.monotonic() - began:.0f} s")
    check(all(n["subject"] == standby.name for n in faults(holder)), f"{name}: another node is blamed: {faults(holder)}")
    status = holder.run("mailctl balancer status --json")
    fails = any(way["state"] == "fails" for b in json.loads(status.stdout)["balancers"] for way in b["ways"])
    check(status.returncode == int(fails), f"{name}: balancer status exits with {status.returncode}: {status.stdout}")
    check(holder.works("mailctl status") != fails, f"{name}: the exit status of mailctl status")
    if name.startswith("port-"):
        check(out_of_rotation(holder) == [standby.name], f"{name}: out of the rotation: {out_of_rotation(holder)}")
        check([c["severity"] for c in faults(holder)] == ["warning"], f"{name}: not one warning: {faults(holder)}")
        say_alert("way-in-fails", "ticket")
    check(holder.works("mailctl node ok-to-stop"), f"{name}: the holder may not stop, although a good standby is left")
    fault.repair(standby)
    check(wait_sound(lan) is holder and moves(lan) == moved, f"{name}: the address has moved")


def down_s(member):
    return max(p["down_ms"] for p in member.ask("uptime")["protocols"]) / 1000


def holder_breaks(t, lan, name, fault):
    holder = wait_sound(lan)
    other = next(m for m in lan.machines if m is not holder)
    moved, before = moves(lan), down_s(other)
    with Client(lan) as client:
        fault.plant(holder)
        began = time.monotonic()
        if name == "stale-members":
            time.sleep(20)
        else:
            wait_for(lambda: lan.holder() not in (None, holder), PATIENCE_S, f"{name}: {holder.name} keeps the address", 0.3)
        lan.wait_login()
        served = time.monotonic()
        time.sleep(3 if t.quick else 10)
    failed = [at for at, _ in client.failures]
    late = [at for at in failed if at > served]
    check(t.quick or len(late) <= 1, f"{name}: {len(late)} logins failed after the service was back")
    outage, recorded = client.lost_s(), down_s(other) - before
    t.say(f"holder, {name}: the last login failed after {max(failed, default=began) - began:.1f} s; "
          f"the client lost {outage:.0f} s, and uptime {recorded:.0f} s")
    check(t.quick or not fault.stops_logins or abs(outage - recorded) <= 10, f"{name}: uptime disagrees with the client")
    fault.repair(holder)
    wait_sound(lan)
    check(moves(lan) - moved == (name != "stale-members"), f"{name}: the address has moved {moves(lan) - moved} times")


def shared_cause(t, lan):
    """Only the holder's own probe passes, which must not count."""
    holder, moved = wait_sound(lan), moves(lan)
    before = down_s(holder)
    if t.args.mixed:  # only a leader of this release reports the ports of the previous one
        holder.run(f"mailctl leader transfer {holder.name}")
    each(FAULTS["port-993"].plant, lan.machines)
    wait_for(lambda: len(faults(holder)) == 3, PATIENCE_S, lambda: f"a cause that all share: {faults(holder)}", 0.5)
    wait_for(lambda: down_s(holder) > before, PATIENCE_S, "uptime believes the holder's own probe", 0.5)
    check(not out_of_rotation(holder), "a cause that all share has taken a node out")
    check(holder.works("mailctl node ok-to-stop"), "the holder may not stop, although the standbys are no worse")
    each(FAULTS["port-993"].repair, lan.machines)
    check(wait_sound(lan) is holder and moves(lan) == moved, "a cause that all share has moved the address")
    t.say("a cause that all share moves nothing, and uptime shows it")


def address_does_not_circle(t, lan):
    moved = moves(lan)
    each(FAULTS["shared-address"].plant, lan.machines)
    wait_for(lambda: len(faults(lan.machines[0])) == 3, 2 * PATIENCE_S, lambda: f"{faults(lan.machines[0])}", 1)
    time.sleep(30)
    check(moves(lan) - moved == 2 and lan.holder(), f"the address has moved {moves(lan) - moved} times")
    for m in lan.machines:
        service_restart(m)
    wait_sound(lan)
    t.say("a fault that shows only at the holder is tried once on each node")


def broken_standby_is_last(t, lan):
    """keepalived alone would prefer the standby with the lower address."""
    holder = wait_sound(lan)
    broken, good = (m for m in lan.machines if m is not holder)
    FAULTS["port-995"].plant(broken)
    wait_for(lambda: [b["name"] for b in balancers(holder) if b["keepalived"] == "aside"] == [broken.name], PATIENCE_S,
             "a broken standby does not stand aside", 0.5)
    holder.must("systemctl stop merlion-balancer")
    check(wait_for(lan.holder, PATIENCE_S, "no standby takes over", 0.2) is good, "the broken standby has taken the address")
    wait_for(lambda: [r["code"] for r in good.ask("node ok-to-stop")["risks"]] == ["balancer"], PATIENCE_S,
             "the last good load balancer may stop", 0.5)
    check("not safe" in good.ctl("node", "drain", "--preview"), "a drain calls it safe")
    refusal = broken.run(f"mailctl node remove {good.name} --yes")
    check(refusal.returncode != 0 and "no other load balancer" in refusal.stderr, f"node remove: {refusal.stderr}")
    good.must("systemctl stop merlion-balancer")
    wait_for(lambda: lan.holder() is broken, PATIENCE_S, "the broken standby does not serve as the last resort", 0.2)
    lan.wait_login()
    FAULTS["port-995"].repair(broken)
    for m in holder, good:
        m.must("systemctl start merlion-balancer")
    t.say("a broken standby takes the address last, and the last good load balancer is protected")


def removed_node_releases(t, lan):
    holder = wait_sound(lan)
    other = next(m for m in lan.machines if m is not holder)
    other.ctl("node", "remove", holder.name, "--yes", "--wait")
    began = time.monotonic()
    wait_for(lambda: lan.holder() not in (None, holder), 60, "a removed node keeps the address", 0.2)  # its lease has 120 s
    lan.wait_login()
    t.say(f"a removed node has released the address after {time.monotonic() - began:.0f} s")


def standbys(t):
    with Lan(t, (SHARED, SHARED6)) as lan:
        cluster_make(lan)
        for name, fault in chosen(t, "standby").items():
            if fault.text:
                standby_breaks(t, lan, name, fault)
        shared_cause(t, lan)
        check(moves(lan) == 1, "the address has left the first node")


def holders(t):
    with Lan(t, (SHARED, SHARED6)) as lan:
        cluster_make(lan)
        for name, fault in chosen(t, "holder").items():
            holder_breaks(t, lan, name, fault)
        if not t.quick:
            address_does_not_circle(t, lan)
        broken_standby_is_last(t, lan)
        removed_node_releases(t, lan)


def separate_pair(t):
    with Lan(t) as lan:
        node, other, *pair = lan.add(1, 2, 8, 9)
        node.create(f"--balancer {NETWORK}")
        other.join(node)
        for m in pair:
            m.balance(node, f"--shared-address {SHARED} --balancers {pair[0].address} {pair[1].address}", pair)
        wait_for(lambda: [(b["state"], len(b["uses"])) for b in balancers(node)] == [("works", 2)] * 2, PATIENCE_S,
                 lambda: node.run("mailctl balancer status").stdout, 0.5)
        standby = next(m for m in pair if not m.holds())
        forget = f"sed -i '/server mail2 /d' {MADE}/haproxy.cfg; systemctl reload haproxy"
        for plant, text in ((lambda: standby.must(forget), "not reach mail2"),
                            (lambda: standby.firewall("tcp dport 465 drop"), "port 465"),
                            (lambda: trust([node, other], lan.holder().address), "does not trust it"), (standby.power_off, "not running")):
            plant()
            began = time.monotonic()
            wait_for(lambda: [standby.address in n["detail"] and text in n["detail"] for n in faults(node)] == [True], PATIENCE_S,
                     lambda: f"a separate standby, {text}: {faults(node)}", 0.5)
            t.say(f"separate standby, {text}: named after {time.monotonic() - began:.0f} s")
        holder = lan.holder()
        node.ctl("settings", "set", "balancer.addresses", holder.address)
        wait_for(lambda: [b["name"] for b in balancers(node)] == [holder.address], PATIENCE_S, "a retired load balancer stays listed", 0.5)


def run(t):
    each(lambda part: part(t), [standbys, holders, *[separate_pair] * (not t.quick)])
