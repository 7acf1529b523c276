"""maild recover --lead refuses while another member runs or is being recovered, also when it resumes."""
import fcntl
import os
import shutil
import socket
import subprocess

from support.cluster import check, wait_for
from support.mail import Imap, Smtp
from support.smtp import send


def maild(cluster, node, *words, output=subprocess.PIPE):
    return subprocess.Popen([os.path.join(cluster.build, "maild"), *words, "--config", node.conf], text=True,
                            stdout=output, stderr=subprocess.STDOUT)


def resumed(cluster, user):
    first, *others = cluster.nodes
    first.stop()
    marker = os.path.join(first.data, "recovering")
    open(marker, "w").close()  # what an interruption leaves
    wait_for(others[0].ready, 30, "the majority does not serve")
    send(Smtp(others[0]), "sender@elsewhere.example", [user], b"Subject: since the interruption\r\n\r\ntext\r\n")
    p = maild(cluster, first, "recover", "--lead")
    said = p.communicate(timeout=60)[0]
    check(p.returncode == 1 and "ANSWERS" in said and "maild reset" in said, f"resumed against a working majority: {said}")
    os.remove(marker)
    p = maild(cluster, first, "reset")
    said = p.communicate(timeout=60)[0]
    check(p.returncode == 2 and "Nothing was changed" in said, f"maild reset without --yes exits with {p.returncode}: {said}")
    first.start()
    cluster.wait_well()
    c = Imap(first, user)
    check(c.select("INBOX")["exists"] == 1, "the majority's mail is lost")
    c.logout()
    r = first.ctl("undelete", "list", user, "--since", "2026-02-31", ok=False)
    check(r.returncode != 0 and "invalid time" in r.stdout + r.stderr, f"31 February is a date: {r}")


def answers(node):
    with socket.socket() as s:
        return s.connect_ex((node.host, node.port["peer"])) == 0


def concurrent(cluster):
    for node in cluster.nodes:
        node.stop()
    first, second = cluster.nodes[:2]
    reader, writer = os.pipe()  # a full pipe keeps the first recovery from ending
    os.write(writer, b" " * fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ))
    running = maild(cluster, first, "recover", "--lead", output=writer)
    os.close(writer)
    with open(reader) as output:
        # Until the first recovery has probed the other members, it would find the second one and refuse too.
        wait_for(lambda: os.path.exists(os.path.join(first.data, "node", "recovered")), 30, "the first recovery does not proceed")
        wait_for(lambda: answers(first), 30, "a node that is being recovered does not answer")
        p = maild(cluster, second, "recover", "--lead")
        said = p.communicate(timeout=60)[0]
        check(p.returncode == 1 and "ANSWERS" in said, f"two nodes are recovered at once: {said}")
        said = output.read().strip()
    check(running.wait(60) == 0, f"the first recovery fails: {said}")
    first.start()
    wait_for(first.ready, 60, "the recovered node does not serve")


def restored(t, cluster):
    """The old members' records are still there, and one of them has this node's address."""
    node, backup = cluster.nodes[0], os.path.join(t.folder("backups"), "backup")
    node.ctl("backup", "run", backup, "--plain")
    node.stop()
    shutil.rmtree(node.data)
    for words in ("restore", backup), ("recover", "--lead"):
        p = maild(cluster, node, *words)
        said = p.communicate(timeout=60)[0]
        check(p.returncode == 0, f"maild {words[0]} takes itself for another member: {said}")


def run(t):
    cluster = t.cluster()
    resumed(cluster, cluster.add_users(1)[0])
    concurrent(cluster)
    restored(t, cluster)
