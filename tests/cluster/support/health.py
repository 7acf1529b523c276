"""What a node reports about health to balancers and operators, and helpers for scenarios that mostly wait for it to change."""
import concurrent.futures
import contextlib
import http.client
import json
import time

from support.cluster import check, wait_for

EVERY_S = 0.25


def get(node, path):
    with contextlib.closing(http.client.HTTPConnection(node.host, node.port["http"], timeout=30)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def readiness(node):
    """The HTTP status of /readyz and of /readyz/read. Unlike Node.ready, this fails if the node does not answer."""
    return get(node, "/readyz")[0], get(node, "/readyz/read")[0]


def wait_readiness(nodes, expected, seconds=60):
    wait_for(lambda: all(readiness(n) == expected for n in nodes), seconds,
             lambda: f"readiness is not {expected}: { {n.name: (readiness(n), get(n, '/readyz')[1]) for n in nodes} }", every=EVERY_S)


def problems(node):
    """[(code, text)] of mailctl status."""
    status = node.cluster.status(node)
    return list(zip(status["codes"], status["problems"]))


def wait_problem(node, code, seconds=60):
    """Returns the texts of the problems with this code."""
    return wait_for(lambda: [text for found, text in problems(node) if found == code], seconds,
                    lambda: f"{node.name} does not report {code}: {problems(node)}", every=EVERY_S)


def wait_no_problem(node, *codes, seconds=60):
    wait_for(lambda: not any(code in codes for code, _ in problems(node)), seconds,
             lambda: f"{node.name} still reports one of {codes}: {problems(node)}", every=EVERY_S)


def wait_job_result(node, name, words):
    """Until mailctl node jobs has the words in the job's result. The job must be ok only if they are "ok"."""
    def row():
        return next(job for job in json.loads(node.ctl("node", "jobs", node.name, "--json").stdout)["jobs"] if job["name"] == name)
    wait_for(lambda: words in ((job := row())["result"] or "") and job["ok"] == (words == "ok"), 60,
             lambda: f"not {words!r}: {row()}", every=0.3)


def wait_page_problem(node, code, seconds=30):
    """Returns the problem as the status page gets it."""
    def shown():
        return json.loads(get(node, "/status.json")[1])["problems"]
    return wait_for(lambda: next((p for p in shown() if p["code"] == code), None), seconds,
                    lambda: f"the status page of {node.name} lacks {code}: {shown()}", every=EVERY_S)


def wait_alert(node, code, severity):
    """Like wait_problem, and the problem has this severity for alerts: "page" or "ticket"."""
    texts = wait_problem(node, code)
    wait_for(lambda: wait_page_problem(node, code)["grave"] == (severity == "page"), 30, f"{code} is not a {severity}", every=EVERY_S)
    say_alert(code, severity)
    return texts


def say_alert(code, severity):
    """For dev/failures."""
    print(f"{'':12}alert {code}: {severity}", flush=True)


def wait_metric(node, name, condition, seconds=30):
    """name: without the prefix merlion_, and with its labels."""
    wait_for(lambda: condition(node.metric("merlion_" + name)), seconds,
             lambda: f"{node.name} has {name} {node.metric('merlion_' + name)}", every=EVERY_S)


def holds_for(condition, seconds, text):
    """The opposite of wait_for."""
    end = time.monotonic() + seconds
    while True:
        if not condition():
            check(False, text() if callable(text) else text)
        if time.monotonic() >= end:
            return
        time.sleep(EVERY_S)


def lead(node):
    """Makes it the leader."""
    def leads():
        return node.cluster.leader(asked=node) is node or node.ctl("leader", "transfer", node.name, "--wait", ok=False).returncode == 0
    wait_for(leads, 60, f"{node.name} does not become the leader", every=EVERY_S)


def require_two_zones(node):
    """The leader needs a moment to record the zones of the nodes."""
    def attempt():
        return node.ctl("settings", "set", "acknowledge.zones", "2", ok=False)
    wait_for(lambda: attempt().returncode == 0, 30, lambda: f"acknowledge.zones cannot be set: {attempt().stderr}", every=EVERY_S)


def side_by_side(*functions):
    """Calls each in a thread of its own, and returns their results."""
    with concurrent.futures.ThreadPoolExecutor(len(functions)) as pool:
        return [future.result() for future in [pool.submit(f) for f in functions]]
