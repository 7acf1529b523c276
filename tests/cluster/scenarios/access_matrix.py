"""Every credential against every way of losing access, on every node, and that the table in docs/guide/security.md says the same.
With MERLION_UPDATE=1 in the environment, a run that passes rewrites the table."""
import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

from support import access_table
from support.access_matrix import CLUSTER_RESTORE, LOSSES, OTHERS, OWN, REVOKED, mismatches, row
from support.api import Api
from support.cluster import check
from support.credentials import Domain, Provider
from support.ldap import Proxy, Slapd
from support.restore import restored_node


def long_operation(t, node, slapd):
    """A sync reports progress for as long as the directory is silent."""
    proxy = Proxy(slapd.tls_port)
    t.cleanups.append(proxy.end)
    node.ctl("domain", "add", "slow.example")
    slapd.configure(node, "slow.example", "--sync-interval", "0", "--server-timeout", "60", servers=[proxy.url])
    proxy.flowing.clear()
    with contextlib.closing(Api.with_token(node, name="syncs").events("directory sync", domain="slow.example")) as events:
        check(next(events)[0] == "progress", "the sync reports no progress")
        node.ctl("token", "remove", "syncs")
        event, data = next(item for item in events if item[0] != "progress")
    proxy.flowing.set()
    check((event, data.get("code")) == ("problem", "denied"), f"the operation of a revoked token ends with {event}: {data}")


def restore(t, cluster, slapd, provider):
    with contextlib.closing(Domain(cluster.nodes, slapd, provider)) as d:
        d.credentials_issue()
    cluster.nodes[0].ctl("backup", "run", t.folder("backup"), "--plain")
    d.nodes = [restored_node(cluster, t.folder("backup"))]
    return [f"restore: {name} is wrong" for name, _ in mismatches(d, CLUSTER_RESTORE.stops & set(d.probes))]


def run(t):
    cluster, provider = t.cluster(settings=["limits.password_cost=1"]), Provider(t)
    with Slapd(t.folder("slapd")) as slapd, ThreadPoolExecutor(8) as pool:
        wrong = [text for texts in pool.map(lambda loss: row(cluster.nodes, slapd, provider, loss), LOSSES) for text in texts]
        long_operation(t, cluster.nodes[0], slapd)
        cluster.verify()
        wrong += restore(t, cluster, slapd, provider)
    check(not wrong, "\n  ".join(wrong))
    if os.environ.get("MERLION_UPDATE"):
        access_table.PAGE.write_text(access_table.page())
    check(access_table.PAGE.read_text() == access_table.page(), f"{access_table.PAGE} is stale: run {access_table.COMMAND}")
    t.say(f"{len(LOSSES) + 1} events, {len(OWN | REVOKED | OTHERS)} credentials")
