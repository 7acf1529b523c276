#include "node/admin/bulk/apply_hosted.h"

#include "base/domain_part.h"
#include "protocol/admin/size.h"
#include "store/domain_limits.h"

#include <inttypes.h>

/* ---- values. 0 is stored as no attribute ---- */

static void number_append(uint64_t n, struct buf *out)
{
    if (n)
        buf_printf(out, "%" PRIu64, n);
}

static bool count_read(const json_t *given, json_int_t max, struct buf *out)
{
    json_int_t n = json_integer_value(given);
    if (!json_is_integer(given) || n < 0 || n > max)
        return false;
    number_append((uint64_t)n, out);
    return true;
}

const char *hosted_size_read(const json_t *given, struct buf *out)
{
    uint64_t n;
    if (json_is_string(given) && size_parse(json_string_value(given), &n) == 0)
        number_append(n, out);
    else if (!count_read(given, INT64_MAX, out))
        return "a size such as \"10G\" or \"500M\", or 0 for no limit";
    return NULL;
}

json_t *hosted_size_write(struct slice stored)
{
    AUTO_BUF text = {};
    size_write(domain_number_parse(stored), &text);
    return admin_text(buf_slice(&text));
}

const char *hosted_max_users_read(const json_t *given, struct buf *out)
{
    _Static_assert(DOMAIN_MAX_USERS_MAX == 100000, "as the message says");
    return count_read(given, DOMAIN_MAX_USERS_MAX, out) ? NULL : "a number up to 100000, or 0 for no limit";
}

const char *hosted_rate_read(const json_t *given, struct buf *out)
{
    return count_read(given, UINT32_MAX, out) ? NULL : "a number of recipients per hour, or 0 for no limit";
}

json_t *hosted_count_write(struct slice stored)
{
    return json_integer((json_int_t)domain_number_parse(stored));
}

const char *hosted_suspended_read(const json_t *given, struct buf *out)
{
    const char *text = json_is_string(given) ? json_string_value(given) : "";
    if (json_is_true(given))
        text = SUSPENDED_ACCEPT;
    if (strcmp(text, SUSPENDED_ACCEPT) == 0 || strcmp(text, SUSPENDED_DEFER) == 0)
        buf_append_str(out, text);
    else if (!json_is_false(given))
        return "\"accept\" or \"defer\" (what happens to inbound mail), or false";
    return NULL;
}

/* ---- planning ---- */

/* A limit once the file is applied. An invalid value, which its own line reports, counts as none. */
static uint64_t limit_planned(const struct apply *a, struct store_view *v, struct slice domain, const char *field,
                              const char *attribute)
{
    const struct apply_item *item = apply_find(a, APPLY_DOMAIN, domain);
    const json_t *given = item ? json_object_get(item->attributes, field) : NULL;
    if (!given)
        return store_domain_number(v, domain, attribute);
    AUTO_BUF stored = {};
    (void)hosted_size_read(given, &stored);
    return domain_number_parse(buf_slice(&stored));
}

uint64_t apply_default_quota(const struct apply *a, struct store_view *v, const char *address)
{
    return limit_planned(a, v, domain_part(slice_str(address)), "user_quota", DOMAIN_USER_QUOTA);
}

static uint64_t users_stored(struct store_view *v, struct slice domain)
{
    struct store_domain_usage usage = {0};
    (void)store_domain_usage_step(v, domain, &usage, UINT32_MAX);
    return usage.users;
}

void apply_user_limits_check(struct apply *a, struct store_view *v)
{
    const struct apply_list *added = &a->changes[APPLY_USER_ADD];
    json_auto_t *counts = json_object(); /* users by domain, with the new ones so far; -1: reported */
    for (size_t n = 0; n < added->n; n++) {
        const struct apply_item *user = added->at[n];
        struct slice domain = domain_part(slice_str(user->name));
        const char *name = (const char *)domain.p;
        uint64_t max = limit_planned(a, v, domain, "max_users", DOMAIN_MAX_USERS);
        const json_t *known = json_object_get(counts, name);
        if (max == 0 || json_integer_value(known) < 0)
            continue;
        uint64_t count = 1 + (known ? (uint64_t)json_integer_value(known) : users_stored(v, domain));
        json_object_set_new(counts, name, json_integer(count > max ? -1 : (json_int_t)count));
        if (count > max)
            apply_wrong(a, user->line,
                        "%s: the domain allows at most %" PRIu64 " users: raise \"max_users\", or remove users first",
                        user->name, max);
    }
}
