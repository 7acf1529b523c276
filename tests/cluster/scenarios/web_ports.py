"""The HTTP server as curl sees it: what each port serves, assets, slow and oversized requests, the PROXY protocol, event streams."""
import json
import os
import subprocess

from support.cluster import check, wait_for

SETTINGS = ["http.admin=yes", "limits.login_s=1",
            "listener webplain.self_service=yes", "listener webplain.proxy_protocol=yes", "listener webplain.proxy_trusted=127.0.0.0/8"]
JSON = ("--header", "Content-Type: application/json")


class Curl:
    """A request that runs in the background until result() is called."""

    def __init__(self, node, port, path, *options):
        scheme = "https" if port in ("web", "https") else "http"
        self.process = subprocess.Popen(
            ["curl", "--silent", "--include", "--no-buffer", "--noproxy", "*", "--max-time", "120", "--cacert", node.cluster.ca, *options,
             f"{scheme}://127.0.0.1:{node.port[port]}{path}"], stdout=subprocess.PIPE, text=True)

    def result(self):
        """The status (None without a response), and the whole text."""
        text = self.process.communicate()[0]
        statuses = [int(line.split()[1]) for line in text.splitlines() if line.startswith("HTTP/1.1 ")]
        return statuses[-1] if statuses else None, text

    def expect(self, status, *parts):
        got, text = self.result()
        check(got == status and all(part in text for part in parts), f"{self.process.args}: expected {status} and {parts}: {text[:1000]}")
        return text

    def read_event(self):
        check(any(line.startswith("event: health") for line in self.process.stdout), f"{self.process.args}: the stream has ended")


def surfaces(node, bearer):
    expected = {"/account/": (200, 200, 404), "/admin/": (404, 200, 200), "/metrics": (404, 404, 200), "/status.json": (404, 404, 200),
                "/api/v1/openapi.json": (200, 200, 200), "/assets/admin/index.html": (404, 404, 404),
                "/manual/runbooks/disk-full.md": (404, 200, 200), "/assets/docs/runbooks/disk-full.md": (404, 200, 200),
                "/manual/": (404, 200, 200), "/manual/none.md": (404, 404, 404)}
    for path, statuses in expected.items():
        for port, status in zip(("web", "https", "http"), statuses):
            Curl(node, port, path).expect(status)
    Curl(node, "web", "/").expect(200, 'href="/account/"')
    Curl(node, "https", "/admin").expect(302, "Location: /admin/")
    Curl(node, "http", "/api/v1/users", "--http2", *bearer).expect(200, '"users"')  # with an offer to upgrade


def assets(node):
    text = Curl(node, "web", "/account/").expect(200, "Cache-Control: no-cache", "require-trusted-types-for 'script'", "nosniff")
    etag = next(line.split()[1] for line in text.splitlines() if line.startswith("ETag:"))
    Curl(node, "https", "/account/", "--header", f"If-None-Match: W/{etag}").expect(304)
    Curl(node, "https", "/admin/", "--header", f"If-None-Match: {etag}").expect(200)
    Curl(node, "https", "/assets/admin/health.js").expect(200, "Content-Type: text/javascript")
    Curl(node, "https", "/assets/../admin/health.js", "--path-as-is").expect(404)


def bodies(node, bearer, large):
    for port in ("https", "http"):
        Curl(node, port, "/api/v1/domains", *bearer, *JSON, "--header", "Transfer-Encoding: chunked", "--header", "Expect: 100-continue",
             "--data", json.dumps({"name": f"{port}.example"})).result()
        check(f"{port}.example" in node.ctl("domain", "list").stdout, f"a chunked request to the port {port} had no effect")
        for path, options in (("/api/v1/domains", bearer), ("/api/v1/user-imports", ())):
            Curl(node, port, path, *options, *JSON, "--data-binary", f"@{large}", "--header", "Expect: 100-continue", "--expect100-timeout",
                 "100", "--write-out", "sent %{size_upload}.").expect(413, "application/problem+json", "sent 0.")
        Curl(node, port, "/api/v1/user-imports", *bearer, *JSON, "--data-binary", f"@{large}").expect(200)
        Curl(node, port, "/", "--header", "X: " + "x" * 9000).expect(431)


def proxied(node):
    Curl(node, "webplain", "/api/v1/session", "--haproxy-protocol").expect(401)
    Curl(node, "webplain", "/api/v1/session").expect(None)


def run(t):
    node = t.cluster(nodes=1, settings=SETTINGS).nodes[0]
    wait_for(node.ready, 30, "the node does not serve")
    bearer = ("--header", "Authorization: Bearer " + json.loads(node.ctl("--json", "token", "add", "curl").stdout)["token"])
    large = os.path.join(t.dir, "large.json")
    with open(large, "w") as f:
        f.write(json.dumps({"csv": "address,password\nann@https.example,correct horse battery\n", "dry_run": True}) + " " * 3000000)

    streams = {port: Curl(node, port, "/api/v1/health/events", *bearer) for port in ("https", "http")}
    slow = [Curl(node, port, "/api/v1/user-imports", *bearer, *JSON, "--data-binary", f"@{large}", "--limit-rate", "100")
            for port in ("https", "http")]
    slow_heads = [node.connect(port) for port in ("http", "webplain")]
    slow_heads[0].sendall(b"GET /healthz HTTP/1.1\r\n")
    slow_heads[1].sendall(b"PROXY TCP4 192.0.2.1 192.0.2.2 4711 80\r\nGET / HTTP/1.1\r\n")
    t.cleanups.extend(request.process.kill for request in [*streams.values(), *slow])
    surfaces(node, bearer)
    assets(node)
    bodies(node, bearer, large)
    proxied(node)
    t.say("each port serves its routes, and oversized requests are refused unread")
    for request in slow:
        request.expect(408, "too slowly")
    for connection in slow_heads:
        with connection:
            check(connection.recv(1000).startswith(b"HTTP/1.1 408 "), "an incomplete head is not refused")
    check("client=192.0.2.1 " in node.log_text(), "the log lacks the address from the PROXY header")
    t.say("slow requests are refused")

    check(all(stream.process.poll() is None for stream in streams.values()), "login_s has ended an event stream")
    streams["https"].read_event()
    node.ctl("node", "drain")
    streams["https"].process.communicate()
    check(streams["https"].process.returncode == 0, "the drain has cut the event stream instead of ending it")
    streams["http"].read_event()
    Curl(node, "http", "/api/v1/users", *bearer).expect(200)
    node.stop()
    streams["http"].process.communicate()
    check("cutting connections" not in node.log_text(), "an event stream has held up the drain")
    t.say("event streams outlive login_s, and do not hold up a drain")
