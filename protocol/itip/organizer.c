/* The organizer's side of scheduling (RFC 6638 3.2.1, 4.2). Pure. */
#include "protocol/itip/itip.h"

static void param_copy(struct ical_node *to, const struct ical_node *from, const char *name)
{
    struct slice value = ical_param(from, name);
    if (value.n > 0 && !slice_eq(value, ical_param(to, name)))
        ical_param_set(to, name, value);
}

/* Such an override exists only to hold answers. */
static bool repeats_master(struct itip *t, const struct itip_meeting *m, const struct ical_node *entry)
{
    return itip_same(t, entry, itip_derive(t, m, itip_id(entry)), ITIP_TIMES | ITIP_TEXTS);
}

/* ---- an edit ---- */

static void overrides_restore(struct itip *t, const struct itip_edit *e)
{
    ICAL_EACH_ENTRY(old, e->before->top) {
        if (itip_entry(t, e->after, itip_id(old)) || !repeats_master(t, e->before, old) ||
            !itip_keeps(t, e->before, e->after, itip_key(t, itip_id(old))))
            continue;
        struct ical_node *entry = itip_derive(t, e->after, itip_id(old));
        if (entry)
            ical_append(e->after->top, entry);
    }
    itip_reindex(t, e->after);
}

/* An occurrence that returns to the series gets an override, so that only its answers are reset. */
static void returns_detach(struct itip *t, const struct itip_edit *e)
{
    for (size_t i = 0; i < e->before->excluded.n; i++) {
        const struct itip_slot *id = &e->before->excluded.slots[i];
        bool returns = id->key + ICAL_DAY_S > t->now_s && !itip_find(&e->after->entries, id->key) &&
                       (i == 0 || id->key != id[-1].key);
        struct ical_node *entry = returns ? itip_derive(t, e->after, id->node) : NULL;
        if (entry && itip_produces(t, e->after, id->key))
            ical_append(e->after->top, entry);
    }
    itip_reindex(t, e->after);
}

/* Members of a list get a line of their own when they answer. */
static void members_restore(struct itip *t, struct ical_node *entry, const struct ical_node *old)
{
    struct itip_index present = itip_attendees(t, entry);
    ICAL_EACH_PROPERTY(attendee, old, "ATTENDEE") {
        struct slice list = slice_from(ical_param(attendee, "MEMBER"), strlen("mailto:"));
        if (list.n > 0 && itip_find(&present, (int64_t)itip_address_key(list)) &&
            !itip_find(&present, (int64_t)itip_address_key(itip_address(attendee))))
            ical_append(entry, ical_clone(t->arena, attendee));
    }
}

static void answers_settle(struct itip *t, const struct itip_edit *e, struct ical_node *entry,
                           const struct ical_node *old, bool is_moved)
{
    struct itip_index stored = itip_attendees(t, is_moved ? NULL : old);
    bool is_shortened = old && !itip_same(t, entry, old, ITIP_TIMES);
    ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE") {
        if (!itip_is_server_agent(attendee) || itip_party_has(e->owner, attendee, false))
            continue;
        uint64_t key = itip_address_key(itip_address(attendee));
        const struct ical_node *was = itip_find(&stored, (int64_t)key);
        bool is_ours = is_moved || (e->merges && was) || number_map_get(e->colleagues, key, NULL);
        bool asks_again =
            ical_param_is(attendee, "SCHEDULE-FORCE-SEND", "REQUEST") && itip_answer_is(attendee, "NEEDS-ACTION");
        if (is_ours && !asks_again && !slice_ieq(itip_answer(attendee), itip_answer(was)))
            ical_param_set(attendee, "PARTSTAT", itip_answer(was));
        if (is_moved || (is_shortened && itip_answer_is(attendee, "NEEDS-ACTION")))
            ical_param_set(attendee, "RSVP", SLICE_LITERAL("TRUE"));
        if (is_moved)
            ical_param_remove(attendee, ITIP_MAIL_STAMP);
        param_copy(attendee, was, "SCHEDULE-STATUS");
        param_copy(attendee, was, ITIP_MAIL_STAMP);
    }
}

/* RFC 5546 2.1.4. */
static void sequence_settle(struct itip *t, const struct itip_edit *e, struct ical_node *entry,
                            const struct ical_node *old, bool is_moved)
{
    bool is_shortened =
        entry == e->after->master && (itip_excludes_more(e->after, e->before) ||
                                      itip_excludes_more(e->before, e->after) || !itip_same(t, entry, old, ITIP_TIMES));
    uint64_t least =
        itip_sequence(old) + (is_moved || is_shortened || itip_is_canceled(entry) != itip_is_canceled(old));
    if (itip_sequence(entry) < least)
        itip_number_set(entry, "SEQUENCE", least);
    ical_remove_all(entry, ITIP_SENT_SEQUENCE);
    bool is_unsent =
        !is_moved && (is_shortened || itip_sequence(entry) == least) && itip_same(t, entry, old, ITIP_TEXTS);
    if (is_unsent && itip_sent_sequence(old) < itip_sequence(entry))
        itip_number_set(entry, ITIP_SENT_SEQUENCE, itip_sent_sequence(old));
}

/* If an occurrence returns to the series, the series is sent again, and must outrank the override. */
static void reversions_settle(struct itip *t, const struct itip_edit *e)
{
    ICAL_EACH_ENTRY(old, e->before->top) {
        if (itip_entry(t, e->after, itip_id(old)) || !itip_derive(t, e->after, itip_id(old)) ||
            repeats_master(t, e->before, old) || !itip_keeps(t, e->before, e->after, itip_key(t, itip_id(old))))
            continue;
        uint64_t least =
            1 + itip_sequence(itip_sequence(old) > itip_sequence(e->before->master) ? old : e->before->master);
        if (itip_sequence(e->after->master) < least)
            itip_number_set(e->after->master, "SEQUENCE", least);
        ical_remove_all(e->after->master, ITIP_SENT_SEQUENCE);
    }
}

void itip_organizer_edit(struct itip *t, const struct itip_edit *e)
{
    if (e->merges && e->before)
        overrides_restore(t, e);
    bool is_same_rule = e->before && itip_same(t, e->before->master, e->after->master, ITIP_TIMES);
    if (is_same_rule && !e->least_sequence)
        returns_detach(t, e);
    ICAL_EACH_ENTRY(entry, e->after->top) {
        const struct ical_node *old = itip_occurrence(t, e->before, itip_id(entry));
        bool returns = !old && is_same_rule && itip_find(&e->before->excluded, itip_key(t, itip_id(entry)));
        old = returns ? e->before->master : old;
        bool is_moved = e->least_sequence || returns ||
                        (old && (entry == e->after->master ? itip_adds(t, e->before, e->after, !is_same_rule)
                                                           : !itip_same(t, entry, old, ITIP_TIMES)));
        if (e->merges)
            members_restore(t, entry, old);
        answers_settle(t, e, entry, old, is_moved);
        if (old && !e->is_sent)
            sequence_settle(t, e, entry, old, is_moved);
        if (itip_sent_sequence(entry) < e->least_sequence)
            ical_remove_all(entry, ITIP_SENT_SEQUENCE);
        if (itip_sequence(entry) < e->least_sequence)
            itip_number_set(entry, "SEQUENCE", e->least_sequence);
    }
    if (e->before && !e->is_sent)
        reversions_settle(t, e);
}

/* ---- what an attendee is told ---- */

static bool is_invited(const struct ical_node *entry, const struct itip_party *party)
{
    const struct ical_node *attendee = itip_attendee(entry, party, false);
    attendee = attendee ? attendee : itip_attendee(entry, party, true);
    return attendee && itip_is_server_agent(attendee);
}

struct itip_meeting *itip_view(struct itip *t, const struct itip_meeting *m, const struct itip_party *party)
{
    if (!m)
        return NULL;
    struct ical_node *top = itip_frame(t, m), *master = NULL;
    for (size_t i = 0; i < m->entries.n; i++) { /* the master is first */
        const struct ical_node *entry = m->entries.slots[i].node;
        if (is_invited(entry, party)) {
            struct ical_node *own = ical_append(top, ical_clone(t->arena, entry));
            if (!ical_property(own, "ORGANIZER"))
                ical_add(own, "ORGANIZER", itip_mailto(t->arena, itip_address(itip_organizer(m))));
            master = entry == m->master ? own : master;
        } else if (master) {
            itip_exclude(t, master, itip_id(entry));
        }
    }
    return itip_open(t, top);
}

struct itip_meeting *itip_updates(struct itip *t, const struct itip_meeting *before, struct itip_meeting *after)
{
    if (!after || itip_is_canceled(after->master))
        return NULL;
    if (after->master &&
        (!before || !itip_same(t, before->master, after->master, ITIP_CONTENT) || itip_excludes_more(before, after)))
        return after;
    if (before && before->master && !after->master) /* the series is canceled first */
        before = NULL;
    struct ical_node *top = itip_frame(t, after);
    ICAL_EACH_ENTRY(entry, after->top)
        if (!itip_is_canceled(entry) && !itip_same(t, entry, itip_occurrence(t, before, itip_id(entry)), ITIP_CONTENT))
            ical_append(top, ical_clone(t->arena, entry));
    return itip_open(t, top);
}

/* now: the canceled entry, which may have a note for the attendees, or NULL. */
static void cancellation_add(struct ical_node *top, const struct ical_node *old, const struct ical_node *now,
                             uint64_t sequence)
{
    if (!old || itip_is_canceled(old))
        return;
    struct ical_node *entry = ical_append(top, ical_clone(top->arena, old));
    ical_set(entry, "STATUS", SLICE_LITERAL("CANCELLED"));
    if (ical_property(now, "COMMENT"))
        ical_set(entry, "COMMENT", ical_value(now, "COMMENT"));
    itip_number_set(entry, "SEQUENCE", sequence > itip_sequence(old) ? sequence : itip_sequence(old));
}

/* Removing an attendee keeps SEQUENCE, so that the others' answers and a later invitation stay valid. */
struct itip_meeting *itip_cancellations(struct itip *t, const struct itip_meeting *before,
                                        const struct itip_meeting *after, bool is_deleted)
{
    if (!before)
        return NULL;
    struct ical_node *top = itip_frame(t, before);
    uint64_t sequence = after ? itip_sequence(after->master) : 0;
    for (size_t i = 0; i < before->entries.n; i++) {
        const struct ical_node *old = before->entries.slots[i].node, *now = itip_occurrence(t, after, itip_id(old));
        if (now && !itip_is_canceled(now))
            continue;
        cancellation_add(top, old, now, is_deleted ? itip_sequence(old) + 1 : now ? itip_sequence(now) : sequence);
        if (old == before->master)
            return itip_open(t, top);
    }
    for (size_t i = 0; after && i < after->excluded.n; i++)
        if (!itip_entry(t, before, after->excluded.slots[i].node))
            cancellation_add(top, itip_derive(t, before, after->excluded.slots[i].node), NULL, sequence);
    for (size_t i = 0; after && i < after->entries.n; i++) {
        const struct ical_node *now = after->entries.slots[i].node;
        if (itip_is_canceled(now) && !itip_entry(t, before, itip_id(now)))
            cancellation_add(top, itip_derive(t, before, itip_id(now)), now, itip_sequence(now));
    }
    return itip_open(t, top);
}

/* ---- a reply ---- */

static bool answer_record(struct ical_node *entry, const struct ical_node *reply, const struct itip_party *party,
                          bool is_mailed)
{
    const struct ical_node *given = itip_attendee(reply, party, false);
    struct slice stamp = slice_first(ical_value(reply, "DTSTAMP"), ICAL_TIME_TEXT_SIZE);
    if (!given || itip_sequence(reply) < itip_sent_sequence(entry))
        return false;
    struct ical_node *attendee = itip_attendee_ensure(entry, party);
    if (!attendee || (is_mailed && slice_cmp(stamp, ical_param(attendee, ITIP_MAIL_STAMP)) < 0))
        return false;
    itip_answer_set(entry, party, itip_answer(given));
    ical_param_remove(attendee, "RSVP");
    ical_param_set(attendee, "SCHEDULE-STATUS", SLICE_LITERAL("2.0"));
    if (is_mailed && stamp.n > 0)
        ical_param_set(attendee, ITIP_MAIL_STAMP, stamp);
    return true;
}

/* An answer for the series also holds for overrides that exist only because of the answers of others. */
static bool series_answer(struct itip *t, struct itip_meeting *m, const struct ical_node *reply,
                          const struct itip_party *party, bool is_mailed)
{
    struct slice earlier = itip_answer(itip_attendee(m->master, party, false));
    if (m->master && !answer_record(m->master, reply, party, is_mailed))
        return false;
    ICAL_EACH_ENTRY(entry, m->top)
        if (slice_ieq(earlier, itip_answer(itip_attendee(entry, party, false))) && repeats_master(t, m, entry))
            answer_record(entry, reply, party, is_mailed);
    return m->master != NULL;
}

bool itip_reply_apply(struct itip *t, struct itip_meeting *m, const struct itip_meeting *reply,
                      const struct itip_party *party, bool is_mailed)
{
    bool is_applied = reply->master && series_answer(t, m, reply->master, party, is_mailed);
    ICAL_EACH_ENTRY(answer, reply->top) {
        struct ical_node *entry = itip_id(answer) ? itip_occurrence(t, m, itip_id(answer)) : NULL;
        if (!entry || !answer_record(entry, answer, party, is_mailed))
            continue;
        if (!entry->parent)
            ical_append(m->top, entry);
        is_applied = true;
    }
    itip_reindex(t, m);
    return is_applied;
}
