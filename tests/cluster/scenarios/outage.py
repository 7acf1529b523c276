"""A node with little memory is away for a minute while mail comes in at full rate: the others' logs reach back, and it needs no copy."""
import time

from support.cluster import check, wait_for
from support.full_rate import USERS, FullRate
from support.mail import Imap

QUICK_MESSAGES = 12000  # with their bodies they are more than the log keeps of that memory


def run(t):
    cluster = t.cluster(settings=[f"limits.memory_mb={256 if t.quick else 2048}"])
    cluster.add_users(USERS)
    away = cluster.follower()
    rest = [n for n in cluster.nodes if n is not away]
    away.kill()
    mail, before, start = FullRate(cluster, rest), len(away.log_text()), time.monotonic()
    mail.start()
    if t.quick:
        wait_for(lambda: mail.failed or rest[0].metric("merlion_messages") >= QUICK_MESSAGES, 300, "mail stands still", every=0.2)
    else:
        time.sleep(60)
    missed, back = rest[0].metric("merlion_messages"), time.monotonic()
    away.start()
    wait_for(lambda: away.metric("merlion_messages") >= missed, 300, f"{away.name} does not catch up", every=0.2)
    took = time.monotonic() - back
    mail.end()
    copies = away.log_text()[before:].count('event="state transfer begins"')
    print(f"OUTAGE away_s={back - start:.0f} missed={missed:.0f} caught_up_s={took:.1f} copies={copies}", flush=True)
    check(copies == 0, "the logs did not reach back")
    cluster.wait_well(600)
    t.say("it has all bodies")
    cluster.verify()
    check(Imap(away, cluster.users[0]).status("INBOX")["MESSAGES"] == mail.counts[0], "not what was acknowledged")
