"""What the benchmarks measure: a Merlion cluster, and a private Dovecot or Cyrus with the same users and the same certificate."""
import glob
import imaplib
import json
import math
import os
import re
import shutil
import socket
import subprocess
import tempfile
import time
import urllib.request

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = os.path.join(TOP, "build", "release")
DOMAIN, PASSWORD = "example.sg", "a-bench-secret"
INDEXER_PERIOD_S, INDEX_LEAST = 3, 64  # the job's period in node/node_jobs.c, and INDEX_BATCH
INDEXER_PAUSE_S = 2 * INDEXER_PERIOD_S  # the end of a burst is indexed one period after its last batch


def run(command, text=None, env=None):
    r = subprocess.run(command, input=text, env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if r.returncode:
        raise SystemExit(f"bench: {' '.join(command)}\n{r.stdout}{r.stderr}")
    return r.stdout


def memory(pids, key):
    """Bytes of all these processes: key is Rss, or Pss, which shares what they share."""
    total = 0
    for pid in pids:
        try:
            with open(f"/proc/{pid}/smaps_rollup") as f:
                total += sum(int(line.split()[1]) for line in f if line.startswith(key + ":"))
        except OSError:
            pass  # ended meanwhile
    return total * 1024


def processor(pids, thread=None):
    """Seconds of processor time that all threads of these processes have had, or those with one name."""
    total = 0
    for task in (task for pid in pids for task in glob.glob(f"/proc/{pid}/task/*")):
        try:
            with open(f"{task}/comm") as name, open(f"{task}/schedstat") as f:
                total += int(f.read().split()[0]) if thread in (None, name.read().strip()) else 0
        except OSError:
            pass  # it has exited
    return total / 1e9


def children(pid):
    """Its running child processes, such as a node's parser processes."""
    found = []
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        try:
            with open(path) as f:
                found += map(int, f.read().split())
        except OSError:
            pass  # the thread has exited
    return found


def process_cpu(pid):
    """Seconds of CPU time of a process, including its threads that have exited."""
    return time.clock_gettime(~pid << 3 | 2)  # the clock that clock_getcpuclockid(3) returns


def reaped_cpu(pid):
    """Seconds of CPU time of the children of a process that have exited."""
    with open(f"/proc/{pid}/stat") as f:
        return sum(map(int, f.read().rsplit(")", 1)[1].split()[13:15])) / os.sysconf("SC_CLK_TCK")


class Server:
    """Targets are lists of HOST:PORT; expect counts what every user was sent, for mload verify."""
    most_users = math.inf  # in a round of deliveries

    def __init__(self):
        self.expect = {}

    def count(self, prefix, counts):
        have = self.expect.setdefault(prefix, [0] * len(counts))
        self.expect[prefix] = [a + b for a, b in zip(have, counts)]


class Fixed(Server):
    """One that somebody else runs, at one address whatever the protocol."""

    def __init__(self, name, address):
        super().__init__()
        self.name, self.address = name, address

    def target(self, port, nodes=None):
        return self.address


class Merlion(Server):
    name = "merlion"

    def __init__(self, directory, base_port, settings, nodes=3, hosts=(), build=BUILD):
        super().__init__()
        self.dir, self.build = os.path.join(directory, "merlion"), build
        command = [os.path.join(TOP, "dev", "cluster"), "up", "--dir", self.dir, "--base-port", str(base_port), "--build", build,
                   "--nodes", str(nodes)]
        for s in ["store.disk_reserve_mb=256", *settings]:  # the default, which dev/cluster lowers
            command += ["--set", s]
        run(command + [f"--host={host}" for host in hosts])
        self.read_endpoints()
        self.ca = os.path.join(self.dir, "tls")
        self.ctl(0, "domain", "add", DOMAIN)

    def read_endpoints(self):
        with open(os.path.join(self.dir, "endpoints.json")) as f:
            self.nodes = json.load(f)["nodes"]

    def ctl(self, node, *words, text=None):
        return run([os.path.join(self.build, "mailctl"), "--socket", self.nodes[node]["admin"], *words], text)

    def status(self, node=0):
        """Also without a leader, when mailctl exits with an error."""
        command = [os.path.join(self.build, "mailctl"), "--socket", self.nodes[node]["admin"], "status", "--json"]
        out = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout
        return json.loads(out) if out.startswith("{") else {"leader": None, "members": []}

    def cluster(self, *words):
        run([os.path.join(TOP, "dev", "cluster"), words[0], "--dir", self.dir, *words[1:]])
        self.read_endpoints()

    def users(self, prefix, count):
        self.apply({"user": f"{prefix}{i}@{DOMAIN}", "password": PASSWORD} for i in range(1, count + 1))

    def apply(self, lines):
        self.ctl(0, "apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))

    def leader(self):
        """Its place in self.nodes."""
        return [n["name"] for n in self.nodes].index(self.status()["leader"])

    def follower(self):
        return (self.leader() + 1) % len(self.nodes)

    def target(self, port, nodes=None):
        """Of these nodes, by their places; of all without."""
        return ",".join(f"{n['host']}:{n[port]}" for i, n in enumerate(self.nodes) if nodes is None or i in nodes)

    def pids(self):
        return [n["pid"] for n in self.nodes if n["pid"]]

    def processes(self, nodes=None):
        """Of these nodes or of all, with their child processes."""
        return [pid for i, node in enumerate(self.pids()) if nodes is None or i in nodes for pid in [node, *children(node)]]

    def cpu(self):
        """Seconds of CPU time so far, of each node with its child processes."""
        return [process_cpu(pid) + reaped_cpu(pid) + processor(children(pid)) for pid in self.pids()]

    def index_cpu(self):
        """Seconds of CPU time so far of the indexer's thread and the child processes, of each node."""
        return [processor([pid], "indexer") + reaped_cpu(pid) + processor(children(pid)) for pid in self.pids()]

    def metric(self, node, name):
        """The sum over its labels."""
        page = urllib.request.urlopen(f"http://127.0.0.1:{self.nodes[node]['http']}/metrics", timeout=30).read().decode()
        values = re.findall(rf"^{name}(?:{{.*}})? (\S+)", page, re.M)
        if not values:
            raise SystemExit(f"bench: a node has no metric {name}")
        return sum(map(float, values))

    def indexed(self):
        """Messages that the node with the fewest has in its full-text index."""
        return min(int(self.metric(node, "merlion_texts_indexed_total")) for node in range(len(self.nodes)))

    def wait_quiet(self):
        for _ in range(600):
            used = sum(self.cpu())
            time.sleep(0.2)
            if sum(self.cpu()) - used < 0.015:
                return
        raise SystemExit("bench: the nodes are still busy after two minutes")

    def finish_background_work(self, last_delivery):
        """Waits until every node has indexed what was delivered. last_delivery is a monotonic time."""
        time.sleep(max(0, last_delivery + INDEXER_PAUSE_S + 0.3 - time.monotonic()))
        self.wait_indexed(sum(max(0, count - INDEX_LEAST) for counts in self.expect.values() for count in counts))

    def wait_indexed(self, due):
        most, progress = 0, time.monotonic()
        while (indexed := self.indexed()) < due:
            if indexed > most:
                most, progress = indexed, time.monotonic()
            if time.monotonic() > progress + 120:
                raise SystemExit(f"bench: a node has indexed only {indexed} of {due} messages, and none for 120 s")
            time.sleep(1)
        self.wait_quiet()

    @staticmethod
    def version():
        return run([os.path.join(BUILD, "maild"), "--version"]).strip()

    def close(self):
        self.cluster("down")


class Daemon(Server):
    """A private instance of a server with a master process. A subclass sets name, dir, conf and port."""

    def start(self, command, env=None):
        with open(os.path.join(self.dir, "stderr"), "wb") as err:
            self.process = subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL,
                                            stdout=err, stderr=err, start_new_session=True)
        self.master = self.process.pid
        for port in self.port.values():
            self.wait_open(port)

    def wait_open(self, port):
        deadline = time.monotonic() + 20
        while True:
            try:
                socket.create_connection(("127.0.0.1", port), 1).close()
                return
            except OSError:
                if self.process.poll() is not None or time.monotonic() > deadline:
                    with open(os.path.join(self.dir, "stderr")) as f:
                        raise SystemExit(f"bench: {self.name} does not start with {self.conf}: {f.read()}")
                time.sleep(0.05)

    def target(self, port, nodes=None):
        return f"127.0.0.1:{self.port[port]}"

    def processes(self):
        """The master and all that it started."""
        found, parents = [self.master], {}
        for name in os.listdir("/proc"):
            if name.isdigit():
                try:
                    with open(f"/proc/{name}/stat") as f:
                        parents[int(name)] = int(f.read().rsplit(")", 1)[1].split()[1])
                except OSError:
                    pass
        return found + [pid for pid, parent in parents.items() if parent == self.master]

    def cpu(self):
        """Seconds of CPU time so far of all its processes, running or exited, as a list of one."""
        while True:
            reaped = reaped_cpu(self.master)
            try:
                running = sum(map(process_cpu, self.processes()))
            except OSError:
                continue  # one has just exited
            if reaped_cpu(self.master) == reaped:
                return [running + reaped]

    def close(self):
        """The master ends its children before itself."""
        self.process.terminate()
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


# Limits are far above what is measured, so that none of them throttles. Workers for 64 LMTP sessions wait ready, and
# logins run in the high-performance mode of Dovecot's documentation (many connections a login process).
DOVECOT = """
base_dir = {dir}/run
state_dir = {dir}/state
instance_name = bench
log_path = {dir}/log
listen = 127.0.0.1
protocols = imap lmtp pop3
mail_location = sdbox:~/sdbox
mail_fsync = always
mail_max_userip_connections = 100000
first_valid_uid = 1
ssl = yes
ssl_cert = <{tls}/cert.pem
ssl_key = <{tls}/key.pem
disable_plaintext_auth = no
auth_mechanisms = plain
default_process_limit = 4000
default_client_limit = 8000
default_vsz_limit = 0
lmtp_user_concurrency_limit = 0
postmaster_address = postmaster@{domain}
hostname = dovecot.example
{extra}
passdb {{
  driver = passwd-file
  args = scheme=PLAIN username_format=%u {dir}/users
}}
userdb {{
  driver = static
  args = uid=mail gid=mail home={dir}/mail/%u
}}
namespace inbox {{
  inbox = yes
}}
service lmtp {{
  process_min_avail = 64
  process_limit = 256
  inet_listener lmtp {{
    address = 127.0.0.1
    port = {lmtp}
  }}
}}
service imap-login {{
  service_count = 0
  process_min_avail = 2
  client_limit = 4000
  inet_listener imap {{
    port = {imap}
  }}
  inet_listener imaps {{
    port = {imaps}
    ssl = yes
  }}
}}
service pop3-login {{
  inet_listener pop3 {{
    port = {pop3}
  }}
  inet_listener pop3s {{
    port = {pop3s}
    ssl = yes
  }}
}}
service imap {{
  process_min_avail = 16
  process_limit = 4000
}}
service imap-hibernate {{
  unix_listener imap-hibernate {{
    mode = 0666
  }}
}}
service auth {{
  client_limit = 20000
}}
service anvil {{
  client_limit = 20000
}}
"""


class Dovecot(Daemon):
    name, settings = "dovecot", ""

    def __init__(self, directory, base_port, tls, extra=""):
        super().__init__()
        self.dir = os.path.join(directory, self.name)
        self.port = {"lmtp": base_port, "imap": base_port + 1, "imaps": base_port + 2, "pop3": base_port + 3,
                     "pop3s": base_port + 4}
        for part in ("run", "state", "mail"):
            os.makedirs(os.path.join(self.dir, part), exist_ok=True)
        # Its login and mail processes are other users: they must reach their folders.
        os.chmod(self.dir, 0o755)
        run(["chown", "mail:mail", os.path.join(self.dir, "mail")])
        self.conf = os.path.join(self.dir, "dovecot.conf")
        with open(self.conf, "w") as f:
            f.write(DOVECOT.format(dir=self.dir, tls=tls, domain=DOMAIN, extra=extra + self.settings, **self.port))
        open(os.path.join(self.dir, "users"), "w").close()
        self.start(["dovecot", "-F", "-c", self.conf])

    def users(self, prefix, count):
        with open(os.path.join(self.dir, "users"), "a") as f:
            f.writelines(f"{prefix}{i}@{DOMAIN}:{PASSWORD}\n" for i in range(1, count + 1))

    @staticmethod
    def version():
        return "dovecot " + run(["dovecot", "--version"]).strip()


class IndexedDovecot(Dovecot):
    """With fts-xapian, configured as its README recommends, but without a decoder for attachments: Merlion has none by default.
    With fts_enforced, a search fails instead of reading the mail. The users have only an INBOX."""
    name, most_users = "dovecot_fts", 16
    settings = ("mail_plugins = $mail_plugins fts fts_xapian\nplugin {\n  fts = xapian\n  fts_xapian = partial=3 full=20\n"
                "  fts_autoindex = yes\n  fts_enforced = yes\n}\n")

    def databases(self) -> list[str]:
        return glob.glob(f"{self.dir}/mail/*/sdbox/xapian-indexes/db_*/")

    def indexed(self) -> int:
        return sum(int(re.findall(r"number of documents = (\d+)", run(["xapian-delve", path]))[0]) for path in self.databases())

    def wait_indexed(self) -> None:
        """Until the server is idle, and Xapian has a document for each stored message."""
        idle_s = 0
        while not idle_s or self.indexed() != len(glob.glob(f"{self.dir}/mail/**/u.*", recursive=True)):
            if idle_s > 30:
                raise SystemExit(f"bench: {self.name}: indexing has stopped after {self.indexed()} messages")
            before = self.cpu()[0]
            time.sleep(1)
            idle_s = idle_s + 1 if self.cpu()[0] - before < 0.005 else 0

    def optimize(self) -> None:
        """The plugin's own optimization only removes expunged mail, so the databases are compacted as well."""
        for user in os.listdir(f"{self.dir}/mail"):
            run(["doveadm", "-c", self.conf, "fts", "optimize", "-u", user])
        for path in self.databases():
            run(["xapian-compact", path, f"{self.dir}/compacted"])
            run(["chown", "-R", "mail:mail", f"{self.dir}/compacted"])
            shutil.rmtree(path)
            os.rename(f"{self.dir}/compacted", path)

    def index_hits(self, user: str, text: str) -> int:
        """The number of messages that the index alone finds for SEARCH TEXT."""
        uids = run(["doveadm", "-c", self.conf, "fts", "lookup", "-u", user, "mailbox", "INBOX", "text", text])
        return sum(int(last or first) - int(first) + 1 for first, last in re.findall(r"(\d+)(?::(\d+))?", uids))


def dovecots() -> list[type[Dovecot]]:
    """Without an index, and with one if that is installed."""
    if os.path.exists("/usr/lib/dovecot/modules/lib21_fts_xapian_plugin.so") and shutil.which("xapian-delve"):
        return [Dovecot, IndexedDovecot]
    print("# Dovecot with an index is not measured: install dovecot-fts-xapian and xapian-tools", flush=True)
    return [Dovecot]


# Any password is accepted, so that logins cost Cyrus nothing. It listens on loopback only. The files that it writes for each
# request are on a tmpfs, as in Debian's configuration, which has them in /run.
CYRUS = """
configdirectory: {dir}/config
proc_path: {volatile}/proc
mboxname_lockpath: {volatile}/lock
defaultpartition: default
partition-default: {dir}/mail
sievedir: {dir}/sieve
cyrus_user: mail
cyrus_group: mail
admins: admin
virtdomains: userid
sasl_pwcheck_method: alwaystrue
sasl_mech_list: PLAIN
tls_server_cert: {dir}/cert.pem
tls_server_key: {dir}/key.pem
httpmodules: {modules}
httpallowcompress: no
jmap_querycache_max_age: 5m
conversations: 1
conversations_counted_flags: \\Draft \\Flagged $IsMailingList $IsNotification $HasAttachment
search_engine: xapian
search_index_headers: no
search_batchsize: 8192
defaultsearchtier: t1
t1searchpartition-default: {dir}/search
"""
CYRUS_SERVICES = """
START {{
  recover cmd="{bin}/ctl_cyrusdb -C {conf} -r"
}}
SERVICES {{
  imaps cmd="{bin}/imapd -C {conf} -s" listen="127.0.0.1:{imaps}"
  https cmd="{bin}/httpd -C {conf} -s" listen="127.0.0.1:{web}"
}}
"""


class Cyrus(Daemon):
    """root: where Debian's packages are installed or unpacked."""
    name = "cyrus"

    def __init__(self, directory, base_port, tls, root, modules="jmap", options=""):
        super().__init__()
        self.dir, self.bin = os.path.join(directory, "cyrus"), os.path.join(root, "usr", "lib", "cyrus", "bin")
        if not all(os.path.exists(os.path.join(self.bin, name)) for name in ("imapd", "httpd")):
            raise SystemExit(f"bench: {self.bin} lacks imapd or httpd: install cyrus-imapd and cyrus-caldav, or see --cyrus")
        self.port, self.conf = {"imaps": base_port, "web": base_port + 1}, os.path.join(self.dir, "imapd.conf")
        self.env = {**os.environ, "CYRUS_USER": "mail", "LD_LIBRARY_PATH": ":".join(glob.glob(f"{root}/usr/lib/*-linux-gnu"))}
        for part in ("config/db", "config/socket", "mail", "sieve", "search"):
            os.makedirs(os.path.join(self.dir, part))
        services = os.path.join(self.dir, "cyrus.conf")
        self.volatile = tempfile.TemporaryDirectory(prefix="merlion-bench-", dir="/dev/shm")
        for path, text in (self.conf, CYRUS + options), (services, CYRUS_SERVICES):
            with open(path, "w") as f:
                f.write(text.format(dir=self.dir, bin=self.bin, conf=self.conf, volatile=self.volatile.name, modules=modules, **self.port))
        run(["cp", os.path.join(tls, "cert.pem"), os.path.join(tls, "key.pem"), self.dir])
        run(["chown", "-R", "mail:mail", self.dir, self.volatile.name])
        self.start([os.path.join(self.bin, "master"), "-C", self.conf, "-M", services, "-p", os.path.join(self.dir, "pid")], self.env)

    def users(self, prefix, count):
        self.add(f"{prefix}{i}@{DOMAIN}" for i in range(1, count + 1))

    def add(self, addresses):
        with imaplib.IMAP4_SSL("127.0.0.1", self.port["imaps"]) as imap:
            imap.login("admin", PASSWORD)
            for address in addresses:
                status, text = imap.create(f"user/{address}")
                if status != "OK":
                    raise SystemExit(f"bench: Cyrus does not create a user: {text}")

    def index_text(self):
        run([os.path.join(self.bin, "squatter"), "-C", self.conf, "-i"], env=self.env)

    def close(self):
        super().close()
        self.volatile.cleanup()


ROUNDCUBE = "/var/lib/roundcube"
# As in production: processes that wait ready, OPcache, keep-alive, and by Roundcube's .htaccess compression and cached files.
APACHE = """
ServerName localhost
Listen 127.0.0.1:{port}
DefaultRuntimeDir {dir}
PidFile {dir}/pid
ErrorLog {dir}/log
User www-data
Group www-data
{modules}
LoadModule php_module /usr/lib/apache2/modules/{php}
TypesConfig /etc/mime.types
StartServers 16
MinSpareServers 8
MaxSpareServers 32
SSLEngine on
SSLCertificateFile {tls}/cert.pem
SSLCertificateKeyFile {tls}/key.pem
DocumentRoot {home}/public_html
DirectoryIndex index.php
<Directory {home}>
  Options +FollowSymLinks
  AllowOverride All
</Directory>
<FilesMatch \\.php$>
  SetHandler application/x-httpd-php
</FilesMatch>
"""
APACHE_MODULES = "mpm_prefork authz_core dir mime ssl filter deflate expires headers"
ROUNDCUBE_CONFIG = """<?php
$tls = ['ssl' => ['verify_peer' => true, 'cafile' => '{dir}/ca.pem']];
$config = [
    'db_dsnw' => 'sqlite:///{dir}/db?mode=0600', 'log_dir' => '{dir}', 'temp_dir' => '{dir}', 'des_key' => 'twenty-four octets long!',
    'imap_host' => 'ssl://{imaps}', 'imap_conn_options' => $tls, 'smtp_host' => 'ssl://{submissions}', 'smtp_conn_options' => $tls,
    'session_storage' => 'php', 'plugins' => [], 'language' => 'en_US',
];
"""


class Roundcube(Daemon):
    """Debian's Roundcube in a private Apache, in front of one node of a cluster."""
    name = "roundcube"

    def __init__(self, directory, port, cluster, node):
        super().__init__()
        self.dir, self.port = os.path.join(directory, "roundcube"), {"https": port}
        self.conf = os.path.join(self.dir, "apache.conf")
        os.mkdir(self.dir)
        for path in "/etc/roundcube/defaults.inc.php", "/etc/roundcube/mimetypes.php", f"{cluster.ca}/ca.pem":
            run(["cp", path, self.dir])
        with open(os.path.join(self.dir, "config.inc.php"), "w") as f:
            f.write(ROUNDCUBE_CONFIG.format(dir=self.dir, **{name: cluster.target(name, [node]) for name in ("imaps", "submissions")}))
        modules = "\n".join(f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so" for name in APACHE_MODULES.split())
        php = glob.glob("libphp*.so", root_dir="/usr/lib/apache2/modules")
        if not php:
            raise SystemExit("bench: install libapache2-mod-php")
        with open(self.conf, "w") as f:
            f.write(APACHE.format(dir=self.dir, port=port, modules=modules, php=php[0], tls=cluster.ca, home=ROUNDCUBE))
            f.write(f"php_admin_value session.save_path {self.dir}\n")
        run(["chown", "-R", "www-data:", self.dir])
        self.start(["/usr/sbin/apache2", "-DFOREGROUND", "-f", self.conf], dict(os.environ, ROUNDCUBE_CONFIG_DIR=self.dir))
