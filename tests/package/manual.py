"""An operator who types what the manual says."""
import glob
import os
import re
import time

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def chapter(title):
    """Its text: of a chapter with all its parts, or of a part. The title must be unique among the guides and runbooks,
    apart from a heading that only points to the chapter's new place."""
    found = []
    for page in glob.glob(os.path.join(TOP, "docs", "guide", "*.md")) + glob.glob(os.path.join(TOP, "docs", "runbooks", "*.md")):
        with open(page) as f:
            found += re.findall(rf"(?ms)^(##+) {re.escape(title)}\n(?!\nSee \[)(.*)", f.read())
    assert len(found) == 1, f"the manual has {len(found)} chapters named {title}"
    level, text = found[0]
    return re.split(rf"(?m)^#{{2,{len(level)}}} ", text)[0]


def recipe(title, parts=True, anywhere=False):
    """[(machine, command)] of a chapter, with its parts or up to the first one. anywhere: and what the page has people type without saying
    where; mail1 does it."""
    text = chapter(title) if parts else chapter(title).split("\n### ")[0]
    found = re.findall(r"(?m)^    (?:(mail\d|host)# (.+)|((?:mailctl|certbot) .+))$", text)
    steps = [(machine or "mail1", there or here) for machine, there, here in found if machine or anywhere]
    assert steps, f"the chapter {title} has no commands"
    return steps


class Operator:
    """Has machines (machine.py), and answers what they ask."""

    def __init__(self, say, password):
        self.say, self.password, self.machines, self.token = say, password, {}, None

    def answers(self, machine):
        """{a part of the question: answer}"""
        return {"first node": "y" if machine.name == "mail1" else "n", "Join token: ": self.token or "",
                "Password: ": self.password, "Retype password: ": self.password, "ontinue? [Y/n]": "y",
                "Continue? [y/N]": "y", "failover drill? [y/N]": "y"}

    def follow(self, steps):
        for name, command in steps:
            self.do(self.machines[name], command)

    def do(self, machine, command):
        before = time.monotonic()
        if "--join" in command:
            said = machine.feed(command, self.token + "\n")
        else:
            said = machine.type(command, self.answers(machine))
        if found := re.search(r"\S+:\d+/[0-9A-Z-]{29}", said):
            self.token = found[0]
        self.say(f"{machine.name}# {command}   ({time.monotonic() - before:.1f} s)")
        return said
