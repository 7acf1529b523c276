"""A Node.js program with jmap-jam and an OAuth token: it writes, sends, lists and reads mail, and downloads an attachment."""
import json
import os
import shutil
import subprocess
import time

from support.cluster import PASSWORD, Skipped, check, wait_for
from support.credentials import Provider
from support.jmap import SESSION, Jmap

ANN = "ann@example.org"
SCRIPT = r"""
const [library, sessionUrl, bearerToken] = process.argv.slice(2), { JamClient } = await import(library);
const jam = new JamClient({ sessionUrl, bearerToken }), accountId = await jam.getPrimaryAccount();
const [{ boxes, identities, emails }] = await jam.requestMany(t => ({
    boxes: t.Mailbox.get({ accountId }), identities: t.Identity.get({ accountId }), emails: t.Email.get({ accountId, ids: [] }) }));
const box = role => boxes.list.find(m => m.role === role).id, [me] = identities.list;
const { blobId } = await jam.uploadBlob(accountId, new Blob(["a,b\n"], { type: "text/csv" }));
const [draft] = await jam.api.Email.set({ accountId, create: { draft: {
    mailboxIds: { [box("drafts")]: true }, keywords: { $draft: true }, from: [{ email: me.email }], to: [{ email: me.email }],
    subject: "Grüße", textBody: [{ partId: "1", type: "text/plain" }], bodyValues: { 1: { value: "你好" } },
    attachments: [{ blobId, type: "text/csv", name: "t.csv" }] } } });
const emailId = draft.created.draft.id;
const [sent] = await jam.api.EmailSubmission.set({ accountId, create: { s: { identityId: me.id, emailId } },
    onSuccessUpdateEmail: { "#s": { mailboxIds: { [box("sent")]: true }, "keywords/$draft": null } } });
const [{ inbox, filed, changes }] = await jam.requestMany(t => {
    const ids = t.Email.query({ accountId, filter: { inMailbox: box("inbox") }, sort: [{ property: "receivedAt" }] });
    return { ids, inbox: t.Email.get({ accountId, ids: ids.$ref("/ids"), fetchTextBodyValues: true }),
             filed: t.Email.get({ accountId, ids: [emailId] }), changes: t.Email.changes({ accountId, sinceState: emails.state }) };
});
const [mail] = inbox.list, [file] = mail.attachments;
const download = await jam.downloadBlob({ accountId, blobId: file.blobId, mimeType: file.type, fileName: file.name });
await jam.api.VacationResponse.set({ accountId, update: { singleton: { isEnabled: true, textBody: "away" } } });
const [vacation] = await jam.api.VacationResponse.get({ accountId });
console.log(JSON.stringify({
    delivered: sent.created.s.deliveryStatus[me.email].delivered, subject: mail.subject, file: await download.text(),
    text: mail.bodyValues[mail.textBody[0].partId].value.trim(), filed: box("sent") in filed.list[0].mailboxIds,
    created: changes.created.length, away: vacation.list[0].isEnabled }));
"""


def run(t):
    where = shutil.which("npm") and subprocess.run(["npm", "root", "--global"], stdout=subprocess.PIPE, text=True).stdout.strip()
    files = [f"{place}/jmap-jam/dist/index.js" for place in [where, *os.environ.get("NODE_PATH", "").split(os.pathsep)] if place]
    library = next(filter(os.path.exists, files), None)
    if not library:
        raise Skipped("jmap-jam is not installed (npm install --global jmap-jam)")
    cluster, provider = t.cluster(nodes=1, settings=["limits.password_cost=1"]), Provider(t)
    node, token = cluster.nodes[0], provider.token(ANN, int(time.time()))
    node.ctl("domain", "add", "example.org")
    node.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")
    node.ctl("oidc", "set", "example.org", "--issuer", provider.issuer, "--audience", "mail")
    wait_for(lambda: Jmap(node, token=token).http("GET", SESSION).status == 200, 60, "the token is not accepted", every=0.5)
    with open(f"{t.folder('jam')}/jam.mjs", "w", encoding="utf-8") as f:
        f.write(SCRIPT)
    r = subprocess.run(["node", f.name, library, f"https://{node.host}:{node.port['web']}{SESSION}", token], capture_output=True,
                       encoding="utf-8", timeout=120, env=dict(os.environ, NODE_EXTRA_CA_CERTS=cluster.ca), check=False)
    check(r.returncode == 0, f"jmap-jam: {r.stdout} {r.stderr[-2000:]}")
    want = {"delivered": "yes", "subject": "Grüße", "file": "a,b\n", "text": "你好", "filed": True, "created": 2, "away": True}
    check(json.loads(r.stdout) == want, f"jmap-jam has {r.stdout}")
    cluster.verify()
