"""Machines in private namespaces that merlion-setup sets up, with real HAProxy and keepalived. The test is an outside client.

    with Lan(t) as lan:
        mail1, mail2, mail3 = lan.three_nodes()
        lan.holder().power_off()
        lan.wait_login()

A Lan belongs to the thread that enters it, and to the threads and programs that this one starts. So several can run side by side."""
import concurrent.futures
import contextlib
import ctypes
import imaplib
import json
import os
import re
import shlex
import ssl
import subprocess
import tempfile
from pathlib import Path

from support.cluster import PASSWORD, TOP, Skipped, check, needs, wait_for
from support.dns import Dns

CLONE_NEWNET = 0x40000000
NETWORK, CLIENT, SHARED = "192.0.2.128/25", "192.0.2.129", "192.0.2.130"
NETWORK6, CLIENT6, SHARED6 = "2001:db8::/64", "2001:db8::129", "2001:db8::130"
DOMAIN, SERVER, ANN = "example.org", "mail.example.org", "ann@example.org"
MADE = "/run/merlion-balancer"  # has haproxy.cfg and keepalived.conf, also on a separate load balancer
PATIENCE_S = 90


def sh(command, **how):
    """On the client's machine."""
    r = subprocess.run(["bash", "-ec", command], capture_output=True, text=True, **how)
    check(r.returncode == 0, f"{command}: {r.stderr}")
    return r.stdout


def each(function, items):
    """Calls it for all at once, and returns the results."""
    with concurrent.futures.ThreadPoolExecutor(len(items) or 1) as pool:
        return list(pool.map(function, items))


class Machine:
    """mailN has its own network stack, processes, /etc and /run. Its eth0 is in the client's network. N is from 1 to 9."""

    def __init__(self, lan, number):
        self.lan, self.number, self.name, self.host = lan, number, f"mail{number}", f"mail{number}.{DOMAIN}"
        self.address, self.address6, self.dir = f"192.0.2.{130 + number}", f"2001:db8::{130 + number}", lan.dir / self.name
        self.logs, self.process = self.dir / "logs", None
        self.logs.mkdir(parents=True)
        lan.machines.append(self)
        self.power_on()

    def install(self, maild):
        """It takes effect at the next start of maild."""
        sh(f"mkdir -p {self.dir}/bin; ln -sf {maild} {self.dir}/bin/maild")

    def power_on(self):
        """Keeps the disk, and starts the units that are enabled. Firewall rules and further interfaces are gone."""
        self.process = subprocess.Popen(["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
                                         "bash", "-c", "echo; while :; do sleep 600; done"], stdout=subprocess.PIPE)
        with self.process.stdout as started:
            started.readline()
        self.pid = int(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text())
        self.plug("lan", "eth0", *[self.address + "/25"] * self.lan.ipv4, *[self.address6 + "/64"] * self.lan.ipv6)
        self.must(f"""ip link set lo up
            cd {self.dir}
            for d in etc usr/share var/lib; do
                mkdir -p $d work/$d
                mount -t overlay overlay -o lowerdir=/$d,upperdir=$PWD/$d,workdir=$PWD/work/$d /$d
            done
            [ ! -e /dev/log ] || mount --bind /dev/null /dev/log
            mount -t tmpfs -o mode=755 run /run
            mkdir -p /run/{{units,systemd/system,merlion}} /usr/share/merlion /var/lib/merlion data
            mount --bind data /var/lib/merlion
            if [ ! -e /etc/enabled-units ]; then
                mkdir /etc/enabled-units
                cp ../share/* /usr/share/merlion
                rm -f /etc/hosts /etc/resolv.conf
                cp ../hosts ../resolv.conf /etc
            fi
            systemctl start $(ls /etc/enabled-units)""")

    def power_off(self):
        if self.process:
            for link in sh(f"ip -o link show group {self.number}").splitlines():  # first, so that no peer sees a connection end
                sh(f"ip link delete {re.split('[:@] ?', link)[1]}")
            self.process.kill()
            self.process.wait()
            self.process = None

    def plug(self, bridge, interface, *addresses):
        """The cable's other end is called BRIDGE-NAME on the client's machine. The bridge is made if it is new."""
        sh(f"ip link add name {bridge} up type bridge || true\n"
           f"ip link add name {bridge}-{self.name} group {self.number} up master {bridge} type veth peer name {interface} netns {self.pid}")
        lines = [f"ip address add {a} dev {interface} {'nodad' * (':' in a)}" for a in addresses]
        self.must("\n".join([*lines, f"ip link set {interface} up"]))

    def run(self, command, text=""):
        """As root, in bash -e."""
        env = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        env.update(PATH=f"{self.dir}/bin:{self.lan.dir}/bin:{self.lan.t.build}:{TOP}/deploy:/usr/sbin:/usr/bin:/sbin:/bin",
                   LOGS=str(self.logs))
        return subprocess.run(["nsenter", "-t", str(self.pid), "-n", "-m", "-p", "bash", "-ec", command],
                              input=text, capture_output=True, text=True, env=env, timeout=300)

    def must(self, command, text=""):
        r = self.run(command, text)
        check(r.returncode == 0, f"{self.name}: {command}: {r.stderr or r.stdout}")
        return r.stdout

    def works(self, command):
        return self.run(command).returncode == 0

    def write(self, path, text):
        self.must(f"mkdir -p {os.path.dirname(path)}; cat >{path}.tmp; mv {path}.tmp {path}", text)

    def log(self, unit):
        return (self.logs / unit).read_text(errors="replace")

    def ctl(self, *words, text=""):
        return self.must(shlex.join(["mailctl", *map(str, words)]), text)

    def ask(self, words):
        """The JSON result of a mailctl command, whatever its exit status."""
        return json.loads(self.run(f"mailctl {words} --json").stdout or "{}")

    def create(self, options=None):
        """A new cluster with the user ANN. The default is a load balancer on each node."""
        options = f"--shared-address '{' '.join(self.lan.shared)}'" if options is None else options
        self.must(f"merlion-setup --new --host {self.host} {options}")
        self.ctl("settings", "set", f"clients.server={SERVER}", "probe.interval_s=3")
        self.ctl("domain", "add", DOMAIN)
        self.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")

    def join(self, member, options=""):
        token = json.loads(member.ctl("node", "add", self.name, f"{self.host}:7450", "--json"))["token"]
        self.must(f"merlion-setup --join --inherit --host {self.host} {options}", token + "\n")

    def balance(self, node, options="", pair=(), shared=None):
        """Makes this a separate load balancer with the files that `node` prints. keepalived runs if `pair` has its machines."""
        haproxy = node.must(f"mailctl balancer config haproxy {options}")
        self.write(f"{MADE}/haproxy.cfg", re.sub(r"maxconn \d+", "maxconn 400", haproxy))  # without the right to open so many files
        if pair:
            shared = shared or self.lan.shared
            own = [m.address6 if ":" in shared[0] else m.address for m in sorted(pair, key=lambda m: m is not self)]
            words = ["--shared-address", *shared, "--interface", "eth0", "--balancers", *own]
            self.write(f"{MADE}/keepalived.conf", node.ctl("balancer", "config", "keepalived", *words))
        self.must("systemctl restart haproxy" + " keepalived" * bool(pair))

    def holds(self, address=None):
        """The interface that has the shared address, or ""."""
        return "".join(self.must(f"ip -o address show to {address or self.lan.shared[0]}").split()[1:2]) if self.process else ""

    def firewall(self, *rules):
        """Replaces the nftables rules for what arrives on eth0, such as "tcp dport 993 drop"."""
        lines = "".join(f"iifname eth0 {rule}\n" for rule in rules)
        self.must("nft -f -", f"flush ruleset\ntable inet firewall {{\nchain input {{\ntype filter hook input priority 0\n{lines}}}\n}}\n")


class Lan:
    """shared: the addresses of SERVER. Machines have addresses in the same families, and their names resolve to the first's."""

    def __init__(self, t, shared=(SHARED,)):
        self.t, self.shared, self.machines, self.error = t, shared, [], None
        self.ipv4, self.ipv6 = any("." in a for a in shared), any(":" in a for a in shared)
        self.dir = Path(tempfile.mkdtemp(prefix="lan", dir=t.dir))
        self.ca = self.dir / "ca.pem"

    def __enter__(self):
        needs("haproxy", "keepalived", "nftables", "curl")
        if self.ipv6 and not os.path.exists("/proc/net/if_inet6"):
            raise Skipped("the kernel has no IPv6")
        with contextlib.ExitStack() as self.cleanups:
            self.network_enter()
            self.files_write()
            self.cleanups.callback(lambda: [m.power_off() for m in self.machines])
            self.cleanups = self.cleanups.pop_all()
        return self

    def __exit__(self, kind, *_):
        with self.cleanups:
            logs = {f"{path.parts[-3]} {path.name}": path.read_text(errors="replace") for path in sorted(self.dir.glob("*/logs/*"))}
            reports = [name for name, text in logs.items() if re.search(r"(ERROR|WARNING): \w+Sanitizer|runtime error:", text)]
            if reports or (kind and not issubclass(kind, Skipped)):
                print("\n".join(f"    {name}: {line[:300]}" for name, text in logs.items() for line in text.splitlines()[-8:]), flush=True)
            check(kind or not reports, f"a sanitizer's report in the logs of {reports}")

    def network_enter(self):
        libc, outer = ctypes.CDLL(None), os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.cleanups.callback(os.close, outer)
        if libc.unshare(CLONE_NEWNET):
            raise Skipped("namespaces need root")
        self.cleanups.callback(libc.setns, outer, CLONE_NEWNET)
        sh(f"ip link set lo up; ip link add name lan address 02:00:00:00:00:01 up type bridge; ip address add {CLIENT}/25 dev lan")
        if self.ipv6:
            sh(f"ip address add {CLIENT6}/64 dev lan nodad")
        self.dns = Dns(address=CLIENT if self.ipv4 else CLIENT6, port=53)
        self.dns.records = {"": [], SERVER: [("AAAA" if ":" in a else "A", a) for a in self.shared]}
        self.cleanups.callback(self.dns.end)

    def files_write(self):
        key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        sh(f"""mkdir bin share
            cp {TOP}/deploy/haproxy-reload.lua share
            ln -s {TOP}/tests/cluster/support/systemctl bin
            ln -s /bin/true bin/systemd-sysusers
            printf '#!/bin/sh\\ntail -n 3 $LOGS/*\\n' >bin/journalctl
            chmod +x bin/journalctl
            openssl req -x509 {key} -subj /CN=ca -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign
            openssl req {key} -subj /CN=mail -keyout mail.key | openssl x509 -req -CA ca.pem -CAkey ca.key -days 90 -out mail.pem \\
                -extfile <(echo subjectAltName=DNS:{SERVER})""", cwd=self.dir)
        self.tls = ssl.create_default_context(cafile=self.ca)
        self.tls.check_hostname = False  # clients connect to addresses
        tls = f"[tls]\ncertificate = {self.dir}/mail.pem\nkey = {self.dir}/mail.key\n\n[queue]\nca_file = {self.ca}\n"
        (self.dir / "share/maild.conf").write_text(re.sub(r"#\[tls\]\n(.+\n)+", tls, Path(TOP, "deploy/maild.conf").read_text()))
        prefix = "2001:db8::" if ":" in self.shared[0] else "192.0.2."
        names = ["127.0.0.1 localhost", *(f"{a} {SERVER}" for a in self.shared)]
        names += [f"{prefix}{130 + n} mail{n}.{DOMAIN}" for n in range(1, 10)]
        (self.dir / "hosts").write_text("\n".join(names) + "\n")
        (self.dir / "resolv.conf").write_text(f"nameserver {CLIENT if self.ipv4 else CLIENT6}\n")

    def add(self, *numbers):
        return [Machine(self, number) for number in numbers]

    def three_nodes(self, machines=None, after_first=lambda m: None):
        """As in the installation guide, with a load balancer on each. The first has the address. Returns them once all is well."""
        first, *others = machines = machines or self.add(1, 2, 3)
        if self.t.args.mixed:
            for m in machines:
                m.install(self.t.maild(self.t.args.mixed if m is first else m.number))
            first.create(f"--shared-address '{' '.join(self.shared)}' --balancer {NETWORK}")  # that release trusts no member by itself
            first.install(self.t.maild(first.number))
            first.must("systemctl restart maild")
            wait_for(lambda: first.ask("status").get("leader"), PATIENCE_S, f"{first.name} does not return", 0.3)
        else:
            first.create()
        after_first(first)
        each(lambda m: m.join(first), others)
        self.settle(machines)
        wait_for(lambda: first.works("mailctl status"), PATIENCE_S, lambda: f"not healthy: {first.run('mailctl status').stdout}", 0.5)
        return machines

    def settle(self, machines):
        """Until each node's load balancer knows them all, its keepalived is ready to take over, and a client logs in."""
        knows = "".join(f"grep -q {m.name} {MADE}/haproxy.cfg\n" for m in machines)
        ready = f"{knows}systemctl is-active haproxy\ngrep -Eq 'keepalived (MASTER|BACKUP)' {MADE}/state"
        for m in machines:
            wait_for(lambda: m.works(ready), PATIENCE_S, f"the load balancer of {m.name} is not ready", 0.3)
        self.wait_login()

    def holder(self, address=None):
        """None unless exactly one machine has the address."""
        found = [m for m in self.machines if m.holds(address)]
        return found[0] if len(found) == 1 else None

    def imap(self, address=None, timeout=20):
        """A session of ANN."""
        session = imaplib.IMAP4_SSL(address or self.shared[0], ssl_context=self.tls, timeout=timeout)
        session.login(ANN, PASSWORD)
        return session

    def logs_in(self, address=None, timeout=3):
        try:
            self.imap(address, timeout).logout()
            return True
        except (OSError, imaplib.IMAP4.error) as e:
            self.error = e
            return False

    def wait_login(self, *addresses):
        """At each; by default, at all shared addresses."""
        for address in addresses or self.shared:
            wait_for(lambda: self.logs_in(address), PATIENCE_S, lambda: f"no login at {address}: {self.error!r}", 0.2)
