"""The API's download of a user's mail, as Python's zipfile reads it: every byte, safe paths, and never complete after a failure."""
import contextlib
import hashlib
import http.client
import io
import json
import os
import pathlib
import ssl
import zipfile

from support.api import Api
from support.body_corruption import damage, records
from support.cluster import PASSWORD, Failure, check, wait_for
from support.dav import Dav, card, event
from support.mail import Imap
from support.mailctl import ask

FOLDERS = {"INBOX": "INBOX", "a/b": "a/b", "a/b.": "a/b%2E", "c:\\\\d": "c%3A%5Cd", "nul.txt": "%6Eul.txt", "&AOk-": "é"}


def message(name, size=0):
    return f"Subject: {name}\r\n\r\n".encode() + b"".join(os.urandom(499).hex().encode() + b"\r\n" for _ in range(size // 1000))


def contents(data):
    """{directory: the sorted texts}"""
    found = {}
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        check(len(set(archive.namelist())) == len(archive.namelist()), "a path occurs twice")
        for name in archive.namelist():
            if not name.endswith("/"):
                found.setdefault(os.path.dirname(name), []).append(archive.read(name))
    return {name: sorted(texts) for name, texts in found.items()}


def expect_outcome(node, user, start):
    def outcomes():
        return [c["outcome"] for c in json.loads(node.ctl("audit", "user", "export", user, "--json").stdout)["commands"]]
    wait_for(lambda: any(outcome.startswith(start) for outcome in outcomes()), 60, lambda: f"{start}: {outcomes()}")


def complete(node, api, user):
    client, wanted = Imap(node, user), {}
    for name, path in FOLDERS.items():
        if name != "INBOX":
            client.do(f'CREATE "{name}"')
        wanted[path] = sorted(message(path, size) for size in (0, 500000 if name == "INBOX" else 1000))
        for text in wanted[path]:
            client.append(name, text)
    client.select("a/b")
    for _ in range(7):  # more than a page
        client.do('COPY 1:* "a/b"')
    wanted["a/b"] = sorted(wanted["a/b"] * 128)
    client.logout()
    found = contents(api.call("user download", address=user))
    check(found == wanted, f"the archive has { {name: len(texts) for name, texts in found.items()} }")
    expect_outcome(node, user, "done")


def held(node, api, user):
    """What a legal hold retains is in the download and in `mailctl user export`, apart from the live mail."""
    def exported(directory):
        found = {}
        for path in filter(pathlib.Path.is_file, pathlib.Path(directory).glob("legal-hold/**/*")):
            found.setdefault(str(path.parent.relative_to(directory)), []).append(path.read_bytes())
        return {name: sorted(texts) for name, texts in found.items()}

    def downloaded():
        return {name: texts for name, texts in contents(api.call("user download", address=user)).items() if "legal-hold" in name}
    client, dav = Imap(node, user), Dav(node, user)
    texts = sorted(message("deal", size) for size in (0, 500000, 1000))
    client.do("CREATE Deals/..x")
    for text in texts:
        client.append("Deals/..x", text)
    client.select("Deals/..x")
    for _ in range(5):
        client.do("COPY 1:* Deals/..x")
    client.append("INBOX", message("live"))
    client.do("UNSELECT")
    client.append("Sent", texts[0])
    client.select("Sent")
    client.do(r"STORE 1 +FLAGS (\Deleted)")
    client.do("CLOSE")
    check(not downloaded(), "deleted mail is exported without a hold")
    node.ctl("user", "hold", user)
    for path, text in (dav.calendar + "s.ics", event("s", summary="Signing")), (dav.contacts + "b.vcf", card("b", "Broker")):
        dav.put(path, text).ok()
        dav.delete(path).ok()
    client.do("DELETE Deals/..x")
    client.logout()
    found = downloaded()
    wanted = {"legal-hold/mail/Deals/%2E.x": sorted(texts * 32), "legal-hold/mail/Sent": texts[:1], "legal-hold": found["legal-hold"]}
    check(found == wanted, f"the archive has { {name: len(texts) for name, texts in found.items()} }")
    items = b"".join(found["legal-hold"])
    check(b"SUMMARY:Signing" in items and b"FN:Broker" in items, items)
    directory = node.data + "-held"
    for _ in range(2):
        result = ask(node, "user", "export", user, directory, "--format", "mbox")
        check((result["messages"], result["held_messages"], result["held_items"]) == (1, 97, 2) and exported(directory) == wanted, result)
    node.ctl("user", "add", "copy@other.example", "--password-stdin", text=PASSWORD)
    node.ctl("import", directory, "--user", "copy@other.example")
    check(ask(node, "user", "show", "copy@other.example")["messages"] == 1, "the import has taken held mail")
    node.ctl("role", "grant", user, "domain-administrator", "--domain", "other.example", "--yes")
    own = Api(node)
    own.login(user, PASSWORD)
    check("not below yours" in str(own.refused("user download", address=user)), "the user's own download reveals the hold")
    node.ctl("user", "release", user, "--yes")
    r = node.ctl("user", "export", user, directory, "--format", "mbox", ok=False)
    check(r.returncode == 1 and "legal-hold remains" in r.stderr, f"an export after the hold's release: {r}")


@contextlib.contextmanager
def begun(api, user):
    """A download that has reached INBOX, which is too large for the buffers on the way."""
    with contextlib.closing(api.send(*api.encode("user download", {"address": user}))) as connection:
        with connection.getresponse() as response:
            check(response.status == 200, response.status)
            yield response, response.read(100000)


def expect_cut(response, start):
    try:
        response.read()
    except http.client.IncompleteRead as e:
        check(not zipfile.is_zipfile(io.BytesIO(start + e.partial)), "a part is taken for an archive")
    except (ConnectionError, ssl.SSLError):
        return
    else:
        raise Failure("a failed download looks complete")


def interrupted(node, api, user):
    client, large, small = Imap(node, user), message("large", 1000000), message("small")
    client.append("INBOX", large)
    client.append("Trash", small)
    client.select("INBOX")
    for _ in range(6):
        client.do("COPY 1:* INBOX")
    with begun(api, user) as (response, start):
        client.select("Trash")
        client.do("MOVE 1 Archive")  # which has been exported already
        found = contents(start + response.read())
    client.logout()
    check(found == {"INBOX": [large] * 64, "Archive": [small]}, {name: len(texts) for name, texts in found.items()})

    with begun(api, user):
        pass
    expect_outcome(node, user, "the download was interrupted")

    with begun(Api.with_token(node, "--role", "administrator", name="brief"), user) as (response, start):
        node.ctl("token", "remove", "brief", "--yes")
        expect_cut(response, start)
    expect_outcome(node, user, "the login or token has ended")


def lost_body(t, node, api, user):
    """Also: the node ends during a download. Its restart empties the caches."""
    client, text = Imap(node, user), message("lost", 400000)
    client.append("Trash", text)
    client.logout()
    with begun(api, user) as (response, start):
        (node.kill if t.quick else node.stop)()  # a stop waits for the stalled connection
        expect_cut(response, start)
    for place in records(node)[hashlib.sha256(text).digest()]:
        damage(place, place[2], "middle")
    node.start()
    wait_for(node.ready, 60, "the node does not serve")
    with begun(api, user) as (response, start):
        expect_cut(response, start)
    expect_outcome(node, user, "no reachable node has the body")


def run(t):
    cluster = t.cluster(nodes=1)
    node = cluster.nodes[0]
    cluster.add_users(2)
    ann, bob, eve = cluster.add_users(1, "other.example")
    api = Api.with_token(node, "--role", "domain-administrator", "--domain", "example.sg")
    check(api.refused("user download", address=eve).status == 403, "another domain's mail is downloaded")
    check(api.refused("user download", address=ann, account=3).status == 422, "a parameter is accepted")
    complete(node, api, ann)
    held(node, Api.with_token(node, "--role", "administrator"), eve)
    interrupted(node, api, bob)
    lost_body(t, node, api, bob)
