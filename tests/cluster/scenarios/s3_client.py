"""The S3 client against a real server: virtual-host addressing over TLS, and throttling."""
import json

from support import s3
from support.cluster import check
from support.ldap import certificates_make
from support.s3_proxy import tls_front

UNAVAILABLE = 4
LARGE = 1 << 20


class World:
    def __init__(self, t):
        self.t, self.bucket = t, s3.start(t, "garage").bucket("mail")
        self.proxy, self.node = self.bucket.proxy, t.cluster(nodes=1).leader()

    def set(self, *words):
        return self.node.ctl("storage", "set", *words, text=self.bucket.secret_key, ok=False)

    def test(self):
        """The first step that failed, or None."""
        steps = json.loads(self.node.ctl("storage", "test", "--json", ok=False).stdout)["steps"]
        return next((step for step in steps if step["result"] != "ok"), None)


def virtual_host_over_tls(w):
    """libcurl resolves names below localhost by itself."""
    own, foreign = w.t.folder("own"), w.t.folder("foreign")
    ca, foreign_ca = certificates_make(own, "DNS:mail.localhost"), certificates_make(foreign, "DNS:mail.localhost")
    port = tls_front(w.t, own, w.proxy.port)
    options = ["--endpoint", f"https://localhost:{port}", "--region", w.bucket.region, "--access-key", w.bucket.access_key,
               "--virtual-host"]
    for words, remedy in ((["--bucket", "mail"], "needs --ca-file"), (["--bucket", "mail", "--ca-file", foreign_ca], "needs --ca-file"),
                          (["--bucket", "other", "--ca-file", ca], "certificate for the bucket's host name"),
                          (["--bucket", "eu.mail", "--ca-file", ca], "with dots")):
        r = w.set(*options, *words)
        check(r.returncode == UNAVAILABLE and remedy in r.stderr, f"{words}: {r.returncode} {r.stdout}{r.stderr}")
    check(w.proxy.count() == 0, "a request was sent to a server whose certificate was refused")
    r = w.set(*options, "--bucket", "mail", "--ca-file", ca)
    check(r.returncode == 0, r.stdout + r.stderr)
    requests = w.proxy.requests[:]
    check(requests and all(r.host == f"mail.localhost:{port}" and not r.path.startswith("/mail") for r in requests), requests)
    written = [r.path for r in requests if r.method == "PUT" and "/test-" in r.path]
    check(len(set(written)) == len(written), f"the test uploads twice to one name, which providers throttle: {written}")


def throttling(w):
    with w.proxy.fault("503", "PUT", "/test-", times=3) as fault:
        check(w.test() is None and fault.hits == 3, "the test does not outlast three refusals")
    with w.proxy.fault("429", "DELETE", "/test-", times=1, seconds=1):
        before = w.proxy.count()
        check(w.test() is None, "the test does not outlast a limit of one write a second")
    refused, repeated = [r for r in w.proxy.requests[before:] if r.method == "DELETE" and "/test-" in r.path][:2]
    check(repeated.path == refused.path and repeated.time - refused.time > 0.99, f"Retry-After is ignored: {refused} {repeated}")
    with w.proxy.fault("refuse", "PUT", "/test-", size=LARGE):
        failed = w.test()
    check(failed and "SlowDown" in failed["detail"], f"the reason for a refused upload is lost: {failed}")
    check(not w.bucket.objects("test-"), "the test leaves objects behind")


def run(t):
    w = World(t)
    for part in (virtual_host_over_tls, throttling):
        part(w)
        t.say(part.__name__.replace("_", " "))
