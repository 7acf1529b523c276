/* Previews of locks, suspensions and login policies. Compute threads. */
#include "base/json.h"
#include "node/admin/common/attributes.h"
#include "node/admin/logins/networks.h"
#include "node/admin/mail/expiry_rules.h"
#include "node/admin/preview/effects.h"
#include "node/identity/auth/account_role.h"
#include "node/identity/auth/activity.h"
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/second_factor.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/domain_limits.h"

#define USERS "user", "users"
static const struct effect locked = {"locked", "Logins are refused, and open sessions are closed", USERS};
static const struct effect not_sending = {"sending-stopped", "Sending is refused", USERS};
static const struct effect rejected = {"mail-rejected", "Inbound mail is rejected", USERS};
static const struct effect deferred = {"mail-deferred", "Inbound mail is deferred, and bounces after some days", USERS};
static const struct effect unenrolled = {"second-factor-missing",
                                         "Web logins can only set up the missing second factor", USERS};
static const struct effect password_refused = {
    "password-refused", "Mail clients that use the account's password stop working until they get an app password",
    USERS};
static const struct effect networks_limited = {
    "networks-limited", "Logins from other networks are refused, and their open sessions are closed", USERS};
static const struct effect client_excluded = {
    "client-excluded", "A mail client last logged in from an address that is no longer allowed", USERS};

/* ---- states ---- */

static void lock_add(struct preview *p, const struct store_account *a)
{
    preview_add(p, &locked, a->address, 0, 0);
    preview_tokens(p, a, TOKENS_PAUSE);
}

void preview_state(struct preview *p, const struct store_account *a, enum account_state state)
{
    if (account_logs_in(a->state) && !account_logs_in(state))
        lock_add(p, a);
    if (a->state == ACCOUNT_ACTIVE && state == ACCOUNT_NO_SENDING)
        preview_add(p, &not_sending, a->address, 0, 0);
    if (a->state != ACCOUNT_LOCKED && state == ACCOUNT_LOCKED)
        preview_add(p, &rejected, a->address, 0, 0);
}

static void lock_count(struct preview *p)
{
    struct store_account a;
    if (preview_account(p, "address", &a))
        preview_state(p, &a,
                      admin_arg_bool(p->request, "refuse_mail")    ? ACCOUNT_LOCKED
                      : admin_arg_bool(p->request, "only_sending") ? ACCOUNT_NO_SENDING
                                                                   : ACCOUNT_NO_LOGIN);
}
ADMIN_PREVIEW(lock, lock_count)

/* ---- attributes, for each user below their owner ---- */

/* The value of the user, or else of the domain, or else of the cluster, once the edit is made. */
static struct slice value_after(struct store_view *v, const struct store_account *a, const struct attribute_edit *edit)
{
    const struct attribute_owner owners[] = {owner_account(a->id), owner_domain(address_domain(a->address)),
                                             owner_cluster()};
    struct slice value = {0};
    for (size_t i = 0; i < sizeof owners / sizeof owners[0] && value.n == 0; i++)
        if (owners[i].kind == edit->owner.kind)
            value = edit->value;
        else
            (void)store_attribute_get(v, owners[i], edit->name, &value);
    return value;
}

static void suspension_visit(struct preview *p, const struct store_account *a, const void *arg)
{
    const struct attribute_edit *edit = arg;
    enum domain_suspension before = store_domain_suspension(p->view, address_domain(a->address));
    if (before == DOMAIN_ACTIVE && account_logs_in(a->state))
        lock_add(p, a);
    if (before != DOMAIN_SUSPENDED_DEFER && slice_eq(edit->value, SLICE_LITERAL(SUSPENDED_DEFER)))
        preview_add(p, &deferred, a->address, 0, 0);
}

static void protocol_visit(struct preview *p, const struct store_account *a, const void *arg)
{
    const struct attribute_edit *edit = arg;
    char code[32];
    char title[96];
    const struct login_protocol *protocol = protocol_switch_find(edit->name);
    if (!protocol || protocol_state_of_user(p->view, a, protocol).off ||
        !slice_eq(value_after(p->view, a, edit), SLICE_LITERAL("off")))
        return;
    (void)snprintf(code, sizeof code, "%s-off", protocol->name);
    (void)snprintf(title, sizeof title, "Logins with %s are refused, and its open sessions are closed", protocol->name);
    preview_add(p, &(struct effect){code, title, USERS}, a->address, 0, 0);
}

static struct network_limits limits_after(struct store_view *v, const struct store_account *a,
                                          const struct attribute_edit *edit)
{
    struct network_limits limits = network_limits_of_user(v, a);
    if (edit->owner.kind == OWNER_ACCOUNT && edit->owner.account == a->id)
        limits.user = edit->value;
    else if (edit->owner.kind == OWNER_DOMAIN && slice_eq(edit->owner.name, address_domain(a->address)))
        limits.domain = edit->value;
    return limits;
}

/* Comparing two long lists is too slow to repeat for each user of a domain. */
struct networks_walk {
    const struct attribute_edit *edit;
    bool narrows[NETWORK_SCOPES];
};

static void networks_visit(struct preview *p, const struct store_account *a, const void *arg)
{
    const struct networks_walk *w = arg;
    const struct network_limits after = limits_after(p->view, a, w->edit);
    struct activity activity;
    bool narrows = false;
    bool excludes = false;
    activity_get(p->view, a->id, &activity);
    for (unsigned i = 1; i < NETWORK_SCOPES; i++) {
        char client[ACTIVITY_ADDRESS_TEXT];
        const char *set_by = NULL;
        const struct slice list = network_limits_find(after, network_scopes[i], &set_by);
        if (!w->narrows[i] || (w->edit->owner.kind == OWNER_DOMAIN && strcmp(set_by, "user") == 0))
            continue;
        narrows = true;
        if (strcmp(network_scopes[i], NETWORKS_WEB) == 0)
            preview_tokens(p, a, TOKENS_CONFINED_TO_NETWORKS);
        excludes =
            excludes || (login_protocols[i - 1].name && activity_login_address(&activity.logins[i - 1], client)[0] &&
                         !networks_cover(list, slice_str(client)));
    }
    if (narrows)
        preview_add(p, &networks_limited, a->address, 0, 0);
    if (excludes)
        preview_add(p, &client_excluded, a->address, 0, 0);
}

static void networks_preview_add(struct preview *p, const struct attribute_edit *edit, struct attribute_owner users)
{
    struct store_account a;
    struct networks_walk w = {.edit = edit};
    char title[160];
    if (p->author && (users.kind != OWNER_ACCOUNT || users.account == p->author) &&
        store_account_get(p->view, p->author, &a) == 0 &&
        !networks_cover(network_limits_find(limits_after(p->view, &a, edit), NETWORKS_WEB, NULL),
                        slice_str(p->client))) {
        (void)snprintf(title, sizeof title, "You lock yourself out: your web logins from %s are refused at once",
                       p->client);
        preview_add(p, &(struct effect){"author-locked-out", title, USERS}, a.address, 0, 0);
    }
    const struct network_limits before = network_limits_of_owner(p->view, edit->owner);
    struct network_limits after = before;
    *(edit->owner.kind == OWNER_ACCOUNT ? &after.user : &after.domain) = edit->value;
    for (unsigned i = 1; i < NETWORK_SCOPES; i++)
        w.narrows[i] = !networks_cover(network_limits_find(after, network_scopes[i], NULL),
                                       network_limits_find(before, network_scopes[i], NULL));
    preview_users(p, users, networks_visit, &w);
}

/* For this user, it is as if the old domain got the limits of the new one. */
void preview_domain_change(struct preview *p, const struct store_account *a, struct slice domain)
{
    const struct attribute_edit edit = {.owner = owner_domain(address_domain(a->address)),
                                        .value = attribute_value(p->view, owner_domain(domain), NETWORKS_ATTRIBUTE)};
    networks_preview_add(p, &edit, owner_account(a->id));
}

static void app_password_policy_visit(struct preview *p, const struct store_account *a, const void *edit)
{
    if (slice_eq(value_after(p->view, a, edit), SLICE_LITERAL("required")) &&
        !app_password_policy_of_user(p->view, a).required)
        preview_add(p, &password_refused, a->address, 0, 0);
}

static void second_factor_visit(struct preview *p, const struct store_account *a, const void *arg)
{
    const struct attribute_edit *edit = arg;
    if (!(second_factor_roles_parse(p->view, edit->value) & 1U << account_role(p->view, a->id)) ||
        second_factor_required_by_policy(p->view, a))
        return;
    if (!app_password_policy_of_user(p->view, a).required)
        preview_add(p, &password_refused, a->address, 0, 0);
    if (!second_factor_enrolled(p->view, a->id))
        preview_add(p, &unenrolled, a->address, 0, 0);
}

void preview_attribute(struct preview *p, const struct attribute_edit *edit)
{
    if (slice_istarts(edit->name, SLICE_LITERAL(EXPIRY_PREFIX)))
        preview_expiry_rule(p, edit);
    else if (slice_eq(edit->name, SLICE_LITERAL(DOMAIN_QUOTA)))
        preview_domain_quota(p, edit->owner.name, domain_number_parse(edit->value));
    else if (slice_eq(edit->name, SLICE_LITERAL(DOMAIN_SUSPENDED)) && edit->value.n)
        preview_users(p, edit->owner, suspension_visit, edit);
    else if (slice_istarts(edit->name, SLICE_LITERAL(PROTOCOL_ATTRIBUTE_PREFIX)))
        preview_users(p, edit->owner, protocol_visit, edit);
    else if (slice_eq(edit->name, SLICE_LITERAL(NETWORKS_ATTRIBUTE)))
        networks_preview_add(p, edit, edit->owner);
    else if (slice_eq(edit->name, SLICE_LITERAL(APP_PASSWORD_POLICY_ATTRIBUTE)))
        preview_users(p, edit->owner, app_password_policy_visit, edit);
    else if (slice_eq(edit->name, SLICE_LITERAL(SECOND_FACTOR_ATTRIBUTE)) && edit->value.n)
        preview_users(p, edit->owner, second_factor_visit, edit);
}

/* ---- their operations ---- */

static void edit_count(struct preview *p, const char *owner_argument, const char *name, struct slice value)
{
    struct admin_scope scope;
    if (slice_eq(value, SLICE_LITERAL("default")))
        value.n = 0;
    if (preview_scope(p, owner_argument, &scope))
        preview_attribute(p, &(struct attribute_edit){scope.owner, slice_str(name), value});
}

static void suspension_count(struct preview *p)
{
    edit_count(p, "name", DOMAIN_SUSPENDED,
               slice_str(admin_arg_bool(p->request, "defer_mail") ? SUSPENDED_DEFER : SUSPENDED_ACCEPT));
}
ADMIN_PREVIEW(suspension, suspension_count)

static void protocols_count(struct preview *p)
{
    const char *owner = admin_arg_given(p->request, "name") ? "name" : "address";
    for (size_t i = 0; protocol_switches[i]; i++) {
        const struct login_protocol *protocol = protocol_switches[i];
        struct slice value = preview_argument(p, protocol->name);
        if (value.n && !slice_eq(value, SLICE_LITERAL("on")))
            edit_count(p, owner, protocol->attribute, value);
    }
}
ADMIN_PREVIEW(protocols, protocols_count)

static void networks_count(struct preview *p)
{
    struct admin_scope scope;
    AUTO_BUF after = {};
    if (preview_scope(p, admin_arg_given(p->request, "name") ? "name" : "address", &scope) &&
        scope.owner.kind != OWNER_CLUSTER &&
        !network_limits_change(attribute_value(p->view, scope.owner, NETWORKS_ATTRIBUTE), p->request->args, &after))
        networks_preview_add(p, &(struct attribute_edit){.owner = scope.owner, .value = buf_slice(&after)},
                             scope.owner);
}
ADMIN_PREVIEW(networks, networks_count)

static void app_password_policy_count(struct preview *p)
{
    edit_count(p, "scope", APP_PASSWORD_POLICY_ATTRIBUTE, preview_argument(p, "policy"));
}
ADMIN_PREVIEW(app_password_policy, app_password_policy_count)

static void second_factor_count(struct preview *p)
{
    const json_t *names = json_object_get(p->request->args, "roles");
    AUTO_BUF words = {};
    unsigned roles = 0;
    for (size_t i = 0; i < json_array_size(names); i++)
        roles |= second_factor_word_parse(json_slice_at(names, i));
    second_factor_roles_format(roles, &words);
    edit_count(p, "scope", SECOND_FACTOR_ATTRIBUTE, buf_slice(&words));
}
ADMIN_PREVIEW(second_factor_policy, second_factor_count)
