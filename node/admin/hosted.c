/* mailctl domain limit, postmaster, suspend and resume. Main loop. */
#include "node/admin/hosted.h"

#include "node/admin/access.h"
#include "node/admin/attributes.h"
#include "node/admin/mail.h"
#include "node/admin/text_check.h"
#include "node/auth/web_login.h"
#include "node/directory/directory.h"
#include "node/runtime/address.h"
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
    struct store_view *v;
    char lower[ADMIN_ADDRESS_MAX];
    struct slice address = admin_lower(arg(c, "address"), lower);
    size_t at = slice_find(address, '@');
    *quota_r = admin_arg_size(&c->request, "quota");
    if (admin_arg_given(&c->request, "quota") || at == address.n)
        return true;
    if (!admin_list_open(c, &v))
        return false;
    *quota_r = store_domain_number(v, slice_from(address, at + 1), DOMAIN_USER_QUOTA);
    store_view_close(&v);
    return true;
}

static void limits_show(struct admin_call *c, json_t *data)
{
    struct store_view *v;
    struct admin_scope scope;
    struct err_detail e;
    if (store_view_open(c->host->services->store, &v))
        return;
    if (admin_scope_parse(v, arg(c, "name"), SCOPE_DOMAIN, &scope, &e) == 0)
        admin_domain_limits_add(v, scope.owner.name, data);
    store_view_close(&v);
}

static void limits_propose(struct admin_call *c, struct attribute_owner domain)
{
    struct arena arena = {0};
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    for (const struct limit *l = limits; l->key; l++) {
        char text[24] = "";
        uint64_t value = admin_arg_size(&c->request, l->key);
        if (value)
            snprintf(text, sizeof text, "%" PRIu64, value);
        if (admin_arg_given(&c->request, l->key))
            attributes_command_add(&arena, set, domain, slice_str(l->attribute), slice_str(text));
    }
    c->after = limits_show;
    admin_propose(c, &command, "name", "see: mailctl domain list");
    arena_close(&arena);
}

static void limit_now(struct admin_call *c)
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
    } else if (admin_attributes_available(c)) {
        limits_propose(c, scope.owner);
    }
}

static void domain_limit(struct admin_call *c)
{
    admin_synced(c, limit_now);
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
    struct resolve_foreign remote;
    uint64_t account;
    unsigned n;
    bool known = to && access_reaches(v, &c->principal, slice_str(to));
    if (store_account_find(v, slice_str(alias), &user) == 0)
        admin_fail(c, ERR_EXISTS, "to pass that user's mail on, see: mailctl user forward --help",
                   "%s is a user, and so is the domain's postmaster", alias);
    else if (to && (strpbrk(to, ", ") || !strchr(to, '@')))
        admin_fail(c, ERR_INVALID, "specify one address, or default", "%s is not a mail address", to);
    else if (known && directory_resolve(v, slice_str(to), &account, 1, &n, &remote) == RESOLVE_UNKNOWN)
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

static void postmaster_now(struct admin_call *c)
{
    struct admin_scope scope;
    struct store_view *v;
    struct slice targets;
    char alias[POSTMASTER_MAX];
    char *to = strcmp(arg(c, "address"), "default") == 0 ? NULL : arg(c, "address");
    if (!text_check_argument(c, "address") || !admin_scope_find(c, "name", SCOPE_DOMAIN, &scope) ||
        !admin_list_open(c, &v))
        return;
    bool exists = store_alias_find(v, postmaster_address(scope.owner.name, alias), &targets) == 0;
    bool valid = postmaster_check(c, v, alias, to);
    store_view_close(&v);
    if (!valid)
        return;
    if (to)
        postmaster_set(c, alias, to);
    else if (exists)
        postmaster_remove(c, alias);
    else
        admin_ok(c, json_pack("{s:s, s:s}", "name", arg(c, "name"), "address", "default"));
}

static void domain_postmaster(struct admin_call *c)
{
    admin_synced(c, postmaster_now);
}

/* ---- suspension ---- */

static void suspension_set(struct admin_call *c, const char *value)
{
    struct admin_scope scope;
    struct arena arena = {0};
    Merlion__Command command;
    if (!admin_attributes_available(c) || !admin_scope_find(c, "name", SCOPE_DOMAIN, &scope))
        return;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    set->notify = true;
    attributes_command_add(&arena, set, scope.owner, SLICE_LITERAL(DOMAIN_SUSPENDED), slice_str(value));
    if (value[0])
        web_logins_end_domain(&arena, set, scope.owner);
    c->finish = admin_confirm_on_all;
    admin_propose(c, &command, "name", "see: mailctl domain list");
    arena_close(&arena);
}

static void suspend_now(struct admin_call *c)
{
    suspension_set(c, admin_arg_bool(&c->request, "defer_mail") ? SUSPENDED_DEFER : SUSPENDED_ACCEPT);
}

static void domain_suspend(struct admin_call *c)
{
    admin_synced(c, suspend_now);
}

static void resume_now(struct admin_call *c)
{
    suspension_set(c, "");
}

static void domain_resume(struct admin_call *c)
{
    admin_synced(c, resume_now);
}

const struct admin_handler_entry admin_hosted_handlers[] = {
    {"domain show", admin_domain_show},
    {"domain usage", admin_domain_usage},
    {"domain limit", domain_limit},
    {"domain postmaster", domain_postmaster},
    {"domain suspend", domain_suspend},
    {"domain resume", domain_resume},
    {NULL, NULL},
};
