"""ClamAV as Debian has it (clamav-daemon, clamav-milter), with one signature of our own: that of the text which every scanner is tried with."""
import os
import shutil
import subprocess
import time

from support.cluster import TOP

# In two pieces, or scanners would find this file.
EICAR = r"X5O!P%@AP[4\PZX54(P^)7CC)7}$" + "EICAR-STANDARD-ANTIVIRUS-TEST-FILE!$H+H*"


def installed():
    return bool(shutil.which("clamd") and shutil.which("clamav-milter"))


def limits_raise(maild_conf, clamd_conf):
    """The text of clamd.conf after deploy/clamav-limits."""
    return subprocess.run([os.path.join(TOP, "deploy", "clamav-limits"), "--print", maild_conf, "-"], input=clamd_conf, check=True,
                          capture_output=True, text=True).stdout


class ClamAv:
    """The scanner, and the shipped milter on that port of this machine. The limits are Debian's, or raised for that maild.conf."""

    def __init__(self, folder, port, maild_conf=None):
        self.processes, socket, database = [], os.path.join(folder, "clamd.ctl"), os.path.join(folder, "db")
        os.makedirs(database)
        with open(os.path.join(database, "test.ndb"), "w") as f:
            f.write(f"Eicar-Test:0:*:{EICAR.encode().hex()}\n")
        clamd = f"Foreground yes\nLocalSocket {socket}\nDatabaseDirectory {database}\nMaxScanSize 100M\nMaxFileSize 25M\n"
        self.start("clamd", folder, limits_raise(maild_conf, clamd) if maild_conf else clamd)
        deadline = time.monotonic() + 30
        while not os.path.exists(socket) and self.processes[0].poll() is None and time.monotonic() < deadline:
            time.sleep(0.05)
        with open(os.path.join(TOP, "deploy", "clamav-milter.conf")) as f:
            self.start("clamav-milter", folder, f.read().replace("/run/clamav", folder).replace(":7359@", f":{port}@"))

    def start(self, program, folder, settings):
        config = os.path.join(folder, program + ".conf")
        with open(config, "w") as f:
            f.write(f"{settings}TemporaryDirectory {folder}\n")
        with open(os.path.join(folder, program + ".log"), "w") as log:
            self.processes.append(subprocess.Popen([shutil.which(program), "-c", config], stdout=log, stderr=log))

    def end(self):
        for p in reversed(self.processes):
            p.kill()
            p.wait()
