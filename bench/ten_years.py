#!/usr/bin/env python3
"""Measures one account with ten years of office mail on one node, beside another build. search.py measures its searches.

CPU time includes the node's parser processes. Bytes written are those of the disk that has --dir, which nothing else may use meanwhile.
The bucket is a mock in memory. Needs root, maild and mailctl of the release preset, and 8 GB of disk for 100,000 messages.
A quarter of the disk must stay free, or the node moves new mail to the bucket too."""
import argparse
import base64
import contextlib
import ctypes
import http.server
import importlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Iterator

TOP = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(TOP / "tests/cluster"))
sys.dont_write_bytecode = True
rig, mail, jmap, dns, s3_memory = (importlib.import_module(f"support.{name}") for name in ("cluster", "mail", "jmap", "dns", "s3_memory"))
servers, office, background = map(importlib.import_module, ("servers", "office_mail", "background"))

USER, OTHERS, DELIVERIES, COLD_FETCHES, BUCKET_DELAY_S = "user1@example.sg", 20, 4000, 200, 0.03
LISTED = ["threadId", "mailboxIds", "keywords", "from", "to", "subject", "receivedAt", "preview", "hasAttachment"]
NOT_METADATA = ("bodies", "raft", "trace")
CPU, ELAPSED, READ, WRITTEN, GETS = "CPU ms", "ms", "MB read", "MB written", "bucket reads"
PROCESS_WRITTEN, BUCKET_READ = "MB written by the process", "MB from the bucket"
QUIET_S, QUIET_CPU, CHECKPOINT_S, WAIT_S = 7, 0.02, 2.2, 3600
SMALL_ACCOUNT, RECIPIENTS, UNUSED_HASH = 3, 100, "{SHA512-CRYPT}$6$salt$" + "." * 86
RARE_ROW = "Rare word in all folders, evicted"
# The node starts and joins as with a large store. The scrub that follows a start would count as the cost of later parts.
AS_LARGE_STORE = ("store.start_check_mb=1", "store.snapshot_threshold=256", "store.snapshot_trailing=256", "store.scrub_interval_s=0")
Rows = dict[str, float]


class Bucket(s3_memory.KeepAliveHandler):  # type: ignore[name-defined,misc]
    delay_s, ranged_reads, bytes_read = 0.0, 0, 0

    def answer(self, status: int, body: bytes = b"", **headers: object) -> None:
        Bucket.bytes_read += len(body)
        super().answer(status, body, **headers)

    def do_GET(self) -> None:
        if "Range" in self.headers:
            Bucket.ranged_reads += 1
            time.sleep(Bucket.delay_s)
        super().do_GET()


class Cluster(rig.Cluster):  # type: ignore[name-defined,misc]
    """Its preset is the absolute path of a build directory."""

    def run(self, verb: str, *words: str) -> None:
        super().run(verb, *(f"--build={self.build}" if word == f"--{self.build}" else word for word in words))


def evict(directory: Path, pid: int = 0) -> None:
    """Takes the files out of the page cache, also those that the process has mapped."""
    process_madvise, pageout, step = 440, 21, 1 << 28
    os.sync()
    if pid:
        handle, maps = os.pidfd_open(pid), Path(f"/proc/{pid}/maps").read_text()
        for start, end, path in re.findall(rf"^(\w+)-(\w+) .* ({re.escape(str(directory))}\S+)$", maps, re.M):
            size = min(os.path.getsize(path), int(end, 16) - int(start, 16))
            for at in range(0, size, step):
                span = (ctypes.c_size_t * 2)(int(start, 16) + at, min(step, size - at))
                rig.check(ctypes.CDLL(None).syscall(process_madvise, handle, span, ctypes.c_size_t(1), pageout, 0) >= 0, "run it as root")
        os.close(handle)
    for name in directory.rglob("*"):
        with contextlib.suppress(OSError), name.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def disk_use(path: Path) -> int:
    return int(subprocess.run(["du", "-sB1", path], capture_output=True).stdout.split()[0])


def counters(pid: int | None, directory: Path) -> Rows:
    device = directory.stat().st_dev
    sectors = int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6])
    now = {CPU: 0.0, READ: 0.0, ELAPSED: time.monotonic() * 1000, WRITTEN: sectors * 512 / 1e6, GETS: Bucket.ranged_reads,
           BUCKET_READ: Bucket.bytes_read / 1e6}
    if pid:
        reaped = sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15])) / os.sysconf("SC_CLK_TCK")
        now[CPU] = (servers.process_cpu(pid) + servers.processor(servers.children(pid)) + reaped) * 1000
        io = Path(f"/proc/{pid}/io").read_text().split()
        now[READ], now[PROCESS_WRITTEN] = int(io[9]) / 1e6, int(io[11]) / 1e6
    return now


class Trial:
    """One build at one size. Every part needs only `load` before it."""

    def __init__(self, stack: contextlib.ExitStack, directory: Path, build: Path, total: int, is_large: bool = False) -> None:
        self.stack, self.dir, self.total = stack, directory, total
        self.rows: Rows = {}
        self.answers: dict[str, Any] = {}  # must be the same in all builds
        resolver = dns.Dns()
        stack.callback(resolver.end)
        stack.callback(rig.Cluster.end, str(directory / "cluster"))
        settings = [f"queue.resolvers={resolver.address}", *(AS_LARGE_STORE if is_large else ())]
        self.cluster = Cluster(str(directory / "cluster"), rig.free_base(100), str(build), nodes=1, settings=settings)
        self.cluster.add_users(2)
        self.cluster.machines_add(1)
        self.node, self.spare = self.cluster.nodes
        self.data = directory / "cluster/node1/data"

    def note(self, name: str, value: float) -> None:
        self.rows[name] = value
        print(f"# {name}: {value:.3f}", file=sys.stderr, flush=True)

    @contextlib.contextmanager
    def measure(self, name: str, *units: str, per: int = 1, node: Any = None) -> Iterator[None]:
        os.sync()
        before = counters((node or self.node).pid(), self.dir)
        yield
        if WRITTEN in units:
            time.sleep(CHECKPOINT_S)
            os.sync()
        after = counters((node or self.node).pid(), self.dir)
        for unit in units:
            self.note(f"{name}, {unit}", (after[unit] - before[unit]) / per)

    def settle(self, node: Any = None) -> None:
        """Until the node has been idle for longer than its indexer rests."""
        def quiet() -> bool:
            spent.append(counters((node or self.node).pid(), self.dir)[CPU])
            return len(spent) > QUIET_S and spent[-1] - spent[-1 - QUIET_S] < QUIET_CPU * QUIET_S * 1000
        spent: list[float] = []
        rig.wait_for(quiet, WAIT_S, "the node stays busy", every=1)

    def warm(self) -> None:
        """Earlier parts, and some hypervisors, evict the metadata."""
        subprocess.run(["cat", self.data / "state/data.mdb"], stdout=subprocess.DEVNULL, check=True)

    def program(self, name: str, *words: object) -> None:
        """Without the time limit of the tests."""
        done = subprocess.run([f"{self.cluster.build}/{name}", *map(str, words)], capture_output=True, text=True)
        rig.check(done.returncode == 0, f"{name} {words}: {done.stdout[-500:]}{done.stderr[-500:]}")

    def imap(self) -> Any:
        session = mail.Imap(self.node, USER, timeout=WAIT_S)
        session.select("INBOX")
        return session

    def page(self, client: Any, word: str) -> list[str]:
        """Webmail's request for the first page of a search. Returns the dates."""
        ids, condition = jmap.ref(0, "Email/query", "/ids"), {"text": word}
        results = client.calls(("Email/query", {"filter": condition, "limit": 40}), ("Email/get", {"#ids": ids, "properties": LISTED}),
                               ("SearchSnippet/get", {"filter": condition, "#emailIds": ids}))
        return sorted(email["receivedAt"] for email in results[1]["list"])

    def client(self) -> Any:
        client = jmap.Jmap(self.node, USER)
        mail.until(lambda: client.call("Mailbox/query", filter={"role": "inbox"}), WAIT_S, errors=(jmap.MethodError,))
        return client

    def load(self, mbox: Path) -> None:
        with self.measure("Import and indexing, a message", CPU, per=self.total):
            self.program("mailctl", "--socket", self.node.admin, "import", mbox, "--user", USER)
            self.settle()
        self.imap().close()  # the password is hashed once
        self.warm()
        with self.measure("First JMAP request", CPU, WRITTEN):
            self.client()
        self.settle()

    def part_search(self) -> None:
        session = self.imap()
        evict(self.data, self.node.pid())
        with self.measure(RARE_ROW, CPU, READ):
            found = session.do(f"ESEARCH IN (personal) RETURN (COUNT) TEXT {office.RARE}")
        self.answers[RARE_ROW] = sum(map(int, re.findall(r"COUNT (\d+)", str(found))))

    def part_backup(self) -> None:
        backup, spare = self.dir / "backup", self.dir / "cluster/node2"
        backup.mkdir()
        evict(self.data, self.node.pid())
        with self.measure("First backup, evicted", CPU, ELAPSED):
            self.program("mailctl", "--socket", self.node.admin, "backup", "run", backup, "--plain")
        self.imap().do(f"STORE {','.join(map(str, range(1, self.total // 2, self.total // 200)))} +FLAGS.SILENT (changed)")
        with self.measure("Backup after 100 flag changes", CPU, WRITTEN):
            self.program("mailctl", "--socket", self.node.admin, "backup", "run", backup, "--plain")
        evict(backup)
        with self.measure("Restore, evicted", ELAPSED):
            self.program("maild", "restore", "--config", spare / "maild.conf", backup)
        shutil.rmtree(backup)
        shutil.rmtree(spare / "data")
        (spare / "data").mkdir(mode=0o700)

    def part_restart(self) -> None:
        self.node.kill()
        evict(self.data)
        with self.measure("Start after SIGKILL, evicted", ELAPSED):
            self.node.start()
            rig.wait_for(self.node.ready, WAIT_S, "the node does not start", every=0.02)
        self.settle()

    def bucket_fill(self) -> None:
        """A node drops only full segments, so another user's mail fills the last one."""
        def segments() -> set[Path]:
            return {path for path in (self.data / "bodies").rglob("*") if path.is_file() and path.stat().st_size > 4096}
        server: Any = self.stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Bucket))
        server.objects, server.handle_error = {}, lambda *_: None
        server.socket.listen(256)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.stack.callback(server.shutdown)
        old, lmtp, more = segments(), mail.Smtp(self.node, "lmtp"), 12
        while more := more - bool(segments() - old):
            text = base64.encodebytes(os.urandom(2 << 20)).replace(b"\n", b"\r\n")
            lmtp.send("a@mail.example", [self.cluster.users[1]], b"Content-Type: image/png\r\n\r\n" + text)
        self.node.ctl("storage", "set", "--endpoint", f"http://127.0.0.1:{server.server_port}", "--region", "test", "--bucket", "mail",
                      "--access-key", "test", text="a-secret-for-the-mock\n")
        for setting in "storage.scrub_days", "storage.after_days":
            self.node.ctl("settings", "set", setting, "0", "--yes")
        rig.wait_for(lambda: not any(path.exists() for path in old), WAIT_S, "mail does not move to the bucket", every=0.5)
        self.settle()
        self.node.ctl("settings", "set", "storage.after_days", "30", "--yes")

    def sizes(self) -> Rows:
        """Bytes a message, by directory."""
        return {path.name: disk_use(path) / self.total for path in sorted(self.data.iterdir()) if path.name not in NOT_METADATA}

    def sizes_note(self) -> None:
        self.note("Bytes a message with a bucket, before the node is at rest", sum(self.sizes().values()))
        background.rest_wait(self.cluster.dir)
        rig.check(self.node.metric("merlion_texts_backlog") == 0, "the index is incomplete")
        sizes = self.sizes()
        self.note("Bytes a message with a bucket", sum(sizes.values()))
        for name, size in sizes.items():
            if (self.data / name).is_dir():
                self.note(f"Of which `{name}`", size)

    def contents(self) -> dict[str, Any]:
        """A sample of the mail, and the results of searches. The node checks the rest."""
        self.program("mailctl", "--socket", self.node.admin, "verify")
        session, client = self.imap(), self.client()
        sample = ",".join(map(str, range(1, self.total // 2, max(1, self.total // 2 // COLD_FETCHES))))
        found = {"FETCH": session.do(f"FETCH {sample} (UID INTERNALDATE ENVELOPE BODYSTRUCTURE BODY.PEEK[])")}
        for word in office.RARE, office.SHORT, office.COMMON, "visa":
            results = session.do(f"ESEARCH IN (personal) RETURN (ALL) BODY {word}")
            found[f"IMAP {word}"] = sorted(re.sub(rb'TAG "\w+"', b"", result[0]) for result in results)
            found[f"JMAP {word}"] = self.page(client, word)
        rig.check(found[f"IMAP {office.COMMON}"] and found[f"JMAP {office.COMMON}"], "a common word is not found")
        return found

    def upgrade(self, build: Path) -> dict[str, Rows]:
        """Moves the mail to the bucket, and returns the sizes before and after an upgrade to the build."""
        self.bucket_fill()
        self.sizes_note()
        old, self.rows, before = self.rows, {}, self.contents()
        with self.measure("Upgrade, until at rest", ELAPSED):
            background.upgrade(self.cluster.dir, str(build))
            self.cluster.build = str(build)
            self.client()
            self.sizes_note()
        self.rows[f"Upgrade, until at rest, {ELAPSED}"] -= background.REST_S * 1000
        differing = [name for name, answer in self.contents().items() if answer != before[name]]
        rig.check(not differing, f"the upgrade has changed the results of {differing}")
        return {"Before the upgrade": old, "Upgraded": self.rows}

    def part_bucket(self) -> None:
        self.bucket_fill()
        self.sizes_note()
        session = self.imap()
        Bucket.delay_s = BUCKET_DELAY_S
        with self.measure(f"FETCH of {COLD_FETCHES} cold messages at 30 ms a request", ELAPSED, GETS):
            session.do(f"FETCH 101:{100 + COLD_FETCHES} BODY.PEEK[]")
        Bucket.delay_s = 0
        for word in "visa", office.SHORT:
            with self.measure(f"Webmail's first page of cold mail, {word}", GETS), contextlib.suppress(TimeoutError, jmap.MethodError):
                self.answers[f"cold {word}"] = self.page(self.client(), word)
            if f"cold {word}" not in self.answers:
                print(f"{self.cluster.build}: the search for {word} did not finish, so its bucket reads are a lower bound", flush=True)
                self.node.kill()
                self.node.start()
                rig.wait_for(self.node.ready, WAIT_S, "the node does not start")

    def part_join(self) -> None:
        with self.measure("A new node, until it is idle", CPU, ELAPSED, GETS, node=self.spare):
            self.cluster.run("join", "2")
            self.cluster.wait_well(WAIT_S)
            self.settle(self.spare)
        self.rows[f"A new node, until it is idle, {ELAPSED}"] -= QUIET_S * 1000
        self.node.ctl("node", "remove", self.spare.name, "--yes", "--force", "--wait")
        rig.wait_for(lambda: "member=2 what=removed" in self.node.log_text(), 60, "the second node still votes")
        with contextlib.suppress(rig.Failure):  # it may have stopped by itself
            self.spare.kill()

    def part_bulk(self) -> None:
        session = self.imap()
        session.do("CREATE Old")
        for name, commands in {"Mark as read": [r"STORE 1:* +FLAGS.SILENT (\Seen)"], "Move": ["MOVE 1:* Old"],
                               "Delete": ["SELECT Old", r"STORE 1:* +FLAGS.SILENT (\Deleted)", "EXPUNGE"]}.items():
            self.warm()
            with self.measure(f"{name} half of the mail, until idle", CPU):
                with self.measure(f"{name} half of the mail", CPU, WRITTEN):
                    for command in commands:
                        session.do(command)
                self.settle()

    def part_delivery(self) -> None:
        writer, lmtp = office.Office(USER), mail.Smtp(self.node, "lmtp")
        self.cluster.add_many_users(OTHERS, rig.PASSWORD, "staff.example")
        for name, users in {"that account": [USER], f"{OTHERS} accounts": [f"u{i + 1}@staff.example" for i in range(OTHERS)]}.items():
            messages = [writer.message()[0].replace(b"\n", b"\r\n") for _ in range(DELIVERIES)]
            self.warm()
            with self.measure(f"A delivery to {name}, with indexing", CPU, per=DELIVERIES):
                for number, message in enumerate(messages):
                    lmtp.send("a@mail.example", [users[number % len(users)]], message)
                self.settle()

    def part_accounts(self) -> None:
        """As many small accounts as the large one has messages."""
        def usage() -> Rows:
            self.settle()
            process = Path(f"/proc/{self.node.pid()}")
            return {"bytes of memory": 1024 * int((process / "status").read_text().partition("RssAnon:")[2].split()[0]),
                    "open files": len(os.listdir(process / "fd")), "index files": len(list((self.data / "texts").rglob("*"))),
                    "bytes of index": disk_use(self.data / "texts")}
        users, writer, before = [f"small{i}@example.sg" for i in range(self.total)], office.Office(USER), usage()
        (self.dir / "users").write_text("".join(json.dumps({"user": user, "hash": UNUSED_HASH}) + "\n" for user in users))
        self.program("mailctl", "--socket", self.node.admin, "apply", "--yes", self.dir / "users")
        lmtp = mail.Smtp(self.node, "lmtp")
        for first in [*range(0, self.total, RECIPIENTS)] * SMALL_ACCOUNT:
            lmtp.send("a@mail.example", users[first:first + RECIPIENTS], writer.message()[0].replace(b"\n", b"\r\n"))
        for name, value in usage().items():
            self.note(f"An account of {SMALL_ACCOUNT} messages, {name}", (value - before[name]) / self.total)


def cell(value: float | None) -> str:
    return "" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def table_print(total: int, trials: list[Any], **others: Rows) -> None:
    columns = {"Merlion": trials[0].rows} if trials else {}
    if trials[1:]:
        old = trials[1].rows
        columns |= {"Baseline": old, "Ratio": {name: value / old[name] for name, value in trials[0].rows.items() if old.get(name)}}
    columns |= others
    print(f"\n| {total:,} messages | {' | '.join(columns)} |\n| --- |" + " ---: |" * len(columns))
    for name in dict.fromkeys(name for rows in columns.values() for name in rows):
        print(f"| {name} | " + " | ".join(cell(rows.get(name)) for rows in columns.values()) + " |", flush=True)


def compare(directory: Path, total: int, builds: list[Path], parts: list[str], upgrade_from: Path | None) -> None:
    trials, upgraded = [], {}
    for _ in office.Office(USER).write(directory / "mbox", total):
        pass
    if upgrade_from:
        with contextlib.ExitStack() as stack:
            trial = Trial(stack, Path(stack.enter_context(tempfile.TemporaryDirectory(dir=directory))), upgrade_from.resolve(), total)
            trial.load(directory / "mbox")
            upgraded = trial.upgrade(builds[0].resolve())
    for build in builds if parts or not upgrade_from else ():
        with contextlib.ExitStack() as stack:
            home = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=directory)))
            trial = Trial(stack, home, build.resolve(), total, is_large="restart" in parts or "join" in parts)
            trial.load(directory / "mbox")
            for part in parts:
                getattr(trial, f"part_{part}")()
            trials.append(trial)
    table_print(total, trials, **upgraded)
    differing = [name for trial in trials[:1] for name, answer in trial.answers.items() if answer != trials[-1].answers.get(name, answer)]
    rig.check(not differing, f"the builds find different mail: {differing}")


def main() -> None:
    parts = [name.removeprefix("part_") for name in vars(Trial) if name.startswith("part_")]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sizes", nargs="*", type=int, default=[10000, 100000], help="messages, at least 1000 (default: %(default)s)")
    parser.add_argument("--build", type=Path, default=TOP / "build/release", help="the directory with maild and mailctl")
    parser.add_argument("--baseline", type=Path, help="that of the release to compare with")
    parser.add_argument("--upgrade-from", type=Path, metavar="DIR", help="also the disk use of a node that gets its mail with this "
                        "release and is then upgraded; with an empty --parts, nothing else")
    parser.add_argument("--parts", nargs="*", choices=parts, default=parts, help="default: all")
    parser.add_argument("--dir", default="/var/tmp", help="where the data is kept meanwhile (default: %(default)s)")
    args = parser.parse_args()
    for total in args.sizes:
        with tempfile.TemporaryDirectory(prefix="ten-years.", dir=args.dir) as directory:
            builds = [build for build in (args.build, args.baseline) if build]
            compare(Path(directory), total, builds, [part for part in parts if part in args.parts], args.upgrade_from)


if __name__ == "__main__":
    main()
