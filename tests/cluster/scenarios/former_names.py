"""mailctl and maild of two releases understand each other although operations were renamed, and the audit log finds the older records."""
import json
import os
import subprocess

from support import s3_memory
from support.builds import previous_release
from support.cluster import check, wait_for
from support.mailctl import ask
from support.restore import key_save
from support.upgrading import previous_cluster, upgrade


def tour(t, node, build, url, invited):
    """The renamed operations, by the commands that both manuals show, and the timer's backup."""
    def ctl(*words):
        r = subprocess.run([os.path.join(build, "mailctl"), "--socket", node.admin, "--json", *words], input="secret\n",
                           capture_output=True, text=True)
        check(r.returncode == 0, r)
        return json.loads(r.stdout)
    check(ctl("node", "add", invited, "127.0.0.1:1")["token"], "no token")
    check(invited in [m["name"] for m in ctl("node", "list")["members"]], "the invitation is not listed")
    ctl("node", "remove", invited, "--yes")
    ctl("backup", *(["run"] if build == t.build else []), t.folder("nightly"))
    ctl("backup", "set", "--endpoint", url, "--region", "here", "--bucket", "backup", "--access-key", "key")
    ctl("backup", "resume", "--yes")
    ctl("backup", "remove", "--yes")


def commands(node, *terms):
    return {" ".join(row["command"].split()[:3]) for row in ask(node, "audit", *terms)["commands"]}


def run(t):
    cluster = previous_cluster(t, nodes=1)
    node = cluster.nodes[0]
    node.ctl("settings", "set", "backup.every_hours", "0")
    key_save(node)
    with s3_memory.endpoint() as url:
        tour(t, node, t.build, url, "before")
        t.say("today's mailctl works with the previous maild")
        upgrade(cluster)
        tour(t, node, previous_release(), url, "after")
        t.say("the previous mailctl works with today's maild")
    both = {"member add before", "node add after"}
    wait_for(lambda: commands(node, "node", "add") == commands(node, "node add") == both, 30, lambda: commands(node, "node", "add"))
    check(commands(node, "member", "add") == {"member add before"}, "the former name does not find its records")
    check("storage backup remove" in commands(node, "backup remove"), "an older record is not found")
    node.ctl("audit", "verify")
