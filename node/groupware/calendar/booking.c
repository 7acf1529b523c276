/* The search for conflicting room bookings (booking.h). */
#include "node/groupware/calendar/booking.h"

#include "base/clock.h"
#include "node/core/runtime/frame.h"
#include "node/groupware/calendar/default_zone.h"

#define HORIZON_S (ICAL_DAY_S * 366 * 10) /* two series are compared for at least half of this */

struct search {
    const struct booking *booking;
    struct ical_range range;
    struct arena arena;
    struct buf items; /* struct calendar_item: the event, and the others in the range */
    int64_t later_s;  /* the earliest start of another booking in the range's second half, or after it */
};

static bool other_add(void *arg, const struct dav_item *item)
{
    struct search *s = arg;
    if (item->version == s->booking->replaced || item->component != DAV_VEVENT)
        return true;
    if (item->start_s > s->range.end - HORIZON_S / 2 && item->start_s < s->later_s)
        s->later_s = item->start_s;
    if (item->start_s <= s->range.end) {
        struct calendar_item other = {.text = arena_copy(&s->arena, item->summary)};
        buf_append(&s->items, &other, sizeof other);
    }
    return true;
}

static void conflict_mark(const struct booking *b, const struct ical_instance *wanted)
{
    if (b->entry_n)
        b->is_taken[wanted->entry < b->entry_n ? wanted->entry : b->entry_n - 1] = true;
}

/* Both lists are sorted by start. */
static void overlaps_mark(const struct booking *b, const struct calendar_item *own, const struct calendar_item *other)
{
    for (size_t i = 0, k = 0; i < own->instance_n && k < other->instance_n; i++) {
        const struct ical_instance *wanted = &own->instances[i], *taken = other->instances;
        while (k < other->instance_n && (taken[k].busy == ICAL_FREE || taken[k].end <= wanted->start))
            k++;
        if (k == other->instance_n || taken[k].start >= wanted->end || wanted->busy == ICAL_FREE)
            continue;
        conflict_mark(b, wanted);
        if (b->refusal && (!b->refusal->has_conflict || wanted->start < b->refusal->conflict.start)) {
            b->refusal->has_conflict = true;
            b->refusal->conflict = *wanted;
        }
    }
}

static int range_search(struct search *s)
{
    const struct booking *b = s->booking;
    struct calendar_caller caller = b->caller;
    caller.arena = &s->arena;
    caller.zone = calendar_default_zone(b->view, &s->arena);
    buf_append(&s->items, &(struct calendar_item){.text = b->summary}, sizeof(struct calendar_item));
    s->later_s = INT64_MAX;
    store_dav_span_each(b->view, &b->calendar, s->range.start, b->span.end, other_add, s);
    struct calendar_item *items = (struct calendar_item *)s->items.base;
    size_t n = buf_len(&s->items) / sizeof *items;
    int64_t end_s = b->span.end < s->range.end ? b->span.end : s->range.end;
    int rc = calendar_instances(&caller, (struct ical_range){s->range.start, end_s}, items, n);
    for (size_t i = 0; i < n && rc == 0; i++) {
        if (items[i].is_incomplete)
            memset(b->is_taken, true, b->entry_n);
        else if (i > 0)
            overlaps_mark(b, &items[0], &items[i]);
        if (caller.frame)
            frame_yield(caller.frame);
    }
    for (size_t i = 0; b->longest_s && i < items[0].instance_n; i++) {
        if (items[0].instances[i].end - items[0].instances[i].start <= b->longest_s)
            continue;
        conflict_mark(b, &items[0].instances[i]);
        if (b->refusal)
            b->refusal->is_too_long = true;
    }
    buf_close(&s->items);
    arena_close(&s->arena);
    return rc;
}

int booking_search(const struct booking *b)
{
    int rc = 0;
    bool has_future = b->span.end - ICAL_DAY_S > b->now_s; /* a span is padded by a day */
    for (int64_t start = has_future ? i64_max(b->span.start, b->now_s) : b->span.start;
         start < b->span.end && rc == 0;) {
        struct search s = {b, .range = {start, (start > b->now_s ? start : b->now_s) + HORIZON_S}};
        rc = range_search(&s);
        start = s.later_s;
    }
    return rc;
}

int booking_check(struct services *s, Merlion__DavChange *put, bool *is_taken_r)
{
    struct booking b = {.caller = {.service = s->calendar, .account = put->account},
                        .summary = slice_make(put->item->summary.data, put->item->summary.len),
                        .span = {put->item->start_s, put->item->end_s},
                        .replaced = put->if_version,
                        .now_s = clock_wall_ms() / 1000,
                        .is_taken = is_taken_r,
                        .entry_n = 1};
    *is_taken_r = false;
    int rc = store_view_open(s->store, &b.view);
    if (rc)
        return rc;
    rc = store_dav_collection_get(b.view, put->account, DAV_ID_CALENDAR, &b.calendar);
    if (rc == 0 && put->item->component == DAV_VEVENT)
        rc = booking_search(&b);
    store_view_close(&b.view);
    put->check_collection = true;
    put->if_collection = b.calendar.version;
    return rc;
}
