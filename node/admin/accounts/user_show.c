/* mailctl user show, and the row of a user in lists. Main loop. */
#include "base/utc.h"
#include "node/identity/access/access.h"
#include "node/identity/access/quota_bound.h"
#include "node/admin/common/leaver_record.h"
#include "node/admin/accounts/login_problems.h"
#include "node/admin/accounts/old_login.h"
#include "node/admin/accounts/user_row.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/mail.h"
#include "node/admin/directory/directory_sync.h"
#include "node/admin/sieve/sieve.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/web_login.h"
#include "protocol/admin/display_name.h"
#include "store/attribute_value.h"
#include "store/domain_limits.h"

#include <stdio.h>

json_t *user_row(struct store_view *v, const struct store_account *a)
{
    uint64_t last_login = user_last_login(v, a->id);
    struct slice name = attribute_value(v, owner_account(a->id), DISPLAY_NAME_ATTRIBUTE);
    return json_pack("{s:o, s:o, s:o, s:s, s:s, s:o, s:o, s:o, s:o, s:o}", "address", admin_text(a->address), "id",
                     number(a->id), "name", admin_text(name), "kind", account_kind_name(account_kind_get(v, a->id)),
                     "state", admin_state_names[a->state], "messages", number(a->messages), "used",
                     number(a->used_bytes), "quota", number(a->quota_bytes), "created_ms", json_integer(a->created_ms),
                     "last_login_ms", last_login ? number(last_login * 1000) : json_null());
}

/* A protocol that merely follows another is not listed. */
static json_t *protocols_off(struct store_view *v, const struct store_account *a)
{
    json_t *names = json_array();
    for (size_t i = 0; protocol_switches[i]; i++) {
        const struct login_protocol *p = protocol_switches[i];
        struct protocol_state state = protocol_state_of_user(v, a, p);
        if (state.off && !(p->follows && strcmp(state.set_by, p->follows->name) == 0))
            json_array_append_new(names, json_string(p->name));
    }
    return names;
}

/* Beside what counts in the quota. */
static void deleted_show(struct store_view *v, const struct store_account *a, json_t *data)
{
    char days[32];
    int n = a->keep_days == STORE_KEEP_AS_ALL ? (int)store_keep_days(v) : a->keep_days;
    snprintf(days, sizeof days, "%d%s", n, a->keep_days == STORE_KEEP_AS_ALL ? "" : " (own)");
    json_object_update_new(data,
                           json_pack("{s:o, s:o, s:s, s:i, s:b, s:b}", "deleted_messages", number(a->kept_messages),
                                     "deleted", number(a->kept_bytes), "retention", days, "retention_days", n,
                                     "retention_own", a->keep_days != STORE_KEEP_AS_ALL, "held", a->held));
}

static void login_show(json_t *data, const struct activity_login *login, const char *protocol)
{
    char when[UTC_TEXT_SIZE];
    char client[ACTIVITY_ADDRESS_TEXT];
    utc_text((int64_t)login->time * 1000, UTC_MINUTE, when);
    activity_login_address(login, client);
    json_array_append_new(json_object_get(data, "last_logins"),
                          json_pack("{s:s, s:o, s:s}", "protocol", protocol, "time_ms",
                                    number((uint64_t)login->time * 1000), "client", client));
    admin_note(data, json_sprintf("Last %s login: %s%s%s", protocol, when, client[0] ? " from " : "", client));
}

static void logins_show(struct store_view *v, const struct store_account *a, json_t *data)
{
    struct activity activity;
    struct activity_login web[WEB_HISTORY_MAX];
    activity_get(v, a->id, &activity);
    json_object_set_new(data, "last_logins", json_array());
    for (unsigned i = 0; i < ACTIVITY_PROTOCOLS; i++)
        if (activity.logins[i].time)
            login_show(data, &activity.logins[i], login_protocols[i].name);
    if (web_history_decode(attribute_value(v, owner_account(a->id), WEB_HISTORY_ATTRIBUTE), web) > 0)
        login_show(data, web, "web");
}

/* Whether the principal's role allows changes to the account, besides those that users make to their own. */
static bool is_manageable(struct store_view *v, const struct principal *p, const struct store_account *a)
{
    return p->role == ROLE_ADMINISTRATOR || (p->role > ROLE_AUDITOR && p->account != a->id && access_manages(v, p, a));
}

static void user_show(struct admin_call *c)
{
    struct store_account a;
    struct store_view *v = admin_account_view(c, "address", &a);
    if (!v)
        return;
    json_t *data = user_row(v, &a);
    json_object_set_new(data, "quota_messages", number(a.quota_messages));
    json_object_set_new(data, "protocols_off", protocols_off(v, &a));
    json_object_set_new(data, "dav_off", json_boolean(protocol_is_off(v, &a, "dav")));
    json_object_set_new(data, "manageable", json_boolean(is_manageable(v, &c->principal, &a)));
    if (c->principal.role > ROLE_USER)
        json_object_set_new(data, "quota_helpdesk_max", number(quota_helpdesk_max(v, &a)));
    a.held = a.held && access_sees_hold(&c->principal, a.id);
    deleted_show(v, &a, data);
    json_object_set_new(data, "domain_suspended", json_boolean(store_account_suspended(v, a.id)));
    login_problems_show(c, v, &a, data);
    leaver_show(v, &c->principal, &a, data);
    logins_show(v, &a, data);
    admin_sieve_summarize(c, v, a.id, data);
    admin_directory_user_show(v, &a, data);
    admin_old_logins_answer(c, data);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_show, 420, user_show,
    .name = "user show",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show a user's state, quota usage, last logins and retained mail",
    .about = "Also says why the user cannot log in (JSON: `login_problems`, each with a `code` and a `text`). KIND is "
             "`user`, `shared` for a shared mailbox, or `leaver`. It names the old addresses that still log in (JSON: "
             "`old_logins`).",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user show ann@example.org\n",
    .args = {ADDRESS_ARG},
    .columns = {{"address", "ADDRESS", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"used", "USED", ADMIN_BYTES},
                {"quota", "QUOTA", ADMIN_QUOTA},
                {"quota_messages", "MESSAGES ALLOWED", ADMIN_LIMIT},
                {"created_ms", "CREATED", ADMIN_TIME},
                {"deleted_messages", "DELETED MESSAGES", ADMIN_NUMBER},
                {"deleted", "DELETED MAIL", ADMIN_BYTES},
                {"retention", "DAYS THAT IT STAYS", ADMIN_TEXT},
                {"held", "ON HOLD", ADMIN_TEXT},
                {"name", "NAME", ADMIN_TEXT},
                {"protocols_off", "PROTOCOLS OFF", ADMIN_JOINED},
                {"source", "SOURCE", ADMIN_TEXT},
                {"kind", "KIND", ADMIN_TEXT}},
    .route = {"GET", "/users/{address}",
              "{" USER_ROW_FIELDS ", quota_messages:int, deleted_messages:int, deleted:int, retention, held:bool, "
              "quota_helpdesk_max?:int, old_logins?:[{address, until_ms:int}], "
              "retention_days:int, retention_own:bool, login_problems:[{code, text}], "
              "manageable:bool, domain_suspended:bool, protocols_off:[string], dav_off:bool, "
              "last_logins:[{protocol, time_ms:int, client}], "
              "script:string|null, vacation:string|null, forward:[string]|null, source, directory?:{id, state, "
              "reason?:string|null, locked_by_sync:bool}, " LEAVER_FIELDS "}"},
    .access = {.roles = STAFF | USER, BY_ADDRESS})
