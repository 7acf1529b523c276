"""Debian's spamass-milter and spamc, in front of a stand-in for spamd.

A message with the subject "tagged" is spam. The stand-in wraps it in a report, as SpamAssassin does by default (report_safe)."""
import re
import shutil
import socketserver
import subprocess
import threading

REPORT = b"--report\nContent-Type: text/plain\n\nThis message is spam.\n--report\nContent-Type: message/rfc822\n\n"


def installed():
    return bool(shutil.which("spamass-milter") and shutil.which("spamc"))


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True


class Spamd(socketserver.StreamRequestHandler):
    def handle(self):
        request = b"".join(iter(lambda: self.rfile.readline().strip(b"\r\n"), b""))
        message = self.rfile.read(int(re.search(rb"Content-length: (\d+)", request).group(1)))
        spam = re.search(rb"(?m)^Subject: tagged\r?$", message) is not None
        if spam:
            message = (b'X-Spam-Flag: YES\nSubject: [SPAM] tagged\nContent-Type: multipart/mixed; boundary="report"\n\n' +
                       REPORT + message + b"\n--report--\n")
        self.wfile.write(f"SPAMD/1.1 0 EX_OK\r\nContent-length: {len(message)}\r\nSpam: {spam} ; 9.0 / 5.0\r\n\r\n".encode() + message)


class SpamassMilter:
    """The milter on that loopback port, and spamd on the next."""

    def __init__(self, port):
        self.spamd = Server(("127.0.0.1", port + 1), Spamd)
        threading.Thread(target=self.spamd.serve_forever, daemon=True).start()
        spamc = ["-d", "127.0.0.1", "-p", str(port + 1), "-s", "10000000"]
        self.process = subprocess.Popen(["spamass-milter", "-p", f"inet:{port}@127.0.0.1", "--", *spamc],
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def end(self):
        self.process.kill()
        self.process.wait()
        self.spamd.shutdown()
        self.spamd.server_close()
