#!/usr/bin/env python3
"""A working day on a local three-node cluster: connected IMAP and JMAP users, deliveries, searches, backups and a failover.

Prints p50 and p99 of each operation in each phase, and the nodes' memory over time. Fails if an acknowledged message is lost, an
operation never succeeds, Raft or the health checks of the shipped HAProxy give up a node that was not killed, or the cluster pages.

Four users in five use IMAP; the others use JMAP, mostly with a TLS handshake for each request. Operations start at random times, at
the RATES below, whether or not earlier ones have ended, and their times include reconnections and retries. A follower writes full backups
in the second third of the run. Then the leader is killed and restarted. The probe and a webhook are on.

Needs maild and mailctl of the release preset, and about 25 GB of disk with the default options."""
import argparse
import asyncio
import contextlib
import functools
import gc
import importlib
import json
import math
import os
import random
import resource
import signal
import sys
import tempfile
import time
from collections import Counter, defaultdict
from typing import Any, Awaitable, Callable, Coroutine, Iterable

sys.dont_write_bytecode = True
clients, failover, haproxy, servers, tables = map(importlib.import_module, ("workday_clients", "failover", "haproxy", "servers", "tables"))
sys.path.append(os.path.join(servers.TOP, "tests", "cluster"))
dns, pager = map(importlib.import_module, ("support.dns", "pager"))

RATES = {"delivery": 12, "open": 10, "flag": 10, "folders": 6, "move": 4, "save": 2, "search": 1, "login": 1}  # per user and hour
PHASES = {"before": 1 / 3, "backup": 2 / 3, "between": 3 / 4, "failover": 5 / 6, "after": 1}  # each ends at this share of the run
DOWN_SHARE = 1 / 30  # of the run
RECONNECT_S = 30  # clients that lose their connection come back within so long
RETRY_S, GIVE_UP_S = 0.25, 120
RECIPIENTS, AT_ONCE = 100, 8  # of the set-up and the final check
MEMORY_SAMPLES, SAMPLES_MIN = 30, 100
LAG = "generator lag"
MB = 1 << 20


def percentile(values: list[float], share: float) -> float:
    return sorted(values)[math.ceil(share * len(values)) - 1]


def own_times() -> tuple[float, float, float]:
    """Seconds: of the clock, that the load generator has run, and that it has waited for a processor."""
    with open("/proc/self/schedstat") as f:
        ran, waited, _ = f.read().split()
    return time.monotonic(), int(ran) / 1e9, int(waited) / 1e9


async def each(items: Iterable[Any], work: Callable[[Any], Awaitable[Any]]) -> None:
    async def worker() -> None:
        for item in remaining:
            await work(item)
    remaining = iter(items)
    await asyncio.gather(*(worker() for _ in range(AT_ONCE)))


class Day:
    def __init__(self, a: argparse.Namespace, cluster: Any, checks: Any, webhook: Any, directory: str) -> None:
        self.a, self.cluster, self.checks, self.webhook, self.directory = a, cluster, checks, webhook, directory
        self.killed: int | None = None  # in this phase
        self.false_alarms: list[str] = []
        self.alarms: dict[str, list[int]] = {}  # by phase: the counts that `report` names
        self.mail, self.balancer = clients.Mail(), clients.Balancer(cluster)
        self.gateway = clients.Gateway(self.balancer)
        self.users = [(clients.JmapUser if i < a.users * a.jmap / 100 else clients.ImapUser)(f"u{i + 1}@{servers.DOMAIN}", self.balancer,
                                                                                             self.wake) for i in range(a.users)]
        self.tasks = asyncio.TaskGroup()
        self.phase, self.began, self.is_over = "set-up", time.monotonic(), False
        self.woken: set[Any] = set()
        self.unannounced: dict[Any, tuple[str, float]] = {}  # by user: the phase and the start of a delivery
        self.ms: defaultdict[tuple[str, str], list[float]] = defaultdict(list)  # by operation and phase
        self.errors: Counter[tuple[str, str]] = Counter()  # by phase and text
        self.given_up: Counter[str] = Counter()
        self.cpu: dict[str, list[float]] = {}  # by phase: seconds, and the shares of a processor that `report` names
        self.memory: list[list[str]] = []
        self.backup_s: list[float] = []

    def say(self, text: str) -> None:
        print(f"{time.monotonic() - self.began:6.0f} s  {text}", file=sys.stderr, flush=True)

    async def timed(self, name: str, attempt: Callable[[], Awaitable[float | None]]) -> bool:
        """Repeats it until it succeeds. It counts in the phase in which it began, until the time that `attempt` returns."""
        phase, began = self.phase, time.monotonic()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(GIVE_UP_S):
                while True:
                    try:
                        ended = await attempt() or time.monotonic()
                        self.ms[name, phase].append(1000 * (ended - began))
                        return True
                    except OSError as e:
                        self.errors[self.phase, str(e)[:100]] += 1
                        await asyncio.sleep(RETRY_S)
        self.given_up[name] += 1
        return False

    async def operate(self, user: Any, name: str, *args: bytes) -> bool:
        async def attempt() -> float:
            async with user.lock:
                try:
                    if name != "login" and not user.is_connected():
                        await user.login()
                    await getattr(user, name)(*args)
                    ended = time.monotonic()
                    await user.rest()
                except BaseException:
                    user.close()
                    raise
            return ended
        return await self.timed(f"{user.protocol} {name}", attempt)

    def wake(self, user: Any) -> None:
        if user.has_news and user in self.unannounced:
            phase, began = self.unannounced.pop(user)
            self.ms[f"{user.protocol} announcement", phase].append(1000 * (time.monotonic() - began))
        if user not in self.woken and not self.is_over:
            self.woken.add(user)
            self.tasks.create_task(self.catch_up(user))

    async def catch_up(self, user: Any) -> None:
        while not self.is_over and (user.has_news or not user.is_connected()):
            if user.is_connected():
                await self.operate(user, "sync")
            else:
                await asyncio.sleep(random.uniform(0, RECONNECT_S))
                if not user.is_connected():
                    await self.operate(user, "login")
                self.unannounced.pop(user, None)  # the login has fetched it
        self.woken.discard(user)

    async def deliver(self, users: list[Any]) -> None:
        number = self.mail.new()
        attempt = functools.partial(self.gateway.deliver, self.mail.text(number), [user.address for user in users])
        if await self.timed("LMTP delivery", attempt):
            for user in users:
                user.acknowledged.append(number)

    async def act(self, user: Any, name: str) -> None:
        if name == "delivery":
            if user.is_connected() and not user.lock.locked():
                self.unannounced.setdefault(user, (self.phase, time.monotonic()))
            await self.deliver([user])
        elif name == "save":
            number = self.mail.new()
            if await self.operate(user, name, self.mail.text(number)):
                user.acknowledged.append(number)
        else:
            await self.operate(user, name)

    async def load(self) -> None:
        """An open loop: operations start at the times of a Poisson process, whether or not earlier ones have ended."""
        dice = random.Random(1)
        due = woke = time.monotonic()
        names, weights = list(RATES), list(RATES.values())
        while not self.is_over:
            self.ms[LAG, self.phase].append(1000 * (time.monotonic() - due))
            self.tasks.create_task(self.act(dice.choice(self.users), dice.choices(names, weights)[0]))
            due += dice.expovariate(sum(weights) * len(self.users) * self.a.pace / 3600)
            if due > woke:  # all that were overdue start at once
                await asyncio.sleep(due - time.monotonic())
                woke = time.monotonic()

    async def memory_note(self) -> None:
        def anonymous(pid: int | None) -> int:
            with contextlib.suppress(OSError), open(f"/proc/{pid}/statm") as f:  # unlike smaps, this does not lock the node's mappings
                _, resident, shared, *_ = map(int, f.read().split())
                return (resident - shared) * resource.getpagesize()
            return 0
        sizes = [sum(map(anonymous, [node["pid"], *servers.children(node["pid"])])) / MB for node in self.cluster.nodes]
        cached = 0
        for node in range(len(sizes)):
            with contextlib.suppress(OSError):  # it may be down
                cached += await asyncio.to_thread(self.cluster.metric, node, "merlion_cache_bytes")
        self.memory.append([f"{(time.monotonic() - self.began) / 60:.1f}", self.phase,
                            *map(tables.number, (sum(u.is_connected() for u in self.users), *sizes, sum(sizes), cached / MB))])

    async def watch_memory(self) -> None:
        for sample in range(MEMORY_SAMPLES):
            await self.until(sample / MEMORY_SAMPLES)
            await self.memory_note()

    async def until(self, share: float) -> None:
        await asyncio.sleep(self.began + share * 60 * self.a.minutes - time.monotonic())

    async def back_up(self) -> None:
        """Full backups follow each other, so that the phase has enough operations for a p99."""
        node = await asyncio.to_thread(self.cluster.follower)
        while not self.backup_s or time.monotonic() < self.began + PHASES["backup"] * 60 * self.a.minutes:
            began = time.monotonic()
            await asyncio.to_thread(self.cluster.ctl, node, "backup", "run", os.path.join(self.directory, "backup"), "--plain",
                                    "--full", "--keep", "1")
            self.backup_s.append(time.monotonic() - began)

    async def fail_over(self) -> None:
        leader = await asyncio.to_thread(self.cluster.leader)
        os.kill(self.cluster.nodes[leader]["pid"], signal.SIGKILL)
        self.killed = leader
        self.balancer.up.remove(leader)
        await asyncio.sleep(DOWN_SHARE * 60 * self.a.minutes)
        await asyncio.to_thread(self.cluster.cluster, "start", str(leader + 1))
        await asyncio.to_thread(failover.wait_well, self.cluster, 600)
        self.balancer.up.append(leader)

    async def run_phase(self, name: str, event: Callable[[], Coroutine[Any, Any, None]] | None) -> None:
        self.phase, before, nodes_before = name, own_times(), dict(zip(self.cluster.pids(), self.cluster.cpu()))
        self.say(name)
        self.killed, elections = None, await asyncio.to_thread(self.elections)
        if event:
            await event()
        await self.until(PHASES[name])
        seconds, *spent = (now - then for now, then in zip(own_times(), before))
        nodes = sum(used - nodes_before.get(pid, 0) for pid, used in zip(self.cluster.pids(), self.cluster.cpu()))
        self.cpu[name] = [seconds, *(100 * s / seconds for s in (*spent, nodes))]
        ejected, pages = self.checks.marked_down() - {self.killed}, self.webhook.pages()
        self.alarms[name] = [len(ejected), len(pages)]
        self.false_alarms += [f"{name}: HAProxy gave up node{node + 1}" for node in ejected] + [f"{name}: paged: {p}" for p in pages]
        if max(now - then for now, then in zip(await asyncio.to_thread(self.elections), elections)) > (self.killed is not None):
            self.false_alarms.append(f"{name}: the leader changed")

    def elections(self) -> list[float]:
        return [self.cluster.metric(node, "merlion_elections_total") for node in range(len(self.cluster.nodes))]

    async def set_up(self) -> None:
        for name, value in ("clients.server", "mail.example"), ("probe.via", "local"), ("probe", "yes"):
            self.cluster.ctl(0, "settings", "set", name, value)
        self.cluster.ctl(0, "settings", "set", "alert.webhooks", "-", text=f"json {self.webhook.url}\n")
        self.cluster.users("u", 1)  # the others get its password hash
        exported = map(json.loads, self.cluster.ctl(0, "export", "--hashes").splitlines())
        password_hash = next(line["hash"] for line in exported if "hash" in line)
        self.cluster.apply({"user": user.address, "hash": password_hash} for user in self.users[1:])
        self.say(f"{len(self.users)} users exist")
        groups = [self.users[i:i + RECIPIENTS] for i in range(0, len(self.users), RECIPIENTS)]
        await each(groups * self.a.stored, self.deliver)
        self.say(f"each has {self.a.stored} messages")
        await each(self.users, lambda user: self.operate(user, "login"))
        self.say("all are connected")
        indexed = -1
        while indexed != (indexed := await asyncio.to_thread(self.cluster.indexed)):
            await asyncio.sleep(2 * servers.INDEXER_PAUSE_S)
        self.say(f"{indexed} messages are indexed")
        gc.freeze()  # or a collection would stop the generator while it visits all users

    async def lost(self, first_compared: int) -> list[str]:
        async def check(user: Any) -> None:
            user.close()
            reader = clients.ImapUser(user.address, self.balancer, self.wake)
            found = await reader.stored(self.mail, first_compared)
            missing.extend(f"workday-{number} of {user.address}" for number in user.acknowledged if number not in found)
        missing: list[str] = []
        await each(self.users, check)
        return missing

    async def run(self) -> list[str]:
        """Returns the acknowledged messages that are lost."""
        async with self.tasks:
            await self.set_up()
            self.checks.marked_down()  # the set-up overloads the machine
            self.webhook.pages()
            first, self.began = self.mail.count + 1, time.monotonic()
            self.tasks.create_task(self.load())
            self.tasks.create_task(self.watch_memory())
            for name in PHASES:
                await self.run_phase(name, {"backup": self.back_up, "failover": self.fail_over}.get(name))
            await self.memory_note()
            self.is_over = True
        self.report()
        failover.wait_well(self.cluster)
        return await self.lost(first)

    def latency_cell(self, name: str, phase: str) -> str:
        ms, lag = self.ms.get((name, phase)), self.ms.get((LAG, phase))
        if not ms:
            return "–"
        is_doubtful = name != LAG and lag and percentile(lag, 0.99) > percentile(ms, 0.99) / 2
        return f"{percentile(ms, 0.5):.1f} / {percentile(ms, 0.99):,.1f}{'*' if is_doubtful else ''} ({len(ms):,})"

    def report(self) -> None:
        out = tables.Tables()
        for name in sorted({name for name, phase in self.ms if phase in PHASES}):
            pair = [self.ms.get((name, phase), []) for phase in ("backup", "before")]
            ratio = tables.ratio(*(percentile(ms, 0.99) if len(ms) >= SAMPLES_MIN else None for ms in pair))
            out.add("Latency in ms: p50 / p99 (operations)", ["Operation", *PHASES, "p99, backup / before"],
                    [name, *(self.latency_cell(name, phase) for phase in PHASES), ratio])
        for phase, figures in self.cpu.items():
            out.add("Processor use, % of one", ["Phase", "Seconds", "Generator", "Generator, waiting for a processor", "Nodes"],
                    [phase, *map(tables.number, figures)])
        for phase, counts in self.alarms.items():
            out.add("False alarms", ["Phase", "Healthy nodes that failed /readyz", "Pages"], [phase, *map(str, counts)])
        for row in self.memory:
            out.add("Anonymous memory in MB",
                    ["Minute", "Phase", "Users", *(n["name"] for n in self.cluster.nodes), "Total", "Of it caches"], row, 2)
        for (phase, text), count in self.errors.items():
            out.add("Failed attempts, which were repeated", ["Phase", "Error", "Count"], [phase, text, str(count)], 2)
        print(out.text())
        print("* The p99 of the generator's lag is more than half of this p99, so the figure may be the generator's own.")
        print(f"{len(self.backup_s)} full backups took {min(self.backup_s):.1f} to {max(self.backup_s):.1f} s each.", flush=True)


async def measure(a: argparse.Namespace, cluster: Any, directory: str) -> None:
    with contextlib.closing(haproxy.health_checks(directory, cluster.nodes)) as checks, contextlib.closing(pager.Pager()) as webhook:
        day = Day(a, cluster, checks, webhook, directory)
        lost = await day.run()
    day.say("checked")
    if lost or day.given_up:
        raise SystemExit(f"bench: {len(lost)} acknowledged messages are lost: {lost[:5]}; operations given up: {dict(day.given_up)}")
    print(f"All {sum(len(user.acknowledged) for user in day.users):,} acknowledged messages are there.", flush=True)
    cluster.ctl(0, "verify")
    print("The replicas are equal.")
    if day.false_alarms:
        raise SystemExit("bench: false alarms: " + "; ".join(day.false_alarms))
    print("There was no false failover, ejection or page.")


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--users", type=int, default=10000, help="default 10000")
    p.add_argument("--minutes", type=float, default=30, help="of the run, without the set-up and the final check (default 30)")
    p.add_argument("--jmap", type=int, default=20, metavar="PERCENT", help="of the users; the others use IMAP (default 20)")
    p.add_argument("--stored", type=int, default=70, help="messages in each INBOX at the start (default 70; from 64 on they are indexed)")
    p.add_argument("--pace", type=float, default=1, help=f"multiplies the {sum(RATES.values())} operations per user and hour (default 1)")
    p.add_argument("--set", action="append", default=[], metavar="SECTION.KEY=VALUE", help="a line of every node's maild.conf")
    p.add_argument("--base-port", type=int, default=27000, help="uses 60 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data and the backup are kept meanwhile")
    a = p.parse_args()
    if min(a.users, a.minutes, a.stored, a.pace) <= 0 or not 0 <= a.jmap <= 100:
        p.error("all numbers must be positive, and --jmap from 0 to 100")
    files, needed = resource.getrlimit(resource.RLIMIT_NOFILE)[1], a.users + a.users * a.jmap // 100 + 1000
    if files < needed:
        p.error(f"{a.users} users need {needed} open files, but the hard limit is {files}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with tempfile.TemporaryDirectory(prefix="merlion-workday-", dir=a.dir) as directory:
        settings = [f"queue.resolvers={dns.Dns().address}", f"queue.ca_file={directory}/merlion/tls/ca.pem", *a.set]
        with contextlib.closing(servers.Merlion(directory, a.base_port, settings)) as cluster:
            asyncio.run(measure(a, cluster, directory))


if __name__ == "__main__":
    main()
