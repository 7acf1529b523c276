"""support.web.Page in Firefox and in WebKitGTK, which stands in for Safari, by WebDriver commands.

WebDriver has neither an accessibility tree nor a console log. Roles and names are therefore derived from the markup, and only uncaught
errors count as problems. Both browsers send whatever is not for loopback to a proxy port that refuses connections."""
import contextlib
import glob
import http.client
import json
import os
import shutil
import signal
import subprocess

from support.bidi import Bidi
from support.browser import dead_proxy_port
from support.cluster import Failure, check, free_base, wait_for
from support.web import SIZES, Balancer, Page, matches

KEYS = {"Backspace": "\ue003", "Tab": "\ue004", "Enter": "\ue006", "Escape": "\ue00c", "End": "\ue010", "Home": "\ue011",
        "ArrowLeft": "\ue012", "ArrowUp": "\ue013", "ArrowRight": "\ue014", "ArrowDown": "\ue015"}
MODIFIERS = {2: "\ue009", 8: "\ue008"}  # Control and Shift, by their bits in the DevTools protocol
IMPLICIT_ROLES = {"button": "button", "link": "a[href]", "heading": "h1, h2, h3", "combobox": "select", "checkbox": "[type=checkbox]",
                  "textbox": "textarea, input:not([type=checkbox], [type=radio], [type=file])", "dialog": "dialog",
                  "radio": "[type=radio]"}
CONTROLS = """(selector => {
    const text = e => e.matches("input, select, textarea") ? "" : e.innerText;
    const name = e => document.getElementById(e.getAttribute("aria-labelledby"))?.innerText || e.ariaLabel || e.labels?.[0]?.innerText
        || text(e) || e.title;
    const scope = [...document.querySelectorAll(":modal")].at(-1) ?? document;
    return [...document.querySelectorAll(selector)]
        .filter(e => scope.contains(e) && e.checkVisibility({visibilityProperty: true}) && !e.closest("[inert]"))
        .map(e => ({index: (window.foundControls ??= []).push(e) - 1, name: {value: name(e).trim().replace(/\\s+/g, " ")}, properties: [
            {name: "disabled", value: {value: e.disabled}}, {name: "checked", value: {value: String(e.checked ?? e.ariaChecked)}}]}));
})"""
EVALUATE = """(() => {
if (!window.uncaught) {
    window.uncaught = [];
    window.addEventListener("error", event => event.error && window.uncaught.push(`${event.message} ${event.filename}:${event.lineno}`));
    window.addEventListener("unhandledrejection", event => window.uncaught.push(`${event.reason} ${event.reason?.stack}`));
}
return (async () => { %s })().then(value => JSON.stringify(value)).catch(() => {})
    .then(value => `[${value ?? null}, ${JSON.stringify(window.uncaught.splice(0))}]`);
})()"""


class DriverPage(Page):
    """A subclass has launch, navigate, refresh, set_size, evaluate and send_actions."""

    def __init__(self, t, cluster):
        self.problems, self.origins, self.processes, self.home = [], set(), [], t.folder("browser")
        self.env = {"PATH": os.environ["PATH"], "HOME": self.home, "TZ": "Asia/Singapore", "LANG": "C.UTF-8", "NO_AT_BRIDGE": "1"}
        t.cleanups.append(self.end)
        self.launch(free_base(2) + 1)
        self.resize("desktop")

    def start(self, *words, stdout=subprocess.DEVNULL):
        check(shutil.which(words[0]), f"{words[0]} is not installed; run dev/setup")
        self.processes.append(subprocess.Popen(words, env=self.env, stdin=subprocess.DEVNULL, stdout=stdout, stderr=subprocess.DEVNULL,
                                               start_new_session=True))
        return self.processes[-1]

    def end(self):
        while self.processes:
            process = self.processes.pop()
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM if process.args[0] == "Xvfb" else signal.SIGKILL)  # Xvfb removes its socket
            process.wait()

    def run(self, script):
        """Statements have no value, because the page's policy forbids eval."""
        try:
            answer = self.evaluate(EVALUATE % f"return ({script});")
        except Failure as e:
            if "SyntaxError" not in str(e) and "Unexpected" not in str(e):
                raise
            answer = self.evaluate(EVALUATE % script)
        value, errors = json.loads(answer or "[null, []]")
        self.problems.extend(f"uncaught: {error}" for error in errors)
        return value

    def named_nodes(self, roles, name):
        selector = ", ".join(f"[role={role}], :is({IMPLICIT_ROLES.get(role, '')}):not([role])" for role in roles)
        return [node for node in self.run(f"{CONTROLS}({json.dumps(selector)})") or [] if matches(name, node["name"]["value"])]

    def call_on(self, node, function, *arguments):
        return self.run(f"({function}).apply(window.foundControls[{node['index']}], {json.dumps(arguments)})")

    def perform(self, device, actions):
        if actions:
            self.send_actions([{"type": device, "id": device, "actions": actions}])

    def ask(self, method, **params):
        """The commands of the DevTools protocol with which Page navigates, clicks and types."""
        held = [key for bit, key in MODIFIERS.items() if params.get("modifiers", 0) & bit]
        down, up = ([{"type": kind, "value": key} for key in held] for kind in ("keyDown", "keyUp"))
        kind = params.get("type")
        if method == "Page.navigate":
            self.navigate(params["url"])
        elif method == "Page.reload":
            self.refresh()
        elif kind == "mouseReleased":
            self.perform("key", down)
            self.perform("pointer", [{"type": "pointerMove", "x": int(params["x"]), "y": int(params["y"]), "duration": 0},
                                     {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}])
            self.perform("key", up)
        elif kind == "keyDown" or method == "Input.insertText":
            keys = [KEYS.get(params["key"], params["key"])] if kind else params["text"]
            self.perform("key", down + [{"type": step, "value": key} for key in keys for step in ("keyDown", "keyUp")] + up)
        else:
            check(kind in ("mousePressed", "keyUp"), f"{method} {kind or ''} works only in Chromium")

    def resize(self, size):
        self.size = size
        self.set_size(*SIZES[size])

    def screenshot(self, name):
        """Screenshots are taken in Chromium."""

    def audit(self, name):
        """Accessibility and the other sizes are checked in Chromium."""
        self.check_fits(name)
        self.check_clean()


class Firefox(DriverPage):
    def launch(self, port):
        proxy = {"type": 1, "failover_direct": False, "allow_bypass": False, "http": "127.0.0.1", "ssl": "127.0.0.1",
                 "http_port": dead_proxy_port(), "ssl_port": dead_proxy_port()}
        preferences = {
            **{f"network.proxy.{name}": value for name, value in proxy.items()}, "network.trr.mode": 5,
            "network.dns.native-is-localhost": True, "network.captive-portal-service.enabled": False,
            "network.connectivity-service.enabled": False, "ui.prefersReducedMotion": 1, "dom.ipc.processPrelaunch.enabled": False}
        with open(f"{self.home}/user.js", "w") as f:
            f.writelines(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in preferences.items())
        self.start("firefox-esr", "--headless", f"--remote-debugging-port={port}", "--no-remote", "--profile", self.home)
        wait_for(lambda: os.path.exists(f"{self.home}/WebDriverBiDiServer.json"), 120, "Firefox does not start")
        self.bidi = Bidi(port)
        self.bidi.ask("session.new", capabilities={"alwaysMatch": {"acceptInsecureCerts": True}})
        self.tab = {"context": self.bidi.ask("browsingContext.create", type="tab")["context"]}

    def navigate(self, url):
        self.bidi.ask("browsingContext.navigate", url=url, wait="interactive", **self.tab)

    def refresh(self):
        self.bidi.ask("browsingContext.reload", **self.tab)

    def set_size(self, width, height):
        self.bidi.ask("browsingContext.setViewport", viewport={"width": width, "height": height}, **self.tab)

    def evaluate(self, expression):
        answer = self.bidi.ask("script.evaluate", expression=expression, target=self.tab, awaitPromise=True)
        check(answer["type"] == "success", f"browser: {answer.get('exceptionDetails')}")
        return answer["result"]["value"]

    def send_actions(self, actions):
        self.bidi.ask("input.performActions", actions=actions, **self.tab)


class WebKit(DriverPage):
    def launch(self, port):
        """On a busy machine, MiniBrowser can die while its driver connects to it. The driver then never answers."""
        for timeout in 10, 10, 20, 20, 40, 120:
            with contextlib.suppress(TimeoutError):
                return self.launch_once(port, timeout)
            print(f"  WebKit has not started within {timeout} s", flush=True)
            self.end()
            port = free_base(2) + 1
        raise Failure("WebKit does not start")

    def launch_once(self, port, timeout):
        with self.start("Xvfb", "-displayfd", "1", "-nolisten", "tcp", "-screen", "0", "1400x1000x24", stdout=subprocess.PIPE).stdout as f:
            self.env.update(DISPLAY=f":{int(f.readline())}", WEBKIT_DISABLE_COMPOSITING_MODE="1")
        self.start("WebKitWebDriver", f"--port={port}")
        wait_for(lambda: Balancer.accepts(port), 60, "WebKitWebDriver does not start")
        self.port, self.session, proxy = port, "", f"127.0.0.1:{dead_proxy_port()}"
        self.session = self.command("", timeout, capabilities={"alwaysMatch": {
            "acceptInsecureCerts": True, "timeouts": {"script": 100000},
            "webkitgtk:browserOptions": {"binary": glob.glob("/usr/lib/*/webkit*/MiniBrowser")[0], "args": ["--automation"]},
            "proxy": {"proxyType": "manual", "httpProxy": proxy, "sslProxy": proxy, "noProxy": ["localhost", "127.0.0.1"]}}})["sessionId"]

    def command(self, path, timeout=120, **body):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout)) as connection:
            connection.request("POST", f"/session/{self.session}/{path}".rstrip("/"), json.dumps(body))
            response = connection.getresponse()
            value = json.load(response)["value"]
        check(response.status == 200, f"browser: {path}: {value}")
        return value

    def navigate(self, url):
        self.command("url", url=url)

    def refresh(self):
        self.command("refresh")

    def set_size(self, width, height):
        self.command("window/rect", width=width, height=height)

    def evaluate(self, expression):
        return self.command("execute/async", script=f"{expression}.then(arguments[0])", args=[])

    def send_actions(self, actions):
        self.command("actions", actions=actions)
