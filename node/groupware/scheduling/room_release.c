/* The leader's job that ends the future bookings of erased users. It walks all rooms, and so covers every way of removal. On a
 * scheduler. */
#include "base/domain_part.h"
#include "node/groupware/scheduling/future.h"
#include "node/groupware/scheduling/leavers.h"
#include "store/account_identity.h"
#include "store/hidden.h"
#include "store/ownership.h"
#include "store/removed_users.h"
#include "store/user_addresses.h"

#define RESTORE_GRACE_S (7 * ICAL_DAY_S)

enum { RECORDS_PER_RUN = 5000 }; /* and the rest of the last room */

struct walk {
    struct scheduler *scheduler;
    uint64_t after; /* the last account that is done */
    unsigned records;
    int error;
    bool has_more;
};

/* A restore brings users back one by one, so an organizer may only be missing yet. */
static bool is_settled(struct scheduler *s, const struct store_account *room)
{
    char own[IDENTITY_TEXT_SIZE];
    struct store_account hidden;
    for (uint64_t id = 0; (id = store_hidden_next(s->view, id));)
        if (store_account_get_any(s->view, id, &hidden) == 0 &&
            slice_eq(domain_part(hidden.address), domain_part(room->address)))
            return false;
    bool is_restored = (const char *)account_ref_make(s->view, room, own).identity.p != own;
    return store_domain_is_writable(s->view, domain_part(room->address)) &&
           (!is_restored || room->created_ms / 1000 + RESTORE_GRACE_S < s->itip.now_s);
}

/* Without reading the item. The only binding of a booking is that of its organizer. */
static bool may_be_orphaned(struct scheduler *s, const struct dav_item *item)
{
    AUTO_ARENA arena = {};
    struct store_account organizer;
    struct slice id = schedule_tag_organizer(item->schedule_tag);
    struct bindings b = bindings_read(s->view, &arena, item->account, id.n > 0 ? (struct slice){0} : item->summary);
    id = b.lines.n > 0 ? ical_param(b.lines.slots[0].node, "ID") : id;
    return id.n > 0 && store_dav_account_find(s->view, id, &organizer) != 0 &&
           !store_dav_account_is_removed(s->view, id);
}

static bool booking_release(void *arg, const struct dav_item *item)
{
    struct walk *w = arg;
    struct scheduler *s = w->scheduler;
    struct copy c = {.item = *item};
    struct store_account organizer;
    int64_t start;
    w->records++;
    frame_yield(&s->frame);
    if (!may_be_orphaned(s, item))
        return true;
    copy_read(s, &c);
    if (c.organizer_id.n == 0 || copy_organizer_find(s, &c, &organizer) || !future_find(s, &c, &start))
        return true;
    const struct itip_meeting *past = future_remove(s, &c);
    Merlion__DavChange *put = past ? copy_put(s, &c, past, false) : NULL;
    (put ? put : copy_change(s, &c, DAV_ACTION(DELETE)))->ignores_quota = true;
    return !plan_is_full(s);
}

/* One command changes one room, so a room that refuses it holds up no other. */
static bool room_visit(void *arg, uint64_t account, struct slice attribute)
{
    struct walk *w = arg;
    struct scheduler *s = w->scheduler;
    struct store_account room;
    struct dav_collection calendar;
    if (attribute.n > 0 && store_account_get(s->view, account, &room) == 0 && is_settled(s, &room) &&
        store_dav_collection_get(s->view, account, DAV_ID_CALENDAR, &calendar) == 0)
        store_dav_span_each(s->view, &calendar, s->itip.now_s, INT64_MAX, booking_release, w);
    w->after = account;
    w->has_more = ++w->records >= RECORDS_PER_RUN || s->command->dav_write->n_changes > 0;
    frame_yield(&s->frame);
    return !w->has_more;
}

static void walk_run(struct scheduler *s)
{
    struct walk *w = s->arg;
    w->scheduler = s;
    do {
        w->has_more = false;
        if (plan_begin(s, 0) == 0)
            store_user_attribute_each(s->view, SLICE_LITERAL(ROOM_ATTRIBUTE), w->after, room_visit, w);
        bool is_full = plan_is_full(s);
        w->error = s->command->dav_write->n_changes > 0 ? plan_commit(s) : s->error;
        w->after -= is_full && w->error == 0; /* the same room again */
    } while (w->has_more && w->error == 0 && w->records < RECORDS_PER_RUN);
}

int room_release_run(struct background_job *job)
{
    uint64_t *after = job->state;
    struct walk w = {.after = *after};
    int rc = scheduling_wait(job->services, walk_run, &w);
    *after = w.has_more ? w.after : 0;
    return rc ? rc : w.error == ERR_CONFLICT ? 0 : w.error;
}
