"""A node without its state copies a large one while mail comes in at full rate: once, and it is level soon after."""
import os
import re
import shutil
import time

from support.cluster import check, wait_for
from support.full_rate import USERS, FullRate
from support.mail import Imap
from support.raft_log import log_cut, usual_limits

MESSAGES, QUICK_MESSAGES = 2000000, 60000


def run(t):
    total = QUICK_MESSAGES if t.quick else MESSAGES
    cluster = t.cluster(settings=["store.snapshot_threshold=16", "store.snapshot_trailing=16"])
    cluster.add_users(USERS)
    cluster.nodes[0].ctl("user", "add", "heavy@example.sg", "--password-stdin", text="a long enough password\n")
    log_cut(cluster)
    start = time.monotonic()
    cluster.fill({"heavy@example.sg": total})
    t.say(f"{total} messages made in {time.monotonic() - start:.0f} s")
    for n in cluster.nodes:
        n.stop()
        usual_limits(n)
    away, rest = cluster.nodes[2], cluster.nodes[:2]
    shutil.rmtree(os.path.join(away.data, "state"))
    for n in rest:
        n.start()
    wait_for(lambda: all(n.ready() for n in rest), 60, "two nodes do not serve")
    flood, before = FullRate(cluster, rest), len(away.log_text())
    flood.start()
    start = time.monotonic()
    away.start()
    wait_for(lambda: flood.failed or cluster.members(rest[0])[away.name]["state"] == "ok", 3600,
             lambda: f"{away.name} does not get there: {cluster.members(rest[0])}", every=0.2)
    took = time.monotonic() - start
    rate = flood.end()
    text = away.log_text()[before:]
    copies, sent = text.count('event="state transfer begins"'), int(re.search(r'event="state received".* bytes=(\d+)', text).group(1))
    cluster.wait_well(300)
    cluster.verify()
    c = Imap(away, cluster.users[0])
    check(c.status("INBOX")["MESSAGES"] == flood.counts[0], "not what was acknowledged")
    c.logout()
    print(f"TRANSFER messages={total} copied_mb={sent >> 20} level_after={took:.1f}s copies={copies} "
          f"meanwhile={sum(flood.counts)} rate={rate:.0f}/s", flush=True)
    check(copies == 1, f"the copy began {copies} times")
