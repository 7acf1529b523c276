"""A faulty resolver and hung workers, by a library that is preloaded into the nodes (machine_faults.c)."""
import contextlib
import fcntl
import os

from support.disks import preload


def environment(t):
    return preload(t, "machine_faults", 'MACHINE_FAULTS="${3%/*}"')


def resolve(nodes, host, answer, seconds=0):
    """What these nodes get for a name from now on: an IP address, "again" or "noname"."""
    for node in nodes:
        with open(os.path.join(node.dir, "answer.new"), "w") as f:
            f.write(f"{round(1000 * seconds)} {answer}")
        os.replace(f.name, os.path.join(node.dir, host))


@contextlib.contextmanager
def hung_worker(node, number):
    with open(os.path.join(node.dir, f"worker-{number}"), "w") as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        yield
