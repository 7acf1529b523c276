"""A whole site in private namespaces: three nodes behind deploy/haproxy.cfg, a directory, and a remote mail host.

Each node has its own resolver, spam filter, route to the directory, certificate files, parser library and file system, so that
each can be broken on one node. The namespaces also contain what a node does by default, such as asking the system's resolver."""
import configparser
import contextlib
import csv
import ctypes
import http.server
import itertools
import os
import shlex
import shutil
import signal
import socket
import subprocess
import threading
from pathlib import Path

from support.cluster import PASSWORD, Cluster, Skipped, check, needs, wait_for
from support.dns import Dns, name_unpack
from support.forward import Forward
from support.haproxy import PORTS, Balancer, proxy_settings
from support.ldap import Slapd, certificates_make
from support.mail import Imap, until
from support.outside_client import DIRECTORY_DOMAIN, DIRECTORY_USER, DOMAIN, HOST, OTHER_HOST, READER, SENDER, TEAM
from support.probe import SERVICES, server_setting
from support.sink import Sink

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
MX, MX_ADDRESS, DIRECTORY_HOST = "mx.far.example", "127.0.2.1", "ldap.test"
INODES = 100000
UNUSED_LISTENERS = ("pop3", "lmtp", "web", "webplain", "webmail")
# $3 is the path of maild.conf. /run hides the default admin socket of the machine.
LAUNCHER = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs run /run && mkdir /run/merlion && mount --bind "${3%/*}/hosts" /etc/hosts'
            ' && SLOW_DISK="$3.delay" LD_PRELOAD="${3%/*}/parser_faults.so ${3%/*}/slow_disk.so" exec "$@"', "sh"]


def run(*words, **how):
    r = subprocess.run(list(map(str, words)), capture_output=True, text=True, **how)
    check(r.returncode == 0, f"{words}: {r.stderr}")


def namespaces_enter(t):
    """Moves this thread, and what it starts from now on, into a new network namespace and a new mount namespace."""
    needs("haproxy", "slapd", "ldap-utils")
    libc, outer = ctypes.CDLL(None), os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    t.cleanups += [lambda: os.close(outer), lambda: libc.setns(outer, CLONE_NEWNET)]
    if libc.unshare(CLONE_NEWNS | CLONE_NEWNET):
        raise Skipped("namespaces need root")
    run("mount", "--make-rprivate", "/")
    run("ip", "link", "set", "lo", "up")


class SpamFilter(http.server.ThreadingHTTPServer):
    """Answers as rspamd does for good mail, while `works`. Otherwise it drops each connection."""
    works = True

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            answer = b"pong\r\n" if self.path == "/ping" else b'{"action": "no action", "score": 0, "success": true}'
            self.send_response(200)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_POST

        def log_message(self, *args):
            pass

    def __init__(self, address):
        super().__init__(address, self.Handler)
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def server_bind(self):
        """Without the name lookup of HTTPServer."""
        http.server.socketserver.TCPServer.server_bind(self)

    def verify_request(self, request, client):
        return self.works

    def handle_error(self, request, client):
        """A node has stopped in the middle of a request."""

    def end(self):
        self.shutdown()
        self.server_close()


class Resolver(Dns):
    """Answers SERVFAIL unless it `works`, and nothing unless it `responds`."""
    works = responds = True

    def answer(self, query):
        self.failing = set() if self.works else {name_unpack(query, 12)[0]}
        return super().answer(query) if self.responds else None


class Route(Forward):
    """Drops all connections unless it `works`."""
    works = True

    def connect(self):
        return super().connect() if self.works else None

    def passes(self):
        if not self.works:
            raise ConnectionResetError

    def end(self):
        self.listener.shutdown(socket.SHUT_RDWR)  # wakes the thread, which else holds the port
        super().end()


class ObservedBalancer(Balancer):
    def config(self):
        return super().config().replace("\nglobal\n", f"\nglobal\n    stats socket {self.path}.sock\n")

    def uses(self, node):
        """The set of the health checks that the node passes: "read" and "write"."""
        with socket.socket(socket.AF_UNIX) as s:
            wait_for(lambda: s.connect_ex(self.path + ".sock") == 0, 30, "HAProxy does not start")
            s.sendall(b"show stat\n")
            with s.makefile() as f:
                return {row["# pxname"] for row in csv.DictReader(f)
                        if row["svname"] == f"n{node.number}" and row["status"].startswith("UP")} & {"read", "write"}


class Machine:
    """A node with what is local to it."""

    def __init__(self, site, number):
        self.site, self.dir, address = site, Path(site.dir, f"node{number}"), f"127.0.1.{number}"
        self.resolver = site.keep(Resolver(address=address))
        self.resolver.records = site.records
        self.filter = site.keep(SpamFilter((address, 11333)))
        site.keep(SpamFilter((address, 11334)))  # the controller
        self.directory = site.keep(Route((address, 636), [("127.0.0.1", site.slapd.tls_port)]))
        self.data, self.certificate, self.node, self.process = self.dir / "data", self.dir / "cert.pem", None, None
        self.data.mkdir(parents=True)
        run("mount", "-t", "tmpfs", "-o", f"size=4g,nr_inodes={INODES},mode=700", "merlion-test", self.data)
        site.cleanups.callback(run, "umount", "-l", self.data)
        (self.dir / "hosts").write_text(f"127.0.0.1 localhost\n{address} {DIRECTORY_HOST}\n")
        for name in "parser_faults", "slow_disk":
            library = Path(site.t.build, f"tests/cluster/{name}.so")
            check(library.exists(), f"{library} is not built: ninja -C build/{site.t.preset} {name}")
            shutil.copy(library, self.dir)
        self.address = address

    def adopt(self, node, shared):
        """Restarts the node with these settings, its own dependencies, and the standard ports on its own address."""
        self.node, node.host = node, self.address
        node.port.update(PORTS)
        shutil.copy(self.site.tls / "cert.pem", self.certificate)
        self.restart({**self.config(), **shared, "http.listen": f"0.0.0.0:{node.port['http']}", "tls.certificate": self.certificate,
                      "queue.resolvers": self.resolver.address, "filter.rspamd": f"{self.address}:11333",
                      **{f"listener {name}.listen": f"{self.address}:{port}" for name, port in PORTS.items()}})

    def config(self):
        """maild.conf as {"SECTION.KEY": value}."""
        ini = configparser.ConfigParser(interpolation=None)
        ini.read(self.node.conf)
        return {f"{section}.{key}": value for section in ini.sections() for key, value in ini[section].items()}

    def restart(self, config):
        """A node that refuses to start stays down."""
        self.stop()
        config_write(self.node.conf, config)
        with open(self.node.log, "ab") as log:
            self.process = subprocess.Popen([*LAUNCHER, self.site.t.maild(self.node.number), "--config", self.node.conf],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                                            env=self.node.cluster.env)
        (self.dir / "pid").write_text(str(self.process.pid))

    def stop(self):
        if pid := self.node.pid():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
            wait_for(lambda: not self.node.pid(), 90, f"{self.node.name} does not stop")
        if self.process:
            self.process.wait()


def config_write(path, config):
    """Keys with the value None are left out."""
    ini = configparser.ConfigParser(interpolation=None)
    for name, value in config.items():
        if value is not None:
            section, key = name.rsplit(".", 1)
            ini.read_dict({section: {key: value}})
    with open(path, "w") as f:
        ini.write(f)


class Site:
    """Use it in a `with` statement, after namespaces_enter. One site can run at a time."""

    def __init__(self, t, proxy=True):
        self.t, self.proxy, self.numbers = t, proxy, itertools.count()
        self.dir = os.path.join(t.dir, f"cluster{len(t.clusters) + 1}")
        self.tls = Path(self.dir, "tls")
        self.records = {"": [], MX: [("A", MX_ADDRESS)]}

    def __enter__(self):
        with contextlib.ExitStack() as self.cleanups:
            self.directory_start()
            self.cluster_start()
            self.populate()
            self.cleanups = self.cleanups.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanups.close()

    def keep(self, server):
        self.cleanups.callback(server.end)
        return server

    def directory_start(self):
        self.slapd = Slapd(self.t.folder(os.path.basename(self.dir) + "-directory"))
        certificates_make(self.slapd.dir, f"DNS:{DIRECTORY_HOST}")
        self.cleanups.enter_context(self.slapd)
        self.slapd.add_user("ann", DIRECTORY_USER)

    def cluster_start(self):
        def prepare(_):
            self.machines = [Machine(self, number) for number in (1, 2, 3)]
            settings.append(f"queue.resolvers={self.machines[0].resolver.address}")
        settings = [*(f"listener {name}.protocol=" for name in UNUSED_LISTENERS), *(proxy_settings(PORTS) if self.proxy else ())]
        env = {"MERLION_LAUNCHER": shlex.join(LAUNCHER),
               "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "abort_on_error=1") + ":verify_asan_link_order=0"}
        self.cluster = self.t.cluster(settings=settings, prepare=prepare, env=env)
        self.sink = self.keep(Sink(MX, 25, cert=(self.certificate(MX), self.tls / "key.pem"), address=MX_ADDRESS))
        self.cleanups.callback(Cluster.end, self.dir)
        shared = {"limits.password_cost": 1, "limits.connections_per_address": None, "listener https.admin": None,
                  "queue.ca_file": self.cluster.ca, "tls other.certificate": self.certificate(OTHER_HOST),
                  "tls other.key": self.tls / "key.pem"}
        for machine, node in zip(self.machines, self.cluster.nodes):
            machine.adopt(node, shared)
        self.cluster.wait_well()
        self.balancer = self.keep(ObservedBalancer(self.t, self.cluster, PORTS))

    def populate(self):
        node = self.cluster.nodes[0]
        for domain in (DOMAIN, DIRECTORY_DOMAIN):
            node.ctl("domain", "add", domain)
        for user in (READER, SENDER, *TEAM):
            node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        self.slapd.configure(node, DIRECTORY_DOMAIN, "--cache-time", "0", servers=[f"ldaps://{DIRECTORY_HOST}:636"])
        wait_for(lambda: node.ctl("directory", "sync", DIRECTORY_DOMAIN, ok=False).returncode == 0, 60, "the directory does not sync")
        for name, value in {"filter.on_failure": "defer", "check.trusted": "none", "network.except": "127.0.0.0/8", "queue.rate": "0",
                            "queue.private": "yes", "queue.routes": "* tls=verify", "queue.schedule": "20s", "probe.via": "127.0.0.1",
                            "clients.server": server_setting(self.balancer, HOST, (*SERVICES, "smtp")), "probe": "yes"}.items():
            node.ctl("settings", "set", name, value)
        with self.mailbox(READER) as imap:
            imap.append("INBOX", b"Subject: Hello\r\n\r\nHello\r\n")

    def mailbox(self, user):
        return contextlib.closing(until(lambda: Imap(self.balancer if self.proxy else self.cluster.nodes[0], user), 60))

    def remote_domain(self):
        """A new one each time, so that no node has cached its records."""
        name = f"d{next(self.numbers)}.far.example"
        self.records[name] = [("MX", 10, MX), ("TXT", "v=spf1 ip4:127.0.9.0/24 -all")]
        self.records["_dmarc." + name] = [("TXT", "v=DMARC1; p=reject")]
        return name

    def certificate(self, host, days=365, self_signed=False):
        """Returns the path of a new certificate for the key that all nodes have."""
        path = self.tls / f"{host}-{next(self.numbers)}.pem"
        (self.tls / "ext").write_text(f"subjectAltName=DNS:{host}\n")
        issuer = ["-signkey", "key.pem"] if self_signed else ["-CA", "ca.pem", "-CAkey", "ca.key"]
        run("openssl", "req", "-new", "-key", "key.pem", "-subj", f"/CN={host}", "-out", "cert.csr", cwd=self.tls)
        run("openssl", "x509", "-req", "-in", "cert.csr", *issuer, "-days", days, "-extfile", "ext", "-out", path, cwd=self.tls)
        return path
