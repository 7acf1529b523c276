"""A domain moves away while a draft is open in webmail, and while clients log in through all of three paired clusters."""
import concurrent.futures
import http.client
import threading
from typing import Any

from support.checks import same
from support.cluster import PASSWORD, check
from support.jmap import SESSION, Jmap
from support.mail import Imap, ImapNo
from support.pairing import pair, wait_route
from support.webmail import ANN, BOB, CAROL, DOMAIN, Webmail
from support.webmail_composer import DATA, begin, body, click_send, files, none, only, received, transfer


def keep_logging_in(node: Any, moved: threading.Event) -> None:
    while not moved.wait(0.2):
        try:
            Imap(node, CAROL).close()
            status = Jmap(node, CAROL).http("GET", SESSION).status
            check(status not in (401, 403), f"JMAP during the move: {status}")
        except ImapNo as e:
            check("[UNAVAILABLE]" in str(e), f"IMAP during the move: {e}")
        except (OSError, http.client.HTTPException):
            pass  # the switch ends sessions


def run(t: Any) -> None:
    w = Webmail(t)
    a, b, c = w.cluster, *(t.cluster(nodes=1, settings=[f"queue.resolvers={w.dns.address}"]) for _ in range(2))
    for first, second, names in (a, b, "ab"), (a, c, "ac"), (b, c, "bc"):
        pair(first, second, tuple(names), direct=True)
    wait_route(c, DOMAIN, "a")
    page = w.sign_in()
    begin(page, BOB, "Moving", "One")
    transfer(page, "drop", file=("data.bin", "", DATA))
    page.see("10.0 KiB")
    only(w, ANN, "drafts", "Moving", "One")
    page.ask("Network.setBlockedURLs", urls=["*/jmap/api*"])  # the next word stays unsaved
    page.type(" two")
    moved = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        clients = [pool.submit(keep_logging_in, cluster.nodes[0], moved) for cluster in (a, b, c)]
        try:
            w.ctl("domain", "move", DOMAIN, "--to", "b", "--yes")
        finally:
            moved.set()
    for client, cluster in zip(clients, (a, b, c)):
        client.result()
        Imap(cluster.nodes[0], CAROL).logout()
    page.ask("Network.setBlockedURLs", urls=[])
    page.fill("Email address", ANN)
    page.fill("Password", PASSWORD)
    page.click("button", "Sign in")
    only(w, ANN, "drafts", "Moving", "One two")
    click_send(page)
    m = received(w, BOB, "Moving")
    same([body(m), files(m)], ["One two\n", {"data.bin": DATA}], "the message")
    none(w, "drafts", "Moving")
