"""Plants a fault for each kind of credential in a copy of maild: the row of access-matrix that is named must find it."""
import json
import os
import sys

from support.access_matrix import row
from support.cluster import TOP, check
from support.credentials import Provider
from support.ldap import Slapd

sys.path.append(os.path.join(TOP, "tests", "sim"))
import mutation  # noqa: E402

ADMISSION = "node/identity/auth/admission.c"
# The credential: the loss, the file, its exact text, and the new text.
MUTANTS = {
    "password": ("domain suspended", ADMISSION, "    return of_kind != ADMITTED ?",
                 "    return of_kind != ADMITTED || c->kind == CREDENTIAL_LOCAL_PASSWORD ?"),
    "cached password": ("new password", "node/identity/auth/login.c", "password_proof(login_secret(l), whose, buf_slice(&l->verifier))",
                        'password_proof(login_secret(l), whose, SLICE_LITERAL(""))'),
    "cached directory password": ("new directory password, login", "node/identity/auth/directory_password.c",
                                  "get_le32(key.bytes) ^ generation",
                                  "get_le32(key.bytes)"),
    "app password": ("protocols off", ADMISSION, "    return of_kind != ADMITTED ?",
                     "    return of_kind != ADMITTED || c->kind == CREDENTIAL_APP_PASSWORD ?"),
    "oauth token": ("credentials revoked", ADMISSION, "c->issued_ms && c->issued_ms <= revoked_ms", "revoked_ms < 0"),
    "cached oauth token": ("credentials revoked", ADMISSION, " + (uint64_t)credentials_revoked_ms(v, a->id)", ""),
    "web login": ("new password", ADMISSION, "put_le64(parts + 8, account_password_version(v, a));", "put_le64(parts + 8, 0);"),
    "api token": ("secured", "node/admin/accounts/user_credentials.c", "token_maker(s->v, &t) != s->maker", "true"),
    "api token of a token": ("role revoked", "node/admin/roles/role_change.c", "&& token_is_personal(&t) &&", "&& false &&"),
    "link of a token": ("lock", "node/identity/access/link_record.c", " || token_standing(v, &token) != TOKEN_ACTIVE", ""),
    "domain's api token": ("domain suspended", ADMISSION, "c->domain_n && !c->read_only ? DENIED_SUSPENDED : ADMITTED", "ADMITTED"),
    "link for another user": ("lock", ADMISSION, "account_admit(v, &maker, NULL) != ADMITTED", "false"),
    "directory connection": ("new directory password, login", "node/identity/auth/password_history_write.c",
                             "->notify = h.generation != w->generation", "->notify = false"),
    "token stream": ("token removed", "node/admin/api/health_events.c", " && api_is_still_authorized(s->request)", ""),
}


def node_replace(cluster, build):
    path = os.path.join(cluster.dir, "cluster.json")
    cluster.nodes[0].stop()
    with open(path) as f:
        state = json.load(f)
    with open(path, "w") as f:
        json.dump({**state, "build": build}, f)
    cluster.nodes[0].start()
    cluster.wait_well()


def run(t):
    cluster, provider, folder, survivors = t.cluster(nodes=1, settings=["limits.password_cost=1"]), Provider(t), t.folder("mutant"), []
    os.symlink(os.path.join(t.build, "mailctl"), os.path.join(folder, "mailctl"))
    with Slapd(t.folder("slapd")) as slapd:
        for number, (credential, (loss, *fault)) in enumerate(MUTANTS.items()):
            binary = os.path.join(folder, f"maild-{number}")
            mutation.link(t.build, "maild", binary, mutation.plant(t.build, [fault], binary))
            os.replace(binary, os.path.join(folder, "maild"))
            node_replace(cluster, folder)
            found = row(cluster.nodes, slapd, provider, loss, only={credential}, patience_s=2)
            t.say(f"killed: {found[0]}" if found else f"SURVIVED: {credential}")
            survivors += [] if found else [credential]
    check(not survivors, f"access-matrix does not notice the mutants of {survivors}")
    t.last = f"MUTANTS killed={len(MUTANTS)} of={len(MUTANTS)}"
