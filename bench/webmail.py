#!/usr/bin/env python3
"""Measures webmail and Roundcube in Chromium, on the same three-node cluster and the same account.

Each figure is the time in the browser from an action until the frame that shows its result.
Both use the same follower over TLS, and an inbox with 100,000 messages like those of bench/jmap.py.
Roundcube runs in Apache with mod_php, OPcache, compression and sessions in files, and lists by arrival, which needs no sorting. To
match it, webmail lists single messages and sends without an undo delay. The two take turns, and Roundcube's wait for a double
click does not count.
Needs maild and mailctl of the release preset, root, libapache2-mod-php, and the packages of dev/setup --clients."""
import argparse
import contextlib
import importlib
import json
import os
import shutil
import ssl
import statistics
import sys
import tempfile
import time
from typing import Any

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
servers: Any = importlib.import_module("servers")  # these have no type annotations
web: Any = importlib.import_module("support.web")
jmap: Any = importlib.import_module("jmap")

USER, RECIPIENT = (f"u{i}@{servers.DOMAIN}" for i in (1, 2))
ACTIONS = 5  # of each kind after a login
# It runs in each document until the condition holds, because Roundcube's login replaces the document.
WATCH = """if (window === top) (function poll() {
    let holds;
    try { holds = (%s); } catch {}
    if (holds) requestAnimationFrame(() => { window.benchEnd = performance.timeOrigin + performance.now(); });
    else setTimeout(poll, 1);
})()"""


def contents(selector: str) -> str:
    """An expression for the text of the matching elements, with that of their frames."""
    return f"""[...document.querySelectorAll('{selector}, {selector} iframe')]
        .map(e => (e.contentDocument?.body ?? e).textContent).join(" ")"""


class Client:
    """One webmail in a browser of its own. Each operation returns milliseconds."""
    rows = ""  # selects what lists the messages

    def __init__(self, directory: str, cluster: Any, url: str, messages: int) -> None:
        self.url, self.messages = url, messages
        key = web.public_key_hash(argparse.Namespace(ca=os.path.join(cluster.ca, "ca.pem")))
        self.page = web.Browser(directory, [f"--ignore-certificate-errors-spki-list={key}", "--lang=en-US"])
        self.page.ask("Page.enable")

    def close(self) -> None:
        self.page.end()

    def subject(self, n: int) -> str:
        return f"Topic {n - n % jmap.THREAD}"

    def until(self, script: str, complaint: str) -> Any:
        while True:
            try:
                return self.page.until(script, complaint, 120)
            except web.Failure as error:
                jmap.require("navigated" in str(error), str(error))

    def timed(self, action: str, condition: str) -> float:
        time.sleep(1)  # for what the previous action has left to do
        jmap.require(not self.page.run(f"Boolean({condition})"), f"{self.url}: this holds before the action: {condition}")
        script = self.page.ask("Page.addScriptToEvaluateOnNewDocument", source=WATCH % condition)
        begun = self.page.run(f"""(() => {{ delete window.benchEnd; const begun = performance.timeOrigin + performance.now();
            {action}; {WATCH % condition}; return begun; }})()""")
        jmap.require(begun, f"{self.url}: this fails: {action}")
        ended = self.until("window.benchEnd", f"{self.url}: not shown: {condition}")
        self.page.ask("Page.removeScriptToEvaluateOnNewDocument", **script)
        return float(ended - begun)

    def visit(self, is_first: bool) -> float:
        """Until the login form is shown."""
        self.page.open("about:blank")
        self.until("location.href === 'about:blank'", "the page stays")
        self.page.ask("Network.clearBrowserCookies")
        if is_first:
            self.page.ask("Network.clearBrowserCache")
            self.page.ask("Storage.clearDataForOrigin", origin=self.url.removesuffix("mail/").rstrip("/"), storageTypes="all")
        return self.timed(f"location.href = '{self.url}'",
                          "document.readyState === 'complete' && document.querySelector('[type=password]')")

    def login(self) -> float:
        self.page.run(f"""const form = document.querySelector('[type=password]').form;
            form.querySelector('input:not([type=hidden])').value = '{USER}';
            form.querySelector('[type=password]').value = '{servers.PASSWORD}'""")
        return self.timed("document.querySelector('[type=password]').form.requestSubmit()",
                          f"{contents(self.rows)}.includes('{self.subject(self.messages - 1)}')")

    def loaded_kb(self) -> float:
        """What the present document has received, without HTTP headers."""
        return float(self.page.run("""performance.getEntries().filter(e => e.transferSize)
            .reduce((sum, e) => sum + e.encodedBodySize, 0)""") / 1000)

    def open(self, row: int) -> float:
        raise NotImplementedError

    def search(self, n: int) -> float:
        """For the rare word of message n, which is the newest that has it."""
        raise NotImplementedError

    def send(self, subject: str) -> float:
        raise NotImplementedError


class Builtin(Client):
    rows = ".message-row"

    def login(self) -> float:
        for name, value in ("conversations", False), ("undoSeconds", 0):  # as Roundcube does it
            self.page.run(f"localStorage.setItem('mail/{USER}/{name}', '{json.dumps(value)}')")
        return super().login()

    def open(self, row: int) -> float:
        return self.timed(f"document.querySelectorAll('{self.rows}')[{row}].click()",
                          f"{contents('.message-body')}.includes('{jmap.rare_word(self.messages - 1 - row)}')")

    def search(self, n: int) -> float:
        word = jmap.rare_word(n)
        return self.timed(f"const field = document.querySelector('[type=search]'); field.value = '{word}'; field.form.requestSubmit()",
                          f"{contents(self.rows + ' mark')}.includes('{word}')")

    def send(self, subject: str) -> float:
        button = "[...document.querySelectorAll('.composer button')].find(b => b.textContent === 'Send')"
        self.page.run(f"location.hash = '#/compose/' + encodeURIComponent('mailto:{RECIPIENT}?subject={subject}&body=Hello')")
        self.until(f"Boolean({button})", "no composer")
        self.page.run("document.getElementById('toasts').replaceChildren()")
        return self.timed(f"{button}.click()", f"{contents('#toasts')}.includes('Message sent')")


class Roundcube(Client):
    rows = "#messagelist tbody"

    def timed(self, action: str, condition: str) -> float:
        self.until("!window.rcmail?.busy && !window.jQuery?.active", "Roundcube stays busy")
        return super().timed(action, condition)

    def open(self, row: int) -> float:
        """Without the delay after a click, in which Roundcube waits for a double click."""
        return self.timed(f"rcmail.show_message($('{self.rows} tr')[{row}].uid, false, true)",
                          f"{contents('#messagecontframe')}.includes('{jmap.rare_word(self.messages - 1 - row)}')")

    def search(self, n: int) -> float:
        return self.timed(f"rcmail.env.search_mods = {{INBOX: {{text: 1}}}}; $('#mailsearchform').val('{jmap.rare_word(n)}');"
                          "rcmail.command('search')",
                          f"document.querySelector('{self.rows} tr span.subject').textContent.trim().endsWith('{self.subject(n)}')")

    def send(self, subject: str) -> float:
        """Until the server's confirmation, without the return to the list."""
        self.page.open(f"{self.url}?_task=mail&_action=compose&_to={RECIPIENT}&_subject={subject}&_body=Hello")
        self.until(f"$('#compose-subject').val() === '{subject}' && rcmail.commands.send", "no composer")
        self.page.run("rcmail.sent_successfully = () => { window.isSent = rcmail.compose_skip_unsavedcheck = true; }")
        return self.timed("rcmail.command('send', '')", "window.isSent")


def measure(client: Client, number: int) -> dict[str, float]:
    """One round."""
    first_visit = client.visit(True) + client.login()
    size = client.loaded_kb()
    client.visit(False)
    newest = client.messages - 1
    return {"first_visit": first_visit, "first_load": size, "login": client.login(),
            "open": statistics.median(client.open(2 * i + number % 2) for i in range(ACTIONS)),
            "search": statistics.median(client.search(newest - 4 * (1 + (number * ACTIONS + i) % 24)) for i in range(ACTIONS)),
            "send": statistics.median(client.send(f"m{number}x{i}") for i in range(ACTIONS))}


def fill(cluster: Any, node: int, messages: int) -> Any:
    """Returns the recipient's account."""
    tls = ssl.create_default_context(cafile=os.path.join(cluster.ca, "ca.pem"))
    cluster.users("u", 2)
    account = jmap.Account(cluster, node, USER, tls)
    account.append(messages)
    cluster.count("u", [messages, 0])
    cluster.finish_background_work(time.monotonic())
    return jmap.Account(cluster, node, RECIPIENT, tls)


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--messages", type=int, default=100000, help="in the inbox (default 100000)")
    p.add_argument("--rounds", type=int, default=5, help="after one that warms both up (default 5)")
    p.add_argument("--base-port", type=int, default=27000, help="uses 101 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile")
    a = p.parse_args()
    if a.rounds < 1 or a.messages < jmap.RARE:
        p.error(f"it needs at least 1 round and {jmap.RARE} messages")
    jmap.require(shutil.which("chromium") and os.path.isdir(servers.ROUNDCUBE), "Chromium or Roundcube is missing: dev/setup --clients")
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir))
        os.chmod(directory, 0o755)  # Apache runs as another user
        cluster = stack.enter_context(contextlib.closing(servers.Merlion(directory, a.base_port, [])))
        node = cluster.follower()
        apache = stack.enter_context(contextlib.closing(servers.Roundcube(directory, a.base_port + 100, cluster, node)))
        recipient = fill(cluster, node, a.messages)
        clients = [stack.enter_context(contextlib.closing(kind(f"{directory}/{kind.__name__}-browser", cluster, url, a.messages)))
                   for kind, url in ((Builtin, f"https://{cluster.target('webmail', [node])}/mail/"),
                                     (Roundcube, f"https://{apache.target('https')}/"))]
        rounds = [[measure(client, number) for client in clients] for number in range(a.rounds + 1)]
        recipient.connect()
        sent = len(rounds) * len(clients) * ACTIONS
        jmap.require(len(recipient.emails) == sent, f"{len(recipient.emails)} of {sent} messages have arrived")
    print(f"{'':32} {'Merlion':>10} {'Roundcube':>10}")
    for name in "first_visit", "login", "open", "search", "send":
        jmap.report(f"webmail_{name}", "ms", *(statistics.median(both[i][name] for both in rounds[1:]) for i in (0, 1)))
    jmap.report("webmail_first_load", "KB", rounds[-1][0]["first_load"])


if __name__ == "__main__":
    main()
