"""Roundcube's managesieve plugin in a browser makes filters, a vacation reply and a forward, which then act on mail.
Its settings are those of the manual."""
import json
import pathlib
import re

from support.browser import Browser
from support.cluster import check, free_base, needs, wait_for
from support.dns import Dns
from support.forward import Forward
from support.mail import Imap, Smtp
from support.managesieve import ManageSieve
from support.roundcube import Roundcube, log_in

CONF = """
$config['managesieve_host'] = 'tls://localhost:{port}';
$config['managesieve_conn_options'] = $tls;
"""
FOLDERS = ("Entw&APw-rfe", "R &- D")  # "Entwürfe" and "R & D"


def manual_settings():
    """The lines that the manual tells an operator to add."""
    pages = (pathlib.Path(__file__).resolve().parents[3] / "docs/guide").glob("*sieve.md")
    return "".join(line + "\n" for page in pages for line in re.findall(r"^ +(\$config\[.*;)$", page.read_text(), re.M))


def form_save(page, url, fields):
    """fields: {selector: value}."""
    page.run("window.previous = true")
    page.open(url)
    page.until(f"!window.previous && document.readyState == 'complete' && $({json.dumps(next(iter(fields)))}).length", f"no form at {url}")
    for selector, value in fields.items():
        check(page.run(f"$({json.dumps(selector)}).val({json.dumps(value)}).trigger('change').length"), f"the form has no {selector}")
    page.run("rcmail.managesieve_save()")


def subjects(node, user, mailbox):
    client = Imap(node, user)
    rows = client.fetch_all(mailbox)[1]
    client.logout()
    return [body.split(b"\r\nSubject: ")[1].split(b"\r\n")[0].decode() for _, body in rows]


def run(t):
    needs("roundcube-core", "roundcube-plugins", "roundcube-sqlite3", "php-cli", "chromium")
    dns = Dns({})
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=["limits.password_cost=1", f"queue.resolvers={dns.address}"])
    ann, bob, sam = cluster.add_users(3)
    node, port = cluster.nodes[0], free_base(2) + 1
    balancer = Forward(("127.0.0.1", port), [(n.host, n.port["sieve"]) for n in cluster.nodes])
    server = Roundcube(cluster, t.folder("roundcube"))
    with open(f"{server.dir}/config.inc.php", "a") as f:
        f.write(manual_settings() + CONF.format(port=port))
    page = Browser(t.folder("browser"))
    t.cleanups += [balancer.end, server.end, page.end]
    imap = Imap(node, ann)
    for folder in FOLDERS:
        imap.do(f'CREATE "{folder}"')
        imap.do(f'SUBSCRIBE "{folder}"')
    imap.logout()
    log_in(page, server.url, ann)
    client = ManageSieve(node, ann, cluster.tls)
    settings = f"{server.url}?_task=settings&_action=plugin.managesieve"

    def saved(text):
        def is_active():
            return b'"roundcube" ACTIVE' in client.ok(b"LISTSCRIPTS").data and text in client.script(b"roundcube")
        wait_for(is_active, 60, lambda: f"{text!r} is not saved; the page says: {page.run('document.body.innerText')}")
    page.open(settings)
    page.until("!!rcmail.filters_list && !rcmail.busy", "no list of filters")
    filters = dict(zip(("invoice", "draft", "study"), ("Archive", *FOLDERS)))
    for word, folder in filters.items():
        form_save(page, f"{settings}-action&_framed=1", {
            "[name=_name]": word, "[name='_header[0]']": "subject", "[name='_rule_op[0]']": "contains",
            "input[name^='_rule_target[0]']": word, "[name='_action_type[0]']": "fileinto", "[name='_action_mailbox[0]']": folder})
        saved(f"# rule:[{word}]".encode())
    form_save(page, f"{settings}-vacation", {"#vacation_subject": "Away", "#vacation_reason": "Back in März.", "#vacation_status": "on"})
    saved("Back in März.".encode())
    form_save(page, f"{settings}-forward", {"#action_target": bob, "#forward_action": "copy", "#forward_status": "on"})
    saved(b"redirect :copy")
    t.say("the filters, a vacation reply and a forward are saved")

    smtp = Smtp(cluster.nodes[1], "lmtp")
    for subject in (*filters, "a greeting"):
        smtp.send(sam, [ann], f"From: {sam}\r\nTo: {ann}\r\nSubject: {subject}\r\n\r\ntext\r\n".encode())
    smtp.quit()
    for user, mailbox, expected in (*((ann, folder, [word]) for word, folder in filters.items()), (ann, "INBOX", ["a greeting"]),
                                    (sam, "INBOX", ["Away"]), (bob, "INBOX", [*filters, "a greeting"])):
        found = subjects(node, user, mailbox)
        check(found == expected, f"{mailbox} of {user} has {found}, with this script:\n{client.script(b'roundcube').decode()}")
    t.say("all of them act")

    page.open(f"{settings}-action&_seteditraw=1&_set=roundcube&_framed=1")
    page.until("!!window.cmeditor", "no script editor")
    page.run("cmeditor.setValue('keep;\\nnonesuch;\\n'); cmeditor.save(); rcmail.managesieve_save()")
    page.until("rcmail.env.sieve_errors[0].line == 2", "the editor does not mark the error")
    client.close()
    cluster.verify()
