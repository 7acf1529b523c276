"""Webmail's reader: opening a message, looking into its frames, and the server to which test messages refer."""
import contextlib
import http.server
import json
import re
import threading

from support.checks import same
from support.cluster import check, wait_for
from support.png import png
from support.web import SETTLED

FRAMES = "[...document.querySelectorAll('.html-body iframe')]"
RECORDS = {"shop.example": [("TXT", "v=spf1 ip4:127.0.0.1 -all")], "_dmarc.shop.example": [("TXT", "v=DMARC1; p=none")]}


class Remote:
    """Another web server, on loopback. It answers /blank with an empty page that has no policy, and all else with an image."""

    def __init__(self, t):
        self.connections, self.requests = 0, {}
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def handle(self):
                outer.connections += 1
                with contextlib.suppress(OSError):
                    super().handle()

            def do_GET(self):
                outer.requests[self.path] = self.headers
                self.send_response(200)
                self.send_header("Content-Type", "text/html" if self.path == "/blank" else "image/png")
                self.send_header("Cache-Control", "no-store")
                self.end_headers()
                self.wfile.write(b"<!doctype html><link rel=icon href=data:,>" if self.path == "/blank" else png())

            do_POST = do_GET

            def log_message(self, *args):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.host = f"127.0.0.1:{server.server_port}"
        self.url = f"http://{self.host}"
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        t.cleanups.append(server.shutdown)


class Reader:
    def __init__(self, webmail):
        self.page, self.jmap = webmail.page, webmail.jmap()

    def find(self, subject):
        """The newest Email whose subject contains this."""
        ids = self.jmap.call("Email/query", filter={"subject": json.dumps(subject, ensure_ascii=False)})["ids"]
        check(ids, f"no Email has the subject {subject!r}")
        return ids[0]

    def open(self, subject):
        return self.open_id(self.find(subject))

    def open_id(self, email_id):
        self.page.until("!!document.querySelector('.workspace')", "webmail does not start")
        self.page.run("document.querySelector('.reader')?.classList.add('previous');"
                      f"location.hash = '#/message/{self.jmap.account}/{email_id}'")
        self.wait_loaded(".reader:not(.previous)")
        return email_id

    def wait_loaded(self, within=".reader"):
        self.page.until(f"document.querySelector('{within} .message-body') && !document.querySelector('{within} [aria-busy=true]')",
                        "the message does not load")

    def in_frame(self, expression):
        """Its value, with `document` being the last message frame's."""
        return self.page.run(f"(document => {expression})({FRAMES}.at(-1).contentDocument)")

    def wait_in_frame(self, expression):
        self.page.wait(lambda: self.in_frame(expression), f"in the frame, {expression} is not true")

    def click_in_frame(self, selector):
        script = f"""(frame => {{
            const target = frame.contentDocument.querySelector({json.dumps(selector)});
            target.scrollIntoView({{block: "center"}});
            const [outer, inner] = [frame.getBoundingClientRect(), target.getClientRects()[0]];
            return {{x: outer.x + inner.x + 8, y: outer.y + inner.y + inner.height / 2}};
        }})({FRAMES}.at(-1))"""

        def steady():
            """The frame follows a new width or its content only with the next rendering."""
            before = self.page.run(script)
            self.page.run(SETTLED)
            self.page.run(SETTLED)
            return before == self.page.run(script) and before
        point = self.page.wait(steady, f"the frame has no {selector} that stays in place")
        for kind in ("mousePressed", "mouseReleased"):
            self.page.ask("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **point)

    def preview(self, name):
        self.page.click("button", re.compile(f"^Preview {re.escape(name)} "))

    def menu(self, item):
        self.page.click("button", "More for this message")
        self.page.click("menuitem", item)

    def close_dialog(self):
        self.page.click("button", "Close")
        self.page.until("!document.querySelector('dialog[open]')", "the dialog stays open")


def received_by(jmap, subject):
    ids = wait_for(lambda: jmap.call("Email/query", filter={"subject": subject})["ids"], 30, f"no message has the subject {subject}")
    same(len(ids), 1, f"messages with the subject {subject}")
    return jmap.download(jmap.call("Email/get", ids=ids, properties=["blobId"])["list"][0]["blobId"])
