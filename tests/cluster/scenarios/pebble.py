"""ACME against Pebble, the test CA of Let's Encrypt: issuance with external account binding, service on all nodes, and renewal."""
import json
import os
import ssl
import subprocess
import urllib.request

from support.acme import b64
from support.certificates import key_shown, rows, shown
from support.clock import Clock
from support.cluster import check, free_base, needs, wait_for
from support.dns import Dns

DAY = 24 * 3600
MAIL, IMAP, ABSENT = (f"{name}.shop.example" for name in ("mail", "imap", "absent"))
MAC_KEY = b64(bytes(range(32)))
# Pebble's defaults delay validations, reject nonces and reuse authorizations at random.
ENVIRONMENT = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "100"}


class Pebble:
    def __init__(self, folder):
        self.port = free_base(3) + 1
        self.directory = f"https://127.0.0.1:{self.port}/dir"
        self.certificate, self.key, self.root, self.config, self.log = (
            os.path.join(folder, name) for name in ("cert.pem", "key.pem", "root.pem", "config.json", "log"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "365",
                        "-subj", "/CN=pebble", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", self.key, "-out", self.certificate],
                       check=True, stderr=subprocess.DEVNULL)

    def start(self, t, dns, http_port):
        """It validates all names at http_port."""
        with open(self.config, "w") as f:
            json.dump({"pebble": {"listenAddress": f"127.0.0.1:{self.port}", "managementListenAddress": f"127.0.0.1:{self.port + 1}",
                                  "certificate": self.certificate, "privateKey": self.key, "httpPort": http_port,
                                  "certificateValidityPeriod": 90 * DAY, "externalAccountBindingRequired": True,
                                  "externalAccountMACKeys": {"kid-1": MAC_KEY}}}, f)
        with open(self.log, "w") as log:
            process = subprocess.Popen(["pebble", "-strict", "-config", self.config, "-dnsserver", dns.address], env=ENVIRONMENT,
                                       stdout=log, stderr=log)
        t.cleanups.append(lambda: (process.kill(), process.wait()))
        wait_for(lambda: self.get(self.directory), 120, lambda: f"Pebble does not start: {self.log_text()}")
        root = wait_for(lambda: self.get(f"https://127.0.0.1:{self.port + 1}/roots/0"), 30, "Pebble has no root certificate")
        with open(self.root, "wb") as f:
            f.write(root)

    def get(self, url):
        try:
            with urllib.request.urlopen(url, timeout=10, context=ssl.create_default_context(cafile=self.certificate)) as answer:
                return answer.read()
        except OSError:
            return None

    def log_text(self):
        with open(self.log) as f:
            return f.read()


def run(t):
    needs("pebble")
    clock, pebble = Clock(t.folder("clock"), t.preset), Pebble(t.folder("pebble"))
    dns = Dns({name: [("A", "127.0.0.1")] for name in (MAIL, IMAP)})
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=[f"queue.ca_file={pebble.certificate}"], env=clock.env)
    node = cluster.follower()  # the leader orders, and this node answers the challenges
    pebble.start(t, dns, node.port["webplain"])

    def served(name, old=None):
        """Waits until all nodes present the same certificate, with a chain to Pebble's root. Returns its serial number."""
        def agreed():
            serials = {shown(n, name, pebble.root) for n in cluster.nodes}
            return len(serials) == 1 and serials != {old} and serials.pop()
        return wait_for(agreed, 60, lambda: f"no new certificate for {name}: {rows(node)}\n{pebble.log_text()[-2000:]}", every=0.2)

    def order(*names):
        node.ctl("settings", "set", "certificates", f"{' '.join(names)} terms=agreed contact=ann@shop.example directory={pebble.directory}")

    node.ctl("settings", "set", "certificates.eab", f"id=kid-1 password={MAC_KEY}")
    order(MAIL, IMAP)
    serials = {name: served(name) for name in (MAIL, IMAP)}
    t.say("Pebble has issued two certificates, and all nodes serve them")

    key = key_shown(node, MAIL, pebble.root)
    node.ctl("settings", "set", "certificates.key", "rsa")
    node.ctl("certificate", "renew", MAIL, "--new-key")
    serials[MAIL] = served(MAIL, serials[MAIL])
    check(key_shown(node, MAIL, pebble.root) != key, "--new-key has kept the key")
    t.say("renewed on request, with an RSA key")

    order(MAIL, IMAP, ABSENT)
    why = wait_for(lambda: rows(node)[ABSENT]["why"], 60, lambda: f"a name without an address does not fail: {rows(node)}", every=0.2)
    check("resolve" in why, f"Pebble's reason is missing: {why}")
    order(MAIL, IMAP)

    clock.advance(62 * DAY)
    for name, old in serials.items():
        served(name, old)
    t.say("renewed after two months")
