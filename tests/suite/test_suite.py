#!/usr/bin/python3
"""Tests of the test runner: its counts, the steps that it selects, and the lint cache."""
import contextlib
import fnmatch
import glob
import io
import json
import os
import re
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
