#!/usr/bin/env python3
"""Runs Apple's CalDAVTester against a local node and a private Cyrus, with the same files and features, and counts the results.

Needs Python 2.7, checkouts of github.com/apple/ccs-caldavtester and ccs-pycalendar side by side, maild and mailctl of the release
preset, and root for Cyrus. docs/internals/calendars.md has the results."""
import argparse
import collections
import contextlib
import http.client
import importlib
import os
import pathlib
import re
import ssl
import subprocess
import sys
import tempfile
from typing import Any
from xml.etree import ElementTree

sys.dont_write_bytecode = True
jmap: Any = importlib.import_module("jmap")
servers = jmap.servers
sys.path.append(os.path.join(servers.TOP, "tests/cluster"))
dns: Any = importlib.import_module("support.dns")

FILES = [f"CalDAV/{name}" for name in """
    add-member aclreports brief caldavIOP conditional copymove ctag current-user-principal delete depthreports encodedURIs errors
    expandproperty floating freebusy get ical-client mkcalendar nonascii options prefer propfind proppatch put recurrenceput reports
    sync-report well-known implicitallday impliciterrors implicitoptions implicitreschedule implicitscenario1 implicitscheduleagent
    implicitscheduletag implicitsecurity implicitsequence implicittodo schedulepost scheduleprops""".split()]
FILES += [f"CardDAV/{name}" for name in """
    ab-client add-member copymove current-user-principal errorcondition errors get mkcol nonascii propfind proppatch put reports
    sync-report well-known""".split()]
FEATURES = ["caldav", "carddav", "COPY Method", "MOVE Method", "Extended MKCOL", "add-member", "brief", "ctag", "current-user-principal",
            "expand-property", "implicit-scheduling", "prefer", "prefer-minimal", "prefer-noroot", "prefer-representation",
            "principal-match REPORT", "principal-property-search REPORT", "principal-search-property-set REPORT", "sync-report",
            "sync-report-limit", "well-known",
            "no-duplicate-uids", "split-calendars"]  # without these, setups store a UID twice (Cyrus refuses) or a VFREEBUSY (Merlion does)
# The suite ignores an empty value, so "?" stands for no suffix.
NAMES = {"merlion": {"calendar": "default", "addressbook": "default", "add-member": "?"},
         "cyrus": {"calendar": "Default", "addressbook": "Default", "add-member": "?action=add-member",
                   "inbox": "Inbox", "outbox": "Outbox"}}
# Comparisons skip each server's private marks, as the suite does for Apple's.
MARKS = ["X-JMAP-USEDEFAULTALERTS", "X-MERLION-DTSTAMP", "X-MERLION-SEQUENCE",
         "ATTENDEE:X-DTSTAMP", "ATTENDEE:X-SEQUENCE", "ATTENDEE:X-MERLION-DTSTAMP"]
USERS = 4


def ask(server: Any, user: str, method: str, path: str, body: str = "") -> bytes:
    with contextlib.closing(http.client.HTTPSConnection(*jmap.address_of(server, "web", 0), context=server.tls)) as connection:
        fields = {"Authorization": jmap.authorization(user), "Depth": "0", "Content-Type": "text/xml"}
        connection.request(method, path, body.encode(), fields)
        return connection.getresponse().read()


def user_add(server: Any, user: str, name: str) -> tuple[str, str, str]:
    """Returns the URLs of the principal and its two homes."""
    def href(path: str, element: str) -> str:
        answer = ask(server, user, "PROPFIND", path, f'<propfind xmlns="DAV:"><prop><{element}/></prop></propfind>')
        return ElementTree.fromstring(answer).findtext(".//{DAV:}prop//{DAV:}href", "").rstrip("/").replace("%40", "@")
    if server.name == "cyrus":
        server.add([user])
    else:
        server.apply([{"user": user, "name": name, "password": servers.PASSWORD}])
        client = jmap.Account(server, 0, user, server.tls)  # the suite expects no default reminder in an accepted meeting
        session = client.request("/.well-known/jmap")
        call = ["Preferences/set", {"accountId": session["primaryAccounts"][jmap.USING[1]], "values": {"reminder": ""}}, "0"]
        answer = client.request("/jmap/api", {"using": list(session["capabilities"]), "methodCalls": [call]})
        jmap.require(answer["methodResponses"][0][0] != "error", f"Preferences/set: {answer}")
        client.http.close()
    principal = href("/dav/principals/", "current-user-principal") + "/"
    calendars = href(principal, 'calendar-home-set xmlns="urn:ietf:params:xml:ns:caldav"')
    if server.name == "cyrus":
        ask(server, user, "MKCALENDAR", calendars + "/tasks/")
        ask(server, user, "PROPPATCH", principal,
            f'<propertyupdate xmlns="DAV:"><set><prop><displayname>{name}</displayname></prop></set></propertyupdate>')
    return principal, calendars, href(principal, 'addressbook-home-set xmlns="urn:ietf:params:xml:ns:carddav"')


def substitutions(server: Any, name: str, domain: str) -> dict[str, str]:
    values = {"root": "/dav/", "calendar_sync_extra_items": "[]", "calendar_sync_extra_count": "0", **NAMES[server.name]}
    if server.name == "cyrus" and "implicit" in name:
        values["tasks"] = "Default"  # where it delivers assigned tasks
    for i in range(1, USERS + 1):
        user = f"user{i:02}@{domain}"
        principal, calendars, books = user_add(server, user, f"User {i:02}")
        for keys, value in (("userid email", user), ("pswd", servers.PASSWORD), ("cuaddr cuaddrurn", f"mailto:{user}"),
                            ("principal principaluri", principal), ("calendarhome calendarhomealt", calendars), ("addressbookhome", books)):
            values |= {f"{key}{i}": value for key in keys.split()}
        values[f"principal{i}noslash"] = principal[:-1]
    for tree, path in ("principals", principal[:-1]), ("calendars", calendars), ("addressbooks", books):
        values[f"{tree}_users"] = values[f"{tree}_uids"] = os.path.dirname(path) + "/"
    user = f"i18nuser@{domain}"
    return values | {"i18nid": user, "i18nemail": user, "i18npswd": servers.PASSWORD, "i18ncuaddrurn": f"mailto:{user}",
                     "useradmin": user, "pswdadmin": servers.PASSWORD,
                     "i18ncalendarpath": user_add(server, user, "まだ")[1] + "/$calendar:"}


def configuration(checkout: pathlib.Path, server: Any, file: str, domain: str) -> bytes:
    """The suite's own, with the server's address, users and URLs."""
    root: Any = ElementTree.parse(checkout / "scripts/server/serverinfo.xml").getroot()
    host, port = jmap.address_of(server, "web", 0)
    for key, setting in {"host": host, "sslport": port, "nonsslport": port, "waitcount": 2, "waitdelay": 0.1, "waitsuccess": 1}.items():
        root.find(key).text = str(setting)
    root.find("features")[:] = [ElementTree.fromstring(f"<feature>{name}</feature>") for name in FEATURES]
    root.extend([ElementTree.fromstring(f"<calendardatafilter>{name}</calendardatafilter>") for name in MARKS])
    for key, value in substitutions(server, file, domain).items():
        root.find("substitutions").append(ElementTree.fromstring(f"<substitution><key>${key}:</key><value>{value}</value></substitution>"))
    return bytes(ElementTree.tostring(root))


def script(path: pathlib.Path) -> bytes:
    """The suite cleans up as a superuser, which Merlion does not have. Here each owner does it."""
    root = ElementTree.parse(path).getroot()
    for parent in root.findall(".//request/.."):
        for request in parent.findall("request[@user='$useradmin:'][method='DELETEALL']"):
            at = list(parent).index(request)
            parent[at:at + 1] = [
                ElementTree.fromstring(f'<request user="$userid{n}:" pswd="$pswd{n}:">'
                                       f"<method>DELETEALL</method><ruri>{uri.text}</ruri></request>")
                for uri in request.iter("ruri") for n in re.findall(r"path(\d+):", uri.text or "")]
    return bytes(ElementTree.tostring(root))


def results(a: argparse.Namespace, server: Any, name: str, domain: str) -> tuple[int, int]:
    """Passed and failed. A file whose setup fails counts as one failure."""
    info, tests, log = (a.logs.resolve() / f"{server.name}-{name.replace('/', '-')}.{suffix}" for suffix in ("info", "xml", "log"))
    info.write_bytes(configuration(a.checkout, server, name, domain))
    tests.write_bytes(script(a.checkout / f"scripts/tests/{name}.xml"))
    with log.open("wb") as out:
        subprocess.run([a.python, "testcaldav.py", "--ssl", "-s", info, "--print-details-onfail", tests], cwd=a.checkout,
                       env={**os.environ, "PYTHONPATH": "../ccs-pycalendar/src"}, stdout=out, stderr=out, check=False)
    summary = re.findall(r"^(?:PASSED|FAILED) \(.*", log.read_text(errors="replace"), re.MULTILINE)
    jmap.require(summary, f"the suite did not finish: see {log}")
    counts = collections.Counter({key: int(n) for key, n in re.findall(r"(\w+)=(\d+)", summary[-1])})
    return counts["ok"], counts["failed"] + counts["errors"]


def compare(a: argparse.Namespace, tested: list[Any], domains: list[str]) -> None:
    def show(title: str, numbers: Any) -> None:
        print(f"{title:32}" + "".join(f"{n:>16}" for n in numbers), flush=True)
    show("", (f"{server.name} {result}" for server in tested for result in ("passed", "failed")))
    rows = []
    for name, domain in zip(a.files, domains):
        tested[0].ctl(0, "domain", "add", domain)
        rows.append([n for server in tested for n in results(a, server, name, domain)])
        show(name, rows[-1])
    show("Total", map(sum, zip(*rows)))


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("checkout", type=pathlib.Path, help="of ccs-caldavtester")
    p.add_argument("--files", nargs="+", default=FILES, metavar="FILE", help=f"such as CalDAV/put (default: {len(FILES)} files)")
    p.add_argument("--python", default="python2.7", help="the suite's interpreter")
    p.add_argument("--cyrus", default="/", metavar="ROOT", help="where Debian's Cyrus packages are unpacked (default /), or none")
    p.add_argument("--logs", type=pathlib.Path, default="build/caldavtester", help="gets the failed requests (default %(default)s)")
    p.add_argument("--base-port", type=int, default=27000, help="uses 110 ports from here")
    a = p.parse_args()
    a.logs.mkdir(parents=True, exist_ok=True)
    domains = [f"d{i}.example.com" for i in range(len(a.files))]  # so that no file meets what another left behind
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-bench-"))
        os.chmod(directory, 0o755)  # Cyrus runs as another user
        resolver = dns.Dns()  # invitations to outsiders go nowhere
        stack.callback(resolver.end)
        tested = [servers.Merlion(directory, a.base_port, ["limits.password_cost=1", f"queue.resolvers={resolver.address}"], nodes=1)]
        stack.callback(tested[0].close)
        if a.cyrus != "none":
            options = f"calendar_user_address_set: {' '.join(domains)}\nsendmail: /bin/true\ncaldav_historical_age: -1\n"
            tested.append(servers.Cyrus(directory, a.base_port + 100, tested[0].ca, os.path.abspath(a.cyrus), "caldav carddav", options))
            stack.callback(tested[1].close)
        for server in tested:
            server.tls = ssl.create_default_context(cafile=os.path.join(tested[0].ca, "ca.pem"))
        compare(a, tested, domains)


if __name__ == "__main__":
    main()
