"""A browser, Thunderbird and mbsync go through the loss and the return of the quorum, on a survivor and on a node that is cut off.
The shared address follows read-only service, but never leaves a quorum for it."""
import os
import re
import subprocess
import time

from support.checks import same
from support.cluster import PASSWORD, check, needs, wait_for
from support.hosts import PATIENCE_S, Lan
from support.mail import Imap, Smtp, until
from support.mail_programs import maildir, mbsync_config, write
from support.network import Network
from support.read_only import SETTINGS, turn_on, wait_serving
from support.thunderbird import ACCOUNT, TOOLS, Thunderbird
from support.web import origin
from support.webmail import ANN, BOB, STRANGER, Webmail, message
from support.webmail_composer import begin, enter_body, only, reload
from support.webmail_list import click_row, search, see_rows

REFRESH = """
    await until(() => folder("INBOX"), "INBOX");
    for (let i = 0; i < 60 && (i < 2 || a.some(subject => !letter(subject))); i++, await new Promise(r => setTimeout(r, 1000)))
        folder("INBOX").updateFolder(null);
    return [...folder("INBOX").messages].map(m => m.mime2DecodedSubject).sort();
"""


class Clients:
    """All use the first node."""

    def __init__(self, t):
        self.w = Webmail(t, nodes=3, settings=SETTINGS)
        self.cluster, self.subjects, self.folder = self.w.cluster, [], t.folder("mbsync")
        self.node, *self.others = self.cluster.nodes
        self.network = Network(t, self.cluster)
        self.network.start()
        self.w.origin = origin(self.node, "webmail")
        os.makedirs(f"{self.folder}/mail")
        self.rc = write(f"{self.folder}/rc", mbsync_config(self.folder, self.cluster, self.node, "imaps", ANN, "IMAPS"))
        self.thunderbird = Thunderbird(t.folder("thunderbird"))
        t.cleanups.append(self.thunderbird.end)
        with open(self.cluster.ca) as f:
            ca = "".join(line.strip() for line in f if "-----" not in line)
        self.thunderbird.run(TOOLS + ACCOUNT, ANN, self.node.port["imaps"], PASSWORD, ca)

    def deliver(self, node):
        self.subjects.append(subject := f"Mail {len(self.subjects)}")
        until(lambda: Smtp(node).send(STRANGER, [ANN], bytes(message(subject, f"Text of {subject}"))), 30)

    def sync(self):
        subprocess.run(["mbsync", "-c", self.rc, "-q", "all"], timeout=100, stderr=subprocess.DEVNULL)

    def have(self, subjects):
        self.sync()
        synced = maildir(f"{self.folder}/mail/INBOX").values()
        same(sorted(re.search(rb"Subject: (.*)\r", m)[1].decode() for m in synced), subjects, "the mail of mbsync")
        same(self.thunderbird.run(TOOLS + REFRESH, subjects), subjects, "the mail of Thunderbird")
        see_rows(self.w.page, *reversed(subjects))

    def flag_offline(self):
        """Returns the subject."""
        name, text = next((n, m) for n, m in maildir(f"{self.folder}/mail/INBOX").items() if not n.endswith("F"))
        os.rename(f"{self.folder}/mail/INBOX/{name}", f"{self.folder}/mail/INBOX/cur/{os.path.basename(name).split(':')[0]}:2,F")
        return re.search(rb"Subject: (.*)\r", text)[1].decode()

    def save_offline(self):
        """Returns a line of the message."""
        line = f"Subject: Saved after {len(self.subjects)}"
        write(f"{self.folder}/mail/Drafts/new/{len(self.subjects)}.saved", line + "\n\ntext\n")
        self.sync()
        return line.encode()


def outage(c, is_cut_off):
    page, before = c.w.page, list(c.subjects)
    turn_on(c.cluster, "all")
    c.network.shape(c.node, cut=True) if is_cut_off else [node.kill() for node in c.others]
    wait_serving(c.node)
    if is_cut_off:
        c.deliver(c.others[0])
    page.see("Read-only")
    flagged = c.flag_offline()
    c.have(before)
    saved = c.save_offline()
    click_row(page, before[-1])
    page.see(f"Text of {before[-1]}")
    check(not page.controls("alert"), f"reading shows an error: {page.text()}")
    page.audit("read-only")
    c.network.shape(c.node) if is_cut_off else [node.start() for node in c.others]
    c.cluster.wait_well(90, c.others[0])
    c.deliver(c.others[0])
    page.see_no("Read-only")
    c.have(c.subjects)
    server = Imap(c.others[0], ANN)
    same(len(server.fetch_all("INBOX")[1]), len(c.subjects), "the mail on the server")
    found = [server.do(f"SEARCH {keys}")[0][0].split()[2:] for keys in ("DELETED", f'FLAGGED SUBJECT "{flagged}"')]
    same(list(map(len, found)), [0, 1], "deleted messages, and the flag that was refused")
    check(any(saved in text for _, text in server.fetch_all("Drafts")[1]), "mbsync does not retry a refused message")


def new_login(c):
    turn_on(c.cluster, "webmail")
    c.network.shape(c.node, cut=True)
    wait_serving(c.node)
    c.w.page.ask("Network.clearBrowserCookies")
    page = c.w.sign_in()
    page.see("Read-only")
    search(page, "Mail 1")
    see_rows(page, "Mail 1")
    begin(page, BOB, "Written meanwhile", "Kept")
    c.network.shape(c.node)
    page.fill("Email address", ANN)
    page.fill("Password", PASSWORD)
    c.cluster.wait_well(90, c.others[0])
    page.click("button", "Sign in")
    only(c.w, ANN, "drafts", "Written meanwhile", "Kept")


def outage_page(c):
    page = c.w.page
    c.node.ctl("settings", "set", "quorum_loss.read", "off")
    c.network.shape(c.node, cut=True)
    wait_for(lambda: not c.node.read_ready(), 30, "the node stays ready")
    enter_body(page)
    page.type("Still ")
    time.sleep(2)
    reload(page)
    page.see("The mail service is interrupted")
    c.network.shape(c.node)
    only(c.w, ANN, "drafts", "Written meanwhile", "Still")


def shared_address(t):
    with Lan(t) as lan:
        first, *others = lan.three_nodes()
        first.ctl("settings", "set", "quorum_loss.read", "all")
        wait_for(lambda: all(m.works("grep -q ^backend.read-only /run/merlion-balancer/haproxy.cfg") for m in (first, *others)),
                 PATIENCE_S, "the load balancers do not follow the setting", 0.5)
        time.sleep(3)
        peers = "{ " + ", ".join(m.address for m in others) + " }"
        first.firewall(f"ip saddr {peers} drop")
        wait_for(lambda: first.ask("node read-only")["serving"] and lan.holder() in others, PATIENCE_S, "the address stays", 0.5)
        for _ in range(30):
            time.sleep(0.5)
            check(not first.holds(), "a node that is cut off takes the address from the quorum")
        first.firewall()
        wait_for(lambda: first.works("mailctl status"), PATIENCE_S, "the node does not return", 0.5)
        time.sleep(3)
        for m in others:
            m.power_off()
        began = time.monotonic()
        wait_for(lambda: first.ask("node read-only")["serving"] and lan.logs_in(), PATIENCE_S, lambda: f"no login: {lan.error!r}", 0.5)
        t.say(f"the survivor serves at the shared address after {time.monotonic() - began:.0f} s")


def run(t):
    needs("thunderbird", "isync")
    c = Clients(t)
    c.deliver(c.node)
    c.deliver(c.node)
    c.w.sign_in()
    c.have(c.subjects)
    for is_cut_off in False, True:
        outage(c, is_cut_off)
        t.say(f"all clients have all mail after reading on a {'node that was cut off' if is_cut_off else 'survivor'}")
    new_login(c)
    outage_page(c)
    t.say("webmail keeps a draft, and recovers by itself")
    shared_address(t)
