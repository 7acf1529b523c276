"""Thunderbird's calendar accepts invitations before it has synced, invites as a delegate, moves a meeting, and undoes changes."""
import re

from support.checks import same
from support.cluster import PASSWORD, Failure, Skipped, check, free_base, needs
from support.dav import Dav, made
from support.ical import Event, request_apply
from support.meetings import ANN, BOB, CAT, FAR, ROOM, Office, becomes, meeting, methods, params, send_imip
from support.thunderbird import Thunderbird

TOOLS = """
    const { MailServices } = ChromeUtils.importESModule("resource:///modules/MailServices.sys.mjs");
    const { CalEvent } = ChromeUtils.importESModule("resource:///modules/CalEvent.sys.mjs");
    const { CalAttendee } = ChromeUtils.importESModule("resource:///modules/CalAttendee.sys.mjs");
    const { CalTransactionManager } = ChromeUtils.importESModule("resource:///modules/CalTransactionManager.sys.mjs");
    const { cal } = ChromeUtils.importESModule("resource:///modules/calendar/calUtils.sys.mjs");
    const until = async (seen, what) => {
        for (let i = 0; i < 1200; i++, await new Promise(r => setTimeout(r, 50))) {
            const value = await seen();
            if (value)
                return value;
        }
        throw new Error("never seen: " + what);
    };
    const calendar = name => cal.manager.getCalendars().find(each => each.name == name);
    const sync = target => new Promise(done => {
        const observer = {
            QueryInterface: ChromeUtils.generateQI(["calIObserver"]), onLoad() { target.removeObserver(observer); done(); },
            onStartBatch() {}, onEndBatch() {}, onAddItem() {}, onModifyItem() {}, onDeleteItem() {}, onError() {}, onPropertyChanged() {}};
        target.addObserver(observer);
        target.refresh();
    });
    const unasked = {responseMode: Ci.calIItipItem.AUTO};
    const transact = (action, item, old) => window.doTransaction(action, item, item.calendar, old, null, unasked);
"""
# a: the address, b: the password, c: the ports, d: the CA, e: the realm
ACCOUNT = """
    Cc["@mozilla.org/security/x509certdb;1"].getService(Ci.nsIX509CertDB).addCertFromBase64(d, "CT,CT,CT");
    const secure = {socketType: Ci.nsMsgSocketType.SSL, authMethod: Ci.nsMsgAuthMethod.passwordCleartext};
    const server = MailServices.accounts.createIncomingServer(a, "localhost", "imap");
    Object.assign(server, {port: c.imaps, ...secure, password: b, valid: true});
    const smtp = MailServices.outgoingServer.createServer("smtp");
    Object.assign(smtp.QueryInterface(Ci.nsISmtpServer), {hostname: "localhost", port: c.submissions});
    Object.assign(smtp, {...secure, username: a, password: b});
    const identity = MailServices.accounts.createIdentity(), account = MailServices.accounts.createAccount();
    Object.assign(identity, {email: a, valid: true, smtpServerKey: smtp.key, doFcc: false});
    account.addIdentity(identity);
    account.incomingServer = server;
    server.performExpand(null);
    const login = Cc["@mozilla.org/login-manager/loginInfo;1"].createInstance(Ci.nsILoginInfo);
    login.init(`https://localhost:${c.web}`, null, e, a, b, "", "");
    await Services.logins.addLoginAsync(login);
    cal.manager.getCalendars().forEach(each => each.setProperty("disabled", true));
"""
# It syncs once, and then only when asked to.
SUBSCRIBE = """
    const added = cal.manager.createCalendar("caldav", Services.io.newURI(b));
    added.name = a;
    const identity = MailServices.accounts.allIdentities[0];
    const settings = {"cache.enabled": true, refreshInterval: 0, username: identity.email, "imip.identity.key": identity.key};
    Object.entries(settings).forEach(([name, value]) => added.setProperty(name, value));
    cal.manager.registerCalendar(added);
    await sync(calendar(a));
    await until(() => calendar(a).getProperty("capabilities.autoschedule.supported"), "the server's scheduling");
"""
ACCEPT = """
    const tabs = document.getElementById("tabmail"), root = MailServices.accounts.allServers.find(s => s.type == "imap").rootFolder;
    const inbox = await until(() => root.descendants.find(f => f.URI.endsWith("/INBOX")), "INBOX");
    tabs.currentAbout3Pane.displayFolder(inbox.URI);
    tabs.currentAbout3Pane.selectMessage(await until(() => [...inbox.messages].find(m => m.mime2DecodedSubject.includes(a)), "the mail"));
    const pane = await until(() => tabs.currentAboutMessage?.calImipBar?.itipItem?.getItemList()[0].id == a && tabs.currentAboutMessage, a);
    if (pane.calImipBar.foundItems.length)
        throw new Error("it has fetched the server's copy already: " + a);
    pane.document.getElementById("imipAcceptButton").doCommand();
    await until(() => calendar("own").getItem(a), "the accepted meeting");
"""
# The organizer is chosen as in the event dialog.
CREATE = """
    const item = Object.assign(new CalEvent(), {id: b, title: "Review", calendar: calendar(a)});
    Object.assign(item, {startDate: cal.createDateTime(c + "T090000Z"), endDate: cal.createDateTime(c + "T100000Z")});
    item.organizer = cal.itip.createOrganizer(item.calendar);
    for (const address of d)
        item.addAttendee(Object.assign(new CalAttendee(), {id: "mailto:" + address, participationStatus: "NEEDS-ACTION", rsvp: "TRUE"}));
    item.setProperty("X-MOZ-SEND-INVITATIONS", "TRUE");
    await transact("add", item, null);
"""
OPEN = "await sync(calendar(a)); const old = await calendar(a).getItem(b), item = old.clone();"
MOVE = OPEN + 'item.calendar = calendar(c); await transact("modify", item, old);'
POSTPONE = OPEN + """
    Object.assign(item, {startDate: cal.createDateTime(c + "T140000Z"), endDate: cal.createDateTime(c + "T150000Z")});
    await transact("modify", item, old);
"""
DELETE = OPEN + 'await transact("delete", old, null);'
UNDO = "await CalTransactionManager.getInstance().undo();"
SHOWS = "await sync(calendar(a)); return (await calendar(a).getItem(b))?.startDate.icalString ?? null;"


def stored(dav, path, uid):
    found = [text for text in dav.items(path).values() if Event(text).uid == uid]
    check(len(found) <= 1, f"{path} has {uid} {len(found)} times")
    return "".join(found)


def start_of(event):
    return event.master.value("DTSTART") if event and event.entries and not event.master.is_canceled else None


def guests_see(o, uid, start):
    """The colleague, the room, and an outsider who follows RFC 5546."""
    def outsider():
        held = None
        for message in map(Event, o.sent()):
            held = request_apply(held, message) if message.uid == uid else held
        return held
    becomes(lambda: [start_of(Event(stored(o.cat, o.cat.calendar, uid))), start_of(Event(stored(o.cat, o.room_calendar, uid))),
                     start_of(outsider())], [start] * 3, f"{uid}, for the colleague, the room and the outsider")


def accepts(o, do):
    def accept(uid):
        becomes(lambda: params(stored(o.bob, o.bob.calendar, uid), BOB), ["NEEDS-ACTION"], f"the server's copy of {uid}")
        do(ACCEPT, uid)
        becomes(lambda: params(stored(o.bob, o.bob.calendar, uid), BOB), ["ACCEPTED"], f"the guest's copy of {uid}")
    o.ann.store(meeting("inside", ANN, [BOB], summary="inside")).ok()
    accept("inside")
    becomes(lambda: params(o.ann.copy("inside"), BOB), ["ACCEPTED"], "the answer to a colleague")
    same(do(SHOWS, "own", "inside"), "20300107T090000Z", "the accepted meeting, in Thunderbird")
    send_imip(o, FAR, [BOB], "REQUEST", meeting("outside@sink.example", FAR, [BOB]), "outside@sink.example")
    accept("outside@sink.example")
    becomes(lambda: params("".join(o.sent()), BOB), ["ACCEPTED"], "the answer to an outsider")
    send_imip(o, FAR, [BOB], "REQUEST", meeting("unverified", FAR, [BOB]), "unverified", envelope="far@unverified.example")
    do(ACCEPT, "unverified")
    becomes(lambda: methods(o.sent(), "unverified"), ["REPLY"], "the answer to an invitation that the server has not filed")
    o.ann.store(o.ann.copy("inside").replace("T090000Z", "T110000Z")).ok()
    same(do(SHOWS, "own", "inside"), "20300107T110000Z", "a later update, in Thunderbird")


def delegates(o, do):
    do(CREATE, "boss", "delegated", "20300108", [CAT, ROOM, FAR])
    guests_see(o, "delegated", "20300108T090000Z")
    (organizer,) = Event(stored(o.ann, o.ann.calendar, "delegated")).all("ORGANIZER")
    same((organizer.address, organizer.params.get("SENT-BY")), (ANN, f'"mailto:{BOB}"'), "the organizer")
    do(POSTPONE, "boss", "delegated", "20300108")
    guests_see(o, "delegated", "20300108T140000Z")


def moves(o, do):
    do(CREATE, "own", "review", "20300109", [CAT, ROOM, FAR])
    guests_see(o, "review", "20300109T090000Z")
    for uid in "review", "inside":
        do(MOVE, "own", uid, "work")
        same([bool(stored(o.bob, path, uid)) for path in (o.bob.calendar, o.work)], [False, True], f"where {uid} is")
        same([bool(do(SHOWS, name, uid)) for name in ("own", "work")], [False, True], f"where Thunderbird shows {uid}")
    o.settle()
    guests_see(o, "review", "20300109T090000Z")
    same((methods(o.sent(), "review"), methods(o.mail(CAT), "review")), (["REQUEST"], ["REQUEST"]), "the mail about a moved meeting")
    check("DECLINED" not in o.ann.copy("inside"), "moving an invitation declines it")


def undoes(o, do):
    for script, args, start in (POSTPONE, ["20300109"], "20300109T140000Z"), (DELETE, [], None), (MOVE, ["own"], "20300109T090000Z"):
        do(script, "work", "review", *args)
        guests_see(o, "review", start)
        do(UNDO)
        o.settle()
        guests_see(o, "review", "20300109T090000Z")
        same(do(SHOWS, "work", "review"), "20300109T090000Z", "the meeting in Thunderbird")
        same(params(stored(o.bob, o.work, "review"), ROOM), ["ACCEPTED"], "the room's answer")


def run(t):
    needs("thunderbird")
    if t.quick:
        raise Skipped("it needs a large client, and runs without --quick")
    o = Office(t, 1, {"sink.example": [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]})
    o.ctl("settings", "set", "check.trusted", "none")
    o.ctl("calendar", "share", ANN, BOB, "--delegate", "--access", "write")
    o.ctl("calendar", "share", ROOM, CAT)
    o.work, o.room_calendar = made(o.bob, "work", "<D:displayname>Work</D:displayname>"), f"/dav/calendars/{ROOM}/default/"
    closed = free_base(2) + 1
    proxy = {f"network.proxy.{kind}{key}": value for kind in ("http", "ssl") for key, value in (("", "127.0.0.1"), ("_port", closed))}
    online = {"network.manage-offline-status": False, "offline.autoDetect": False}  # also with only a loopback interface
    program = Thunderbird(t.folder("thunderbird"), {"network.proxy.type": 1, **proxy, **online, "devtools.console.stdout.chrome": True})
    t.cleanups.append(program.end)

    def do(script, *args):
        try:
            return program.run(TOOLS + script, *args)
        except Failure:
            with open(t.folder("thunderbird") + "/log", errors="replace") as log:
                print("".join(line for line in log if line.strip() and "gtk_" not in line)[-3000:])
            raise

    def subscribe(name, path):
        do(SUBSCRIBE, name, f"https://localhost:{o.node.port['web']}{path}")

    realm = re.search(r'Basic realm="(.*?)"', str(Dav(o.node).http("PROPFIND", "/dav/").headers))[1]
    with open(o.cluster.ca) as f:
        do(ACCOUNT, BOB, PASSWORD, o.node.port, "".join(line.strip() for line in f if "-----" not in line), realm)
    subscribe("own", o.bob.calendar)
    accepts(o, do)  # with more calendars, Thunderbird would ask for one
    t.say("accepts")
    subscribe("work", o.work)
    subscribe("boss", o.ann.calendar)
    for part in delegates, moves, undoes:
        part(o, do)
        t.say(part.__name__)
