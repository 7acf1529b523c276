#!/usr/bin/env python3
"""Compares LMTP deliveries to two local three-node clusters in alternating turns: one without a bucket, one with.

  up, down   default settings, under which no mail is old enough to move; the bucket answers, or does not
  moving     storage.after_days = 0: mail moves to the bucket as fast as it arrives

CPU time is that of the busiest node, until its background work has ended; p99 is the median of the turns. Ratios of
single runs differ by up to 0.15. `moving` is the steady state of a cluster that keeps its mail. Needs maild, mailctl and mload
of the release preset, and the S3 server that dev/setup installs. The files are in $TMPDIR: about 10 GB with the default options."""
import argparse
import base64
import contextlib
import glob
import importlib
import itertools
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from typing import Any

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TOP, "tests", "cluster"))
sys.dont_write_bytecode = True
rig, mail, s3 = (importlib.import_module(f"support.{name}") for name in ("cluster", "mail", "s3"))
servers = importlib.import_module("servers")

USERS, SESSIONS, DOMAIN = 32, 16, "example.sg"
TIERING_THREADS = ("tiering", "janitor")  # they write packs, and drop the local copies
QUIET_CPU = 0.05  # of one processor, for all nodes of a cluster
INDEXER_REST_S = 6
MB = 1 << 20
COLUMNS = {"cpu": "CPU us", "delivery": "of it delivery", "tiering": "of it tiering", "p99": "p99 ms", "rate": "messages/s"}
Figures = dict[str, float]
seeds = itertools.count(1)


def cpu_ns(node: Any) -> Counter[str]:
    """By thread name."""
    spent: Counter[str] = Counter()
    for task in glob.glob(f"/proc/{node.pid()}/task/*"):
        with contextlib.suppress(OSError), open(f"{task}/comm") as name, open(f"{task}/schedstat") as times:
            spent[name.read().strip()] += int(times.read().split()[0])
    spent["merlion-parser"] = round(1e9 * servers.processor(servers.children(node.pid())))
    return spent


def settle(cluster: Any, seconds: float) -> None:
    """Until the nodes have been idle for so long."""
    def quiet() -> bool:
        before = sum(cpu_ns(node).total() for node in cluster.nodes)
        time.sleep(seconds)
        return sum(cpu_ns(node).total() for node in cluster.nodes) - before < QUIET_CPU * seconds * 1e9
    rig.wait_for(quiet, 300, "the nodes stay busy", every=0)


def deliver(cluster: Any, size: int, messages: int) -> Any:
    options = {"target": ",".join(f"{node.host}:{node.port['lmtp']}" for node in cluster.nodes), "tls": "none", "sessions": SESSIONS,
               "size": size, "count": max(messages // SESSIONS, 1), "users": SESSIONS, "user": "u", "domain": DOMAIN, "seed": next(seeds)}
    words = [word for name, value in options.items() for word in (f"--{name}", str(value))]
    result = json.loads(subprocess.check_output([os.path.join(cluster.build, "bench", "mload"), "delivery", *words]))
    rig.check(result["refused"] == 0, f"{result['refused']} deliveries were refused")
    return result


def cpu_per_message(cluster: Any, before: list[Counter[str]], messages: int) -> Figures:
    busiest = max((cpu_ns(node) - earlier for node, earlier in zip(cluster.nodes, before)), key=Counter.total)
    cpu, tiering = (ns / 1000 / messages for ns in (busiest.total(), sum(busiest[name] for name in TIERING_THREADS)))
    return {"cpu": cpu, "delivery": cpu - tiering, "tiering": tiering}


def compare(name: str, plain: Any, tiered: Any, args: argparse.Namespace) -> None:
    """The clusters take turns at going first. Both get the same mail, because the cost drifts as the mailboxes grow.
    CPU time is taken over all turns, because a cluster indexes much of its mail during the other's turn."""
    turns: dict[Any, list[Any]] = {plain: [], tiered: []}
    before = {cluster: [cpu_ns(node) for node in cluster.nodes] for cluster in turns}
    for number in range(args.rounds):
        for cluster in (plain, tiered) if number % 2 else (tiered, plain):
            turns[cluster].append(deliver(cluster, args.size, args.messages))
            settle(cluster, 1.1)  # tiering looks for work once a second
    for cluster in turns:
        settle(cluster, INDEXER_REST_S)
    figures = {cluster: cpu_per_message(cluster, before[cluster], sum(t["delivered"] for t in results))
               | {key: statistics.median(t[key] for t in results) for key in ("p99", "rate")} for cluster, results in turns.items()}
    for label, cluster in ("no bucket", plain), (name, tiered):
        print(f"{label:12}" + "".join(f"{figures[cluster][key]:16.1f}" for key in COLUMNS))
    ratios = {key: figures[tiered][key] / figures[plain][key] for key in COLUMNS if key != "tiering"}
    print(f"{'  ratio':12}" + "".join(f"{ratios[key]:16.2f}" if key in ratios else " " * 16 for key in COLUMNS), flush=True)


def drain(cluster: Any) -> None:
    rig.wait_for(lambda: s3.storage_status(cluster.nodes[0])["hot_bytes"] < 32 * MB, 600, "mail does not move to the bucket", every=0.5)
    settle(cluster, INDEXER_REST_S)


def count_requests(cluster: Any, proxy: Any) -> None:
    """A new node reads, because the others can keep local copies of cold mail for a while."""
    puts = [r.size for r in proxy.requests if r.method == "PUT" and "/packs/" in r.path]
    print(f"MB per PUT of a pack: {sum(puts) / MB / len(puts):.1f} ({len(puts)} packs; {proxy.count('PUT') - len(puts)} other PUTs)")
    cluster.machines_add(1)
    cluster.run("join", "4")
    node = cluster.nodes[3]
    cluster.wait_well(300)
    settle(cluster, 2)
    before = proxy.count("GET", "/packs/")
    for user in range(1, SESSIONS + 1):
        with contextlib.closing(mail.Imap(node, f"u{user}@{DOMAIN}")) as imap:
            imap.select("INBOX", "EXAMINE")
            imap.do("FETCH 1 BODY.PEEK[]")
    gets = proxy.count("GET", "/packs/") - before
    rig.check(gets > 0, "the messages were not read from the bucket")
    print(f"GETs per cold 64 KB message: {gets / SESSIONS:.2f} ({SESSIONS} messages)")


def cluster_start(stack: contextlib.ExitStack, directory: str) -> Any:
    os.makedirs(directory)
    stack.callback(rig.Cluster.end, directory)
    cluster = rig.Cluster(directory, rig.free_base(100), "release")
    cluster.add_many_users(USERS, rig.PASSWORD, DOMAIN)
    with contextlib.closing(mail.Smtp(cluster.nodes[0], "lmtp")) as lmtp:
        for user in range(1, SESSIONS + 1):  # for count_requests; without attachments, which the indexer would read into the cache
            text = base64.encodebytes(os.urandom(47 << 10)).replace(b"\n", b"\r\n")
            lmtp.send("sender@example.org", [f"u{user}@{DOMAIN}"], b"Subject: Cold\r\n\r\n" + text)
    deliver(cluster, 64 << 10, SESSIONS * SESSIONS)  # warms up
    settle(cluster, 0.5)
    return cluster


def measure(args: argparse.Namespace) -> None:
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-tiering-"))
        server = stack.enter_context(contextlib.closing(s3.server(os.path.join(directory, "s3"))))
        server.start()
        bucket = server.bucket("mail")
        plain, tiered = (cluster_start(stack, os.path.join(directory, name)) for name in ("plain", "tiered"))
        s3.storage_set(tiered.nodes[0], bucket)
        tiered.nodes[0].ctl("settings", "set", "storage.scrub_days", "0")
        print(f"# {SESSIONS} sessions, {args.rounds} rounds of {args.messages} messages of {args.size} bytes; CPU time per message")
        print(" " * 12 + "".join(f"{title:>16}" for title in COLUMNS.values()))
        if not args.moving:
            compare("up", plain, tiered, args)
            with bucket.proxy.fault("down"):
                compare("down", plain, tiered, args)
        tiered.nodes[0].ctl("settings", "set", "storage.after_days", "0")
        drain(tiered)
        compare("moving", plain, tiered, args)
        drain(tiered)
        count_requests(tiered, bucket.proxy)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, help="turns of each cluster in each comparison (default 5)")
    parser.add_argument("--messages", type=int, default=4000, help="in a turn (default 4000)")
    parser.add_argument("--size", type=int, default=24 << 10, help="of a message in bytes (default 24576)")
    parser.add_argument("--moving", action="store_true", help="only that comparison")
    try:
        measure(parser.parse_args())
    except (rig.Failure, rig.Skipped) as e:
        print(f"bench/tiering.py: {e}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
