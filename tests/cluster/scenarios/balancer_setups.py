"""Every kind of load balancer that merlion-setup and mailctl balancer config set up serves an outside client, and fails over.

Each set-up has a network of its own, with real HAProxy and keepalived. MERLION_CASES selects some, such as "vpn ipv6_only"."""
import concurrent.futures
import imaplib
import os
import re

from support.cluster import check, wait_for
from support.hosts import CLIENT, CLIENT6, MADE, NETWORK, NETWORK6, PATIENCE_S, SHARED, SHARED6, Lan, each, sh

LOCAL = "/etc/merlion/haproxy-local.cfg"
SITE2 = "192.0.2.200"  # the shared address of the second site
AT_ONCE = 3


def until(condition, text):
    return wait_for(condition, PATIENCE_S, text, 0.3)


def state(machine):
    return machine.run(f"cat {MADE}/state").stdout.splitlines()


def status_of(url):
    return sh(f"curl -gs --noproxy '*' -m 3 -o /dev/null -w '%{{http_code}}' {url} || true")


def fails_over(lan, *addresses):
    """The machine that has the addresses loses its power. Returns it."""
    addresses = addresses or lan.shared
    lan.wait_login(*addresses)
    victim = until(lambda: lan.holder(addresses[0]), "not exactly one machine has the address")
    victim.power_off()
    lan.wait_login(*addresses)
    until(lambda: all((m := lan.holder(a)) and m.holds(a) == "eth0" for a in addresses), "not exactly one successor, on eth0")
    return victim


def behind_separate(lan, *options):
    """Nodes that expect separate load balancers, one for each string of further options."""
    first, *others = nodes = lan.add(*range(1, len(options) + 1))
    first.create(f"--balancer '{NETWORK} {NETWORK6}' {options[0]}")
    each(lambda m: m.join(first, options[m.number - 1]), others)
    until(lambda: all(n["known"] for n in first.ask("balancer status")["nodes"]), "not all nodes report their configuration")
    return nodes


def pair_start(lan, node, options=""):
    pair = lan.add(8, 9)
    each(lambda m: m.balance(node, options, pair), pair)
    return pair


def answers(session):
    try:
        return session.noop()[0] == "OK"
    except (OSError, imaplib.IMAP4.abort) as e:
        check("timed out" not in str(e), "a client hangs")
        return False


def workers(machine):
    return machine.run("pgrep -P $(systemctl show -P MainPID haproxy)").stdout.split()


def reload_keeps_failover(lan, nodes, reload, keeps_others=True):
    """The replaced process closes the sessions of a frozen node, and with Lua not everyone's. It ends with its last session."""
    holder = until(lan.holder, "not exactly one machine has the address")
    victim = next(m for m in reversed(nodes) if m is not holder)
    sessions = []

    def doomed():
        ports = re.findall(rf'event="session opened".* client=(?:{CLIENT}|{CLIENT6}) port=(\d+)', victim.log("maild")[start:])
        return [s for s in sessions if str(s.sock.getsockname()[1]) in ports]
    until(lambda: len(workers(holder)) == 1, "a replaced HAProxy without sessions stays")
    old, start = workers(holder), len(victim.log("maild"))
    until(lambda: sessions.extend(lan.imap(timeout=PATIENCE_S) for _ in range(6)) or doomed(), "the node gets no sessions")
    lost = doomed()
    reload(holder)
    until(lambda: len(workers(holder)) > 1, "HAProxy is not reloaded")
    victim.must("kill -STOP $(systemctl show -P MainPID maild)")
    check(not any(map(answers, lost)), "a frozen node answers")
    check(not keeps_others or any(answers(s) for s in sessions if s not in lost), "the sessions of the other nodes are closed too")
    victim.must("kill -CONT $(systemctl show -P MainPID maild)")
    for session in sessions:
        session.file.close()
        session.sock.close()
    until(lambda: old[0] not in workers(holder), "a replaced HAProxy stays after its last session")


def bad_lines_add(node):
    """Lines that mailctl refuses, that HAProxy refuses, or whose port is in use leave the last good ones in use."""
    def write(text, is_rejected):
        node.write(LOCAL, text)
        until(lambda: ("local-rejected" in state(node)) == is_rejected, f"local-rejected is not {is_rejected} with {text!r}")
        until(lambda: status_of(f"{node.address}:8404/mine") == "200", "the good lines are not in use")
    for bad in "maxconn 5\n", "listen imaps\n no-such-keyword\n", "frontend taken\n bind :7450\n":
        write("frontend mine\r\n\tmode http\r\n\tbind :8404\r\n\tmonitor-uri /mine", False)
        write(bad, True)
    for cause in f"{LOCAL}:1: maxconn 5: expected a section heading", "no-such-keyword":
        check(cause in node.log("merlion-balancer"), f"the log lacks {cause!r}")


# ---- the set-ups ----

def on_nodes(t):
    """Also the state file, the drill's crash, a reload, and the operator's lines."""
    with Lan(t) as lan:
        reload_keeps_failover(lan, lan.three_nodes(), lambda m: m.write(LOCAL, "defaults\n timeout client 36m\n"))
        first = until(lan.holder, "not exactly one machine has the address")
        until(lambda: "keepalived MASTER" in state(first), lambda: f"the holder's state: {state(first)}")
        forge = f"curl -sk --noproxy '*' -m 10 --haproxy-protocol -o /dev/null -w '%{{http_code}}' http://{first.address}/ || true"
        check(sh(forge) == "000" and all(m.must(forge) != "000" for m in lan.machines), "not just the members may send a PROXY header")
        main_loop = first.must("systemctl show -P MainPID merlion-balancer").strip()
        first.must(f"kill -STOP {main_loop}")  # as if it were waiting for maild
        first.must("touch /run/merlion/drill-crash")
        until(lambda: lan.holder() not in (first, None), "the address stays in a rehearsed crash")
        first.must(f"kill -CONT {main_loop}")
        lan.wait_login()
        until(lambda: "keepalived BACKUP" in state(first), lambda: f"after a rehearsed crash: {state(first)}")
        fails_over(lan)


def own_lines(t):
    with Lan(t) as lan:
        mail1, mail2 = lan.add(1, 2)
        mail1.create()
        bad_lines_add(mail1)
        mail2.join(mail1)
        until(lambda: lan.logs_in() and f"client={CLIENT} user=" in mail2.log("maild"), "a new member does not reach HAProxy")
        mail1.power_off()
        mail1.power_on()
        lan.settle([mail1, mail2])
        check("local-rejected" in state(mail1), f"after a reboot: {state(mail1)}")
        mail1.write(LOCAL, f"listen imaps\n tcp-request connection reject if {{ src {CLIENT} }}\n")
        mail2.must("systemctl stop merlion-balancer")
        until(lambda: mail1.holds() and "local-rejected" not in state(mail1) and not lan.logs_in(), "a service's line has no effect")
        mail1.must(f"rm {LOCAL}")
        lan.wait_login()


def dual_stack(t, shared=(SHARED, SHARED6)):
    with Lan(t, shared) as lan:
        nodes = lan.three_nodes()
        for m in nodes if len(shared) > 1 else ():
            own = m.address6 if ":" in shared[1] else m.address
            check(f"own {shared[1]} {own}" in state(m), f"the state of {m.name}: {state(m)}")
            lan.wait_login(own)
        fails_over(lan)


def ipv6_first(t):
    dual_stack(t, (SHARED6, SHARED))


def ipv6_only(t):
    with Lan(t, (SHARED6,)) as lan:
        reload_keeps_failover(lan, lan.three_nodes(), lambda m: m.must("systemctl reload haproxy"))
        fails_over(lan)


def vpn(t):
    """The nodes know each other by their addresses in a wider network, which contains the shared address too."""
    with Lan(t) as lan:
        nodes = lan.add(1, 2, 3)
        for m in nodes:
            m.plug("vpn", "vpn0", f"192.0.2.{m.number}/24")
            m.must(r"sed -i -E 's/^192.0.2.13([123]) /192.0.2.\1 /' /etc/hosts")
        lan.three_nodes(nodes)
        until(lambda: {m.holds() for m in nodes} == {"eth0", ""}, "the address is on the VPN")
        fails_over(lan)


def sites_on_nodes(t):
    """Each site has a shared address. Its load balancers turn to the other site when its own nodes stop."""
    with Lan(t) as lan:
        mail1, mail2, mail3, mail4, mail5 = lan.add(1, 2, 3, 4, 5)
        mail1.create(f"--zone sg1 --shared-address {SHARED}")
        second = f"--zone sg2 --shared-address {SITE2}"
        options = {mail2: "--zone sg1", mail3: second, mail4: second, mail5: "--zone sg3 --tiebreaker"}
        each(lambda m: m.join(mail1, options[m]), options)
        lan.settle([mail1, mail2, mail3, mail4])
        until(lambda: lan.holder(SITE2) in (mail3, mail4) and lan.holder() in (mail1, mail2), "a site lacks its address")
        fails_over(lan, SITE2).power_on()
        for m in mail1, mail2:
            m.must("systemctl stop maild")
        lan.wait_login(SHARED, SITE2)


def separate(t):
    with Lan(t) as lan:
        nodes = behind_separate(lan, "", "", "")
        pair = pair_start(lan, nodes[0])
        lan.wait_login()
        reload_keeps_failover(lan, nodes, lambda m: m.must("systemctl reload haproxy"), keeps_others=False)
        nodes[0].write(LOCAL, "global\n lua-load /usr/share/merlion/haproxy-reload.lua\n hard-stop-after 20d\n")
        each(lambda m: m.balance(nodes[0], pair=pair), pair)
        lan.wait_login()
        reload_keeps_failover(lan, nodes, lambda m: m.must("systemctl reload haproxy"))
        fails_over(lan)


def separate_with_addresses(t, shared=(SHARED6, SHARED)):
    with Lan(t, shared) as lan:
        pair_start(lan, *behind_separate(lan, ""), f"--shared-address {' '.join(shared)}")
        fails_over(lan)


def separate_ipv6_only(t):
    separate_with_addresses(t, (SHARED6,))


def site_pair(t):
    """The pair turns to the other site, and keeps its address when it reaches no node at all."""
    with Lan(t, (SHARED, SHARED6)) as lan:
        mail1, mail2, mail3 = behind_separate(lan, "--zone sg1", "--zone sg2", "--zone sg2")
        pair_start(lan, mail1, f"--zone sg1 --shared-address {SHARED} {SHARED6}")
        fails_over(lan)
        until(lambda: mail1.run("mailctl status").stdout.count(" voter ") == 3, "there are not three voters")
        mail1.power_off()
        lan.wait_login()
        until(lambda: status_of(f"{SHARED}:9181/site") == status_of(f"[{SHARED6}]:9181/site") == "200", "/site fails")
        mail2.power_off()
        mail3.power_off()
        until(lambda: status_of(f"{SHARED}:9181/site") == "503", "/site does not fail without nodes")
        check(status_of(f"{SHARED}:9181/alive") == "200", "the pair gives up its address")


QUICK = [on_nodes, own_lines, site_pair, dual_stack, vpn]
FULL = [*QUICK, sites_on_nodes, ipv6_first, ipv6_only, separate, separate_with_addresses, separate_ipv6_only]


def run(t):
    def one(setup):
        with t.part(setup.__name__):
            try:
                setup(t)
            except Exception as e:
                t.say(f"{setup.__name__} fails: {e}")
                raise
            t.say(f"{setup.__name__} works")
    with Lan(t):
        pass  # skips the whole scenario without root
    names = os.environ.get("MERLION_CASES", "").split()
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        for result in [pool.submit(one, s) for s in (QUICK if t.quick and not names else FULL) if s.__name__ in names or not names]:
            result.result()
