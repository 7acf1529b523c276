"""merlion-maintain takes one machine away at a time, also across a reboot, behind the firewall that mailctl node firewall prints."""
import threading
import time

from support.cluster import TOP, check, wait_for
from support.hosts import PATIENCE_S, Lan, each

REFUSED, TIMED_OUT = 5, 75
FIREWALL = """flush ruleset
table inet filter {
    chain input {
        type filter hook input priority 0; policy drop
        iif lo accept
        ct state established,related accept
        meta l4proto { icmp, ipv6-icmp } accept
        include "/etc/merlion/firewall.nft"
    }
}
"""


def turn_holder(machine):
    return machine.ask("node turn status").get("holder", "unknown")


def all_at_once(t, lan, machines):
    """The work fails if it overlaps with another machine's, or if its own still has the address or serves clients."""
    lock = lan.dir / "working"
    work = f"mkdir {lock} && ! ip -o address | grep -F {lan.shared[0]}/ && ! merlion-setup --check && systemctl restart maild"
    each(lambda m: m.must(f"merlion-maintain --timeout 240 sh -c '{work} && rmdir {lock}'"), machines)
    check(turn_holder(machines[0]) is None, "the turn is still held")
    lan.settle(machines)
    t.say("three machines took turns")


def needrestart(t, machine):
    before = machine.must("systemctl show -P MainPID maild")
    machine.must(f"ln -s {TOP}/deploy/merlion-maintain /run/maild.service; /run/maild.service")
    check(machine.must("systemctl show -P MainPID maild") == before, "needrestart's hook restarts maild without a turn")
    machine.must("merlion-maintain --restart-queued")
    check(machine.must("systemctl show -P MainPID maild") != before and machine.holds(), "no restart, or the address has moved for it")
    t.say("needrestart's restart waits for the turn")


def cancelled(t, lan, machine):
    machine.must("merlion-maintain --timeout 60 mailctl node turn cancel")
    check(machine.works("merlion-setup --check; systemctl is-active haproxy keepalived"), "the node or its load balancer stays away")
    lan.settle([machine])
    t.say("a node returns although its turn was cancelled")


def no_reboot(t, machine, other):
    """After work that has broken the configuration, or during which another node was taken away."""
    conf = "/etc/merlion/maild.conf"
    r = machine.run(f"cp {conf} /run/good; merlion-maintain --reboot sh -c 'echo garbage >>{conf}'")
    machine.must(f"cp /run/good {conf}")
    check(r.returncode == 1 and "not rebooting" in r.stderr, r)
    wait_for(lambda: machine.works("mailctl node turn take"), PATIENCE_S, "no turn", 0.5)

    def drain():
        wait_for(lambda: machine.works("test -e /run/working"), PATIENCE_S, "the work does not begin", 0.2)
        other.ctl("node", "drain")
        time.sleep(1)
        machine.must("rm /run/working")
    thread = threading.Thread(target=drain)
    thread.start()
    r = machine.run("merlion-maintain --timeout 3 --reboot sh -c 'touch /run/working; while [ -e /run/working ]; do sleep 0.1; done'")
    thread.join()
    other.ctl("node", "undrain")
    check(r.returncode == TIMED_OUT and "not rebooted" in r.stderr, r)
    t.say("a reboot that has become unsafe is left out")


def no_return(t, lan, machines):
    first, second, away = machines
    away.ctl("node", "turn", "take", "--expect", "0")
    away.power_off()
    wait_for(lambda: "maintenance-overdue" in first.ask("status").get("codes", []), PATIENCE_S, "nobody is told", 0.5)
    r = second.run("merlion-maintain --timeout 1 --allow-outage touch /run/worked")
    check(r.returncode == TIMED_OUT and "mail3 has the turn" in r.stderr and not second.works("test -e /run/worked"), r)
    check(first.run("mailctl cluster restart").returncode == REFUSED, "a rolling restart begins")
    away.power_on()
    check(turn_holder(first) == away.name, "the turn has not survived the reboot")
    away.must("merlion-maintain --resume")
    check(turn_holder(first) is None, "the turn is still held")

    wait_for(lambda: away.works("mailctl node turn take"), PATIENCE_S, "no turn", 0.5)
    first.ctl("node", "turn", "cancel")
    r = second.run("mailctl node turn take --allow-outage")
    check(r.returncode == REFUSED and "not safe" in r.stderr, f"a second node stops while one is drained: {r}")
    away.ctl("node", "undrain")
    lan.wait_login()
    t.say("a node that does not return holds up the others, with a problem")


def run(t):
    with Lan(t) as lan:
        machines = lan.three_nodes()
        for m in machines:
            m.must("mailctl node firewall >/etc/merlion/firewall.nft; nft -f -", FIREWALL)
        if not t.quick:
            needrestart(t, lan.holder())
            r = machines[0].run("merlion-maintain --timeout 40 sh -c 'exit 7'")
            check(r.returncode == 7, f"the command's status is lost: {r}")
            no_reboot(t, *machines[:2])
        cancelled(t, lan, machines[0])
        all_at_once(t, lan, machines)
        wait_for(lambda: all(b["state"] == "works" for b in machines[0].ask("balancer status")["balancers"]), PATIENCE_S,
                 lambda: machines[0].ctl("balancer", "status"), 0.5)
        no_return(t, lan, machines)
