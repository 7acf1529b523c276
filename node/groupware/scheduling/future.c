/* Finds and removes the future occurrences of a meeting. On a scheduler. */
#include "node/groupware/scheduling/future.h"

#define FIRST_WINDOW_S (32 * ICAL_DAY_S) /* an endless series cannot be expanded in one go */

enum { WINDOW_GROWTH = 16 };

bool future_find(struct scheduler *s, const struct copy *c, int64_t *start_r)
{
    const struct itip_meeting *m = c->meeting;
    struct calendar_caller caller = scheduler_caller(s);
    int64_t end_s = i64_max(s->itip.now_s, c->item.start_s), last_s = i64_min(c->item.end_s, ICAL_TIME_MAX);
    for (int64_t window_s = FIRST_WINDOW_S; m && !itip_is_canceled(m->master) && end_s < last_s && !s->error;
         window_s *= WINDOW_GROWTH) {
        end_s = i64_min(end_s + window_s, last_s);
        struct calendar_item item = {.text = c->text};
        plan_check(s, calendar_instances(&caller, (struct ical_range){s->itip.now_s, end_s}, &item, 1));
        for (size_t i = 0; i < item.instance_n; i++) {
            *start_r = item.instances[i].start;
            if ((*start_r >= s->itip.now_s || !(c->item.flags & DAV_ITEM_RECURRING)) &&
                !itip_is_canceled(itip_find(&m->entries, item.instances[i].recurrence_id)))
                return true;
        }
        *start_r = s->itip.now_s;
        if (item.is_incomplete)
            return true;
    }
    return false;
}

struct itip_meeting *future_remove(struct scheduler *s, const struct copy *c)
{
    struct itip *t = &s->itip;
    struct itip_meeting *m = c->meeting;
    if (!(c->item.flags & DAV_ITEM_RECURRING) || (m->master && !itip_end_before(t, m, t->now_s)))
        return NULL;
    ICAL_EACH_ENTRY(entry, m->top) { /* a past occurrence may have been postponed */
        if (!itip_id(entry) || itip_key(t, ical_property(entry, "DTSTART")) < t->now_s)
            continue;
        if (m->master)
            itip_exclude(t, m->master, itip_id(entry));
        ical_remove(entry);
    }
    return itip_open(t, m->top);
}
