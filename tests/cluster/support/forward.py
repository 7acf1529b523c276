"""A TCP load balancer: takes connections at an address and hands each to the next of some backends."""
import socket
import threading


class Forward(threading.Thread):
    def __init__(self, address, backends):
        super().__init__(daemon=True)
        self.backends, self.at = list(backends), 0
        self.listener = socket.create_server(address, family=socket.AF_INET6 if ":" in address[0] else socket.AF_INET, backlog=256)
        self.start()

    def run(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.carry, args=(client,), daemon=True).start()

    def connect(self):
        for _ in self.backends:
            self.at += 1
            try:
                return socket.create_connection(self.backends[self.at % len(self.backends)], 5)
            except OSError:
                continue
        return None

    def carry(self, client):
        server = self.connect()
        if not server:
            client.close()
            return
        server.settimeout(None)
        for s in (client, server):
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # what comes in portions waits for no acknowledgement
        back = threading.Thread(target=self.pump, args=(server, client), daemon=True)
        back.start()
        self.pump(client, server)
        back.join()
        client.close()
        server.close()

    def passes(self):
        """A portion is about to."""

    def altered(self, data):
        return data

    def pump(self, source, target):
        try:
            while True:
                data = source.recv(65536)
                if not data:
                    break
                self.passes()
                target.sendall(self.altered(data))
        except OSError:
            pass
        try:
            target.shutdown(socket.SHUT_WR)
        except OSError:
            pass

    def end(self):
        self.listener.close()
