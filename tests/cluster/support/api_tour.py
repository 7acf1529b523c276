"""Calls every operation of the HTTP API so that it succeeds, with rows in its lists. The client validates each result.

It expects three nodes, and the users ann and bob in example.org, bob with the usual password."""
import base64
import signal
import subprocess

from support import s3_memory
from support.cluster import PASSWORD, check, wait_for
from support.faulty_imap import FaultyImap
from support.haproxy import offered_settings
from support.ldap import BASE, SERVICE, SERVICE_PASSWORD, Slapd
from support.jmap import Jmap
from support.mail import Imap, Smtp
from support.pairing import invite
from support.probe import server_setting, trusting_cluster
from support.submit import Submit, message

DOMAIN, ANN, BOB = "example.org", "ann@example.org", "bob@example.org"
PNG = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="
REPORT = f"""<feedback><report_metadata><org_name>Far</org_name><email>dmarc@far.example</email><report_id>1</report_id>
<date_range><begin>1</begin><end>2</end></date_range></report_metadata><policy_published><domain>{DOMAIN}</domain><p>none</p>
</policy_published><record><row><source_ip>192.0.2.1</source_ip><count>2</count><policy_evaluated><disposition>none</disposition>
<dkim>pass</dkim><spf>fail</spf></policy_evaluated></row><identifiers><header_from>{DOMAIN}</header_from></identifiers></record>
</feedback>"""


def closed_port(api):
    """The peer port that a fourth node would have."""
    return api.node.cluster.nodes[-1].port["peer"] + 20


def rows(api, operation, key, /, **args):
    return wait_for(lambda: api.call(operation, **args)[key], 30, f"{operation} has no {key}")


def migration(api, domain):
    """The domain has no users, so nothing connects to the source."""
    source = {"domain": domain, "from": f"imap://127.0.0.1:{closed_port(api)}", "password": PASSWORD}
    api.call("migration check", **source)
    api.call("migration cancel", domain=domain)
    check(api.refused("migration start", **source).status == 404, "a job starts with untested credentials")
    api.call("migration check", **source)
    api.call("migration cutover", domain=domain, all=True)
    api.call("migration report", domain=domain, background=True)
    api.call("migration finish", domain=domain)


def left_behind(api, domain, user):
    source = FaultyImap({"INBOX": {1: "no"}})
    api.call("migration start", domain=domain, password=PASSWORD, interval=60, **{"from": source.url})
    check(api.call("migration status", domain=domain, search="a", state="failed")["interval"] == 60, "the interval is not stored")
    listed = wait_for(lambda: api.call("migration left-behind", domain=domain)["id"], 60, "nothing is left behind", every=0.5)
    api.call("migration accept", domain=domain, id=listed)
    api.call("migration log", domain=domain, user=[user])
    api.call("migration cancel", domain=domain)
    source.stop()


def domains(api):
    hosted = {"name": "hosted.example"}
    api.call("domain add", **hosted)
    migration(api, hosted["name"])
    api.call("user add", address="cy@hosted.example", password=PASSWORD, name="Cy", messages=1000)
    left_behind(api, hosted["name"], "cy@hosted.example")
    api.call("domain limit", quota="1G", user_quota=1 << 20, max_users=5, rate=10, **hosted)
    check(api.call("domain limit show", **hosted)["quota"] == 1 << 30, "the limit is not shown")
    api.call("domain protocols", pop3="off", **hosted)
    api.call("domain networks", pop3=["192.0.2.0/24"], **hosted)
    api.call("domain networks show", **hosted)
    api.call("domain postmaster", address="cy@hosted.example", **hosted)
    api.call("domain old-server", server="none", **hosted)
    check(api.call("domain branding", company="Hosted", logo=PNG, **hosted)["has_logo"], "the logo is not set")
    check(not api.call("domain branding", logo="", **hosted)["has_logo"], "an empty logo does not remove it")
    check(api.call("preview", operation="domain suspend", **hosted)["effects"][0]["names"] == ["cy@hosted.example"], "the preview is wrong")
    for verb in ("suspend", "resume", "sign", "dns", "check", "unsign", "show", "protocols show", "branding show"):
        api.call(f"domain {verb}", **hosted)
    api.call("domain alias add", name="second.example", domain="hosted.example")
    api.call("user rename", old="cy@hosted.example", new="di@hosted.example")
    api.call("user old-login", address="cy@hosted.example", until="30d")
    api.call("domain rename", old="hosted.example", new="new.example")
    for operation, key in (("domain list", "domains"), ("domain usage", "domains"), ("domain alias list", "aliases")):
        rows(api, operation, key)
    api.call("domain alias remove", name="second.example")
    api.call("user remove", address="di@new.example")
    rows(api, "user removed list", "users")
    api.call("user erase", address="di@new.example")
    api.call("domain add", name="spare.example")
    api.call("domain remove", name="spare.example")


def users(api):
    ann = {"address": ANN}
    api.call("user passwd", password=PASSWORD, **ann)
    api.call("user quota", quota="2G", messages="default", **ann)
    api.call("user retention", days=30, **ann)
    api.call("user protocols", pop3="off", **ann)
    api.call("user limit", hourly=3000, daily=6000, **ann)
    api.call("user limit show", **ann)
    api.call("user networks", pop3=["192.0.2.0/24"], **ann)
    api.call("user networks show", **ann)
    api.call("user vacation", text="Away", subject="Away", until="2099-01-08", **ann)
    api.call("user forward", targets=[BOB], keep=True, **ann)
    for verb in ("hold", "release", "lock", "unlock", "resume", "show", "client-setup", "reset-link", "protocols show",
                 "vacation show", "forward show"):
        api.call(f"user {verb}", **ann)
    rows(api, "sieve forwards", "forwards")
    for verb in ("vacation", "forward"):
        api.call(f"user {verb}", off=True, **ann)
    api.call("user invite", address="eve@example.org", name="Eve", quota="1G")
    api.call("user forward", address="eve@example.org", targets=[ANN])
    for verb in ("credentials list", "credentials revoke", "secure"):
        api.call(f"user {verb}", address="eve@example.org")
    item, = api.call("user secured list", address="eve@example.org")["items"]
    api.call("user secured restore", address="eve@example.org", items=[item["id"]])
    api.call("user leave", address="eve@example.org", hand_to=ANN, forward=[ANN], reply="Gone", until="30d", delete_after="90d",
             delete_handed=True)
    api.call("user show", address="eve@example.org")
    api.call("user reinstate", address="eve@example.org")
    rows(api, "user list", "users", sort="size", limit=2)
    api.call("user app-password add", name="Phone", protocols=["imap"], expires="90d", **ann)
    rows(api, "user app-password list", "app_passwords", **ann)
    api.call("user app-password remove", all=True, **ann)
    api.call("user app-password policy", scope=ANN, policy="optional")
    api.call("user app-password policy show", scope="cluster")


def logins(api):
    bob = {"address": BOB}
    type(api)(api.node).login(BOB, PASSWORD)
    [login] = rows(api, "user web-login list", "logins", **bob)
    api.call("user web-login remove", id=login["id"], **bob)
    api.call("user logins", **bob)
    rows(api, "user access", "sessions", **bob)
    api.call("user access messages", address=ANN)
    secret = api.call("user totp enroll", **bob)["secret"]
    code = subprocess.run(["oathtool", "--totp", "--base32", secret], check=True, capture_output=True, text=True).stdout.strip()
    api.call("user totp confirm", code=code, **bob)
    api.call("user totp verify", code=api.call("user totp recovery-codes", **bob)["recovery_codes"][0]["code"], **bob)
    for verb in ("show", "remove", "show"):
        api.call(f"user totp {verb}", **bob)
    api.call("user totp policy", scope=DOMAIN, roles=["none"])
    api.call("user totp policy show", scope="cluster")
    api.call("token add", name="short", role="auditor", domain=[DOMAIN], expires="never")
    api.call("role grant", role="helpdesk", **bob)
    for operation, key in (("token list", "tokens"), ("role list", "roles"), ("audit", "commands"), ("audit dump", "records")):
        rows(api, operation, key)
    api.call("audit verify")
    api.call("token set", name="short", program=True)
    api.call("token remove", name="short")
    api.call("role revoke", **bob)


def addressing(api):
    info = {"address": "info@example.org"}
    api.call("alias add", targets=[ANN], **info)
    api.call("alias set", targets=[ANN, BOB, "far+x@remote.example"], senders=["members"], **info)
    api.call("alias permit", senders=[BOB], **info)
    api.call("alias revoke", senders=[BOB], **info)
    check(len(api.call("alias show", **info)["members"]) == 3, "alias show")
    api.call("share add", address=ANN, members=[BOB], send_as=True)
    api.call("share create", address="desk@example.org", members=[BOB], send_as=True)
    check(api.call("user references", address=ANN)["references"], "user references")
    api.call("sender block", senders=["spam.example"], comment="ticket")
    api.call("sender allow", senders=["192.0.2.0/24"], **{"for": ANN})
    api.call("sender trust", senders=["lists.example"], **{"for": ANN})
    api.call("domain spoofing", scope=DOMAIN, action="off", **{"except": ["mailer.example"]})
    api.call("domain spoofing show", scope="cluster")
    api.call("domain impostors", scope=DOMAIN, action="warn", **{"except": ["tickets.example"]})
    api.call("domain impostors show", scope="cluster")
    api.call("expire set", scope=ANN, mailbox="Archive/2026", days=30)
    api.node.ctl("sieve", "put", ANN, "my rules", "-", text="keep;")
    api.call("sieve activate", owner=ANN, name="my rules")
    for operation, key in (("alias", "aliases"), ("share", "shares"), ("sender", "entries"), ("expire", "rules"), ("sieve", "scripts")):
        rows(api, f"{operation} list", key)
    check(api.call("alias remove", targets=[BOB, "far+x@remote.example"], **info)["targets"] == [ANN], "a list in a query")
    api.call("alias remove", **info)
    api.call("share remove", address=ANN)
    api.call("calendar share", user=ANN, member=BOB)
    check(api.call("calendar list", user=ANN)["collections"][0]["read"] == [BOB], "calendar list")
    api.call("calendar unshare", user=ANN, member=BOB)
    api.call("settings set", name="sharing.links", value="yes")
    api.call("calendar link add", user=ANN, access="busy")
    rows(api, "calendar link list", "links", user=ANN)
    api.call("calendar link remove", user=ANN)
    api.call("room add", address="orchid@example.org", name="Orchid")
    api.call("room set", address="orchid@example.org", booking="manual")
    rows(api, "room list", "rooms")
    api.call("room remove", address="orchid@example.org")
    api.call("sender remove", senders=["spam.example"])
    api.call("expire run", dry_run=True)
    api.call("expire remove", scope=ANN, mailbox="Archive/2026")
    api.call("sieve deactivate", owner=ANN)
    api.call("sieve delete", owner=ANN, name="my rules")


def mail(api):
    lmtp = Smtp(api.node, "lmtp")
    lmtp.send("pat@far.example", [ANN], message("invoice", "pat@far.example", ANN))
    head = (f"From: dmarc@far.example\r\nSubject: Report domain: {DOMAIN}\r\nContent-Type: text/xml\r\n"
            "Content-Transfer-Encoding: base64\r\n\r\n")
    lmtp.send("dmarc@far.example", [BOB], head.encode() + base64.encodebytes(REPORT.encode()).replace(b"\n", b"\r\n"))
    lmtp.close()
    rows(api, "domain reports", "sources", name=DOMAIN, address=BOB, since="1970-01-01", unauthenticated=True)
    rows(api, "mailbox list", "mailboxes", user=ANN)
    api.call("mailbox status", user=ANN, mailbox="INBOX")
    rows(api, "mail search", "mail", subject="invoice")
    purge = api.call("mail purge", subject="invoice")["purge"]
    rows(api, "mail purge list", "purges")
    check(api.call("undelete matching", purge=purge, subject="invoice")["restored"] == 1, "the purge is not undone")
    imap = Imap(api.node, ANN)
    imap.do(r"APPEND INBOX (\Deleted) {}", b"Subject: deleted\r\n\r\n")
    imap.select("INBOX")
    imap.do("EXPUNGE")
    imap.logout()
    rows(api, "undelete list", "mail", user=ANN)
    rows(api, "undelete", "mail", user=ANN, dry_run=True)
    rows(api, "trace", "steps", what=[ANN])
    imap = Imap(api.node, ANN)
    imap.append("Junk", message("offer", "pat@far.example", ANN))
    uid = rows(api, "junk list", "mail", domain=DOMAIN)[0]["uid"]
    api.call("junk release", user=ANN, uid=uid)
    api.call("phishing report", user=ANN, id=Jmap(api.node, ANN).call("Email/query")["ids"][0])
    rows(api, "phishing list", "reports")
    api.call("user download", address=ANN)
    rows(api, "session list", "sessions")
    api.call("session kick", who=ANN)
    imap.close()


def queue(api):
    api.call("settings set", name="queue.hosts", value=f"remote.example 127.0.0.1:{closed_port(api)}")
    api.call("settings get", name="queue.hosts")
    api.call("settings add", name="check.except", entries=["a.example"])
    api.call("settings remove", name="check.except", entries=["a.example"])
    change = api.call("settings history", name="check.except")["changes"][0]
    api.call("settings revert", name="check.except", record=change["record"])
    api.call("settings list")
    smtp = Submit(api.node, ANN)
    smtp.send(ANN, ["far@remote.example"], message("queued", ANN, "far@remote.example"))
    smtp.close()
    [row] = rows(api, "queue list", "queue", limit=10)
    rows(api, "queue show", "attempts", id=row["id"])
    api.call("queue stats")
    api.call("queue senders", sort="failures", days=1)
    for verb in ("hold", "release", "retry"):
        api.call(f"queue {verb}", ids=[str(row["id"])])
    api.call("queue flush")
    api.call("queue cancel", all=True)
    api.call("settings add", name="queue.pools", entries=["127.0.0.1", "pool=own"])
    api.call("pool assign", sender=ANN, pool="own")
    rows(api, "pool list", "addresses")
    rows(api, "pool senders", "senders")
    api.call("pool assign", sender=ANN, pool="none")
    api.call("settings set", name="queue.pools", value="")


def identity(t, api):
    ldap = {"domain": "ldap.example"}
    api.call("domain add", name="ldap.example")
    with Slapd(t.folder("slapd")) as slapd, open(slapd.ca) as f:
        ca = f.read()
        api.call("directory set", preset="openldap", server=[slapd.tls_url], base=BASE, ca=ca, bind_dn=SERVICE, password=SERVICE_PASSWORD,
                 sync_interval=3600, **ldap)
        *progress, last = [event for event, _ in api.events("directory sync", **ldap)]
        check(set(progress) == {"progress"} and last == "result", f"the events are {progress} and {last}")
        slapd.add_user("cy", "cy@ldap.example")
        rows(api, "directory sync", "changes", dry_run=True, **ldap)
        for verb in ("sync", "test", "show", "status"):
            api.call(f"directory {verb}", **ldap)
        check(api.call("user show", address="cy@ldap.example")["source"] == "directory", "the user is not the directory's")
    problem = api.refused("directory sync", **ldap)
    check(problem.status == 503 and problem.headers["Retry-After"], f"with the directory down: {problem}")
    api.call("directory remove", **ldap)
    api.call("oidc set", issuer=f"https://127.0.0.1:{closed_port(api)}", audience=["mail"], client_id="merlion", client_secret="secret",
             ca=ca, **ldap)
    check(api.call("oidc show", **ldap)["own_ca"], "the CA is not set")
    api.call("oidc set", ca="", **ldap)
    check(not api.call("oidc show", **ldap)["own_ca"], "an empty CA does not remove it")
    check(not api.call("oidc test", token="x", **ldap)["passed"], "a provider that is down passes")
    api.call("oidc remove", **ldap)


def storage(api):
    with s3_memory.endpoint() as url:
        api.call("storage set", endpoint=url, region="here", bucket="mail", access_key="key", password="secret")
        check(api.call("storage test")["passed"] and api.call("status")["storage"]["region"] == "here", "the bucket is not in use")
        api.call("storage key import", key=api.call("storage key export")["text"])
        api.call("storage key confirm", key=api.call("storage key rotate")["key"])
        for verb in ("compact", "claim", "off", "on", "status", "usage", "remove", "status"):
            api.call(f"storage {verb}")
        api.call("settings set", name="backup.every_hours", value="0")
        api.call("backup set", endpoint=url, region="here", bucket="mail", access_key="key", password="secret")
        api.node.ctl("backup", "run")
        check(api.call("backup bucket")["point"], "the backup is not shown")
        point = rows(api, "backup list", "points", source="bucket")[0]["point"]
        check(api.call("backup restore", user=ANN, source="bucket", point=point)["present"], "the bucket lacks the user's mail")
        for verb in ("resume", "remove", "bucket"):
            api.call(f"backup {verb}")


def members(t, api, cluster):
    unused = f"127.0.0.1:{closed_port(api)}"
    api.node.ctl("backup", "run", t.folder("backup"), "--plain")
    rows(api, "backup status", "backups")
    source = rows(api, "backup sources", "sources")[0]["source"]
    api.call("backup restore", user=ANN, source=source, point=rows(api, "backup list", "points", source=source)[0]["point"])
    api.call("settings set", name="certificates", value=f"imap.example.org terms=agreed directory=https://{unused}/")
    for operation in ("certificate list", "certificate renew", "status", "upgrade", "upgrade finalize", "verify"):
        api.call(operation)
    last = api.call("node list")["members"][-1]
    api.call("node role", name=last["name"], role="voter")
    api.call("node readdress", name=last["name"], address=last["address"])
    api.call("node add", name="node4", address=unused)
    api.call("node replace", old="node4", name="node5", address=unused)
    check(api.call("uptime", month="last", time_zone="+08:00")["since"].endswith("-01T00:00:00+08:00"), "the month ignores the zone")
    api.call("settings set", name="alert.webhooks", value=f"json http://{unused}/")
    check(api.call("alert test")["failed"], "a webhook without a server passes the test")
    check(api.call("alert silence", duration="1m")["silenced_until_ms"] == api.call("alert list")["silenced_until_ms"], "no silence")
    api.call("settings set", name="alert.webhooks", value="")
    check(api.call("cluster time")["time_zone"] == "UTC", "the default time zone is not UTC")
    for operation in ("status", "cluster health"):
        api.call(operation)
    check(api.call("checklist", domains=0)["left"], "a test cluster is ready to go live")
    check(not api.call("probe")["success"], "the probe succeeds while it is off")
    api.call("node remove", name="node5")
    api.call("leader transfer", to=cluster.follower().name)
    cluster.wait_well()
    cluster.nodes[-1].configure("node", unknown="key")  # so no node restarts
    for operation in ("cluster restart", "cluster restart status", "cluster restart cancel", "cluster lock status", "cluster lock cancel"):
        api.call(operation)
    cluster.nodes[-1].configure("node", unknown=None)
    api.call("node jobs")
    for verb in ("ok-to-stop", "drain", "undrain"):
        api.call(f"node {verb}", name=cluster.nodes[-1].name)
    cluster.wait_well()
    cluster.nodes[-1].signal(signal.SIGABRT)
    wait_for(lambda: not cluster.nodes[-1].pid(), 30, "the node survives SIGABRT")
    cluster.nodes[-1].start()
    cluster.wait_well()
    api.call("crash clear", id=api.call("crash show", id=rows(api, "crash list", "crashes")[0]["id"])["id"])
    api.call("cluster confirm-time")
    api.call("cluster renew")


def balancers(t, api):
    """In a cluster of its own, because a listener that expects a load balancer changes what clients are told."""
    node = t.cluster(nodes=1, settings=offered_settings()).nodes[0]
    node.ctl("settings", "set", "balancer.addresses", "127.0.0.9")
    behind = type(api).with_token(node, strict=True)
    rows(behind, "balancer status", "balancers")
    api.validated |= behind.validated
    node.stop()


def pairing(t, api):
    other = t.cluster(nodes=1)
    api.call("pair accept", name="other", token=invite(other, "first"))
    api.call("pair invite", name="third")
    rows(api, "pair list", "clusters")
    move = {"domain": "moving.example", "to": "other", "accept_losses": True}
    api.call("domain add", name=move["domain"])
    api.call("domain move check", **move)
    api.call("domain move", no_switch=True, rate="1M", max_pause=5, **move)
    rows(api, "domain move status", "moves")
    api.call("domain move cancel", domain=move["domain"])
    api.call("domain remove", name=move["domain"])
    api.call("domain owner", domain=api.call("domain list")["domains"][0]["name"])
    for name in ("other", "third"):
        api.call("pair revoke", name=name)
    other.nodes[0].stop()


def drill(t, api):
    """On a cluster of its own, which has the probe, and may still lose a node after the cancel."""
    cluster = trusting_cluster(t)
    other = type(api).with_token(cluster.nodes[0], strict=True)
    other.node.ctl("settings", "set", f"clients.server={server_setting(other.node)}", "probe.via=local", "probe.interval_s=1", "probe=yes")
    wait_for(lambda: other.request(*other.encode("preview", {"operation": "cluster drill"})).status == 200, 60,
             "a drill is not safe", every=0.3)
    for operation in ("cluster drill", "cluster drill cancel", "cluster drill status", "cluster drill clear"):
        other.call(operation)
    rows(other, "cluster drill list", "drills")
    rows(other, "uptime", "failover_drills", since="1h")
    api.validated |= other.validated


def run(t, api, cluster):
    for step in (domains, users, logins, addressing, mail, queue, storage):
        step(api)
        t.say(step.__name__)
    identity(t, api)
    pairing(t, api)
    balancers(t, api)
    members(t, api, cluster)
    drill(t, api)
