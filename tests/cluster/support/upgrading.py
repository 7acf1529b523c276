"""Clusters that begin with an earlier release, for what changes at the upgrade and at `mailctl upgrade finalize`."""
import contextlib
import json
import os
import subprocess

from support.builds import EVERY_FORMAT, Build, previous_release, release
from support.cluster import TOP, wait_for

RELEASES = os.path.join(TOP, "tests", "cluster", "releases")


def previous_build():
    return Build(os.path.join(previous_release(), "maild"))


def previous_cluster(t, **how):
    """As t.cluster, with the previous release's maild. node.ctl is today's mailctl."""
    return t.cluster(**{**how, "env": {**how.get("env", {}), **previous_build().env}})


def unpacked(t, archive, name=None):
    """A new directory with the contents of releases/ARCHIVE.tar.xz."""
    folder = t.folder(name or archive)
    subprocess.run(["tar", "-C", folder, "--no-same-owner", "-xJf", os.path.join(RELEASES, archive + ".tar.xz")], check=True)
    return folder


@contextlib.contextmanager
def in_format_of(t, version):
    """Yields the node of that release's archive, to store more in its format: inside the block, maild and mailctl are those of
    EVERY_FORMAT. The node then restarts with today's build, which finalizes a format below 7 by itself."""
    programs = release(*EVERY_FORMAT)
    cluster = t.woken(unpacked(t, version, f"in-format-of-{version}"), Build(os.path.join(programs, "maild")).env)
    cluster.build = programs
    cluster.wait_well()
    yield cluster.nodes[0]
    cluster.build = t.build
    upgrade(cluster)


def install(cluster, build, nodes=None):
    """Restarts the nodes with that build, one at a time."""
    cluster.env.update(build.env)
    for node in nodes or cluster.nodes:
        node.stop()
        node.start()
        wait_for(node.ready, 60, f"{node.name} does not serve with {build.version}")


def upgrade(cluster, nodes=None):
    install(cluster, Build(os.path.join(cluster.build, "maild")), nodes)


def roll_back(cluster, nodes=None):
    install(cluster, previous_build(), nodes)


def affected(node):
    """Whom finalizing affects: the names of each effect, by its code."""
    preview = json.loads(node.ctl("upgrade", "finalize", "--preview", "--json").stdout)
    return {effect["code"]: effect["names"] for effect in preview["effects"]}


def finalize(cluster):
    """Returns once the new format is active on every node."""
    def format_of(node):
        return json.loads(node.ctl("upgrade", "--json").stdout)["format"]
    active = json.loads(cluster.nodes[0].ctl("upgrade", "finalize", "--yes", "--json").stdout)["format"]
    wait_for(lambda: all(format_of(node) == active for node in cluster.nodes), 30, "the new format is not active on all nodes")
