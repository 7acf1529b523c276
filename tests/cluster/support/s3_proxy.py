"""An HTTP/1.1 proxy in front of an S3 server that counts requests and injects faults. One thread for each connection.

    with proxy.fault("flip", "GET", "packs/") as fault:      # fault.hits: the requests that suffered it
        ...
    with proxy.fault("hold", "PUT", "packs/") as fault:
        fault.wait()                                         # half of a pack has reached the server
        node.kill()

| Fault     | A matching request                                                             |
| --------- | ------------------------------------------------------------------------------ |
| down      | has its connection closed without a response                                   |
| hang      | gets no response; its connection is closed when the fault ends                 |
| hold      | stops in the middle of its body, or of the response's, until the fault ends    |
| slow      | is answered after `seconds`                                                    |
| 500, 503  | gets that status                                                               |
| 429       | gets that status, and `seconds` as Retry-After                                 |
| md5       | gets 400 unless it has Content-MD5, as from a bucket with a default retention  |
| refuse    | gets 503 if it waits for 100 Continue, and is otherwise cut off like `down`    |
| truncate  | gets half of the response's body                                               |
| flip      | gets a response with one changed byte in every 4 KiB                           |
| no-range  | loses its Range header, so the server sends the whole object with status 200   |
| redirect  | gets 307 to the proxy's second port; `redirected` counts the connections there |
| drop      | gets 200, but never reaches the server                                         |
| no-answer | takes effect, but its connection is closed without a response                  |
"""
import collections
import contextlib
import select
import socket
import ssl
import threading
import time

from support.cluster import wait_for

HOST = "127.0.0.1"
FAULTS = ("down", "hang", "hold", "slow", "500", "503", "429", "md5", "refuse", "truncate", "flip", "no-range", "redirect", "drop",
          "no-answer")
CHUNK = 1 << 18
Request = collections.namedtuple("Request", "method path size range host time md5")


class Fault:
    def __init__(self, kind, method, path, times, seconds, size):
        assert kind in FAULTS, kind
        self.kind, self.method, self.path, self.times, self.seconds = kind, method, path, times, seconds
        self.size, self.hits, self.reached, self.ended = size, 0, threading.Event(), threading.Event()

    def matches(self, request):
        if self.kind == "md5" and request.md5:
            return False
        return self.method in (None, request.method) and self.path in request.path and request.size >= self.size and self.hits != self.times

    def wait(self, seconds=120):
        """Until a request suffers it."""
        wait_for(self.reached.is_set, seconds, f"no request {self.method or ''} {self.path} reaches the bucket", every=0.01)

    def block(self):
        self.reached.set()
        self.ended.wait()


class Peer:
    """One side of a connection."""

    def __init__(self, sock):
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock, self.file, self.buffer = sock, sock.makefile("rb"), memoryview(bytearray(CHUNK))

    def line(self):
        line = self.file.readline(65536)
        if not line.endswith(b"\n"):
            raise ConnectionError("closed")
        return line

    def head(self):
        """The words of the first line, and the header fields by their names in lower case."""
        first, fields = self.line().decode("latin-1").rstrip("\r\n").split(" ", 2), {}
        while (line := self.line()) != b"\r\n":
            name, value = line.decode("latin-1").split(":", 1)
            fields[name.lower()] = value.strip()
        return first, fields

    def send_head(self, first, fields):
        self.sock.sendall("".join([" ".join(first), "\r\n", *(f"{k}: {v}\r\n" for k, v in fields.items()), "\r\n"]).encode("latin-1"))

    def copy(self, to, count, flip=False):
        """To a peer, or to None."""
        while count:
            got = self.file.readinto(self.buffer[:min(count, CHUNK)])
            if not got:
                raise ConnectionError("closed")
            for at in range(min(got // 2, 2048), got, 4096) if flip else ():
                self.buffer[at] ^= 1
            if to:
                to.sock.sendall(self.buffer[:got])
            count -= got

    def copy_chunked(self, to):
        """Returns the size of the body."""
        size = 0
        while True:
            line = self.line()
            to.sock.sendall(line)
            self.copy(to, int(line, 16) + 2)
            size += int(line, 16)
            if int(line, 16) == 0:
                return size

    def close(self):
        self.file.close()
        self.sock.close()


class Proxy:
    """Listens on `port` and `port + 1`. Request bodies must have a Content-Length."""

    def __init__(self, port, server_port):
        self.port, self.server_port = port, server_port
        self.requests, self.faults, self.redirected, self.response_bytes = [], [], 0, 0
        self.lock, self.listeners = threading.Lock(), []
        for number, handler in (port, self.serve), (port + 1, self.count_redirect):
            self.listeners.append(socket.create_server((HOST, number), backlog=256))
            threading.Thread(target=self.accept, args=(self.listeners[-1], handler), daemon=True).start()

    def count(self, method=None, path=""):
        """Of the requests so far, with or without a fault. `requests` lists them."""
        return sum(method in (None, r.method) and path in r.path for r in self.requests[:])

    @contextlib.contextmanager
    def fault(self, kind, method=None, path="", times=None, seconds=1.0, size=0):
        """For requests with this method whose path contains `path`, with a body of at least `size`: all, or the first `times`."""
        fault = Fault(kind, method, path, times, seconds, size)
        with self.lock:
            self.faults.append(fault)
        try:
            yield fault
        finally:
            with self.lock:
                self.faults.remove(fault)
            fault.ended.set()

    def close(self):
        while self.listeners:
            with self.listeners.pop() as listener:
                listener.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def accept(listener, handler):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=handler, args=(listener.accept()[0],), daemon=True).start()

    def count_redirect(self, sock):
        self.redirected += 1
        sock.close()

    def serve(self, sock):
        with contextlib.suppress(OSError), contextlib.closing(Peer(sock)) as client:
            while self.exchange(client):
                pass

    def record(self, request):
        """Returns the fault that it suffers, or None."""
        with self.lock:
            self.requests.append(request)
            fault = next((f for f in self.faults if f.matches(request)), None)
            if fault:
                fault.hits += 1
        if fault and fault.kind != "hold":
            fault.reached.set()
        return fault

    def exchange(self, client):
        """One request. Returns whether the connection stays open."""
        first, fields = client.head()
        request = Request(first[0], first[1], int(fields.get("content-length", 0)), fields.get("range"),
                          fields.get("host"), time.monotonic(), fields.get("content-md5"))
        fault = self.record(request)
        try:
            return self.handle(client, first, fields, request, fault)
        finally:
            with self.lock:
                if fault and not fault.reached.is_set():  # it failed before it could be held
                    fault.hits -= 1

    def handle(self, client, first, fields, request, fault):
        kind = fault and fault.kind
        if kind == "hang":
            fault.block()
        if kind == "refuse" and "expect" in fields:
            self.answer(client, request, "503")
        if kind in ("down", "hang", "refuse"):
            return False
        if fields.pop("expect", None):
            client.sock.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        if kind in ("500", "503", "429", "md5", "redirect", "drop"):
            client.copy(None, request.size)
            self.answer(client, request, kind, fault.seconds)
            return True
        if kind == "slow":
            time.sleep(fault.seconds)
        if kind == "no-range":
            fields.pop("range", None)
        with contextlib.closing(Peer(socket.create_connection((HOST, self.server_port)))) as server:
            server.send_head(first, fields)
            client.copy(server, request.size // 2)
            if kind == "hold" and request.size:
                fault.block()
            client.copy(server, request.size - request.size // 2)
            return self.relay_response(server, client, request, fault)

    def answer(self, client, request, kind, seconds=0):
        status, code = {"500": ("500", "InternalError"), "503": ("503", "SlowDown"), "redirect": ("307", "TemporaryRedirect"),
                        "429": ("429", "TooManyRequests"), "md5": ("400", "InvalidRequest"), "drop": ("200", None)}[kind]
        body = f"<Error><Code>{code}</Code><Message>Injected by the test</Message></Error>" if code and request.method != "HEAD" else ""
        location = {"location": f"http://{HOST}:{self.port + 1}{request.path}"} if kind == "redirect" else {}
        retry_after = {"retry-after": int(seconds)} if kind == "429" else {}
        client.send_head(["HTTP/1.1", status, code or "OK"], {"content-length": len(body), **location, **retry_after})
        client.sock.sendall(body.encode())

    def relay_response(self, server, client, request, fault):
        kind = fault and fault.kind
        first, fields = server.head()
        if kind == "no-answer":
            return False
        client.send_head(first, fields)
        size = 0 if request.method == "HEAD" else int(fields.get("content-length", 0))
        with self.lock:
            self.response_bytes += size
        server.copy(client, size // 2, flip=kind == "flip")
        if kind == "truncate":
            return False
        if kind == "hold":
            fault.block()
        server.copy(client, size - size // 2, flip=kind == "flip")
        if fields.get("transfer-encoding") == "chunked" and request.method != "HEAD":
            size = server.copy_chunked(client)
            with self.lock:
                self.response_bytes += size
        return fields.get("connection") != "close"


def tls_front(t, directory, port):
    """Terminates TLS in front of a port, with server.pem and server.key of the directory. Returns its own port."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{directory}/server.pem", f"{directory}/server.key")
    listener = socket.create_server((HOST, 0))

    def serve(plain):
        with contextlib.suppress(OSError), context.wrap_socket(plain, server_side=True) as client, \
                socket.create_connection((HOST, port)) as server:
            while True:
                for source in select.select([client, server], [], [])[0]:
                    data = source.recv(1 << 16)  # more than a TLS record, so nothing stays buffered
                    if not data:
                        return
                    (server if source is client else client).sendall(data)
    threading.Thread(target=Proxy.accept, args=(listener, serve), daemon=True).start()
    t.cleanups.append(lambda: (listener.shutdown(socket.SHUT_RDWR), listener.close()))
    return listener.getsockname()[1]
