"""The steps of dev/test. A step is listed after those that it needs."""
import dataclasses
import fnmatch
import os
import subprocess

from scheduler import Step

CORES = len(os.sched_getaffinity(0))
SLOTS = 2 * CORES  # an ordinary scenario uses about half a core
RELEASE, ASAN, TSAN = ("build",), ("build-asan",), ("build-tsan",)
SANITIZERS = "ASAN_OPTIONS=detect_leaks=1:abort_on_error=1 UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1"

FAST = ["layers", "format", "links", "backup-override", "man-config", "suite", "lint-changed", "reference", "interface", "unit"]
# SMTP, submission, LMTP, IMAP, POP3, ManageSieve, HTTP, outbound SMTP, and a failover.
CORE = ["sim", *(f"cluster-{name}" for name in ("clients", "read-your-writes", "managesieve", "http-api", "queue-exchange", "kill-leader"))]

# --all leaves these to --long, to fit its time. They also run by name, and most of them when their paths change.
LEFT_TO_LONG = ["*-mutants", "jepsen-like", "unit-asan-slow", "cluster-object-storage", "cluster-lists",
                "cluster-queue-large", "cluster-roundcube*", "cluster-sogo", "cluster-thunderbird*", "cluster-imapflow", "cluster-imapsync",
                "cluster-directory-ad", "cluster-balancer-setups", "cluster-quorum-loss-clients",
                *(f"asan-{name}" for name in ("alert-channels", "dav-scheduling", "jmap-core", "kill-leader")),
                *(f"cluster-console-{name}" for name in ("migration", "operations", "uptime")),
                *(f"cluster-webmail-{name}" for name in ("calendar", "contacts", "firefox", "format", "invitations", "large", "organize",
                                                         "settings", "webkit"))]
# The unit tests that take longest with the sanitizers. The step `unit` runs them too.
SLOW_UNITS = ("monitoring|hardened|openspf|recurrences|sieve-differential|test_(alerts|backup_(bucket|chain)|bulk_(get|state)|"
              "core_(contact|decisions|duplicate|lost|members|restart)|directory_sync|fts|fts_property|imap_index|known|left_behind|"
              "mime_outbound|mirror_clients|sieve_limits|store_flips|store_mirror|store_mirror_model|store_removal|texts|transfer|uptime)")

ASAN_SCENARIOS = ["clients", "bad-input", "kill-leader", "queue-exchange", "http-api", "jmap-core", "jmap-model", "alert-channels",
                  "dav-basics", "dav-scheduling", "pair-proxy", "domain-move-parts"]
TSAN_SCENARIOS = ["clients", "kill-leader", "queue-exchange", "http-api", "api-streams", "sieve-delivery", "cold-mail",
                  "jmap-model"]
# These keep the CPUs busy, or compare latencies, so no two of them run together. Other scenarios take one slot.
HEAVY_SCENARIOS = ["neighbours", "fair", "unfinished", "attachments", "reconnect", "queue-large", "lists", "attack", "object-storage",
                   "one-bad-node", "ways-in", "balancer-setups"]
# At full size these do too, or they write too much for the memory file system. They run alone, on the disk.
LARGE_SCENARIOS = [*HEAVY_SCENARIOS, "backup", "catch-up", "outage", "queue-chaos", "still-healthy", "transfer", "webmail-large"]
JEPSEN_SHORT = {
    "two-sites": "--layout 2+1 --rounds 1 --fault zone-bodies-cut,zone-log-lag --workload set,reg --seed 1",
    "tiebreaker": "--layout 2+2+1 --rounds 1 --fault zone-cut --workload set --seed 1",
}
JEPSEN_LONG = {
    "two-sites": "--layout 2+1 --rounds 1",
    "tiebreaker": "--layout 2+2+1 --rounds 1",
    "slow": "--rounds 1 --fault 'slow-*'",
}


def matches(name: str, patterns: list[str]) -> bool:
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)


def jepsen(name: str, options: str) -> str:
    """A run that may share the machine with another: it builds nothing, and has its own directory."""
    return f"jepsen-like/run --build build/release --dir build/jepsen-like-{name} {options}"


def build(preset: str) -> str:
    return f"cmake --preset {preset} && cmake --build --preset {preset} -j {CORES}"


def scenarios() -> list[str]:
    return subprocess.check_output(["tests/cluster/run", "--list", "--names"], text=True).split()


def has_full_size(scenario: str) -> bool:
    with open(f"tests/cluster/scenarios/{scenario.replace('-', '_')}.py") as f:
        return ".quick" in f.read()


def regular(base: str) -> list[Step]:
    """Those of --all and of LEFT_TO_LONG, and the lint of the files that have changed since the commit `base`."""
    cluster = [Step(f"cluster-{name}", f"tests/cluster/run --release --quick {name}", RELEASE, reentrant=True,
                    slots=CORES + 1 if name in HEAVY_SCENARIOS else 1) for name in scenarios()]
    return [
        Step("build", build("release"), urgent=True),
        Step("layers", "tests/layers"),
        Step("format", "tests/format"),
        Step("links", "tests/links"),
        Step("backup-override", "tests/backup-override"),
        Step("host-scripts", "tests/host-scripts"),
        Step("man-config", "tests/man-config"),
        Step("suite", "tests/suite/test_suite.py"),
        Step("build-asan", build("asan"), RELEASE),
        Step("lint-changed", f"tests/lint --since {base} build/release", RELEASE),
        Step("lint", "tests/lint build/release", RELEASE),
        Step("reference", "dev/reference --check build/release", RELEASE, slots=1),
        Step("interface", "tests/interface/run", RELEASE, slots=1),
        Step("unit", "tests/suite/unit build/release 3", RELEASE, slots=2),
        Step("unit-asan", f"{SANITIZERS} tests/suite/unit build/asan 3 -E '^({SLOW_UNITS})$'", ASAN, slots=3, live_timeout_s=1800),
        Step("unit-asan-slow", f"{SANITIZERS} tests/suite/unit build/asan 2 -R '^({SLOW_UNITS})$'", ASAN,
             slots=SLOTS, live_timeout_s=1800),  # alone: it shares ctest's log with unit-asan
        *(Step(f"asan-{name}", f"{SANITIZERS} tests/cluster/run --asan --quick {name}", ASAN, slots=2, reentrant=True)
          for name in ASAN_SCENARIOS),
        Step("fault", "tests/fault/run --quick --build build/release", RELEASE, slots=2),
        Step("package", "tests/package/run", RELEASE, slots=2, network=True, disk=True, live_timeout_s=1800),
        Step("jepsen-like", "jepsen-like/run --smoke --seed 1", RELEASE, slots=SLOTS, network=True, disk=True, live_timeout_s=1800),
        *(Step(f"jepsen-like-{name}", jepsen(name, options), RELEASE, slots=2, network=True, disk=True)
          for name, options in JEPSEN_SHORT.items()),
        *cluster,
        Step("sim", "tests/sim/run --seeds 500", RELEASE),
        Step("sim-mutants", "tests/sim/run --mutants", ("sim",)),
        Step("email-mutants", "tests/unit/store/email_mutants.py build/release", RELEASE, slots=1),
        Step("ownership-model", "tests/ownership/run && tests/unit/store/ownership_mutants.py build/release", RELEASE, slots=1),
        Step("handover-mutants", "tests/unit/store/handover_mutants.py build/release", RELEASE, slots=1),
        Step("mirror-mutants", "tests/unit/store/mirror_mutants.py build/release", RELEASE, slots=1),
        Step("migration-mutants", "tests/unit/store/migration_mutants.py build/release", RELEASE, slots=1),
        Step("pipeline-mutants", "tests/unit/protocol/pipeline_mutants.py build/release", RELEASE, slots=1),
        Step("fuzz", f"{SANITIZERS} tests/fuzz/run --replay", ASAN),
        Step("attachment-text", "tests/attachment-text build/release/maild", RELEASE, slots=1),
        Step("cost", "tests/cost/run", RELEASE),
    ]


def long() -> list[Step]:
    steps = [
        Step("lint-deep", "tests/lint --deep build/release", RELEASE),
        Step("package-all", "tests/package/run --all", ("package",), slots=SLOTS, network=True, disk=True),
        *(Step(f"package-{name}", f"dev/setup --release && tests/package/run --{name}", RELEASE, slots=SLOTS, network=True, disk=True)
          for name in ("page", "upgrade", "containers", "arm64", "virtual")),
        Step("jepsen-like-mutants", "jepsen-like/mutants", RELEASE, slots=SLOTS, network=True, disk=True),
        Step("jepsen-like-explore", "jepsen-like/run --smoke --seed {seed}", RELEASE, slots=SLOTS, network=True, disk=True),
        *(Step(f"jepsen-like-full-{name}", jepsen(f"full-{name}", options + " --seed {seed}"), RELEASE, slots=2, network=True,
               disk=True) for name, options in JEPSEN_LONG.items()),
        Step("backup-mutants", "tests/unit/store/backup_mutants.py build/release", RELEASE, slots=1),
        Step("soak", "tests/soak/run --minutes 5 --seed {seed}", RELEASE, slots=2),
        Step("fault-explore", "tests/fault/run --quick --build build/release --seed {seed}", RELEASE, slots=2),
        Step("sim-explore", "tests/sim/run --first-seed {seed} --seeds 4000", ("sim",)),
        Step("fuzz-explore", f"{SANITIZERS} tests/fuzz/run --seconds 20", ("fuzz",)),
        Step("build-tsan", build("tsan"), RELEASE),
        Step("unit-tsan", "tests/suite/unit build/tsan 3 -L 'io|store|replication|node'", TSAN, slots=SLOTS),
        *(Step(f"tsan-{name}", f"tests/cluster/run --tsan --quick {name}", TSAN, slots=2) for name in TSAN_SCENARIOS),
        *(Step(f"mixed-{name}", f"tests/cluster/run --release --quick --mixed {node} {name}", RELEASE, slots=1)
          for name, node in (("one-bad-node", 2), ("still-healthy", 2), ("ways-in", 3))),
        *(Step(f"full-{name}", f"tests/cluster/run --release {name}", RELEASE, slots=1)
          for name in scenarios() if has_full_size(name) and name not in LARGE_SCENARIOS),
        *(Step(f"full-{name}", f"tests/cluster/run --release {name}", RELEASE, slots=SLOTS, disk=True)
          for name in LARGE_SCENARIOS if has_full_size(name)),
    ]
    return [dataclasses.replace(step, live_timeout_s=7200) for step in steps]
