"""The `relogin` part of bench/run: the leader is killed, and the IMAP clients that it had log in on the other nodes."""
import contextlib
import json
import os
import signal
import statistics
import subprocess
import time
from typing import Any, Callable

from tables import number

USERS = 200
# In the client's order. It sends a key share for the first one only.
GROUPS = {"X25519": "X25519:P-256:P-384", "P-384": "P-384:P-256:X25519"}


class ReloginBench:
    """bench and report are those of bench/run; servers and failover are the modules; mload is the program's path."""

    def __init__(self, bench: Any, servers: Any, failover: Any, mload: str, report: Callable[..., None]) -> None:
        self.bench, self.servers, self.failover, self.mload, self.report = bench, servers, failover, mload, report
        self.kills = bench.rounds

    def kill_once(self, cluster: Any, groups: str) -> Any:
        leader = self.failover.wait_well(cluster) - 1
        targets = cluster.target("imaps", [leader]) + "," + cluster.target("imaps", {0, 1, 2} - {leader})
        command = [self.mload, "reconnect", "--target", targets, "--tls", "implicit", "--groups", groups, "--users", str(USERS),
                   "--sessions", str(USERS), "--domain", self.servers.DOMAIN, "--password", self.servers.PASSWORD]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as client:
            assert client.stdout
            if client.stdout.readline():
                time.sleep(1)  # the nodes share their authentication caches five times a second
                os.kill(cluster.nodes[leader]["pid"], signal.SIGKILL)
            result = client.stdout.read()
        if client.returncode:
            raise SystemExit("bench: the clients could not log in")
        cluster.cluster("start", str(leader + 1))
        return json.loads(result)

    def run(self) -> None:
        print(f"# relogin: {USERS} users in IDLE on the leader, which gets SIGKILL; until the last one is in IDLE on another node, "
              f"after TLS, LOGIN and SELECT; {self.kills} kills for each kind of client")
        with contextlib.closing(self.bench.cluster("relogin")) as cluster:
            cluster.users("u", USERS)
            for first, groups in GROUPS.items():
                rows = [self.kill_once(cluster, groups) for _ in range(self.kills)]
                seconds, resumed = [row["seconds"] for row in rows], min(row["resumed"] for row in rows)
                self.report(f"relogin_{first.lower().replace('-', '')}", statistics.median(seconds), None, better="less", unit="s")
                self.bench.tables.add("Logins after a failover",
                                      ["Clients prefer", "Negotiated", "TLS sessions resumed", "Median, s", "Longest, s"],
                                      [first, rows[0]["group"].upper(), f"{resumed} of {USERS}", number(statistics.median(seconds), 2),
                                       number(max(seconds), 2)], 2)
