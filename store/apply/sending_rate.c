#include "store/apply/sending_rate.h"

#include "store/apply/attribute_state.h"
#include "store/apply/domain_limits.h"
#include "store/domain_limits.h"
#include "store/safe_defaults.h"
#include "store/sending_limit.h"
#include "store/tables/queue_schema.h"

#include <inttypes.h>
#include <stdio.h>

constexpr uint64_t RATE_DEFAULT = 2000;

struct usage {
    struct hourly_limit hourly;
    struct queue_rate_record hour;
    uint64_t daily_max, today;
};

static uint64_t queue_rate(struct store *s)
{
    struct slice v, text;
    uint64_t max;
    if (!batch_get(s, TABLE_SETTING, SLICE_LITERAL("queue.rate"), &v) || !record_bytes_read(v, &text) ||
        slice_u64(slice_trim(text), UINT32_MAX, &max))
        return RATE_DEFAULT;
    return max;
}

/* In state time, so that all replicas see the same hour. */
static struct queue_rate_record hour_get(struct store *s, uint64_t account)
{
    struct key k;
    struct slice v;
    const uint64_t hour = domain_sent_hour(s->st.time_ms);
    struct queue_rate_record r = {};
    if (batch_get(s, TABLE_QUEUE_RATE, key_u64(&k, account), &v) && !record_queue_rate_read(v, &r))
        batch_fail(s, ERR_CORRUPT, "queue_rate", 0);
    return r.hour == hour ? r : (struct queue_rate_record){.hour = hour};
}

static struct usage usage_get(struct store *s, const struct account *a)
{
    struct slice value = {};
    const bool is_current = s->st.format >= STORE_FORMAT_SAFE_DEFAULTS;
    if (is_current)
        batch_attribute_get(s, owner_account(a->id), SLICE_LITERAL(USER_SENDING_LIMIT), &value);
    const struct sending_limit own = sending_limit_parse(value);
    struct usage u = {.hourly = sending_limit_hourly(own, queue_rate(s), is_current ? domain_rate(s, a->r.address) : 0),
                      .hour = hour_get(s, a->id),
                      .daily_max = own.daily};
    if (own.daily && batch_attribute_get(s, owner_account(a->id), SLICE_LITERAL(USER_SENT_TODAY), &value) &&
        domain_number_parse(slice_word(&value)) == u.hour.hour / 24)
        u.today = domain_number_parse(slice_word(&value));
    return u;
}

static bool exceeds(uint64_t recipients, uint64_t max)
{
    return max && recipients > max;
}

int sending_rate_check(struct store *s, const struct account *a, size_t recipients, const char **why_r)
{
    const struct usage u = usage_get(s, a);
    const uint64_t in_hour = u.hour.recipients + recipients;
    *why_r = "too many recipients in an hour";
    if (exceeds(in_hour, u.hourly.alone) ||
        (exceeds(in_hour, u.hourly.with_colleagues) && domain_has_several_users(s, a->r.address)))
        return ERR_BUSY;
    *why_r = "too many recipients in a day";
    if (exceeds(u.today + recipients, u.daily_max))
        return ERR_BUSY;
    return u.hourly.is_extra ? 0 : domain_rate_check(s, a->r.address, recipients, why_r);
}

void sending_rate_count(struct store *s, const struct account *a, size_t recipients)
{
    struct key k;
    char text[48];
    struct usage u = usage_get(s, a);
    if (u.hourly.alone) {
        u.hour.recipients += (uint32_t)recipients;
        struct buf *b = batch_value(s);
        record_queue_rate_write(b, &u.hour);
        batch_put(s, TABLE_QUEUE_RATE, key_u64(&k, a->id), buf_slice(b));
    }
    if (u.daily_max) {
        snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64, u.hour.hour / 24, u.today + recipients);
        batch_attribute_set(s, owner_account(a->id), SLICE_LITERAL(USER_SENT_TODAY), slice_str(text));
    }
    if (!u.hourly.is_extra)
        domain_rate_count(s, a->r.address, recipients);
}
