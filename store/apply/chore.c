#include "store/account_parts.h"
#include "store/apply/email_state.h"
#include "store/apply/audit_state.h"
#include "store/apply/dav_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/sieve_state.h"

/* What a small command left to do: Upkeep does a step of it, as long as there is any (node/operations/maintenance/chores.c proposes it).
 * A step touches no more messages than any other command.
 *
 *   CHORE_PURGE    a part that no mailbox has any more: messages, indexes, references to bodies; a share that is over;
 *                  the attributes of an owner that is gone
 *   CHORE_EXPUNGED what an account that is gone had noted of expunges; UIDLs of a mailbox that is
 *   CHORE_ACCOUNT  what is left of a removed account (store/account_parts.h)
 *   CHORE_JOIN     a mailbox that many copies were shown in: the second part's messages into the first
 *   CHORE_RELEASE  references of expunged messages to a body: nobody waits for the freeing, and done together it
 *                  changes far fewer pages
 *   CHORE_SWEEP    hashes of bodies that are gone (hashes.c)
 *   CHORE_KEEP     a mailbox that is gone, or was emptied: its messages, as if they had been expunged then (kept.c)
 *   CHORE_TRIM     of an account that has expunged more than it may keep
 *   CHORE_FORGET   what a removed account had expunged
 *   CHORE_STAGED   a copy under way; one that nobody went on with for an hour is purged
 *   CHORE_WARN     none of these: a user is to be told something (quota.c)
 *   CHORE_HIDDEN   nor this: an account waits for its activation (store/hidden.h)
 *
 * Upkeep also does the steps of a domain rename (op_domain_rename.c), of JMAP indexes (email_build.c) and of calendars (dav_kept.c). */

enum { PARTS_KEPT = 8 };

void chore_add(struct store *s, enum chore kind, uint64_t id)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_empty_write(b);
    batch_put(s, TABLE_CHORE, key_chore(&k, kind, id), buf_slice(b));
}

void chore_done(struct store *s, enum chore kind, uint64_t id)
{
    struct key k;
    batch_del(s, TABLE_CHORE, key_chore(&k, kind, id));
}

/* Drops up to *left records of one table under an id; true: none remain. */
static bool prefix_drop(struct store *s, enum table t, uint64_t id, unsigned *left)
{
    struct key k, found;
    struct slice key, v;
    while (batch_seek(s, t, key_u64(&k, id), &key, &v) && get_be64(key.p) == id) {
        if (*left == 0)
            return false;
        --*left;
        memcpy(found.b, key.p, key.n);
        batch_del(s, t, slice_make(found.b, key.n));
    }
    return true;
}

static void part_purge(struct store *s, uint64_t part)
{
    struct key k;
    struct slice key, v;
    struct store_message msg;
    unsigned left = s->step;
    while (batch_seek(s, TABLE_MESSAGE, key_u64(&k, part), &key, &v) && get_be64(key.p) == part) {
        uint32_t number = get_be32(key.p + 8);
        if (left == 0)
            return;
        if (!record_message_read(v, &msg)) {
            batch_fail(s, ERR_CORRUPT, "message", 0);
            return;
        }
        step_take(s, &left, &msg.keywords, 0);
        part_message_del(s, part, number, &msg);
        batch_content_unref(s, msg.email_id, 1);
    }
    if (prefix_drop(s, TABLE_RUNS, part, &left) && prefix_drop(s, TABLE_RUNS, PART_READ | part, &left) &&
        share_forget(s, part, &left) && prefix_drop(s, TABLE_ATTRIBUTE, part, &left))
        chore_done(s, CHORE_PURGE, part);
}

static void expunged_forget(struct store *s, uint64_t mailbox)
{
    unsigned left = s->step;
    if (prefix_drop(s, TABLE_EXPUNGED, mailbox, &left) && prefix_drop(s, TABLE_UIDL, mailbox, &left))
        chore_done(s, CHORE_EXPUNGED, mailbox);
}

/* ---- a mailbox that is gone, but can be had back ---- */

static void left_put(struct store *s, uint64_t id, struct left_record *l, const struct mailbox_record *m)
{
    struct key k;
    struct buf record = {0}, *b = batch_value(s);
    record_mailbox_write(&record, m);
    l->record = buf_slice(&record);
    record_left_write(b, l);
    batch_put(s, TABLE_CHORE, key_chore(&k, CHORE_KEEP, id), buf_slice(b));
    buf_close(&record);
}

/* Up to a step of the first part's messages. */
static void part_keep(struct store *s, const struct left_record *l, const struct mailbox_record *m, unsigned *left)
{
    const struct mailbox_part *p = &m->part[0];
    const struct leaving from = {.mailbox = l->mailbox, .modseq = l->modseq, .time_ms = l->time_ms, .r = m};
    struct account *a = batch_account(s, m->account);
    struct key k;
    struct slice key, v;
    struct store_message msg;
    bool kept = kept_wanted(s, a);
    for (; *left > 0 && batch_seek(s, TABLE_MESSAGE, key_u64(&k, p->id), &key, &v) && get_be64(key.p) == p->id;
         step_take(s, left, &msg.keywords, 0)) {
        uint32_t number = get_be32(key.p + 8);
        if (!record_message_read(v, &msg)) {
            batch_fail(s, ERR_CORRUPT, "message", 0);
            return;
        }
        part_message_del(s, p->id, number, &msg);
        msg.uid = number + p->shift;
        if (kept)
            kept_add(s, a, &from, &msg);
        else
            batch_content_unref(s, msg.email_id, 1);
    }
    if (kept)
        kept_trim(s, a);
}

static void mailbox_left(struct store *s, uint64_t id)
{
    struct key k;
    struct slice v;
    struct left_record l;
    struct mailbox_record m;
    unsigned left = s->step;
    bool found = batch_get(s, TABLE_CHORE, key_chore(&k, CHORE_KEEP, id), &v);
    if (!found || !record_left_read(arena_copy(&s->command_arena, v), &l) || !record_mailbox_read(l.record, &m)) {
        batch_fail(s, ERR_CORRUPT, "chore", 0);
        return;
    }
    part_keep(s, &l, &m, &left);
    if (left == 0 || !prefix_drop(s, TABLE_RUNS, m.part[0].id, &left) ||
        !prefix_drop(s, TABLE_RUNS, PART_READ | m.part[0].id, &left))
        return;
    memmove(&m.part[0], &m.part[1], --m.part_n * sizeof m.part[0]);
    if (m.part_n)
        left_put(s, id, &l, &m);
    else
        chore_done(s, CHORE_KEEP, id);
}

void mailbox_parts_drop(struct store *s, struct mailbox *m)
{
    if (m->r.exists > 0 && kept_wanted(s, batch_account(s, m->r.account))) {
        struct left_record l = {.mailbox = m->id, .modseq = s->modseq, .time_ms = s->st.time_ms};
        left_put(s, m->r.part[0].id, &l, &m->r);
        m->r.part_n = 0;
        return;
    }
    for (unsigned i = 0; i < m->r.part_n; i++)
        chore_add(s, CHORE_PURGE, m->r.part[i].id);
    m->r.part_n = 0;
}

/* ---- bodies of expunged messages ---- */

static uint64_t released(struct store *s, struct slice value)
{
    uint64_t refs = 0;
    if (!record_u64_read(value, &refs))
        batch_fail(s, ERR_CORRUPT, "chore", 0);
    return refs;
}

void chore_release(struct store *s, uint64_t email_id)
{
    struct key k;
    struct slice v, key = key_chore(&k, CHORE_RELEASE, email_id);
    uint64_t refs = batch_get(s, TABLE_CHORE, key, &v) ? released(s, v) : 0;
    struct buf *b = batch_value(s);
    record_u64_write(b, refs + 1);
    batch_put(s, TABLE_CHORE, key, buf_slice(b));
}

/* A step's worth, from the oldest mail on. */
static void bodies_release(struct store *s)
{
    struct key k;
    struct slice key, v;
    for (unsigned left = s->step;
         left > 0 && batch_seek(s, TABLE_CHORE, key_chore(&k, CHORE_RELEASE, 0), &key, &v) && key.p[0] == CHORE_RELEASE;
         left--) {
        uint64_t email_id = get_be64(key.p + 1), refs = released(s, v);
        chore_done(s, CHORE_RELEASE, email_id);
        batch_content_unref(s, email_id, refs);
    }
}

static void sweep_step(struct store *s, uint64_t from)
{
    uint64_t next = hashes_sweep(s, from);
    chore_done(s, CHORE_SWEEP, from);
    if (next)
        chore_add(s, CHORE_SWEEP, next);
}

/* ---- parts that become fewer ---- */

void chore_join_if_many(struct store *s, const struct mailbox *m)
{
    if (m->r.part_n > PARTS_KEPT)
        chore_add(s, CHORE_JOIN, m->id);
}

/* Up to a step of the second part's first messages go behind the first part's. Returns the UID behind the last one that
 * went, or 0: all did. */
static uint32_t messages_join(struct store *s, const struct mailbox_part *a, const struct mailbox_part *b)
{
    struct key k;
    struct slice key, v;
    struct store_message msg;
    uint32_t first = 0, last = 0;
    for (unsigned left = s->step;
         batch_seek(s, TABLE_MESSAGE, key_u64(&k, b->id), &key, &v) && get_be64(key.p) == b->id;
         step_take(s, &left, &msg.keywords, 0)) {
        uint32_t number = get_be32(key.p + 8), uid = number + b->shift;
        if (left == 0)
            return last + 1;
        if (!record_message_read(v, &msg)) {
            batch_fail(s, ERR_CORRUPT, "message", 0);
            return 0;
        }
        part_message_del(s, b->id, number, &msg);
        msg.modseq = msg.modseq < b->modseq ? b->modseq : msg.modseq;
        msg.added = msg.added < b->modseq ? b->modseq : msg.added;
        part_message_add(s, a->id, uid - a->shift, &msg);
        batch_runs_remove(s, b->id, number, number);
        batch_runs_append(s, a->id, uid - a->shift, uid - a->shift);
        seen_join(s, b, number, a, uid - a->shift);
        first = first ? first : uid;
        last = uid;
    }
    return 0;
}

static void parts_join(struct store *s, uint64_t mailbox)
{
    struct mailbox *m = batch_mailbox(s, mailbox);
    if (!m || m->r.part_n <= PARTS_KEPT) {
        chore_done(s, CHORE_JOIN, mailbox);
        return;
    }
    uint32_t next = messages_join(s, &m->r.part[0], &m->r.part[1]);
    m->dirty = true;
    if (next) {
        m->r.part[1].first = next;
    } else {
        seen_forget(s, m->r.part[1].id);
        m->r.part_n--;
        memmove(&m->r.part[1], &m->r.part[2], (m->r.part_n - 1) * sizeof m->r.part[0]);
    }
}

/* ---- copies that were given up ---- */

static bool staged_drop(struct store *s, uint64_t id, int64_t older_ms)
{
    struct key k;
    struct slice v;
    struct staged_record r;
    if (!batch_get(s, TABLE_CHORE, key_chore(&k, CHORE_STAGED, id), &v))
        return false;
    if (!record_staged_read(v, &r))
        batch_fail(s, ERR_CORRUPT, "chore", 0);
    if (s->st.time_ms - r.touched_ms < older_ms)
        return false;
    chore_done(s, CHORE_STAGED, id);
    chore_add(s, CHORE_PURGE, id);
    return true;
}

static bool chore_run(struct store *s, enum chore kind, uint64_t id)
{
    switch (kind) {
    case CHORE_PURGE:
        part_purge(s, id);
        return true;
    case CHORE_EXPUNGED:
        expunged_forget(s, id);
        return true;
    case CHORE_ACCOUNT:
        if (account_parts_purge(s, id))
            chore_done(s, CHORE_ACCOUNT, id);
        return true;
    case CHORE_JOIN:
        parts_join(s, id);
        return true;
    case CHORE_RELEASE:
        bodies_release(s);
        return true;
    case CHORE_SWEEP:
        sweep_step(s, id);
        return true;
    case CHORE_KEEP:
        mailbox_left(s, id);
        return true;
    case CHORE_TRIM:
        kept_trim_step(s, id);
        return true;
    case CHORE_FORGET:
        kept_forget_step(s, id);
        return true;
    case CHORE_STAGED:
        return staged_drop(s, id, STAGED_KEEP_MS);
    case CHORE_WARN:
    case CHORE_HIDDEN:
        return false;
    }
    batch_fail(s, ERR_CORRUPT, "chore", 0);
    return false;
}

/* The oldest of a kind. Kinds take turns: who makes more of one than Upkeep gets done does not stop the others, and bodies are freed all
 * the same. Copies under way come last: they are looked at when nothing else is left. */
static bool chore_next(struct store *s)
{
    struct key k;
    struct slice key, v;
    enum chore turn = (enum chore)(CHORE_PURGE + s->index / 2 % (CHORE_STAGED - CHORE_PURGE));
    bool found = batch_seek(s, TABLE_CHORE, key_chore(&k, turn, 0), &key, &v) && key.p[0] < CHORE_STAGED;
    return (found || batch_seek(s, TABLE_CHORE, slice_make(NULL, 0), &key, &v)) &&
           chore_run(s, (enum chore)key.p[0], get_be64(key.p + 1));
}

static bool kept_named(struct store *s, uint64_t id)
{
    struct key k;
    struct slice v;
    return batch_get(s, TABLE_CHORE, key_chore(&k, CHORE_KEEP, id), &v) && chore_run(s, CHORE_KEEP, id);
}

/* The other background work, in the order in which it is tried when no kept mail or chore is due. */
static const struct upkeep_step {
    unsigned period; /* it goes first at log indexes that are multiples of this, so that chores cannot starve it */
    bool (*run)(struct store *s);
    bool (*run_with_result)(struct store *s, Merlion__Result *r); /* instead of `run` */
} steps[] = {
    {7, .run = sieve_keys_purge},
    {3, .run_with_result = domain_rename_step},
    {3, .run = removal_step},
    {7, .run = audit_prune},
    {5, .run_with_result = email_upkeep},
    {4, .run = dav_upkeep},
    {6, .run = ownership_upkeep},
    {6, .run = removed_user_expire},
};

enum { PERIOD_ANY, PERIOD_MAX = 7 };

/* Tries the steps with that period until one has work. */
static bool steps_run(struct store *s, unsigned period, Merlion__Result *r)
{
    for (const struct upkeep_step *step = steps; step < steps + sizeof steps / sizeof *steps; step++)
        if ((period == PERIOD_ANY || step->period == period) &&
            (step->run ? step->run(s) : step->run_with_result(s, r)))
            return true;
    return false;
}

static bool upkeep_next(struct store *s, bool early, Merlion__Result *r)
{
    for (unsigned period = 1; period <= PERIOD_MAX; period++)
        if (s->index % period == 0 && steps_run(s, period, r))
            return true;
    /* They take turns, so that neither keeps the other waiting for ever. */
    bool has_worked = s->index % 2 ? kept_purge(s, early) || chore_next(s) : chore_next(s) || kept_purge(s, early);
    return has_worked || steps_run(s, PERIOD_ANY, r);
}

void op_upkeep(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__Upkeep *u = c->upkeep;
    if (u->staged)
        r->id = staged_drop(s, u->staged, 0);
    else if (u->keep)
        r->id = kept_named(s, u->keep);
    else
        r->id = upkeep_next(s, u->early, r);
}
