"""A small tmpfs as a node's data directory, and a file that fills it. Mounting needs root or sudo."""
import os
import subprocess

from support.cluster import check

SIZE_MB, RESERVE_MB = 400, 64


def sudo(*words):
    prefix = [] if os.geteuid() == 0 else ["sudo", "-n"]
    r = subprocess.run(prefix + list(words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check(r.returncode == 0, f"{' '.join(words)}: {r.stdout.strip()} (this scenario mounts a small file system: it needs root)")


def small_disk(t, number, size_mb=SIZE_MB):
    """For that node of a cluster to be made."""
    def prepare(directory):
        where = os.path.join(directory, f"node{number}", "data")
        os.makedirs(where)
        sudo("mount", "-t", "tmpfs", "-o", f"size={size_mb}m,mode=0700,uid={os.geteuid()}", "merlion-test", where)
        t.cleanups.insert(0, lambda: sudo("umount", "-l", where))
    return prepare


def fill(path, leave):
    """Writes a file that leaves so many bytes of the file system."""
    s = os.statvfs(path)
    with open(os.path.join(path, "filler"), "wb", buffering=0) as f:  # closing has nothing left to write
        left = s.f_bavail * s.f_frsize - leave
        while left > 0:
            try:
                left -= f.write(b"\0" * min(left, 1 << 20))
            except OSError:
                break
