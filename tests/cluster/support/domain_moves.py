"""Follows the move of a domain between paired clusters, and stops their link in a chosen phase."""
import json
import socket
import threading

from support import pairing
from support.cluster import Unavailable, wait_for

DOMAIN = "example.sg"
WAIT_S = 180


def ask_socket(cluster, verb, **args):
    """Over the admin socket, because the gate asks too often for mailctl."""
    def answer():
        try:
            with socket.socket(socket.AF_UNIX) as s, s.makefile() as lines:
                s.settimeout(60)
                s.connect(pairing.running(cluster)[0].admin)
                s.sendall(json.dumps({"verb": verb, "args": args}).encode() + b"\n")
                return json.loads(lines.readline())["data"]
        except (OSError, ValueError, KeyError) as e:
            raise Unavailable(repr(e)) from None
    return wait_for(answer, WAIT_S, f"no answer to {verb}")


class Gate:
    """Stops the link once a condition holds. It is tested before any bytes pass, and every phase needs the link, so none is missed."""

    def __init__(self, link, stopped=lambda: None):
        self.stopped = stopped
        self.lock, self.reached, self.opened, self.condition = threading.Lock(), threading.Event(), threading.Event(), None
        self.opened.set()
        link.flows = self

    def wait(self, seconds):
        while self.opened.wait(seconds):
            with self.lock:
                if self.condition and self.condition():
                    self.condition = None
                    self.opened.clear()
                    self.stopped()
                    self.reached.set()
                if self.opened.is_set():
                    return

    def open_until(self, condition):
        with self.lock:
            self.condition = condition
            self.reached.clear()
            self.opened.set()


def owner(node, domain=DOMAIN):
    return ask_socket(node.cluster, "domain owner", domain=domain)


def wait_state(node, state):
    wait_for(lambda: owner(node)["state"] == state, 90, lambda: f"not {state}: {owner(node)}", every=0.2)


def wait_writable(node, domain):
    wait_for(lambda: owner(node, domain)["writable"], 90, f"{domain} does not become writable", every=0.2)
