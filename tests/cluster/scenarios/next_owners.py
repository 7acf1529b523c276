"""What names a removed user, alias, domain or domain alias does not reach the name's next owner, here or at a remote host."""
import json
import os

from support import upgrading
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.jmap_sending import User, envelope
from support.mailctl import ask
from support.sieve_world import DOMAIN, World
from support.smtp import send
from support.submit import Submit, message

NOTICE = "Mail filter error"
OLD, GONE, RENAMED, STAGED = "old.example", "gone.example", "renamed.example", "staged.example"


def remove(w, *words):
    return w.ctl(*words[:-1], "remove", words[-1], "--yes").stdout


def targets(w, alias):
    return next(row["targets"] for row in ask(w, "alias", "list")["aliases"] if row["address"] == alias)


def reused_addresses(w):
    ann, cy, desk = w.user("ann"), w.user("cy"), f"desk@{DOMAIN}"
    w.ctl("alias", "add", desk, ann)
    w.ctl("alias", "set", desk, cy)
    rule = f'redirect "{ann.title()}";'
    bob = w.user("bob", rule)
    detail = w.user("detail", f'require "variables"; set "d" "{DOMAIN}"; redirect "ann+tag@${{d}}";')
    notifier = w.user("notifier", f'require "enotify"; notify "mailto:{ann}";')
    includer = w.user("includer", 'require "include"; include "part";')
    w.ctl("sieve", "put", includer, "part", "-", text=rule)
    bystander = w.user("bystander", f'redirect "{desk}";')
    backup = os.path.join(w.cluster.dir, "before-removal")
    restored = w.user("restored", rule)
    w.ctl("user", "forward", restored, f"ann+forward@{DOMAIN}", "--keep")
    w.ctl("backup", "run", backup, "--plain")
    remove(w, "user", restored)
    scheduled = User(w.node, cy)
    submission = scheduled.send(f"To: {ann}", envelope=envelope(cy, ann, HOLDFOR="3"))
    item, = (str(row["id"]) for row in ask(w, "queue", "list")["queue"])
    w.ctl("queue", "hold", item)

    remove(w, "user", ann)
    w.ctl("domain", "add", DOMAIN, "--catch-all", cy)
    w.send("caught", bob)
    w.has(cy, [])
    w.ctl("domain", "add", DOMAIN, "--catch-all", "none")
    w.user("ann")
    w.ctl("alias", "set", desk, ann)
    w.ctl("backup", "restore", backup, "--user", restored, "--into-new-account")
    w.send("first", bob, detail, notifier, includer, bystander, restored)
    for user in detail, notifier, includer, restored:
        w.has(user, ["first", NOTICE])
    w.has(bob, ["caught", "first", NOTICE])
    w.has(bystander, [])
    w.traced("first", "the address was removed or renamed after the rule was written")
    w.ctl("queue", "release", item)
    scheduled.wait(submission, {ann: "no"})
    w.has(ann, ["first"])  # through the alias, which only got another target

    w.script(bob, f'if header :is "subject" "other" {{ discard; }} {rule}')
    w.send("edited", bob)
    w.script(bob, f'if header :is "subject" "other" {{ discard; }} {rule}')
    w.send("confirmed", bob)
    w.script(detail, f'redirect "ann+tag@{DOMAIN}";')
    w.send("rewritten", detail)
    w.has(ann, ["first", "confirmed", "rewritten"])
    w.has(bob, ["caught", "first", NOTICE, "edited"])


def operators_scripts(w):
    auditor, postmaster, user = w.user("auditor"), w.user("chief"), w.user("audited")
    w.ctl("domain", "postmaster", DOMAIN, postmaster)
    w.script(DOMAIN, f'redirect :copy "{auditor}";', "--before")
    w.ctl("user", "rename", auditor, f"auditor2@{DOMAIN}", "--no-alias", "--yes")
    w.user("auditor")
    w.send("audit", user)
    w.ctl("sieve", "delete", DOMAIN, "main", "--force")
    for address, names in (auditor, []), (user, ["audit"]), (postmaster, [NOTICE]):
        w.has(address, names)


def domain_alias(w):
    dee, payroll = w.user("dee"), f"payroll@{DOMAIN}"
    w.ctl("domain", "alias", "add", OLD, DOMAIN)
    w.ctl("alias", "add", payroll, f"dee@{OLD}", dee, f"dee+x@{OLD}")
    w.ctl("domain", "add", "caught.example", "--catch-all", f"dee@{OLD}")
    w.set("alert.to", f"dee@{OLD}")
    forwarder, filterer = w.user("forwarder"), w.user("filterer", f'redirect "dee@{OLD}";')
    w.ctl("user", "forward", forwarder, f"Dee@{OLD}")
    kept = "".join(line + "\n" for line in w.ctl("export").stdout.splitlines()
                   if not {OLD, payroll, "caught.example", "alert.to"} & set(map(str, json.loads(line).values())))
    refusal = w.ctl("apply", "-", "--prune", "--yes", text=kept, ok=False)
    check(refusal.returncode and f"Dee@{OLD}" in refusal.stderr, f"a file prunes the domain of its forward: {refusal}")

    remove(w, "domain", "alias", OLD)
    same(targets(w, payroll), [dee, f"dee+x@{DOMAIN}"], "the targets")
    same(ask(w, "settings", "get", "alert.to")["value"], dee, "alert.to")
    w.set("alert.to", "none")
    w.script(filterer, f'redirect "dee@{OLD}";')
    for to in payroll, "any@caught.example", forwarder, filterer:
        w.send(to.partition("@")[0], to)
    w.ctl("domain", "add", OLD, "--catch-all", forwarder)
    w.send("reused", filterer)
    w.has(dee, ["payroll", "any", "forwarder", "filterer", "reused"])


def domains(w):
    eve, list_, moved = w.user("eve"), f"list@{DOMAIN}", f"pat@{GONE}"
    w.ctl("domain", "add", GONE, "--catch-all", eve)
    w.ctl("alias", "add", list_, moved, eve)
    forwarder, filterer = w.user("to-gone"), w.user("filter-gone", f'redirect "{moved}";')
    w.ctl("user", "forward", forwarder, moved)
    check(list_ in remove(w, "domain", GONE), "the output does not name the alias")
    w.send("gone", list_, forwarder, filterer)
    for user, names in (eve, ["gone"]), (forwarder, ["gone"]), (filterer, ["gone", NOTICE]):
        w.has(user, names)
    same(w.sent(moved), [], "mail for the domain's next owner")
    w.ctl("user", "forward", forwarder, moved)
    w.send("wanted", forwarder, w.user("newcomer", f'redirect "{moved}";'))
    same(len(w.sent(moved)), 2, "mail for the customer who has moved")

    w.ctl("domain", "add", RENAMED, "--catch-all", eve)
    w.script(filterer, f'redirect "pat@{RENAMED}";')
    w.ctl("domain", "rename", RENAMED, "new.example", "--no-alias", "--yes")
    w.send("renamed", filterer)
    w.has(eve, ["gone", "renamed"])


def queued_mail(w):
    sender, to = w.user("sender"), f"pat@{STAGED}"
    w.ctl("domain", "add", STAGED)
    w.ctl("domain", "old-server", STAGED, f"127.0.0.1:{w.remote.port}", "--tls", "none")
    w.set("queue.routes", f"{STAGED} hold=yes")
    send(Submit(w.node, sender), sender, [to], message("queued", sender, to))
    remove(w, "domain", STAGED)
    w.set("queue.routes", "")
    wait_for(lambda: w.ctl("queue", "flush") and b"5.7.18" in b"".join(w.messages(sender)), 30, "there is no bounce", every=0.3)


def upgrade(t):
    """Until the upgrade is finalized, a removal changes no alias, and the previous release can read an edited script."""
    cluster = upgrading.previous_cluster(t, nodes=1)
    node, ann, team = cluster.nodes[0], f"ann@{DOMAIN}", f"team@{DOMAIN}"
    node.ctl("domain", "add", DOMAIN)
    node.ctl("user", "add", ann, "--password-stdin", text=PASSWORD + "\n")
    for name in OLD, GONE:
        node.ctl("domain", "alias", "add", name, DOMAIN)
    node.ctl("alias", "add", team, f"ann@{OLD}", f"ann@{GONE}")
    upgrading.upgrade(cluster)
    remove(node, "domain", "alias", GONE)
    for text in "keep;", "stop;":
        node.ctl("sieve", "put", ann, "main", "-", text=text)
    upgrading.roll_back(cluster)
    check("stop;" in node.ctl("sieve", "get", ann, "main").stdout, "the previous release cannot read the script")
    upgrading.upgrade(cluster)
    upgrading.finalize(cluster)
    remove(node, "domain", "alias", OLD)
    same(targets(node, team), [ann, f"ann@{GONE}"], "the targets")


def run(t):
    w = World(t)
    w.set("queue.hosts", "\n".join(f"{name} 127.0.0.1:{w.remote.port}" for name in (OLD, GONE, RENAMED, STAGED)))
    for part in reused_addresses, operators_scripts, domain_alias, domains, queued_mail:
        part(w)
        t.say(part.__name__)
    w.sent("")
    same({r for a in w.remote.arrivals for r in a.recipients}, {f"pat@{GONE}"}, "remote recipients")
    w.cluster.verify()
    upgrade(t)
