"""Mail to everybody: a list of lists, longer than any command; its node dies amid the delivery, and the sender tries again."""
import json
import threading
import time

from support.cluster import check, wait_for
from support.ledger import make_message
from support.mail import Refused, Smtp, Uncertain

PASSWORD = "a-long-enough-password"


def lists_add(cluster, users, size=1000):
    """all@ leads to everybody, by way of lists of at most `size`."""
    names = []
    for first in range(1, users + 1, size):
        names.append(f"part{len(names) + 1}@example.sg")
        cluster.nodes[0].ctl("alias", "add", names[-1], *[f"u{i}@example.sg" for i in range(first, min(first + size, users + 1))])
    cluster.nodes[0].ctl("alias", "add", "all@example.sg", *names)


def messages(node):
    rows = json.loads(node.ctl("user", "list", "--json").stdout)["users"]
    return [r["messages"] for r in rows if r["address"].startswith("u")]


def post(node, text, answers):
    try:
        s = Smtp(node)
        s.send("boss@elsewhere.example", ["all@example.sg"], text)
        answers.append("250")
        s.quit()
    except (OSError, Refused, Uncertain) as e:
        answers.append(str(e))


def run(t):
    users = 1100 if t.quick else 5000  # hashing their passwords is what takes long
    cluster = t.cluster(settings=["limits.password_cost=1"])
    cluster.add_many_users(users, PASSWORD)
    lists_add(cluster, users)
    t.say(f"{users} people are on the list")
    began = time.monotonic()
    answers = []
    post(cluster.nodes[0], make_message("first", 3000), answers)
    check(answers == ["250"], f"mail to all: {answers}")
    t.say(f"mail to all took {time.monotonic() - began:.2f} s")
    check(messages(cluster.nodes[1]) == [1] * users, "not everybody has it once")

    victim, text, answers = cluster.follower(), make_message("second", 3000), []
    sender = threading.Thread(target=post, args=(victim, text, answers))
    sender.start()
    other = next(n for n in cluster.nodes if n is not victim)
    wait_for(lambda: 2 in messages(other), 60, "nothing is delivered", every=0.001)
    victim.kill()
    sender.join()
    some = sum(n == 2 for n in messages(other))
    t.say(f"{victim.name} died when {some} had it; its sender heard: {answers[0][:60]}")
    if answers != ["250"]:
        answers = []
        post(other, text, answers)
        check(answers == ["250"], f"the second try: {answers}")
    got = messages(other)
    check(got == [2] * users, f"{got.count(1)} did not get it, {got.count(3)} have it twice")
    victim.start()
    cluster.wait_well()
