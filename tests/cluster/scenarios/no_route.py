"""A node cannot reach the outside, while the others can. The client is behind a router, with real HAProxy and keepalived on the nodes."""
import smtplib
import time

from support.alerts import Hooks
from support.cluster import PASSWORD, check, wait_for
from support.health import say_alert
from support.hosts import ANN, CLIENT, PATIENCE_S, SHARED, Lan, each, sh
from support.sink import Sink

ROUTER, DEAD_GATEWAY = CLIENT, "192.0.2.200"
UPLINK, OUTSIDER = "198.51.100.1", "198.51.100.2"  # the router's other address, and the client's
ROUTE = f"ip route replace default via {ROUTER}"


class Site:
    def __init__(self, t, lan):
        self.t, self.lan = t, lan
        *self.nodes, self.client = lan.add(1, 2, 3, 9)
        self.client.must("ip link delete eth0")
        self.client.plug("wan", "eth0", f"{OUTSIDER}/24")
        sh(f"ip address add {UPLINK}/24 dev wan; sysctl -qw net.ipv4.ip_forward=1")
        self.client.must(f"ip route add default via {UPLINK}")
        each(lambda m: m.must(ROUTE), self.nodes)
        self.hooks = Hooks(t, address=UPLINK)
        self.smarthost = Sink(address=ROUTER)  # it needs no default route, so only the node's own decision keeps mail from it
        t.cleanups.append(self.smarthost.end)
        lan.three_nodes(self.nodes)
        self.set(f"queue.routes=* host=[{ROUTER}]:{self.smarthost.port} tls=none",
                 f"alert.webhooks=json {self.hooks.url}/alert", "alert.delay_s=1")

    def set(self, *settings):
        self.nodes[0].ctl("settings", "set", *settings)

    def is_served(self):
        return self.client.works(f"curl -sk --max-time 2 -u '{ANN}:{PASSWORD}' imaps://{SHARED}")

    def cut_off(self):
        """The names of the nodes that status reports."""
        return [c["subject"] for c in self.nodes[0].ask("status")["conditions"] if c["code"] == "outside-unreachable"]

    def wait_cut_off(self, node):
        began = time.monotonic()
        wait_for(lambda: self.cut_off() == [node.name], PATIENCE_S, lambda: self.nodes[0].run("mailctl status").stdout, 0.3)
        return time.monotonic() - began

    def keepalived(self):
        return {b["name"]: b["keepalived"] for b in self.nodes[0].ask("balancer status")["balancers"]}

    def wait_sound(self):
        """Returns the holder."""
        def is_sound():
            return self.nodes[0].works("mailctl status") and sorted(self.keepalived().values()) == ["backup", "backup", "master"]
        wait_for(is_sound, PATIENCE_S, lambda: self.nodes[0].run("mailctl status || mailctl balancer status").stdout, 0.3)
        wait_for(self.is_served, PATIENCE_S, "the outside client is not served", 0.2)
        return self.lan.holder()

    def wait_moved(self, holder):
        wait_for(lambda: self.lan.holder() not in (None, holder), PATIENCE_S, f"{holder.name} keeps the address", 0.2)
        wait_for(self.is_served, PATIENCE_S, "the outside client is not served after the move", 0.2)

    def submit(self, count):
        """HAProxy spreads the connections over the nodes."""
        for i in range(count):
            with smtplib.SMTP_SSL(SHARED, context=self.lan.tls, timeout=20) as smtp:
                smtp.login(ANN, PASSWORD)
                smtp.sendmail(ANN, [f"bob@{i}.far.example"], f"From: {ANN}\r\nSubject: {i}\r\n\r\nHello\r\n")

    def senders(self):
        """The names of the nodes that deliver new outbound mail."""
        before = len(self.smarthost.arrivals)
        self.submit(6)
        wait_for(lambda: len(self.smarthost.arrivals) == before + 6, PATIENCE_S, "outbound mail does not arrive", 0.2)
        return {arrival.helo.split(".")[0] for arrival in self.smarthost.arrivals[before:]}

    def stays_quiet(self, what, seconds):
        holder, end = self.lan.holder(), time.monotonic() + seconds
        while time.monotonic() < end:
            check(not self.cut_off() and self.lan.holder() is holder, f"{what}: {self.cut_off()}")
            time.sleep(0.5)


def standby_loses_route(site):
    """keepalived alone would prefer the standby with the lower address."""
    holder = site.wait_sound()
    broken, good = (m for m in site.nodes if m is not holder)
    broken.must("ip route delete default")
    site.t.say(f"a standby without a default route is reported after {site.wait_cut_off(broken):.0f} s")
    wait_for(lambda: any("outside-unreachable" in str(r.body) for r in site.hooks.at("/alert")), PATIENCE_S, "no alert", 0.3)
    check({c["severity"] for c in good.ask("status")["conditions"] if c["code"] == "outside-unreachable"} == {"warning"}, "it pages")
    say_alert("outside-unreachable", "ticket")
    drill = good.run("mailctl cluster drill --yes")
    check(drill.returncode != 0 and broken.name in drill.stderr, f"the drill: {drill}")
    check(f'merlion_ways_in_failing{{balancer="{broken.name}"}} 9' in good.must(f"curl -s {good.address}:9180/metrics"), "no metric")
    check(broken.name not in site.senders(), "it sends outbound mail")
    wait_for(lambda: site.keepalived()[broken.name] == "aside", PATIENCE_S, "it does not stand aside", 0.3)
    holder.must("systemctl stop merlion-balancer")
    site.wait_moved(holder)
    check(site.lan.holder() is good and "Entering MASTER" not in broken.log("keepalived"), "it has taken the address")
    holder.must("systemctl start merlion-balancer")
    broken.must(ROUTE)
    check(site.wait_sound() is good, "the address has moved back")
    wait_for(lambda: broken.name in site.senders(), PATIENCE_S, "it sends no mail after the repair", 0.3)


def holder_breaks(site, what, plant, repair):
    holder = site.wait_sound()
    holder.must(plant)
    began = time.monotonic()
    check(not site.is_served(), f"{what}: the client is still served")
    site.wait_moved(holder)
    site.t.say(f"the holder has {what}: the client is served again after {time.monotonic() - began:.0f} s")
    holder.must(repair)


def last_holder_is_not_up(site):
    """The other nodes' probes pass, because they are in its network."""
    def up_ms():
        return max(p["up_ms"] for p in holder.ask("uptime")["protocols"])
    holder = site.wait_sound()
    standbys = [m for m in site.nodes if m is not holder]
    each(lambda m: m.must("systemctl stop merlion-balancer"), standbys)
    holder.must("ip route delete default")
    site.wait_cut_off(holder)
    time.sleep(7)
    up, beats = up_ms(), len(site.hooks.at("/beat"))
    time.sleep(20)
    check(site.lan.holder() is holder and site.lan.logs_in(), "the last load balancer has given the address up")
    check((up_ms(), len(site.hooks.at("/beat"))) == (up, beats), "the probes vouch for a holder that is cut off")
    holder.must(ROUTE)
    each(lambda m: m.must("systemctl start merlion-balancer"), standbys)
    wait_for(lambda: up_ms() > up and len(site.hooks.at("/beat")) > beats, PATIENCE_S, "the probes do not count again", 1)


def smarthost_is_silent(site):
    broken = site.wait_sound()
    rule = f"ip saddr {broken.address} tcp dport {site.smarthost.port} reject"
    sh(f"nft 'table inet firewall {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}'")
    wait_for(lambda: site.submit(3) or site.cut_off() == [broken.name], PATIENCE_S, "a silent smarthost is not compared", 2)
    time.sleep(10)
    check(site.cut_off() == [broken.name], "the node returns before the smarthost answers")
    sh("nft flush ruleset")
    site.wait_sound()


def shared_causes(site):
    site.wait_sound()
    site.hooks.refuses = lambda request: 500
    site.stays_quiet("an HTTP error", 20)
    site.hooks.refuses = lambda request: None
    sh(f"ip address delete {UPLINK}/24 dev wan")
    site.stays_quiet("the heartbeat's server is down", 35)
    sh(f"ip address add {UPLINK}/24 dev wan")
    site.stays_quiet("the heartbeat's server is back", 10)
    each(lambda m: m.must("ip route delete default"), site.nodes)
    site.stays_quiet("no node has a default route", 15)


def run(t):
    with Lan(t) as lan:
        site = Site(t, lan)
        standby_loses_route(site)
        if t.quick:
            return
        holder_breaks(site, "no default route", "ip route delete default", ROUTE)
        holder_breaks(site, "no route from the shared address",
                      f"ip rule add from {SHARED} unreachable priority 11\n"
                      f"ip rule add from {SHARED} lookup main suppress_prefixlength 0 priority 10",
                      "ip rule delete priority 11; systemctl restart merlion-balancer")
        site.set(f"heartbeat.url={site.hooks.url}/beat")
        holder_breaks(site, "a dead gateway", f"ip route replace default via {DEAD_GATEWAY}", ROUTE)
        last_holder_is_not_up(site)
        smarthost_is_silent(site)
        shared_causes(site)
