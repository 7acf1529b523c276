"""Programs that keep a copy (mbsync, offlineimap) change both sides, and the node that they talk to dies meanwhile."""
import os
import re
import shutil
import subprocess
import types

from support.cluster import PASSWORD, check, free_base, wait_for
from support.forward import Forward
from support.mail import Imap, until
from support.mail_programs import maildir, mbsync_config, message, stored, write

OFFLINEIMAP = """[general]
accounts = a
metadata = {where}/known
[Account a]
localrepository = near
remoterepository = far
[Repository near]
type = Maildir
localfolders = {where}/mail
[Repository far]
type = IMAP
remotehost = localhost
remoteport = {port}
remoteuser = {user}
remotepass = {password}
ssl = yes
sslcacertfile = {ca}
folderfilter = lambda name: name == "INBOX"
"""


def mbsync(where, cluster, user, port):
    return ["mbsync", "-c", write(f"{where}/rc", mbsync_config(where, cluster, types.SimpleNamespace(port={"imaps": port}), "imaps", user, "IMAPS")), "-q", "all"]


def offlineimap(where, cluster, user, port):
    return ["offlineimap", "-o", "-u", "quiet", "-c", write(f"{where}/rc", OFFLINEIMAP.format(where=where, port=port, user=user, password=PASSWORD, ca=cluster.ca))]


def change(where, far, name, count):
    """New mail on both sides; on each a message goes, and one is flagged. Returns the subjects that are left."""
    inbox = f"{where}/mail/INBOX"
    names = {re.search(rb"Subject: (.*?)\r\n", m)[1].decode(): n for n, m in maildir(inbox).items()}
    os.unlink(f"{inbox}/{names[f'{name} 1']}")
    old = names[f"{name} 2"]
    os.rename(f"{inbox}/{old}", f"{inbox}/cur/" + re.sub(r":2,.*", "", os.path.basename(old)) + ":2,FS")
    for i in range(count):
        write(f"{inbox}/new/{i}.merlion.test", message(f"{name} near {i}").replace(b"\r\n", b"\n"))
        far.append("INBOX", message(f"{name} far {i}"))
    far.select("INBOX")
    far.do(r"UID STORE 4 +FLAGS (\Deleted)")
    far.do("UID EXPUNGE 4")
    return [message(f"{name} {i}") for i in (0, 2, 4)] + [message(f"{name} {side} {i}") for side in ("near", "far") for i in range(count)]


def kept(t, cluster, tool, user):
    name, where, base = tool.__name__, t.folder(tool.__name__), free_base(2)
    os.makedirs(f"{where}/mail")
    way = Forward(("127.0.0.1", base + 1), [(n.host, n.port["imaps"]) for n in cluster.nodes])
    t.cleanups.append(way.end)
    words = tool(where, cluster, user, base + 1)
    victim = cluster.nodes[(way.at + 1) % 3]  # where the balancer leads next, once the first copy is made

    def run(status=0):
        r = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=100, env=dict(os.environ, HOME=where))
        check(status is None or r.returncode == status, f"{name}: {r.stdout.decode(errors='replace')[-2000:]}")
        return r.returncode

    other = next(n for n in cluster.nodes if n is not victim)
    far = Imap(other, user)
    for i in range(5):
        far.append("INBOX", message(f"{name} {i}"))
    run()
    want = change(where, far, name, 50 if t.quick else 500)
    before = far.status("INBOX")["MESSAGES"]
    way.at = cluster.nodes.index(victim) - 1
    process = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=dict(os.environ, HOME=where))
    wait_for(lambda: far.status("INBOX")["MESSAGES"] > before + 5, 60, f"{name} sends nothing", every=0.002)
    victim.kill()
    process.wait(100)
    t.say(f"{name}: {victim.name} died, and it ended with {process.returncode}")
    wait_for(lambda: run(None) == 0, 60, f"{name} does not get through")
    run()
    near = sorted(maildir(f"{where}/mail/INBOX").values())
    there = sorted(re.sub(rb"X-(TUID|OfflineIMAP): [^\r]*\r\n", b"", m) for m in until(lambda: stored(other, user), 30))
    # Who does not know whether his last message arrived sends it again; only mbsync marks its messages, and finds them.
    again = 1 if tool is offlineimap else 0
    check(near == there and set(near) == set(want) and len(near) <= len(want) + again,
          f"{name}: {len(near)} near, {len(there)} on the server, {len(want)} expected")
    far = Imap(other, user)
    far.select("INBOX")
    flagged = far.do("SEARCH FLAGGED SEEN")[0][0].split()[2:]
    check(len(flagged) == 1, f"{name}: flagged are {flagged}")
    far.logout()
    victim.start()
    cluster.wait_well()
    t.say(f"{name}: both sides have the same {len(want)} messages")


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    users = cluster.add_users(2)
    kept(t, cluster, mbsync, users[0])
    if not t.quick and shutil.which("offlineimap"):
        kept(t, cluster, offlineimap, users[1])
    elif not t.quick:
        t.skip("offlineimap", "it is not installed (dev/setup --clients)")
    cluster.verify()
