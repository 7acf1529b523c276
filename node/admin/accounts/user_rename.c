/* mailctl user rename. Main loop.
 *
 * The store has no index from an address to what refers to it, so the operation searches first and names the aliases and
 * catch-alls in the command. Forwards follow with a command each. A second search reports what is left. */
#include "node/admin/common/attributes.h"
#include "node/admin/common/mentions.h"
#include "node/admin/common/referrers.h"
#include "node/admin/common/rename.h"
#include "node/admin/directory/directory_sync.h"
#include "node/admin/logins/session.h"
#include "node/admin/roles/roles.h"
#include "node/auth/session_credential.h"
#include "node/directory/address_tenure.h"
#include "node/directory/old_login.h"
#include "node/runtime/proposal.h"
#include "store/address.h"
#include "store/domains.h"

_Static_assert((int)REFERRERS_MAX <= (int)RENAME_REFERRERS_MAX, "all that are found fit into the command");

/* The result of the first search is kept with the arguments, which are freed however the call ends. */
#define REFERRERS "referrers"
/* The same for the members of struct old_login. */
#define LOGIN_UNTIL "login_until_ms"
#define LOGIN_SINCE "login_since_s"

static const char *member(const json_t *referrer, const char *key)
{
    return json_string_value(json_object_get(referrer, key));
}

static bool is_kind(const json_t *referrer, const char *kind)
{
    return strcmp(member(referrer, "kind"), kind) == 0;
}

/* ---- the report ---- */

static json_t *remaining_find(const struct admin_call *c)
{
    json_t *found = referrers_find(c->host->services->store, &c->principal, rename_argument(c, "old"));
    mentions_find(c->host->services->store, rename_argument(c, "old"), found);
    referrers_confine(c->host->services->store, &c->principal, found);
    return found;
}

static bool member_count(void *arg, const struct store_sharing *s)
{
    (void)s;
    ++*(unsigned *)arg;
    return true;
}

static void members_note(struct admin_call *c)
{
    struct store_view *v;
    unsigned n = 0;
    if (!admin_is_member(c->host) || store_view_open(c->host->services->store, &v))
        return;
    uint64_t account = (uint64_t)json_integer_value(json_object_get(c->answer, "id"));
    store_member_rights_each(v, account, 0, member_count, &n);
    store_view_close(&v);
    if (n > 0)
        admin_note(c->answer, json_sprintf("Members of the shared mailboxes now find them under Shared/%s.",
                                           rename_argument(c, "new")));
}

static void report(struct admin_call *c, json_t *remaining)
{
    const char *old = rename_argument(c, "old");
    bool alias = !admin_arg_bool(&c->request, "no_alias");
    json_object_update_new(c->answer, json_pack("{s:s, s:b}", "new", rename_argument(c, "new"), "alias", alias));
    admin_note(c->answer,
               json_sprintf("The login name is now %s. %s is %s%s.", rename_argument(c, "new"), old,
                            alias ? "an alias" : "no longer an address",
                            json_object_get(c->answer, LOGIN_UNTIL) ? ", and logs in for the chosen time" : ""));
    members_note(c);
    rename_remaining(c, remaining, old);
    admin_confirm_on_all(c);
}

/* ---- forwards ---- */

struct forwards {
    struct proposal proposal;
    struct admin_call *call;
    size_t next; /* among the referrers */
};

static void forward_next(struct forwards *f);

/* One that fails is found by the second search. */
static void forward_done(struct proposal *p, int status, const Merlion__Result *result)
{
    struct forwards *f = container_of(p, struct forwards, proposal);
    (void)status;
    (void)result;
    if (p->propose.status)
        f->next = SIZE_MAX;
    forward_next(f);
}

static void forward_propose(struct forwards *f, uint64_t account)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__ForwardRetarget op = MERLION__FORWARD_RETARGET__INIT;
    op.account = account;
    op.from = rename_argument(f->call, "old");
    op.to = rename_argument(f->call, "new");
    command.op_case = MERLION__COMMAND__OP_FORWARD_RETARGET;
    command.forward_retarget = &op;
    const struct admin_host *host = f->call->host;
    proposal_send(&f->proposal, host->services->replication, &host->loop->queue, &command, 0, forward_done);
}

static void forward_next(struct forwards *f)
{
    const json_t *referrers = json_object_get(f->call->request.args, REFERRERS);
    while (f->next < json_array_size(referrers) && admin_is_member(f->call->host)) {
        const json_t *referrer = json_array_get(referrers, f->next++);
        if (is_kind(referrer, "forward")) {
            forward_propose(f, (uint64_t)json_integer_value(json_object_get(referrer, "id")));
            return;
        }
    }
    rename_scan(f->call, remaining_find, report);
    mem_free(f);
}

static void forwards_begin(struct admin_call *c)
{
    struct forwards *f = mem_zalloc(sizeof *f);
    f->call = c;
    forward_next(f);
}

/* ---- logins with the old address ---- */

static int64_t kept_number(const struct admin_call *c, const char *key)
{
    return json_integer_value(json_object_get(c->request.args, key));
}

/* False: the call has failed. */
static bool keep_login_check(struct admin_call *c)
{
    int64_t until_ms = 0;
    if (!admin_arg_given(&c->request, "keep_login"))
        return true;
    if (!admin_format_available(c, STORE_FORMAT_OLD_LOGIN) ||
        !admin_end_from_call(c, "keep_login", replication_clock_ms(c->host->services->replication), &until_ms))
        return false;
    if (until_ms == 0 || admin_arg_bool(&c->request, "no_alias")) {
        admin_fail(c, ERR_INVALID, "see: mailctl user rename --help",
                   "the old address can log in only for a limited time, and only if it stays as an alias");
        return false;
    }
    json_object_set_new(c->request.args, LOGIN_UNTIL, json_integer(until_ms));
    return true;
}

struct login_keeping {
    struct proposal proposal;
    struct admin_call *call;
};

static void login_kept(struct proposal *p, int status, const Merlion__Result *result)
{
    struct login_keeping *k = container_of(p, struct login_keeping, proposal);
    struct admin_call *c = k->call;
    (void)result;
    mem_free(k);
    if (status) {
        json_decref(c->answer);
        admin_fail(c, status, "run: mailctl user old-login OLD --until TIME",
                   "the user was renamed, but the old address may not be able to log in: %s", err_text(status));
        return;
    }
    json_object_set(c->answer, LOGIN_UNTIL, json_object_get(c->request.args, LOGIN_UNTIL));
    forwards_begin(c);
}

/* The permission belongs to the alias, which exists only now. */
static void renamed(struct admin_call *c)
{
    struct arena a = {0};
    Merlion__Command command;
    const struct old_login login = {.account = (uint64_t)json_integer_value(json_object_get(c->answer, "id")),
                                    .until_ms = kept_number(c, LOGIN_UNTIL),
                                    .since_s = kept_number(c, LOGIN_SINCE)};
    if (login.until_ms == 0 || !admin_is_member(c->host)) {
        forwards_begin(c);
        return;
    }
    struct login_keeping *k = mem_zalloc(sizeof *k);
    k->call = c;
    old_login_change(&a, attributes_command(&a, &command), slice_str(rename_argument(c, "old")), &login);
    proposal_send(&k->proposal, c->host->services->replication, &c->host->loop->queue, &command, 0, login_kept);
    arena_close(&a);
}

/* ---- the command ---- */

static char **names_of(struct arena *a, const json_t *referrers, const char *kind, size_t *n_r)
{
    char **names = arena_alloc(a, (json_array_size(referrers) + 1) * sizeof *names);
    for (size_t i = 0; i < json_array_size(referrers); i++)
        if (is_kind(json_array_get(referrers, i), kind))
            names[(*n_r)++] = (char *)member(json_array_get(referrers, i), "name");
    return names;
}

static void rename_propose(struct admin_call *c)
{
    const json_t *referrers = json_object_get(c->request.args, REFERRERS);
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserRename op = MERLION__USER_RENAME__INIT;
    struct arena a = {0};
    op.from = rename_argument(c, "old");
    op.to = rename_argument(c, "new");
    op.no_alias = admin_arg_bool(&c->request, "no_alias");
    op.aliases = names_of(&a, referrers, "alias", &op.n_aliases);
    op.catch_alls = names_of(&a, referrers, "catch-all", &op.n_catch_alls);
    command.op_case = MERLION__COMMAND__OP_USER_RENAME;
    command.user_rename = &op;
    c->finish = renamed;
    admin_propose(c, &command, "old", "see: mailctl user list, mailctl alias list, mailctl domain list");
    arena_close(&a);
}

/* False: the store will refuse the rename, and say why. */
static bool is_destination(struct store_view *v, struct slice to)
{
    struct store_account other;
    struct slice targets;
    if (!store_domain_is_ours(v, address_domain(to)) || store_domain_is_alias(v, address_domain(to)) ||
        store_account_find(v, to, &other) == 0)
        return false;
    /* The store also accepts other spellings of the user as an alias's only target. */
    return store_alias_find(v, to, &targets) != 0 || slice_find(targets, 0) == targets.n;
}

/* UserRename carries no attributes, so a command before it changes them. */
static void rename_prepare(struct admin_call *c, json_t *referrers)
{
    Merlion__Command command;
    struct store_account account;
    struct arena a = {0};
    struct slice to = slice_str(rename_argument(c, "new"));
    if (!referrers) {
        admin_fail(c, ERR_UNAVAILABLE, "use another node", "this node is stopping");
        return;
    }
    json_object_set_new(c->request.args, REFERRERS, referrers);
    struct store_view *v = admin_view_open(c);
    if (!v)
        return;
    bool valid = store_account_find(v, slice_str(rename_argument(c, "old")), &account) == 0 && is_destination(v, to);
    bool leaves = valid && !slice_eq(address_domain(account.address), address_domain(to));
    bool escapes = leaves && account_uses_directory(v, &account, NULL);
    if (valid)
        json_object_set_new(c->request.args, LOGIN_SINCE, json_integer(address_tenure_start(v, &account)));
    store_view_close(&v);
    if (escapes) {
        admin_fail(c, ERR_CONFLICT,
                   "add a user in the other domain and share the mail (mailctl share add), or first run mailctl "
                   "directory remove",
                   "%s is managed by its domain's directory, and cannot move to another domain",
                   rename_argument(c, "old"));
    } else if (valid) {
        Merlion__AttributesSet *set = attributes_command(&a, &command);
        address_tenure_restart(&a, set, account.id, replication_trusted_ms(c->host->services->replication));
        if (leaves)
            admin_directory_user_detach(&a, set, account.id);
        admin_propose_first(c, &command, "old", rename_propose);
    } else {
        rename_propose(c);
    }
    arena_close(&a);
}

static json_t *referrers_of_old(const struct admin_call *c)
{
    return referrers_find_with_lists(c->host->services->store, rename_argument(c, "old"));
}

static void rename_now(struct admin_call *c)
{
    if (rename_allowed(c, "new") && keep_login_check(c))
        rename_scan(c, referrers_of_old, rename_prepare);
}

static void user_rename(struct admin_call *c)
{
    rename_begin(c, rename_now);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_rename, 360, user_rename,
    .name = "user rename",
    .preview = PREVIEW(rename),
    .summary = "Change a user's address",
    .about = "Takes effect at once, also into another local domain. Mail, UIDs, password, shares, rules and a legal hold "
             "stay. The user's sessions are closed, and the login name is the new address. With --keep-login, "
             "the old one logs in too, so that devices keep working; see `mailctl user old-login`.\n\n"
             "The old address becomes an alias of the new one. The new address must be free, or an alias with this "
             "user as its only target.\n\n"
             "Aliases, catch-alls, forwards and settings that point to the old address follow. The output names what "
             "still refers to it, such as Sieve scripts.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user rename ann@example.org ann.lee@example.org --keep-login 30d\n"
                "mailctl user rename bob@example.org bob@example.com --no-alias\n",
    .args = {{"old", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's address"},
             {"new", ADMIN_STRING, REQUIRED, .idn = true, .help = "the new address, in a local domain"},
             {"no_alias", ADMIN_BOOL, .help = "do not keep the old address as an alias"},
             {"keep_login", ADMIN_STRING, .time = true, .last_day = true,
              .help = "let the old address log in for a duration (30d), through a day (2027-01-31), or until a time (UTC)"}},
    .done = "Renamed %s.\n",
    .route = {"POST", "/users/{old}/rename", "{old, new, id:int, alias:bool, login_until_ms?:int, " REMAINING_FIELDS ", " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("old", ADDRESS), ARG("new", ADDRESS)),
               .free = "no_alias keep_login"})
