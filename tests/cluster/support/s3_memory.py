"""A bucket in memory that checks no signature, for tests of the interface that must run without an S3 server."""
import contextlib
import http.server
import threading
import urllib.parse


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self):
        self.server.objects[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(200)

    def listing(self, url):
        top = url.path.rstrip("/") + "/"
        prefix = top + urllib.parse.parse_qs(url.query).get("prefix", [""])[0]
        rows = "".join(f"<Contents><Key>{name.removeprefix(top)}</Key><Size>{len(data)}</Size></Contents>"
                       for name, data in sorted(self.server.objects.copy().items()) if name.startswith(prefix))
        self.answer(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{rows}</ListBucketResult>".encode())

    def do_GET(self):
        url, data = urllib.parse.urlsplit(self.path), self.server.objects.get(self.path)
        if "list-type=2" in url.query:
            self.listing(url)
        elif data is None:
            self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        elif "Range" in self.headers:
            first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
            self.answer(206, data[first:last + 1], **{"Content-Range": f"bytes {first}-{min(last, len(data) - 1)}/{len(data)}"})
        else:
            self.answer(200, data)

    def do_DELETE(self):
        self.server.objects.pop(self.path, None)
        self.answer(204)

    def log_message(self, *_):
        pass


class KeepAliveHandler(Handler):
    """Keeps connections open, as S3 does. Behind TLS, a new one takes an emulated machine seconds."""
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True


@contextlib.contextmanager
def endpoint(handler=Handler):
    """Yields the URL."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        server.objects = {}
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
