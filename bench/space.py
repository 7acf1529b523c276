"""The `space` part of bench/run: the disk space that the same messages take on one Merlion node and in Dovecot with zstd."""
import collections
import contextlib
import hashlib
import imaplib
import importlib
import os
import smtplib
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable

import background
import corpus
from tables import number, ratio

servers: Any = importlib.import_module("servers")  # it has no type annotations

MESSAGES, USERS, SAMPLES = 3000, 10, 10
ZSTD = "mail_plugins = zlib\nplugin {\n  zlib_save = zstd\n}\n"
DIRECTORIES = {"bodies": "bodies", "texts": "index", "raft": "logs", "trace": "logs"}  # all others are metadata
ROWS = {"bodies": "Message bodies", "metadata": "Metadata", "index": "Full-text index", "total": "Total",
        "logs": "Not in the total: Raft log and trace records"}
SEARCHES = ["TEXT mail", "TEXT zimbabwe", "TEXT Tan", 'BODY "click here"', "BODY tion", "TEXT fork@xent.com", "SUBJECT the"]
Sizes = dict[str, float]  # MB by kind of data


def allocated(directory: str, wanted: Callable[[str], bool] = lambda name: True) -> float:
    """MB of disk blocks of the files below a directory whose name is wanted. Blocks that are reserved past the end of a file do not
    count: later mail fills them."""
    total = 0
    for parent, _, names in os.walk(directory):
        for name in filter(wanted, names):
            with contextlib.suppress(FileNotFoundError):  # the server is running
                s = os.lstat(os.path.join(parent, name))
                total += min(s.st_blocks * 512, s.st_size + -s.st_size % s.st_blksize)
    return total / 1e6


def address(user: int) -> str:
    return f"u{user + 1}@{servers.DOMAIN}"


def login(server: Any, user: int) -> imaplib.IMAP4:
    host, port = server.target("imaps", [0]).split(":")
    imap = imaplib.IMAP4_SSL(host, int(port))
    imap.login(address(user), servers.PASSWORD)
    return imap


def deliver(server: Any, user: int, messages: list[bytes]) -> None:
    host, port = server.target("lmtp", [0]).split(":")
    with smtplib.LMTP(host, int(port), "bench.example", timeout=120) as client:
        for message in messages:
            client.sendmail("sender@example.org", [address(user)], message)
    with login(server, user) as imap:
        if imap.select("INBOX", readonly=True)[1] != [b"%d" % len(messages)]:
            raise SystemExit(f"bench: {server.name}: {address(user)} does not have {len(messages)} messages")
        for position in range(0, len(messages), len(messages) // SAMPLES):
            row = imap.fetch(str(position + 1), "BODY.PEEK[]")[1][0]
            body = messages[position].partition(b"\r\n\r\n")[2]  # a server may replace Return-Path
            if not (isinstance(row, tuple) and row[1].endswith(body)):
                raise SystemExit(f"bench: {server.name}: message {position + 1} of {address(user)} differs from what was sent")


def answers(server: Any, user: int) -> dict[str, object]:
    """A digest of all the user's mail, and the results of the searches."""
    with login(server, user) as imap:
        imap.select("INBOX", readonly=True)
        digest = hashlib.sha256(repr(imap.fetch("1:*", "(UID INTERNALDATE BODY.PEEK[])")).encode()).digest()
        return {"FETCH": digest, **{search: imap.uid("SEARCH", search) for search in SEARCHES}}


def node_sizes(cluster: Any, when: str) -> Sizes:
    found = {entry.name: allocated(entry.path) for entry in os.scandir(cluster.nodes[0]["data"]) if entry.is_dir()}
    sizes: Sizes = collections.defaultdict(float)
    for name, size in found.items():
        sizes[DIRECTORIES.get(name, "metadata")] += size
    sizes["total"] = sum(sizes.values()) - sizes["logs"]
    print(f"#   {when}: {sizes['total']:.1f} MB;", ", ".join(f"{name} {size:.1f}" for name, size in sorted(found.items())), flush=True)
    return sizes


def merlion_sizes(cluster: Any, label: str) -> Sizes:
    node_sizes(cluster, f"{label}, before waiting")
    background.rest_wait(cluster.dir)
    background.rig.check(cluster.metric(0, "merlion_texts_backlog") == 0, "the index is incomplete")
    return node_sizes(cluster, f"{label}, at rest")


def upgraded_sizes(cluster: Any) -> Sizes:
    before = [answers(cluster, user) for user in range(USERS)]
    background.upgrade(cluster.dir, servers.BUILD)
    cluster.build = servers.BUILD
    cluster.read_endpoints()
    sizes = merlion_sizes(cluster, "upgraded")
    cluster.ctl(0, "verify")
    differing = {name for user, old in enumerate(before) for name, new in answers(cluster, user).items() if new != old[name]}
    background.rig.check(not differing, f"the upgrade has changed the results of {differing}")
    return sizes


def dovecot_sizes(server: Any) -> Sizes:
    mail, sizes = os.path.join(server.dir, "mail"), {}
    if isinstance(server, servers.IndexedDovecot):
        server.wait_indexed()
        print(f"#   {server.name}: {server.indexed()} are indexed; {allocated(mail):.1f} MB before optimizing")
        server.optimize()
        sizes["index"] = sum(map(allocated, server.databases()))
    sizes["bodies"] = allocated(mail, lambda name: name.startswith("u."))
    return {**sizes, "metadata": allocated(mail) - sum(sizes.values()), "total": allocated(mail)}


def measure(bench: Any, messages: list[bytes]) -> dict[str, Sizes]:
    """By the name of the server, and "upgraded" for the baseline after its upgrade. The servers are new, and hold nothing else."""
    sizes, old = {}, [bench.a.upgrade_from] if bench.a.upgrade_from else []
    with bench.new_servers(dovecot_settings=ZSTD, baselines=old, with_fts=True), ThreadPoolExecutor(USERS) as pool:
        for server in bench.both:
            list(pool.map(lambda user: deliver(server, user, messages[user::USERS]), range(USERS)))
            if isinstance(server, servers.Dovecot):
                sizes[server.name] = dovecot_sizes(server)
                continue
            server.count("u", [len(messages) // USERS] * USERS)
            server.finish_background_work(time.monotonic())
            print(f"#   {server.indexed()} are indexed; fewer than {servers.INDEX_LEAST} of each user may wait for their batch")
            sizes[server.name] = merlion_sizes(server, server.name)
        if old:
            sizes["upgraded"] = upgraded_sizes(bench.both[-1])
    return sizes


def run(bench: Any, report: Callable[..., None]) -> None:
    """bench and report are those of bench/run."""
    count = USERS * servers.INDEX_LEAST if bench.a.quick else None
    generated = [corpus.message(number, address(number % USERS)) for number in range(count or MESSAGES) if bench.a.size != ["real"]]
    for kind, messages in ("generated", generated), ("real", bench.real[:count]):
        if not messages:
            continue
        title = f"{len(messages):,} {kind} messages of {sum(map(len, messages)) / 1e6:.1f} MB"
        print(f"# space: {title} for {USERS} users; allocated disk blocks; one round")
        sizes = measure(bench, messages)
        upgrade = {"baseline": "Before the upgrade", "upgraded": "Upgraded"} if "upgraded" in sizes else {}
        columns = {"merlion": "One Merlion node", **upgrade, "dovecot": "Dovecot with zstd", "dovecot_fts": "With zstd and an index"}
        for name, label in ROWS.items():
            row = {column: sizes.get(column, {}).get(name) for column in columns}
            report(f"space_{kind}_{name}", row["merlion"], row["dovecot"], better="less", unit="MB")
            bench.tables.add(f"Disk use: {title}", ["Allocated blocks, MB", *columns.values(), "Ratio", "Ratio with an index"],
                             [label, *(number(size, 1) for size in row.values()),
                              *(ratio(row[peer], row["merlion"]) for peer in ("dovecot", "dovecot_fts"))])
