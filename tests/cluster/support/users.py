"""Adds users, sets their passwords, and shows them."""
import base64
import hashlib
import json

from support.cluster import PASSWORD

HASH = "{SSHA512}" + base64.b64encode(hashlib.sha512(PASSWORD.encode() + b"salt").digest() + b"salt").decode()


def user_add(node, address):
    node.ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")


def password_set(node, address, *options):
    return node.ctl(*options, "user", "passwd", address, "--password-stdin", text=PASSWORD + "\n").stdout


def shown(node, user):
    """None if there is no such user; {} if the node cannot answer."""
    r = node.ctl("user", "show", user, "--json", ok=False)
    if r.returncode == 0:
        return json.loads(r.stdout)
    return None if "no such user" in r.stdout + r.stderr else {}
