"""A cluster that begins with the previous release, for what changes at the upgrade and at `mailctl upgrade finalize`."""
import json
import os

from support.builds import Build, previous_release
from support.cluster import wait_for


def previous_build():
    return Build(os.path.join(previous_release(), "maild"))


def previous_cluster(t, **how):
    """As t.cluster, with the previous release's maild. node.ctl is today's mailctl."""
    return t.cluster(**{**how, "env": {**how.get("env", {}), **previous_build().env}})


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
