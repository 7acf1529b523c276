"""The cluster finds its own sending addresses on DNS blocklists. A list that refuses the query, or lists everything, is no listing."""
import json

from support.cluster import check, wait_for
from support.queue_world import World

LISTED, CLEAN = "127.0.0.77", "127.0.0.78"
KEYED = "a1b2c3d4e5f6.zen.dq.paid.example"


def answers(zone, test="127.0.0.2", never=None, listed=None):
    """The records of a list: its answers for 127.0.0.2, 127.0.0.1 and LISTED."""
    return {f"{last}.0.0.127.{zone}": [("A", answer)] for last, answer in ((2, test), (1, never), (77, listed)) if answer}


def findings(w):
    status = json.loads(w.ctl("--json", "status", ok=False).stdout)
    return [" ".join(c["detail"] for c in status["conditions"] if c["code"] == code)
            for code in ("address-blocklisted", "blocklist-check-failed")]


def expect(w, lists, listed="", failed=""):
    w.set("abuse.blocklists", lists)

    def matches():
        found = findings(w)
        return found[0] == listed and failed in found[1] and bool(failed) == bool(found[1])
    wait_for(matches, 30, lambda: f"{lists}: {findings(w)}", 0.2)


def run(t):
    w = World(t, nodes=1, settings=["node.hostname=mx.nat.example"])
    w.set("queue.routes", f"one.example source={LISTED}\ntwo.example source={CLEAN}")
    w.dns.records |= (answers("good.example", listed="127.0.0.4") | answers(KEYED, listed="127.0.0.2") | answers("clean.example")
                      | answers("quota.example", listed="127.255.255.255") | answers("parked.example", listed="192.0.2.1")
                      | answers("all.example", never="127.0.0.2", listed="127.0.0.2")
                      | answers("public.example", *["127.255.255.254"] * 3) | answers("refused.example", listed="127.0.0.2"))
    w.dns.refused.add("77.0.0.127.refused.example")
    check(findings(w) == ["", ""] and not any("0.0.127." in str(query) for query in w.dns.asked), "a list is queried by default")
    expect(w, f"clean.example good.example {KEYED}", f"{LISTED} is on good.example; {LISTED} is on paid.example")
    check(w.ctl("status", ok=False).returncode != 0, "a listing is no problem")
    expect(w, "good.example=127.0.0.[2;3] quota.example public.example", failed="public.example is not checked: the blocklist refuses")
    expect(w, "all.example parked.example", failed="lists every address; parked.example is not checked: invalid")
    expect(w, "refused.example typo.example good.example", f"{LISTED} is on good.example", "typo.example is not checked: the test entry")
    check("refused.example is not checked" in findings(w)[1], findings(w))
    expect(w, "")

    w.set("queue.routes", "")
    w.set("queue.pools", f"{LISTED} pool=own node=another; {CLEAN} pool=own")
    expect(w, "good.example public.example", failed="public.example")
    w.set("queue.pools", f"{LISTED} pool=own node={w.node.name}")
    expect(w, "good.example", f"{LISTED} is on good.example")
    w.set("queue.pools", "")
    expect(w, "")

    w.set("queue.routes", "one.example source=10.1.2.3")  # behind NAT
    w.dns.records["mx.nat.example"] = [("A", LISTED)]
    expect(w, "good.example", f"{LISTED} is on good.example")
    check("3.2.1.10." not in str(w.dns.asked), "a private address is looked up")

    w.dns.silent.add("1.0.0.127.slow.example")
    w.set("abuse.blocklists", "slow.example")
    wait_for(lambda: "slow.example" in str(w.dns.asked), 30, "the list is not queried")
    w.node.stop()  # during the query
