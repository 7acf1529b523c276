/* mailctl domain rename: starts the rename, and reports its progress while the leader's Upkeep does the work. Main loop. */
#include "base/clock.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mentions.h"
#include "node/admin/common/rename.h"
#include "node/admin/common/text_check.h"
#include "node/admin/domains/domain_claim.h"
#include "node/admin/domains/domain_removal.h"
#include "node/admin/roles/roles.h"
#include "node/admin/steps.h"
#include "node/core/cluster/sealed.h"
#include "node/core/settings/dkim_keys.h"
#include "store/command.pb-c.h"
#include "store/domains.h"
#include "store/removal.h"

enum {
    POLL_MS = 100,
    STALL_MS = 60 * 1000, /* without any applied entry */
    SETTING_BYTES = 300,
};

static bool is_running(const struct admin_call *c, struct store_view *v, struct store_domain_rename *r_r)
{
    return store_domain_rename_get(v, r_r) && slice_eq(r_r->from, slice_str(arg(c, "old"))) &&
           slice_eq(r_r->to, slice_str(arg(c, "new")));
}

/* ---- waiting ---- */

static json_t *remaining_find(const struct admin_call *c)
{
    json_t *found = json_array();
    mentions_find(c->host->services->store, arg(c, "old"), found);
    return found;
}

static void report(struct admin_call *c, json_t *remaining)
{
    const char *old = arg(c, "old");
    const char *new = arg(c, "new");
    bool alias = !admin_arg_bool(&c->request, "no_alias");
    json_object_update_new(c->answer, json_pack("{s:s, s:b}", "new", new, "alias", alias));
    admin_note(c->answer, alias ? json_sprintf("%s is now an alias of %s.", old, new)
                                : json_sprintf("Mail for %s is no longer accepted.", old));
    if (!alias && remaining) {
        admin_note(c->answer,
                   json_sprintf("Any allow entries, spoofing exceptions and relay senders for %s were removed.", old));
        admin_note(c->answer, json_sprintf("Relay clients may use the same sender addresses in %s instead.", new));
    }
    admin_note(c->answer, json_sprintf("Publish the records that mailctl domain dns %s prints.", new));
    if (!alias && rename_has_identity_service(c, new))
        rename_identity_note(c->answer, old);
    rename_remaining(c, remaining, old);
    admin_ok(c, c->answer);
}

static json_t *progress_of(const struct store_domain_rename *r)
{
    if (r->phase == RENAME_ADDRESSES)
        return json_pack("{s:s, s:I}", "what", "moving addresses", "bodies", (json_int_t)r->moved);
    return json_pack("{s:s}", "what", "updating aliases, catch-alls and forwards");
}

ADMIN_COROUTINE(rename_wait)
{
    int64_t deadline_ms = clock_steady_ms() + STALL_MS;
    for (;;) {
        struct store_domain_rename r;
        struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
        if (!v || clock_steady_ms() > deadline_ms) {
            json_decref(c->answer);
            admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status; repeat the command to wait for the rename",
                       "the rename has begun, but this node cannot follow it; the cluster completes it by itself");
            return;
        }
        json_t *progress = is_running(c, v, &r) ? progress_of(&r) : NULL;
        if (!progress && store_removal_pending(v, slice_str(arg(c, "old"))))
            progress = json_pack("{s:s}", "what", "removing references to the old name");
        if (store_view_index(v) > c->index) {
            c->index = store_view_index(v);
            deadline_ms = clock_steady_ms() + STALL_MS;
        }
        if (!progress)
            break;
        if (!admin_progress(c, progress)) { /* the client has gone */
            admin_ok(c, c->answer);
            return;
        }
        (void)admin_sleep(c, POLL_MS);
    }
    report(c, json_incref(admin_scan(c, remaining_find)));
}

/* ---- starting ---- */

/* A private key is encrypted for the name of its setting, so the state machine cannot copy it. */
static int keys_reseal(const struct admin_call *c, struct store_view *v, struct buf *out)
{
    struct replication *r = c->host->services->replication;
    char from[SETTING_BYTES];
    char to[SETTING_BYTES];
    struct slice text;
    struct dkim_keys keys;
    int rc = 0;
    if (!dkim_keys_setting(slice_str(arg(c, "old")), from, sizeof from) ||
        !dkim_keys_setting(slice_str(arg(c, "new")), to, sizeof to) || store_setting_get(v, slice_str(from), &text))
        return 0;
    dkim_keys_read(text, &keys);
    for (unsigned i = 0; i < keys.n && rc == 0; i++) {
        AUTO_SECRET secret = {};
        AUTO_BUF sealed = {};
        rc = secret_open(r, from, keys.key[i].sealed, &secret);
        if (rc == 0) {
            secret_seal(r, to, buf_slice(&secret), &sealed);
            keys.key[i].sealed = buf_slice(&sealed);
            dkim_key_write(&keys.key[i], out);
        }
    }
    return rc;
}

static void rename_propose(struct admin_call *c, struct slice keys)
{
    COMMAND(DomainRename, domain_rename, DOMAIN_RENAME);
    op.from = arg(c, "old");
    op.to = arg(c, "new");
    op.no_alias = admin_arg_bool(&c->request, "no_alias");
    op.dkim_keys = (ProtobufCBinaryData){keys.n, (uint8_t *)keys.p};
    c->finish = rename_wait;
    admin_propose(c, &command, "old", "see: mailctl domain list, mailctl domain alias list");
}

/* Is this rename running, or complete? After one with --no-alias, nothing tells the old name from a mistyped one. */
static bool is_repeated(const struct admin_call *c, struct store_view *v)
{
    struct store_domain_rename r;
    struct slice old = slice_str(arg(c, "old"));
    bool no_alias = admin_arg_bool(&c->request, "no_alias");
    if (is_running(c, v, &r))
        return r.no_alias == no_alias;
    return !no_alias && !store_domain_rename_get(v, &r) && store_domain_is_alias(v, old) &&
           slice_eq(store_domain_primary(v, old), slice_str(arg(c, "new")));
}

static void rename_now(struct admin_call *c)
{
    AUTO_BUF keys = {};
    struct store_view *v = text_check_argument(c, "new") ? admin_view(c) : NULL;
    if (!v)
        return;
    bool repeated = is_repeated(c, v);
    int rc = repeated ? 0 : keys_reseal(c, v, &keys);
    if (repeated) {
        c->answer = json_pack("{s:s}", "old", arg(c, "old"));
        rename_wait(c);
    } else if (rc) {
        admin_fail(c, rc, "try again, or delete the keys with mailctl domain unsign",
                   "cannot decrypt the DKIM keys of %s", arg(c, "old"));
    } else {
        rename_propose(c, buf_slice(&keys));
    }
}

static void rename_prepare(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "no_alias") && !domain_removal_allowed(c, arg(c, "old")))
        return;
    admin_grants_prepare_rename(c, arg(c, "old"), arg(c, "new"), rename_now);
}

static void name_claim(struct admin_call *c)
{
    domain_claim_check(c, "new", rename_prepare);
}

static void domain_rename(struct admin_call *c)
{
    rename_begin(c, name_claim);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_rename, 320, domain_rename,
    .name = "domain rename",
    .destroys = NOTHING,
    .preview = PREVIEW(rename),
    .summary = "Change a domain's name, with all its users and aliases",
    .about = "The new name must be free, or an alias of this domain. The old name becomes a domain alias. The "
             "catch-all, Sieve scripts, DKIM keys and other options of the domain follow.\n\n"
             "Addresses are moved in small steps. Meanwhile both spellings receive mail and log in. The cluster "
             "completes the rename even if mailctl is interrupted or the leader fails; repeat the command to wait for "
             "it. One domain is renamed at a time.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain rename example.org example.net\nmailctl domain dns example.net\n",
    .args = {{"old", ADMIN_STRING, REQUIRED, .help = "the domain"},
             {"new", ADMIN_STRING, REQUIRED, .help = "its new name"},
             {"no_alias", ADMIN_BOOL, .help = "stop accepting mail for the old name when the rename is complete"}},
    .done = "Renamed %s.\n",
    .route = {"POST", "/domains/{old}/rename", "{old, new, alias:bool, " REMAINING_FIELDS "}"},
    .access = {.flags = RULE_SENSITIVE})
