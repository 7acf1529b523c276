"""Who is in, and who is out: join tokens, certificates, and what a removed node still has."""
import base64
import contextlib
import glob
import json
import os
import shutil
import socket
import ssl
import subprocess
import threading

from support.cluster import check, free_base, wait_for


class Stranger:
    """A folder and a configuration of the attacker's own, for the name under which a node was invited."""

    def __init__(self, a, name, port=None):
        self.a, self.name, self.port = a, name, port or free_base(100) + 1
        self.dir = a.t.folder(f"{name}-{self.port}")
        self.data, self.conf, self.socket = (os.path.join(self.dir, x) for x in ("data", "maild.conf", "admin"))
        self.build, self.process = a.cluster.build, None
        with open(self.conf, "w") as f:
            f.write(f"[node]\nname = {name}\ndata = {self.data}\n[peer]\nlisten = 127.0.0.1:{self.port}\n"
                    f"[admin]\nsocket = {self.socket}\n")

    def invite(self):
        r = self.a.cluster.nodes[0].ctl("node", "add", self.name, f"127.0.0.1:{self.port}", "--json")
        return json.loads(r.stdout)["token"]

    def join(self, token):
        return subprocess.run([os.path.join(self.build, "maild"), "join", "--config", self.conf], input=token, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=90)

    def start(self):
        with open(os.path.join(self.dir, "log"), "ab") as log:
            self.process = subprocess.Popen([os.path.join(self.build, "maild"), "--config", self.conf], stdout=log, stderr=log)

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def pair(self):
        return os.path.join(self.data, "node", "pair.pem")

    def log(self):
        with open(os.path.join(self.dir, "log"), errors="replace") as f:
            return f.read()


def gets_in(node, pair, offset=0):
    """Whether a peer port goes on with who shows this certificate: TLS 1.3 tells a client only after its handshake."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    if pair:
        tls.load_cert_chain(pair)
    with socket.create_connection(("127.0.0.1", node.port["peer"] + offset), timeout=5) as plain:
        try:
            with tls.wrap_socket(plain) as s:
                s.settimeout(1)
                return s.recv(1) != b""
        except TimeoutError:
            return True  # it waits for the hello
        except (ssl.SSLError, ConnectionError):
            return False


def shut(a, pair, who):
    for n in a.cluster.nodes:
        for offset in (0, 1):
            check(not gets_in(n, pair, offset), f"{who} gets past the greeting of {n.name}, port + {offset}")


def remove(a, name):
    a.cluster.nodes[0].ctl("node", "remove", name, "--yes", "--force")


def used_token(a):
    """A token that was used, withdrawn or guessed opens the cluster once more."""
    first, second = Stranger(a, "spare1"), Stranger(a, "spare1")
    token = first.invite()
    wrong = token[:-1] + ("X" if token[-1] != "X" else "Y")
    refusals = [second.join(wrong).stdout]
    check(first.join(token).returncode == 0, "the token does not work at all")
    refusals.append(second.join(token).stdout)
    remove(a, "spare1")
    refusals.append(second.join(token).stdout)
    withdrawn = first.invite()
    remove(a, "spare1")
    refusals.append(second.join(withdrawn).stdout)
    check(not os.path.exists(second.pair()), f"a token opened twice: {refusals}")
    said = {r.splitlines()[-1] for r in refusals}
    check(len(said) == 1, f"refusals tell one case from another: {said}")


def removed_node(a):
    """A node that was removed goes on reading: by its living links, with its certificate, or with a new one."""
    s = Stranger(a, "spare2")
    check(s.join(s.invite()).returncode == 0, "cannot join")
    s.start()
    try:
        wait_for(lambda: a.cluster.members().get("spare2", {}).get("state") == "ok", 60, "spare2 does not come up")
        check(gets_in(a.cluster.nodes[0], s.pair()), "this try shows nothing: a member does not get in either")
        remove(a, "spare2")
        wait_for(lambda: not any(gets_in(n, s.pair()) for n in a.cluster.nodes), 10, "its certificate still opens")
        wait_for(lambda: "the node is not a member" in s.log(), 10, "it is not told what to do")
        shut(a, s.pair(), "a removed node")
        a.cluster.nodes[0].ctl("domain", "add", "after.example")
        state = b"".join(open(f, "rb").read() for f in glob.glob(os.path.join(s.data, "*", "*")) if os.path.isfile(f))
        check(b"after.example" not in state, "a removed node goes on getting the log")
    finally:
        s.stop()
    # What it has on its disk makes no new member: there is no key there but its own.
    check(s.join("127.0.0.1:1/AAAAA-AAAAA-AAAAA-AAAAA-AAAAA").returncode != 0, "joined with nothing")


def own_certificate(a):
    """Certificates that say they are a member's, made by the attacker."""
    folder = a.t.folder("forged")
    for name in ("/CN=merlion", "/O=0000000000000001/CN=node-1"):
        pair = os.path.join(folder, "pair.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", name,
                        "-keyout", pair + ".key", "-out", pair + ".cert"], check=True, stderr=subprocess.DEVNULL)
        with open(pair, "w") as out:
            for part in (".cert", ".key"):
                with open(pair + part) as f:
                    out.write(f.read())
        shut(a, pair, name)
    shut(a, None, "who shows no certificate")


def in_the_middle(a):
    """Stands between a joining node and the cluster, and reads the token or passes for the cluster."""
    s = Stranger(a, "spare3")
    secret = s.invite().split("/")[1]
    pair = os.path.join(a.cluster.nodes[0].data, "node", "pair.pem")  # the best he could have: a member's own
    tls, got = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    tls.load_cert_chain(pair)

    def listen(server):
        with contextlib.suppress(OSError), server.accept()[0] as plain:
            plain.settimeout(10)
            with tls.wrap_socket(plain, server_side=True) as t:
                got.append(t.recv(1000))
    with socket.create_server(("127.0.0.1", 0)) as server:
        thread = threading.Thread(target=listen, args=(server,))
        thread.start()
        r = s.join(f"127.0.0.1:{server.getsockname()[1]}/{secret}")
        thread.join()
    remove(a, "spare3")
    check(r.returncode != 0 and not any(got), f"the joiner talks to whoever answers: {r.stdout} {got}")


def secrets_in_the_state(a):
    """Finds keys, open tokens or passwords of smarthosts in a copy of the replicated state, or in the list of settings."""
    s, n, password = Stranger(a, "spare4"), a.cluster.nodes[0], "correct-horse-battery"
    token = s.invite().split("/")[1].replace("-", "")
    routes = f"smart.example host=[127.0.0.1]:1 user=us password={password}"
    n.ctl("settings", "set", "queue.routes", routes)
    shown = json.loads(n.ctl("settings", "get", "queue.routes", "--json").stdout)["value"]
    check(password not in shown and "host=[127.0.0.1]:1 user=us password=sealed:" in shown, f"settings get: {shown}")
    n.ctl("settings", "set", "queue.routes", shown)  # what was shown can be given back
    again = json.loads(n.ctl("settings", "get", "queue.routes", "--json").stdout)["value"]
    check(again == shown, "a sealed password was sealed again")
    a.cluster.verify()
    for n in a.cluster.nodes:
        for path in glob.glob(os.path.join(n.data, "state", "*")) + glob.glob(os.path.join(n.data, "raft", "*")):
            with open(path, "rb") as f:
                data = f.read()
            for secret in ("PRIVATE KEY", token, password):
                check(secret.encode() not in data, f"{path} has {secret} in it")
    a.cluster.nodes[0].ctl("settings", "set", "queue.routes", "")
    remove(a, "spare4")


def old_disk(a):
    """Uses the key of a member from an old copy of its disk, after the nodes have renewed theirs."""
    old = []
    for n in a.cluster.nodes:
        old.append(os.path.join(a.t.folder("old"), n.name))
        shutil.copy(os.path.join(n.data, "node", "pair.pem"), old[-1])
    check(gets_in(a.cluster.nodes[0], old[1]), "this try shows nothing: a member does not get in either")
    exposed = sealing_key(a, "early")
    a.cluster.nodes[0].ctl("cluster", "renew")
    check(sealing_key(a, "late") != exposed, "a secret that is set after cluster renew is encrypted with the old key")
    a.cluster.nodes[0].ctl("settings", "set", "queue.routes", "")
    wait_for(lambda: not any(gets_in(n, pair) for pair in old for n in a.cluster.nodes), 60, "an old key still opens", every=1)
    new = os.path.join(a.cluster.nodes[1].data, "node", "pair.pem")
    check(gets_in(a.cluster.nodes[0], new), "nor does the new one")


def sealing_key(a, value):
    """The number of the key under which a setting's secret is sealed."""
    a.cluster.nodes[1].ctl("settings", "set", "queue.routes", f"smart.example host=[127.0.0.1]:1 user=us password={value}")
    shown = json.loads(a.cluster.nodes[0].ctl("settings", "get", "queue.routes", "--json").stdout)["value"]
    raw = shown.split("password=sealed:")[1].split()[0]
    return int.from_bytes(base64.urlsafe_b64decode(raw + "=" * (-len(raw) % 4))[1:5], "little")


def later_secrets(a):
    """Opens secrets that were set after his node was removed, in a later copy of the state."""
    s = Stranger(a, "spare5")
    check(s.join(s.invite()).returncode == 0, "cannot join")
    with open(os.path.join(s.data, "node", "seal")) as f:
        known = {int(line.split()[1]) for line in f if line.startswith("key ")}
    check(sealing_key(a, "early") in known, "this try shows nothing: a member has not the key either")
    a.cluster.nodes[0].ctl("node", "remove", "spare5", "--yes", "--force", "--compromised")
    check(sealing_key(a, "late") not in known, "what is set later is sealed under the old key")
    a.cluster.nodes[0].ctl("settings", "set", "queue.routes", "")


TRIES = [used_token, removed_node, own_certificate, in_the_middle, secrets_in_the_state, later_secrets, old_disk]
