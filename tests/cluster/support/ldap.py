"""A private OpenLDAP server on loopback, and TCP proxies that make it slow, cut its replies or fail its requests."""
import base64
import os
import re
import socket
import subprocess
import threading
import time

from support.cluster import PASSWORD, check, free_base, needs, wait_for
from support.forward import Forward

BASE = "dc=example,dc=org"
ADMIN = f"cn=admin,{BASE}"
SERVICE = f"cn=merlion,{BASE}"
SERVICE_PASSWORD = "service password 1"
LOCKOUT = 50  # wrong passwords in a row

CONF = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
include /etc/ldap/schema/misc.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
pidfile {dir}/pid
TLSCertificateFile {dir}/server.pem
TLSCertificateKeyFile {dir}/server.key
# As Active Directory does, accept a name with an empty password as an anonymous bind.
allow bind_anon_dn
sizelimit {limits}
{more}
database mdb
directory {dir}/db
maxsize 1073741824
dbnosync
suffix "{base}"
rootdn "{admin}"
rootpw secret
index objectClass,entryUUID,mail eq
access to attrs=userPassword by anonymous auth by * none
access to * by users read by anonymous auth
overlay ppolicy
ppolicy_default "cn=policy,{base}"
"""


def ldif(dn, attributes):
    """attributes: {name: a value or a list of values}"""
    pairs = [("dn", dn)] + [(name, v) for name, values in attributes.items() for v in listed(values)]
    return "".join(line(name, value) for name, value in pairs) + "\n"


def listed(values):
    return [] if values is None else values if isinstance(values, (list, tuple)) else [values]


def line(name, value):
    return f"{name}:: {base64.b64encode(value if isinstance(value, bytes) else str(value).encode()).decode()}\n"


def ldif_replace(dn, attributes):
    """None removes an attribute."""
    changes = (f"replace: {name}\n" + "".join(line(name, v) for v in listed(values)) + "-\n" for name, values in attributes.items())
    return line("dn", dn) + "changetype: modify\n" + "".join(changes) + "\n"


def certificates_make(directory, names="IP:127.0.0.1"):
    """ca.pem, and server.pem with server.key for these subject alternative names alone, and client.pem with client.key."""
    def request(name, *words):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30",
                        "-subj", f"/CN=Directory {name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", *words],
                       cwd=directory, check=True, capture_output=True)
    request("ca")
    request("server", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", f"subjectAltName={names}",
            "-addext", "basicConstraints=CA:FALSE")
    request("client", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE")
    return os.path.join(directory, "ca.pem")


class Slapd:
    """Users are uid=UID,ou=people and groups cn=NAME,ou=groups. Use it in a `with` statement, which starts and stops it.
    `limits` is slapd's sizelimit; by default only paged searches get more than 500 entries.
    With `client_certs`, TLS needs the certificate client.pem of the directory."""

    def __init__(self, directory, limits="size.soft=500 size.hard=500 size.prtotal=unlimited", client_certs=False):
        needs("slapd", "ldap-utils")
        self.dir, self.process, self.client_certs = directory, None, client_certs
        base = free_base(3)
        self.port, self.tls_port = base + 1, base + 2
        self.url, self.tls_url = f"ldap://127.0.0.1:{self.port}", f"ldaps://127.0.0.1:{self.tls_port}"
        os.makedirs(os.path.join(directory, "db"))
        self.ca, self.conf, self.log = certificates_make(directory), os.path.join(directory, "slapd.conf"), os.path.join(directory, "log")
        self.limits_set(limits)
        self.load(ldif(BASE, {"objectClass": ["dcObject", "organization"], "dc": "example", "o": "Example"})
                  + "".join(ldif(f"ou={ou},{BASE}", {"objectClass": "organizationalUnit", "ou": ou}) for ou in ("people", "groups"))
                  + ldif(SERVICE, {"objectClass": "person", "cn": "merlion", "sn": "merlion", "userPassword": SERVICE_PASSWORD})
                  + ldif(f"cn=policy,{BASE}", {"objectClass": ["device", "pwdPolicy"], "cn": "policy", "pwdAttribute": "2.5.4.35",
                                               "pwdLockout": "TRUE", "pwdMaxFailure": LOCKOUT, "pwdMaxAge": 10 ** 8}))

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def limits_set(self, limits):
        """Takes effect at the next start."""
        with open(self.conf, "w") as f:
            more = f"TLSCACertificateFile {self.ca}\nTLSVerifyClient demand" if self.client_certs else ""
            f.write(CONF.format(dir=self.dir, base=BASE, admin=ADMIN, limits=limits, more=more))

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(["/usr/sbin/slapd", "-f", self.conf, "-h", f"{self.url} {self.tls_url}", "-d", "stats"],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for(self.answers, 60, "slapd does not start")

    def answers(self):
        check(self.process.poll() is None, "slapd ended: " + self.log_text()[-500:])
        return self.tool("ldapwhoami", ok=False).returncode == 0

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait(60)
        self.process = None

    def log_text(self):
        with open(self.log, errors="replace") as f:
            return f.read()

    def tool(self, program, *words, text=None, ok=True):
        r = subprocess.run([program, "-x", "-H", self.url, "-D", ADMIN, "-w", "secret", *words], input=text, text=True,
                           capture_output=True, env=dict(os.environ, LDAPNOINIT="1"), timeout=120)
        check(r.returncode == 0 or not ok, f"{program}: {r.stderr}")
        return r

    def load(self, text):
        """Adds entries in bulk. A running server is stopped meanwhile."""
        running = self.process
        self.stop()
        r = subprocess.run(["/usr/sbin/slapadd", "-q", "-f", self.conf], input=text, text=True, capture_output=True)
        check(r.returncode == 0, f"slapadd: {r.stderr}")
        if running:
            self.start()

    def configure(self, node, domain, *options, servers=None):
        """Makes this the domain's directory."""
        return node.ctl("directory", "set", domain, "--preset", "openldap", "--server", *(servers or [self.tls_url]), "--base", BASE,
                        "--ca-file", self.ca, "--bind-dn", SERVICE, "--password-stdin", *options, text=SERVICE_PASSWORD + "\n")

    @staticmethod
    def dn(uid):
        return f"uid={uid},ou=people,{BASE}"

    @staticmethod
    def group_dn(name):
        return f"cn={name},ou=groups,{BASE}"

    def user_ldif(self, uid, mail, password=PASSWORD, **attributes):
        """Aliases are in mailLocalAddress, and the display name is cn."""
        return ldif(self.dn(uid), {"objectClass": ["inetOrgPerson", "inetLocalMailRecipient"], "uid": uid, "cn": uid, "sn": uid,
                                   "mail": mail, "userPassword": password, **attributes})

    def add_user(self, uid, mail, password=PASSWORD, **attributes):
        self.tool("ldapadd", text=self.user_ldif(uid, mail, password, **attributes))

    def add_many_users(self, count, domain, prefix="user"):
        self.load("".join(self.user_ldif(f"{prefix}{i}", f"{prefix}{i}@{domain}") for i in range(1, count + 1)))

    def add_group(self, name, mail, members):
        """members: distinguished names"""
        self.tool("ldapadd", text=ldif(self.group_dn(name), {"objectClass": ["groupOfNames", "extensibleObject"], "cn": name,
                                                             "mail": mail, "member": members}))

    def modify(self, dn, **attributes):
        self.tool("ldapmodify", text=ldif_replace(dn, attributes))

    def delete(self, dn):
        self.tool("ldapdelete", dn)

    def rename(self, uid, new_uid, mail):
        self.tool("ldapmodrdn", "-r", self.dn(uid), f"uid={new_uid}")
        self.modify(self.dn(new_uid), mail=mail)

    def disable(self, uid):
        self.modify(self.dn(uid), pwdAccountLockedTime="000001010000Z")

    def enable(self, uid):
        self.modify(self.dn(uid), pwdAccountLockedTime=None)

    def set_password(self, uid, password):
        """pwdChangedTime counts whole seconds, and must differ for a sync to see the change."""
        before = self.values(self.dn(uid), "pwdChangedTime")

        def changed():
            self.tool("ldappasswd", "-s", password, self.dn(uid))
            return not before or self.values(self.dn(uid), "pwdChangedTime") != before
        wait_for(changed, 30, "pwdChangedTime does not change", every=0.3)

    def values(self, dn, attribute):
        found = self.tool("ldapsearch", "-LLL", "-o", "ldif-wrap=no", "-s", "base", "-b", dn, attribute).stdout
        return re.findall(rf"^{attribute}: (.*)$", found, re.M)

    def binds(self, uid=None):
        """How many binds a user, or all users, have attempted."""
        return len(re.findall(rf'BIND dn="uid={re.escape(uid) if uid else "[^,]+"},[^"]*" method=', self.log_text()))


class Proxy(Forward):
    """Forwards to a port on loopback. These can be changed at any time, and apply to open connections too:

    delay      seconds before each portion of a reply
    cut_after  bytes of replies after which a connection is closed; None: never
    flowing    an Event; while it is clear, connections are accepted and get no reply"""

    def __init__(self, port, scheme="ldaps"):
        self.delay, self.cut_after, self.flowing, self.connections = 0, None, threading.Event(), 0
        self.flowing.set()
        super().__init__(("127.0.0.1", 0), [("127.0.0.1", port)])
        self.port = self.listener.getsockname()[1]
        self.url = f"{scheme}://127.0.0.1:{self.port}"

    def connect(self):
        self.connections += 1
        return super().connect()

    def pump(self, source, target):
        if source.getsockname()[1] == self.port:
            return super().pump(source, target)
        sent = 0
        try:
            while data := source.recv(65536):
                self.flowing.wait()
                time.sleep(self.delay)
                limit = self.cut_after
                target.sendall(data if limit is None else data[:max(0, limit - sent)])
                sent += len(data)
                if limit is not None and sent >= limit:
                    break
            target.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass


class FailingProxy(Proxy):
    """For plain LDAP. `fault` is None or (text, action), for each request that contains the text. The action is an LDAP result
    code to answer a bind with, "hang", or "drop": the server gets the request, and the client loses the connection."""

    def __init__(self, port):
        self.fault, self.hits = None, 0
        super().__init__(port, "ldap")

    def pump(self, source, target):
        if source.getsockname()[1] != self.port:
            return super().pump(source, target)
        try:
            while data := source.recv(65536):
                text, action = self.fault or (None, None)
                if text is None or text.encode() not in data:
                    target.sendall(data)
                    continue
                self.hits += 1
                if action == "drop":
                    source.shutdown(socket.SHUT_RDWR)
                    target.sendall(data)
                    target.shutdown(socket.SHUT_WR)
                    return
                if action != "hang":  # a bind is shorter than 128 bytes, so its id starts at the third
                    reply = data[2:4 + data[3]] + bytes([0x61, 7, 0x0a, 1, action, 4, 0, 4, 0])
                    source.sendall(bytes([0x30, len(reply)]) + reply)
            target.shutdown(socket.SHUT_WR)
        except OSError:
            pass
