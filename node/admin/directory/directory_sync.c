/* The sync runs on the leader, so both commands poll the leader (node/identity/directory/sync/service.h). */
#include "node/admin/directory/directory_sync.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/admin/common/mail.h"
#include "node/admin/dry_run.h"
#include "node/identity/access/access.h"
#include "node/admin/common/attributes.h"
#include "node/admin/steps.h"
#include "node/identity/auth/lockout.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/directory/sync/attributes.h"
#include "store/command.pb-c.h"
#include "store/domain_place.h"
#include "store/domains.h"

#include <inttypes.h>

enum {
    POLL_MS = 50,
    ANSWER_MS = 5 * 1000,
    LEADER_MS = 30 * 1000, /* without an answer from any leader */
    ADOPT_MAX = 1000,
};

/* ---- asking the leader; c->answer holds the question meanwhile ---- */

struct poll {
    struct question question;
    uint64_t leader;
};

static bool follower_exclude(void *arg, const struct store_member *m)
{
    struct poll *p = arg;
    if (m->id != p->leader && p->question.without_n < REPLICATION_MEMBERS_MAX)
        p->question.without[p->question.without_n++] = m->id;
    return true;
}

/* Returns a new reference, or NULL if no leader has answered. */
static json_t *leader_ask(struct admin_call *c, struct store_view *v, const json_t *question)
{
    struct replication_now now;
    json_t *answer = NULL;
    replication_now(c->host->services->replication, &now);
    struct poll p = {{.kind = QUESTION_DIRECTORY_SYNC, .wait_ms = ANSWER_MS}, now.leader};
    store_member_each(v, follower_exclude, &p);
    json_append(&p.question.ask, question, JSON_COMPACT);
    (void)admin_ask(c, &p.question);
    for (unsigned i = 0; i < p.question.answer_n && !answer; i++) {
        struct slice bytes = buf_slice(&p.question.answers[i].bytes);
        answer = json_parse(bytes, 0);
    }
    question_close(&p.question);
    return answer;
}

/* False: the call has ended. */
static bool answer_take(struct admin_call *c, const json_t *answer)
{
    json_t *progress = json_object_get(answer, "progress");
    json_t *data = json_object_get(answer, "data");
    const char *error = json_get_string(answer, "error");
    if (progress)
        c->deadline_ms = clock_steady_ms() + LEADER_MS;
    if (!data && !error &&
        admin_progress(c, progress ? json_incref(progress) : json_pack("{s:s}", "what", "waiting for the leader")))
        return true;
    if (error)
        admin_fail(c, (int)json_get_int(answer, "code"), json_get_string(answer, "hint"), "%s", error);
    else
        admin_ok(c, json_incref(data)); /* without data the client has gone, and the sync continues */
    return false;
}

ADMIN_COROUTINE(leader_poll)
{
    const json_t *question = admin_own(c, c->answer);
    c->deadline_ms = clock_steady_ms() + LEADER_MS;
    while (admin_is_member(c->host) && clock_steady_ms() <= c->deadline_ms && admin_view_if_possible(c)) {
        json_t *answer = leader_ask(c, admin_view(c), question);
        bool continues = answer_take(c, answer);
        json_decref(answer);
        if (!continues)
            return;
        (void)admin_sleep(c, POLL_MS);
    }
    admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "the leader is not responding");
}

static void poll_begin(struct admin_call *c, json_t *question)
{
    c->answer = question;
    leader_poll(c);
}

/* ---- the commands ---- */

/* An address or a domain in the store's form, with a domain alias resolved. A new reference. */
static json_t *canonical(struct store_view *v, json_t *given)
{
    char lower[ADMIN_ADDRESS_MAX];
    AUTO_ARENA arena = {};
    json_auto_t *ascii = admin_ascii(given);
    struct slice name = admin_lower(json_string_value(ascii), lower);
    return admin_text(strchr(lower, '@') ? store_address_primary(v, &arena, name) : store_domain_primary(v, name));
}

/* Adds the argument "domain" to the question. False: the call has failed. */
static bool domain_take(struct admin_call *c, struct store_view *v, json_t *question)
{
    json_object_set_new(question, "domain", canonical(v, json_object_get(c->request.args, "domain")));
    const char *domain = json_get_string(question, "domain");
    if (store_domain_place(v, slice_str(domain)) != DOMAIN_HERE)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl domain list", "no such domain: %s", domain);
    else if (attribute_value(v, owner_domain(slice_str(domain)), ATTRIBUTE_LDAP).n == 0)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl directory set --help", "%s has no directory", domain);
    else
        return true;
    return false;
}

static bool adopt_take(struct admin_call *c, struct store_view *v, json_t *question)
{
    const json_t *given = json_object_get(c->request.args, "adopt");
    const char *domain = json_get_string(question, "domain");
    json_t *adopt = json_array();
    json_object_set_new(question, "adopt", adopt);
    if (json_array_size(given) > ADOPT_MAX)
        return admin_refuse(c, ERR_TOOBIG, "to adopt all, give the domain", "--adopt takes at most %d addresses",
                            ADOPT_MAX);
    for (size_t i = 0; i < json_array_size(given); i++) {
        struct store_account account;
        struct slice targets;
        json_array_append_new(adopt, canonical(v, json_array_get(given, i)));
        const char *name = json_string_value(json_array_get(adopt, i));
        const char *at = strchr(name, '@');
        if (strcmp(at ? at + 1 : name, domain) != 0 || (at && store_account_find(v, slice_str(name), &account) != 0 &&
                                                        store_alias_find(v, slice_str(name), &targets) != 0))
            return admin_refuse(c, ERR_NOTFOUND, "see: mailctl directory sync --help",
                                "--adopt: %s is not a user or alias of %s", name, domain);
    }
    return true;
}

static json_t *token_make(const struct admin_call *c)
{
    static uint64_t serial;
    struct replication_now now;
    replication_now(c->host->services->replication, &now);
    return json_sprintf("%" PRIx64 "-%" PRIx64 "-%" PRIx64, now.id, now.boot, ++serial);
}

static void sync_now(struct admin_call *c)
{
    const struct admin_request *r = &c->request;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    json_t *question = json_pack("{s:s, s:o, s:o, s:b, s:I}", "op", "sync", "token", token_make(c), "actor",
                                 admin_text(slice_str(c->principal.name)), "dry_run", admin_arg_bool(r, "dry_run"),
                                 "allow_removals", (json_int_t)admin_arg_size(r, "allow_removals"));
    bool valid = domain_take(c, v, question) && adopt_take(c, v, question);
    if (valid && !admin_dry_run_ends(c))
        poll_begin(c, question);
    else
        json_decref(question);
}

static void directory_sync(struct admin_call *c)
{
    const char *after = admin_arg_string(&c->request, "after");
    if (after || admin_arg_bool(&c->request, "dry_run")) /* a step other than "run" is not audited */
        json_object_set_new(c->request.args, "step", json_string("read"));
    if (!after || c->request.preview) {
        admin_synced(c, sync_now);
        return;
    }
    uint64_t offset;
    struct slice cursor = slice_str(after);
    if (slice_u64(slice_word(&cursor), INT64_MAX, &offset))
        admin_fail(c, ERR_INVALID, NULL, "invalid cursor");
    else
        poll_begin(c, json_pack("{s:s, s:I, s:o}", "op", "rows", "offset", (json_int_t)offset, "token",
                                admin_text(slice_word(&cursor))));
}

static void directory_status(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    json_t *question = json_pack("{s:s, s:I, s:s*}", "op", "status", "index", (json_int_t)store_view_index(v), "after",
                                 admin_arg_string(&c->request, "after"));
    bool valid = !admin_arg_given(&c->request, "domain") || domain_take(c, v, question);
    if (access_is_confined(&c->principal)) {
        json_t *within = json_object();
        for (unsigned i = 0; i < c->principal.domain_n; i++)
            json_object_set_new(within, c->principal.domains[i], json_true());
        json_object_set_new(question, "within", within);
    }
    if (valid)
        poll_begin(c, question);
    else
        json_decref(question);
}

/* ---- users ---- */

bool admin_directory_has_locked(struct store_view *v, const struct store_account *account)
{
    return account->state == ACCOUNT_NO_LOGIN &&
           attribute_value(v, owner_account(account->id), ATTRIBUTE_DIRECTORY_LOCK).n > 0 &&
           account_uses_directory(v, account, NULL);
}

/* A held sync does not record that an entry is absent. Empty: the entry's state is not known. */
static struct slice entry_state(struct store_view *v, const struct store_account *account)
{
    struct slice domain = slice_from(account->address, slice_find(account->address, '@') + 1);
    struct slice state = attribute_value(v, owner_account(account->id), ATTRIBUTE_DIRECTORY_STATE);
    if (!account_uses_directory(v, account, NULL))
        return SLICE_LITERAL("");
    return state.n || attribute_value(v, owner_domain(domain), ATTRIBUTE_DIRECTORY_HOLD).n ? state
                                                                                           : SLICE_LITERAL("enabled");
}

void admin_directory_user_show(struct store_view *v, const struct store_account *account, json_t *data)
{
    struct slice id = attribute_value(v, owner_account(account->id), ATTRIBUTE_DIRECTORY_ID);
    bool managed = account_uses_directory(v, account, NULL);
    json_object_set_new(data, "source", json_string(managed ? "directory" : "local"));
    if (id.n == 0)
        return;
    struct slice state = entry_state(v, account);
    bool locked = admin_directory_has_locked(v, account);
    struct slice reason = attribute_value(v, owner_account(account->id), ATTRIBUTE_DIRECTORY_REASON);
    bool out = state.n && !slice_eq(state, SLICE_LITERAL("enabled"));
    reason = out && reason.n ? reason : state;
    json_object_set_new(data, "directory",
                        json_pack("{s:o, s:o, s:o, s:b}", "id", admin_text(id), "state",
                                  admin_text(state.n ? state : SLICE_LITERAL("unknown")), "reason",
                                  out ? admin_text(reason) : json_null(), "locked_by_sync", locked));
    json_t *note;
    if (state.n)
        note = json_sprintf("The sync last recorded the directory entry %.*s as %.*s.%s", (int)id.n, (const char *)id.p,
                            (int)reason.n, (const char *)reason.p, locked ? " The sync has locked the user." : "");
    else if (managed)
        note = json_string("The sync holds removals, so the directory entry may be gone: see mailctl "
                           "directory status DOMAIN.");
    else
        note = json_string("The account came from a directory that is no longer connected.");
    admin_note(data, note);
}

void admin_directory_user_detach(struct arena *a, struct Merlion__AttributesSet *set, uint64_t account)
{
    static const char *const names[] = {ATTRIBUTE_DIRECTORY_ID,     ATTRIBUTE_DIRECTORY_PASSWORD_STAMP,
                                        ATTRIBUTE_DIRECTORY_STATE,  ATTRIBUTE_DIRECTORY_LOCK,
                                        ATTRIBUTE_DIRECTORY_QUOTA,  ATTRIBUTE_DIRECTORY_RENAME,
                                        ATTRIBUTE_DIRECTORY_REASON, LOCKOUT_ATTRIBUTE};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        attributes_command_add(a, set, owner_account(account), slice_str(names[i]), slice_str(""));
}

/* Sets an attribute of the user in the argument "address", if that came from a directory. A value only replaces another. */
static void attribute_set(struct admin_call *c, const char *name, const char *value, admin_handler *then)
{
    struct store_account account;
    struct arena *a = admin_arena(c);
    Merlion__Command command;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    bool managed = admin_account_find(v, admin_arg_string(&c->request, "address"), &account) &&
                   attribute_value(v, owner_account(account.id), ATTRIBUTE_DIRECTORY_ID).n > 0;
    if (!managed || c->request.preview || (value[0] && attribute_value(v, owner_account(account.id), name).n == 0)) {
        then(c);
        return;
    }
    attributes_command_add(a, attributes_command(a, &command), owner_account(account.id), slice_str(name),
                           slice_str(value));
    admin_propose_first(c, &command, "address", then);
}

void admin_directory_lock_take(struct admin_call *c, admin_handler *then)
{
    const bool only_sending = admin_arg_bool(&c->request, "only_sending"); /* it begins when the sync lifts its lock */
    attribute_set(c, ATTRIBUTE_DIRECTORY_LOCK, only_sending ? DIRECTORY_LOCK_NO_SENDING : "", then);
}

void admin_directory_lockout_clear(struct admin_call *c, admin_handler *then)
{
    attribute_set(c, LOCKOUT_ATTRIBUTE, "", then);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(directory_sync, 830, directory_sync,
    .name = "directory sync",
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(directory_sync),
    .summary = "Sync a domain's users, aliases and groups from its directory now",
    .about = "The leader syncs each directory at its configured interval. This command runs a sync at once, from any "
             "node, and lists the changes and the entries that were skipped. It continues if the leader changes.\n\n"
             "Users who are disabled or no longer in the directory are locked, never removed. If the directory's answer "
             "lacks suspiciously many entries, additions and disabled entries are applied, removals are held, and the command fails with the "
             "number to give to `--allow-removals`.\n\n"
             "A local account that can log in is adopted by the entry that has its address. Use `--adopt` for a locked "
             "local account, a local alias, or the account of an entry that was deleted and created again.",
    .manual = "guide/directory.md",
    .examples = "mailctl directory sync example.org --preview\n"
                "mailctl directory sync example.org --allow-removals 120\n"
                "mailctl directory sync example.org --adopt ann@example.org\n",
    .args = {{"domain", ADMIN_STRING, REQUIRED, .help = "a domain that has a directory"},
             {"dry_run", ADMIN_BOOL, .help = "list the changes, including held removals, without making them"},
             {"allow_removals", ADMIN_COUNT, .help = "confirm up to this many removals of users, aliases and list members"},
             {"adopt", ADMIN_LIST, .variadic = true, .idn = true,
              .help = "hand these users or aliases to the entries that have their addresses; the domain stands for all"},
             AFTER},
    .head = {{"users", "USERS", ADMIN_NUMBER},
             {"groups", "GROUPS", ADMIN_NUMBER},
             {"changed", "CHANGES", ADMIN_NUMBER},
             {"skipped", "SKIPPED", ADMIN_NUMBER}},
    .rows = "changes",
    .columns = {{"action", "ACTION", ADMIN_TEXT}, {"object", "OBJECT", ADMIN_TEXT}, {"detail", "DETAIL", ADMIN_TEXT}},
    .route = {"POST", "/directories/{domain}/sync",
              "{changes:[{action, object, detail}], after?, domain?, dry_run?:bool, users?:int, groups?:int, "
              "ignored?:int, changed?:int, skipped?:int, held_removals?:int}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(directory_status, 840, directory_status,
    .name = "directory status",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show when each directory was last synced, and what failed",
    .about = "The state is one of:\n\n"
             "  ok       the last sync was complete\n"
             "  pending  this leader has not finished a sync yet\n"
             "  failed   the last sync failed\n"
             "  stale    no sync has succeeded for four intervals\n"
             "  held     removals wait for confirmation\n\n"
             "With a domain, the output also lists the entries that were skipped, and the users whose locks are held.",
    .manual = "guide/directory.md",
    .examples = "mailctl directory status\nmailctl directory status example.org\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .help = "only this domain"}, AFTER},
    .rows = "directories",
    .columns = {{"domain", "DOMAIN", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"age_ms", "SINCE LAST SYNC", ADMIN_DURATION},
                {"users", "USERS", ADMIN_NUMBER},
                {"groups", "GROUPS", ADMIN_NUMBER},
                {"skipped", "SKIPPED", ADMIN_NUMBER}},
    .route = {"GET", "/directories",
              "{directories:[{domain, state, age_ms:int|null, users:int, groups:int, skipped:int, held_removals:int, "
              "error}], after?}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"})
