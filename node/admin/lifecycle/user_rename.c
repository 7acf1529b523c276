/* mailctl user rename. Main loop.
 *
 * The store has no index from an address to what refers to it, so the operation searches first and names the aliases and
 * catch-alls in the command. Forwards follow with a command each. A second search reports what is left. */
#include "base/json.h"
#include "base/json_string.h"
#include "node/admin/accounts/user_references.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/mentions.h"
#include "node/identity/references/referrers.h"
#include "node/admin/common/rename.h"
#include "node/admin/common/text_check.h"
#include "node/admin/directory/directory_sync.h"
#include "node/admin/logins/networks.h"
#include "node/admin/logins/session.h"
#include "node/admin/roles/roles.h"
#include "node/admin/steps.h"
#include "node/identity/auth/session_credential.h"
#include "node/core/cluster/setting.h"
#include "node/identity/directory/address_tenure.h"
#include "node/identity/directory/old_login.h"
#include "protocol/admin/result.h"
#include "store/address.h"
#include "store/address_places.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/subaddress.h"

enum { CONFLICTS_MAX = 5 };

_Static_assert((int)REFERRERS_MAX <= (int)RENAME_REFERRERS_MAX, "all that are found fit into the command");

/* ---- the report ---- */

static json_t *remaining_find(const struct admin_call *c)
{
    return mentions_find_with_referrers(c->host->services->store, &c->principal, arg(c, "old"));
}

static bool member_count(void *arg, const struct store_sharing *)
{
    ++*(unsigned *)arg;
    return true;
}

static void members_note(struct admin_call *c)
{
    unsigned n = 0;
    struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
    if (!v)
        return;
    uint64_t account = json_get_u64(c->answer, "id");
    store_member_rights_each(v, account, 0, member_count, &n);
    if (n > 0)
        admin_note(c->answer,
                   json_sprintf("Members of the shared mailboxes now find them under Shared/%s.", arg(c, "new")));
}

static void ended_note(struct admin_call *c, const json_t *before, const json_t *remaining)
{
    json_auto_t *ended = json_array();
    for (size_t i = 0; remaining && i < json_array_size(before); i++)
        if (!json_array_has(remaining, json_array_get(before, i)))
            json_array_append(ended, json_array_get(before, i));
    for (size_t i = 0; i < json_array_size(ended); i++)
        if (json_member_is(json_array_get(ended, i), "kind", "forward"))
            admin_incomplete(c->answer, json_sprintf("The forward of %s did not follow: set it again.",
                                                     json_get_text(json_array_get(ended, i), "name")));
    admin_referrers_note(c->answer, ended, "did not follow, and no longer refers to the user");
}

/* unfollowed: what referred to the old address before it was freed, or NULL. */
static void report(struct admin_call *c, const json_t *unfollowed)
{
    json_t *remaining = json_incref(admin_scan(c, remaining_find));
    c->answer = json_incref(admin_result(c));
    const char *old = arg(c, "old");
    bool alias = !admin_arg_bool(&c->request, "no_alias");
    json_object_update_new(c->answer, json_pack("{s:s, s:b}", "new", arg(c, "new"), "alias", alias));
    admin_note(c->answer,
               json_sprintf("The login name is now %s. %s is %s%s.", arg(c, "new"), old,
                            alias ? "an alias" : "no longer an address",
                            json_object_get(c->answer, "login_until_ms") ? ", and logs in for the chosen time" : ""));
    members_note(c);
    if (admin_is_member(c->host))
        referrers_dormant_report(c->host->services->store, &c->principal, arg(c, "new"), c->answer);
    ended_note(c, unfollowed, remaining);
    rename_remaining(c, remaining, old);
    admin_confirm_on_all(c);
}

/* ---- what follows the rename ---- */

/* One that fails is found by the second search. Returns the error that has ended the attempts, or 0. */
static int forwards_retarget(struct admin_call *c, const json_t *referrers)
{
    struct admin_outcome outcome;
    COMMAND(ForwardRetarget, forward_retarget, FORWARD_RETARGET);
    op.from = arg(c, "old");
    op.to = arg(c, "new");
    JSON_EACH(referrer, referrers) {
        op.account = json_get_u64(referrer, "id");
        int rc = json_member_is(referrer, "kind", "forward") ? admin_try(c, &command, &outcome) : 0;
        if (rc && !outcome.refused)
            return rc;
    }
    return 0;
}

/* Appends a word of a list of relay senders, with the new address in place of the old one. */
static void sender_retarget(struct admin_call *c, struct store_view *v, struct slice word, struct buf *out)
{
    char lower[ADMIN_ADDRESS_MAX];
    struct slice to = slice_str(arg(c, "new"));
    struct slice address =
        store_address_primary(v, admin_arena(c), admin_lower(arena_str(admin_arena(c), word), lower));
    struct slice old = slice_str(arg(c, "old"));
    size_t at = slice_find(address, '@');
    if (address.n > old.n && slice_eq(address_domain(address), address_domain(old)) &&
        store_address_extends(v, address, old)) {
        buf_append_slice(out, slice_first(to, slice_find(to, '@')));
        buf_append_slice(out, slice_from(slice_first(word, at), slice_find(old, '@')));
        buf_append_slice(out, slice_from(to, slice_find(to, '@')));
    } else {
        buf_append_slice(out, slice_eq(address, old) ? to : word);
    }
}

static void senders_retarget(struct admin_call *c, struct store_view *v, struct slice text, struct buf *out)
{
    const struct slice option = SLICE_LITERAL("senders=");
    while (text.n > 0) {
        size_t n = 0;
        while (n < text.n && text.p[n] > ' ' && text.p[n] != ',')
            n++;
        bool is_sender = n > 0 && !slice_istarts(text, option);
        n = is_sender ? n : n > 0 ? option.n : 1;
        if (is_sender)
            sender_retarget(c, v, slice_first(text, n), out);
        else
            buf_append_slice(out, slice_first(text, n));
        text = slice_from(text, n);
    }
}

/* The store leaves the old address in these settings, because clients can use it while it is an alias. */
static int relay_setting_retarget(struct admin_call *c, const char *name, struct admin_outcome *outcome)
{
    struct store_view *v;
    struct slice before = {0};
    AUTO_BUF after = {};
    struct setting_command set;
    int rc = admin_is_member(c->host) ? store_view_open(c->host->services->store, &v) : ERR_CANCELED;
    if (rc)
        return rc;
    if (store_setting_get(v, slice_str(name), &before) == 0)
        before = arena_copy(admin_arena(c), before);
    senders_retarget(c, v, before, &after);
    store_view_close(&v);
    setting_swap_command(&set, name, buf_slice(&after), before);
    rc = slice_eq(before, buf_slice(&after)) ? 0 : admin_try(c, &set.command, outcome);
    return rc;
}

static int relay_senders_retarget(struct admin_call *c)
{
    struct admin_outcome outcome;
    int rc = 0;
    for (const struct address_place *p = address_places; p->kind && rc == 0; p++) {
        if (p->syntax != SYNTAX_RELAY_SENDERS && p->syntax != SYNTAX_RELAY_NETWORKS)
            continue;
        rc = ERR_CONFLICT;
        for (int i = 0; rc == ERR_CONFLICT && i < CONFLICTS_MAX; i++)
            rc = relay_setting_retarget(c, p->name, &outcome);
    }
    return rc;
}

/* The removal of the alias ends the references that have not followed, so it must come last. Ends the call. */
static void old_address_free(struct admin_call *c, const json_t *referrers)
{
    struct admin_outcome outcome;
    COMMAND(AliasRemove, alias_remove, ALIAS_REMOVE);
    op.address = arg(c, "old");
    int rc = forwards_retarget(c, referrers);
    if (rc == 0)
        rc = relay_senders_retarget(c);
    const json_t *unfollowed = admin_scan(c, remaining_find);
    if (rc == 0)
        rc = admin_try(c, &command, &outcome);
    if (rc) {
        admin_fail(c, rc, "see mailctl user references NEW, then run: mailctl alias remove OLD",
                   "the user was renamed, but the old address may still be an alias: %s", err_text(rc));
        return;
    }
    (void)user_references_sweep_wait(c, op.address, unfollowed);
    report(c, unfollowed);
}

/* False: the call has failed. */
static bool keep_login_check(struct admin_call *c, int64_t *until_ms_r)
{
    if (!admin_arg_given(&c->request, "keep_login"))
        return true;
    if (!admin_end_from_call(c, "keep_login", admin_now_ms(c), until_ms_r))
        return false;
    if (*until_ms_r == 0 || admin_arg_bool(&c->request, "no_alias"))
        return admin_refuse(c, ERR_INVALID, "see: mailctl user rename --help",
                            "the old address can log in only for a limited time, and only if it stays as an alias");
    return true;
}

/* The permission belongs to the alias, which exists only now. False: the call has failed. */
static bool login_keep(struct admin_call *c, struct old_login *login)
{
    Merlion__Command command;
    struct admin_outcome outcome;
    login->account = json_get_u64(admin_result(c), "id");
    json_object_set_new(admin_result(c), "login_until_ms", json_integer(login->until_ms));
    old_login_change(admin_arena(c), attributes_command(admin_arena(c), &command), slice_str(arg(c, "old")), login);
    int rc = admin_try(c, &command, &outcome);
    if (rc)
        admin_fail(c, rc, "run: mailctl user old-login OLD --until TIME",
                   "the user was renamed, but the old address may not be able to log in: %s", err_text(rc));
    return rc == 0;
}

/* ---- the command ---- */

static char **names_of(struct arena *a, const json_t *referrers, const char *kind, size_t *n_r)
{
    char **names = arena_alloc(a, (json_array_size(referrers) + 1) * sizeof *names);
    for (size_t i = 0; i < json_array_size(referrers); i++)
        if (json_member_is(json_array_get(referrers, i), "kind", kind))
            names[(*n_r)++] = (char *)json_get_string(json_array_get(referrers, i), "name");
    return names;
}

static bool rename_commit(struct admin_call *c, const json_t *referrers)
{
    COMMAND(UserRename, user_rename, USER_RENAME);
    op.from = arg(c, "old");
    op.to = arg(c, "new");
    op.aliases = names_of(admin_arena(c), referrers, "alias", &op.n_aliases);
    op.catch_alls = names_of(admin_arena(c), referrers, "catch-all", &op.n_catch_alls);
    return admin_commit(c, &command, "old", "see: mailctl user list, mailctl alias list, mailctl domain list");
}

/* False: the store will refuse the rename, and say why. */
static bool is_destination(struct store_view *v, struct slice to)
{
    struct store_account other;
    struct slice targets;
    if (store_domain_place(v, address_domain(to)) != DOMAIN_HERE || store_domain_is_alias(v, address_domain(to)) ||
        store_account_find(v, to, &other) == 0)
        return false;
    /* The store also accepts other spellings of the user as an alias's only target. */
    return store_alias_find(v, to, &targets) != 0 || slice_find(targets, 0) == targets.n;
}

/* UserRename carries no attributes, so a command before it changes them. */
static bool rename_prepare(struct admin_call *c, struct old_login *login)
{
    Merlion__Command command;
    struct store_account account;
    struct slice to = slice_str(arg(c, "new"));
    struct store_view *v = admin_view(c);
    if (!v || store_account_find(v, slice_str(arg(c, "old")), &account) != 0 || !is_destination(v, to))
        return v != NULL;
    bool leaves = !slice_eq(address_domain(account.address), address_domain(to));
    if (leaves && account_uses_directory(v, &account, NULL))
        return admin_refuse(
            c, ERR_CONFLICT,
            "add a user in the other domain and share the mail (mailctl share add), or first run mailctl "
            "directory remove",
            "%s is managed by its domain's directory, and cannot move to another domain", arg(c, "old"));
    if (leaves && !networks_move_check(c, v, &account, address_domain(to)))
        return false;
    login->since_s = address_tenure_start(v, &account);
    Merlion__AttributesSet *set = attributes_command(admin_arena(c), &command);
    address_tenure_restart(admin_arena(c), set, account.id, replication_trusted_ms(c->host->services->replication));
    if (leaves)
        admin_directory_user_detach(admin_arena(c), set, account.id);
    return c->request.preview || admin_commit_step(c, &command, NULL);
}

static json_t *referrers_of_old(const struct admin_call *c)
{
    return referrers_find_with_lists(c->host->services->store, arg(c, "old"));
}

ADMIN_COROUTINE(user_rename)
{
    struct old_login login = {0};
    rename_begin(c, admin_wake);
    if (!admin_wait(c) || !text_check_argument(c, "new") || !keep_login_check(c, &login.until_ms))
        return;
    const json_t *referrers = admin_scan(c, referrers_of_old);
    if (!rename_prepare(c, &login) || !rename_commit(c, referrers) || (login.until_ms && !login_keep(c, &login)))
        return;
    if (admin_arg_bool(&c->request, "no_alias")) {
        old_address_free(c, referrers);
        return;
    }
    (void)forwards_retarget(c, referrers);
    user_references_peers_wait(c);
    report(c, NULL);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_rename, 360, user_rename,
    .name = "user rename",
    .destroys = NOTHING,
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
              .help = "let the old address log in for a duration (30d), through a day (2027-01-31), or until a time"}},
    .done = "Renamed %s.\n",
    .route = {"POST", "/users/{old}/rename", "{old, new, id:int, alias:bool, login_until_ms?:int, " REMAINING_FIELDS ", " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("old", ADDRESS), ARG("new", ADDRESS)),
               .free = "no_alias keep_login"})
