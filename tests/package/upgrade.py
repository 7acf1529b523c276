"""tests/package/run --upgrade. Three clean Debian 12 machines install the previous release from a repository. Under load, they upgrade,
roll back, upgrade again and finalize, and one moves on to Debian 13."""
import json
import shutil
import sys
from pathlib import Path

from load import Load, eventually
from machine import check
from manual import recipe
from releases import PREVIOUS_VERSION, network_leave, previous_packages, repository_make
from scenario import NETWORK, OWN, Owner, balancer_start, network_make, say
from systems import RELEASES, base, in_layer, own_release

PREVIOUS = f"merlion={PREVIOUS_VERSION}+deb12"
# The machines cannot reach a mirror, so apt's lists and cache get what they will need, of both releases of Debian.
FETCH = f"""cd /etc/apt; export DEBIAN_FRONTEND=noninteractive
echo 'APT::Get::List-Cleanup "0"; Acquire::Retries "0"; APT::Keep-Downloaded-Packages "1";' >apt.conf.d/offline
echo 'deb [signed-by=/merlion/merlion.asc] file:/merlion bookworm main' >>sources.list
apt-get update; apt-get install -y {PREVIOUS}; apt-get install -y merlion
sed -i s/bookworm/trixie/ sources.list; apt-get update; apt-get full-upgrade -y --download-only
cd /; mkdir fetched; cp -a --parents /etc/apt/apt.conf.d/offline /var/lib/apt/lists /var/cache/apt/archives /fetched"""
# In the commands of the previous release.
FIRST_CLUSTER = [
    ("mail1", "merlion-setup"),
    *(step for name in ("mail2", "mail3") for step in (("mail1", f"mailctl node add {name} {name}.example.org:7450"),
                                                       (name, f"merlion-setup --join --balancer {NETWORK} --host {name}.example.org"))),
    *(("mail2", f"mailctl {words}") for words in ("domain add example.org", "user add ann@example.org",
                                                  "settings set clients.server mail.example.org")),
]


def all_ok(m):
    return [member["state"] for member in json.loads(m.feed("mailctl status --json || true", "")).get("members", [])] == ["ok"] * 3


def settle(m, load):
    eventually(lambda: all_ok(m), f"the cluster is not healthy after the restart of {m.name}")
    load.verify(m.address)


def roll(operator, load, package):
    for m in operator.machines.values():
        operator.do(m, f"apt install --allow-downgrades {package}")
        operator.do(m, "systemctl restart maild")
        settle(m, load)
        running = m.feed("/proc/$(systemctl show -P MainPID maild)/exe --version", "")
        check((PREVIOUS_VERSION in running) == (package == PREVIOUS), f"{m.name} runs {running}")


def system_upgrade(operator, load):
    *steps, (name, start) = recipe("Upgrade the operating system")
    operator.follow((name, "DEBIAN_FRONTEND=noninteractive " + command) for name, command in steps)
    m = operator.machines[name]
    m.feed("sync", "")
    m.end()
    m.boot()
    operator.do(m, start)
    settle(m, load)
    check("+deb13" in m.feed("dpkg-query -W merlion", ""), "Debian 13 has kept the package for Debian 12")


def main(folder):
    check(own_release() == "bookworm", "the previous release is built on this machine, which must run Debian 12")
    repository, fetcher = repository_make(folder, RELEASES, previous_packages()), Path(folder, "fetcher")
    in_layer(base("bookworm"), fetcher, repository, FETCH)
    shutil.copytree(repository, fetcher / "upper/fetched/srv/merlion")
    network_leave()
    folder, zone = network_make(folder)
    zone.host_add("mail.example.org", OWN)
    operator = Owner(f"{fetcher}/upper/fetched:{base('bookworm')}", folder, [])
    for name in "mail1", "mail2", "mail3":
        operator.buy(name)
        operator.follow((name, command.replace("install merlion", f"install {PREVIOUS}")) for _, command in recipe("Package repository"))
    operator.follow(FIRST_CLUSTER)
    balancer_start(folder)
    load = Load(OWN)
    load.verify()
    for package in "merlion", PREVIOUS, "merlion":
        roll(operator, load, package)
    operator.follow(recipe("Rolling upgrade")[-1:])
    system_upgrade(operator, load)
    say(load.finish())
    operator.follow([("mail1", "mailctl verify")])
    for m in operator.machines.values():
        m.end()
    print("package: upgrade, rollback and Debian 13 under load ... PASS")


if __name__ == "__main__":
    main(sys.argv[1])
