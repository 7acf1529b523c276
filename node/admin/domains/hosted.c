/* mailctl domain limit, postmaster, suspend and resume. Main loop. */
#include "node/admin/domains/hosted.h"

#include "node/admin/common/commands.h"
#include "node/identity/access/access.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/text_check.h"
#include "node/admin/logins/session.h"
#include "node/identity/auth/web_login.h"
#include "node/core/runtime/address.h"
#include "store/domain_limits.h"
#include "store/lists.h"

#include <inttypes.h>
#include <stdio.h>

enum { POSTMASTER_MAX = sizeof "postmaster@" + ADMIN_ADDRESS_MAX };

/* ---- limits ---- */

static const struct limit {
    const char *key; /* of the argument and in the answer */
    const char *attribute;
} limits[] = {
    {"quota", DOMAIN_QUOTA},
    {"user_quota", DOMAIN_USER_QUOTA},
    {"max_users", DOMAIN_MAX_USERS},
    {"rate", DOMAIN_RATE},
    {NULL, NULL},
};

void admin_domain_limits_add(struct store_view *v, struct slice domain, json_t *data)
{
    for (const struct limit *l = limits; l->key; l++)
        json_object_set_new(data, l->key, number(store_domain_number(v, domain, l->attribute)));
}

bool admin_new_user_quota(struct admin_call *c, uint64_t *quota_r)
{
    struct slice address = arg_lower(c, "address");
    size_t at = slice_find(address, '@');
    *quota_r = admin_arg_size(&c->request, "quota");
    if (admin_arg_given(&c->request, "quota") || at == address.n)
        return true;
    struct store_view *v = admin_list_view(c);
    if (!v)
        return false;
    *quota_r = store_domain_number(v, slice_from(address, at + 1), DOMAIN_USER_QUOTA);
    return true;
}

static void limits_show(struct admin_call *c, json_t *data)
{
    struct admin_scope scope;
    struct store_view *v = admin_scope_if_possible(c, "name", SCOPE_DOMAIN, &scope);
    if (v)
        admin_domain_limits_add(v, scope.owner.name, data);
}

static void limits_propose(struct admin_call *c, struct attribute_owner domain)
{
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    for (const struct limit *l = limits; l->key; l++) {
        char text[24] = "";
        uint64_t value = admin_arg_size(&c->request, l->key);
        if (value)
            snprintf(text, sizeof text, "%" PRIu64, value);
        if (admin_arg_given(&c->request, l->key))
            attributes_command_add(arena, set, domain, slice_str(l->attribute), slice_str(text));
    }
    c->after = limits_show;
    admin_propose(c, &command, "name", "see: mailctl domain list");
}

static void domain_limit(struct admin_call *c)
{
    struct admin_scope scope;
    if (!admin_scope_find(c, "name", SCOPE_DOMAIN, &scope))
        return;
    if (admin_request_only_looks(&c->request)) {
        json_t *data = json_pack("{s:s}", "name", arg(c, "name"));
        limits_show(c, data);
        admin_ok(c, data);
    } else if (admin_arg_size(&c->request, "max_users") > DOMAIN_MAX_USERS_MAX) {
        admin_fail(c, ERR_INVALID, "0 removes the limit", "--max-users must be at most %d", DOMAIN_MAX_USERS_MAX);
    } else {
        limits_propose(c, scope.owner);
    }
}

/* ---- the postmaster: the alias postmaster@DOMAIN, which resolution tries before the cluster's setting ---- */

static struct slice postmaster_address(struct slice domain, char out[POSTMASTER_MAX])
{
    snprintf(out, POSTMASTER_MAX, "postmaster@%.*s", (int)domain.n, (const char *)domain.p);
    return slice_str(out);
}

json_t *admin_domain_postmaster(struct store_view *v, struct slice domain)
{
    char text[POSTMASTER_MAX];
    struct store_account user;
    struct slice targets;
    struct slice address = postmaster_address(domain, text);
    if (store_account_find(v, address, &user) == 0)
        return json_pack("[o]", admin_text(user.address));
    return store_alias_find(v, address, &targets) == 0 ? admin_texts(targets) : json_array();
}

/* Does the address lead only to lists that refuse unknown senders? */
static bool is_restricted(struct store_view *v, const char *address)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct list_gate gate = {.sender = LIST_SENDER_ANONYMOUS};
    struct resolve_foreign remote;
    uint64_t account;
    unsigned n;
    enum resolve found =
        store_resolve_gated(v, slice_str(address_ascii(slice_str(address), ascii)), &gate, &account, 1, &n, &remote);
    return gate.denied[0] && found == RESOLVE_UNKNOWN;
}

/* `to` NULL: back to the default. False: the call has failed. */
static bool postmaster_check(struct admin_call *c, struct store_view *v, const char *alias, const char *to)
{
    struct store_account user;
    bool known = to && access_reaches(v, &c->principal, slice_str(to));
    if (store_account_find(v, slice_str(alias), &user) == 0)
        admin_fail(c, ERR_EXISTS, "to pass that user's mail on, see: mailctl user forward --help",
                   "%s is a user, and so is the domain's postmaster", alias);
    else if (to && (strpbrk(to, ", ") || !strchr(to, '@')))
        admin_fail(c, ERR_INVALID, "specify one address, or default", "%s is not a mail address", to);
    else if (known && admin_address_is_unknown(v, to))
        admin_fail(c, ERR_NOTFOUND, "add it first, or see: mailctl user list", "no such user or alias: %s", to);
    else if (known && store_alias_loops(v, slice_str(alias), slice_str(to)))
        admin_fail(c, ERR_DENIED, "see: mailctl alias list", "alias loop: %s expands to %s", to, alias);
    else if (known && is_restricted(v, to))
        admin_fail(c, ERR_DENIED, "name a user, or an alias that anyone may send to",
                   "%s is a restricted list, but a postmaster must accept mail from anyone", to);
    else
        return true;
    return false;
}

static void postmaster_set(struct admin_call *c, char *alias, char *to)
{
    COMMAND(AliasAdd, alias_add, ALIAS_ADD);
    op.address = alias;
    op.targets = &to;
    op.n_targets = 1;
    admin_propose(c, &command, "name", "see: mailctl domain list");
}

static void postmaster_remove(struct admin_call *c, char *alias)
{
    COMMAND(AliasRemove, alias_remove, ALIAS_REMOVE);
    op.address = alias;
    admin_propose(c, &command, "name", "see: mailctl domain list");
}

static void domain_postmaster(struct admin_call *c)
{
    struct admin_scope scope;
    struct slice targets;
    char alias[POSTMASTER_MAX];
    char *to = strcmp(arg(c, "address"), "default") == 0 ? NULL : arg(c, "address");
    struct store_view *v = text_check_argument(c, "address") ? admin_scope_find(c, "name", SCOPE_DOMAIN, &scope) : NULL;
    if (!v)
        return;
    bool exists = store_alias_find(v, postmaster_address(scope.owner.name, alias), &targets) == 0;
    if (!postmaster_check(c, v, alias, to))
        return;
    if (to)
        postmaster_set(c, alias, to);
    else if (exists)
        postmaster_remove(c, alias);
    else
        admin_ok(c, json_pack("{s:s, s:s}", "name", arg(c, "name"), "address", "default"));
}

/* ---- suspension ---- */

/* only_from: NULL, or the only value that is replaced. */
static void suspension_set(struct admin_call *c, const char *value, const char *only_from)
{
    struct admin_scope scope;
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    if (!admin_scope_find(c, "name", SCOPE_DOMAIN, &scope))
        return;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    set->notify = true;
    Merlion__AttributeChange *change =
        attributes_command_add(arena, set, scope.owner, SLICE_LITERAL(DOMAIN_SUSPENDED), slice_str(value));
    if (only_from) {
        attribute_change_expect(arena, change, slice_str(only_from));
        change->optional = true;
    }
    if (value[0] && !admin_arg_bool(&c->request, "only_receiving"))
        web_logins_end_domain(arena, set, scope.owner);
    c->finish = admin_confirm_on_all;
    admin_propose(c, &command, "name", "see: mailctl domain list");
}

static void domain_suspend(struct admin_call *c)
{
    const bool defers = admin_arg_bool(&c->request, "defer_mail");
    suspension_set(c, defers ? SUSPENDED_DEFER : SUSPENDED_ACCEPT, defers ? nullptr : "");
}

static void domain_resume(struct admin_call *c)
{
    const bool stays = admin_arg_bool(&c->request, "only_receiving");
    suspension_set(c, stays ? SUSPENDED_ACCEPT : "", stays ? SUSPENDED_DEFER : nullptr);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_limit, 250, domain_limit,
    .name = "domain limit",
    .barrier = BARRIER_REQUIRED,
    .destroys = NOTHING,
    .preview = PREVIEW(domain_limits),
    .looks_without_options = true,
    .summary = "Limit a domain's storage, users and outbound mail",
    .about = "Changes only the limits that are given; 0 removes one. Without options, the command shows the limits. A limit "
             "below the present usage deletes nothing.\n\n"
             "At the storage quota, all users of the domain are treated as full. Usage is measured every few seconds, so "
             "a domain can exceed its quota by what it stores in that time.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain limit example.org --quota 50G --max-users 25 --user-quota 5G --rate 500\n"
                "mailctl domain limit example.org --rate 0\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"quota", ADMIN_SIZE, .help = "storage for all users together, such as 50G"},
             {"user_quota", ADMIN_SIZE, .help = "quota of new users who are added without one"},
             {"max_users", ADMIN_COUNT, .help = "maximum number of users, up to 100000"},
             {"rate", ADMIN_COUNT, .help = "remote recipients per hour, for all users together; one of several users gets half"}},
    .columns = {{"name", "DOMAIN", ADMIN_TEXT},
                {"quota", "QUOTA", ADMIN_QUOTA},
                {"user_quota", "DEFAULT USER QUOTA", ADMIN_QUOTA},
                {"max_users", "MAX USERS", ADMIN_LIMIT},
                {"rate", "HOURLY LIMIT", ADMIN_LIMIT}},
    .route = {"PATCH", "/domains/{name}/limits", "{name, " LIMITS_FIELDS "}"},
    .access = {.lookers = DOMAIN_ADMIN | AUDITOR, BY_NAME})

ADMIN_OPERATION(domain_postmaster, 260, domain_postmaster,
    .name = "domain postmaster",
    .barrier = BARRIER_REQUIRED,
    .summary = "Choose who gets the mail for a domain's postmaster",
    .about = "Sets the alias postmaster@DOMAIN, which takes precedence over the cluster's setting `postmaster`. `default` "
             "removes the alias.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain postmaster example.org ann@example.org\nmailctl domain postmaster example.org default\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"address", ADMIN_STRING, REQUIRED, .idn = true,
              .help = "a user, an alias, a remote address, or default"}},
    .columns = {{"name", "DOMAIN", ADMIN_TEXT}, {"address", "POSTMASTER", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"PUT", "/domains/{name}/postmaster", "{name, address}"},
    .access = {.roles = DOMAIN_ADMIN, ARGS(ARG("name", POSTMASTER)), .free = "address"})

ADMIN_OPERATION(domain_suspend, 270, domain_suspend,
    .name = "domain suspend",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(suspension),
    .summary = "Stop all logins and sending for a domain",
    .about = "Closes the sessions of the domain's users on all nodes. Inbound mail is still delivered. With --defer-mail it "
             "is temporarily rejected instead, and senders give up after some days. The users' own states do not change. "
             "Mail that is being deferred stays so until `mailctl domain resume`.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain suspend example.org\nmailctl domain suspend example.org --defer-mail\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"defer_mail", ADMIN_BOOL, .help = "answer inbound mail with a temporary error"}},
    .done = "Suspended %s. To undo this, use mailctl domain resume.\n",
    .route = {"POST", "/domains/{name}/suspend", "{name, " UNREACHED "}"},
    .access = {BY_NAME})

ADMIN_OPERATION(domain_resume, 280, domain_resume,
    .name = "domain resume",
    .barrier = BARRIER_REQUIRED,
    .summary = "End the suspension of a domain",
    .about = "Users who were locked individually stay locked.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain resume example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"only_receiving", ADMIN_BOOL, .help = "only end --defer-mail; logins and sending stay suspended"}},
    .destroys = NOTHING,
    .done = "Resumed %s.\n",
    .route = {"POST", "/domains/{name}/resume", "{name, " UNREACHED "}"},
    .access = {BY_NAME})
