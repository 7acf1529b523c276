"""Logins of directory users and their outcomes, and the steps of `mailctl directory test`."""
import base64
import json

from support.cluster import PASSWORD, check
from support.mail import Imap, ImapNo


def steps(node, *words, text=None):
    r = node.ctl("directory", "test", *words, "--json", text=text, ok=False)
    found = json.loads(r.stdout)["steps"]
    check(r.returncode == any(step["result"] == "failed" for step in found), f"exit status {r.returncode}: {found}")
    return found


def login(node, user, password=PASSWORD):
    """OK, or the refusal."""
    imap = Imap(node)
    try:
        imap.do("AUTHENTICATE PLAIN " + base64.b64encode(f"\0{user}\0{password}".encode()).decode())
        return "OK"
    except ImapNo as e:
        return str(e)
    finally:
        imap.close()


def accepted(node, user, password=PASSWORD):
    return login(node, user, password) == "OK"


def refused(node, user, password):
    answer = login(node, user, password)
    return answer != "OK" and "UNAVAILABLE" not in answer


def deferred(node, user):
    return "[UNAVAILABLE]" in login(node, user)
