#include "store/tables/queue_schema.h"

#include "store/tables/fields.h"
#include "store/tables/place.h"

/* ---- keys ---- */

struct slice key_queue_state(void)
{
    return SLICE_LITERAL("q");
}

struct slice key_queue_leg(struct key *k, uint64_t item, uint32_t leg)
{
    return key_uid(k, item, leg);
}

struct slice key_queue_attempt(struct key *k, uint64_t item, uint32_t leg, uint32_t attempt)
{
    put_be64(k->b, item);
    put_be32(k->b + 8, leg);
    put_be32(k->b + 12, attempt);
    return slice_make(k->b, 16);
}

struct slice key_queue_due_prefix(struct key *k, struct slice destination)
{
    if (destination.n == 0 || destination.n > QUEUE_DESTINATION_MAX)
        return KEY_IMPOSSIBLE;
    memcpy(k->b, destination.p, destination.n);
    k->b[destination.n] = 0;
    return slice_make(k->b, destination.n + 1);
}

struct slice key_queue_due(struct key *k, struct slice destination, int64_t due_ms, uint64_t item, uint32_t leg)
{
    struct slice prefix = key_queue_due_prefix(k, destination);
    if (prefix.n > KEY_MAX)
        return prefix;
    put_be64(k->b + prefix.n, (uint64_t)due_ms);
    put_be64(k->b + prefix.n + 8, item);
    put_be32(k->b + prefix.n + 16, leg);
    return slice_make(k->b, prefix.n + QUEUE_DUE_TAIL);
}

bool key_queue_due_read(struct slice key, struct slice *destination_r, struct queue_due *d_r)
{
    size_t n = slice_find(key, 0);
    if (n == 0 || n > QUEUE_DESTINATION_MAX || key.n != n + 1 + QUEUE_DUE_TAIL)
        return false;
    *destination_r = slice_first(key, n);
    d_r->due_ms = (int64_t)get_be64(key.p + n + 1);
    d_r->item = get_be64(key.p + n + 9);
    d_r->leg = get_be32(key.p + n + 17);
    return true;
}

struct slice key_queue_lease(struct key *k, uint64_t node, uint64_t boot, uint64_t item, uint32_t leg)
{
    put_be64(k->b, node);
    put_be64(k->b + 8, boot);
    put_be64(k->b + 16, item);
    put_be32(k->b + 24, leg);
    return slice_make(k->b, 28);
}

struct slice key_queue_next(struct key *k, int64_t due_ms, struct slice destination)
{
    if (destination.n > KEY_MAX - 8)
        return KEY_IMPOSSIBLE;
    put_be64(k->b, (uint64_t)due_ms);
    if (destination.n)
        memcpy(k->b + 8, destination.p, destination.n);
    return slice_make(k->b, 8 + destination.n);
}

/* ---- values: the fixed part as fields (store/tables/fields.h), then a list where there is one ---- */

#define I struct store_queue_item
static const struct field item_fields[] = {U32(I, flags),
                                           U64(I, account),
                                           HASH(I, hash),
                                           U64(I, size),
                                           U32(I, skip),
                                           U32(I, legs),
                                           U64(I, received_ms),
                                           U64(I, expires_ms),
                                           BOOL(I, held),
                                           BOOL(I, canceled),
                                           BYTES(I, sender, QUEUE_ADDRESS_MAX),
                                           BYTES(I, envid, QUEUE_TEXT_MAX),
                                           BYTES(I, session, QUEUE_TEXT_MAX),
                                           FIELDS_END};

void record_queue_item_write(struct buf *b, const struct store_queue_item *r)
{
    fields_write(b, item_fields, r);
    if (r->flags & QUEUE_TRACKED) {
        buf_put_u64(b, r->submission);
        buf_put_u64(b, (uint64_t)r->release_ms);
    }
    if (!(r->flags & QUEUE_LOCAL))
        return;
    buf_put_u64(b, r->place.mailbox);
    buf_put_u64(b, (uint64_t)r->place.internal_ms);
    buf_put_u32(b, r->place.flags);
    buf_put_bytes(b, r->place.keywords);
}

bool record_queue_item_read(struct slice v, struct store_queue_item *r)
{
    struct reader in = {.in = v};
    r->id = 0;
    r->place = (struct queue_place){0};
    fields_read(&in, item_fields, r);
    bool is_tracked = !in.failed && (r->flags & QUEUE_TRACKED);
    r->submission = is_tracked ? read_u64(&in) : 0;
    r->release_ms = is_tracked ? (int64_t)read_u64(&in) : 0;
    if (!in.failed && (r->flags & QUEUE_LOCAL)) {
        r->place.mailbox = read_u64(&in);
        r->place.internal_ms = (int64_t)read_u64(&in);
        r->place.flags = read_u32(&in);
        r->place.keywords = read_bytes(&in, QUEUE_KEYWORDS_MAX);
    }
    return !in.failed && in.in.n == 0 && r->legs > 0 && r->legs <= RECIPIENTS_MAX;
}

#define L struct queue_leg_record
static const struct field leg_fields[] = {
    U32(L, l.state),       U32(L, l.attempts), U64(L, l.due_ms),
    U64(L, l.holder),      U64(L, l.boot),     U64(L, l.until_ms),
    BOOL(L, l.warned),     U8(L, history),     BYTES(L, l.destination, QUEUE_DESTINATION_MAX),
    U32(L, l.recipient_n), FIELDS_END};

void record_queue_leg_write(struct buf *b, const struct queue_leg_record *r)
{
    fields_write(b, leg_fields, r);
    buf_append_slice(b, r->recipients);
    if (r->l.unreported)
        buf_put_u8(b, 1);
}

enum { RECIPIENT_HAS_ALIAS = 0x80, RECIPIENT_HAS_VIA = 0x40, RECIPIENT_CROSSED = 0x20 }; /* in the notify byte */

void queue_recipient_put(struct buf *b, const struct store_queue_recipient *r)
{
    buf_put_bytes(b, r->address);
    buf_put_bytes(b, r->orcpt);
    buf_put_u8(b, (uint8_t)(r->notify | (r->alias.n ? RECIPIENT_HAS_ALIAS : 0) | (r->via.n ? RECIPIENT_HAS_VIA : 0) |
                            (r->crossed ? RECIPIENT_CROSSED : 0)));
    if (r->alias.n)
        buf_put_bytes(b, r->alias);
    if (r->via.n)
        buf_put_bytes(b, r->via);
}

bool queue_recipient_take(struct reader *in, struct store_queue_recipient *r)
{
    r->address = read_bytes(in, QUEUE_ADDRESS_MAX);
    r->orcpt = read_bytes(in, QUEUE_ADDRESS_MAX);
    uint8_t notify = read_u8(in);
    r->notify = notify & ~(uint32_t)(RECIPIENT_HAS_ALIAS | RECIPIENT_HAS_VIA | RECIPIENT_CROSSED);
    r->alias = notify & RECIPIENT_HAS_ALIAS ? read_bytes(in, QUEUE_ADDRESS_MAX) : SLICE_LITERAL("");
    r->via = notify & RECIPIENT_HAS_VIA ? read_bytes(in, QUEUE_ADDRESS_MAX) : SLICE_LITERAL("");
    r->crossed = notify & RECIPIENT_CROSSED;
    return !in->failed;
}

bool record_queue_leg_read(struct slice v, struct queue_leg_record *r)
{
    struct reader in = {.in = v};
    struct store_queue_recipient recipient;
    r->l.item = 0;
    r->l.leg = 0;
    fields_read(&in, leg_fields, r);
    r->recipients = in.in;
    if (in.failed || r->l.state > QUEUE_HELD || r->l.destination.n == 0 || r->l.recipient_n == 0 ||
        r->l.recipient_n > RECIPIENTS_MAX || r->l.due_ms < 0 || r->history > QUEUE_ATTEMPTS_KEPT)
        return false;
    for (unsigned i = 0; i < r->l.recipient_n; i++)
        if (!queue_recipient_take(&in, &recipient))
            return false;
    r->recipients.n -= in.in.n;
    r->l.unreported = in.in.n == 1 && in.in.p[0] == 1;
    return in.in.n == 0 || r->l.unreported;
}

#define T struct queue_attempt_record
static const struct field attempt_fields[] = {U64(T, a.at_ms),
                                              U64(T, a.node),
                                              BYTES(T, a.host, QUEUE_TEXT_MAX),
                                              BYTES(T, a.address, QUEUE_TEXT_MAX),
                                              BYTES(T, a.tls, QUEUE_TEXT_MAX),
                                              U32(T, reply_n),
                                              FIELDS_END};

void record_queue_attempt_write(struct buf *b, const struct queue_attempt_record *r)
{
    fields_write(b, attempt_fields, r);
    buf_append_slice(b, r->replies);
}

void queue_reply_put(struct buf *b, const struct store_queue_reply *r)
{
    buf_put_u8(b, (uint8_t)r->kind);
    buf_put_bytes(b, r->text);
    buf_put_bytes(b, r->recipients);
}

bool queue_reply_take(struct reader *in, struct store_queue_reply *r)
{
    r->kind = read_u8(in);
    r->text = read_bytes(in, QUEUE_REPLY_MAX);
    r->recipients = read_bytes(in, RECIPIENTS_MAX * (QUEUE_ADDRESS_MAX + 1));
    return !in->failed;
}

bool record_queue_attempt_read(struct slice v, struct queue_attempt_record *r)
{
    struct reader in = {.in = v};
    struct store_queue_reply reply;
    r->a.attempt = 0;
    fields_read(&in, attempt_fields, r);
    r->replies = in.in;
    if (in.failed || r->reply_n > RECIPIENTS_MAX)
        return false;
    for (unsigned i = 0; i < r->reply_n; i++)
        if (!queue_reply_take(&in, &reply))
            return false;
    return in.in.n == 0;
}

#define D struct store_queue_destination
static const struct field destination_fields[] = {U64(D, waiting), U64(D, held), U32(D, leased), U64(D, first_due_ms),
                                                  FIELDS_END};

void record_destination_write(struct buf *b, const struct store_queue_destination *r)
{
    fields_write(b, destination_fields, r);
    if (r->local_bytes)
        buf_put_u64(b, r->local_bytes);
}

bool record_destination_read(struct slice v, struct store_queue_destination *r)
{
    struct reader in = {.in = v};
    r->name = slice_make(NULL, 0);
    fields_read(&in, destination_fields, r);
    bool has_bytes = in.in.n > 0;
    r->local_bytes = has_bytes ? read_u64(&in) : 0;
    return !in.failed && in.in.n == 0 && has_bytes == (r->local_bytes > 0) && r->first_due_ms >= 0;
}

#define S struct queue_state_record
static const struct field state_fields[] = {U64(S, next_item), U64(S, items),   U64(S, recipients),
                                            U64(S, bytes),     U64(S, waiting), U64(S, leased),
                                            U64(S, held),      U64(S, late),    FIELDS_END};

void record_queue_state_write(struct buf *b, const struct queue_state_record *r)
{
    fields_write(b, state_fields, r);
    if (r->unreported)
        buf_put_u64(b, r->unreported);
}

bool record_queue_state_read(struct slice v, struct queue_state_record *r)
{
    struct reader in = {.in = v};
    fields_read(&in, state_fields, r);
    bool extended = in.in.n > 0;
    r->unreported = extended ? read_u64(&in) : 0;
    return !in.failed && in.in.n == 0 && extended == (r->unreported > 0);
}

#define R struct queue_rate_record
static const struct field rate_fields[] = {U64(R, hour), U32(R, recipients), FIELDS_END};

void record_queue_rate_write(struct buf *b, const struct queue_rate_record *r)
{
    fields_write(b, rate_fields, r);
}

bool record_queue_rate_read(struct slice v, struct queue_rate_record *r)
{
    return fields_read_all(v, rate_fields, r);
}

/* ---- what comes from elsewhere ---- */

static bool due_valid(struct slice key)
{
    struct slice destination;
    struct queue_due d;
    return key_queue_due_read(key, &destination, &d) && d.due_ms >= 0;
}

static bool name_valid(struct slice name)
{
    return name.n > 0 && name.n <= QUEUE_DESTINATION_MAX && slice_find(name, 0) == name.n;
}

bool record_queue_valid(enum table t, struct slice key, struct slice value)
{
    union {
        struct store_queue_item item;
        struct queue_leg_record leg;
        struct queue_attempt_record attempt;
        struct store_queue_destination destination;
        struct queue_state_record state;
        struct queue_rate_record rate;
        struct slice slice;
        uint64_t u64;
    } r;
    switch (t) {
    case TABLE_QUEUE:
        return record_queue_item_read(value, &r.item);
    case TABLE_QUEUE_LEG:
        return record_queue_leg_read(value, &r.leg) && name_valid(r.leg.l.destination);
    case TABLE_QUEUE_ATTEMPT:
        return record_queue_attempt_read(value, &r.attempt);
    case TABLE_QUEUE_DUE:
        return due_valid(key) && record_opaque_read(value, &r.slice) && r.slice.n == 0;
    case TABLE_QUEUE_LEASE:
        return record_u64_read(value, &r.u64);
    case TABLE_QUEUE_NEXT:
        return key.n > 8 && name_valid(slice_from(key, 8)) && record_opaque_read(value, &r.slice) && r.slice.n == 0;
    case TABLE_DESTINATION:
        return name_valid(key) && record_destination_read(value, &r.destination);
    case TABLE_QUEUE_STATE:
        return record_queue_state_read(value, &r.state);
    case TABLE_QUEUE_RATE:
        return record_queue_rate_read(value, &r.rate);
    default:
        return false;
    }
}
