"""Webmail behind HAProxy, when the serving node dies or a response is lost: the draft survives, and a message is sent once."""
import contextlib
import json

from support.checks import same
from support.cluster import Failure
from support.web import Balancer, origin
from support.webmail import ANN, BOB, Webmail
from support.webmail_composer import DATA, begin, body, closed, evaluate, files, none, only, received, reload, submissions, transfer


class Interception(contextlib.AbstractContextManager):
    """Holds the browser's first JMAP request that has a text, before it is sent or before its response is read."""

    def __init__(self, page, text, stage):
        self.page, self.text, self.paused, self.held = page, text, [], None
        inherited = page.on_event
        page.on_event = lambda method, params: self.paused.append(params) if method == "Fetch.requestPaused" else inherited(method, params)
        page.ask("Fetch.enable", patterns=[{"urlPattern": "*/jmap/api*", "requestStage": stage}])

    def poll(self):
        self.page.run("0")
        while self.paused and not self.held:
            request = self.paused.pop(0)
            if self.text in request["request"].get("postData", ""):
                self.held = request
            else:
                with contextlib.suppress(Failure):  # the page has aborted it
                    self.page.ask("Fetch.continueRequest", requestId=request["requestId"])
        return self.held

    def wait(self):
        """The JMAP request."""
        return json.loads(self.page.wait(self.poll, f"no request has {self.text}")["request"]["postData"])

    def drop(self):
        self.page.ask("Fetch.failRequest", requestId=self.held["requestId"], errorReason="ConnectionReset")

    def __exit__(self, *_):
        self.page.ask("Fetch.disable")
        del self.page.on_event


def kill_while_composing(t, w, page):
    begin(page, BOB, "Survivor", "One")
    transfer(page, "drop", file=("data.bin", "", DATA))
    page.see("10.0 KiB")
    only(w, ANN, "drafts", "Survivor", "One")
    with Interception(page, "One two", "Response") as save:
        page.type(" two")
        save.wait()
        killed = w.kill_serving()
        save.drop()
    page.type(" three")
    w.cluster.leader()
    only(w, ANN, "drafts", "Survivor", "One two three")

    with Interception(page, "four", "Request") as save:  # the server never gets this word
        page.type(" four")
        save.wait()
        page.ask("Network.setBlockedURLs", urls=["*/jmap/api*"])
        save.drop()
    page.see("Offline. Kept in this browser.")
    page.until("Object.values(localStorage).some(value => value.includes('four'))", "the browser has no copy")
    page.screenshot("write-offline")
    reload(page)
    page.ask("Network.setBlockedURLs", urls=[])
    only(w, ANN, "drafts", "Survivor", "One two three four")
    page.click("button", "Send")
    closed(page)
    m = received(w, BOB, "Survivor")
    same([body(m), files(m)], ["One two three four\n", {"data.bin": DATA}], "the message")
    killed.start()
    w.cluster.wait_well()


def sent_once(w, subject):
    sent = only(w, ANN, "sent", subject)
    same([s["undoStatus"] for s in submissions(w, sent["id"])], ["final"], f"the submissions of {subject}")
    only(w, BOB, "inbox", subject)
    none(w, "drafts", subject)


def kill_while_sending(t, w, page):
    serving = w.cluster.nodes[0]
    w.origin = origin(Balancer(t, w.cluster.nodes, "webmail"), "webmail")  # the browser has no connection to another node there
    page.open(f"{w.origin}/mail/")
    page.wait(lambda: page.run("location.origin") == w.origin, "the page does not load")
    page.find("button", "Compose")
    evaluate(page, "preferences.js", "m.setPreference('undoSeconds', 0)")
    begin(page, BOB, "Unanswered", "Once.")
    with Interception(page, "EmailSubmission/set", "Response") as submit:
        page.click("button", "Send")
        submit.wait()
        serving.kill()
        submit.drop()
    closed(page)
    w.cluster.leader()
    sent_once(w, "Unanswered")

    begin(page, BOB, "Overtaken", "Once.")
    with Interception(page, "EmailSubmission/set", "Request") as submit:
        page.click("button", "Send")
        late = submit.wait()
        submit.drop()
    closed(page)
    answer = w.jmap().http("POST", w.jmap().path("apiUrl"), late).ok().json()
    same(answer["methodResponses"][0][1].get("type"), "stateMismatch", "the first request, when it arrives after the second")
    sent_once(w, "Overtaken")

    begin(page, BOB, "Reloaded", "Once.")
    with Interception(page, "EmailSubmission/set", "Response") as submit:
        page.click("button", "Send")
        submit.wait()
        page.ask("Network.setBlockedURLs", urls=["*/jmap/api*"])
        submit.drop()
    page.see("Waiting for the server…")
    reload(page)
    page.ask("Network.setBlockedURLs", urls=[])
    page.until("!Object.keys(localStorage).some(key => key.includes('/drafts/'))", "sending does not resume")
    sent_once(w, "Reloaded")


def run(t):
    w = Webmail(t, nodes=3)
    page = w.sign_in()
    page.find("button", "Compose")
    evaluate(page, "preferences.js", "m.setPreference('undoSeconds', 1)")  # the cluster sends it after the delay
    for part in (kill_while_composing, kill_while_sending):
        part(t, w, page)
        t.say(part.__name__)
    page.check_clean()
