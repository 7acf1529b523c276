#include "replication/core/clock_record.h"

#include "replication/core/core.h"
#include "replication/core/membership.h"
#include "store/clock_gap.h"
#include "store/setting_read.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* "TRUSTED_MS RENEWED". The state time cannot serve: it stands still in an idle cluster, and may be years ahead. */
#define TRUSTED_SETTING "member.time"
#define RENEWED_SETTING "renewed.time"

enum { RECORD_EVERY_MS = 10 * 60 * 1000 };

static int64_t number_of(struct slice text)
{
    return (int64_t)slice_u64_or(text, INT64_MAX / 4, 0);
}

/* A recovery or restore voids the record, because the age of a backup is no clock jump. */
static int64_t trusted_get(struct store_view *v)
{
    struct slice text = store_setting_text(v, TRUSTED_SETTING);
    const int64_t trusted_ms = number_of(slice_word(&text));
    return number_of(slice_word(&text)) == number_of(store_setting_text(v, RENEWED_SETTING)) ? trusted_ms : 0;
}

/* Trusted time must not resume before what has been stamped since the record. */
static int64_t last_trusted_get(struct replication *r, struct store_view *v)
{
    struct store_position p;
    store_position(r->store, &p);
    const int64_t recorded_ms = trusted_get(v), since_ms = p.time_ms - recorded_ms;
    return recorded_ms && since_ms > 0 && since_ms <= INT64_C(2) * RECORD_EVERY_MS ? p.time_ms : recorded_ms;
}

struct clock_record clock_record_read(struct replication *r)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(r->store, &v) != 0)
        return (struct clock_record){0};
    const struct clock_record record = {last_trusted_get(r, v),
                                        number_of(store_setting_text(v, CLOCK_CONFIRMED_SETTING))};
    return record;
}

static bool gaps_update(struct replication *r, struct store_view *v)
{
    AUTO_BUF text = {};
    struct clock_gaps gaps = clock_gaps_get(v);
    if (!clock_gaps_update(&gaps, replication_trusted_ms(r), replication_clock_jump_ms(r)))
        return false;
    clock_gaps_write(&gaps, &text);
    buf_put_u8(&text, 0);
    membership_record(r, CLOCK_GAPS_SETTING, (const char *)buf_slice(&text).p);
    return true;
}

static bool trusted_update(struct replication *r, struct store_view *v)
{
    char text[48];
    if (r->c.clock_jump_s == 0)
        return false;
    const int64_t now_ms = replication_trusted_ms(r);
    if (llabs(now_ms - trusted_get(v)) < RECORD_EVERY_MS)
        return false;
    (void)snprintf(text, sizeof text, "%" PRId64 " %" PRId64, now_ms,
                   number_of(store_setting_text(v, RENEWED_SETTING)));
    membership_record(r, TRUSTED_SETTING, text);
    return true;
}

/* If the upgrade is called off, an earlier release would leave the record to go stale, which later looks like a jump. */
bool clock_record_update(struct replication *r, struct store_view *v)
{
    return atomic_load(&r->clock_known) && !core_awaits_upgrade(r) && (gaps_update(r, v) || trusted_update(r, v));
}
