"""Samba as an Active Directory domain controller. Its ports are fixed, so it runs in its own network namespace."""
import base64
import ctypes
import os
import re
import signal
import subprocess

from support.cluster import Skipped, check, needs, wait_for
from support.forward import Forward
from support.ldap import certificates_make, ldif, ldif_replace

BASE = "DC=ad,DC=example,DC=org"
ADMIN, PASSWORD = "Administrator@ad.example.org", "Correct-horse-1"
CLONE_NEWNET = 0x40000000


class Bridge(Forward):
    """A free port on loopback that leads to a port on loopback in the namespace of a process."""

    def __init__(self, pid, port):
        self.pid = pid
        super().__init__(("127.0.0.1", 0), [("127.0.0.1", port)])
        self.port = self.listener.getsockname()[1]

    def connect(self):
        with open(f"/proc/{self.pid}/ns/net") as namespace:  # moves only this connection's thread
            check(ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0, "cannot enter Samba's network namespace")
        return super().connect()


def isolated(*command):
    return ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *command]


def password_value(password):
    return f'"{password}"'.encode("utf-16-le")


class Samba:
    """Use it in a `with` statement, which starts and stops it."""

    def __init__(self, directory):
        needs("samba", "samba-ad-provision", "samba-dsdb-modules", "samba-vfs-modules", "ldap-utils")
        if subprocess.run(isolated("true"), capture_output=True).returncode != 0:
            raise Skipped("it needs the right to create a network namespace")
        self.dir, self.process, self.bridges = directory, None, []
        self.ca = certificates_make(directory)
        options = {"server services": "ldap", "interfaces": "127.0.0.1", "bind interfaces only": "yes", "log file": f"{directory}/log",
                   "pid directory": directory, "ncalrpc dir": f"{directory}/ncalrpc", "winbindd socket directory": f"{directory}/winbindd",
                   "tls keyfile": f"{directory}/server.key", "tls certfile": f"{directory}/server.pem", "tls cafile": self.ca,
                   "vfs objects": "dfs_samba4 acl_xattr xattr_tdb", "old password allowed period": "0"}
        self.options = [f"--option={name}={value}" for name, value in options.items()]
        r = subprocess.run(isolated("samba-tool", "domain", "provision", "--configfile=/dev/null", f"--targetdir={directory}/dc",
                                    "--realm=AD.EXAMPLE.ORG", "--domain=AD", "--host-name=dc1", "--server-role=dc", "--dns-backend=NONE",
                                    f"--adminpass={PASSWORD}", *self.options), text=True, capture_output=True)
        check(r.returncode == 0, "samba-tool domain provision: " + r.stderr[-1500:])

    def __enter__(self):
        with open(os.path.join(self.dir, "output"), "w") as output:
            self.process = subprocess.Popen(isolated("/usr/sbin/samba", "--interactive", "--model=single",
                                                     f"--configfile={self.dir}/dc/etc/smb.conf", *self.options),
                                            stdin=subprocess.PIPE, stdout=output, stderr=output, start_new_session=True)
        # Until then a bridge would lead to this machine's own ports.
        wait_for(lambda: os.readlink(f"/proc/{self.process.pid}/ns/net") != os.readlink("/proc/self/ns/net"), 60, "no namespace")
        self.bridges = [Bridge(self.process.pid, port) for port in (389, 636)]
        self.url, self.tls_url = f"ldap://127.0.0.1:{self.bridges[0].port}", f"ldaps://127.0.0.1:{self.bridges[1].port}"
        try:
            wait_for(self.answers, 120, "Samba does not start", every=0.3)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for bridge in self.bridges:
            bridge.end()
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()

    def answers(self):
        with open(os.path.join(self.dir, "output")) as output:
            check(self.process.poll() is None, "Samba ended: " + output.read()[-1500:])
        return self.tool("ldapsearch", "-s", "base", "-b", BASE, "1.1", ok=False).returncode == 0

    def tool(self, program, *words, text=None, ok=True):
        r = subprocess.run([program, "-x", "-H", self.tls_url, "-D", ADMIN, "-w", PASSWORD, *words], input=text, text=True,
                           capture_output=True, env=dict(os.environ, LDAPTLS_CACERT=self.ca), timeout=120)
        check(r.returncode == 0 or not ok, f"{program}: {r.stderr}")
        return r

    @staticmethod
    def dn(name):
        return f"CN={name},CN=Users,{BASE}"

    def add_user(self, name, **attributes):
        self.tool("ldapadd", text=ldif(self.dn(name), {"objectClass": "user", "sAMAccountName": name, "userAccountControl": 512,
                                                       "userPrincipalName": f"{name}@ad.example.org",
                                                       "unicodePwd": password_value(PASSWORD), **attributes}))

    def add_group(self, name, mail, members):
        self.tool("ldapadd", text=ldif(self.dn(name), {"objectClass": "group", "mail": mail, "member": [self.dn(m) for m in members]}))

    def modify(self, name, **attributes):
        self.tool("ldapmodify", text=ldif_replace(self.dn(name), attributes))

    def rename(self, name, new_name):
        self.tool("ldapmodrdn", "-r", self.dn(name), f"CN={new_name}")

    def set_password(self, name, password):
        self.modify(name, unicodePwd=password_value(password))

    def guid(self, name):
        """As Samba writes it in an extended DN."""
        found = self.tool("ldapsearch", "-LLL", "-o", "ldif-wrap=no", "-E", "1.2.840.113556.1.4.529=::MAMCAQE=", "-s", "base",
                          "-b", self.dn(name), "1.1").stdout
        return re.search(r"<GUID=([^>]+)>", base64.b64decode(found.split()[1]).decode())[1]
