"""Samba as an Active Directory domain controller: add, proxyAddresses, a group, password change, rename, disable and expiry."""
import json

from support.cluster import Skipped, check, wait_for
from support.directory import accepted, refused, steps
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.samba import BASE, PASSWORD, Samba
from support.smtp import send

DOMAIN = "example.org"
ANN, BOB, RENAMED = "ann@example.org", "bob@example.org", "ann.lee@example.org"
NEW_PASSWORD = "Pässwort-zwei-2"


def deliver(node, recipient):
    send(Smtp(node, "lmtp"), "sam@far.example", [recipient], f"Subject: for {recipient}\r\n\r\ntext\r\n".encode())


def user(node, address):
    """Empty if there is none."""
    return json.loads(node.ctl("user", "show", address, "--json", ok=False).stdout or "{}")


def connect(node, ad):
    ad.add_user("merlion")
    ad.add_user("ann", mail="Ann@Example.org", displayName="Ann Tan",
                proxyAddresses=[f"SMTP:{ANN}", "smtp:tan@example.org", "SIP:phone@example.org", "X500:/o=Example/cn=ann"])
    node.ctl("domain", "add", DOMAIN)
    node.ctl("directory", "set", DOMAIN, "--preset", "ad", "--server", ad.tls_url, ad.url, "--base", BASE, "--ca-file", ad.ca, "--bind-dn",
             "merlion@ad.example.org", "--password-stdin", "--sync-interval", "1", "--server-timeout", "30", text=PASSWORD + "\n")
    wait_for(lambda: user(node, ANN), 60, "ann is not synchronized")
    found = steps(node, DOMAIN, "tan@example.org", "--password-stdin", text=PASSWORD + "\n")
    check(all(step["result"] == "ok" for step in found) and found[-1]["step"] == "user bind", str(found))
    ann = user(node, ANN)
    check(ann["name"] == "Ann Tan" and ann["directory"]["id"] == ad.guid("ann"), str(ann))
    aliases = [alias["address"] for alias in ask(node, "alias", "list")["aliases"]]
    check(aliases == ["tan@example.org"], str(aliases))


def changes(cluster, ad):
    node, other = cluster.nodes[:2]
    ad.add_user("bob", mail=BOB)
    ad.add_group("team", "team@example.org", ["ann", "bob"])
    wait_for(lambda: len(ask(node, "alias", "list")["aliases"]) == 2, 60, "the group is not synchronized")
    deliver(node, "team@example.org")
    deliver(node, "tan@example.org")
    check([user(node, address)["messages"] for address in (ANN, BOB)] == [2, 1], "mail to the group and the alias")
    check(accepted(other, ANN, PASSWORD) and refused(other, ANN, ""), "login")

    ad.set_password("ann", NEW_PASSWORD)
    wait_for(lambda: refused(other, ANN, PASSWORD), 60, "the old password still works", every=0.5)
    check(accepted(other, ANN, NEW_PASSWORD), "the new password does not work")

    before = user(node, ANN)["id"]
    ad.rename("ann", "Ann Lee")
    ad.modify("Ann Lee", mail=RENAMED, proxyAddresses=[f"SMTP:{RENAMED}", f"smtp:{ANN}"])
    wait_for(lambda: user(node, RENAMED).get("id") == before, 60, "the account is not renamed")
    check(accepted(other, RENAMED, NEW_PASSWORD) and user(node, RENAMED)["messages"] == 2, "after the rename")

    session = Imap(other, BOB, PASSWORD)
    ad.modify("bob", userAccountControl=514)
    check(session.response()[0].startswith(b"* BYE"), "the disabled user's session goes on")
    check(not any(accepted(n, BOB, PASSWORD) for n in cluster.nodes), "a disabled user logs in")
    ad.modify("bob", userAccountControl=512)
    wait_for(lambda: user(node, BOB)["state"] == "active", 60, "bob is not enabled again")
    ad.modify("bob", accountExpires=132000000000000000)  # in 2019
    wait_for(lambda: user(node, BOB)["state"] != "active", 60, "an expired account stays active")


def plaintext_refused(node, ad):
    node.ctl("directory", "set", DOMAIN, "--server", ad.url, "--plaintext", "on")
    last = steps(node, DOMAIN)[-1]
    check(last["step"] == "service bind" and "requires TLS" in last["hint"], str(last))


def run(t):
    if t.quick:
        raise Skipped("provisioning a domain takes half a minute; it runs without --quick")
    with Samba(t.folder("samba")) as ad:
        t.say("the domain controller runs")
        cluster = t.cluster()
        connect(cluster.nodes[0], ad)
        t.say("connected over LDAPS and StartTLS; objectGUID and proxyAddresses are read")
        changes(cluster, ad)
        t.say("add, group, password change, rename, disable and expiry")
        plaintext_refused(cluster.nodes[0], ad)
        cluster.verify()
