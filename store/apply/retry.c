#include "base/order.h"
#include "store/apply/queue_state.h"
#include "store/binary.h"

#include <stdlib.h>

/* A sender whose answer was lost sends its mail again, octet for octet: that is no second mail. A delivery leaves its
 * fingerprint (the message as it came, and its sender) with whom it went to, until the node that took it says that its
 * answer arrived (Command.told). What comes with the same fingerprint meanwhile goes to those alone who are not named:
 *
 *   first ──► delivered, remembered ──► answered ──told──► forgotten          the same again: a second mail
 *                      └── the answer was lost, or its node died ──► (an hour)    the same again: answered, not stored
 *
 * Whether an answer arrived is known a moment after it: so the first to meet a fingerprint is told ERR_CONFLICT, waits, and
 * comes with `again`. If an equal mail was delivered while it waited, that one's answer is as open: it waits once more. */

enum { FINGERPRINT = 16, LOOKS = 2, TARGETS_MAX = 16 * 1024 };
static const int64_t RECENT_MS = 3600 * 1000;

static bool fingerprint_given(const Merlion__Deliver *d)
{
    return d->fingerprint.len == FINGERPRINT;
}

/* Accounts have small numbers; addresses elsewhere the upper half. */
static uint64_t foreign_target(const Merlion__QueueRecipient *r)
{
    return checksum64(slice_str(r->address)) | (uint64_t)1 << 63;
}

/* They ascend: mail to a list is looked up in all that the list had so far, step after step. */
static bool has_target(const struct recent_record *r, uint64_t target)
{
    uint8_t key[8];
    put_le64(key, target);
    return r->targets.n && bsearch(key, r->targets.p, r->targets.n / sizeof key, sizeof key, order_le64);
}

static bool recent_get(struct store *s, const Merlion__Deliver *d, struct recent_record *r)
{
    struct slice v;
    *r = (struct recent_record){0};
    if (!fingerprint_given(d) || !batch_get(s, TABLE_RECENT, binary_slice(d->fingerprint), &v))
        return false;
    if (!record_recent_read(v, r))
        batch_fail(s, ERR_CORRUPT, "recent", 0);
    r->targets = arena_copy(&s->command_arena, r->targets);
    return s->st.time_ms - r->time_ms < RECENT_MS;
}

static bool any_known(const Merlion__Deliver *d, const struct recent_record *r)
{
    for (size_t i = 0; i < d->n_accounts; i++)
        if (has_target(r, d->accounts[i]))
            return true;
    for (size_t l = 0; d->enqueue && l < d->enqueue->n_legs; l++)
        for (size_t i = 0; i < d->enqueue->legs[l]->n_recipients; i++)
            if (has_target(r, foreign_target(d->enqueue->legs[l]->recipients[i])))
                return true;
    return false;
}

/* Takes recipients elsewhere out of the command that have it already; legs without any go, and an envelope without legs. */
static void legs_reduce(Merlion__Deliver *d, const struct recent_record *r)
{
    Merlion__Enqueue *q = d->enqueue;
    size_t legs = 0;
    for (size_t l = 0; q && l < q->n_legs; l++) {
        Merlion__QueueLeg *leg = q->legs[l];
        size_t n = 0;
        for (size_t i = 0; i < leg->n_recipients; i++)
            if (!has_target(r, foreign_target(leg->recipients[i])))
                leg->recipients[n++] = leg->recipients[i];
        leg->n_recipients = n;
        if (n)
            q->legs[legs++] = leg;
    }
    if (q)
        q->n_legs = legs;
    if (legs == 0)
        d->enqueue = NULL;
}

/* Accounts and, as those that are known were taken out, recipients elsewhere. Each comes in once, however often somebody sends
 * the same and leaves before the answer: the record has as many targets as the mail has. status: of each account, or NULL. */
static void targets_new(const Merlion__Deliver *d, const struct recent_record *r, const int32_t *status, struct buf *b)
{
    for (size_t i = 0; i < d->n_accounts; i++)
        if (!has_target(r, d->accounts[i]) && !(status && status[i]))
            buf_put_u64(b, d->accounts[i]);
    for (size_t l = 0; d->enqueue && l < d->enqueue->n_legs; l++)
        for (size_t i = 0; i < d->enqueue->legs[l]->n_recipients; i++)
            buf_put_u64(b, foreign_target(d->enqueue->legs[l]->recipients[i]));
    if (buf_len(b))
        qsort(b->base + b->start, buf_len(b) / 8, 8, order_le64);
}

static void targets_merge(struct slice a, struct slice b, struct buf *out)
{
    while (a.n && b.n) {
        struct slice *least = order_le64(a.p, b.p) <= 0 ? &a : &b;
        buf_append(out, least->p, 8);
        *least = slice_from(*least, 8);
    }
    buf_append_slice(out, a);
    buf_append_slice(out, b);
    if (buf_len(out) > TARGETS_MAX * 8) /* the same to ever other people: who is beyond may get it twice */
        buf_truncate(out, TARGETS_MAX * 8);
}

static void recent_drop(struct store *s, struct slice fingerprint)
{
    batch_del(s, TABLE_RECENT, fingerprint);
    s->st.recent--;
}

static bool is_crowded(const struct store *s)
{
    return s->st.format >= STORE_FORMAT_EQUAL_MAILS && s->st.recent >= s->recent_max;
}

/* What lies beside a new one goes if it is old: so the table never has much more than an hour's lost answers. It goes, too, when
 * the table is full. Who fills it with fingerprints that he chose to be low leaves others none to push out. */
static void neighbours_drop(struct store *s, struct slice fingerprint)
{
    uint8_t at[FINGERPRINT];
    struct slice key, v;
    struct recent_record r;
    bool has = batch_seek(s, TABLE_RECENT, fingerprint, &key, &v);
    for (unsigned i = 0; i < LOOKS && has; i++) {
        bool old = is_crowded(s) || (record_recent_read(v, &r) && s->st.time_ms - r.time_ms >= RECENT_MS);
        memcpy(at, key.p, FINGERPRINT);
        if (old)
            recent_drop(s, slice_make(at, FINGERPRINT));
        has = old ? batch_seek(s, TABLE_RECENT, slice_make(at, FINGERPRINT), &key, &v)
                  : batch_next(s, TABLE_RECENT, &key, &v);
    }
}

static void recent_put(struct store *s, const Merlion__Deliver *d, int64_t time_ms, struct slice targets)
{
    struct slice v, fingerprint = binary_slice(d->fingerprint);
    bool known = batch_get(s, TABLE_RECENT, fingerprint, &v);
    if (!known && s->st.recent >= s->recent_max)
        return;
    struct recent_record r = {.time_ms = time_ms, .targets = targets};
    struct buf *b = batch_value(s);
    record_recent_write(b, &r);
    batch_put(s, TABLE_RECENT, fingerprint, buf_slice(b));
    s->st.recent += !known;
}

bool retry_unsure(struct store *s, const Merlion__Deliver *d, uint64_t *of_r)
{
    struct recent_record r;
    if (!recent_get(s, d, &r) || !any_known(d, &r))
        return false;
    uint64_t of = s->st.format >= STORE_FORMAT_EQUAL_MAILS ? (uint64_t)r.time_ms : 0;
    if (d->again && (d->again_of == 0 || d->again_of == of))
        return false;
    *of_r = of;
    return true;
}

const uint64_t *retry_served(struct store *s, const Merlion__Deliver *d, size_t *n_r)
{
    struct recent_record r;
    *n_r = 0;
    if (!recent_get(s, d, &r))
        return NULL;
    uint64_t *have = arena_alloc(&s->command_arena, (d->n_accounts + 1) * sizeof *have);
    for (size_t i = 0; i < d->n_accounts; i++)
        if (has_target(&r, d->accounts[i]))
            have[(*n_r)++] = d->accounts[i];
    return have;
}

const uint64_t *retry_reduce(struct store *s, Merlion__Deliver *d, size_t *n_r)
{
    struct recent_record r;
    const uint64_t *have = retry_served(s, d, n_r);
    if (have && recent_get(s, d, &r))
        legs_reduce(d, &r);
    return have;
}

void retry_remember(struct store *s, const Merlion__Deliver *d, const int32_t *status)
{
    struct recent_record r;
    AUTO_BUF new = {}, targets = {};
    if (!fingerprint_given(d))
        return;
    bool live = recent_get(s, d, &r);
    if (!live)
        r = (struct recent_record){0};
    /* A later copy never extends the window. The time is also the record's version (Deliver.again_of), so it steps back. */
    int64_t time_ms = live && s->st.format >= STORE_FORMAT_DURABLE ? r.time_ms - 1 : s->st.time_ms;
    targets_new(d, &r, s->st.format >= STORE_FORMAT_EQUAL_MAILS ? status : NULL, &new);
    targets_merge(r.targets, buf_slice(&new), &targets);
    neighbours_drop(s, binary_slice(d->fingerprint));
    recent_put(s, d, time_ms, buf_slice(&targets));
}

void op_told(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    (void)s; /* retry_told did it all */
    (void)c;
    (void)r;
}

void retry_told(struct store *s, const ProtobufCBinaryData *told, size_t n)
{
    struct slice v;
    for (size_t i = 0; i < n && i < RETRY_TOLD_MAX; i++)
        if (told[i].len == FINGERPRINT && batch_get(s, TABLE_RECENT, binary_slice(told[i]), &v))
            recent_drop(s, binary_slice(told[i]));
}
