"""Runs test steps side by side, in the order of their dependencies.

There are two kinds of step. A live step runs real daemons against real timeouts and mostly waits; it occupies one or more
slots. While those that run leave the CPUs idle, more are admitted. A batch step only computes, and its result does not depend
on time; it runs at the lowest priority, on whatever CPU time the live steps leave.

Steps keep their files in memory where the machine has room. On a shared disk, one step's writes can stall another's fsync
for seconds, and a node exits when a log write takes that long."""
import contextlib
import ctypes
import dataclasses
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable

BATCH_TIMEOUT_S = 3 * 3600  # includes the time in which live steps leave it no CPU
FAILURE_LINES = 120
SPARE_CPU, SPARE_CPU_WINDOW_S = 0.2, 1.5
MEMORY_FILESYSTEM, MEMORY_NEEDED = "/dev/shm", 8 << 30
SKIPPED_PART = "SKIPPED PART: "
PR_SET_CHILD_SUBREAPER = 36
PRIVATE_NETWORK = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


@dataclasses.dataclass
class Step:
    name: str
    command: str  # for sh
    needs: tuple[str, ...] = ()
    slots: int = 0  # 0: a batch step
    urgent: bool = False  # a batch step that live steps wait for: it runs at normal priority
    network: bool = False  # a live step that needs the machine's network
    disk: bool = False  # its files are on a real disk in any case
    live_timeout_s: int = 900
    reentrant: bool = False  # its repetitions may run side by side
    seed: int = 0  # replaces {seed} in the command
    repetition: int = 1
    outcome: str = ""  # ok, skipped or FAILED, once it has ended
    report: list[str] = dataclasses.field(default_factory=list)  # its line, and one for each skipped part
    process: subprocess.Popen[bytes] | None = None
    started: float = 0
    cpu_s: float = 0

    @property
    def label(self) -> str:
        return self.name if self.repetition == 1 else f"{self.name}.{self.repetition}"

    @property
    def command_line(self) -> str:
        return self.command.replace("{seed}", str(self.seed))


class CpuMeter:
    def __init__(self) -> None:
        self.since, self.ticks = time.monotonic(), self.read()

    @staticmethod
    def read() -> list[int]:
        with open("/proc/stat") as f:
            return [int(word) for word in f.readline().split()[1:9]]

    def is_spare(self) -> bool:
        """True at most once in each window: if the CPUs were idle, or at low priority, for a part of it."""
        if time.monotonic() - self.since < SPARE_CPU_WINDOW_S:
            return False
        before, self.ticks, self.since = self.ticks, self.read(), time.monotonic()
        used = [now - then for now, then in zip(self.ticks, before)]
        return used[1] + used[3] > SPARE_CPU * sum(used)


def lowest_priority() -> None:
    """The kernel shares the CPU between sessions first (autogroup), and daemons have their own."""
    os.nice(19)
    for _ in range(20):  # without privileges the kernel allows one change in 100 ms
        try:
            with open("/proc/self/autogroup", "w") as f:
                f.write("19")
            return
        except BlockingIOError:
            time.sleep(0.1)
        except OSError:
            return


def prepare(step: Step) -> None:
    """In the step's shell. It adopts the daemons that the step starts, so their CPU time counts as its own."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    if not step.slots and not step.urgent:
        lowest_priority()


def memory_directory() -> str | None:
    """A new directory that every user can write to, as /tmp is, or None if it would be too small or not allow programs."""
    with contextlib.suppress(OSError):
        space = os.statvfs(MEMORY_FILESYSTEM)
        if space.f_bavail * space.f_frsize >= MEMORY_NEEDED and not space.f_flag & os.ST_NOEXEC:
            directory = tempfile.mkdtemp(prefix="t", dir=MEMORY_FILESYSTEM)  # short: it will hold Unix sockets
            os.chmod(directory, 0o1777)
            return directory
    return None


class Scheduler:
    def __init__(self, steps: Iterable[Step], logs: str, slots: int, batch_jobs: int, load: int = 0,
                 record: Callable[[Step], None] = lambda step: None) -> None:
        self.steps = {step.label: step for step in steps}
        self.logs, self.slots, self.batch_jobs, self.load, self.record = logs, slots, batch_jobs, load, record
        self.cpu, self.most_slots = CpuMeter(), 2 * slots - 1
        self.loaders: list[subprocess.Popen[bytes]] = []
        self.running: list[Step] = []
        self.failures: list[str] = []
        self.memory = None if "TMPDIR" in os.environ else memory_directory()
        works = subprocess.run([*PRIVATE_NETWORK, "true"], stderr=subprocess.DEVNULL).returncode == 0
        self.isolation = PRIVATE_NETWORK if works else []

    def log_of(self, step: Step) -> str:
        return os.path.join(self.logs, step.label + ".log")

    def start(self, step: Step) -> None:
        prefix = self.isolation if step.slots and not step.network else []
        environment = os.environ | {"TMPDIR": self.memory} if self.memory and not step.disk else None
        with open(self.log_of(step), "w") as log:
            step.process = subprocess.Popen([*prefix, "sh", "-c", f"{step.command_line}; exit $?"], stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, start_new_session=True, env=environment,
                                            preexec_fn=lambda: prepare(step))
        step.started = time.monotonic()
        self.running.append(step)

    def is_ready(self, step: Step) -> bool:
        if step.outcome or step.process:
            return False
        needed = [self.steps[name] for name in step.needs]
        if broken := [other.name for other in needed if other.outcome == "FAILED"]:
            self.conclude(step, "FAILED", [f"FAILED  {step.label:28}         not run: {broken[0]} failed"])
            return False
        return all(other.outcome for other in needed)

    def start_ready(self) -> None:
        """Steps with many slots start first. Others pass one that waits only if they leave its slots free."""
        has_spare_cpu, reserved = self.cpu.is_spare(), 0
        for step in sorted(filter(self.is_ready, self.steps.values()), key=lambda step: -step.slots):
            slots, running = min(step.slots, self.slots), [other.slots for other in self.running]
            if not step.reentrant and any(other.name == step.name for other in self.running):
                continue
            if not slots:
                fits = running.count(0) < self.batch_jobs
            elif reserved:
                narrower = sum(n for n in running if n < reserved)
                fits = slots < reserved and max(sum(running), narrower + reserved) + slots <= self.slots
            elif sum(running) + slots <= self.slots:
                fits = True
            else:
                fits = slots == 1 and has_spare_cpu and max(running) <= 2 and sum(running) < self.most_slots
                has_spare_cpu, reserved = False, 0 if fits else slots
            if fits:
                self.start(step)

    def conclude(self, step: Step, outcome: str, report: list[str]) -> None:
        step.outcome, step.report = outcome, report
        print(*report, sep="\n", flush=True)
        self.record(step)

    def end(self, step: Step, passed: bool) -> None:
        with open(self.log_of(step), errors="replace") as log:
            lines = log.read().splitlines() or [""]
        outcome = "FAILED" if not passed else "skipped" if "SKIPPED" in lines[-1].replace(SKIPPED_PART, "") else "ok"
        detail = lines[-1][:160] if passed else f"(log: {shutil.copy(self.log_of(step), self.log_of(step) + '.failed')})"
        line = f"{outcome:7} {step.label:28} {time.monotonic() - step.started:4.0f} s {step.cpu_s:4.0f} CPU s  {detail}"
        parts = [f"skipped {step.label:28} part: {text.partition(SKIPPED_PART)[2][:160]}" for text in lines if SKIPPED_PART in text]
        if not passed:
            self.failures.append("\n    ".join([line, f"$ {step.command_line}", *(text[:400] for text in lines[-FAILURE_LINES:])]))
        self.running.remove(step)
        self.conclude(step, outcome, [line, *parts])

    def adjust_load(self) -> None:
        """The load would starve batch steps, so it runs only beside live ones. It also ends if this process is killed."""
        wanted = self.load if any(step.slots for step in self.running) else 0
        while len(self.loaders) < wanted:
            self.loaders.append(subprocess.Popen(["sh", "-c", "while kill -0 $PPID 2>/dev/null; do :; done"], start_new_session=True))
        while len(self.loaders) > wanted:
            self.loaders[-1].kill()
            self.loaders.pop().wait()

    def stop(self, step: Step) -> None:
        """SIGTERM first: a scenario then stops its daemons."""
        assert step.process
        for number in signal.SIGTERM, signal.SIGKILL:
            deadline = time.monotonic() + 20
            with contextlib.suppress(ProcessLookupError):
                os.killpg(step.process.pid, number)
                while time.monotonic() < deadline:
                    step.process.poll()
                    os.killpg(step.process.pid, 0)
                    time.sleep(0.1)

    def collect(self) -> None:
        for step in list(self.running):
            assert step.process
            timeout = step.live_timeout_s if step.slots else BATCH_TIMEOUT_S
            pid, status, usage = os.wait4(step.process.pid, os.WNOHANG)
            if pid:
                step.process.returncode = os.waitstatus_to_exitcode(status)
                step.cpu_s = usage.ru_utime + usage.ru_stime
                self.end(step, step.process.returncode == 0)
            elif time.monotonic() - step.started > timeout:
                self.stop(step)
                with open(self.log_of(step), "a") as log:
                    print(f"stopped after {timeout} s", file=log)
                self.end(step, False)

    def run(self, remarks: Callable[[], list[str]] = list) -> bool:
        """Prints a line for each step, then the end of each failed step's log, the remarks and the totals.
        A step that already has an outcome is reported, and does not run."""
        started = time.monotonic()
        for step in self.steps.values():
            for line in step.report:
                print(f"{line}  (earlier run)")
        try:
            while not all(step.outcome for step in self.steps.values()):
                self.start_ready()
                self.adjust_load()
                time.sleep(0.1)
                self.collect()
        finally:
            self.load = 0
            self.adjust_load()
            for step in self.running:
                self.stop(step)
            if self.memory:
                shutil.rmtree(self.memory, ignore_errors=True)
            print(*self.failures, sep="\n", flush=True)
        outcomes = [step.outcome for step in self.steps.values()]
        skipped = outcomes.count("skipped") + sum(len(step.report) - 1 for step in self.steps.values())
        cpu_s = sum(step.cpu_s for step in self.steps.values())
        print(*remarks(), f"Total time: {time.monotonic() - started:.0f} s, {cpu_s:.0f} CPU s", sep="\n")
        print(f"{outcomes.count('ok')} passed, {outcomes.count('FAILED')} failed, {skipped} skipped")
        return "FAILED" not in outcomes
