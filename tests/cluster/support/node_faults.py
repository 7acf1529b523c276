"""What can be wrong with one node of a site (mail_site.py): each key of maild.conf, and each local dependency.

A fault is a context manager that takes a Machine, and repairs it at the end. The keys come from the parser's source, and the values
that a key allows from the parser's own error message."""
import contextlib
import functools
import importlib.machinery
import os
import re
import shutil
import signal
import subprocess
import types
from pathlib import Path

from support import disks
from support.cluster import TOP, check
from support.haproxy import PORTS
from support.mail_site import INODES, config_write, run
from support.outside_client import DOMAIN, HOST, TEAM

NOWHERE = "127.0.3.1"  # nothing listens there
# Keys of listeners are falsified on these. The other listeners lose only their PROXY settings, or their whole section.
LISTENERS = ("smtp", "submissions", "imaps", "https")

# The right values of keys that the site's maild.conf lacks: of all that take one of a few words, and of those at an end of their range.
DEFAULTS = {"node.clients": "yes", "node.log_level": "info", "node.log_format": "text", "peer.lead": "yes", "peer.read_lease": "no",
            "http.admin": "no", "store.maintenance": "yes", "store.search_index": "yes", "queue.dnssec": "no", "limits.recipients": "1000",
            "listener.tls_legacy": "no", "listener smtp.tls_legacy": "yes", "listener.self_service": "yes", "listener.admin": "no",
            "listener.proxy_protocol": "no"}
WEB_ONLY = ("self_service", "admin")

# Values that the parser accepts, for the keys that take free text. A function gets the Machine.
TEXTS = {
    "node.name": "stranger",
    "node.data": lambda m: m.site.t.folder(f"empty{next(m.site.numbers)}"),
    "node.hostname": "wrong.example",
    "node.zone": "wrong",
    "peer.listen": f"{NOWHERE}:7450",
    "peer.advertise": f"{NOWHERE}:7460",
    "peer.addresses": f"node1={NOWHERE}:7470 node2={NOWHERE}:7480",
    "admin.socket": lambda m: m.dir / "wrong.sock",
    "http.listen": f"{NOWHERE}:9180",
    "balancer.address": NOWHERE,
    "tls.certificate": lambda m: m.site.certificate("wrong.example"),
    "tls.key": lambda m: m.site.tls / "ca.key",
    "store.attachment_text": "/bin/false",
    "filter.rspamd": f"{NOWHERE}:11333",
    "filter.milter": f"inet:{NOWHERE}:7357",
    "filter.controller": f"{NOWHERE}:11334",
    "queue.resolvers": f"{NOWHERE}:53",
    "queue.ca_file": lambda m: m.site.slapd.ca,
    "listener.listen": lambda m: f"{m.address}:1025",
    "listener.proxy_trusted": "127.0.4.0/24",
}
# One other protocol for each listener: all six would take long, and fail alike.
PROTOCOLS = {"smtp": "submission", "submissions": "smtp", "imaps": "pop3", "https": "imap"}


def parser_keys():
    """As "SECTION.KEY", with the sections that a site has."""
    script = types.ModuleType("man_config")
    importlib.machinery.SourceFileLoader(script.__name__, os.path.join(TOP, "tests", "man-config")).exec_module(script)
    for section, key in sorted(script.accepted_keys(Path(TOP, script.SOURCE).read_text())):
        if section == "listener NAME":
            yield from (f"listener {name}.{key}" for name in (["https"] if key in WEB_ONLY else LISTENERS))
        else:
            yield f"{section.replace('NAME', 'other')}.{key}"


def lookup(table, key):
    """An entry for "listener.KEY" or "tls.KEY" also applies to the sections with a name."""
    return table.get(key, table.get(re.sub(r" \w+", "", key)))


def allowed_values(machine, keys):
    """{key: what the parser says that it expects}. It lists a limited number of errors at a time."""
    path, allowed = machine.dir / "trial.conf", {}
    command = [os.path.join(machine.site.t.build, "maild"), "--check-config", "--config", path]
    for at in range(0, len(keys), 30):
        config_write(path, {key: f"?{number}" for number, key in enumerate(keys[at:at + 30], at)})
        r = subprocess.run(command, capture_output=True, text=True)
        allowed.update({keys[int(number)]: text for number, text in re.findall(r"= \?(\d+): expected (.*)", r.stdout + r.stderr)})
    return allowed


def wrong_values(key, right, allowed):
    """{label: value}. Numbers get both ends of their range."""
    if text := lookup(TEXTS, key):
        return {"wrong": text}
    if key.endswith(".protocol"):
        return {"wrong": PROTOCOLS[key.split()[1].split(".")[0]]}
    if ends := re.match(r"an integer from (\d+) to (\d+)", allowed):
        return {label: value for label, value in zip(("min", "max"), ends.groups()) if value != right}
    words = re.split(", | or ", allowed)
    check(right in words, f"{key} has no wrong value: add it to TEXTS or DEFAULTS in {__file__}")
    return {word: word for word in words if word != right}


@contextlib.contextmanager
def configured(changes, machine):
    right = machine.config()
    machine.restart({**right, **{key: value(machine) if callable(value) else value for key, value in changes.items()}})
    yield
    machine.restart(right)


def config_faults(machine):
    """{name: fault}. Names are like limits.workers=min, listener-smtp.tls=none and queue.resolvers=dropped."""
    present, keys, changes = machine.config(), list(parser_keys()), {}
    allowed = allowed_values(machine, keys)
    for key in keys:
        values = wrong_values(key, present.get(key, lookup(DEFAULTS, key)), allowed.get(key, ""))
        if key in present:
            values["dropped"] = None
        changes.update({f"{key}={label}": {key: value} for label, value in values.items()})
    for section in (*(f"listener {name}" for name in PORTS), "tls", "tls other"):
        changes[f"{section}=dropped"] = {key: None for key in present if key.startswith(section + ".")}
    changes["tls=dropped"].update(changes["tls other=dropped"])
    for name in PORTS:
        changes[f"listener {name}.proxy=dropped"] = {f"listener {name}.proxy_{key}": None for key in ("protocol", "trusted")}
    changes["proxy=dropped"] = {key: None for key in present if ".proxy_" in key}
    changes["proxy_trusted=wrong"] = {key: TEXTS["listener.proxy_trusted"] for key in present if key.endswith(".proxy_trusted")}
    return {name.replace(" ", "-"): functools.partial(configured, change) for name, change in changes.items()}


@contextlib.contextmanager
def bad_certificate(machine, host=HOST, **how):
    shutil.copy(machine.site.certificate(host, **how), machine.certificate)
    if how.get("days") == 0:  # a reload would keep the valid one
        machine.restart(machine.config())
    else:
        machine.node.reload()
    yield
    shutil.copy(machine.site.tls / "cert.pem", machine.certificate)
    machine.node.reload()


@contextlib.contextmanager
def server_down(name, machine, switch="works"):
    setattr(getattr(machine, name), switch, False)
    yield
    setattr(getattr(machine, name), switch, True)


@contextlib.contextmanager
def parser_broken(machine):
    switch = machine.dir / "parser_faults.so.broken"
    switch.touch()
    for path in Path(f"/proc/{machine.node.pid()}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            for pid in path.read_text().split():
                os.kill(int(pid), signal.SIGKILL)
    with machine.site.mailbox(TEAM[0]) as imap:  # a node notices the fault at its next job, and ordinary mail is indexed in batches
        imap.append("INBOX", b"Subject: DMARC\r\nContent-Type: application/zip\r\n\r\nreport\r\n")
    r = machine.node.ctl("domain", "reports", DOMAIN, "--address", TEAM[0], ok=False)
    check("parser process is not available" in r.stdout + r.stderr, f"domain reports: {r.stdout}{r.stderr}")
    yield
    switch.unlink()


@contextlib.contextmanager
def no_inodes(machine):
    """The limit cannot be set below what is in use, which changes all the time. So files take up the rest."""
    def limit(count):
        run("mount", "-o", f"remount,nr_inodes={count}", machine.data)
    usage, filler = os.statvfs(machine.data), machine.data / "filler"
    filler.mkdir()
    limit(usage.f_files - usage.f_ffree + 200)
    with contextlib.suppress(OSError):
        for number in range(INODES):
            (filler / str(number)).touch()
    yield
    limit(INODES)
    shutil.rmtree(filler)
    if not machine.node.pid():  # as systemd would
        machine.restart(machine.config())


@contextlib.contextmanager
def slow_disk(machine):
    disks.delay([machine.node], 0.4)
    yield
    disks.delay([machine.node], 0)


DEPENDENCIES = {
    "certificate-expired": functools.partial(bad_certificate, days=0),
    "certificate-wrong-name": functools.partial(bad_certificate, host="wrong.example"),
    "certificate-self-signed": functools.partial(bad_certificate, self_signed=True),
    **{name: functools.partial(server_down, name) for name in ("filter", "resolver", "directory")},
    "resolver-silent": functools.partial(server_down, "resolver", switch="responds"),
    "parser": parser_broken,
    "inodes": no_inodes,
}
