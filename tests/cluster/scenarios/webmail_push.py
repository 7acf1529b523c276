"""Webmail's notifications with its tab closed.

The push service is the mock of jmap-push. A browser cannot be told to use it, so PushManager is replaced by one that returns the mock's
URLs, and the test hands each decrypted message to the service worker."""
import json

from support.checks import same
from support.push import FAR, HOST, KEYS, NOTIFICATIONS, services
from support.sink import certificate
from support.webmail import ANN, Webmail, message

PUSH_MANAGER = """if (window.PushManager) Object.assign(PushManager.prototype, {
    async getSubscription() {
        const {endpoint} = localStorage;
        return endpoint ? {endpoint, toJSON: () => ({keys: %s}), unsubscribe: async () => delete localStorage.endpoint} : null;
    },
    async subscribe({applicationServerKey}) {
        if (window.isPushRefused) throw new DOMException("no push service", "AbortError");
        localStorage.serverKey = applicationServerKey;
        localStorage.endpoint = `https://%s/${localStorage.count = Number(localStorage.count ?? 0) + 1}`;
        return this.getSubscription();
    },
})""" % (json.dumps(KEYS), HOST)
SUBSCRIPTIONS = """import("/assets/mail/jmap.js").then((m) => m.call("PushSubscription/get", {}))
    .then(({list}) => list.map((item) => Boolean(item.verificationCode)))"""
SHOWN = NOTIFICATIONS.replace(".ready", ".getRegistration('/mail/')")
CHOICE = "Notify me of new mail"


class Device:
    def __init__(self, w, service):
        self.w, self.service, self.registrations, self.relayed = w, service, [], []
        inherited = w.page.on_event
        w.page.on_event = lambda method, params: (self.registrations.extend(params.get("registrations", [])), inherited(method, params))
        w.page.ask("Page.addScriptToEvaluateOnNewDocument", source=PUSH_MANAGER)
        w.page.ask("ServiceWorker.enable")
        w.page.ask("Browser.grantPermissions", origin=w.origin, permissions=["notifications"])

    def relay(self, path):
        push = self.service.wait(path, lambda other: other not in self.relayed)
        self.relayed.append(push)
        self.w.page.wait(lambda: self.w.page.run("true") and self.registrations, "no service worker")
        self.w.page.ask("ServiceWorker.deliverPushMessage", origin=self.w.origin, registrationId=self.registrations[-1]["registrationId"],
                        data=json.dumps(push))

    def verify(self, path):
        self.relay(path)
        self.w.page.wait(lambda: self.w.page.run(SUBSCRIPTIONS) == [True], "the subscription is not verified")

    def expect(self, path, subject, notification):
        """Mail that the worker sees on its first look at the inbox counts as old, so it may have to come again."""
        def attempt():
            if notification in (self.w.page.run(SHOWN) or []):
                return True
            self.w.deliver(message(subject))
            return self.relay(path)
        self.w.page.wait(attempt, f"no notification {notification}")


def run(t):
    cert = certificate(t.folder("tls"), HOST)
    service, _ = services(t, cert)
    w = Webmail(t, settings=["limits.password_cost=1", f"queue.ca_file={cert[0]}"], records={HOST: [("A", FAR)]})
    w.ctl("settings", "set", "jmap.push", "yes")
    device = Device(w, service)
    page = w.sign_in()
    page.see("Your inbox is empty")
    page.click("link", "Settings")
    page.see("Also with webmail closed")
    page.run("window.isPushRefused = true")
    page.tick(CHOICE)
    page.see("Push does not reach this browser")
    page.click("button", "Dismiss")
    page.reload()
    device.verify("/1")
    service.check_vapid("/1", page.run("localStorage.serverKey"), "example.sg")
    page.tick(CHOICE, False)
    page.wait(lambda: page.run(SUBSCRIPTIONS) == [], "turning it off keeps the subscription")
    page.tick(CHOICE)
    device.verify("/2")

    page.open(f"{w.origin}/assets/mail/manifest.json")  # of the same origin, so that it can list the notifications
    page.see("start_url")
    device.expect("/2", "News", ["Dave Lee", "News"])
    page.ask("Network.clearBrowserCookies")
    device.expect("/2", "Private", ["You have new mail", ""])

    w.sign_in()
    device.verify("/3")
    page.click("button", ANN)
    page.run("window.signedIn = true")
    page.click("menuitem", "Sign out")
    page.until("!window.signedIn", "the page is not loaded anew")
    page.find("button", "Sign in")
    same([page.run(script) for script in ("'endpoint' in localStorage", "caches.has('notifications')", SHOWN)], [False, False, []],
         "what signing out leaves")
