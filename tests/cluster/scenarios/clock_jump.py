"""Clock jumps destroy nothing and stop no schedule, across failovers and restarts, until the operator confirms one."""
import imaplib
import json
import time

from support import s3_memory
from support.api import Api
from support.clock import DAY, clocks_give, start
from support.cluster import check, wait_for
from support.health import holds_for, lead, wait_alert, wait_metric, wait_no_problem, wait_problem
from support.mail import Imap, until
from support.mailctl import queue
from support.sink import Behaviour, Sink
from support.submit import Submit, message

HOUR, YEAR = 3600, 365 * DAY


class Scenario:
    def __init__(self, t, bucket_url):
        sink = Sink("later.example", behaviour=Behaviour(rcpt="451 4.7.1 later"))
        t.cleanups.append(sink.end)
        self.cluster = t.cluster()
        self.nodes, self.node = self.cluster.nodes, self.cluster.nodes[0]
        self.user, self.leaver, self.removed = self.cluster.add_users(3)
        self.node.ctl("user", "remove", self.removed, "--yes")
        self.clocks = clocks_give(t, self.cluster)
        self.node.ctl("settings", "set", "queue.hosts", f"later.example 127.0.0.1:{sink.port}")
        self.node.ctl("settings", "set", "queue.schedule", "1s")
        self.node.ctl("storage", "key", "export")
        self.node.ctl("backup", "set", "--endpoint", bucket_url, "--region", "here", "--bucket", "backup",
                      "--access-key", "key", text="secret\n")
        self.point = self.next_point(None)
        self.first_record = self.node.ctl("audit", "dump").stdout.splitlines()[0]

    def ask(self, *words):
        return json.loads(self.node.ctl(*words, "--json").stdout)

    def next_point(self, before):
        def made():
            status = self.ask("backup", "bucket")
            return status["state"] == "idle" and status["point"] != before and status["point"]
        return wait_for(made, 60, "no backup is made", every=0.2)

    def set_clocks(self, ahead_s, nodes=None):
        for n in nodes or self.nodes:
            clock = self.clocks[n.name]
            clock.advance(ahead_s - clock.offset / 1e9)

    def wait_jump(self, seconds):
        for n in self.nodes:
            wait_metric(n, "clock_jump_seconds", lambda value: abs(value - seconds) < HOUR / 2, 60)
        (wait_problem if seconds else wait_no_problem)(self.node, "clock-jump")

    def restart_all(self, ahead_s):
        for n in self.nodes:
            n.kill()
        self.set_clocks(ahead_s)
        for n in self.nodes:
            start(self.cluster, n, self.clocks)
        self.cluster.wait_well()

    def check_date(self, ahead_s):
        """Leaves a deleted message behind."""
        c = until(lambda: Imap(self.node, self.user), 30)
        c.append("INBOX", message("dated", self.user, self.user))
        c.select("INBOX")
        date = time.mktime(imaplib.Internaldate2tuple(str(c.do("FETCH * INTERNALDATE")).encode()))
        check(abs(date - time.time() - ahead_s) < HOUR, f"new mail is dated {time.ctime(date)}")
        c.do("STORE * +FLAGS (\\Deleted)")
        c.do("EXPUNGE")
        c.logout()

    def survivors(self):
        return {"leaver": self.node.ctl("user", "show", self.leaver, ok=False).returncode != 3,
                "removed user": self.removed in self.node.ctl("user", "removed", "list").stdout,
                "audit record": self.first_record in self.node.ctl("audit", "dump").stdout,
                "retained mail": "INBOX" in self.node.ctl("undelete", "list", self.user).stdout,
                "queued mail": bool(queue(self.node))}

    def check_unharmed(self):
        def attempts():
            return sum(row["attempts"] for row in queue(self.node))
        before = attempts()
        wait_for(lambda: attempts() != before, 60, "the queue stands still", every=0.2)
        holds_for(lambda: all(self.survivors().values()), 1, lambda: f"after the jump: {self.survivors()}")

    def check_backup(self):
        """A restore point with the clocks' date would make all others look old."""
        before = self.ask("backup", "list")["points"]
        self.ask("backup", "run")
        self.point = self.next_point(self.point)
        points = self.ask("backup", "list")["points"]
        check(len(points) > len(before), f"a restore point was pruned: {points}")
        check(self.point < time.strftime("%Y%m%dT%H", time.gmtime(time.time() + DAY)), f"the new restore point is {self.point}")

    def one_wrong_clock(self):
        api = Api.with_token(self.node, "--role", "auditor", "--expires", "1h")
        self.set_clocks(5 * YEAR, [self.node])
        api.call("user list")
        self.check_date(0)
        self.set_clocks(2 * HOUR)
        self.wait_jump(2 * HOUR)
        self.set_clocks(-5 * YEAR, [self.node])
        check(api.refused("user list").status == 401, "an expired token is accepted")

    def deadlines_set_while_behind(self):
        self.set_clocks(-5 * YEAR)
        self.wait_jump(-5 * YEAR)
        self.check_date(0)
        self.node.ctl("user", "leave", self.leaver, "--delete-after", "3d", "--yes")
        s = Submit(self.node, self.user)
        s.send(self.user, ["dan@later.example"], message("deferred", self.user, "dan@later.example"))
        s.close()
        self.set_clocks(0)
        self.wait_jump(0)
        self.check_unharmed()

    def majority_ahead(self):
        self.set_clocks(5 * YEAR, self.nodes[:2])
        self.wait_jump(5 * YEAR)
        wait_alert(self.node, "clock-jump", "ticket")
        lead(self.cluster.follower())
        self.check_unharmed()
        self.restart_all(5 * YEAR)
        self.wait_jump(5 * YEAR)
        self.check_unharmed()
        self.check_backup()
        effects = {e["code"]: e for e in self.ask("cluster", "confirm-time", "--preview")["effects"]}
        check(effects["user-erased"]["names"] == [self.removed], f"the preview: {effects}")
        self.set_clocks(0)
        self.wait_jump(0)

    def off_for_a_week(self):
        self.restart_all(7 * DAY)
        self.wait_jump(7 * DAY)
        self.check_unharmed()
        self.check_date(7 * DAY)
        effects = {e["code"]: e for e in self.ask("cluster", "confirm-time", "--preview")["effects"]}
        check(effects["leaver-deleted"]["names"] == [self.leaver] and effects["queue-expired"]["messages"] == 1, f"the preview: {effects}")
        check("user-erased" not in effects, "the preview erases a user who is kept for another week")

    def confirm(self, ahead_s, jump_s):
        self.set_clocks(ahead_s)
        self.wait_jump(jump_s)
        self.cluster.follower().ctl("cluster", "confirm-time", "--yes")
        self.wait_jump(0)
        self.point = self.next_point(self.point)

    def wrong_time_confirmed(self):
        """Leaves the state time years ahead, as a jump did in releases before 0.6.0."""
        self.confirm(5 * YEAR, 5 * YEAR)
        wait_for(lambda: not any(self.survivors().values()), 60, lambda: f"after the confirmation: {self.survivors()}", every=0.2)
        self.confirm(0, -5 * YEAR)
        self.restart_all(0)
        self.wait_jump(0)
        self.check_date(0)


def run(t):
    with s3_memory.endpoint() as url:
        s = Scenario(t, url)
        for step in (s.one_wrong_clock, s.deadlines_set_while_behind, s.majority_ahead, s.off_for_a_week, s.wrong_time_confirmed):
            step()
            t.say(step.__name__.replace("_", " "))
        s.cluster.verify()
