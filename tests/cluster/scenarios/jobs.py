"""Background jobs run where their conditions hold and follow the leader. mailctl lists them, and status shows one that keeps failing."""
import json
import pathlib
import re
import shutil
import socket
import time

from support.cluster import check, wait_for
from support.health import problems, wait_job_result, wait_no_problem, wait_problem
from support.mail import Smtp

MANUAL = pathlib.Path(__file__).parents[3] / "docs/reference/jobs.md"
OF_THE_LEADER = {"replicas", "upkeep", "acme", "directory-sync", "domain-quotas", "leavers", "expiry", "scheduling", "waiting-mail",
                 "sender-stops",
                 "dkim-rotation", "bucket-backup", "domain-moves", "mail-reports", "domain-owners"}
OF_ALL = {"watchdog", "janitor", "gossip", "peer-names", "receipts", "audit", "activity", "uptime", "alerts", "disk-usage", "cold-index",
          "certificates"}


def jobs(asked, node):
    return {job["name"]: job for job in json.loads(asked.ctl("node", "jobs", node.name, "--json").stdout)["jobs"]}


def working(asked, node):
    return {name for name, job in jobs(asked, node).items() if job["state"] in ("idle", "running") and job["result"] == "ok"}


def placed(cluster, nodes):
    """Returns the leader, once only that node runs the leader's jobs."""
    def settled():
        leader = cluster.leader(asked=nodes[0])
        expected = {node: OF_ALL | OF_THE_LEADER if node is leader else OF_ALL for node in nodes}
        return all(working(nodes[0], node) & (OF_ALL | OF_THE_LEADER) == expected[node] for node in nodes) and leader
    return wait_for(settled, 60, lambda: f"jobs run in the wrong place: {nodes[0].ctl('node', 'jobs').stdout}", every=0.3)


def listed(cluster):
    node = cluster.follower()
    found = jobs(node, node)
    documented = set(re.findall(r"`([a-z-]+)`", "".join(re.findall(r"^\| `[^|]*", MANUAL.read_text(), re.M))))
    check(documented == set(found), f"the manual and the table differ: {documented ^ set(found)}")
    check(found["converter"]["state"] == "off", f"without attachment_text: {found['converter']}")
    check(node.metric('merlion_job_runs_total{name="gossip"}') > 0, "runs are not counted")
    check(re.search(r"expiry +waiting +leadership", node.ctl("node", "jobs").stdout), "the table does not say what a job waits for")
    unknown = node.ctl("node", "jobs", "nosuch", ok=False)
    check(unknown.returncode and "no member nosuch" in unknown.stderr, f"an unknown node: {unknown}")


def failing(t, cluster):
    node = cluster.follower()
    obstacle = pathlib.Path(node.data, "uptime")
    obstacle.unlink(missing_ok=True)
    (obstacle / "in the way").mkdir(parents=True)
    node.ctl("settings", "set", "probe.interval_s", "1")
    node.ctl("settings", "set", "probe", "yes")
    wait_for(lambda: not jobs(node, node)["uptime"]["ok"], 60, "the failure is not listed", every=0.3)
    check(node.metric('merlion_job_failures_total{name="uptime"}') > 0, "failures are not counted")
    if not t.quick:
        texts = wait_problem(node, "job-failing", 120)
        check(len(texts) == 1 and node.name in texts[0] and "uptime" in texts[0], f"status says {texts}")
        check(jobs(node, node)["uptime"]["state"] == "failing", "the list disagrees with status")
    shutil.rmtree(obstacle)
    wait_for(lambda: jobs(node, node)["uptime"]["ok"], 60, "the job does not recover", every=0.3)
    wait_no_problem(node, "job-failing")


def failing_work(t):
    """Work on another thread or in another process gives the job its result, and raises no problem."""
    converter = pathlib.Path(t.folder("converter"), "convert")
    converter.write_text("#!/usr/bin/removed-interpreter\n")
    converter.chmod(0o755)
    cluster = t.cluster(nodes=1, settings=[f"store.attachment_text={converter}"])
    node, (user,) = cluster.nodes[0], cluster.add_users(1)

    def deliver(*numbers):
        for n in numbers:
            Smtp(node).send("bob@remote.example", [user], b'Content-Type: application/pdf; name="a.pdf"\r\n\r\nscan %d\r\n' % n)
    node.ctl("domain", "add", "directory.example")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        node.ctl("directory", "set", "directory.example", "--preset", "openldap", "--base", "dc=example",
                 "--server", f"ldaps://127.0.0.1:{closed.getsockname()[1]}")
        wait_job_result(node, "directory-sync", "the last sync of directory.example failed")
    node.ctl("directory", "remove", "directory.example", "--yes")
    wait_job_result(node, "directory-sync", "ok")

    deliver(0)
    wait_for(lambda: not jobs(node, node)["converter"]["ok"], 60, "the converter is ok", every=0.3)
    if "no sandbox" in jobs(node, node)["converter"]["result"]:
        return t.skip("converter", "this machine has no sandbox")
    wait_job_result(node, "converter", "cannot execute")
    converter.write_text("#!/bin/sh\nexec cat\n")
    wait_for(lambda: node.metric("merlion_attachments_read_total") == 1, 60, "the attachment is not converted after the repair", every=0.3)
    wait_job_result(node, "converter", "ok")
    converter.write_text("#!/bin/sh\nexit 1\n")
    deliver(1)
    wait_for(lambda: node.metric("merlion_attachments_unread_total") == 1, 60, "the failure is not counted", every=0.3)
    check(jobs(node, node)["converter"]["ok"], "one unreadable attachment fails the job")
    deliver(*range(2, 21))
    wait_job_result(node, "converter", "the last 20 attachments")
    check("job-failing" not in dict(problems(node)), f"the problems are {problems(node)}")


def run(t):
    failing_work(t)
    cluster = t.cluster()
    placed(cluster, cluster.nodes)
    listed(cluster)
    failing(t, cluster)
    cluster.leader().stop()
    rest = [node for node in cluster.nodes if node.pid()]
    leader = placed(cluster, rest)
    leader.kill()
    last = next(node for node in rest if node is not leader)
    wait_for(lambda: jobs(last, last)["audit"]["waits_for"] == "a quorum", 60, "without a quorum, a job that writes goes on", every=0.3)
    partial = last.ctl("node", "jobs", "--json", ok=False)
    check(partial.returncode == 1 and len(json.loads(partial.stdout)["unreached"]) == 2, "nodes that are down are not named")
    check(last.ctl("node", "jobs", leader.name, ok=False).returncode, "success without an answer")
    if not t.quick:
        time.sleep(75)
        blamed = [job for job in jobs(last, last).values() if job["state"] in ("failing", "overdue")]
        check(not blamed, f"jobs are blamed for the outage: {blamed}")
