"""Publishes a domain's DKIM keys in the test's DNS, and verifies the cluster's signatures with python3-dkim."""
import email
import email.utils
import re

import dkim

from support.cluster import check
from support.dns import zone_line


def publish(dns, records, only=""):
    """TXT records, as the operator copies them."""
    for row in records:
        for name, record in zone_line(row["record"]).items():
            if record[0] == "TXT" and only in name:
                dns.records[name] = [record]


def selectors(data):
    return re.findall(rb"^DKIM-Signature:(?:.*\r\n )*?.*?\bs=([^;\s]+)", data, re.M)


def verified(text_of, data):
    """How many signatures are right, of how many. text_of(name): its TXT record."""
    def txt(name, timeout=5):
        return text_of(name.decode().rstrip("."))
    d = dkim.DKIM(data)
    n = len(selectors(data))
    return sum(bool(d.verify(idx=i, dnsfunc=txt)) for i in range(n)), n


def sign(w, domain):
    w.ctl("domain", "sign", domain)
    for line in w.ctl("domain", "dns", domain).stdout.splitlines():
        w.dns.records.update({name: [record] for name, record in zone_line(line).items() if record[0] == "TXT"})


def author_domain(data):
    return email.utils.parseaddr(email.message_from_bytes(data)["From"])[1].split("@")[1]


def aligned(w, data, domain):
    def key(name, timeout=5):
        return "".join(w.dns.records[name.decode().rstrip(".")][0][1:]).encode()
    check(author_domain(data) == domain, f"not from {domain}: {data}")
    for index in 0, 1:  # RSA and Ed25519
        verifier = dkim.DKIM(data)
        check(verifier.verify(index, dnsfunc=key) and verifier.domain == domain.encode(), f"not signed for {domain}: {data}")
