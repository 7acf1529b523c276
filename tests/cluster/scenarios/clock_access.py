"""A clock jump lets no expired, revoked or previous owner's credential in, and costs queued mail none of its lifetime."""
import concurrent.futures
import json

from support.api import Api
from support.clock import DAY, Clock
from support.cluster import PASSWORD, check, wait_for
from support.health import wait_metric
from support.logins import logs_in
from support.mailctl import queue
from support.oidc import expect, package_folder, providers_start, token_login
from support.sink import Behaviour, Sink
from support.submit import Submit, message
from support.totp import App, totp


class Scenario:
    """The node begins in the past, so that after the jump its clock is right, like the provider's."""

    def __init__(self, t, provider, days):
        sink = Sink("later.example", behaviour=Behaviour(rcpt="451 4.7.1 later"))
        t.cleanups.append(sink.end)
        self.provider, self.clock = provider, Clock(t.folder(f"clock-{days}"), t.preset)
        self.clock.advance(-days * DAY)
        self.cluster = t.cluster(nodes=1, env=self.clock.env, settings=["limits.password_cost=1", "peer.clock_jump_s=3600"])
        self.node = self.cluster.nodes[0]
        self.admin, self.user, self.reused, self.renamed, self.heir = self.cluster.add_users(5)
        self.node.ctl("role", "grant", self.admin, "administrator")
        totp(self.node, "confirm", self.admin, App(totp(self.node, "enroll", self.admin)["uri"]).code(-days * DAY))
        self.node.ctl("oidc", "set", self.user.split("@")[1], "--issuer", provider.issuer, "--audience", "mail")
        self.node.ctl("settings", "set", "queue.hosts", f"later.example 127.0.0.1:{sink.port}")
        self.node.ctl("settings", "set", "queue.schedule", "1s")

    def jump(self, seconds, reported):
        self.clock.advance(seconds)
        wait_metric(self.node, "clock_jump_seconds", lambda value: abs(value - reported) < 600, 60)

    def logged_in(self):
        api = Api(self.node)
        api.login(self.admin, PASSWORD)
        return api

    def expiry(self, days):
        old = [Api.with_token(self.node, "--role", "auditor", "--expires", "1d"), self.logged_in()]
        added = self.node.ctl("--json", "user", "app-password", "add", self.user, "phone", "--expires", "1d")
        self.jump(days * DAY, days * DAY)
        wait_for(lambda: not logs_in(self.node, self.user, json.loads(added.stdout)["password"]), 30, "an expired app password logs in")
        check([api.refused("user list").status for api in old] == [401, 401], "an expired token or web login is accepted")
        Api.with_token(self.node, "--role", "auditor", "--expires", "1d").call("user list")
        expect("accepted", "a new token", self.node, self.user, self.provider.token(self.user))

    def link_make(self):
        secret = self.logged_in().call("user reset-link", address=self.user)["path"].split("/#/link/")[1]
        Api(self.node).call("link show", secret=secret)
        return secret

    def link_revoke(self, secret):
        self.node.ctl("user", "credentials", "revoke", self.admin, "--yes")
        check(Api(self.node).refused("link show", secret=secret).status == 404, "a link outlives the revocation")

    def owners_change(self):
        self.stale = {user: self.provider.token(user, age=10) for user in (self.admin, self.reused, self.renamed)}
        self.link_revoke(self.link_make())
        for user in self.reused, self.renamed:
            self.node.ctl("user", "remove", user, "--yes")
        self.node.ctl("user", "add", self.reused, "--password-stdin", text=PASSWORD + "\n")
        self.node.ctl("user", "rename", self.heir, self.renamed, "--yes")

    def check_tokens(self):
        def of(user):
            expect("refused", f"an earlier token for {user}", self.node, user, self.stale[user])
            wait_for(lambda: token_login(self.node, user, self.provider.token(user)) == "accepted", 60, f"{user} is locked out", every=1)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(of, self.stale))

    def confirm_with_queued_mail(self):
        def attempts():
            rows = [row for row in queue(self.node) if "later.example" in str(row)]
            check(rows, "mail that was queued during the jump has expired")
            return rows[0]["attempts"]
        s = Submit(self.node, self.user)
        s.send(self.user, ["dan@later.example"], message("deferred", self.user, "dan@later.example"))
        s.close()
        self.node.ctl("cluster", "confirm-time", "--yes")
        before = attempts()
        wait_for(lambda: attempts() >= before + 2, 60, "the queue stands still", every=0.2)

    def wrong_clock(self, days):
        """A revocation during the jump outlasts the correction, and does not affect what is issued later."""
        self.stale = {self.admin: self.provider.token(self.admin)}
        self.jump(days * DAY, days * DAY)
        self.link_revoke(self.link_make())
        secret = self.link_make()
        self.jump(-days * DAY, 0)
        self.check_tokens()
        self.link_revoke(secret)


def run(t):
    (provider,) = providers_start(t, package_folder(), 1)
    for days in 7, 40:  # dates follow the clocks in the first jump, and ignore the second
        s = Scenario(t, provider, days)
        s.expiry(days)
        s.owners_change()
        s.check_tokens()
        s.confirm_with_queued_mail()
        s.check_tokens()
        s.wrong_clock(days)
        s.node.stop()
        t.say(f"jumps of {days} days")
