"""The parser process cannot start, crashes, hangs and is killed (parser_faults.c). The node runs on, and search misses no other mail."""
import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import smtplib
from pathlib import Path

from support.cluster import check, wait_for
from support.dav import Dav, event
from support.dav_access import DAY, query
from support.mail import Imap

BATCH = 64  # INDEX_BATCH of node/mailbox/search/indexer.h
CRASHES, HANGS = 2, 3  # UIDs
IDS = r"account=[1-9]\d* mailbox=[1-9]\d*"


def message(word, charset="koi8-r"):
    return (f"Subject: DMARC\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/plain; charset={charset}\r\n\r\n"
            f"привет text-{word}\r\n--b\r\nContent-Type: application/zip\r\n\r\nfile-{word}\r\n--b--\r\n").encode("koi8-r")


class World:
    def __init__(self, t):
        folder = Path(t.folder("parser"))
        library = shutil.copy(Path(t.build, "tests/cluster/parser_faults.so"), folder)
        self.broken, self.buggy = Path(f"{library}.broken"), Path(f"{library}.buggy")
        self.broken.touch()
        self.buggy.touch()
        self.binary, self.converter = folder / "maild", folder / "convert"
        self.converter.write_text("#!/bin/sh\ncat\n")
        self.converter.chmod(0o755)
        launcher = 'cp "$2" "$1" && LD_PRELOAD="$0" exec "$1" "$3" "$4"'
        env = {"MERLION_LAUNCHER": shlex.join(["sh", "-c", launcher, library, str(self.binary)]),
               "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "abort_on_error=1") + ":verify_asan_link_order=0"}
        self.cluster = t.cluster(nodes=1, env=env)
        self.node, self.user = self.cluster.nodes[0], self.cluster.add_users(1)[0]
        self.connect()

    def connect(self):
        self.imap = Imap(self.node, self.user)
        self.imap.select("INBOX")

    def restart(self):
        self.node.stop()
        self.node.start()
        wait_for(self.node.ready, 60, "the node does not serve")
        self.connect()

    def search(self, text):
        lines = [r[0] for r in self.imap.do("UID SEARCH CHARSET UTF-8 BODY {}", text.encode())]
        return [int(uid) for line in lines if line.startswith(b"* SEARCH") for uid in line.split()[2:]]

    def is_reported(self):
        return "parser-unavailable" in self.cluster.status()["codes"]

    def failures(self, reason):
        return self.node.metric(f'merlion_parser_failures_total{{reason="{reason}"}}')

    def children(self):
        pids = []
        for path in Path(f"/proc/{self.node.pid()}/task").glob("*/children"):
            with contextlib.suppress(OSError):
                pids += map(int, path.read_text().split())
        return pids

    def reports(self):
        return self.node.ctl("domain", "reports", "example.sg", "--address", self.user, "--json", ok=False)


def cannot_start(w):
    wait_for(w.is_reported, 60, "status does not report that the process cannot start")
    check(w.node.metric("merlion_parser_unavailable") == 1, "the metric is not set")
    for text in (message("first"), message("crash", "koi8-u"), message("hang", "koi8-t"), message("last")):
        w.imap.append("INBOX", text)
    for n in range(BATCH):
        w.imap.append("INBOX", b"Subject: %d\r\n\r\nordinary\r\n" % n)
    check(len(w.search("ordinary")) == BATCH, "search misses mail that is not indexed")
    r = w.reports()
    check(r.returncode and "parser process is not available" in r.stdout + r.stderr, f"domain reports: {r.stdout}{r.stderr}")
    w.binary.unlink()  # as an upgrade does
    w.binary.write_text("another release")
    w.binary.chmod(0o755)
    w.broken.unlink()
    wait_for(lambda: not w.is_reported(), 60, "the problem outlasts its cause")


def crashes_and_hangs(w):
    wait_for(lambda: w.node.metric("merlion_texts_indexed_total") >= BATCH, 300, "the indexer does not get past the two messages")
    log = w.node.log_text()
    for reason, uid in (("crash", CRASHES), ("timeout", HANGS)):
        retries = re.findall(rf"job=index reason={reason} signal=\d+ body=\w{{64}} {IDS} uid={uid} retry=(\w+)", log)
        check(retries == ["yes", "no"] and w.failures(reason) == 1, f"{reason}: {retries}{w.node.log_tail()}")
    check("text-crash" not in log, "the log has mail text")
    check(wait_for(lambda: w.search("привет") == [1, 4], 30, "not blocked") and len(w.search("ordinary")) == BATCH, "search misses mail")


def is_killed(w):
    check(w.children(), "no parser process stays")
    for pid in w.children():
        os.kill(pid, signal.SIGKILL)
    errors = {row["uid"]: row["error"] for row in json.loads(w.reports().stdout)["unreadable"]}
    check(errors == dict.fromkeys((1, 4), "neither XML nor JSON"), f"after a kill, reports are {errors}")
    check("reason=killed" in w.node.log_text() and w.failures("killed") == 0, "the kill costs a job")


def block_is_lifted(w):
    w.buggy.unlink()
    w.broken.touch()
    w.node.configure("store", attachment_text=w.converter)
    w.restart()
    wait_for(w.is_reported, 60, "status does not report that the process cannot start")
    w.broken.unlink()
    wait_for(lambda: w.search("file-last") == [4], 60, "the converter does not get past the blocked message")
    check(w.search("file-first") == [1], "the converter has skipped a message")
    check(w.node.metric("merlion_attachments_read_total") == 2, "a blocked message was converted")
    w.restart()
    w.node.ctl("crash", "clear", "all")
    wait_for(lambda: w.search("text-crash") == w.search("file-crash") == [CRASHES], 60, "the unblocked message is not found")


def deliveries(w):
    """The charsets and the script's tests run in parser processes, whose failure is never silent."""
    def deliver(text, subject="plain"):
        with contextlib.closing(smtplib.SMTP("127.0.0.1", w.node.port["smtp"], "client.example", timeout=60)) as smtp:
            try:
                smtp.sendmail("bob@remote.example", [w.user], text.replace(b"DMARC", subject.encode()))
            except smtplib.SMTPDataError as e:
                return e.smtp_code
        return 250

    def count(mailbox):
        with contextlib.closing(Imap(w.node, w.user)) as imap:
            return imap.select(mailbox)["exists"]

    w.buggy.touch()
    w.restart()
    w.node.ctl("sieve", "put", w.user, "rules", "-", "--activate", text='''require ["body", "fileinto", "regex"];
        if anyof (header :regex "subject" "^да$", body :contains "привет") { fileinto "Junk"; }''')
    inbox = count("INBOX")
    check([deliver(message("body")), deliver(message("subject", "utf-8"), "=?koi8-r?q?=C4=C1?=")] == [250, 250], "not accepted")
    for pid in w.children():
        os.kill(pid, signal.SIGKILL)
    check(deliver(message("after-kill"), "=?koi8-r?q?=C4?=") == 250 and count("Junk") == 3, "the script has missed a message")
    check(deliver(message("body-crash", "koi8-u")) == 250 and count("INBOX") == inbox + 2, "it is not kept, with a notice")
    check("the parser process fails on this message" in w.node.log_text(), "the log does not give the reason")
    check(deliver(message("header-crash"), "=?koi8-u?q?=C4=C1?=") == 451, "a header that could not be decoded was trusted")
    wait_for(lambda: "request-blocked" in w.cluster.status()["codes"], 30, "status does not report the deferred message")
    check("/gconv/" not in Path(f"/proc/{w.node.pid()}/maps").read_text().replace("/gconv/gconv-modules", ""), "maild has used iconv")

    w.buggy.unlink()
    w.broken.touch()
    w.restart()
    w.node.ctl("crash", "clear", "all")
    check(deliver(message("header-crash"), "=?koi8-u?q?=C4=C1?=") == 250 and count("Junk") == 4, "mail stops without a process")


def calendar_finds_the_fault(w):
    """The node has started a process before, and has no other job that would need one."""
    wait_for(w.is_reported, 60, "status does not report that the process cannot start")
    w.broken.unlink()
    wait_for(lambda: not w.is_reported(), 60, "the problem outlasts its cause")
    ann = Dav(w.node, w.user)
    ann.put(ann.calendar + "weekly", event("weekly", "RRULE:FREQ=WEEKLY", start="20291231T090000Z")).ok()
    w.broken.touch()
    for pid in w.children():
        os.kill(pid, signal.SIGKILL)
    wait_for(lambda: ann.xml("REPORT", ann.calendar, query(DAY), {"Depth": "1"}).status == 503 and w.is_reported(), 30,
             "status does not report that calendar queries fail", every=0.5)


def run(t):
    w = World(t)
    for step in (calendar_finds_the_fault, cannot_start, crashes_and_hangs, is_killed, block_is_lifted, deliveries):
        step(w)
        t.say(step.__name__.replace("_", " "))
