"""The time zones of docs/guide/mailctl.md. Python's zoneinfo says what is right."""
import datetime
import json
import re
import zoneinfo

from support.api import Api
from support.cluster import check, wait_for
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.smtp import send

TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d (?:UTC|[+-]\d\d:\d\d)"


def printed(ms, zone):
    text = datetime.datetime.fromtimestamp(ms // 1000, zoneinfo.ZoneInfo(zone)).isoformat(" ")
    return f"{text[:19]} {text[19:].replace('+00:00', 'UTC')}"


def tables(node, ann):
    send(Smtp(node), "out@remote.example", [ann], b"From: out@remote.example\r\nSubject: when\r\nMessage-ID: <when@x>\r\n\r\n")
    wait_for(lambda: re.search(TIME, node.ctl("trace", "<when@x>", ok=False).stdout), 60, "the message has no trace")
    ms = ask(node, "audit")["commands"][-1]["time_ms"]
    for option, zone in (("", "UTC"), ("Asia/Singapore", "Asia/Singapore"), ("America/St_Johns", "America/St_Johns"),
                         ("+05:45", "Asia/Kathmandu"), ("-10:00", "Pacific/Honolulu")):
        options = ["--time-zone", option] if option else []
        shown = node.ctl("audit", *options).stdout
        check(printed(ms, zone) in shown, f"{option}: no {printed(ms, zone)} in {shown}")
        first = re.search(TIME, node.ctl("trace", "<when@x>", *options).stdout)[0]
        offsets = [printed(moment, zone)[19:] for moment in (ms, ask(node, "cluster", "time")["time_ms"])]
        check(first[19:] in offsets, f"{option}: the trace has the time {first}")
        second = [printed(ms, zone), printed(ms + 1000, zone)]
        for (since, until), more in ((second, []), ([text[:19] for text in second], options)):
            found = [row["time_ms"] for row in ask(node, "audit", "--since", since, "--until", until, *more)["commands"]]
            check(ms in found, f"--since {since} {more}: {found} lacks {ms}")
    for zone in ("Asia/Singapur", "../../../etc/passwd", "Asia", "+25:00", "8"):
        check(node.ctl("audit", "--time-zone", zone, ok=False).returncode == 2, f"--time-zone {zone} is accepted")
        check(node.ctl("settings", "set", "time_zone", zone, ok=False).returncode == 2, f"time_zone {zone} is accepted")


def vacation(node, ann):
    def period():
        reply = ask(node, "user", "vacation", ann)
        return reply["from"], reply["until"]

    days = ["user", "vacation", ann, "--text", "Away.", "--from", "2036-03-24", "--until", "2036-03-30"]
    shown = node.ctl(*days, "--time-zone", "Europe/Berlin").stdout  # summer time begins on the last day
    check(period() == ("2036-03-23 23:00", "2036-03-30 22:00"), f"in Berlin: {period()}")
    check("2036-03-24 +01:00" in shown and "2036-03-30 +02:00" in shown, shown)
    node.ctl("user", "vacation", ann, "--text", "Back soon.", "--from", "2036-03-24 +01:00", "--until", "2036-03-30 +02:00")
    check(period() == ("2036-03-23 23:00", "2036-03-30 22:00"), f"as printed: {period()}")

    node.ctl("settings", "set", "time_zone", "Asia/Singapore")
    check(period() == ("2036-03-23 23:00 UTC", "2036-03-30 22:00 UTC"), f"the setting has moved the stored dates: {period()}")
    shown = node.ctl(*days).stdout
    check(period() == ("2036-03-23 16:00 UTC", "2036-03-30 16:00 UTC") and "2036-03-30 +08:00" in shown, f"{period()}: {shown}")
    node.ctl(*days, "--time-zone", "UTC")
    node.ctl("apply", "-", "--yes", text=node.ctl("export").stdout)
    check(period() == ("2036-03-24 UTC", "2036-03-30 UTC"), f"with --time-zone UTC, and after export and apply: {period()}")

    api = Api.with_token(node, "--role", "administrator")
    for zone, start, end, wanted in (  # days on which the clocks change, then skipped and repeated times
            ("Europe/Berlin", "2036-03-24", "2036-03-30", ("2036-03-23 23:00 UTC", "2036-03-30 22:00 UTC")),
            ("Europe/Berlin", "2036-03-30 02:30", "2036-10-26 02:30", ("2036-03-30 01:30 UTC", "2036-10-26 00:30 UTC")),
            ("America/New_York", "2036-03-09 02:30", "2036-11-02 01:30", ("2036-03-09 07:30 UTC", "2036-11-02 05:30 UTC"))):
        reply = {"text": "Away.", "from": start, "until": end}
        lines = json.dumps({"vacation": ann, **reply}) + "\n" + json.dumps({"setting": "time_zone", "value": zone})
        for way, call in (("apply", lambda: node.ctl("apply", "-", "--yes", text=lines)),
                          ("the API", lambda: api.call("user vacation", address=ann, **reply)),
                          ("mailctl", lambda: node.ctl(*days[:5], "--from", start, "--until", end))):
            node.ctl("user", "vacation", ann, "--off")
            call()
            check(period() == wanted, f"{start} to {end} in {zone}, through {way}: {period()}")


def selections(node, ann):
    """An hour ago in the cluster's zone is before the mail that has just arrived, although it is hours from now in UTC."""
    node.ctl("settings", "set", "time_zone", "Asia/Singapore")
    then = printed(ask(node, "cluster", "time")["time_ms"] - 3600000, "Asia/Singapore")[:19]
    api = Api.with_token(node, "--role", "administrator")
    api.call("mail purge", user=[ann], subject="when", until=then)
    node.ctl("mail", "purge", "--user", ann, "--subject", "when", "--until", then, "--yes")
    check("when" in node.ctl("mail", "search", "--user", ann, "--since", then).stdout, "the purge has taken later mail")
    offline = node.ctl("import", "imap://localhost", "--user", ann, "--new-since", then, "--socket", node.data + "/none", ok=False)
    check(offline.returncode == 2 and "offset is required" in offline.stderr, offline.stderr)


def imap_days(node, ann):
    """Messages at the first and last second of days of 23, 24 and 25 hours. In Santiago, one of them has no midnight."""
    client = Imap(node, ann)
    cases = {"Asia/Singapore": "2026-01-05", "Europe/Berlin": "2026-10-25", "America/Santiago": "2026-09-06", "UTC": "2026-01-05"}
    for zone, day in cases.items():
        node.ctl("settings", "set", "time_zone", zone)
        midnight = datetime.datetime.fromisoformat(day).replace(tzinfo=zoneinfo.ZoneInfo(zone))
        edges = [(midnight + datetime.timedelta(days)).astimezone(datetime.timezone.utc) for days in (0, 1)]
        dates = [f'"{edge - datetime.timedelta(seconds=back):%d-%b-%Y %H:%M:%S} +0000"' for edge in edges for back in (1, 0)]
        client.do(f"CREATE {zone}")
        client.do(f"APPEND {zone}" + "".join(f" {date} {{}}" for date in dates), *[b"Date: 5 Jan 2026 23:00 -0800\r\n\r\n"] * 4)
        client.select(zone)
        found = [client.do(f"SEARCH {key} {midnight:%d-%b-%Y}")[0][0][9:] for key in ("BEFORE", "ON", "SINCE")]
        check(found == [b"1", b"2 3", b"2 3 4"], f"{zone}: {found}")
        check(client.do("SEARCH SENTON 5-Jan-2026")[0][0].endswith(b"1 2 3 4"), f"{zone} changes the day of the Date field")
        check(dates[0].lstrip('"0').encode() in client.do("FETCH 1 INTERNALDATE")[0][0], f"{zone} changes INTERNALDATE")
    client.logout()


def run(t):
    cluster = t.cluster(nodes=1)
    ann = cluster.add_users(1)[0]
    tables(cluster.nodes[0], ann)
    vacation(cluster.nodes[0], ann)
    selections(cluster.nodes[0], ann)
    imap_days(cluster.nodes[0], ann)
