"""Thunderbird without a window, driven from inside: scripts with all its rights, over Marionette."""
import base64
import json
import os
import socket
import subprocess

from support.cluster import Failure, free_base, wait_for

PREFS = {"mail.provider.suppress_dialog_on_startup": True, "mail.spotlight.firstRunDone": True, "mailnews.start_page.enabled": False,
         "mail.shell.checkDefaultClient": False, "datareporting.policy.dataSubmissionEnabled": False, "app.update.enabled": False,
         "mail.rights.version": 1, "network.captive-portal-service.enabled": False, "network.connectivity-service.enabled": False,
         "extensions.getAddons.cache.enabled": False, "browser.region.network.url": "", "services.settings.server": "data:,"}
ACCOUNT = """
    Cc["@mozilla.org/security/x509certdb;1"].getService(Ci.nsIX509CertDB).addCertFromBase64(d, "CT,CT,CT");
    const server = MailServices.accounts.createIncomingServer(a, "localhost", "imap");
    Object.assign(server, {port: b, socketType: Ci.nsMsgSocketType.SSL, authMethod: Ci.nsMsgAuthMethod.passwordCleartext, password: c, valid: true});
    const identity = MailServices.accounts.createIdentity(), account = MailServices.accounts.createAccount();
    Object.assign(identity, {email: a, valid: true});
    account.addIdentity(identity);
    account.incomingServer = server;
    server.performExpand(null);
"""
TOOLS = """
    const { MailServices } = ChromeUtils.importESModule("resource:///modules/MailServices.sys.mjs");
    const tabs = document.getElementById("tabmail"), pane = tabs.currentAbout3Pane;
    const folder = name => MailServices.accounts.allServers.find(s => s.type == "imap").rootFolder.descendants.find(f => f.URI.endsWith("@localhost/" + name));
    const until = async (seen, what) => {
        for (let i = 0; i < 1200; i++, await new Promise(r => setTimeout(r, 50)))
            if (seen())
                return;
        throw new Error("never seen: " + what);
    };
    const letter = subject => [...folder("INBOX").messages].find(m => m.mime2DecodedSubject == subject);
"""


class Thunderbird:
    def __init__(self, directory, prefs=None):
        port = free_base(2) + 1
        with open(f"{directory}/user.js", "w") as f:
            for name, value in {**PREFS, **(prefs or {}), "marionette.port": port}.items():
                f.write(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n")
        with open(f"{directory}/log", "wb") as log:
            self.process = subprocess.Popen(["thunderbird", "--headless", "--no-remote", "--profile", directory, "--marionette", "--remote-allow-system-access"],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, env=dict(os.environ, HOME=directory))
        self.rest, self.asked = b"", 0
        self.sock = wait_for(lambda: self.connect(port), 60, "Thunderbird does not start", every=0.2)
        self.read()
        self.ask("WebDriver:NewSession", capabilities={})
        self.ask("WebDriver:SetTimeouts", script=120000)
        self.ask("Marionette:SetContext", value="chrome")

    @staticmethod
    def connect(port):
        try:
            return socket.create_connection(("127.0.0.1", port), 120)
        except OSError:
            return None

    def read(self):
        while True:
            length, mark, rest = self.rest.partition(b":")
            if mark and len(rest) >= int(length):
                self.rest = rest[int(length):]
                return json.loads(rest[:int(length)])
            got = self.sock.recv(1 << 20)
            if not got:
                raise Failure("Thunderbird ended")
            self.rest += got

    def ask(self, command, **params):
        self.asked += 1
        text = json.dumps([0, self.asked, command, params]).encode()
        self.sock.sendall(b"%d:" % len(text) + text)
        _, _, error, result = self.read()
        if error:
            raise Failure(f"Thunderbird: {error['message']}\n{error.get('stacktrace', '')[:1000]}")
        return result

    def run(self, script, *args):
        """What an async function returns; its arguments are a, b, c ..."""
        names = ", ".join("abcdef"[:len(args)])
        return self.ask("WebDriver:ExecuteScript", script=f"return (async ({names}) => {{ {script} }})(...arguments)", args=args, sandbox="system")["value"]

    def picture(self, path):
        with open(path, "wb") as f:
            f.write(base64.b64decode(self.ask("WebDriver:TakeScreenshot", full=False)["value"]))

    def end(self):
        self.sock.close()
        os.killpg(self.process.pid, 15)
        self.process.wait()
