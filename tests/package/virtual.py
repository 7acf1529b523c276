"""tests/package/run --virtual. The installation page with all options on stock Debian, with AppArmor, needrestart, unattended-upgrades and
a firewall that denies by default. Then a drill, patching on all machines at once, and a power cut.

MERLION_VIRTUAL_MACHINES says how many of the three machines have their own kernel (default 1). The others are containers."""
import concurrent.futures
import contextlib
import glob
import json
import os
import sys
import threading
import time
from pathlib import Path

import shared_address
from going_live import GoingLive
from load import Load, eventually
from machine import Machine, check
from manual import TOP, chapter, recipe
from releases import network_leave
from scenario import OWN, Owner, network_make, say
from shared_address import SHARED
from spam_filter import GTUBE, PROSE, hasten, offer
from systems import KEPT, base, in_layer, own_release, run
from virtual_machine import VirtualMachine

VIRUS, PATIENCE_S = "merlion-test-virus-7f3a", 900
LIBRARY_UPDATE = "apt-get -y -q reinstall libssl3"
INSTALL = """export DEBIAN_FRONTEND=noninteractive
apt-get update
apt-get install -y --no-install-recommends linux-image-cloud-amd64 udev dbus openssh-server apparmor nftables needrestart \\
    unattended-upgrades
# These have no services, and would take minutes to install under emulation.
apt-get install -y --no-install-recommends ca-certificates netbase curl iproute2 procps poppler-utils unzip catdoc \\
    python3-openpyxl python3-xlrd
echo 'Acquire::Retries "0"; APT::Keep-Downloaded-Packages "1";' >/etc/apt/apt.conf.d/offline
apt-get install -y --download-only --reinstall libssl3 ./*.deb
apt-get install -y --download-only --no-install-recommends haproxy keepalived rspamd redis-server clamav-daemon clamav-milter clamdscan
echo '$nrconf{restart} = "a";' >/etc/needrestart/conf.d/automatic.conf
systemctl mask apt-daily.timer apt-daily-upgrade.timer
systemctl enable nftables
mkdir /etc/merlion; touch /etc/merlion/firewall.nft
cat >/etc/nftables.conf <<END
flush ruleset
table inet filter {
    chain input {
CHAIN
    }
}
END
touch /installed""".replace("CHAIN", chapter("Ports and firewall").split("```")[1])


def stock_system(debs):
    """Kept for the next run."""
    layer = KEPT / f"virtual-{own_release()}"
    if not (layer / "upper" / "installed").exists():
        run("rm", "-rf", layer)
        in_layer(base(own_release()), layer, Path(debs[0]).parent, INSTALL)
    return f"{layer}/upper:{base(own_release())}"


def each(operator, function):
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        return list(pool.map(function, operator.machines.values()))


class Container(Machine):
    def boot(self):
        super().boot()
        self.feed("systemctl start --no-block multi-user.target", "")


class Administrator(Owner):
    """Adds --virus-filter, and keeps the firewalls as the page says."""

    def firewalls_update(self):
        rules = self.machines["mail1"].feed("mailctl node firewall", "")
        each(self, lambda m: m.feed("cat >/etc/merlion/firewall.nft && systemctl reload nftables", rules))

    def do(self, machine, command):
        said = super().do(machine, command)
        if "merlion-setup --new" in command or "mailctl node add" in command:
            self.firewalls_update()
        return said

    def spoken(self, command):
        return command + " --virus-filter" * ("merlion-setup --new" in command)


def settle(operator):
    """Until all nodes serve, and none has the turn."""
    def ask(command):
        return json.loads(m.feed(f"mailctl {command} --json 2>/dev/null || true", "") or "{}")
    m, deadline = operator.machines["mail3"], time.monotonic() + PATIENCE_S
    while [row["state"] for row in ask("status").get("members", [])] != ["ok"] * 3 or ask("node turn status").get("holder", "unknown"):
        check(time.monotonic() < deadline, "\n".join(m.output("mailctl status; mailctl node turn status")))
        time.sleep(2)


def filters_work(operator, virtual):
    for m in virtual:
        confined = m.output("cat /proc/$(systemctl show -P MainPID clamav-daemon)/attr/current")
        check(confined == ["/usr/sbin/clamd (enforce)"], f"AppArmor does not confine clamd: {confined}")
        check("policy drop" in m.feed("nft list ruleset", ""), "the firewall is off")
    balancer = type("Balancer", (), {"address": SHARED})
    since = int(time.time())

    def all_have_refused():
        """The load balancer chooses the nodes."""
        for text, code, words in [(VIRUS, 550, b"Merlion-Test")] * 4 + [(GTUBE, 550, b""), (PROSE, 250, b"")]:
            reply = offer(balancer, text)
            check(reply[0] == code and words in reply[1], f"the filters reply {reply} to {text}")
        logs = each(operator, lambda m: m.feed(f"journalctl -u maild -o cat -S @{since} -g 'mail checked' || true", ""))
        check(not any("milters=silent" in log for log in logs), f"a scanner does not answer: {logs}")
        return all("milters=refused" in log for log in logs)
    eventually(all_have_refused, "not every node gets an infected message", PATIENCE_S)
    say("each node refuses an infected message, under AppArmor too")


@contextlib.contextmanager
def measured(what):
    """Under load, with a new client every second."""
    load, waits, done = Load(SHARED), [], threading.Event()

    def clients():
        while not done.wait(1):
            waits.append(shared_address.first_served()[0])
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        measuring = pool.submit(clients)
        try:
            yield
        finally:
            done.set()
        measuring.result()
    say(f"{what}: a new client waited at most {max(waits):.1f} s; {load.finish()}")
    shared_address.load_expunge()


def identities(operator, command):
    return each(operator, lambda m: m.output(command))


def wait_changed(operator, command, before, what):
    """A container that has rebooted needs a new start."""
    def is_changed(m, old):
        if not m.is_running():
            m.boot()
        return m.is_up() and (now := m.output(command)) != old and now not in ([""], ["0"])
    eventually(lambda: time.sleep(2) or all([is_changed(m, old) for m, old in zip(operator.machines.values(), before) if old]), what,
               3 * PATIENCE_S)
    settle(operator)


def patching(operator):
    process, boot = "systemctl show -P MainPID maild", "cat /proc/sys/kernel/random/boot_id"
    with measured("a library update on all machines at once, with needrestart"):
        before = identities(operator, process)
        said = each(operator, lambda m: m.type(LIBRARY_UPDATE, {}))
        check(all("maild.service will be restarted in this node's maintenance turn" in text for text in said), said)
        wait_changed(operator, process, before, "needrestart's restarts do not happen")
        eventually(lambda: identities(operator, "systemctl is-active merlion-maintain-restart") == [["inactive"]] * 3, "no end", PATIENCE_S)
        settle(operator)
    with measured("a library update with a reboot on all machines at once"):
        before = identities(operator, boot)
        each(operator, lambda m: m.feed(f"systemd-run merlion-maintain --reboot {LIBRARY_UPDATE}", ""))
        wait_changed(operator, boot, before, "not all machines reboot")


def unattended_reboot(operator):
    m, boot = operator.machines["mail2"], "cat /proc/sys/kernel/random/boot_id"
    m.feed("touch /run/reboot-required; cat >/etc/apt/apt.conf.d/99reboot",
           'APT::Periodic::Unattended-Upgrade "always"; Unattended-Upgrade::Automatic-Reboot "true";\n')
    before = m.output(boot)
    operator.machines["mail3"].feed("mailctl node turn take", "")
    m.feed("systemctl start apt-daily-upgrade", "")
    eventually(lambda: "mail3 has the turn" in "".join(m.output("journalctl -u merlion-maintain-reboot")), "the reboot does not wait")
    time.sleep(10)
    check(m.is_running() and m.output(boot) == before, "unattended-upgrades reboots without the turn")
    operator.machines["mail3"].feed("until mailctl node turn return; do sleep 1; done", "")
    wait_changed(operator, boot, [None, before, None], "unattended-upgrades does not reboot")
    say("the reboot of unattended-upgrades waits for the turn")


def main(folder):
    run(os.path.join(TOP, "dev", "package"), "--from", "build/release")
    debs = glob.glob(os.path.join(TOP, "build", "package", "*.deb"))
    below = stock_system(debs)
    network_leave()
    folder, zone = network_make(folder)
    operator, count = Administrator(below, folder, debs), int(os.environ.get("MERLION_VIRTUAL_MACHINES", "1"))
    operator.has_spam_filter, Machine.patience_s = True, PATIENCE_S
    for number in 1, 2, 3:
        operator.buy(f"mail{number}", VirtualMachine if number <= count else Container)
    virtual = list(operator.machines.values())[:count]
    for m in virtual:
        m.curl_wrap()
    say(f"three machines run, {count} with a kernel of its own")
    going_live = GoingLive(operator, zone, SHARED, OWN)
    for m in operator.machines.values():
        hasten(m)
        m.feed("mkdir -p /var/lib/clamav && cat >/var/lib/clamav/local.ndb", f"Merlion-Test:0:*:{VIRUS.encode().hex()}\n")
    operator.follow(recipe("First cluster"))
    settle(operator)
    going_live.follow()
    filters_work(operator, virtual)
    patching(operator)
    unattended_reboot(operator)
    with measured("a power cut"):
        virtual[0].end()
        virtual[0].boot()
        settle(operator)
    filters_work(operator, virtual)
    going_live.dovecot.stop()


if __name__ == "__main__":
    try:
        main(sys.argv[1])
        print("package-virtual ... PASS")
    except Exception:
        sys.excepthook(*sys.exc_info())
        os._exit(1)  # the outside services' threads would keep the process alive
