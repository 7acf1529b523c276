"""Roundcube in a browser, each of its connections at another node: lists, threads, search, moving, quota, sharing, sending."""
import re

from support.browser import Browser
from support.cluster import check, needs
from support.mail import Imap
from support.roundcube import SUBJECTS, Roundcube, log_in, refused, sends


def letters(count):
    """Conversations of three, an hour apart."""
    mails = []
    for i in range(count):
        first, words = i - i % 3, f"{(i // 3) * 7 % 50:02} matter"
        fields = [f"Date: {i // 20 + 1} Dec 2026 {i % 20:02}:00:00 +0000", f"Message-ID: <{i}@x.example>", f"From: Friend {count - i:03} <f{i}@x.example>",
                  f"Subject: {'Re: ' if i % 3 else ''}{words}"] + ([f"References: <{first}@x.example>", f"In-Reply-To: <{first}@x.example>"] if i % 3 else [])
        mails.append(("\r\n".join(fields) + f"\r\n\r\nText of letter {i}, {'with a needle' if i == 7 else 'and no more'}.\r\n").encode())
    return mails


def act(page, script):
    """What somebody clicks when nothing else goes on, until its answer is there."""
    for step in (script, ""):
        page.until("!rcmail.busy && $.active == 0", f"{script} never ends")
        page.run(step)


def shown(page):
    return page.run(SUBJECTS) or []


def lists(page, mails):
    """Each order and each page is the server's."""
    subjects = [re.search(rb"Subject: (.*?)\r\n", m)[1].decode() for m in mails]
    page.until(f"{SUBJECTS}.length == 20", "the INBOX is not shown")
    check(shown(page) == subjects[:-21:-1], f"by date: {shown(page)}")
    act(page, "rcmail.command('sort', 'from')")  # friends are numbered against their letters' dates
    check(shown(page) == subjects[:-21:-1], f"by sender: {shown(page)}")
    act(page, "rcmail.command('nextpage')")
    check(shown(page) == subjects[-21:-41:-1], f"its second page: {shown(page)}")
    act(page, "rcmail.command('firstpage')")
    act(page, "rcmail.command('set-listmode', 'threads')")
    act(page, "rcmail.command('expand-all')")
    threads = [s for i in range(len(mails) - 3, -1, -3) for s in subjects[i:i + 3]]
    check(shown(page) == threads, f"threads: {shown(page)}")
    act(page, "rcmail.command('set-listmode', 'list')")


def finds(page, client, mails):
    """One letter by a word in it, which is read and filed."""
    act(page, "rcmail.env.search_mods = {INBOX: {text: 1}}; $('#mailsearchform').val('needle'); rcmail.command('search')")
    check(len(shown(page)) == 1, f"found: {shown(page)}")
    page.run("rcmail.message_list.select_first()")
    page.until("$('#messagecontframe')[0].contentDocument.body.innerText.includes('letter 7, with a needle')", "the letter is not shown")
    act(page, "rcmail.command('move', 'Archive')")
    got = client.fetch_all("Archive")[1]
    check([body for _, body in got] == [mails[7]] and client.status("INBOX")["MESSAGES"] == len(mails) - 1, f"the letter is not in the archive, but {got}")


def shares(page, url, client, bob, team):
    """The team's mailbox is there as its own ones are; a folder of hers is shared with Bob."""
    act(page, f"rcmail.command('list', 'Shared/{team}/INBOX')")
    check(shown(page) == ["for the team"], f"the team's INBOX: {shown(page)}")
    page.open(f"{url}?_task=settings&_action=edit-folder&_mbox=Archive")
    page.until("!!rcmail.acl_list && !rcmail.busy", "no list of who may see a folder")
    page.run("rcmail.command('acl-create')")
    page.until("$('#acluser:visible').length", "nobody can be added")
    page.run(f"$('#acluser').val('{bob}'); rcmail.command('acl-save')")
    page.until(f"$('#acltable').text().includes('{bob}') || $('table.options-table').text().includes('{bob}')", "Bob is not added")
    rights = client.do("GETACL Archive")[0][0].decode()
    check(re.search(f'"?{bob}"? "?lrs', rights), f"Bob's rights: {rights}")


def run(t):
    needs("roundcube-core", "roundcube-plugins", "roundcube-sqlite3", "php-cli", "chromium")
    cluster = t.cluster(settings=["limits.password_cost=1"])
    ann, bob, team = cluster.add_users(3)
    cluster.nodes[0].ctl("user", "quota", ann, "20K")
    cluster.nodes[0].ctl("share", "add", team, ann)
    client, mails = Imap(cluster.nodes[0], ann), letters(60)
    for mail in mails:
        client.append("INBOX", mail)
    client.append(f"Shared/{team}/INBOX", b"Subject: for the team\r\n\r\nx\r\n")
    server = Roundcube(cluster, t.folder("roundcube"))
    t.cleanups.append(server.end)
    page = Browser(t.folder("browser"))
    t.cleanups.append(page.end)
    log_in(page, server.url, ann)
    t.say("logged in")
    lists(page, mails)
    t.say("lists by date and by sender, threads")
    finds(page, client, mails)
    full = page.run("$(rcmail.gui_objects.quotadisplay).text()")
    check(full == "60%", f"the quota is used up by {full}")
    shares(page, server.url, client, bob, team)
    t.say("found, filed and shared")
    sends(page, server.url, cluster.nodes[1], ann, bob)
    check(not refused(server.dir), f"refused: {refused(server.dir)}")
    t.say("sent")
    client.logout()
    cluster.verify()
