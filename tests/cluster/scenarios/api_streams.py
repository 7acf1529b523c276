"""Large bodies in the HTTP API: exports to slow, stalled and vanishing clients, authentication before an upload, budgets per account."""
import contextlib
import glob
import http.client
import json
import os
import socket
import stat
import subprocess
import time

from support.api import Api
from support.cluster import PASSWORD, check, wait_for

SCRIPT = "".join(f"# {i} é {'x' * 90}\r\n" for i in range(9000)) + "keep;\r\n"
USERS, SCRIPTS = 4, 4  # an export of 15 MB, which is more than the kernel buffers for a connection
CALLS_MAX, IDLE_S = 32, 15
CURL_PARTIAL_FILE = 18


def curl(node, port, api, *options):
    scheme = "http" if port == "http" else "https"
    return subprocess.Popen(["curl", "--silent", "--fail", "--noproxy", "*", "--max-time", "300", "--cacert", node.cluster.ca,
                             "--header", f"Authorization: Bearer {api.token}", *options,
                             f"{scheme}://127.0.0.1:{node.port[port]}/api/v1/export"], stdout=subprocess.PIPE)


def head_send(node, port, api, line, fields=""):
    connection = node.connect(port)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    if port == "https":
        connection = node.cluster.tls.wrap_socket(connection, server_hostname=node.host)
    connection.sendall(f"{line} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {api.token}\r\n{fields}\r\n".encode())
    return connection


def response_begin(connection):
    """Closing the response closes the connection."""
    with connection:
        response = http.client.HTTPResponse(connection)
    response.begin()
    return response


def export_begin(node, port, api):
    return response_begin(head_send(node, port, api, "GET /api/v1/export"))


def spools(node):
    """The number of open files that O_TMPFILE has made, without the write-only one of the disk probe."""
    count = 0
    for path in glob.glob(f"/proc/{node.pid()}/fd/*"):
        with contextlib.suppress(FileNotFoundError):
            count += os.path.basename(os.readlink(path)).startswith("#") and bool(os.lstat(path).st_mode & stat.S_IRUSR)
    return count


def slow_clients(node, api, expected):
    clients = [curl(node, "https", api, "--limit-rate", "8M"), curl(node, "http", api, "--limit-rate", "8M", "--http1.0")]
    for client in clients:
        check(client.communicate()[0] == expected and client.returncode == 0, f"{client.args}: not the export")
    remote = subprocess.run([os.path.join(node.cluster.build, "mailctl"), "--server", f"https://localhost:{node.port['https']}",
                             "--ca-file", node.cluster.ca, "export"], env={**os.environ, "MERLION_TOKEN": api.token},
                            capture_output=True, timeout=120)
    check(remote.returncode == 0 and remote.stdout == expected, f"remote mailctl: {remote.stderr}")
    head = api.request("HEAD", "/api/v1/export")
    check(head.headers["Content-Length"] == str(len(expected)), head.headers)
    wait_for(lambda: spools(node) == 0, 30, "a finished export keeps its file")


def stalled_clients(t, node, api, other, expected):
    before = node.rss_kb("RssAnon")
    stalled = [export_begin(node, port, api) for port in ("https", "http") * 3]
    check(all(response.status == 200 for response in stalled), [response.status for response in stalled])
    holders = [upload_begin(node, api, 100000) for _ in range(CALLS_MAX - len(stalled))]
    refused = api.refused("export")
    check(refused.status == 429 and refused.headers["Retry-After"], refused)
    check(other.call("export") == expected, "one token's requests hold up another's")
    for holder in holders:
        holder.close()
    check(spools(node) >= len(stalled), "an export has ended although its client reads nothing")
    grown = (node.rss_kb("RssAnon") - before) * 1024
    t.say(f"{len(stalled)} stalled exports of {len(expected)} bytes take {grown} bytes")
    if node.cluster.build.endswith("release"):  # a sanitizer keeps freed memory
        check(grown < 2 * len(expected), f"stalled exports take {grown} bytes")

    node.ctl("domain", "add", "later.example")
    if not t.quick:
        time.sleep(IDLE_S + 2)
    for response in stalled[:2]:
        check(response.read() == expected, "an export that has waited is not the state at its start")
    for response in stalled:
        response.close()
    wait_for(lambda: spools(node) == 0, 30, "an export outlives its client")
    node.ctl("domain", "remove", "later.example", "--yes")


def upload_head(node, api, length):
    return head_send(node, "https", api, "POST /api/v1/apply",
                     f"Content-Type: application/json\r\nExpect: 100-continue\r\nContent-Length: {length}\r\n")


def upload_begin(node, api, length):
    connection = upload_head(node, api, length)
    check(connection.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n", "the node does not ask for the body")
    return connection


def upload_status(node, api, length):
    with upload_head(node, api, length) as connection:
        return int(connection.recv(100).split()[1])


def uploads(node, api, other):
    large = 20 << 20
    check(upload_status(node, Api(node, "unknown"), large) == 401, "a body is read before authentication")
    check(upload_status(node, Api.with_token(node, "--role", "auditor"), large) == 403, "a body is read without permission")
    body = json.dumps({"text": json.dumps({"domain": "revoked.example"})}).encode().ljust(large)
    connection = upload_begin(node, api, large)
    connection.sendall(body[:-1])
    wait_for(lambda: upload_status(node, api, large) == 429, 8, "a token gets more than its share of memory")
    check(upload_status(node, other, large) == 100, "one token's upload holds up another's")
    node.ctl("token", "remove", "first")
    connection.sendall(body[-1:])
    with response_begin(connection) as response:
        check(response.status == 401, f"a token that was revoked during its upload gets {response.status}")
    check("revoked.example" not in node.ctl("domain", "list").stdout, "a revoked token has made a change")


def revocation(node, expected):
    client = curl(node, "http", Api.with_token(node, name="third"))
    start = client.stdout.read(1000)  # curl then blocks on the pipe
    node.ctl("token", "remove", "third")
    received = len(start + client.stdout.read())
    check(client.wait() == CURL_PARTIAL_FILE and received < len(expected), f"a revoked token gets {received} bytes of its export")


def interruption(node, api, expected):
    client = curl(node, "http", api)
    start = client.stdout.read(1000)  # curl then blocks on the pipe
    node.stop()
    received = start + client.stdout.read()
    check(client.wait() == CURL_PARTIAL_FILE, f"curl exits with {client.returncode} after {len(received)} bytes")
    check(expected.startswith(received) and len(received) < len(expected), "what has arrived is not the start of the export")


def run(t):
    node = t.cluster(nodes=1, settings=["http.admin=yes"]).nodes[0]
    wait_for(node.ready, 30, "the node does not serve")
    users = [f"u{i}@example.org" for i in range(USERS)]
    lines = [{"domain": "example.org"}, *({"user": user, "password": PASSWORD} for user in users),
             *({"script": f"s{i}", "owner": user, "text": SCRIPT} for user in users for i in range(SCRIPTS))]
    node.ctl("apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))
    api, other = (Api.with_token(node, "--role", "administrator", name=name) for name in ("first", "second"))
    expected = node.ctl("export").stdout.encode()
    scripts = [line["text"] for line in map(json.loads, expected.splitlines()) if "script" in line]
    check(scripts == [SCRIPT] * USERS * SCRIPTS, "the export lacks a script")
    slow_clients(node, api, expected)
    stalled_clients(t, node, api, other, expected)
    uploads(node, api, other)
    revocation(node, expected)
    interruption(node, other, expected)
