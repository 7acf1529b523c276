/* Previews of operations that remove or change a way to log in, or a name at which mail arrives. Compute threads. */
#include "base/json.h"
#include "node/admin/common/attributes.h"
#include "node/admin/preview/effects.h"
#include "node/identity/access/credentials.h"
#include "node/identity/auth/account_role.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/references/referrers.h"
#include "store/address.h"
#include "store/dav.h"
#include "store/domains.h"
#include "store/safe_defaults.h"

#define USERS "user", "users"

/* For the user, or all users of the domain, that an argument names. */
static void users_add(struct preview *p, const char *argument, const struct effect *e)
{
    struct admin_scope scope;
    if (!preview_scope(p, argument, &scope) || scope.owner.kind == OWNER_CLUSTER)
        return;
    if (scope.owner.kind == OWNER_DOMAIN)
        scope.owner.name = store_domain_primary(p->view, scope.owner.name);
    preview_add_users(p, scope.owner, e);
}

/* ---- names ---- */

static const struct effect name_removed = {"address-removed", "Mail and logins with the old name are refused", USERS};

static void domain_alias_count(struct preview *p)
{
    struct admin_scope scope;
    if (preview_scope(p, "name", &scope) && store_domain_is_alias(p->view, slice_str(scope.name)))
        users_add(p, "name", &name_removed);
}
ADMIN_PREVIEW(domain_alias_removal, domain_alias_count)

static bool events_find(void *has_events, const struct dav_collection *c)
{
    *(bool *)has_events |= c->kind == DAV_KIND_CALENDAR && c->items > 0;
    return true;
}

static void rename_visit(struct preview *p, const struct store_account *a, const void *)
{
    static const struct effect detached = {
        "meetings-detached", "Existing meetings keep the old address, so invited users may have to be invited again",
        USERS};
    bool has_events = false;
    store_dav_collection_each(p->view, a->id, events_find, &has_events);
    if (has_events)
        preview_add(p, &detached, a->address, 0, 0);
}

static void rename_count(struct preview *p)
{
    struct admin_scope scope;
    struct store_account a;
    char lower[ADMIN_ADDRESS_MAX];
    if (preview_account(p, "old", &a) && preview_argument(p, "new").n > 0)
        preview_domain_change(p, &a, address_domain(admin_lower(admin_arg_string(p->request, "new"), lower)));
    if (!admin_arg_bool(p->request, "no_alias"))
        return;
    users_add(p, "old", &name_removed);
    if (preview_scope(p, "old", &scope) && scope.owner.kind != OWNER_CLUSTER)
        preview_users(p, scope.owner, rename_visit, NULL);
}
ADMIN_PREVIEW(rename, rename_count)

static void domain_count(struct preview *p)
{
    static const struct effect e = {"domain-removed", "Inbound mail is rejected", "domain", "domains"};
    static const struct effect unlinked = {"domain-targets-removed",
                                           "Aliases, forwards and settings lose their targets in the domain",
                                           "reference", "references"};
    struct admin_scope scope;
    if (!preview_scope(p, "name", &scope) || scope.owner.kind != OWNER_DOMAIN)
        return;
    preview_add(p, &e, scope.owner.name, 0, 0);
    if (store_view_format(p->view) < STORE_FORMAT_SAFE_DEFAULTS || store_domain_is_alias(p->view, scope.owner.name))
        return;
    json_auto_t *found = referrers_of_domain(p->view, p->principal, scope.owner.name);
    for (size_t i = 0; i < json_array_size(found); i++)
        if (json_get_slice(json_array_get(found, i), "targets").n > 0)
            preview_add(p, &unlinked, json_get_slice(json_array_get(found, i), "name"), 0, 0);
}
ADMIN_PREVIEW(domain_removal, domain_count)

/* ---- identity services ---- */

static void directory_count(struct preview *p)
{
    static const struct effect e = {"directory-removed", "Passwords of the directory no longer work", USERS};
    users_add(p, "domain", &e);
}
ADMIN_PREVIEW(directory_removal, directory_count)

static void sync_count(struct preview *p)
{
    static const struct effect e = {.code = "directory-removals",
                                    "All users who have left the directory are locked; --dry-run lists them"};
    if (admin_arg_bool(p->request, "allow_removals"))
        preview_add(p, &e, SLICE_LITERAL(""), 0, 0);
}
ADMIN_PREVIEW(directory_sync, sync_count)

static void oidc_count(struct preview *p)
{
    static const struct effect e = {"oidc-removed", "Single sign-on and OAuth tokens no longer work", USERS};
    users_add(p, "domain", &e);
}
ADMIN_PREVIEW(oidc_removal, oidc_count)

struct login_service {
    bool (*is_used_by)(struct store_view *v, const struct store_account *a);
    struct effect changed;
};

static void service_user_add(struct preview *p, const struct store_account *a, const void *arg)
{
    const struct login_service *service = arg;
    if (account_logs_in(a->state) && service->is_used_by(p->view, a))
        preview_add(p, &service->changed, a->address, 0, 0);
}

/* The first configuration has no users yet. */
static void service_users_add(struct preview *p, const struct login_service *service)
{
    struct admin_scope scope;
    if (preview_scope(p, "domain", &scope) && scope.owner.kind == OWNER_DOMAIN)
        preview_users(p, scope.owner, service_user_add, service);
}

static bool uses_directory(struct store_view *v, const struct store_account *a)
{
    return account_uses_directory(v, a, NULL);
}

static void directory_change_count(struct preview *p)
{
    static const struct login_service directory = {
        uses_directory,
        {"directory-changed", "Logins through the directory fail if the new settings are wrong", USERS}};
    static const char *const harmless[] = {"domain", "sync_interval", "cache_time", "group_filter", "group_base"};
    size_t others = json_object_size(p->request->args);
    for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++)
        others -= json_object_get(p->request->args, harmless[i]) != NULL;
    if (others > 0)
        service_users_add(p, &directory);
}
ADMIN_PREVIEW(directory_change, directory_change_count)

static void oidc_change_count(struct preview *p)
{
    static const struct login_service provider = {
        account_has_provider,
        {"oidc-changed", "Single sign-on and OAuth tokens fail if the new settings are wrong", USERS}};
    service_users_add(p, &provider);
}
ADMIN_PREVIEW(oidc_change, oidc_change_count)

/* ---- credentials and roles ---- */

static void app_passwords_count(struct preview *p)
{
    static const struct effect e = {"app-password-revoked", "Mail clients can no longer log in", "app password",
                                    "app passwords"};
    struct store_account a;
    struct app_passwords list;
    if (!preview_account(p, "address", &a))
        return;
    app_passwords_get(p->view, a.id, &list);
    struct slice name = preview_argument(p, "name");
    for (unsigned i = 0; i < list.n; i++)
        if (name.n == 0 || slice_ieq(name, slice_str(list.all[i].name)))
            preview_add(p, &e, slice_str(list.all[i].name), 0, 0);
}
ADMIN_PREVIEW(app_passwords, app_passwords_count)

struct token_walk {
    struct preview *preview;
    uint64_t owner;
    const struct effect *effect;
};

static bool token_visit(void *arg, struct slice key, struct slice stored)
{
    const struct token_walk *w = arg;
    struct preview *p = w->preview;
    struct token_record t;
    if (token_record_decode(stored, &t) && token_follows_maker(p->view, &t) && token_maker(p->view, &t) == w->owner &&
        !token_record_expired(&t, p->now_ms))
        preview_add(p, w->effect, slice_from(key, strlen(TOKEN_PREFIX)), 0, 0);
    return true;
}

void preview_tokens(struct preview *p, const struct store_account *a, enum token_effect effect)
{
    static const struct effect effects[] = {
        [TOKENS_PAUSE] = {"token-paused", "Personal API tokens are paused", "token", "tokens"},
        [TOKENS_END] = {"token-ended", "Personal API tokens end for good", "token", "tokens"},
        [TOKENS_CONFINED_TO_NETWORKS] = {"token-networks", "Personal API tokens are refused from other networks",
                                         "token", "tokens"}};
    /* Only administrators have personal tokens that work, and only they may learn the names. */
    if (account_role(p->view, a->id) == ROLE_ADMINISTRATOR &&
        (!p->principal || p->principal->role == ROLE_ADMINISTRATOR))
        store_attribute_each(p->view, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_visit,
                             &(struct token_walk){p, a->id, &effects[effect]});
}

static void role_count(struct preview *p)
{
    static const struct effect e = {"role-revoked", "Access to the admin console ends", USERS};
    struct store_account a;
    if (!preview_account(p, "address", &a) || account_role(p->view, a.id) <= ROLE_USER)
        return;
    preview_add(p, &e, a.address, 0, 0);
    preview_tokens(p, &a, TOKENS_END);
}
ADMIN_PREVIEW(role_removal, role_count)

static void role_change_count(struct preview *p)
{
    struct store_account a;
    if (preview_account(p, "address", &a) &&
        admin_role_parse(admin_arg_string(p->request, "role")) != ROLE_ADMINISTRATOR)
        preview_tokens(p, &a, TOKENS_END);
}
ADMIN_PREVIEW(role_change, role_change_count)

/* It does not look the token up: a confined role must not learn the names of other tokens. */
static void token_count(struct preview *p)
{
    static const struct effect e = {"token-revoked", "Programs can no longer use the HTTP API", "token", "tokens"};
    preview_add(p, &e, preview_argument(p, "name"), 0, 0);
}
ADMIN_PREVIEW(token_removal, token_count)
