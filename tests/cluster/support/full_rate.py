"""Mail at full rate, for the first USERS of Cluster.add_users."""
import json
import os
import subprocess
import threading
import time

from support.cluster import check

SESSIONS, SIZE, ROUND_S = 24, 4096, 4
USERS = 8


class FullRate(threading.Thread):
    """Deliveries by LMTP as fast as these nodes take them. counts: acknowledged, by user."""

    def __init__(self, cluster, nodes):
        super().__init__(daemon=True)
        self.command = [os.path.join(cluster.build, "bench", "mload"), "delivery", "--tls", "none", "--sessions", str(SESSIONS),
                        "--target", ",".join(f"{n.host}:{n.port['lmtp']}" for n in nodes), "--size", str(SIZE), "--seconds",
                        str(ROUND_S), "--users", str(USERS), "--user", "user", "--domain", "example.sg"]
        self.ending, self.failed, self.counts, self.seconds = threading.Event(), None, [0] * USERS, 0.0

    def run(self):
        seed = 0
        while not self.ending.is_set() and not self.failed:
            seed, start = seed + 1, time.monotonic()
            r = subprocess.run(self.command + ["--seed", str(seed)], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
            if r.returncode:
                self.failed = r.stderr
                break
            said = json.loads(r.stdout)
            self.counts = [a + b for a, b in zip(self.counts, said["counts"])]
            self.seconds += time.monotonic() - start
            if said["refused"]:
                self.failed = f"{said['refused']} deliveries refused"

    def end(self):
        self.ending.set()
        self.join()
        check(not self.failed, f"deliveries: {self.failed}")
        return sum(self.counts) / self.seconds
