"""vdirsyncer and python-caldav, unmodified, discover the server and keep calendars and contacts in step through it.
Requests like those in public bug reports stand in for clients that cannot run here."""
import datetime
import importlib
import pathlib
import subprocess

from support.addresses import ANN
from support.checks import same
from support.cluster import PASSWORD, check, needs
from support.dav import ZONE, Dav, calendar, card, event, made, prop, sync_body

PAIR = """
[pair {kind}]
a = "{kind}_here"
b = "{kind}_there"
collections = ["from a", "from b"]
[storage {kind}_here]
type = "filesystem"
path = "{folder}/{kind}"
fileext = "{suffix}"
[storage {kind}_there]
type = "{kind}"
url = "{url}"
username = "{user}"
password = "{password}"
verify = "{ca}"
"""


def vdirsyncer(ann, url, ca, folder):
    def command(word):
        r = subprocess.run(["vdirsyncer", "-c", folder / "config", word], input="y\n" * 9, capture_output=True, text=True, timeout=300)
        check(r.returncode == 0, f"vdirsyncer {word}: {r.stdout}{r.stderr}")

    def synchronize(expected):
        command("sync")
        for (local, remote), texts in zip(((trips, ann.calendars + "trips/"), (book, ann.contacts)), expected):
            same(sorted(p.read_bytes().decode() for p in local.glob("*.*")), texts, local)
            same(sorted(ann.items(remote).values()), texts, remote)
    trips, book = folder / "caldav/trips", folder / "carddav/default"
    for path in trips, book:
        path.mkdir(parents=True)
    (folder / "config").write_text(f'[general]\nstatus_path = "{folder}/status"\n' + "".join(
        PAIR.format(kind=kind, suffix=suffix, folder=folder, url=url, user=ANN, password=PASSWORD, ca=ca)
        for kind, suffix in (("caldav", ".ics"), ("carddav", ".vcf"))))
    for uid in "ab":
        (trips / f"{uid}.ics").write_bytes(event(uid).encode())
    ann.put(ann.contacts + "wei%20chen@home.vcf", card("w", "陈伟")).ok()
    command("discover")
    synchronize([[event("a"), event("b")], [card("w", "陈伟")]])
    (trips / "a.ics").unlink()
    ann.put(ann.calendars + "trips/b.ics", event("b", summary="Moved")).ok()
    next(book.glob("*.vcf")).write_bytes(card("w", "Chen Wei").encode())
    synchronize([[event("b", summary="Moved")], [card("w", "Chen Wei")]])


def python_caldav(url, ca):
    client = importlib.import_module("caldav").DAVClient(url, username=ANN, password=PASSWORD, ssl_verify_cert=ca)
    client.session.trust_env = False
    principal = client.principal()
    work = principal.make_calendar(name="Work")
    check({"Calendar", "Tasks", "Work"} <= {c.name for c in principal.calendars()}, "the list of calendars")
    weekly = work.save_event(event("weekly@example.org", "RRULE:FREQ=WEEKLY"))
    state = work.objects_by_sync_token(load_objects=True)
    task = work.save_todo(event("task", kind="VTODO"))
    day = datetime.datetime(2030, 1, 14, tzinfo=datetime.timezone.utc)
    found, = work.search(event=True, start=day, end=day + datetime.timedelta(days=1), expand=True)
    check("20300114T090000Z" in found.data, f"the second instance: {found.data}")
    same(len(work.todos()), 1, "open tasks")
    task.complete()
    same(work.todos(), [], "after the task is done")
    same(work.event_by_uid("weekly@example.org").url.canonical(), weekly.url.canonical(), "by UID")
    weekly.delete()
    same(list(map(len, state.sync())), [1, 1], "changed and deleted")
    work.delete()


def apple(ann):
    path = made(ann, "2B2BEB1A-29E8", '<A:calendar-color symbolic-color="blue">#1BADF8FF</A:calendar-color>',
                "<C:calendar-free-busy-set><YES/></C:calendar-free-busy-set>", "<A:calendar-order>5</A:calendar-order>",
                "<C:schedule-calendar-transp><C:opaque/></C:schedule-calendar-transp>",
                f"<C:calendar-timezone>{calendar(*ZONE)}</C:calendar-timezone>")
    for target, name in (ann.calendars, "C:default-alarm-vevent-date"), (ann.calendars + "inbox/", "CS:calendar-availability"), \
            (ann.addressbooks, "CS:me-card"), (path, "A:calendar-order"):
        same(ann.proppatch(target, f"<{name}>1</{name}>"), {name: 200}, "macOS stops after a refused PROPPATCH")
    ann.xml("REPORT", "/dav/principals/", "<D:principal-search-property-set/>").ok()
    return path


def flawed_items(ann, path):
    """Without an ETag, the client fetches the repaired item."""
    place = 'X-APPLE-STRUCTURED-LOCATION;VALUE=URI;X-TITLE="1 Main St{}Springfield":geo:1,2'
    for href, given, stored in ((path + "place", event("p", place.format("\n")), event("p", place.format("\r\n \\n"))),
                                (ann.contacts + "pasted", card("p", "P\x01", "NOTE:a\vb"), card("p", "P", "NOTE:a\\nb"))):
        same((ann.put(href, given).ok().headers.get("ETag"), ann.get(href)), (None, stored), href)
    same(list(ann.report(path, sync_body(), depth=1)), [path + "place"], "Thunderbird's Depth")
    data = prop('<CR:address-data content-type="text/vcard" version="4.0"/>')
    found = ann.report(ann.contacts, f"<CR:addressbook-multiget>{data}<D:href>{href}</D:href></CR:addressbook-multiget>")
    same(found[href]["CR:address-data"].text, stored, "DAVx5 asks for vCard 4, and reads either version")


def run(t):
    needs("vdirsyncer", "python3-caldav")
    cluster = t.cluster(nodes=1, settings=["limits.password_cost=1"])
    node, = cluster.nodes
    node.ctl("domain", "add", "example.org")
    node.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")
    url = f"https://{node.host}:{node.port['web']}/"
    vdirsyncer(Dav(node, ANN), url, cluster.ca, pathlib.Path(cluster.dir) / "vdirsyncer")
    python_caldav(url, cluster.ca)
    ann = Dav(node, ANN)
    flawed_items(ann, apple(ann))
