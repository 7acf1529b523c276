"""Receivers of alerts: a web server that records requests, and Prometheus Alertmanager."""
import collections
import http.server
import json
import os
import ssl
import subprocess
import threading
import time
import urllib.request

from support.cluster import check, free_base, wait_for
from support.mail import until

Request = collections.namedtuple("Request", "time path headers body")


class Hooks:
    """Accepts any path. `refuses(request)` may return a status, and the request is then not recorded."""

    def __init__(self, t, cert=None, address="127.0.0.1"):
        self.requests, self.refuses, self.seen = [], lambda request: None, 0
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                request = Request(time.time(), self.path, self.headers, json.loads(body or "null"))
                if not (status := outer.refuses(request)):
                    outer.requests.append(request)
                self.send_response(status or 202)
                self.send_header("Content-Length", "0")
                self.end_headers()

            do_GET = do_POST

            def log_message(self, *args):
                pass

        server = http.server.ThreadingHTTPServer((address, 0), Handler)
        self.url = f"{'https://localhost' if cert else 'http://' + address}:{server.server_port}"
        if cert:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*cert)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        t.cleanups.append(server.shutdown)

    def at(self, path):
        return [r for r in list(self.requests) if r.path.startswith(path)]

    def news(self):
        """The notifications at /json about the service that `expect` has not taken. It leaves out what a loaded machine causes:
        slow nodes, and updates because some nodes return much later than others."""
        found, causes = [], {}
        for n in (r.body for r in self.at("/json") if r.body["group"] == "service"):
            now = {p["code"] for p in n["problems"] if not p["code"].startswith(("slow-", "integrity-"))}
            if (n["id"] in causes and n["status"] == "resolved") or (now and not (n["update"] and now <= causes.get(n["id"], set()))):
                found.append(n)
                causes[n["id"]] = now
        return found[self.seen:]

    def expect(self, status, code=None):
        news = wait_for(self.news, 120, f"no notification is {status} for {code}")
        check(len(news) == 1 and news[0]["status"] == status and code in [None, *(p["code"] for p in news[0]["problems"])],
              f"expected one notification, {status} for {code}: {news}")
        self.seen += 1
        return news[0]


class Alertmanager:
    """Passes alerts on to `receiver`, a URL."""

    def __init__(self, t, receiver):
        folder, address = t.folder("alertmanager"), f"127.0.0.1:{free_base(2) + 1}"
        self.url, path = f"http://{address}/api/v2/alerts", os.path.join(folder, "alertmanager.yml")
        with open(path, "w") as f:
            json.dump({"route": {"receiver": "hook", "group_by": ["incident"], "group_wait": "0s", "group_interval": "1s"},
                       "receivers": [{"name": "hook", "webhook_configs": [{"url": receiver}]}]}, f)
        process = subprocess.Popen(["prometheus-alertmanager", f"--config.file={path}", f"--storage.path={folder}",
                                    f"--web.listen-address={address}", "--cluster.listen-address="], stderr=subprocess.DEVNULL)
        t.cleanups.append(lambda: (process.kill(), process.wait()))
        until(lambda: self.firing("test"), 60)

    def firing(self, group):
        with urllib.request.urlopen(self.url, timeout=30) as r:
            return [alert for alert in json.load(r) if alert["labels"]["group"] == group]


def alert_list(node):
    return json.loads(node.ctl("alert", "list", "--json").stdout)


def wait_sent(*nodes, but=()):
    """Until these nodes know that the channels have all notifications, so that the sender may die without a duplicate."""
    for node in nodes:
        wait_for(lambda: all(set(a["unsent"]) <= set(but) for a in alert_list(node)["alerts"]), 60, lambda: f"unsent: {alert_list(node)}")


def wait_saved(node, channels, group="service", ended=False):
    """Until the node's disk records that this many channels have the group's last notification, or with `ended`, its end notice.
    All nodes may then die without a duplicate."""
    def saved():
        with open(f"{node.data}/node/alerts") as f:
            records = json.load(f)["records"]
        incident = records.get(f"incident/{group}")
        if not incident or (ended and "ended_ms" not in incident):
            return False
        return sum(key.startswith(f"sent/{group}/") and r["rev"] == incident["rev"] for key, r in records.items()) == channels
    wait_for(saved, 60, "what was sent is not saved")
