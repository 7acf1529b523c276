"""Migrations from sources that answer oddly: each ends, and each item is copied, or listed and left behind with consent."""
import imaplib
import json
import math
import pathlib
import random

from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav, event
from support.groupware import GoogleCalendars, Graph, Radicale, graph_event
from support.groupware_import import stored
from support.health import side_by_side
from support.provider_imap import FOLDER_ODDITIES, MESSAGE_ODDITIES, Refusal, utf7
from support.providers import GoogleWorkspace, Microsoft365, snapshot


class Job:
    """A domain with one user."""

    def __init__(self, node, domain):
        self.node, self.domain, self.user = node, domain, "ann@" + domain
        node.ctl("domain", "add", domain)
        node.ctl("user", "add", self.user, "--password-stdin", text=PASSWORD + "\n")

    def do(self, verb, *words, ok=True, text=None):
        r = self.node.ctl("--json", "migration", verb, self.domain, *words, "--yes", ok=False, text=text, timeout=300)
        check(ok in (None, r.returncode == 0), f"{verb} {self.domain} {words}: {r.returncode} {r.stdout[:2500]} {r.stderr}")
        return json.loads(r.stdout or r.stderr)

    def row(self):
        return self.do("status", ok=None)["users"][0]

    def sync(self, provider=None, *words):
        """Runs a pass that copies, and returns the user's row."""
        words += (provider.url, "--oauth-file", "-") if provider else ()
        before = self.do("start", *words, text=provider and json.dumps(provider.credentials()))["users"][0]["synced_ms"]
        wait_for(lambda: self.row()["synced_ms"] != before, 240, lambda: f"the pass does not end: {self.row()}", every=0.4)
        return self.row()

    def mail(self):
        with imaplib.IMAP4_SSL(self.node.host, self.node.port["imaps"]) as client:
            client.login(self.user, PASSWORD)
            return snapshot(client)


def downloads(provider, user):
    return provider.accounts[user].requests


def not_content(job, provider):
    """A deleted appointment blocks nothing, and a second pass downloads nothing. New mail among appointments is still found."""
    provider.account(job.user, non_mail=("Calendar", "Contacts", "Tasks", "Calendar/Team", "Calendar/Mixed"))
    provider.add(job.user, provider.trash, failures=math.inf)
    provider.populate(job.user, 8)
    provider.add(job.user, provider.trash, failures=math.inf)
    check(job.sync(provider)["state"] == "in-step", f"{job.row()}")
    before = downloads(provider, job.user)
    check(job.sync()["state"] == "in-step" and downloads(provider, job.user) == before, "an unchanged account is downloaded")
    job.do("report")
    provider.add(job.user, "Calendar/Mixed")
    check(job.sync()["left_behind"] == 3 and len(job.mail()["Calendar/Mixed"]) == 1, f"{job.row()}")
    check(job.do("report", ok=False)["users"][0]["state"] == "differs", "a report clears the state")
    del provider.accounts[job.user].folders["Calendar/Mixed"]


def consent(job, provider):
    def cutover_fails(*wanted):
        job.do("cutover", "--all", "--allow-deletions", ok=False)
        listed = job.do("left-behind")
        shown = [entry["where"] for entry in listed["entries"] if not entry["accepted"] and entry["kind"] != "discarded"]
        check(len(shown) == len(wanted) and all(m.subject in str(shown) for m in wanted), f"{listed}")
        return listed["id"]
    first = provider.add(job.user, "INBOX", failures=math.inf)
    outdated = cutover_fails(first)
    second = provider.add(job.user, "Archive", oddity="refused")
    listed = cutover_fails(first, second)
    check(job.do("accept", outdated, ok=False)["code"] == "conflict", "consent covers an item that was not shown")
    third = provider.add(job.user, "INBOX", oddity="nil")
    job.do("accept", listed)
    listed = cutover_fails(third)
    third.time -= 1
    check(cutover_fails(third) != listed, "consent passes to a message with another date under the same UID")
    third.time, third.subject, subject = third.time + 1, "another", third.subject
    check(cutover_fails(third) != listed, "consent passes to a message with another subject under the same UID")
    third.subject = subject
    check(cutover_fails(third) == listed, "the same message has another ID")
    passing = provider.add(job.user, "Drafts", oddity="crash")
    check(cutover_fails(third) == listed, "a failure that may be temporary is offered at once")
    passing.oddity = second.oddity = None
    job.do("accept", listed)
    row = job.do("cutover", "--all")["users"][0]
    check((row["state"], row["left_behind"], row["equal"]) == ("cut-over", 2, False), f"{row}")
    check(job.do("report")["users"][0]["missing"] == 2 and passing.text in job.mail()["Drafts"][0], "the report hides what is missing")
    job.sync()
    entries = job.do("left-behind")["entries"]
    check([(e["kind"], e["accepted"]) for e in entries] == [("message", True)] * 2 + [("discarded", True)] * 2, f"{entries}")
    deleted = [m.subject for m in provider.accounts[job.user].folders[provider.trash].messages.values() if m.failures]
    check(all(subject in e["where"] for subject, e in zip(deleted, entries[2:], strict=True)), f"{deleted} are not named: {entries}")
    check((row["discarded"], job.row()["discarded"], job.row()["left_behind"]) == (2, 2, 2), f"{row} {job.row()}")
    wait_for(lambda: job.node.ctl("audit", "migration", "accept").stdout.count(f"migration accept entry {job.user}") == 5, 60,
             "the audit log lacks the list", every=0.5)


def log_check(log, provider, user, *wanted):
    hidden = (provider.SECRET[:7], user.split(".")[0], "far.example", "number", "salary", "Archive", "Sent Items",
              *(t[:20] for t in provider.tokens))
    wrong = [text for text in wanted if text not in log] + [text for text in hidden if text in log]
    check(not wrong, f"missing or shown in the protocol log: {wrong}")


def microsoft_job(node):
    job = Job(node, "consent.example")
    with Microsoft365() as provider:
        not_content(job, provider)
        consent(job, provider)
        log = node.ctl("migration", "log", job.domain, "--user", job.user).stdout
        log_check(log, provider, job.user, "C: AUTHENTICATE\n", "BODY[] NIL", "ran to its end")
        deleted = provider.add(job.user, provider.trash, failures=math.inf)
        for _ in range(2):  # the second pass does not download it again
            check("migration left-behind" in str(job.do("finish", ok=False)), "finish discards what may be deleted mail")
        listed = job.do("left-behind")
        check([deleted.subject in e["where"] for e in listed["entries"] if not e["accepted"]] == [True], f"{listed}")
        job.do("accept", listed["id"])
        job.do("finish")
        check(not provider.violations, f"{provider.violations}")


def misfiled_and_late(node):
    """Mail among contacts and tasks is copied. Late mail that cannot be fetched ends the equality."""
    job = Job(node, "misfiled.example")
    with Microsoft365() as provider:
        provider.add(job.user, "Contacts")
        job.sync(provider)
        check(job.do("report", ok=False)["users"][0]["missing"] == 1, f"{job.row()}")
        check(job.do("cutover", "--all")["users"][0]["equal"] and list(job.mail()) == ["Contacts"], f"{job.row()} {job.mail()}")
        before = downloads(provider, job.user)
        check(job.sync()["state"] == "cut-over" and downloads(provider, job.user) == before, "unchanged folders are downloaded")
        provider.add(job.user, "Tasks")
        provider.add(job.user, "INBOX", oddity="refused")
        check("migration left-behind" in str(job.do("finish", ok=False)), "finish does not point to the list")
        check(job.do("cutover", "--all", ok=False)["users"][0]["equal"] is None, f"{job.row()}")
        job.do("accept", job.do("left-behind")["id"])
        job.do("cutover", "--all")
        job.do("finish")
        check({name: len(mail) for name, mail in job.mail().items()} == {"Contacts": 1, "Tasks": 1}, f"{job.mail()}")


def keywords_and_drops(t, node):
    """Refused keywords, and messages and events that always cost the connection, can be accepted."""
    job, calendars = Job(node, "drops.example"), GoogleCalendars()
    t.cleanups.append(calendars.stop)
    calendars.calendars[job.user] = {"good": event("good"), "broken": 200}
    calendars.fault = lambda request: request["PATH_INFO"].endswith("/broken") and (200, {"Content-Length": "9"}, b"cut")
    with GoogleWorkspace() as provider:
        provider.scopes |= Radicale.SCOPES
        tagged = provider.add(job.user, "INBOX", flags=["bad]"])
        farewell = provider.add(job.user, "INBOX", oddity="outage with BYE")
        for _ in range(16):
            provider.add(job.user, "INBOX", oddity="drop")
        row = job.sync(provider, "--groupware", f"caldav+{calendars.url}/%u/user")
        check("UID 2: the message cannot be fetched" in str(row["details"]), f"{row}")
        farewell.oddity = None  # each pass would wait for the outage to end
        job.do("cutover", "--all", ok=False)
        job.do("cutover", "--all", ok=False)
        listed = job.do("left-behind")
        kinds = sorted(entry["kind"] for entry in listed["entries"])
        check(kinds == ["differences", "item"] + ["message"] * 16, f"{listed}")
        tagged.flags = {"worse]"}
        job.do("accept", listed["id"])
        job.do("cutover", "--all", ok=False)
        job.do("cutover", "--all", ok=False)
        listed = job.do("left-behind")
        check([e["where"] for e in listed["entries"] if not e["accepted"]] == ["INBOX, UID 1"], f"other keywords: {listed}")
        job.do("accept", listed["id"])
        job.do("cutover", "--all")
        check(job.do("report")["users"][0]["changed"] == 1, "the report hides the keywords")
        provider.add(job.user, "INBOX", flags=["late]"])
        for _ in range(3):
            job.do("finish", ok=False)
        listed = job.do("left-behind")
        check([e["where"] for e in listed["entries"] if not e["accepted"]] == ["INBOX, UID 19"], f"late keywords: {listed}")
        job.do("accept", listed["id"])
        job.do("finish")


def plain_import(t, node):
    """More items than are listed one by one, and calendars in the protocol log."""
    user, path, log = Job(node, "plain.example").user, pathlib.Path(t.dir, "app.json"), pathlib.Path(t.dir, "log")

    def run(*words, status):
        r = node.ctl("--json", "import", provider.url, "--oauth", str(path), "--user", user, *words, ok=False)
        check(r.returncode == status, f"{words}: {r.returncode} {r.stdout[:2000]} {r.stderr}")
        return json.loads(r.stdout)["users"][0]

    def refuse(account, message):
        raise Refusal(f"NO Couldn't read 'Pat's salary review' with {provider.SECRET}")
    with Graph(user) as provider:
        path.write_text(json.dumps(provider.credentials()))
        provider.add(user, "Archive", oddity="refused")
        for _ in range(200):
            provider.add(user, "INBOX", oddity="empty")
        left = run("--last", status=1)["left_behind"]
        check([entry["items"] for entry in left["entries"]] == [1, 200], f"{left}")
        check(not run("--last", "--accept", left["id"], status=0)["equal"], "the sides count as equal")
        provider.add(user, "INBOX", oddity="empty")
        provider.add(user, "Drafts")
        provider.add(user, "Sent Items", oddity="no UID")
        provider.on_download = refuse
        left = run("--last", "--accept", left["id"], "--protocol-log", str(log), "--groupware", "graph+" + provider.server.url,
                   status=1)["left_behind"]
        check("Sent Items" in [entry["where"] for entry in left["entries"]], f"{left}")
        check(log.stat().st_mode & 0o077 == 0, "others can read the protocol log")
        r = node.ctl("import", provider.url, "--oauth", str(path), "--user", user, "--accept", "zz", ok=False)
        check(r.returncode and "--accept takes" in r.stderr, r.stderr)
        log_check(log.read_text(), provider, user, "could not be converted", "more FETCH responses", "HTTP 404", "/calendars",
                  "ErrorItemNotFound", " read <")


def spoil(rng, provider, user, oddities):
    for message in provider.populate(user, 24):
        message.oddity = rng.choice(oddities) if rng.random() < 0.3 else None
    for folder in provider.accounts[user].folders.values():
        folder.oddity = rng.choice(FOLDER_ODDITIES) if rng.random() < 0.15 else None
    for name in rng.sample(("Trash", "Drafts", "a//b", "Sent Mail"), 2):
        provider.add(user, name)


def accounted(job, provider, entries, words):
    places, mail = [entry["where"] for entry in entries], job.mail()
    for name, messages in provider.mail_folders(job.user).items():
        folder = provider.accounts[job.user].folders.get(name) or provider.accounts[job.user].folders[provider.ALL]
        names = name.removeprefix("[Gmail]/"), name + " (2)"
        texts = {text for here in names for text, _ in mail.get(utf7(here), [])}
        whole = any(e["kind"] == "folder" and e["where"].split(", ")[0] in names for e in entries)
        for uid, message in folder.messages.items():
            listed = any(place.split(" (Subject")[0].split(" (Date")[0] == f"{here}, UID {uid}" for place in places for here in names)
            check(message not in messages or message.text in texts or listed or whole, f"{job.domain}: {name}, UID {uid} is lost: {places}")
    dav = Dav(job.node, job.user)
    items = str([stored(dav, dav.calendars), stored(dav, dav.addressbooks), places])
    lost = [word for word, collection in words.items() if word not in items and collection not in places]
    check(not lost, f"{job.domain}: {lost} are lost: {places}")


def seeded(t, node, seed):
    """Even seeds are for Microsoft 365, odd ones for Google Workspace."""
    rng, job = random.Random(seed), Job(node, f"seed{seed}.example")
    with GoogleWorkspace() if seed % 2 else Graph(job.user) as provider:
        if seed % 2:
            calendars = GoogleCalendars()
            t.cleanups.append(calendars.stop)
            provider.scopes |= Radicale.SCOPES
            words = calendars.populate_oddly(job.user, rng)
            options = "--groupware", f"caldav+{calendars.url}/%u/user", "--rename", "[Gmail]="
        else:
            words, options = provider.populate_oddly(rng, 4), ("--groupware", "graph+" + provider.server.url)
            provider.lists["calendars/c/events"].append(graph_event("agenda", hasAttachments=True))
        spoil(rng, provider, job.user, [oddity for oddity in MESSAGE_ODDITIES if oddity != "outage" or not t.quick])
        job.sync(provider, *options)
        for _ in range(2):  # what only the last pass sees is listed when another confirms it
            job.do("cutover", "--all", ok=None)
        listed = job.do("left-behind")
        if listed["id"]:
            job.do("accept", listed["id"])
        job.do("cutover", "--all")
        job.do("finish")
        accounted(job, provider, listed["entries"], words)
        check(seed % 2 or "calendars/c/events" in provider.errors or "the attachments" in str(listed), f"no attachments in {listed}")
        t.say(f"seed {seed}: {len(listed['entries'])} left behind")
        check(not provider.violations, f"seed {seed}: {provider.violations}")


def run(t):
    node = t.cluster(nodes=1, settings=["limits.password_cost=1"]).nodes[0]
    side_by_side(lambda: microsoft_job(node), lambda: plain_import(t, node), lambda: misfiled_and_late(node),
                 lambda: keywords_and_drops(t, node))
    seeds = range(2 if t.quick else 24)
    for first in seeds[::4]:
        side_by_side(*(lambda seed=seed: seeded(t, node, seed) for seed in seeds[first:first + 4]))
