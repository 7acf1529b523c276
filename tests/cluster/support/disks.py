"""Slow and stalled disks, by a library that is preloaded into the nodes (slow_disk.c).

    cluster = t.cluster(env=disks.environment(t))
    disks.delay(cluster.nodes, 1)
"""
import os
import shlex

from support.cluster import check

STALLED = 86400


def preload(t, name, variable):
    """The environment of nodes with that library. In `variable`, a shell assignment, $3 is the path of the node's maild.conf."""
    library = os.path.join(t.build, "tests", "cluster", name + ".so")
    check(os.path.exists(library), f"{library} is not built: ninja -C build/{t.preset} {name}")
    env = {"MERLION_LAUNCHER": shlex.join(["sh", "-c", f'LD_PRELOAD="$0" {variable} exec "$@"', library])}
    if t.preset == "asan":
        env["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "abort_on_error=1") + ":verify_asan_link_order=0"
    return env


def environment(t):
    """Each node's delay is in a file beside its maild.conf."""
    return preload(t, "slow_disk", 'SLOW_DISK="$3.delay"')


def delay(nodes, seconds):
    """From now on a durable write takes this long. That includes the writes that are waiting."""
    for node in nodes:
        with open(node.conf + ".delay.new", "w") as f:
            f.write(str(round(1000 * seconds)))
        os.replace(f.name, node.conf + ".delay")
