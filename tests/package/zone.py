"""The operator's DNS zone, and a remote server that finds the cluster through it."""
import ipaddress
import json
import os
import smtplib
import sys
import time

from machine import check
from manual import TOP

sys.path.insert(0, os.path.join(TOP, "tests", "cluster"))
from support.dns import Dns, zone_line  # noqa: E402

DOMAIN, REMOTE = "example.org", "remote.example"


class Zone:
    """Serves DNS at `address`, which is also the remote server's. hosts: {name: address}."""

    def __init__(self, address, hosts):
        self.dns = Dns({REMOTE: [("A", address), ("TXT", "v=spf1 a -all")]}, port=53, address=address)
        self.printed = {}
        for name, at in hosts.items():
            self.host_add(name, at)

    def host_add(self, name, address):
        self.dns.records[name] = [("A", address)]
        self.dns.records[ipaddress.ip_address(address).reverse_pointer] = [("PTR", name)]

    def publish(self, machine):
        """Replaces the domain's records with those that `mailctl domain dns` prints, and returns that text."""
        text = machine.feed(f"mailctl domain dns {DOMAIN}", "")
        for name, records in self.printed.items():
            others = [record for record in self.dns.records.pop(name) if record not in records]
            if others:
                self.dns.records[name] = others
        self.printed = {}
        for line in text.splitlines():
            for name, record in zone_line(line).items():
                self.printed.setdefault(name, []).append(record)
        for name, records in self.printed.items():
            self.dns.records[name] = self.dns.records.get(name, []) + records
        return text

    def mx_hosts(self):
        return [record[2] for record in self.printed[DOMAIN] if record[0] == "MX"]

    def faults(self, machine):
        """What `mailctl domain check` objects to: [(type, name)]."""
        said = machine.feed(f"mailctl domain check {DOMAIN} --json 2>/dev/null || true", "")
        return [(row["type"], row["name"]) for row in json.loads(said)["records"] if row["state"] not in ("right", "note")]

    def send(self, host, subject):
        """To ann, through that MX host."""
        message = f"From: bob@{REMOTE}\r\nTo: ann@{DOMAIN}\r\nSubject: {subject}\r\n\r\nHello.\r\n"
        deadline = time.monotonic() + 20
        while True:
            try:
                with smtplib.SMTP(self.dns.records[host][0][1], 25, local_hostname=REMOTE, timeout=20) as s:
                    s.starttls()
                    s.sendmail(f"bob@{REMOTE}", [f"ann@{DOMAIN}"], message)
                return
            except OSError as e:  # the balancer may not have seen yet that nodes are ready
                check(time.monotonic() < deadline, f"the MX host {host} takes no mail: {e}")
                time.sleep(0.2)
