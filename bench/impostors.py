#!/usr/bin/env python3
"""Counts the false alarms of the impostor check: delivers the legitimate mail of the SpamAssassin corpus to a domain whose users have
generated names. It does so twice, the second time without List-Id, because most of that mail came over lists, which are exempt."""
import argparse
import collections
import contextlib
import imaplib
import importlib
import random
import re
import smtplib
import sys
import tempfile
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
servers: Any = importlib.import_module("servers")  # it has no type annotations
corpus: Any = importlib.import_module("corpus")
jmap: Any = importlib.import_module("jmap")

CHINESE = "Tan Lim Lee Ng Ong Wong Goh Chua Chan Koh Teo Ang Yeo Tay Ho Low Toh Sim Chong Chia".split()
SYLLABLES = "Wei Ming Hui Ling Kok Seng Mei Jun Jie Xin Yi Kai Siew Boon Chee Li Wen Hong".split()
MALAY = "Faizal Hafiz Iskandar Azman Rizal Hassan Ismail Yusof Abdullah Rahman Ibrahim Osman".split()
INDIAN = "Rajesh Suresh Kumar Ravi Arun Vijay Ganesh Subramaniam Krishnan Raman Muthu Prakash".split()
GIVEN = ("James John Robert Michael William David Richard Joseph Thomas Charles Christopher Daniel Matthew Anthony Mark Paul Steven Andrew "
         "Kevin Brian Gary Justin Mary Patricia Jennifer Linda Elizabeth Susan Jessica Sarah Karen Grace").split()
WESTERN = ("Smith Johnson Williams Brown Jones Miller Davis Wilson Anderson Taylor Moore Jackson Martin Thompson White Harris Clark Lewis "
           "Robinson Walker Young Allen King Wright Scott Hill Green Adams Baker Nelson Murphy Kelly").split()


def name_make(rng: random.Random) -> str:
    """A third are Western, more than in Singapore, because the corpus is."""
    chinese = f"{rng.choice(CHINESE)} {' '.join(rng.sample(SYLLABLES, 2))}"
    western = f"{rng.choice(GIVEN)} {rng.choice(WESTERN)}"
    return rng.choice([chinese, f"{rng.choice(GIVEN)} {chinese}", western, western,
                       "Muhammad {} bin {}".format(*rng.sample(MALAY, 2)), "{} s/o {}".format(*rng.sample(INDIAN, 2))])


def alarms_count(cluster: Any, user: str, messages: list[bytes]) -> None:
    host, port = jmap.address_of(cluster, "lmtp", 0)
    with smtplib.LMTP(host, port, local_hostname="bench") as lmtp:
        for message in messages:
            lmtp.sendmail("sender@example.org", [user], message)
    with imaplib.IMAP4_SSL(*jmap.address_of(cluster, "imaps", 0)) as imap:
        imap.login(user, servers.PASSWORD)
        jmap.require(int(imap.select()[1][0] or 0) == len(messages), "not all mail has arrived")
        rows = imap.fetch("1:*", "(BODY.PEEK[HEADER.FIELDS (X-Merlion-Impostor From)])")[1]
    headers = (" ".join(row[1].decode("latin-1").split()) for row in rows if isinstance(row, tuple))
    marked = collections.Counter(header for header in headers if "X-Merlion-Impostor" in header)
    print(f"{marked.total()} of {len(messages)} are marked: {100 * marked.total() / len(messages):.2f} %")
    for fields, count in marked.most_common():
        print(f"{count:6} {fields}")


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--real", type=Path, required=True, metavar="DIR", help="where npm has installed the SpamAssassin corpus")
    p.add_argument("--names", type=int, default=300, help="users in the domain (default 300)")
    p.add_argument("--seed", type=int, default=1, help="of their names")
    p.add_argument("--base-port", type=int, default=27200, help="uses 20 ports from here")
    a = p.parse_args()
    rng, ham = random.Random(a.seed), corpus.real(a.real, "*ham*")
    with tempfile.TemporaryDirectory(prefix="merlion-bench-") as directory:
        with contextlib.closing(servers.Merlion(directory, a.base_port, ["store.search_index=no"], nodes=1)) as cluster:
            cluster.users("u", 2)
            cluster.apply({"user": f"n{i}@{servers.DOMAIN}", "name": name_make(rng)} for i in range(a.names))
            alarms_count(cluster, f"u1@{servers.DOMAIN}", ham)
            alarms_count(cluster, f"u2@{servers.DOMAIN}", [re.sub(rb"(?im)^List-Id:", b"X-List:", message) for message in ham])


if __name__ == "__main__":
    main()
