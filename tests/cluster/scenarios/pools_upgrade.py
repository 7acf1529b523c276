"""queue.sources of 0.8.0 becomes pools: in a mixed cluster, after a rollback, at upgrade finalize, and from an old export."""
import json

from support.cluster import check, wait_for
from support.pools import Pools, ask, problems
from support.upgrading import affected, finalize, previous_build, roll_back, upgrade

SOURCES = """# customers
@firm.example 127.0.1.1; @second.example 127.0.1.9
News@firm.example 127.0.2.1
sales@firm.example 127.0.2.1
nobody@firm.example 127.0.1.1"""
ASSIGNED = {"firm.example": "127.0.1.1", "news@firm.example": "127.0.2.1", "sales@firm.example": "127.0.2.1"}


def run(t):
    w = Pools(t, env=previous_build().env)
    for domain in ("firm.example", "other.example"):
        w.domain(domain)
    w.user("news@firm.example")
    w.ctl("domain", "alias", "add", "second.example", "firm.example")
    w.set("queue.sources", SOURCES)
    export = w.ctl("export").stdout
    sources = {user: {(address, ehlo) for _, ehlo in w.defaults}
               for user, address in (("boss@firm.example", "127.0.1.1"), ("news@firm.example", "127.0.2.1"),
                                     ("boss@other.example", "127.0.0.1"))}

    upgrade(w.cluster, [w.node])
    w.expect(sources)
    for words in (("pool", "assign", "other.example", "127.0.1.1"), ("settings", "add", "queue.pools", "127.0.3.1 pool=new")):
        check("finalized" in w.ctl(*words, ok=False).stderr, f"{words} is not refused in a mixed cluster")
    check(w.ctl("export").stdout.count(json.dumps(SOURCES)) == 1, "the export lacks queue.sources")
    w.ctl("apply", "-", "--yes", text=export)
    roll_back(w.cluster, [w.node])
    w.expect(sources, nodes=[w.node])
    t.say("a mixed cluster and a rollback keep the addresses")

    upgrade(w.cluster)
    check(affected(w.node)["source-dropped"] == ["@second.example", "nobody@firm.example"], affected(w.node))
    finalize(w.cluster)
    w.expect(sources)
    wait_for(lambda: "queue.sources" not in w.ctl("export").stdout, 30, "queue.sources is not converted")
    check(w.assigned() == ASSIGNED, w.assigned())
    w.expect(sources)
    check(not any(code.startswith("pool-") for code in problems(w.node)), problems(w.node))
    t.say("finalizing converts the setting")

    for sender in ASSIGNED:
        w.ctl("pool", "assign", sender, "none")
    w.set("queue.pools", "127.0.2.1 pool=news")
    for _ in range(2):
        r = w.ctl("apply", "-", "--yes", text=export, ok=False)
        check(r.returncode == 1 and "nobody@firm.example is ignored" in r.stdout + r.stderr, r.stdout + r.stderr)
        check(w.assigned() == {**ASSIGNED, "news@firm.example": "news", "sales@firm.example": "news"}, w.assigned())
    check(len(ask(w.node, "pool", "list")["addresses"]) == 3, ask(w.node, "pool", "list"))
    w.expect(sources, nodes=[w.node])
    t.say("apply converts an old export")
