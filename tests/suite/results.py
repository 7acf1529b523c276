"""The last result of each step, with the source tree that it tested, for --failed and --resume."""
import dataclasses
import json
import os
import shutil
import subprocess
import tempfile

from scheduler import Step


def source_tree() -> str:
    """Git's name for the files as they are now, committed or not. Empty outside a repository."""
    index = subprocess.run(["git", "rev-parse", "--git-path", "index"], text=True, capture_output=True).stdout.strip()
    if not os.path.isfile(index):
        return ""
    with tempfile.TemporaryDirectory() as directory:
        environment = os.environ | {"GIT_INDEX_FILE": shutil.copy2(index, directory)}
        return subprocess.run("git add --all && git write-tree", shell=True, env=environment, text=True, capture_output=True).stdout.strip()


@dataclasses.dataclass
class Result:
    tree: str  # empty if it is not known, or changed during the run
    command: str
    seed: int
    outcome: str
    report: list[str]
    failures: int  # on this tree, including earlier runs


class Results:
    def __init__(self, logs: str) -> None:
        self.path, self.tree = os.path.join(logs, "results.json"), source_tree()
        self.tree_changed = False
        self.failed_now: set[str] = set()
        try:
            with open(self.path) as f:
                stored = json.load(f)
            self.size: str = stored["size"]  # of the last run that named no steps
            self.steps = {name: Result(**result) for name, result in stored["steps"].items()}
        except (OSError, ValueError, KeyError, TypeError, AttributeError):
            self.size, self.steps = "", {}

    def on_this_tree(self, step: Step) -> Result | None:
        result = self.steps.get(step.name)
        return result if result and self.tree and (result.tree, result.command) == (self.tree, step.command) else None

    def failed(self) -> list[str]:
        return [name for name, result in self.steps.items() if result.outcome == "FAILED"]

    def save(self) -> None:
        with open(self.path + ".new", "w") as f:
            json.dump({"size": self.size, "steps": {name: dataclasses.asdict(result) for name, result in self.steps.items()}}, f, indent=1)
        os.replace(f.name, self.path)

    def record(self, step: Step) -> None:
        """A repetition that passes does not replace one that has failed in the same run."""
        self.tree_changed = self.tree_changed or source_tree() != self.tree
        if step.outcome == "FAILED":
            self.failed_now.add(step.name)
        elif step.name in self.failed_now:
            return
        earlier = self.on_this_tree(step)
        failures = (earlier.failures if earlier else 0) + (step.outcome == "FAILED" and step.process is not None)
        self.steps[step.name] = Result("" if self.tree_changed else self.tree, step.command, step.seed, step.outcome, step.report, failures)
        self.save()

    def remarks(self, chosen: list[Step]) -> list[str]:
        """What the counts do not show."""
        passed = {step.name: result for step in chosen if (result := self.on_this_tree(step)) and result.outcome == "ok"}
        lines = [f"INTERMITTENT: {name} has passed, but failed {result.failures} time(s) on the same tree"
                 for name, result in passed.items() if result.failures]
        if self.tree_changed:
            return [*lines, "Source tree: changed during the run, so --resume will not use the later results"]
        return [*lines, f"Source tree: {self.tree or 'unknown, as this is not a git repository'}"]
