/* mailctl user limit. Main loop. */
#include "node/admin/accounts/user_limit.h"

#include "base/domain_part.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/core/settings/settings.h"
#include "store/attribute_value.h"
#include "store/domain_limits.h"
#include "store/domains.h"
#include "store/safe_defaults.h"
#include "store/sending_limit.h"

#include <inttypes.h>

const char *user_limit_field_read(const json_t *given, struct buf *out)
{
    json_int_t hourly = 0, daily = 0;
    int by_domain = 0;
    if (json_unpack((json_t *)(uintptr_t)given, "{s?I, s?I, s?b !}", "hourly", &hourly, "daily", &daily, "by_domain",
                    &by_domain) != 0 ||
        (uint64_t)hourly > SENDING_LIMIT_MAX || (uint64_t)daily > SENDING_LIMIT_MAX)
        return "numbers of recipients, such as {\"hourly\": 3000, \"daily\": 6000}";
    sending_limit_write((struct sending_limit){(uint64_t)hourly, (uint64_t)daily, by_domain}, out);
    return nullptr;
}

json_t *user_limit_field_write(struct slice stored)
{
    const struct sending_limit own = sending_limit_parse(stored);
    return json_pack("{s:o, s:o, s:b}", "hourly", number(own.hourly), "daily", number(own.daily), "by_domain",
                     own.by_domain);
}

const char *user_limit_field_objection(struct store_view *v, const struct store_account *, struct slice value)
{
    return value.n && store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS ? "run mailctl upgrade finalize first"
                                                                        : nullptr;
}

/* The hourly limit that the user has with `own`. */
static uint64_t hourly_in_effect(struct store_view *v, const struct admin_scope *user, struct sending_limit own,
                                 bool *is_extra_r)
{
    const struct slice domain = store_domain_primary(v, domain_part(slice_str(user->name)));
    const struct hourly_limit limit = sending_limit_hourly(own, setting_number(v, SETTING_QUEUE_RATE, UINT32_MAX),
                                                           store_domain_number(v, domain, DOMAIN_RATE));
    *is_extra_r = limit.is_extra;
    const bool shares = store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS && store_domain_has_several_users(v, domain);
    return shares ? limit.with_colleagues : limit.alone;
}

static void limit_show(struct admin_call *c, json_t *data)
{
    struct admin_scope user;
    bool is_extra;
    struct store_view *v = admin_scope_if_possible(c, "address", SCOPE_USER, &user);
    if (!v)
        return;
    const struct slice stored = attribute_value(v, user.owner, USER_SENDING_LIMIT);
    json_object_update_new(data, user_limit_field_write(stored));
    json_object_set_new(data, "in_effect", number(hourly_in_effect(v, &user, sending_limit_parse(stored), &is_extra)));
    json_object_set_new(data, "extra", json_boolean(is_extra));
}

static void limit_change(struct admin_call *c, struct store_view *v, const struct admin_scope *user)
{
    bool is_extra;
    const struct slice before = attribute_value(v, user->owner, USER_SENDING_LIMIT);
    struct sending_limit own = sending_limit_parse(before);
    const bool is_operators = before.n > 0 && !own.by_domain, sets_hourly = admin_arg_given(&c->request, "hourly");
    own.by_domain = c->principal.role != ROLE_ADMINISTRATOR;
    own.hourly = sets_hourly ? admin_arg_size(&c->request, "hourly") : own.hourly;
    own.daily = admin_arg_given(&c->request, "daily") ? admin_arg_size(&c->request, "daily") : own.daily;
    const uint64_t in_effect = hourly_in_effect(v, user, own, &is_extra);
    if (admin_format(c) < STORE_FORMAT_SAFE_DEFAULTS) {
        admin_fail(c, ERR_VERSION, "run mailctl upgrade finalize", "a user's own limit needs the data format of 0.9.0");
    } else if (own.hourly > SENDING_LIMIT_MAX || own.daily > SENDING_LIMIT_MAX) {
        admin_fail(c, ERR_INVALID, "0 removes the limit", "a limit must be at most %" PRIu64, SENDING_LIMIT_MAX);
    } else if (own.by_domain && is_operators) {
        admin_fail(c, ERR_DENIED, nullptr,
                   "an administrator of the cluster set this limit, and only one can change it");
    } else if (sets_hourly && in_effect < own.hourly) {
        admin_fail(c, ERR_DENIED, "an administrator of the cluster can give more",
                   "the domain's allowance gives one user at most %" PRIu64 " recipients an hour", in_effect);
    } else {
        AUTO_BUF after = {};
        sending_limit_write(own, &after);
        c->after = limit_show;
        admin_attribute_replace(c,
                                &(struct admin_attribute_replacement){.owner = user->owner,
                                                                      .name = SLICE_LITERAL(USER_SENDING_LIMIT),
                                                                      .before = before,
                                                                      .after = buf_slice(&after)},
                                "address");
    }
}

static void user_limit(struct admin_call *c)
{
    struct admin_scope user;
    struct store_view *v = admin_scope_find(c, "address", SCOPE_USER, &user);
    if (v && admin_request_only_looks(&c->request)) {
        json_t *data = json_pack("{s:s}", "address", arg(c, "address"));
        limit_show(c, data);
        admin_ok(c, data);
    } else if (v) {
        limit_change(c, v, &user);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_limit, 390, user_limit,
    .name = "user limit",
    .barrier = BARRIER_REQUIRED,
    .destroys = NOTHING,
    .looks_without_options = true,
    .summary = "Give a user a sending limit of their own, by hour and by day",
    .about = "By default, a user may send to `queue.rate` remote recipients an hour, and use half of the domain's limit, or "
             "all of it as its only user. --hourly replaces both rules. 0 removes a limit. Without options, the command "
             "shows the limits.\n\n"
             "An hourly limit of up to nine tenths of the domain's is part of the domain's allowance. Only an administrator "
             "of the cluster can give more, which is then extra: the user's mail does not count toward the domain's limit.",
    .manual = "guide/rate-limits.md",
    .examples = "mailctl user limit news@example.org --hourly 3000 --daily 6000\n"
                "mailctl user limit news@example.org --hourly 0 --daily 0\nmailctl user limit ann@example.org\n",
    .args = {ADDRESS_ARG,
             {"hourly", ADMIN_COUNT, .help = "remote recipients per clock hour"},
             {"daily", ADMIN_COUNT, .help = "remote recipients per day, in UTC"}},
    .columns = {{"address", "USER", ADMIN_TEXT}, {"hourly", "OWN HOURLY", ADMIN_LIMIT}, {"daily", "OWN DAILY", ADMIN_LIMIT},
                {"in_effect", "HOURLY IN EFFECT", ADMIN_LIMIT}, {"extra", "EXTRA", ADMIN_TEXT}},
    .route = {"PATCH", "/users/{address}/limits", "{address, hourly:int, daily:int, by_domain:bool, in_effect:int, extra:bool}"},
    .access = {.roles = DOMAIN_ADMIN, .lookers = HELPDESK | AUDITOR, BY_ADDRESS, .free = "hourly daily"})
