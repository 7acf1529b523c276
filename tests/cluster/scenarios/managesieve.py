"""ManageSieve: the same replies as Dovecot's, sieve-connect, limits, reads through other nodes, and how sessions end."""
import base64
import json
import os
import re
import subprocess
import types

from support.cluster import PASSWORD, check, free_base, wait_for
from support.dovecot import Dovecot
from support.mail import Imap, Smtp
from support.managesieve import ManageSieve, literal, plain
from support.smtp import send

USER = "user@example.sg"
SCRIPT = '# state: {"a": "ü"}  \r\nrequire "fileinto";\n\tfileinto "Archive";'.encode()
BROKEN = b'keep;\r\n\r\nfileinto "Archive";\r\n'
DOVECOT_CONF = """
protocols = imap sieve
auth_mechanisms = plain login
auth_failure_delay = 0
service managesieve-login {{
  inet_listener sieve {{
    port = {port}
  }}
}}
plugin {{
  sieve = file:~/sieve;active=~/.dovecot.sieve
}}
"""
# At most a few malformed commands in a row: Dovecot disconnects after those.
DIALOGUE = [
    b"LISTSCRIPTS", b"NOOP", b'AUTHENTICATE "NONESUCH"', plain(USER), b"LISTSCRIPTS", b'noop "tag"', b"NOOP " + literal(b"tag"),
    b'HAVESPACE "a" 100', b'HAVESPACE "a" 2000000', b'HAVESPACE "a" many', b'PUTSCRIPT "a" ' + literal(SCRIPT), b'GETSCRIPT "a"',
    b'PUTSCRIPT "a" ' + literal(BROKEN), b"GETSCRIPT " + literal(b"a"), b'PUTSCRIPT "b" {5}\r\nkeep;', b'PUTSCRIPT "c" "keep;"',
    b'PUTSCRIPT "big" ' + literal(b"#" * (1 << 20) + b"\n"), b'PUTSCRIPT "" "keep;"', b'PUTSCRIPT "\\"\xc3\xbc\\"" "stop;"',
    b"CHECKSCRIPT " + literal(SCRIPT), b"CHECKSCRIPT " + literal(BROKEN), b'SETACTIVE "nonesuch"', b'SETACTIVE "a"', b"LISTSCRIPTS",
    b'DELETESCRIPT "a"', b'DELETESCRIPT "nonesuch"', b'DELETESCRIPT "c"', b'RENAMESCRIPT "a" "b"', b'RENAMESCRIPT "nonesuch" "d"',
    b'RENAMESCRIPT "a" "d"', b"LISTSCRIPTS", b'GETSCRIPT "a"', b'GETSCRIPT "d"', b"GETSCRIPT", b'SETACTIVE ""', b'SETACTIVE ""',
    b"NONESUCH", b'DELETESCRIPT "d"', b"STARTTLS", b"LISTSCRIPTS", plain(USER), b"LOGOUT",
]


def outcomes(client):
    """Status, response code, data and the line of an error, for each command."""
    replies = [client.do(command) for command in DIALOGUE]
    client.close()
    return [(r.status, r.code, sorted(r.data), re.findall(r"line (\d+):", r.text)[:1]) for r in replies]


def same_as_dovecot(t, cluster):
    dovecot = Dovecot(t.folder("dovecot"), {USER: ""})
    dovecot.port["sieve"] = free_base(2) + 1
    with open(dovecot.conf, "a") as f:
        f.write(DOVECOT_CONF.format(port=dovecot.port["sieve"]))
    t.cleanups.append(dovecot.stop)
    dovecot.start()
    cluster.nodes[0].ctl("user", "add", USER, "--password-stdin", text=PASSWORD + "\n")
    results = zip(DIALOGUE, outcomes(ManageSieve(cluster.nodes[0], tls=cluster.tls)), outcomes(ManageSieve(dovecot)))
    differences = [f"{command[:50]!r}: {ours}, but Dovecot {theirs}" for command, ours, theirs in results if ours != theirs]
    check(not differences, "\n".join(differences))


def sieve_connect(t, cluster, user):
    """Each command goes to the next node."""
    source, copy = (os.path.join(t.dir, name) for name in ("source.sieve", "copy.sieve"))
    calls = []

    def call(*words, ok=True):
        node = cluster.nodes[len(calls) % 3]
        calls.append(words)
        r = subprocess.run(["sieve-connect", "--nosrv", "--server", "localhost", "--4", "--port", str(node.port["sieve"]), "--user", user,
                            "--passwordfd", "0", "--tlscafile", cluster.ca, *words], input=PASSWORD + "\n", capture_output=True,
                           text=True, timeout=60)
        check((r.returncode == 0) == ok, f"sieve-connect {words}: {r.returncode}, {r.stdout}{r.stderr}")
        return r.stdout + r.stderr
    with open(source, "wb") as f:
        f.write(BROKEN)
    check("line 3: error" in call("--checkscript", "--localsieve", source, ok=False), "sieve-connect does not show the error")
    with open(source, "wb") as f:
        f.write(b'require "fileinto";\nfileinto "Archive";\n')
    call("--upload", "--localsieve", source, "--remotesieve", "main")
    call("--activate", "--remotesieve", "main", "--authmech", "LOGIN")
    check('"main" ACTIVE' in call("--list"), "the script is not listed as active")
    call("--download", "--remotesieve", "main", "--localsieve", copy)
    with open(source) as sent, open(copy) as received:
        check(sent.read().strip() == received.read().strip(), "the downloaded script differs")
    send(Smtp(cluster.nodes[0]), "sender@elsewhere.example", [user], b"Subject: filed\r\n\r\ntext\r\n")
    imap = Imap(cluster.nodes[1], user)
    check(imap.status("Archive")["MESSAGES"] == 1, "the script did not act")
    imap.logout()
    call("--deactivate")
    call("--delete", "--remotesieve", "main")


def limits_and_warnings(cluster, user):
    writer, reader = (ManageSieve(node, user, cluster.tls) for node in cluster.nodes[:2])
    for i in range(4):
        text = base64.b64encode(os.urandom(1 << 20))[:(1 << 20) - 2].join((b"#", b"\n"))
        writer.ok(b'PUTSCRIPT "%d" %s' % (i, literal(text)))
        check(reader.script(b"%d" % i) == text, "another node returns a different script")
    check(reader.do(b'PUTSCRIPT "more" "keep;"').code == "QUOTA", "more than 4 MiB of scripts are accepted")
    writer.ok(b'DELETESCRIPT "0"')
    check(writer.do(b'RENAMESCRIPT "1" "a\tb"').status == "NO", "a name with a control character is accepted")
    cluster.nodes[0].ctl("settings", "set", "sieve.redirect", "local")
    text = f'require "include";\ninclude "1";\ninclude "0";\nredirect "{user}";\nredirect "out@far.example";'.encode()
    reply = reader.ok(b'PUTSCRIPT "more" ' + literal(text))
    check(reply.code == "WARNINGS" and re.findall(r"line (\d): warning", reply.text) == ["3", "5"], f"warnings: {reply}")
    text = ('require "fileinto";\nfileinto "Archive";\nfileinto "Entw&APw-rfe";\n' +
            "".join(f'redirect "user{i}@{user.split("@")[1]}";\n' for i in range(5))).encode()
    reply = reader.ok(b'PUTSCRIPT "more" ' + literal(text))
    check(reply.code == "WARNINGS" and re.findall(r"line (\d): warning", reply.text) == ["8", "3"], f"warnings: {reply}")
    cluster.nodes[0].ctl("settings", "set", "sieve.max_redirects", "5")
    reply = reader.ok(b'PUTSCRIPT "more" ' + literal(text))
    check(re.findall(r"line (\d): warning", reply.text) == ["3"], f"warnings with a higher limit: {reply}")
    writer.close()
    reader.close()


def logins(cluster, user):
    node = cluster.nodes[2]
    client = ManageSieve(node)
    check(client.do(plain(user)).code == "ENCRYPT-NEEDED", "a password is accepted in plaintext")
    client.close()
    client = ManageSieve(node, tls=cluster.tls)
    check(client.do(plain(user, "wrong")).status == "NO", "a wrong password is accepted")
    wait_for(lambda: re.search(f'"login failed" account={user}', node.log_text()), 20, "the failed login is not logged")
    client.ok(plain(user))
    listed = cluster.nodes[0].ctl("session", "list", user, "--json").stdout
    check(any(s["protocol"] == "sieve" for s in json.loads(listed)["sessions"]), f"session list: {listed}")
    check(node.metric('merlion_connections{protocol="sieve"}') >= 1, "the connection is not counted")
    client.close()
    for words, text in ((("session", "kick", user), None), (("user", "passwd", user, "--password-stdin"), PASSWORD + "\n"),
                        (("user", "lock", user), None)):
        client = ManageSieve(node, user, cluster.tls)
        cluster.nodes[0].ctl(*words, text=text)
        check(client.reply().status == "BYE", f"the session survives {words}")
        client.close()


def drain(cluster, user):
    client = ManageSieve(cluster.nodes[2], user, cluster.tls)
    cluster.nodes[2].stop()
    check(client.reply()[:2] == ("BYE", "TRYLATER"), "a stopping node does not say goodbye")
    client.close()


def proxy_and_user_limit(cluster, user):
    node = cluster.nodes[2]
    node.configure("listener sieve", proxy_protocol="yes", proxy_trusted="127.0.0.0/8")
    node.configure("limits", connections_per_user=1)
    node.start()
    wait_for(node.ready, 60, "the node does not serve")

    def connect(service):
        sock = node.connect(service)
        sock.sendall(b"PROXY TCP4 192.0.2.7 192.0.2.1 4711 4190\r\n")
        return sock
    first, second = (ManageSieve(types.SimpleNamespace(connect=connect), tls=cluster.tls) for _ in range(2))
    first.ok(plain(user))
    check("limits.connections_per_user" in second.do(plain(user)).text, "a second connection of the user is accepted")
    first.ok(b'PUTSCRIPT "proxied" "keep;"')
    wait_for(lambda: "client=192.0.2.7 action=put script=proxied" in node.log_text(), 20, "the change is not logged")
    first.close()
    second.close()


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    ann, bob, cat = cluster.add_users(3)
    same_as_dovecot(t, cluster)
    t.say(f"{len(DIALOGUE)} commands have the same outcome as on Dovecot")
    sieve_connect(t, cluster, ann)
    t.say("sieve-connect")
    limits_and_warnings(cluster, bob)
    logins(cluster, cat)
    cluster.verify()
    drain(cluster, ann)
    proxy_and_user_limit(cluster, ann)
    t.say("limits, warnings and the end of sessions")
