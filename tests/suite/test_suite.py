#!/usr/bin/python3
"""Tests of the test runner: its counts, the steps that it selects, schedules and runs again, and the lint's rules and cache."""
import contextlib
import fnmatch
import glob
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.dont_write_bytecode = True
import paths  # noqa: E402
import steps  # noqa: E402
from lint_cache import LintCache  # noqa: E402
from scheduler import Scheduler, Step  # noqa: E402


class Counts(unittest.TestCase):
    def outcome(self, *chosen):
        with tempfile.TemporaryDirectory() as logs, contextlib.redirect_stdout(io.StringIO()) as out:
            passed = Scheduler(chosen, logs, slots=1, batch_jobs=2).run()
        return passed, out.getvalue().splitlines()[-1]

    def test_failure_fails_the_run_and_what_needs_it(self):
        self.assertEqual(self.outcome(Step("a", "true && false"), Step("b", "true", ("a",)), Step("c", "true", slots=1)),
                         (False, "1 passed, 2 failed, 0 skipped"))

    def test_death_by_signal_is_a_failure(self):
        self.assertEqual(self.outcome(Step("a", "kill -9 $$")), (False, "0 passed, 1 failed, 0 skipped"))

    def test_step_that_hangs_fails_and_frees_its_slot(self):
        self.assertEqual(self.outcome(Step("a", "exec sleep 600", slots=1, live_timeout_s=0), Step("b", "true", slots=1)),
                         (False, "1 passed, 1 failed, 0 skipped"))

    def test_skipped_steps_and_parts_are_counted(self):
        self.assertEqual(self.outcome(Step("a", "echo 'a ... SKIPPED: no program'"), Step("b", "echo '  SKIPPED PART: x: no program'")),
                         (True, "1 passed, 0 failed, 2 skipped"))


class Slots(unittest.TestCase):
    def started(self, running, waiting, spare_cpu=False):
        """The slots of the waiting steps that start, on a machine with four."""
        chosen = [Step(str(number), "", slots=slots) for number, slots in enumerate(running + waiting)]
        scheduler = Scheduler(chosen, "", slots=4, batch_jobs=2)
        if scheduler.memory:
            os.rmdir(scheduler.memory)
        scheduler.cpu.is_spare = lambda: spare_cpu
        scheduler.start = lambda step: (scheduler.running.append(step), setattr(step, "process", True))
        for step in chosen[:len(running)]:
            scheduler.start(step)
        scheduler.start_ready()
        return [step.slots for step in scheduler.running[len(running):]]

    def test_narrow_steps_fill_gaps_without_delaying_a_wide_one(self):
        self.assertEqual(self.started([], [1, 1, 3, 3]), [3, 1])
        self.assertEqual(self.started([1, 1], [1, 3]), [])
        self.assertEqual(self.started([1], [1, 4]), [])

    def test_idle_cpus_admit_one_more_step_but_not_beside_a_heavy_one(self):
        self.assertEqual(self.started([1] * 4, [1, 1]), [])
        self.assertEqual(self.started([1] * 4, [1, 1], spare_cpu=True), [1])
        self.assertEqual(self.started([1] * 7, [1], spare_cpu=True), [])
        self.assertEqual(self.started([3, 1], [1], spare_cpu=True), [])


class RunningAgain(unittest.TestCase):
    """The runner as a program, in a repository whose steps fail while build/NAME.fails exists, and remove that file."""
    STEPS = """
from fnmatch import fnmatchcase
from scheduler import Step
CORES, SLOTS, FAST, CORE, LEFT_TO_LONG = 1, 2, [], [], []
matches = lambda name, patterns: any(fnmatchcase(name, pattern) for pattern in patterns)
step = lambda name, *needs: Step(name, f"echo {name} {{seed}} >>build/ran; . build/{name}.sh; ! rm build/{name}.fails", needs, slots=1)
regular = lambda base: [step("build"), step("a", "build"), step("b", "build")]
long = lambda: [step("slow", "build")]
"""

    def setUp(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        shutil.copytree("tests/suite", f"{top}/tests/suite")
        self.enterContext(contextlib.chdir(top))
        os.mkdir("build")
        Path("tests/suite/steps.py").write_text(self.STEPS)
        Path(".gitignore").write_text("build\n")
        for name in "build", "a", "b", "slow":
            Path(f"build/{name}.sh").touch()
        subprocess.run("git init -q && git add .", shell=True, check=True)

    def ran(self, *words, failing=(), status=0):
        for name in "ran", *(f"{name}.fails" for name in failing):
            Path(f"build/{name}").write_text("")
        r = subprocess.run(["tests/suite/run", *words], text=True, capture_output=True)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        self.output, rows = r.stdout, [line.split() for line in Path("build/ran").read_text().splitlines()]
        self.seeds = dict(rows)
        return " ".join(sorted(name for name, _ in rows))

    def test_failure_is_not_retried_and_a_later_pass_is_marked(self):
        self.assertEqual(self.ran("--all", failing=["a"], status=1), "a b build")
        self.assertIn(f"$ echo a {self.seeds['a']} ", self.output)
        results = Path("build/test-logs/results.json")
        results.write_text(results.read_text().replace(self.seeds["a"], "7"))
        self.assertEqual(self.ran("--failed"), "a build")
        self.assertEqual(self.seeds["a"], "7")
        self.assertIn("INTERMITTENT: a ", self.output)
        self.assertEqual(self.ran("--failed"), "")

    def test_resume_ends_in_one_report(self):
        Path("build/b.sh").write_text("kill $(ps -o ppid= $$); sleep 60")
        self.ran("--long", "--skip", "slow", status=1)
        Path("build/b.sh").write_text("")
        self.assertEqual(self.ran("--long", "--resume", "--skip", "b", "--skip", "a"), "build slow")
        self.assertNotIn("slow", self.ran("--resume"))
        self.assertIn("4 passed, 0 failed, 0 skipped", self.output)
        self.assertEqual(self.ran("--resume"), "")
        self.assertEqual(self.ran("--long"), "a b build slow")

    def test_resume_repeats_skipped_steps_and_those_of_another_tree(self):
        Path("build/a.sh").write_text("echo SKIPPED; exit")
        self.ran("--all")
        self.assertEqual(self.ran("--resume"), "a build")
        Path("untracked.c").touch()
        self.assertEqual(self.ran("--resume"), "a b build")

    def test_results_count_for_no_tree_if_it_changes_during_the_run(self):
        Path("build/build.sh").write_text("touch new.c")
        self.ran("--all")
        Path("new.c").unlink()
        self.assertEqual(self.ran("--resume"), "a b build")

    def test_one_failure_among_repetitions_fails_the_run(self):
        self.assertEqual(self.ran("--repeat", "3", "--load", "1", "a", failing=["a"], status=1), "a a a build")
        self.assertIn("a failed in 1 of 3 runs", self.output)
        self.assertEqual(self.ran("--failed"), "a build")


class Selection(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.names = [step.name for step in steps.regular("HEAD")]
        cls.patterns = steps.FAST + steps.CORE + [pattern for row in paths.STEPS_OF.values() for pattern in paths.patterns_of(row)]

    def test_table_names_existing_paths_and_steps(self):
        self.assertEqual([prefix for prefix in paths.STEPS_OF if not glob.glob(prefix + "*")], [])
        self.assertEqual([pattern for pattern in self.patterns if not fnmatch.filter(self.names, pattern)], [])

    def test_every_scenario_belongs_to_a_path_or_the_core(self):
        owned = {name for pattern in self.patterns for name in fnmatch.filter(self.names, pattern)}
        self.assertEqual([name for name in self.names if name.startswith("cluster-") and name not in owned], [])

    def test_every_scenario_file_is_run(self):
        files = {os.path.basename(path)[:-3].replace("_", "-") for path in glob.glob(paths.SCENARIOS + "*.py")}
        self.assertEqual(files, set(steps.scenarios()))

    def test_nothing_imports_a_scenario(self):
        """Shared code belongs in support/, and is imported as `from support... import`: paths.py follows no other form."""
        forbidden = re.compile(r"(?m)^ *(from (\.|scenarios\b)|import (scenarios|support)\b)")
        self.assertEqual([path for path in glob.glob("tests/cluster/*/*.py") if forbidden.search(paths.source_of(path))], [])

    def test_steps_of_changed_files(self):
        self.assertEqual(paths.steps_for(["README.md"]), [])
        self.assertEqual(paths.steps_for(["node/transport/relay/networks.c"]), ["cluster-pair-mail", "cluster-pair-proxy", "cluster-relay"])
        self.assertEqual(paths.steps_for(["tests/fault/run", "tests/cluster/scenarios/cut_off.py"]), ["cluster-cut-off", "fault"])
        self.assertIn("cluster-directory-sync", paths.steps_for(["tests/cluster/support/ldap.py"]))
        self.assertEqual(paths.steps_for(["tests/cluster/support/webmail_hostile.py"]),  # two of them through webmail_engine.py
                         ["cluster-webmail-firefox", "cluster-webmail-hostile", "cluster-webmail-webkit"])
        self.assertEqual(paths.steps_for(["tests/cluster/support/cluster.py"]), [])
        self.assertEqual(paths.steps_for(["docs/reference/postfix-dovecot-differences.md"]), ["cluster-differential"])


class C23Rules(unittest.TestCase):
    """clang-tidy only warns of a rule that it cannot parse, so each is tried on what it forbids and on what it asks for."""
    EXAMPLES = {
        "nodiscard": ("int f(void);", "[[nodiscard]] int f(void); int f(void) { return 0; } int main(void) {}"),
        "checked-size": ("void *mem_alloc(long); void f(long n) { mem_alloc(8 + n * sizeof n); }",
                         "void *mem_alloc(long); void f(long n) { mem_alloc(sizeof n); }"),
        "counted-by": ("struct s { int n, p[]; };", "struct s { int n; int p[] __attribute__((counted_by(n))); };"),
        "constexpr": ("enum : int { A = 1 };", "constexpr int A = 1; enum : int { B, C };"),
        "fixed-enum": ("enum kind { A };", "enum kind : char { A = 1 };"),
        "empty-initializer": ("struct { int a, b; } s = {0};", "struct { int a, b; } s = {}, t = {0, 1}, u = {.b = 0};"),
        "unnamed-parameter": ("void f(int n) { (void)n; }", "void f(int) {}"),
        "use-nullptr": ("#include <stddef.h>\nchar *p = NULL;", "char *p = nullptr;"),
    }

    def findings(self, text):
        with tempfile.TemporaryDirectory(suffix="store") as top:
            Path(top, "a.c").write_text(text)
            r = subprocess.run(["clang-tidy-22", "--experimental-custom-checks", "--config-file=tests/c23.clang-tidy", top + "/a.c", "--",
                                "-std=gnu23"], capture_output=True, text=True)
        return r.returncode, re.findall(r"\[(?:custom|modernize)-([\w-]+)", r.stdout)

    def test_each_rule(self):
        for rule, (wrong, right) in self.EXAMPLES.items():
            self.assertEqual((self.findings(wrong), self.findings(right)), ((1, [rule]), (0, [])))


class Cache(unittest.TestCase):
    def setUp(self):
        self.top = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=self.top))
        self.enterContext(contextlib.chdir(self.top))
        self.clone("one")

    def clone(self, name, flag="-O2"):
        os.makedirs(f"{self.top}/{name}/build/generated")
        os.chdir(f"{self.top}/{name}")
        commands = [{"file": os.path.abspath("a.c"), "command": f"cc {flag} -I{os.getcwd()}"}]
        for path, text in {"a.c": '#include "a.h"\n', "a.h": '#include "b.h"\n', "build/generated/b.h": "", "other.h": "",
                           ".clang-tidy": "", "build/compile_commands.json": json.dumps(commands)}.items():
            Path(path).write_text(text)

    def checked(self, options=(), result=True):
        check = mock.Mock(return_value=result)
        self.assertEqual(LintCache("build").passes("a.c", list(options), check), result)
        return check.called

    def test_a_finding_is_not_cached(self):
        self.assertTrue(self.checked(result=False))
        self.assertTrue(self.checked(result=False))

    def test_clones_share_results(self):
        self.assertTrue(self.checked())
        self.clone("two")
        Path("other.h").write_text("changed")
        self.assertFalse(self.checked())

    def test_each_input_invalidates(self):
        self.checked()
        for path in "a.c", "a.h", "build/generated/b.h", ".clang-tidy":
            Path(path).write_text(Path(path).read_text() + "\n")
            self.assertTrue(self.checked(), path)
        self.assertTrue(self.checked(["--deep"]))
        self.clone("two", "-O0")
        self.assertTrue(self.checked())


if __name__ == "__main__":
    os.chdir(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
    unittest.main()
