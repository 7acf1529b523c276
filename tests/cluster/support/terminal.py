"""mailctl with a terminal as its input and output."""
import contextlib
import os
import subprocess


def at_terminal(node, answer, *words, **env):
    """Types the answer ahead. Returns the exit status and all that was shown."""
    ours, theirs = os.openpty()
    os.write(ours, answer.encode() + b"\n")
    process = subprocess.Popen([os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin, *words],
                               stdin=theirs, stdout=theirs, stderr=theirs, start_new_session=True, env={**os.environ, **env})
    os.close(theirs)
    shown = b""
    with contextlib.suppress(OSError):  # EIO, once mailctl has exited
        while piece := os.read(ours, 65536):
            shown += piece
    os.close(ours)
    return process.wait(120), shown.decode().replace("\r\n", "\n")
