"""What stands in for rspamd: the same questions and answers, and a process that can be frozen and killed. Also starts a real one.

A subject tells what is said of a message: spam, reject, later. Its answer puts a field before the message that tells what was asked.
The next port is the controller's, which learns, and tells what: GET /lessons."""
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ACTIONS = {b"spam": ("add header", 7.5), b"reject": ("reject", 20), b"later": ("soft reject", 5)}
CONFIG = """.include "$CONFDIR/common.conf"
options {{
    pidfile = "$RUNDIR/rspamd.pid";
    .include "$CONFDIR/options.inc"
    .include(priority=1; duplicate=merge) "$LOCAL_CONFDIR/local.d/options.inc"
}}
logging {{ type = "file"; filename = "$LOGDIR/rspamd.log"; }}
worker "normal" {{ bind_socket = "127.0.0.1:{port}"; .include "$CONFDIR/worker-normal.inc" count = 1; }}
worker "controller" {{ bind_socket = "127.0.0.1:{controller}"; .include "$CONFDIR/worker-controller.inc" count = 1; }}
"""
# fuzzy_check is left out: it asks the system's resolver for its servers.
OPTIONS = """dns {{ nameserver = ["{dns}"]; }}
hs_cache_dir = "{cache}";
filters = "chartable,dkim,regexp";
"""
CACHE = os.path.abspath(os.path.join(__file__, "../../../../build/rspamd-cache"))  # what it compiles at its first start
PACKAGES = ("rspamd", "redis-server")

LESSONS = []  # [spam or ham, Message-ID]


class Handler(BaseHTTPRequestHandler):
    def answer(self, body):
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.answer(json.dumps(LESSONS).encode() if self.path == "/lessons" else b"pong\r\n")

    def do_POST(self):
        data = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path != "/checkv2":
            LESSONS.append([self.path.replace("/learn", ""), re.search(rb"Message-ID: <([^@]+)@", data).group(1).decode()])
            self.answer(b'{"success":true}')
            return
        subject = re.search(rb"(?m)^Subject: ([a-z]*)", data)
        action, score = ACTIONS.get(subject.group(1) if subject else b"", ("no action", 0.5))
        seen = f"{len(data)} {self.headers['IP']} {self.headers['Helo']} {self.headers['From']} {','.join(self.headers.get_all('Rcpt'))}"
        urls = ["ex\0ample.test", "\ud800"] * (50000 if b"X-Links: many" in data else 1)  # what a strict JSON parser rejects
        self.answer(json.dumps({"urls": urls, "action": action, "score": score, "messages": {"smtp_message": "It looks like that"},
                                "milter": {"add_headers": {"X-Seen": {"value": seen, "order": 0}},
                                           "remove_headers": {"X-Seen": 0}}}).encode())

    def log_message(self, *args):
        pass


class Filter:
    """The stand-in: a process on that port."""

    def __init__(self, port):
        self.port = port
        self.begin()

    def command(self):
        return [sys.executable, __file__, str(self.port)]

    def begin(self):
        self.process = subprocess.Popen(self.command(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)

    def answers(self):
        c = http.client.HTTPConnection("127.0.0.1", self.port, timeout=1)
        try:
            c.request("GET", "/ping")
            return c.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            c.close()

    def lessons(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port + 1}/lessons", timeout=10) as answer:
            return json.load(answer)

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def end(self):
        if self.process.poll() is None:
            self.signal(signal.SIGKILL)
            self.process.wait()


class Rspamd(Filter):
    """Debian's own, with its rules, which may take a minute until it answers. Its Redis, two ports on, lives until close()."""

    def __init__(self, port, folder, dns):
        self.folder = folder
        os.makedirs(CACHE, exist_ok=True)
        os.makedirs(os.path.join(folder, "local.d"))
        for name, text in {"rspamd.conf": CONFIG.format(port=port, controller=port + 1),
                           "local.d/options.inc": OPTIONS.format(dns=dns, cache=CACHE),
                           "local.d/redis.conf": f'servers = "127.0.0.1:{port + 2}";\n',
                           "local.d/greylist.conf": "enabled = false;\n"}.items():  # as docs/guide/spam-filtering.md has it
            with open(os.path.join(folder, name), "w") as f:
                f.write(text)
        self.redis = subprocess.Popen(["redis-server", "--port", str(port + 2), "--bind", "127.0.0.1", "--save", ""],
                                      cwd=folder, stdout=subprocess.DEVNULL)
        super().__init__(port)

    def command(self):
        words = [shutil.which("rspamd"), "-f", "-i", "-c", os.path.join(self.folder, "rspamd.conf")]
        words += [word for name in ("LOCAL_CONFDIR", "DBDIR", "RUNDIR", "LOGDIR") for word in ("--var", f"{name}={self.folder}")]
        return words + (["-u", "root", "-g", "root"] if os.getuid() == 0 else [])

    def symbols(self, message, only):
        """{symbol: its options} of what that rule finds."""
        head = {"IP": "192.0.2.1", "Settings": json.dumps({"symbols_enabled": only})}
        with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{self.port}/checkv2", message, head), timeout=60) as answer:
            return {name: s.get("options", []) for name, s in json.load(answer)["symbols"].items()}

    def learnt(self, kind):
        """How many messages its Redis knows as "spam", or "ham"."""
        r = subprocess.run(["redis-cli", "-p", str(self.port + 2), "hget", "RS", f"learns_{kind}"], check=True, stdout=subprocess.PIPE)
        return int(r.stdout.strip() or 0)

    def close(self):
        self.end()
        self.redis.kill()
        self.redis.wait()


if __name__ == "__main__":
    port = int(sys.argv[1])
    controller = ThreadingHTTPServer(("127.0.0.1", port + 1), Handler)
    threading.Thread(target=controller.serve_forever, daemon=True).start()
    ThreadingHTTPServer(("127.0.0.1", port), Handler).serve_forever()
