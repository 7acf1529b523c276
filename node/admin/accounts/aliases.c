/* mailctl alias. Main loop. */
#include "base/json.h"
#include "base/split.h"
#include "node/admin/common/commands.h"
#include "node/identity/access/access_walk.h"
#include "node/admin/accounts/sender_policy.h"
#include "node/admin/accounts/user_references.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/mentions.h"
#include "node/identity/references/referrers.h"
#include "node/admin/common/text_check.h"
#include "node/admin/steps.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/directory/dormant_notes.h"
#include "node/identity/directory/old_login.h"
#include "protocol/admin/display_name.h"
#include "protocol/mime/idn.h"
#include "store/dead_targets.h"
#include "store/domain_place.h"
#include "store/dormant.h"
#include "store/everyone.h"
#include "store/sieve.h"

enum { TARGETS_MAX = 1001 }; /* more than an alias may have: the state refuses them */

/* False: the call has failed, as nobody is there to get the mail, or it would go round. */
static bool target_check(struct admin_call *c, struct store_view *v, const char *target)
{
    struct slice address = slice_str(target);
    if (strpbrk(target, ", ") || !strchr(target, '@'))
        return admin_refuse(c, ERR_INVALID, "separate targets with spaces", "%s is not a mail address", target);
    struct slice alias = arg_lower(c, "address");
    struct slice present;
    if (store_alias_find(v, alias, &present) == 0 && admin_targets_have(present, address))
        return true; /* it may have lost its recipient, which is no reason to refuse the others */
    const struct slice domain = slice_from(alias, slice_find(alias, '@') + 1);
    if (target_is_wildcard(address) && !slice_ieq(slice_from(address, 2), domain))
        return admin_refuse(c, ERR_INVALID, "for another domain, add a list of that domain as a target",
                            "only *@%.*s can stand for everyone in this alias", (int)domain.n, (const char *)domain.p);
    if (target_is_wildcard(address) || !access_reaches(v, &c->principal, address))
        return true;
    if (admin_address_is_unknown(v, target))
        return admin_refuse(c, ERR_NOTFOUND, "add it first, or see: mailctl user list, mailctl alias list",
                            "no such user or alias: %s", target);
    if (store_alias_loops(v, slice_str(arg(c, "address")), address))
        return admin_refuse(c, ERR_DENIED, "see: mailctl alias list", "alias loop: %s expands to %s", target,
                            arg(c, "address"));
    return true;
}

static void open_to_all_warn(struct store_view *v, struct slice alias, struct slice targets, json_t *data)
{
    if (!slice_eq(store_list_senders(v, alias), SLICE_LITERAL("anyone")))
        return;
    while (targets.n > 0) {
        struct slice target = split_next(&targets, 0);
        if (store_target_is_everyone(v, alias, target))
            admin_note(data, json_string("Warning: anyone on the Internet may send to this list of all users."));
    }
}

/* `user leave` takes nobody off an alias that has no other target, so the leaver is still there when a successor is added. */
static void leavers_warn(struct store_view *v, const struct principal *p, struct slice targets, json_t *data)
{
    bool is_sole = slice_find(targets, 0) + 1 >= targets.n;
    while (targets.n > 0) {
        struct store_account a;
        struct store_sieve sieve;
        struct slice target = split_next(&targets, 0);
        if ((store_account_find(v, target, &a) != 0 && !alias_user_find(v, target, &a)) ||
            account_kind_get(v, a.id) != KIND_LEAVER || !access_reaches(v, p, target) ||
            !access_reaches(v, p, a.address))
            continue;
        (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = a.id}, &sieve);
        admin_note(data, json_sprintf("Warning: %.*s is a leaver, and %s until you remove that target.", (int)target.n,
                                      (const char *)target.p,
                                      sieve.forward && is_sole ? "this alias's mail follows their forward"
                                                               : "gets this alias's mail"));
    }
}

/* What it is now: others may add and remove targets at the same time. */
static void alias_changed(struct admin_call *c, json_t *data)
{
    struct slice targets;
    struct slice lower = arg_lower(c, "address");
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    if (store_alias_find(v, lower, &targets) == 0) {
        json_object_set_new(data, "targets", admin_texts(targets));
        admin_list_options_show(v, lower, data);
        admin_list_options_warn(c, v, lower, data);
        open_to_all_warn(v, lower, targets, data);
        leavers_warn(v, &c->principal, targets, data);
    }
}

/* An admin_call.finish for an alias that has one of its former targets again. */
ADMIN_COROUTINE(references_return)
{
    json_t *answer = admin_own(c, c->answer);
    c->answer = NULL;
    if (!user_references_return_wait(c))
        admin_note(answer, json_string("The references that were removed with this alias are still being restored."));
    else if (!access_is_confined(&c->principal))
        admin_note(answer, json_string("The references that were removed with this alias are restored, except in "
                                       "places whose value has been replaced since."));
    admin_ok(c, json_incref(answer));
}

static void references_stay(struct admin_call *c)
{
    referrers_dormant_report(c->host->services->store, &c->principal, arg(c, "address"), c->answer);
    admin_ok(c, c->answer);
}

/* Adding a rebuilt alias to its lists again must not fail because it has already returned to them. */
static bool has_returned_targets(struct admin_call *c, const char **targets, size_t n)
{
    struct slice present, stamp;
    struct slice lower = arg_lower(c, "address");
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return false;
    bool has_all =
        store_alias_find(v, lower, &present) == 0 &&
        store_attribute_get(v, owner_alias(lower), SLICE_LITERAL(DORMANT_STAMP_ATTRIBUTE "alias"), &stamp) == 0;
    for (size_t i = 0; has_all && i < n; i++)
        has_all = admin_targets_have(present, slice_str(targets[i]));
    return has_all;
}

static void alias_propose(struct admin_call *c, const char **targets, size_t n)
{
    COMMAND(AliasAdd, alias_add, ALIAS_ADD);
    c->after = alias_changed;
    op.keep = strcmp(c->request.verb->name, "alias add") == 0;
    op.address = arg(c, "address");
    op.n_targets = n;
    op.targets = (char **)targets;
    struct arena *arena = admin_arena(c);
    bool valid = admin_list_options_take(c, arena, &op);
    bool has_targets = valid && n > 0 && op.keep && has_returned_targets(c, targets, n);
    if (has_targets && op.n_attributes == 0) {
        json_t *data = json_object();
        alias_changed(c, data);
        admin_ok(c, data);
    } else if (valid && (n == 0 || has_targets)) {
        admin_list_options_propose(c, arena, &op);
    } else if (valid) {
        admin_propose(c, &command, "address", "see: mailctl domain list, mailctl user list, mailctl alias list");
    }
}

static void alias_add_now(struct admin_call *c)
{
    const char *targets[TARGETS_MAX];
    size_t n = admin_arg_list(&c->request, "targets", targets, TARGETS_MAX);
    if (!text_check_argument(c, "address") || !text_check_argument(c, "targets"))
        return;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    for (size_t i = 0; i < n; i++)
        if (!target_check(c, v, targets[i]))
            return;
    const struct slice alias = arg_lower(c, "address");
    struct slice present = {0};
    if (dormant_returns_with(v, alias, targets, n))
        c->finish = references_return;
    else if (store_alias_find(v, alias, &present) != 0 || present.n == 0)
        c->finish = references_stay;
    alias_propose(c, targets, n);
}

static void alias_add_begin(struct admin_call *c)
{
    if (strncmp(arg(c, "address"), "*@", 2) == 0) {
        admin_fail(c, ERR_INVALID, "see: mailctl domain add --help",
                   "an alias is a single address; use --catch-all for all unknown addresses of a domain");
        return;
    }
    admin_synced(c, alias_add_now);
}

static json_t *references_scan(const struct admin_call *c)
{
    return mentions_find_with_referrers(c->host->services->store, &c->principal, arg(c, "address"));
}

static void sweep_report(struct admin_call *c, json_t *before)
{
    if (!user_references_sweep_wait(c, arg(c, "address"), before) || json_array_size(before) == 0)
        return;
    const json_t *after = admin_scan(c, references_scan);
    for (size_t i = json_array_size(before); i-- > 0;)
        if (!after || json_array_has(after, json_array_get(before, i)))
            json_array_remove(before, i);
    admin_referrers_note(admin_result(c), before, "no longer refers to this address");
    admin_referrers_note(admin_result(c), after, "still refers to this address");
    if (json_array_size(before) > 0)
        admin_note(admin_result(c), json_sprintf("The removed references return if the alias is added again within %d "
                                                 "days, with one of its former targets.",
                                                 DORMANT_DAYS));
}

ADMIN_COROUTINE(alias_delete)
{
    COMMAND(AliasRemove, alias_remove, ALIAS_REMOVE);
    op.address = arg(c, "address");
    op.keep_references = admin_arg_bool(&c->request, "keep_references");
    if (!admin_sync(c))
        return;
    bool sweeps = !op.keep_references;
    json_t *before = sweeps ? admin_scan(c, references_scan) : NULL;
    if (!admin_commit(c, &command, "address", "see: mailctl alias list"))
        return;
    json_t *result = admin_result(c);
    json_object_set_new(result, "notes", json_array());
    if (sweeps)
        sweep_report(c, before);
    else
        admin_orphans_find(c, result);
    json_array_insert_new(json_object_get(result, "notes"), 0, json_sprintf("Removed alias %s.", op.address));
    admin_done(c);
}

/* A target that is no user or alias is stored as it was typed. */
static const char *target_stored(struct slice stored, const char *given, struct arena *arena)
{
    const char *found = given;
    while (stored.n > 0) {
        struct slice target = split_next(&stored, 0);
        if (slice_ieq(target, slice_str(given)))
            return given;
        if (!idn_is_ascii(target) && idn_is_same(target, slice_str(given)))
            found = arena_str(arena, target);
    }
    return found;
}

static void targets_respell(struct admin_call *c, const char **targets, size_t n, struct arena *arena)
{
    struct slice stored;
    struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
    if (!v)
        return;
    if (store_alias_find(v, arg_lower(c, "address"), &stored) == 0)
        for (size_t i = 0; i < n; i++)
            if (!idn_is_ascii(slice_str(targets[i])))
                targets[i] = target_stored(stored, targets[i], arena);
}

static void alias_remove_begin(struct admin_call *c)
{
    const char *targets[TARGETS_MAX];
    COMMAND(AliasRemove, alias_remove, ALIAS_REMOVE);
    op.address = arg(c, "address");
    op.n_targets = admin_arg_list(&c->request, "targets", targets, TARGETS_MAX);
    op.targets = (char **)targets;
    if (op.n_targets == 0) {
        alias_delete(c);
        return;
    }
    c->after = alias_changed;
    targets_respell(c, targets, op.n_targets, admin_arena(c));
    admin_propose(c, &command, "address", "see: mailctl alias list");
}

/* A target outside the principal's domains is a remote address to it. */
static bool is_dead(struct store_view *v, const struct principal *p, struct slice alias, struct slice target)
{
    return store_target_is_dead(v, alias, target) && access_reaches(v, p, target);
}

static json_t *dead_targets(const struct rows *r, struct slice alias, struct slice targets)
{
    json_t *dead = json_array();
    while (targets.n > 0) {
        struct slice target = split_next(&targets, 0);
        if (is_dead(r->view, r->principal, alias, target))
            json_array_append_new(dead, admin_text(target));
    }
    return dead;
}

static bool alias_row(void *rows, struct slice address, struct slice targets)
{
    struct rows *r = rows;
    if (r->domain.n && !slice_ieq(slice_from(address, slice_find(address, '@') + 1), r->domain))
        return true;
    json_t *row = json_pack("{s:o, s:o, s:o}", "address", admin_text(address), "targets", admin_texts(targets), "dead",
                            dead_targets(r, address, targets));
    return admin_row_add(r, row, "address", address.n + 2 * targets.n + admin_list_options_show(r->view, address, row));
}

static void alias_fill(struct store_view *v, struct rows *rows)
{
    access_alias_each(v, rows->principal, rows->after, alias_row, rows);
}

static void alias_list(struct admin_call *c)
{
    admin_list_answer(c, "aliases", alias_fill);
}

static json_t *member_row(struct store_view *v, const struct principal *p, struct slice alias, struct slice target)
{
    struct store_account account;
    struct slice name = {0};
    struct slice targets;
    const char *kind = "local";
    if (store_target_is_everyone(v, alias, target)) {
        kind = "everyone";
    } else if (!access_reaches(v, p, target) ||
               store_domain_place(v, slice_from(target, slice_find(target, '@') + 1)) != DOMAIN_HERE) {
        kind = "remote";
    } else if (store_account_find(v, target, &account) == 0) {
        kind = "user";
        (void)store_attribute_get(v, owner_account(account.id), SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), &name);
    } else if (store_alias_find(v, target, &targets) == 0) {
        kind = "alias";
    } else if (store_target_is_dead(v, alias, target)) {
        kind = "dead";
    }
    return json_pack("{s:o, s:s, s:o}", "address", admin_text(target), "kind", kind, "name", admin_text(name));
}

static void alias_show(struct admin_call *c)
{
    char lower[ADMIN_ADDRESS_MAX];
    struct slice alias = admin_lower(arg(c, "address"), lower);
    struct slice targets;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    if (store_alias_find(v, alias, &targets) != 0) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl alias list", "no such alias: %s", lower);
        return;
    }
    json_t *members = json_array();
    while (targets.n > 0) {
        struct slice target = split_next(&targets, 0);
        json_array_append_new(members, member_row(v, &c->principal, alias, target));
    }
    json_t *data = json_pack("{s:o, s:o}", "address", admin_text(alias), "members", members);
    (void)admin_list_options_show(v, alias, data);
    admin_ok(c, data);
}

static void permission_change(struct admin_call *c)
{
    c->after = alias_changed;
    admin_list_options_edit(c, strcmp(c->request.verb->name, "alias permit") == 0, permission_change);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define ALIAS_COLUMNS \
    {{"address", "ALIAS", ADMIN_TEXT}, {"targets", "TARGETS", ADMIN_JOINED}, {"senders", "SENDERS", ADMIN_JOINED}, \
     {"send_as", "SEND AS", ADMIN_JOINED}}
#define LIST_OPTIONS \
    {"senders", ADMIN_LIST, .variadic = true, .idn = true, \
     .help = "who may send to it: `anyone` (the default), `none`, or any of `members`, `domain` and addresses"}, \
    {"send_as", ADMIN_LIST, .variadic = true, .idn = true, \
     .help = "who may send as it: `none`, or any of `members` and addresses (default: none if it was given " \
             "--senders, otherwise members)"}
#define ALIAS_RESULT "{address, targets:[string], senders:[string], send_as:[string]}"

/* The handlers treat a target in another domain as a remote address. The result has all targets that the alias has
 * now. */
ADMIN_OPERATION(alias_add, 850, alias_add_begin,
    .name = "alias add",
    .summary = "Create an alias (forwarding address), or add targets",
    .about = "Targets can be aliases themselves. A target is rejected if it has no recipient, or if it would create a "
             "loop.\n\n"
             "The target `*@DOMAIN` stands for all present and future users of the alias's own domain, without shared "
             "mailboxes and leavers. Restrict such a list with `--senders`.\n\n"
             "An alias can have up to 1000 targets, and up to 100,000 recipients through nested aliases.",
    .examples = "mailctl alias add info@example.org ann@example.org bob@example.org\n"
                "mailctl alias add info@example.org eve@example.org\n"
                "mailctl alias add all@example.org '*@example.org' --senders domain\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the alias"},
             {"targets", ADMIN_LIST, REQUIRED, .idn = true,
              .help = "addresses that receive the alias's mail"}, LIST_OPTIONS},
    .manual = "guide/aliases.md",
    .columns = ALIAS_COLUMNS,
    .destroys = NOTHING,
    .route = {"POST", "/aliases", ALIAS_RESULT},
    .access = {.roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "targets senders send_as"})

ADMIN_OPERATION(alias_set, 860, alias_add_begin,
    .name = "alias set",
    .summary = "Replace the targets of an alias, or restrict its senders",
    .about = "Like `mailctl alias add`, but replaces the existing targets. Whatever is omitted stays as it is.\n\n"
             "`--senders` and `--send-as` take all words up to the next option, so give the targets first. Senders "
             "must be authenticated: local users by their login, others by SPF or DKIM for their From address.",
    .examples = "mailctl alias set info@example.org eve@example.org\n"
                "mailctl alias set all@example.org --senders members --send-as ann@example.org\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the alias"},
             {"targets", ADMIN_LIST, .positional = true, .idn = true,
              .help = "addresses that receive the alias's mail"},
             LIST_OPTIONS},
    .manual = "guide/aliases.md",
    .columns = ALIAS_COLUMNS,
    .destroys = NOTHING,
    .route = {"PATCH", "/aliases/{address}", ALIAS_RESULT},
    .access = {.roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "targets senders send_as"})

ADMIN_OPERATION(alias_list, 870, alias_list,
    .name = "alias list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the aliases",
    .about = "NO RECIPIENT names the local targets that are neither a user nor an alias (JSON: `dead`).",
    .examples = "mailctl alias list\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .idn = true, .help = "only aliases in this domain"}, AFTER},
    .rows = "aliases",
    .columns = {{"address", "ALIAS", ADMIN_TEXT}, {"targets", "TARGETS", ADMIN_JOINED}, {"senders", "SENDERS", ADMIN_JOINED},
                {"send_as", "SEND AS", ADMIN_JOINED}, {"dead", "NO RECIPIENT", ADMIN_JOINED}},
    .route = {"GET", "/aliases",
              "{aliases:[{address, targets:[string], senders:[string], send_as:[string], dead:[string]}], after?}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"})

ADMIN_OPERATION(alias_show, 872, alias_show,
    .name = "alias show",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show an alias and its members",
    .about = "A member's kind is `user`, `alias`, `everyone`, `remote`, `local` (such as an address with a +detail), or "
             "`dead` if it has no recipient.",
    .manual = "guide/aliases.md",
    .examples = "mailctl alias show info@example.org\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the alias"}},
    .head = {{"address", "ALIAS", ADMIN_TEXT}, {"senders", "SENDERS", ADMIN_JOINED}, {"send_as", "SEND AS", ADMIN_JOINED}},
    .rows = "members",
    .columns = {{"address", "MEMBER", ADMIN_TEXT}, {"kind", "KIND", ADMIN_TEXT}, {"name", "NAME", ADMIN_TEXT}},
    .route = {"GET", "/aliases/{address}",
              "{address, members:[{address, kind, name}], senders:[string], send_as:[string]}"},
    .access = {.roles = STAFF, BY_ADDRESS})

#define PERMISSION_ARGS \
    {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the alias"}, \
     {"senders", ADMIN_LIST, .variadic = true, .idn = true, .help = "senders to it: `members`, `domain` or addresses"}, \
     {"send_as", ADMIN_LIST, .variadic = true, .idn = true, .help = "senders in its name: `members` or addresses"}}

ADMIN_OPERATION(alias_permit, 874, permission_change,
    .name = "alias permit",
    .barrier = BARRIER_REQUIRED,
    .summary = "Let more people send to a list, or as it",
    .about = "Keeps the other entries, also those that someone else adds at the same time. To restrict an alias to which "
             "anyone may send, use `mailctl alias set --senders`.",
    .manual = "guide/aliases.md",
    .examples = "mailctl alias permit all@example.org --senders printer@example.org\n"
                "mailctl alias permit info@example.org --send-as bob@example.org\n",
    .args = PERMISSION_ARGS,
    .columns = ALIAS_COLUMNS,
    .destroys = NOTHING,
    .route = {"POST", "/aliases/{address}/permissions", ALIAS_RESULT},
    .access = {.roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "senders send_as"})

ADMIN_OPERATION(alias_revoke, 876, permission_change,
    .name = "alias revoke",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .summary = "Take back the permission to send to a list, or as it",
    .about = "Keeps the other entries. Without the last one, the option is `none`.",
    .manual = "guide/aliases.md",
    .examples = "mailctl alias revoke all@example.org --senders printer@example.org\n",
    .args = PERMISSION_ARGS,
    .columns = ALIAS_COLUMNS,
    .destroys = NOTHING,
    .route = {"DELETE", "/aliases/{address}/permissions", ALIAS_RESULT},
    .access = {.roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "senders send_as"})

ADMIN_OPERATION(alias_remove, 880, alias_remove_begin,
    .name = "alias remove",
    .summary = "Remove an alias, or some of its targets",
    .about = "With targets, removes only those from the alias. Without targets, removes the alias itself.\n\n"
             "A removed alias is also taken out of lists, their permissions, forwards, catch-alls, allow lists and settings, so "
             "that the next owner of the address inherits nothing. These references return if the alias is added again "
             "within 90 days, with one of its former targets. To let a user or a shared mailbox take its place there, "
             "give --keep-references.",
    .examples = "mailctl alias remove info@example.org bob@example.org\nmailctl alias remove info@example.org\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the alias"},
             {"targets", ADMIN_LIST, .positional = true, .idn = true, .help = "targets to remove from the alias"},
             {"keep_references", ADMIN_BOOL, .help = "leave what refers to the alias to the next owner of the address"}},
    .columns = ALIAS_COLUMNS,
    .destroys = NOTHING,
    .confirm = "Remove alias %s?",
    .unasked = "targets",
    .preview = PREVIEW(alias_removal),
    .route = {"DELETE", "/aliases/{address}", "{address, targets?:[string], senders?:[string], send_as?:[string]}"},
    .access = {.roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "targets keep_references"})
