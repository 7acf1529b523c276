"""What run does in namespaces of its own: scenario.py ROOT FOLDER PACKAGE..."""
import contextlib
import imaplib
import json
import os
import re
import shutil
import smtplib
import subprocess
import sys
import textwrap
import time
import traceback
import urllib.request

from clients import PASSWORD, ThroughProxy, subjects, trust_all
from going_live import OLD_PASSWORD, GoingLive
from load import eventually
from machine import Failure, Machine, check
from manual import TOP, Operator, chapter, recipe
from zone import Zone
from shared_address import SHARED
import shared_address
import spam_filter

NETWORK, OWN = "192.0.2.0/24", "192.0.2.1"  # OWN: this test, which is DNS, the outside world, and a separate load balancer
NAMES = {"mail1": "192.0.2.11", "mail2": "192.0.2.12", "mail3": "192.0.2.13",  # as deploy/haproxy.cfg has them
         "mail4": "192.0.2.14"}
started = time.monotonic()


def say(text):
    print(f"{time.monotonic() - started:6.1f} s  {text}", flush=True)


def shell(*commands):
    for command in commands:
        subprocess.run(command.split(), check=True, stdout=subprocess.DEVNULL)


def lighten(root):
    """A copy of this machine has all that the package depends on: without these lists apt and man-db are done sooner."""
    for lists in ("var/lib/apt/lists", "var/cache/apt"):
        shutil.rmtree(os.path.join(root, lists))
    os.makedirs(os.path.join(root, "var/cache/apt/archives/partial"))
    with contextlib.suppress(FileNotFoundError):
        os.remove(os.path.join(root, "var/lib/man-db/auto-update"))


class Owner(Operator):
    """Buys machines, too."""

    def __init__(self, below, folder, debs):
        super().__init__(say, PASSWORD)
        self.below, self.folder, self.debs, self.count = below, folder, debs, 0
        self.typed, self.has_spam_filter = [], False

    def answers(self, machine):
        return {"by which the other nodes reach it": "", "Zone (": "", "Load balancers": NETWORK, "Install a spam filter": "n",
                "Secret key: ": "secret", "Password on the old server: ": OLD_PASSWORD, **super().answers(machine)}

    def spoken(self, command):
        """The test reaches single nodes as a load balancer would, so the cluster must trust it."""
        command = command.replace("--new --shared-address", f"--new --balancer {NETWORK} --shared-address")
        return command if self.has_spam_filter else command.replace("--spam-filter", "--no-spam-filter")

    def do(self, machine, command):
        """mailctl status ends with 1 as long as clients see certificates that nobody trusts. spam_filter.py covers rspamd, which is slow to start."""
        self.typed.append((machine.name, command))
        command = self.spoken(command)
        may_fail = command == "mailctl status" or " migration status " in command  # the page cancels the user whose login fails
        return super().do(machine, command + " || [ $? = 1 ]" if may_fail else command)

    def buy(self, name, kind=Machine):
        """A new machine with nothing but the packages."""
        self.count += 1
        m = self.machines[name] = kind(name, NAMES[name], self.below, os.path.join(self.folder, str(self.count)), "/root/packages")
        os.makedirs(m.root + m.files)
        for deb in self.debs:
            shutil.copy(deb, m.root + m.files)
        with open(os.path.join(m.root, "etc/hosts"), "w") as f:
            f.write("127.0.0.1 localhost\n" + "".join(f"{a} {n}.example.org {n}\n" for n, a in NAMES.items()))
        with open(os.path.join(m.root, "etc/hostname"), "w") as f:
            f.write(f"{name}\n")
        with contextlib.suppress(FileNotFoundError):
            os.remove(os.path.join(m.root, "etc/resolv.conf"))  # it may be a link
        with open(os.path.join(m.root, "etc/resolv.conf"), "w") as f:
            f.write(f"nameserver {OWN}\n")
        if self.below == "/":
            lighten(m.root)
        m.boot()


def balancer_start(folder, text=None):
    """That configuration or deploy/haproxy.cfg as it is, but for the right to open so many files, and patience with a busy machine."""
    with open(os.path.join(TOP, "deploy", "haproxy.cfg")) as f:
        text = (text or f.read()).replace("maxconn 40000", "maxconn 1000").replace("timeout check 500ms", "timeout check 2s")
    path = os.path.join(folder, "haproxy.cfg")
    with open(path, "w") as f:
        f.write(text)
    subprocess.Popen(["/usr/sbin/haproxy", "-db", "-f", path], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def send(port, subject, address=SHARED):
    message = f"From: ann@example.org\r\nTo: ann@example.org\r\nSubject: {subject}\r\n\r\nHello.\r\n"
    deadline = time.monotonic() + 20
    while True:
        try:
            with smtplib.SMTP(address, port, timeout=20) as s:
                s.starttls(context=trust_all())
                s.login("ann@example.org", PASSWORD)
                s.sendmail("ann@example.org", ["ann@example.org"], message)
            return
        except (OSError, smtplib.SMTPServerDisconnected):  # the balancer has not seen yet that nodes are ready
            check(time.monotonic() < deadline, f"port {port} of the balancer does not serve")
            time.sleep(0.2)


def http(address, path):
    with urllib.request.urlopen(f"http://{address}:9180{path}", timeout=10) as r:
        return r.read().decode()


# ---- what is looked at ----

def records_behind_balancer(operator, zone):
    """mail3 sends from another address than the one that its name has."""
    m, mail3, source = operator.machines["mail1"], operator.machines["mail3"], "192.0.2.33"
    shell(f"nsenter -t {mail3.first} -n ip addr add {source}/32 dev host0",
          f"nsenter -t {mail3.first} -n ip route add default via {OWN} src {source}")
    printed = zone.publish(m)
    check(zone.mx_hosts() == ["mail.example.org"] and f" ip4:{source} " in printed, f"records behind a balancer:\n{printed}")
    zone.send("mail.example.org", "from a server")
    faults = zone.faults(m)
    check(faults == [("PTR", source)], f"domain check objects to {faults}")
    zone.host_add("out.example.org", source)
    faults = zone.faults(m)
    check(not faults, f"domain check objects to {faults}")
    shell(f"nsenter -t {mail3.first} -n ip route del default")


def records_without_balancer(operator, zone):
    m = operator.machines["mail1"]
    m.feed("mailctl settings set clients.server '' && systemctl stop maild && rm /etc/merlion/maild.conf &&"
           " merlion-setup --host mail1.example.org --zone sg1", "")
    printed = zone.publish(m)
    check(zone.mx_hosts() == ["mail1.example.org"], f"records without a balancer:\n{printed}")
    zone.send("mail1.example.org", "directly")
    faults, seen = zone.faults(m), subjects(m.address, imaplib.IMAP4_SSL)
    check(not faults and "directly" in seen, f"domain check objects to {faults}, and mail1 shows {seen}")
    say("without a balancer: mail arrives by the printed records")


def first_cluster(operator, zone):
    steps = recipe("First cluster")
    steps.insert(2, ("mail1", "mailctl settings set alert.to none"))  # ann's messages are counted, and she is the postmaster
    operator.follow(steps)
    holder = shared_address.holder(operator)
    check(holder.name == "mail1", f"the shared address has moved to {holder.name} as the nodes joined")
    send(587, "by submission")
    records_behind_balancer(operator, zone)
    seen = subjects(NAMES["mail3"])
    check(sorted(seen) == ["by submission", "from a server"], f"mail3 shows {seen}")
    say("sent through the balancer by submission and by the printed records, read on mail3 by IMAP")
    for address in (m.address for m in operator.machines.values()):
        check(http(address, "/readyz") == "ready\n" and "merlion_leader" in http(address, "/metrics"), f"{address} is not ready")
        check("\nmerlion_parser_unavailable 0" in http(address, "/metrics"), f"{address} cannot start a parser process under its unit")
    said = operator.machines["mail3"].feed("merlion-setup --attachment-search && grep -c ^attachment_text /etc/merlion/maild.conf", "")
    check("already has attachment_text" in said and said.split()[-1] == "1", f"--attachment-search a second time:\n{said}")


def probe(m):
    """Later steps give the nodes certificates that nobody trusts, so it is turned off at the end."""
    check('"yes"' in m.feed("mailctl settings get probe --json", ""), "a new cluster has no probe")
    for via in SHARED, "local":
        m.feed(f"mailctl settings set probe.via {via} && (mailctl probe || mailctl probe)", "")
    m.feed("mailctl settings set probe no", "")
    say("the probe works under the unit, through the balancer and locally")


def joined_twice(machine, token, first):
    def warns(text):
        options = f"--host mail3.example.org --name mail3 --balancer {NETWORK} --console 127.0.0.1:8443"
        return "was already a member" in machine.feed(f"merlion-setup --join {options}", text)
    name, rest = token.split(",", 1)
    secret, other = token.split("/")[1], "-".join(["22222"] * 5)
    check(not any(map(warns, (token, f"{name},{OWN}:1/{secret}", f"{name},{OWN}:1/{other}"))), "a token of the same cluster causes a warning")
    check("was already a member" in machine.type("merlion-setup --join", {}) and warns(""), "no warning without a token")
    check(warns(rest), "a token that names no cluster causes no warning")
    machine.setup_refuses(f"--join <<<cluster=0000000000000001,{rest}", "another cluster")
    machine.setup_refuses(f"--join --inherit --balancer {NETWORK}", "cannot be combined")
    said = machine.feed("systemctl stop maild && merlion-setup --join --inherit", token)
    check("serves mail" in said and "was already a member" not in said, f"a stopped member repeats its join:\n{said}")
    ours, theirs = (m.output(rf"sed -n 's/{m.address}/OWN/; /^\[http/,$p' /etc/merlion/maild.conf | grep -v -e '^#' -e '^$' | sort")
                    for m in (machine, first))
    check(f"proxy_trusted = {SHARED} {NETWORK}" in ours and ours == theirs, f"--inherit has written {ours}, not {theirs}")


def twice(machines, token):
    policy = "mailctl user totp policy cluster"
    said = machines["mail1"].feed(f"{policy} --json", "")
    check('"administrator"' in said, f"a new cluster requires no second factor of administrators:\n{said}")
    spoofing = "mailctl domain spoofing cluster"
    said = machines["mail1"].feed(f"{spoofing} --json", "")
    check(json.loads(said)["effective"] == "junk", f"a new cluster accepts forged mail from its own domains:\n{said}")
    machines["mail1"].feed(f"{policy} all --yes && {spoofing} reject", "")
    said = machines["mail1"].feed("merlion-setup", "")
    check("is left unchanged" in said and "serves mail" in said, f"merlion-setup a second time:\n{said}")
    said = machines["mail1"].feed(f"merlion-setup --new && {policy} --json", "")
    check("none was created" in said, f"merlion-setup --new on a member:\n{said}")
    check('"all"' in said, f"merlion-setup has changed the policy of an existing cluster:\n{said}")
    machines["mail1"].feed(f"{policy} none", "")
    said = machines["mail1"].feed(f"{spoofing} --json", "")
    check(json.loads(said)["action"] == "reject", f"merlion-setup has changed the spoofing protection of an existing cluster:\n{said}")
    joined_twice(machines["mail3"], token, machines["mail1"])
    for option in "--balancer none", "--balancer 198.51.100.7", "--host mail2.example.org", "--name mail2", "--console 0.0.0.0:8443", \
            "--shared-address 192.0.2.9":
        machines["mail3"].setup_refuses(option, f"does not match {option}")
    say("merlion-setup again: nothing changes")


def shown(address):
    """The certificate that clients see."""
    with ThroughProxy(address, 993, ssl_context=trust_all()) as c:
        return c.sock.getpeercert(binary_form=True)


def certificate(machine):
    """What certbot calls when it has one."""
    machine.feed("mkdir -p live && openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=mail.example.org -keyout live/privkey.pem -out live/fullchain.pem"
                 " && RENEWED_LINEAGE=$PWD/live /usr/share/merlion/certbot-hook", "")
    deadline = time.monotonic() + 10
    while b"mail.example.org" not in shown(machine.address):
        check(time.monotonic() < deadline, "clients do not see the certificate that certbot brought")
        time.sleep(0.1)
    say("certbot-hook: clients see its certificate")


def upgrade(operator, folder):
    """A package with a higher version; it restarts nothing, the operator does."""
    new = os.path.join(folder, "new")
    old = next(d for d in operator.debs if "merlion_" in d)
    shell(f"dpkg-deb -R {old} {new}", f"sed -i s/^Version:.*/Version:9.0/ {new}/DEBIAN/control", f"dpkg-deb -Zgzip -b {new} {new}.deb")
    operator.debs = [new + ".deb", *(d for d in operator.debs if d != old)]
    pids = {}
    for name, m in operator.machines.items():
        os.remove(os.path.join(m.root + m.files, os.path.basename(old)))
        shutil.copy(new + ".deb", m.root + m.files)
        pids[name] = m.output("pidof maild")
    for name, command in recipe("Rolling upgrade"):
        m = operator.machines[name]
        operator.do(m, command)
        check((m.output("pidof maild") == pids[name]) == command.startswith("apt"), f"{name}# {command}: the process is another one, or the same")
        check(http(m.address, "/readyz") == "ready\n", f"{name} is not ready after {command}")
        well(operator)


def watchdog(operator):
    """A node that stands still is started anew, here after four seconds."""
    m = operator.machines["mail1"]
    check(m.output("systemctl show --value -p StartLimitIntervalUSec maild") == ["0"], "systemd can give up restarting the node")
    m.feed("mkdir -p /run/systemd/system/maild.service.d && cat >/run/systemd/system/maild.service.d/soon.conf &&"
           " systemctl daemon-reload && systemctl restart maild", "[Service]\nWatchdogSec=4\n")
    before = m.output("pidof maild")
    m.feed("sleep 5", "")
    check(m.output("pidof maild") == before, "the watchdog ends a node that is well")
    m.feed("kill -STOP $(pidof maild)", "")
    deadline = time.monotonic() + 30
    while m.output("pidof maild") in (before, [""]) or m.output("systemctl is-active maild") != ["active"]:
        check(time.monotonic() < deadline, "a node that stands still is not started anew")
        time.sleep(0.1)
    well(operator)
    say("a node that stood still was started anew by the watchdog")


def well(operator, warnings=()):
    """Nothing is wrong, says the first node, but these, and that nobody gave the others a certificate; and both mails are on all."""
    m, deadline = operator.machines["mail1"], time.monotonic() + 60
    while True:
        *said, code = m.output("mailctl status; echo $?")
        if code in ("0", "1") and [line for line in said if line.startswith("!") and "is self-signed" not in line] == list(warnings):
            break
        check(time.monotonic() < deadline, "\n".join(said))
        time.sleep(0.2)
    for other in operator.machines.values():
        seen = subjects(other.address)
        check(len(seen) == 2, f"{other.name} shows {seen}")


def undelete(operator):
    with ThroughProxy(NAMES["mail3"], 993, ssl_context=trust_all()) as c:
        c.login("ann@example.org", PASSWORD)
        c.select("INBOX")
        c.store("1:*", "+FLAGS", r"(\Deleted)")
        c.expunge()
    operator.follow(recipe("Undelete mail"))
    well(operator)


def move(operator):
    operator.buy("mail4")
    operator.follow(recipe("Move a node to a new machine"))
    old = operator.machines.pop("mail3")
    left = old.output("pidof maild; ls /etc/merlion /usr/sbin/maild 2>/dev/null; ls /var/lib/merlion")
    check("bodies" in left and "maild.conf" not in left and "/usr/sbin/maild" not in left, f"after the purge there are {left}")
    old.end()
    well(operator)


def majority_lost(operator):
    last = [n for n in operator.machines if n not in ("mail1", "mail2")]
    for name in ["mail2", *last]:
        operator.machines[name].end()
    for name in last:
        del operator.machines[name]
    # Saving mail of one that comes back wants a way to copy files between machines: tests/cluster/run runbook has one.
    steps = [(name, command) for name, command in recipe("Recover from quorum loss") if name != "mail4" and "/mail4" not in command]
    for name, command in steps:
        if name == "mail2" and not operator.machines["mail2"].is_running():
            operator.machines["mail2"].boot()
        operator.do(operator.machines[name], command)
    well(operator, ["! cluster: losing either of the two voters stops mail service"])


def nightly_backup(operator):
    """The timer and the restic drop-in of docs/runbooks/backup-and-restore.md. The repository is a local directory, because the machines have no SSH server."""
    m, title = operator.machines["mail1"], "Off-site copies with restic"
    *said, code = m.output("mailctl backup run /var/tmp/x; echo $?")
    check(code == "5" and "same directory" in said[0], f"a backup into maild's private /var/tmp: {said}")
    m.feed("rm -f /root/storage.key", "")  # from the backups to a bucket
    operator.follow(recipe("Schedule nightly backups"))
    m.feed("systemctl is-enabled merlion-backup.timer && systemctl is-active merlion-backup.timer", "")
    path, text = re.search(r"(?m)^    # (/etc/systemd/\S+)\n((?:    .+\n)+)", chapter(title)).groups()
    m.feed(f"install -D -m 644 /dev/stdin {path}", textwrap.dedent(text))
    steps = recipe(title, parts=False)
    operator.follow((name, command.replace("sftp:elsewhere:merlion", "/srv/restic")) for name, command in steps)
    status = operator.machines["mail2"].output("mailctl status")
    check(any(re.fullmatch("Last backup: .* ago", line) for line in status), f"mail2 does not report the backup: {status}")
    said = m.feed("mailctl backup status", "")  # the age above could be that of the earlier backup to a bucket
    check("/var/lib/merlion-backup" in said, f"the directory is not among the backups:\n{said}")


def old_node_returns(operator, old):
    """It has the restored cluster's ID and keys. The cluster has moved its console and added a listener meanwhile."""
    m, conf = operator.machines["mail1"], "/etc/merlion/maild.conf"
    m.feed(f"cp {conf} /root/maild.conf && sed -i 's/127.0.0.1:8443/{m.address}:8443/' {conf} && cat >>{conf} && systemctl restart maild",
           f"\n[listener pop3]\nprotocol = pop3\nlisten = [::]:110\nproxy_protocol = yes\nproxy_trusted = {NETWORK}\n")
    command = re.search("merlion-setup --join.*", operator.do(m, "mailctl node add mail2 mail2.example.org:7450"))[0]
    old.boot()
    old.setup_refuses(f"--join <<<{operator.token}", "without this node")
    old.feed("systemctl disable --now maild", "")
    old.setup_refuses(f"--join <<<{operator.token}", "without this node")
    for typed in "merlion-setup --join", command:
        said = old.type(f"{typed}; [ $? = 1 ]", operator.answers(old))
        check("without this node" in said, f"{typed} on a terminal:\n{said}")
    check(old.output("systemctl is-active maild; systemctl is-enabled maild") == ["inactive", "disabled"], "the old node was started")
    old.feed("maild reset --yes", "")
    old.setup_refuses(f"--join --inherit <<<{operator.token}", "cluster: [listenerpop3] protocol=pop3")
    old.type(f"rm {conf} && {command}", operator.answers(old))
    listens = old.output(f"grep -e :110 -e :8443 {conf}")
    check([line.split(":")[-1] for line in listens] == ["8443", "110"] and old.address in listens[0], f"{command} has written {listens}")
    check(len(seen := subjects(old.address)) == 2, f"the node that has joined again shows {seen}")
    m.feed(f"mailctl node remove mail2 --yes --wait && cp /root/maild.conf {conf} && systemctl restart maild", "")
    old.end()
    say("an old node stays stopped after a restore, and joins with the printed command after a reset")


def cluster_lost(operator):
    """Only the restic repository and its password survive."""
    old, left = operator.machines["mail1"], operator.machines["mail2"]
    for m in operator.machines.values():
        m.end()
    operator.machines.clear()
    operator.buy("mail1")
    m = operator.machines["mail1"]
    for path in ("/etc/restic", "/srv/restic"):
        shutil.copytree(old.root + path, m.root + path)
    operator.do(m, "apt install restic ./*.deb")
    operator.follow(recipe("Fetch the off-site copy"))
    m.feed("chown -R 4711 /var/lib/merlion-backup", "")  # the user merlion may have had another id
    operator.follow(recipe("Restore the whole cluster"))
    m.feed("systemctl is-enabled maild && systemctl stop maild", "")
    *said, code = m.output("merlion-setup --restore --key-file /root/storage.key; echo $?")
    check(code == "1" and "contains a node's data" in " ".join(said), f"a restore over a node's data: {said}")
    m.feed("merlion-setup", "")
    seen = subjects(m.address)
    check(len(seen) == 2, f"the restored node shows {seen}")
    old_node_returns(operator, left)


def encrypted_backup_restored(operator):
    m = operator.machines["mail1"]
    m.feed("mailctl storage key export > /root/storage.key && mailctl backup run /var/lib/merlion-backup/encrypted", "")
    m.feed("systemctl stop maild && maild reset --yes", "")
    *said, code = m.output("merlion-setup --restore --endpoint http://127.0.0.1:9000 --bucket backup; echo $?")
    check(code == "1" and "from a bucket requires --key-file" in " ".join(said), f"a restore from a bucket without keys: {said}")
    m.feed("merlion-setup --restore /var/lib/merlion-backup/encrypted --key-file /root/storage.key", "")
    check(len(seen := subjects(m.address)) == 2, f"the node that was restored from an encrypted backup shows {seen}")


def tiebreaker(operator):
    """It joins the one node that is left, so the cluster has two zones."""
    mail1 = operator.machines["mail1"]
    for options, reason in (("--tiebreaker --zone sg3", "requires --join and --zone"), ("--zone sg2", "with another zone"),
                            ("--join --tiebreaker --zone sg1", "lacks [node] clients = no"), ("--join", "another cluster")):
        mail1.setup_refuses(options, reason)
    operator.buy("mail4")
    said = [operator.do(operator.machines[name], command) for name, command in recipe("Add a tiebreaker")][-1]
    again = operator.machines["mail4"].feed("merlion-setup --spam-filter; cat /etc/merlion/maild.conf", "")
    check("needs no spam filter" in again and "rspamd =" not in again, f"--spam-filter on a tiebreaker:\n{again}")
    check("It serves no clients" in said and "mail is deferred" in said, f"merlion-setup on a tiebreaker:\n{said}")
    members = {m["name"]: m for m in json.loads(mail1.feed("mailctl status --json || [ $? = 1 ]", ""))["members"]}
    check(members["mail4"]["zone"] == "sg3" and members["mail4"]["duties"] == dict.fromkeys(("clients", "deliveries", "lead"), False),
          f"the tiebreaker: {members['mail4']}")
    deadline = time.monotonic() + 10
    while json.loads(mail1.feed("mailctl status --json || [ $? = 1 ]", ""))["zones"]["required"] != 2:  # it has yet to vote
        check(time.monotonic() < deadline, "writes do not need both zones")
        time.sleep(0.2)
    say("a tiebreaker has joined")


def balancer_added(operator):
    m = operator.machines["mail1"]
    said = "".join(operator.do(m, command) for _, command in recipe("Add a load balancer later"))
    check("not in use until maild is restarted" in said, f"merlion-setup does not ask for a restart:\n{said}")
    check("directly" in subjects(m.address), "no mail is shown through the PROXY protocol")
    balancer_start(operator.folder, m.feed("mailctl balancer config haproxy", ""))
    eventually(lambda: "directly" in subjects(OWN, imaplib.IMAP4_SSL), "the printed HAProxy configuration does not work", 30)
    said = m.feed("mailctl node add mail2 mail2.example.org:7450 && mailctl balancer config haproxy && mailctl node remove mail2 --yes", "")
    check(said.count("out of date") == 2 and re.search(rf"setenv NODE. {NAMES['mail2']}", said) and "server mail4" not in said,
          f"separate load balancers as the members change:\n{said}")


def reinstalled_and_purged(m):
    m.feed("systemctl enable --now merlion-backup.timer && dpkg --remove merlion && dpkg --install ./*.deb && merlion-setup", "")
    m.feed("systemctl is-enabled merlion-backup.timer && systemctl is-active merlion-backup.timer", "")
    m.feed("dpkg --purge merlion", "")
    left = m.output("ls /etc/merlion /etc/systemd/system/timers.target.wants")
    check("maild.conf.old" in left and not {"maild.conf", "merlion-backup.timer"} & set(left), f"after the purge there are {left}")
    say("a reinstallation keeps the nightly backup, and a purge the operator's files")


def network_make(folder):
    """Returns a directory for machines, and their DNS zone."""
    folder = os.path.join(folder, "machines")
    os.mkdir(folder)
    shell(f"mount -t tmpfs tmpfs {folder}", "mkdir -p /run/systemd/nspawn", "mount -t tmpfs tmpfs /run/systemd/nspawn", "ip link set lo up",
          "ip link add lan type bridge", f"ip addr add {OWN}/24 dev lan", "ip link set lan up")
    return folder, Zone(OWN, {"mail.example.org": SHARED, **{f"{name}.example.org": address for name, address in NAMES.items()}})


def main(below, folder, much, *debs):
    folder, zone = network_make(folder)
    operator = Owner(below, folder, debs)
    for name in ("mail1", "mail2", "mail3"):
        operator.buy(name)
    say("three machines run")
    going_live = GoingLive(operator, zone, SHARED, OWN)
    operator.has_spam_filter = much == "page"
    if operator.has_spam_filter:
        operator.follow(recipe("First cluster"))
        going_live.follow()
        shared_address.power_off(operator, going_live.trust)
        shared_address.removed_node_stops(operator)
        going_live.dovecot.stop()
        return
    first_cluster(operator, zone)
    going_live.follow(with_drill=much == "all")
    for title in "Current disk usage", "Bulk provisioning", "Create a shared mailbox":
        operator.follow(recipe(title))
    probe(operator.machines["mail1"])
    going_live.undo()
    twice(operator.machines, operator.token)
    certificate(operator.machines["mail1"])
    undelete(operator)
    operator.follow(recipe("Rotate the cluster's keys"))
    well(operator)
    shared_address.power_off(operator)
    well(operator)
    shared_address.cut_off(operator)
    well(operator)
    if much == "all":
        shared_address.faults_are_reported(operator)
        watchdog(operator)
        upgrade(operator, folder)
        move(operator)
    majority_lost(operator)
    nightly_backup(operator)
    cluster_lost(operator)
    encrypted_backup_restored(operator)
    records_without_balancer(operator, zone)
    spam_filter.added_later(operator)
    spam_filter.virus_filter_added(operator)
    tiebreaker(operator)
    balancer_added(operator)
    reinstalled_and_purged(operator.machines["mail1"])
    if much == "all":
        spam_filter.new_cluster(operator)
    for m in operator.machines.values():
        m.end()


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
        print("package: from bare machines to a mail read on the third ... PASS")
    except Exception as e:
        print(e if isinstance(e, Failure) else traceback.format_exc(), "package ... FAIL", sep="\n", flush=True)
        os._exit(1)  # the outside services' threads would keep the process alive
