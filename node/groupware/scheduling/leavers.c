/* Lists, cancels and hands over the future meetings of a leaver, and declines those of a room. On a scheduler.
 *
 * Calendar programs refuse a new organizer for a meeting that they have. So the successor invites everybody to a copy with a new
 * UID, which inherits the rooms, and then the original is canceled. */
#include "node/groupware/scheduling/leavers.h"

#include "base/clock.h"
#include "node/groupware/scheduling/future.h"

#include <stdio.h>

enum { STEP_MS = 1000, UID_SIZE = 48 };

/* ---- the walk over the calendars, by collection and name ---- */

struct search {
    struct scheduler *scheduler;
    const struct leaver_meetings *after;
    struct dav_item *item;
};

static bool item_consider(void *arg, const struct dav_item *item)
{
    const struct search *search = arg;
    frame_yield(&search->scheduler->frame);
    if (item->component == DAV_VEVENT && item->end_s >= search->scheduler->itip.now_s)
        *search->item = *item;
    return search->item->version == 0;
}

static bool collection_search(void *arg, const struct dav_collection *c)
{
    const struct search *search = arg;
    const struct leaver_meetings *after = search->after;
    if (c->kind == DAV_KIND_CALENDAR && c->id >= after->collection)
        store_dav_item_each(search->scheduler->view, c, slice_str(c->id == after->collection ? after->name : ""),
                            item_consider, arg);
    return search->item->version == 0;
}

/* Begins a plan, and reads the next event that may lie ahead. False: there is none, or s->error is set. */
static bool event_next(struct scheduler *s, const struct leaver_meetings *m, struct copy *c_r)
{
    *c_r = (struct copy){0};
    if (plan_begin(s, 0) != 0 || !plan_check(s, store_account_get(s->view, m->account, &c_r->account)))
        return false;
    store_dav_collection_each(s->view, m->account, collection_search, &(struct search){s, m, &c_r->item});
    copy_read(s, c_r);
    return c_r->item.version && s->error == 0;
}

static void event_pass(struct leaver_meetings *m, const struct dav_item *item)
{
    m->collection = item->collection;
    snprintf(m->name, sizeof m->name, "%.*s", (int)item->name.n, (const char *)item->name.p);
}

/* The most that an occurrence has. 0: it is no future meeting of this organizer. */
static int64_t guests_count(struct scheduler *s, const struct copy *c, int64_t *start_r)
{
    int64_t most = 0;
    if (!copy_is_organized_by(s, c, &c->account))
        return 0;
    const struct itip_party *own = party_make(s, &c->account, c->meeting, NULL, NULL);
    ICAL_EACH_ENTRY(entry, c->meeting->top) {
        int64_t n = 0;
        ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE")
            n += !itip_party_has(own, attendee, false);
        most = i64_max(most, n);
    }
    return most > 0 && future_find(s, c, start_r) ? most : 0;
}

static bool is_future_booking(struct scheduler *s, const struct copy *c, int64_t *start_r)
{
    return itip_organizer(c->meeting) && future_find(s, c, start_r);
}

/* ---- the list ---- */

struct listing {
    struct leaver_meetings walk;
    json_t *rows;
};

static void list_run(struct scheduler *s)
{
    struct listing *l = s->arg;
    s->client.account = l->walk.account;
    for (struct copy c; s->error == 0 && event_next(s, &l->walk, &c); event_pass(&l->walk, &c.item)) {
        int64_t start = 0, guests = guests_count(s, &c, &start);
        if (l->walk.is_room ? is_future_booking(s, &c, &start) : guests > 0)
            json_array_append_new(l->rows,
                                  json_pack("{s:I, s:b, s:b, s:I}", "next_ms", (json_int_t)start * 1000, "recurring",
                                            (c.item.flags & DAV_ITEM_RECURRING) != 0, "private",
                                            (c.item.flags & DAV_ITEM_PRIVATE) != 0, "attendees", (json_int_t)guests));
    }
    l->walk.error = s->error;
}

json_t *leaver_meetings_list(struct services *services, uint64_t account, bool is_room)
{
    struct listing l = {.walk = {.account = account, .is_room = is_room}, .rows = json_array()};
    if (scheduling_wait(services, list_run, &l) == 0 && l.walk.error == 0)
        return l.rows;
    json_decref(l.rows);
    return NULL;
}

/* ---- writing ---- */

/* m: NULL deletes the target. */
static int meeting_write(struct scheduler *s, struct scheduling_write w, const struct itip_meeting *m)
{
    static const struct session_peer peer = {.address = "127.0.0.1"};
    w.peer = &peer;
    w.may_mail = true;
    w.content = m ? ical_written(m->top) : (struct slice){0};
    return s->error ? s->error : scheduling_write(s->worker, &s->frame, &w);
}

static void people_replace(struct scheduler *s, struct ical_node *entry, const struct copy *old,
                           const struct store_account *successor)
{
    struct slice mailto = itip_mailto(&s->arena, successor->address), name = colleague_name(s->view, successor);
    struct buf note = {0};
    ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE") {
        struct slice address = itip_address(attendee);
        ical_param_set(attendee, "PARTSTAT", SLICE_LITERAL("NEEDS-ACTION"));
        ical_param_set(attendee, "RSVP", SLICE_LITERAL("TRUE"));
        if (calendar_address_is(s->view, &old->account, address) || calendar_address_is(s->view, successor, address) ||
            binding_is_lost(&old->bindings, address))
            ical_remove(attendee);
        frame_yield(&s->frame);
    }
    buf_printf(&note, "This meeting replaces the one that %.*s organized.", (int)old->account.address.n,
               (const char *)old->account.address.p);
    if (!ical_property(entry, "COMMENT"))
        ical_add_text(entry, "COMMENT", buf_slice(&note));
    buf_close(&note);
    ical_remove_all(entry, "ORGANIZER");
    ical_param_set(ical_add(entry, "ORGANIZER", mailto), "CN", name);
    struct ical_node *chair = ical_add(entry, "ATTENDEE", mailto);
    ical_param_set(chair, "CN", name);
    ical_param_set(chair, "PARTSTAT", SLICE_LITERAL("ACCEPTED"));
}

static int successor_write(struct scheduler *s, const struct leaver_meetings *m, const struct copy *old)
{
    char name[UID_SIZE];
    struct copy heir;
    int n = snprintf(name, sizeof name, "%llx-%llx.ics", (unsigned long long)checksum64(old->item.uid),
                     (unsigned long long)m->since_ms);
    struct slice uid = slice_make(name, (size_t)n - strlen(".ics"));
    if (!copy_find(s, m->successor, uid, 0, &heir))
        return ERR_NOTFOUND;
    if (copy_is_organized_by(s, &heir, &heir.account))
        return s->error;
    struct ical_node *top = ical_clone(&s->arena, old->meeting->top);
    ICAL_EACH_ENTRY(entry, top) {
        itip_strip(entry);
        ical_set(entry, "UID", uid);
        people_replace(s, entry, old, &heir.account);
    }
    heir.item.name = heir.item.version ? heir.item.name : slice_str(name);
    return meeting_write(
        s,
        (struct scheduling_write){
            .target = heir.item, .schedules = true, .predecessor = m->account, .predecessor_uid = old->item.uid},
        itip_open(&s->itip, top));
}

/* ERR_CONFLICT: read it again. */
static int meeting_settle(struct scheduler *s, struct leaver_meetings *m, const struct copy *c)
{
    struct scheduling_write w = {.target = c->item};
    bool is_handed = m->successor && !(c->item.flags & DAV_ITEM_PRIVATE), has_agent = false;
    ITIP_EACH_ATTENDEE(attendee, c->meeting) {
        if (ical_param_is(attendee, "SCHEDULE-AGENT", "CLIENT")) { /* that client will tell nobody any more */
            ical_param_remove(attendee, "SCHEDULE-AGENT");
            has_agent = true;
        }
    }
    int rc = has_agent ? meeting_write(s, w, c->meeting) : is_handed ? successor_write(s, m, c) : 0;
    if (rc || has_agent)
        return rc ? rc : ERR_CONFLICT;
    w.schedules = true;
    rc = meeting_write(s, w, is_handed ? NULL : future_remove(s, c));
    *(is_handed ? &m->handed : &m->canceled) += rc == 0;
    return rc;
}

/* Deleting a room's booking declines it. */
static int booking_decline(struct scheduler *s, struct leaver_meetings *m, const struct copy *c)
{
    int64_t start;
    if (!is_future_booking(s, c, &start))
        return 0;
    int rc = meeting_write(s, (struct scheduling_write){.target = c->item, .schedules = true}, NULL);
    m->canceled += rc == 0;
    return rc;
}

static void step_run(struct scheduler *s)
{
    struct leaver_meetings *m = s->arg;
    int64_t end_ms = clock_steady_ms() + STEP_MS, start;
    struct copy c;
    s->client.account = m->account;
    for (unsigned conflicts = 0; s->error == 0 && (conflicts > 0 || clock_steady_ms() < end_ms);) {
        m->is_complete = !event_next(s, m, &c);
        if (m->is_complete)
            break;
        int rc = m->is_room ? booking_decline(s, m, &c) : guests_count(s, &c, &start) ? meeting_settle(s, m, &c) : 0;
        conflicts = rc == ERR_CONFLICT ? conflicts + 1 : 0;
        if (conflicts > 0 && conflicts < ATTEMPTS_MAX)
            continue;
        event_pass(m, &c.item);
        m->error = rc ? rc : m->error;
        if (rc != ERR_QUOTA && rc != ERR_DENIED) /* after these, another meeting may still succeed */
            plan_check(s, rc);
    }
    if (m->is_room && m->is_complete && s->error == 0 && jobs_count(s, 0, m->account) > 0)
        s->error = ERR_BUSY;
    m->error = s->error ? s->error : m->error;
    m->is_complete |= s->error != 0;
}

void leaver_meetings_step(void *meetings)
{
    struct leaver_meetings *m = meetings;
    int rc = scheduling_wait(m->services, step_run, m);
    m->error = rc ? rc : m->error;
    m->is_complete |= rc != 0;
}

void room_inherit(struct scheduler *s, struct copy *c, const struct store_account *organizer)
{
    struct store_account predecessor;
    struct copy old;
    if (!s->heir || c->item.version || !room_get(s->view, c->account.id, NULL) ||
        store_account_get(s->view, s->heir->predecessor, &predecessor) != 0 ||
        !copy_find(s, c->account.id, s->heir->predecessor_uid, 0, &old) || !copy_is_organized_by(s, &old, &predecessor))
        return;
    old.bindings = c->bindings;
    old.organizer_id = store_dav_account_id(s->view, organizer, arena_alloc(&s->arena, DAV_ACCOUNT_ID_SIZE));
    *c = old;
}
