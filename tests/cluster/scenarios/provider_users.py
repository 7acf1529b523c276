"""Users from the exports of Microsoft 365, Google Workspace and cPanel, and IMAP clients that keep cPanel's prefix "INBOX."."""
import imaplib
import json
import pathlib
import re
import subprocess

from support.cluster import PASSWORD, check, needs
from support.provider_exports import EXPORTS
from support.submit import Submit, message


def exports_are_read(t, node):
    def declared():
        lines = [json.loads(line) for line in node.ctl("export").stdout.splitlines() if line.startswith("{")]
        return ({x["user"].split("@")[0]: x.get("state", "active") for x in lines if "user" in x},
                {x["alias"]: x["targets"] for x in lines if "alias" in x})

    folder = pathlib.Path(t.folder("exports"))
    (folder / "example.org").mkdir()
    hashed = subprocess.check_output(["openssl", "passwd", "-6", PASSWORD], text=True).strip()
    node.ctl("domain", "add", "example.org")
    node.ctl("apply", "-", text='{"domain": "example.net", "alias_of": "example.org"}\n')
    said = ""
    for name, text in EXPORTS.items():
        (folder / name).write_text(text.replace("HASH", hashed))
        result = node.ctl("apply", str(folder / name), ok=False)
        check(result.returncode == (name == "admin-center.csv"), result)
        said += result.stdout + result.stderr
    users, aliases = declared()
    check(users == dict.fromkeys(("ann", "di", "flo"), "active") | dict.fromkeys(("bob", "cy", "ed", "gus", "hal"), "no-login"), users)
    owners = {"ann.lee": "ann", "r+d": "ann", "robert": "bob", "cyril": "cy"}
    check(aliases == {f"{alias}@example.org": [f"{user}@example.org"] for alias, user in owners.items()}, aliases)
    check("a@sold.example is ignored" in said and "Line 4: skipped as a guest" in said and "Line 5: skipped" in said, said)
    check("without a usable address are left out: 1." in said, said)
    node.ctl("apply", "-", text=EXPORTS["admin-center.csv"].partition("Admin,")[0] + ",,,,\n")  # a guest and an empty row
    nameless = node.ctl("user", "import", "-", text="Staff\nname,user\nAnn,ann@example.org\nZoe,\n", ok=False)
    check(nameless.returncode == 1 and "left out: 1." in nameless.stderr, nameless)

    node.ctl("user", "unlock", "gus@example.org")
    node.ctl("user", "lock", "ann@example.org", "--yes")
    before = declared()
    for name in EXPORTS:
        result = node.ctl("user", "import", str(folder / name), ok=False)
        check(result.returncode == (name == "admin-center.csv"), result)
    check(declared() == before, "an export changes the state of existing users")
    refused = node.ctl("apply", "-", text=EXPORTS["example.org/shadow"], ok=False)
    check(refused.returncode == 2 and "does not name its domain" in refused.stderr, refused)


def invalid_rows_are_skipped(t, node):
    table = ("user,quota,password\nida@example.org,1G\njo@example.org,much\nkim@sold.example,\nlou@example.org,,$6$hash\n"
             "max@example.org,2G\nnot an address\n")
    words = ("user", "import", "-", "--passwords", str(pathlib.Path(t.folder("skipped")) / "passwords"))

    def added():
        return sorted(set(re.findall(r"\b(ida|jo|kim|lou|max)@", node.ctl("export").stdout)))
    check(node.ctl(*words, text=table, ok=False).returncode == 2 and not added(), "an invalid row does not stop a plain import")
    dry = node.ctl(*words, "--skip-invalid", "--dry-run", "--json", text=table, ok=False)
    said = json.loads(dry.stdout)
    check(dry.returncode == 1 and (said["skipped"], said["to_make"], len(said["notes"])) == (4, 2, 4) and not added(), dry)
    done = node.ctl(*words, "--skip-invalid", text=table, ok=False)
    check(done.returncode == 1 and added() == ["ida", "max"] and "4 invalid lines skipped" in done.stdout, done)
    check(all(line in done.stderr for line in ("line 3: the quota", ":4: kim@", "line 5: the password", ":7: not an")), done.stderr)
    node.ctl(*words, "--skip-invalid", text="user\nida@example.org\n")
    for second in "lou@example.org,desk@example.org", "desk@example.org,":
        both = node.ctl(*words, "--skip-invalid", text=f"user,aliases\njo@example.org,desk@example.org\n{second}\n", ok=False)
        check(both.returncode == 2 and "already declared on line 2" in both.stderr and added() == ["ida", "max"], both)


def sieve_dates_are_local(t, node, user):
    """Rules from Dovecot expect the server's zone, with the offset that applies on the date."""
    node.ctl("settings", "set", "time_zone", "Europe/Berlin")
    script = ('require ["date", "fileinto", "mailbox", "variables"];\n'
              'if date :matches "x-sent" "iso8601" "*" { fileinto :create "${1}"; }\n'
              'if date :zone "+0000" "x-sent" "day" "30" { fileinto :create "utc"; }\n'
              'if currentdate "zone" ["+0100", "+0200"] { fileinto :create "now"; }\n')
    node.ctl("sieve", "put", user, "dates", "-", "--activate", text=script)
    client = Submit(node, user)
    for month in "Jan", "Jun":
        client.send(user, [user], f"X-Sent: 30 {month} 2026 22:30:00 +0000\r\n".encode() + message(month, user, user))
    client.close()
    expected = {"2026-01-30T23:30:00+01:00", "2026-07-01T00:30:00+02:00", "utc", "now"}
    names = {row["name"] for row in json.loads(node.ctl("mailbox", "list", user, "--json").stdout)["mailboxes"]}
    check(expected <= names, names)
    sample = pathlib.Path(t.folder("sieve")) / "message.eml"
    sample.write_text("X-Sent: 30 Jun 2026 22:30:00 +0000\n\ntext\n")
    for options, date in ((), "2026-07-01T00:30:00+02:00"), (("--time-zone", "+08:00"), "2026-07-01T06:30:00+08:00"):
        said = node.ctl("sieve", "test", "-", str(sample), *options, text=script).stdout
        check(date in said, said)


def login(node, user):
    client = imaplib.IMAP4_SSL("localhost", node.port["imaps"], ssl_context=node.cluster.tls)
    client.login(user, PASSWORD)
    return client


def listed(client, reference, pattern):
    return sorted(re.search(r'"." "?(.*?)"?$', line.decode())[1] for line in client.list(reference, pattern)[1] if line)


def prefix_is_kept(t, node, outsider):
    user = "gus@example.org"
    plain = login(node, user)
    for name in "Lists/v1.2", "INBOX/Later":
        plain.create(name)
    check(node.ctl("settings", "set", "imap.inbox_prefix", "INBOX.", ok=False).returncode == 2, "a bad value is accepted")
    node.ctl("settings", "set", "imap.inbox_prefix", "Example.org")
    check(login(node, outsider).namespace()[1][0].startswith(b'(("" "/"))'), "another domain gets the prefix")
    old = login(node, user)
    check(old.namespace()[1][0].startswith(b'(("INBOX." "."))'), old.namespace())
    for arguments, expected in {('""', "%"): ["INBOX"], ("inbox.", "L*"): ["INBOX.Lists", "INBOX.Lists.v1/2"], ('""', "Lists"): [],
                                ('""', "INBOX.I%"): ["INBOX.INBOX"], ('""', "INBOX.Lists"): ["INBOX.Lists"],
                                ('""', "%.%.%"): ["INBOX.INBOX.Later", "INBOX.Lists.v1/2"]}.items():
        check(listed(old, *arguments) == expected, (arguments, listed(old, *arguments)))
    check(len(listed(old, '""', "INBOX*")) == len(listed(plain, '""', "*")) + 1, "not every folder is listed once")
    for result in (old.create("INBOX.New.2026."), old.rename("INBOX.New", "INBOX.Clients"),
                   old.append("INBOX.Clients.2026", None, None, message("kept", user, user))):
        check(result[0] == "OK", result)
    check(old.status("INBOX.Clients.2026", "(MESSAGES)")[1] == [b'"INBOX.Clients.2026" (MESSAGES 1)'], "STATUS has another name")
    check(plain.select("Clients/2026") == ("OK", [b"1"]), "the stored name has the prefix")
    check(old.rename("INBOX.INBOX", "INBOX.X")[0] == old.select("Lists")[0] == "NO", "a mailbox has two names")

    old.delete("INBOX.Lists.v1/2")  # mbsync stores no slash
    folder = pathlib.Path(t.folder("mbsync"))
    (folder / "rc").write_text(
        f'IMAPStore far\nTunnel "openssl s_client -quiet -no_ign_eof -connect {node.host}:{node.port["imaps"]} 2>/dev/null"\nSSLType None\n'
        f"User {user}\nPass \"{PASSWORD}\"\nAuthMechs LOGIN\nPath INBOX.\nPathDelimiter .\n\nMaildirStore near\nPath {folder}/\n"
        f"Inbox {folder}/in\nSubFolders Verbatim\n\nChannel all\nFar :far:\nNear :near:\nPatterns Clients*\nCreate Near\nSyncState *\n")
    synced = subprocess.run(["mbsync", "-c", folder / "rc", "-a"], capture_output=True, timeout=120)
    check(synced.returncode == 0 and len(list(folder.glob("Clients/2026/new/*"))) == 1, synced)


def run(t):
    needs("isync")
    cluster = t.cluster(nodes=1)
    exports_are_read(t, cluster.nodes[0])
    invalid_rows_are_skipped(t, cluster.nodes[0])
    outsider = cluster.add_users(1)[0]
    prefix_is_kept(t, cluster.nodes[0], outsider)
    sieve_dates_are_local(t, cluster.nodes[0], outsider)
