/* The helpdesk role's bound on storage quotas. Any thread. */
#include "node/identity/access/quota_bound.h"

#include "node/core/settings/settings.h"
#include "protocol/admin/size.h"
#include "store/domain_limits.h"

#include <stdio.h>

enum { BOUND_MIN = 1 << 20 }; /* bytes: a smaller bound is a number whose unit was forgotten */

/* 0: it is no size. */
static uint64_t bound_parse(struct slice value)
{
    char text[64];
    uint64_t bound;
    if (value.n == 0 || value.n >= sizeof text)
        return 0;
    snprintf(text, sizeof text, "%.*s", (int)value.n, (const char *)value.p);
    return size_parse(text, &bound) == 0 ? bound : 0;
}

/* 0: the setting is unset. */
static uint64_t cluster_bound(struct store_view *v)
{
    return bound_parse(setting_value(v, SETTING_QUOTA_HELPDESK_MAX));
}

static uint64_t user_bound(struct store_view *v, const struct store_account *user)
{
    static const char *const limits[] = {DOMAIN_USER_QUOTA, DOMAIN_QUOTA};
    struct slice domain = slice_from(user->address, slice_find(user->address, '@') + 1);
    uint64_t bound = cluster_bound(v);
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        uint64_t limit = store_domain_number(v, domain, limits[i]);
        if (limit > 0 && limit < bound)
            bound = limit;
    }
    return bound;
}

uint64_t quota_helpdesk_max(struct store_view *v, const struct store_account *user)
{
    uint64_t bound = user_bound(v, user);
    return user->quota_bytes > 0 && user->quota_bytes < bound ? bound : 0;
}

static int deny_with_size(struct err_detail *e, const char *text, uint64_t size)
{
    AUTO_BUF written = {};
    size_write(size, &written);
    err_set(e, ERR_DENIED, "%s %.*s", text, (int)buf_len(&written), (const char *)buf_slice(&written).p);
    return ERR_DENIED;
}

int quota_helpdesk_check(struct store_view *v, struct slice address, uint64_t quota, struct err_detail *e)
{
    struct store_account user;
    if (cluster_bound(v) == 0)
        return err_set(e, ERR_DENIED, "your role can raise quotas only after an administrator has set %s",
                       setting_name(SETTING_QUOTA_HELPDESK_MAX));
    if (store_account_find(v, address, &user) != 0)
        return err_set(e, ERR_NOTFOUND, "no such user: %.*s", (int)address.n, (const char *)address.p);
    if (user.quota_bytes == 0)
        return err_set(e, ERR_DENIED, "your role can only raise a quota, and this user's storage is unlimited");
    if (quota == 0 || quota > user_bound(v, &user))
        return deny_with_size(e, "your role can raise this user's quota to at most", user_bound(v, &user));
    if (quota < user.quota_bytes)
        return deny_with_size(e, "your role can only raise a quota, and this user already has", user.quota_bytes);
    return 0;
}

int quota_bound_setting_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    if (bound_parse(value) < BOUND_MIN)
        return err_set(e, ERR_INVALID, "%s: expected a size of at least 1M, such as 20G", name);
    return 0;
}
