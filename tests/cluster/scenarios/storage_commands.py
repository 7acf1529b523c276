"""mailctl storage against a real S3 server: bad input, a faulty bucket, TLS, keys, and moving to another bucket."""
import base64
import contextlib
import json
import os
import pathlib
import random
import socket
import subprocess
import time

from support import s3, s3_memory
from support.cluster import TOP, check, wait_for
from support.health import wait_alert
from support.ldap import certificates_make
from support.mail import Imap, Smtp
from support.s3_proxy import tls_front

USAGE, NOT_FOUND, UNAVAILABLE, REFUSED = 2, 3, 4, 5
OLD_KEY = "still encrypted with the old encryption key"


class World:
    def __init__(self, t):
        self.t, self.server = t, s3.start(t)
        self.bucket, self.other = self.server.bucket("mail"), self.server.bucket("other")
        launcher = os.path.join(TOP, "tests", "cluster", "support", "confined.py")
        # Under the system call filter of the systemd unit, and with a proxy in the environment that it must ignore.
        trap = f"http://{s3.HOST}:{self.bucket.proxy.port + 1}"
        self.cluster = t.cluster(env={"MERLION_LAUNCHER": f"/usr/bin/python3 {launcher} {os.path.join(TOP, 'deploy', 'maild.service')}",
                                      "all_proxy": trap})
        self.node = self.cluster.follower()
        [self.user] = self.cluster.add_users(1)
        self.messages, self.secrets = [], []

    def ask(self, *words, text=""):
        return json.loads(self.node.ctl("storage", *words, "--json", text=text).stdout)

    def fails(self, status, reason, *words, text=""):
        r = self.node.ctl("storage", *words, text=text, ok=False)
        check(r.returncode == status and reason in r.stdout + r.stderr, f"storage {words}: {r.returncode} {r.stdout}{r.stderr}")

    def set_fails(self, status, reason, secret=None, **changes):
        b = self.bucket
        options = {"endpoint": b.endpoint, "region": b.region, "bucket": b.name, "access_key": b.access_key, **changes}
        words = [word for name, value in options.items() if value is not None for word in ("--" + name.replace("_", "-"), value)]
        self.fails(status, reason, "set", *words, text=b.secret_key if secret is None else secret)

    def mail_check(self, node):
        imap = Imap(node, self.user)
        imap.do("SELECT INBOX")
        for number, message in enumerate(self.messages, 1):
            check(any(part.endswith(message) for response in imap.do(f"FETCH {number} BODY.PEEK[]") for part in response),
                  f"message {number} differs on {node.name}")
        imap.close()


def unconfigured(w):
    status = w.ask("status")
    check(not status["configured"] and not status["enabled"] and status["packs"] == 0 and status["key"] is None, status)
    check(w.cluster.status()["storage"] is None, "mailctl status shows a bucket")
    for words in ("test", "on", "off", "remove", "compact", "claim --yes"):
        w.fails(NOT_FOUND, "no bucket is configured", *words.split())


def bad_input(w):
    endpoint = w.bucket.endpoint
    text = os.path.join(w.t.dir, "text")
    with open(text, "w") as f:
        f.write("no certificate\n")
    for reason, changes in (("--region is missing", {"region": None}), ("must begin with https://", {"endpoint": "s3://mail"}),
                            ("must not have a path", {"endpoint": f"{endpoint}/mail"}), ("the --prefix", {"bucket": "mail/eu"}),
                            ("--prefix must be", {"prefix": "a/../b"}), ("no certificate", {"ca_file": text}),
                            ("no secret key", {"secret": ""}), ("write test", {"secret": "wrong"}),
                            ("write test", {"access_key": "GK" + "0" * 24})):
        w.set_fails(USAGE, reason, **changes)
    if isinstance(w.server, s3.Garage):  # SeaweedFS creates buckets on demand, and accepts any region
        w.set_fails(USAGE, "the bucket does not exist", bucket="absent")
        w.set_fails(USAGE, "the region is wrong", region="elsewhere")
    check(not w.ask("status")["configured"], "a refused configuration was stored")


def faulty_bucket(w):
    proxy = w.bucket.proxy
    for fault, method, status, reason in (("down", None, UNAVAILABLE, "write test"), ("503", None, UNAVAILABLE, "SlowDown"),
                                          ("redirect", None, USAGE, "redirects are not followed"),
                                          ("drop", "PUT", USAGE, "does not have it"), ("flip", "GET", USAGE, "differs"),
                                          ("truncate", "GET", UNAVAILABLE, "read test"), ("drop", "DELETE", USAGE, "can still be read")):
        with proxy.fault(fault, method):
            w.set_fails(status, reason)
    check(not w.ask("status")["configured"], "a faulty bucket was accepted")
    for name in w.bucket.objects():
        w.bucket.delete(name)


def configuration(w):
    b = w.bucket
    with b.proxy.fault("500", "PUT", times=2), b.proxy.fault("down", "GET", times=1):
        made = w.ask("set", *b.options("/eu/mail/"), text=f"\ufeff{b.secret_key} \r\n")
    check(made["enabled"] and made["prefix"] == "eu/mail", made)
    check(f"bucket mail at {b.endpoint}, region {b.region}" in w.node.ctl("status", ok=False).stdout, "mailctl status lacks the bucket")
    for node in w.cluster.nodes:
        result = json.loads(node.ctl("storage", "test", "--json").stdout)
        check(result["passed"] and not result["ranges_ignored"] and any("fsync" in note for note in result["notes"]), result)
    with b.proxy.fault("no-range", "GET"):
        check(w.ask("test")["ranges_ignored"], "the test misses that ranges are ignored")
    with b.proxy.fault("500"):
        w.fails(1, "InternalError", "test")
    check(not b.objects("eu/mail/test-"), "the test leaves objects behind")
    w.fails(USAGE, "not an IP address", "set", "--virtual-host")
    if isinstance(w.server, s3.Garage):  # libcurl resolves names below localhost by itself
        check(w.ask("set", "--endpoint", f"http://localhost:{b.proxy.port}", "--virtual-host")["virtual_host"], "no virtual host")
        check(b.proxy.count("PUT", "/eu/mail/test-") > b.proxy.count("PUT", "/mail/eu/mail/test-"), "the path names the bucket")
        w.ask("set", "--endpoint", b.endpoint, "--path-style")


def tls(w):
    directory = w.t.folder("tls")
    certificates_make(directory)
    port = tls_front(w.t, directory, w.bucket.proxy.port)
    w.fails(UNAVAILABLE, "certificate", "set", "--endpoint", f"https://{s3.HOST}:{port}")
    w.fails(UNAVAILABLE, "localhost", "set", "--endpoint", f"https://localhost:{port}", "--ca-file", f"{directory}/ca.pem")
    check(w.ask("set", "--endpoint", f"https://{s3.HOST}:{port}", "--ca-file", f"{directory}/ca.pem")["custom_ca"], "no CA")
    check(not w.ask("set", "--endpoint", w.bucket.endpoint, "--ca-file", "")["custom_ca"], "an empty CA does not remove it")


def keys(w):
    first = w.node.ctl("storage", "key", "export").stdout
    rotated = w.ask("key", "rotate")
    w.fails(REFUSED, "not used until it is saved", "compact")
    both = w.ask("key", "export")["text"]
    w.fails(USAGE, "was cut", "key", "import", "--key-file", "-", text="".join(both.splitlines(True)[:-1]))
    check(rotated["keys"] == 2 and both.splitlines()[1:3] == first.splitlines()[1:] and rotated["key"] in both.splitlines()[-1], rotated)
    check(w.ask("key", "import", "--key-file", "-", text=first.replace("\n", "\r\n")) == rotated, "an import changes the key in use")
    w.fails(USAGE, "line 3: the key is incomplete", "key", "import", "--key-file", "-", text=first[:-3])
    w.fails(USAGE, "--key-file is required", "key", "import")
    w.secrets = [w.bucket.secret_key, w.other.secret_key, *(line.split("-")[3] for line in both.splitlines()[2:])]


def cold_mail(w):
    smtp, noise = Smtp(w.node, "lmtp"), random.Random(1)
    later = contextlib.ExitStack()
    with w.bucket.proxy.fault("503", "PUT", "packs/"):
        for number in range(6):
            text = base64.encodebytes(noise.randbytes(3 << 20)).replace(b"\n", b"\r\n")
            w.messages.append(f"Subject: {number}\r\n\r\n".encode() + text)
            smtp.send("far@far.example", [w.user], w.messages[-1])
        smtp.quit()
        w.node.ctl("settings", "set", "storage.after_days", "0")
        wait_alert(w.node, "storage-failing", "ticket")
        wait_for(lambda: "SlowDown" in w.node.ctl("storage", "status").stdout, 60, "storage status lacks the leader's error", every=0.3)
        wait_for(lambda: any(node.metric("merlion_storage_failing") for node in w.cluster.nodes), 60, "no metric shows it", every=0.3)
        md5 = later.enter_context(w.bucket.proxy.fault("md5", "PUT", "packs/"))
    with later:
        wait_for(lambda: w.ask("status")["cold_bodies"] >= 4, 60, "no mail moves to the bucket", every=0.3)
    check(md5.hits > 0, "packs have Content-MD5 before the server asks for it")
    check(w.node.metric("merlion_storage_cold_bytes") >= 16 << 20, "the metric lacks the cold mail")
    w.fails(REFUSED, "mailctl storage off", "remove")


def move(w):
    old, new = w.bucket, w.other
    w.fails(REFUSED, "Copy all objects", "set", "--prefix", "elsewhere")
    objects = {name: old.get(name) for name in old.objects()}
    for name, data in objects.items():
        new.put(name, data[:-1] if "packs/" in name else data)
    w.fails(REFUSED, "shorter", "set", *new.options(), text=new.secret_key)
    for name, data in objects.items():
        new.put(name, data)
    check(w.ask("set", *new.options(), text=new.secret_key)["bucket"] == new.name, "the bucket did not change")
    for name in objects:
        old.delete(name)


def renewal(w):
    before = w.ask("key", "export")
    w.node.ctl("cluster", "renew")
    wait_for(lambda: any("storage secrets encrypted with the renewed key" in n.log_text() for n in w.cluster.nodes), 60,
             "the secrets are not sealed again", every=0.3)
    check(w.ask("key", "export") == before, "the renewal changed the keys")
    check(w.ask("test")["passed"], "the renewal changed the secret key")


def missed_renewal(w):
    """The node has the log, and is well, before the leader has told it the new key. A recovery from it needs the storage keys."""
    def reseals():
        return sum(node.log_text().count("storage secrets encrypted") for node in w.cluster.nodes)

    w.node.stop()
    other = next(node for node in w.cluster.nodes if node is not w.node)
    before = reseals()
    wait_for(lambda: other.ctl("cluster", "renew"), 60, "no renewal")
    other.ctl("storage", "set", "--region", w.other.region)  # encrypts the bucket's secret with the new key
    time.sleep(7)  # the job runs every 5 s
    check(reseals() == before, "the storage keys were encrypted with a key that a member lacks")
    w.node.start()
    wait_for(lambda: w.ask("set", "--region", w.other.region), 60, "the options cannot be changed", every=0.01)
    wait_for(lambda: reseals() > before, 60, "the secrets are not sealed again", every=0.3)
    check(OLD_KEY not in w.node.ctl("storage", "status").stdout, "storage status still reports the old key")
    w.cluster.wait_well()


def quorum_lost_during_backup_set(t, node, other):
    """Relays the admin socket of `node`, and stops `other` when the command gets to its export."""
    path, key = os.path.join(t.dir, "relay.sock"), os.path.join(t.dir, "unsaved.key")
    with s3_memory.endpoint() as url, socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        listener.settimeout(60)
        command = subprocess.Popen([os.path.join(node.cluster.build, "mailctl"), "--socket", path, "backup", "set", "--endpoint", url,
                                    "--region", "here", "--bucket", "backup", "--access-key", "key", "--key-to", key],
                                   stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        with command.stdin:
            command.stdin.write("secret\n")
        request = b""
        while b"storage key export" not in request:
            with listener.accept()[0] as client, socket.socket(socket.AF_UNIX) as server:
                server.connect(node.admin)
                with client.makefile("rb") as requests, server.makefile("rb") as answers:
                    for request in requests:
                        if b"storage key export" in request:
                            other.stop()
                        server.sendall(request)
                        client.sendall(answers.readline())
    error = command.stderr.read()
    check(command.wait(60) == UNAVAILABLE and "NOT saved" in error and not os.path.exists(key), f"doubtful keys are saved: {error}")


def recovery_without_the_new_key(t):
    """The survivor has the log but not the renewed key, like a node in its first seconds back from missing the renewal."""
    cluster = t.cluster()
    leader = cluster.leader()
    survivor, away = (node for node in cluster.nodes if node is not leader)
    seal = pathlib.Path(survivor.data, "node", "seal")
    old = seal.read_bytes()
    away.stop()
    leader.ctl("cluster", "renew")
    exported = leader.ctl("storage", "key", "export").stdout  # creates the first key
    for node in leader, survivor:
        node.ctl("storage", "key", "rotate")
        node.ctl("storage", "key", "import", "--key-file", "-", text=exported)
    exported = survivor.ctl("storage", "key", "export").stdout
    check(exported.count("merlion-key-") == 3, "the rotations did not add keys")
    check(not leader.ctl("storage", "key", "export").stderr, "an export with a quorum warns")
    check(OLD_KEY in survivor.ctl("storage", "status").stdout, "storage status does not report the old key")
    quorum_lost_during_backup_set(t, survivor, leader)
    alone = survivor.ctl("storage", "key", "export", ok=False)
    check(alone.returncode == 1 and alone.stdout == exported and "newer keys may be missing" in alone.stderr,
          f"an export without a quorum: {alone.stderr}")
    check(json.loads(survivor.ctl("storage", "key", "export", "--json", ok=False).stdout)["complete"] is False, "it is called complete")
    check("could not confirm" in survivor.ctl("storage", "status", "--json").stdout, "storage status without a quorum does not warn")
    survivor.stop()
    check(seal.read_bytes() != old, "the renewal made no key")
    seal.write_bytes(old)
    subprocess.run([os.path.join(cluster.build, "maild"), "recover", "--config", survivor.conf, "--lead"], check=True, capture_output=True)
    survivor.start()
    wait_for(survivor.ready, 60, "the recovered node does not serve")
    check(survivor.ctl("storage", "key", "export").stdout == exported, "the recovery lost storage keys")
    survivor.stop()


def incomplete_exports(t):
    cluster = t.cluster(nodes=4)
    leader = cluster.leader()
    spare = next(node for node in reversed(cluster.nodes) if node is not leader)
    export = [os.path.join(cluster.build, "mailctl"), "--socket", leader.admin, "storage", "key", "export"]
    for words in export, [*export, "--json"], [*export[:3], "status"]:
        with open("/dev/full", "w") as full:
            r = subprocess.run(words, stdout=full, stderr=subprocess.PIPE, text=True)
        check(r.returncode == 1 and "cannot write to standard output" in r.stderr, f"to a full disk: {r}")
    with open(os.path.join(cluster.dir, "readable.key"), "w") as f:
        os.fchmod(f.fileno(), 0o644)
        subprocess.run(export, stdout=f, check=True)
        check(os.fstat(f.fileno()).st_mode & 0o777 == 0o600, "others can read the exported keys")
    reader, writer = os.pipe()
    os.close(reader)
    for words, code in ([*export[:3], "user", "list", "--json"], 0), (export, 1):
        r = subprocess.run(words, stdout=writer, stderr=subprocess.PIPE, restore_signals=False)  # SIGPIPE stays ignored, as under systemd
        check(r.returncode == code, f"to a reader that has gone: {r}")
    os.close(writer)

    def is_complete(node):
        return json.loads(node.ctl("storage", "key", "export", "--json", ok=False).stdout)["complete"]
    check(all(is_complete(node) for node in cluster.nodes), "the export of a healthy node is called incomplete")
    leader.ctl("node", "role", spare.name, "spare")
    wait_for(lambda: not is_complete(spare), 60, "the export of a spare is called complete")
    r = spare.ctl("storage", "key", "rotate", ok=False)
    check(r.returncode == UNAVAILABLE, f"a rotation on a spare: {r}")
    for node in cluster.nodes:
        node.stop()


def stop_during_a_request(w):
    with w.other.proxy.fault("hang", "PUT", "test-") as fault:
        command = subprocess.Popen([os.path.join(w.cluster.build, "mailctl"), "--socket", w.node.admin, "storage", "test"],
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        fault.wait()
        check(w.ask("status")["configured"], "storage status waits for the bucket")
        w.node.stop()
        check(command.wait(60) != 0 and "stopped" in w.node.log_tail(), f"no clean stop: {w.node.log_tail()}")
    w.node.start()
    w.cluster.wait_well()
    w.mail_check(w.node)


def turning_off(w):
    w.ask("compact")
    w.ask("claim", "--yes")
    w.ask("off")
    check(not w.ask("set", "--region", w.other.region)["enabled"], "a change of options turns tiering on")
    w.fails(REFUSED, "tiering is off", "compact")
    wait_for(lambda: w.ask("status")["cold_bodies"] == 0, 60, "the mail does not come back", every=0.3)
    w.fails(REFUSED, "mail is back", "remove")
    w.mail_check(w.node)


def secrecy(w):
    audit = w.node.ctl("audit", "storage").stdout
    check("storage key export" in audit and "--endpoint" in audit, audit)
    shown = [audit, *(w.node.ctl(*words, ok=False).stdout for words in (["storage", "status", "--json"], ["settings", "list"], ["export"])),
             *(node.log_text() for node in w.cluster.nodes)]
    check(not [secret for secret in w.secrets for text in shown if secret in text], "a secret is shown")
    check(w.bucket.proxy.redirected == 0, "a redirect or the environment's proxy was used")


def run(t):
    w = World(t)
    for part in (unconfigured, bad_input, faulty_bucket, configuration, tls, keys, cold_mail, move, renewal, missed_renewal,
                 stop_during_a_request, turning_off, secrecy):
        part(w)
        t.say(part.__name__.replace("_", " "))
    w.cluster.verify()
    recovery_without_the_new_key(t)
    incomplete_exports(t)
