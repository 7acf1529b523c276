"""The documented values of each key of maild.conf and of each setting, as changes to a cluster that works.

Numbers get both ends of their range, and keywords each word. Keys and their ranges come from the parser, as in node_faults.py. Settings
come from the reference page; their ranges come from the refusal of a wrong value, and their other values from the page's examples.
Only free text needs a row in a table here, and a key or setting without any value is an error."""
import collections
import re
import subprocess
from pathlib import Path

from support.cluster import TOP, check
from support.node_faults import DEFAULTS, allowed_values, lookup, parser_keys, wrong_values
from support.outside_client import DOMAIN, READER

# `keys` go into maild.conf one node at a time, after the `settings`. Values are templates for the fields of Lab.fields.
# `is_undone`: the way back is tested too.
Variation = collections.namedtuple("Variation", "keys settings is_undone", defaults=({}, {}, False))

ONE_NODE = "node1.example {ports}"
# Values that work, for the keys that take free text.
KEY_TEXTS = {
    "node.name": "renamed{n}", "node.hostname": "mx{n}.example", "node.zone": "zone{n}",
    "node.data": "{dir}/../node{n}/data", "admin.socket": "{dir}/../node{n}/admin.sock",
    "peer.listen": "0.0.0.0:{port[peer]}", "peer.advertise": "localhost:{port[peer]}", "peer.addresses": "{peers}",
    "http.listen": "0.0.0.0:{port[http]}",
    "tls.certificate": "{tls}/node{n}.pem", "tls.key": "{tls}/../tls/key.pem",
    "store.attachment_text": "/bin/cat",
    "filter.rspamd": "127.0.0.1:11333", "filter.milter": "inet:127.0.0.1:7357",
    "queue.resolvers": "{resolver},{resolver}", "queue.ca_file": "{tls}/../tls/ca.pem",
    "listener.listen": "0.0.0.0:{port[NAME]}", "listener.proxy_trusted": "127.0.4.0/24",
}
NOT_VARIED = ["balancer.address"]  # it needs keepalived, which the scenario `balancer-setups` has
# Keys that are valid only with others.
OTHER_CERTIFICATE = {"tls other.certificate": "{tls}/other.pem", "tls other.key": "{tls}/key.pem"}
COMPANIONS = {"filter.controller": {"filter.rspamd": KEY_TEXTS["filter.rspamd"], "filter.controller": "127.0.0.1:11334"},
              "peer.listen": {key: KEY_TEXTS[key] for key in ("peer.listen", "peer.advertise")},
              **{key: OTHER_CERTIFICATE for key in OTHER_CERTIFICATE}}
# Values that work, for the settings whose examples in the reference are missing or name other machines. No value: it is not varied.
SETTING_TEXTS = {
    "abuse.blocklists": ["bl.example"], "abuse.reporters": ["none"],
    "acknowledge.degrade_after_s": ["60"], "alert.to": [READER, "none"], "alert.webhooks": ["json http://127.0.0.1:11334/"],
    "balancer.addresses": ["127.0.0.1"], "certificates.eab": ["id=key password=c2VjcmV0c2VjcmV0c2VjcmV0"],
    "certificates": [],  # it needs a CA, which the scenario `certificates` has
    "acknowledge.zones": [],  # it needs zones, which the scenario `two-zones` has
    "clients.server": ["mail.example {ports}", ONE_NODE, "node2.example"], "heartbeat.url": ["http://127.0.0.1:11334/"],
    "journal.to": [READER], "journal.of": [READER, DOMAIN, "none"], "leader.prefer": ["node3"], "logins.domain": [DOMAIN],
    "mta_sts": ["testing mail.example", "enforce mail.example"], "network.except": ["127.0.0.0/8"], "postmaster": [READER],
    "probe.except": ["node1", "node1 node2 node3"], "quota.text": ["Full\n{{percent}}"], "queue.lifetime": ["1h", "365d"],
    "queue.schedule": ["1s", "365d"], "queue.routes": ["* tls=verify"], "queue.pools": ["127.0.0.1 pool=own"],
    "queue.hosts": ["far.example 127.0.0.1:2525"], "queue.warmup": ["node1.example 2025-01-01"], "uptime.target": ["90", "99.999"],
    "recipient_delimiter": ["+-", "none"],
}
# Features that take several keys or settings.
SAMPLE = "sample"
COMBINED = {
    SAMPLE: Variation({"listener https.self_service": "no", "tls.certificate": KEY_TEXTS["tls.certificate"], "peer.election_ms": "800",
                       "limits.literal_kb": "256", **OTHER_CERTIFICATE}, {"clients.server": ONE_NODE}),
    "certificates-per-node": Variation({"tls.certificate": KEY_TEXTS["tls.certificate"]}, {"clients.server": ONE_NODE}, True),
    "own-certificates-and-names": Variation({"tls.certificate": KEY_TEXTS["tls.certificate"], "node.hostname": "mx{n}.example"},
                                            {"clients.server": ONE_NODE}),
    "peer.election_ms=800": Variation({"peer.election_ms": "800"}),  # its minimum is below heartbeat_ms, and so refused
    "ca_file-without-probe": Variation({"queue.ca_file": None}, {"probe": "no"}, True),
}


def key_variations(machine):
    """`machine` is as in node_faults.py."""
    present, keys = machine.config(), [key for key in parser_keys() if key not in NOT_VARIED]
    allowed = allowed_values(machine, keys)
    for key in keys:
        if key in COMPANIONS:
            yield f"{key}=set", Variation(COMPANIONS[key], {}, True)
        elif text := lookup(KEY_TEXTS, key):
            yield f"{key}=set", Variation({key: text.replace("NAME", key.split(".")[0].removeprefix("listener "))}, {}, True)
        else:
            check(key in allowed, f"{key} has no value: add it to KEY_TEXTS in {__file__}")
            for label, value in wrong_values(key, present.get(key, lookup(DEFAULTS, key)), allowed[key]).items():
                change = {key: value}
                if key.endswith(".proxy_protocol"):
                    change[key.replace("protocol", "trusted")] = KEY_TEXTS["listener.proxy_trusted"]
                yield f"{key}={value if label == 'wrong' else label}", Variation(change, {}, not value.isdigit())


def setting_values(node, name, default, meaning):
    """Those of the candidates that the cluster accepts. The setting keeps the last one."""
    def refusal(value):
        r = node.ctl("settings", "set", name, "-", "--yes", text=value, ok=False)
        return r.stdout + r.stderr if r.returncode else ""
    expected = refusal("?")
    if ends := re.search(r"(?:(\d+)|up) to (\d+)", expected):
        candidates = ends.groups("0")
    else:
        candidates = [*re.findall(r"`([^`]+)`", meaning), *re.findall(r"\b[a-z]+\b", expected.partition("expected")[2]), "0", "yes", "no"]
        candidates = [c for c in candidates if c in meaning or c in expected]
    return [value for value in dict.fromkeys(candidates) if value != default and not refusal(value)]


def setting_variations(node, wanted):
    page, lacking = Path(TOP, "docs/reference/settings.md").read_text(), []
    for name, default, meaning in re.findall(r"(?m)^\| `([\w.]+)` \| (?:`([^`]*)` )?\| (.*) \|.*\|$", page):
        if wanted(name):
            values = SETTING_TEXTS[name] if name in SETTING_TEXTS else setting_values(node, name, default, meaning)
            lacking += [] if values or name in SETTING_TEXTS else [name]
            yield from ((f"{name}={value}", Variation({}, {name: value})) for value in values)
    check(not lacking, f"the settings {lacking} have no value: add them to SETTING_TEXTS in {__file__}")


def variations(machine, wants_setting):
    """{name: Variation}. Names are like limits.workers=min, listener-smtp.tls=none and check.dmarc=junk."""
    found = [*COMBINED.items(), *key_variations(machine), *setting_variations(machine.node, wants_setting)]
    return {re.sub(r"\s+", "-", name): variation for name, variation in found}


def certificate_make(tls, name, *hosts):
    """NAME.pem in a cluster's directory `tls`, for the key that all nodes have."""
    Path(tls, "ext").write_text("subjectAltName=" + ",".join(f"DNS:{host}" for host in hosts))
    subprocess.run(["openssl", "x509", "-req", "-in", "cert.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-days", "365", "-extfile", "ext",
                    "-out", f"{name}.pem"], cwd=tls, check=True, capture_output=True)
