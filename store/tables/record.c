#include "store/tables/fields.h"
#include "store/tables/schema.h"
#include "store/tables/text.h"

/* Results with very many UID ranges are the longest. */
enum { BYTES_MAX = 1 << 28 };

/* A record that is its fields: both directions by one table. */
#define RECORD(name, type, ...)                                                                                        \
    static const struct field name##_fields[] = {__VA_ARGS__, FIELDS_END};                                             \
    void record_##name##_write(struct buf *b, const type *r)                                                           \
    {                                                                                                                  \
        fields_write(b, name##_fields, r);                                                                             \
    }                                                                                                                  \
    static bool name##_read(struct slice v, type *r)                                                                   \
    {                                                                                                                  \
        return fields_read_all(v, name##_fields, r);                                                                   \
    }
/* The same where every such record is good. */
#define PLAIN_RECORD(name, type, ...)                                                                                  \
    RECORD(name, type, __VA_ARGS__)                                                                                    \
    bool record_##name##_read(struct slice v, type *r)                                                                 \
    {                                                                                                                  \
        return name##_read(v, r);                                                                                      \
    }

#define S struct state_record
PLAIN_RECORD(state, S, U64(S, next_account), U64(S, next_mailbox), U64(S, next_email), U64(S, time_ms), U32(S, format),
             U64(S, accounts), U64(S, mailboxes), U64(S, messages), U64(S, bodies), U64(S, body_bytes), U64(S, recent),
             U64(S, hashes))

#define A struct account_record
RECORD(account, A, U8(A, state), U64(A, quota), U64(A, quota_messages), U64(A, created_ms), U32(A, uidvalidity),
       U32(A, names), U64(A, inbox), BOOL(A, held), U32(A, keep_days), U64(A, quota_was), U64(A, quota_was_ms),
       BYTES(A, address, KEY_MAX), BYTES(A, password, BYTES_MAX))

bool record_account_read(struct slice v, struct account_record *r)
{
    return account_read(v, r) && slice_find(r->address, '@') < r->address.n;
}

#define H struct usage_record
static const struct field usage_fields[] = {
    U64(H, bytes), U64(H, messages), U64(H, kept_bytes),    U64(H, kept_messages), U64(H, kept_since_ms),
    U32(H, extra), U32(H, expunges), U64(H, expunge_floor), U8(H, warned),         FIELDS_END};
static const struct field discarded_fields[] = {U64(H, discarded_bytes), U64(H, discarded_messages),
                                                U64(H, discarded_modseq), U32(H, discarded_uid), FIELDS_END};

void record_usage_write(struct buf *b, const struct usage_record *r)
{
    fields_write(b, usage_fields, r);
    if (r->keyword_bytes || r->dav_bytes || r->discarded_messages)
        buf_put_u32(b, r->keyword_bytes);
    if (r->dav_bytes || r->discarded_messages)
        buf_put_u64(b, r->dav_bytes);
    if (r->discarded_messages)
        fields_write(b, discarded_fields, r);
}

bool record_usage_read(struct slice v, struct usage_record *r)
{
    struct reader in = {.in = v};
    *r = (struct usage_record){};
    fields_read(&in, usage_fields, r);
    r->keyword_bytes = in.in.n > 0 ? read_u32(&in) : 0;
    r->dav_bytes = in.in.n > 0 ? read_u64(&in) : 0;
    if (in.in.n > 0)
        fields_read(&in, discarded_fields, r);
    return !in.failed && in.in.n == 0;
}

#define D struct address_record
RECORD(address, D, U8(D, kind), U64(D, account), BYTES(D, targets, BYTES_MAX))

bool record_address_read(struct slice v, struct address_record *r)
{
    return address_read(v, r) && (r->kind == ADDRESS_USER || r->kind == ADDRESS_ALIAS);
}

#define M struct member_record
PLAIN_RECORD(member, M, U64(M, instance), U64(M, invited_until_ms), U32(M, format_max), BYTES(M, name, BYTES_MAX),
             BYTES(M, address, BYTES_MAX), BYTES(M, version, BYTES_MAX), U64(M, pinned_ms), BYTES(M, pins, BYTES_MAX),
             BYTES(M, invitation, BYTES_MAX))

#define O struct store_origin
PLAIN_RECORD(origin, O, U32(O, uidvalidity), U32(O, next), U64(O, modseq), BOOL(O, keeps), BOOL(O, uidls))

#define N struct name_record
static const struct field name_fields[] = {U64(N, mailbox), BOOL(N, subscribed), FIELDS_END};

void record_name_write(struct buf *b, const struct name_record *r)
{
    fields_write(b, name_fields, r);
    if (r->name.n > NAME_VERBATIM)
        buf_append_slice(b, r->name);
}

bool record_name_read(struct slice v, struct name_record *r)
{
    struct reader in = {.in = v};
    fields_read(&in, name_fields, r);
    r->name = in.in;
    return !in.failed && (r->name.n == 0 || (r->name.n > NAME_VERBATIM && r->name.n <= MAILBOX_NAME_MAX));
}

bool record_name_read_row(struct slice key, struct slice v, struct name_record *r)
{
    bool is_long = key.n > 8 + NAME_VERBATIM;
    if (!record_name_read(v, r) || is_long != (r->name.n > 0))
        return false;
    if (!is_long)
        r->name = slice_from(key, 8);
    return true;
}

#define J struct share_record
PLAIN_RECORD(share, J, U64(J, id), U32(J, rights), U64(J, since), BOOL(J, send_as), BOOL(J, common_seen),
             BOOL(J, refused))

#define R struct reader_record
PLAIN_RECORD(reader, R, U64(R, seen), U64(R, turned), BOOL(R, hidden))

#define T struct recent_record
RECORD(recent, T, U64(T, time_ms), BYTES(T, targets, BYTES_MAX))

bool record_recent_read(struct slice v, struct recent_record *r)
{
    return recent_read(v, r) && r->targets.n % 8 == 0;
}

#define G struct staged_record
PLAIN_RECORD(staged, G, U64(G, mailbox), U64(G, touched_ms), U32(G, exists), U32(G, unseen), U32(G, deleted),
             U64(G, bytes), U64(G, deleted_bytes))

/* Messages and kept messages store numeric_id as the highest bit of their flags. */
static const uint32_t FLAG_NUMERIC_ID = (uint32_t)1 << 31;

static bool numeric_id_take(uint32_t *flags)
{
    bool is = *flags & FLAG_NUMERIC_ID;
    *flags &= ~FLAG_NUMERIC_ID;
    return is;
}

#define K struct kept_record
static const struct field kept_fields[] = {U64(K, time_ms),
                                           U64(K, mailbox),
                                           U8(K, use),
                                           U32(K, flags),
                                           U64(K, internal_ms),
                                           U64(K, size),
                                           U64(K, email_id),
                                           BYTES(K, name, MAILBOX_NAME_MAX),
                                           BYTES(K, keywords, BYTES_MAX),
                                           FIELDS_END};

void record_kept_write(struct buf *b, const struct kept_record *r)
{
    struct kept_record stored = *r;
    stored.flags |= r->numeric_id ? FLAG_NUMERIC_ID : 0;
    fields_write(b, kept_fields, &stored);
    if (r->reason || r->purge) {
        buf_put_u8(b, r->reason);
        buf_put_u64(b, r->purge);
    }
}

bool record_kept_read(struct slice v, struct kept_record *r)
{
    struct reader in = {.in = v};
    fields_read(&in, kept_fields, r);
    r->numeric_id = numeric_id_take(&r->flags);
    bool has_reason = in.in.n > 0;
    r->reason = has_reason ? read_u8(&in) : KEPT_DELETED;
    r->purge = has_reason ? read_u64(&in) : 0;
    return !in.failed && in.in.n == 0 && r->reason < KEPT_REASONS;
}

#define L struct left_record
PLAIN_RECORD(left, L, U64(L, mailbox), U64(L, modseq), U64(L, time_ms), BYTES(L, record, BYTES_MAX))

#define E struct store_message
static const struct field message_fields[] = {
    U32(E, flags), U64(E, keywords.word[0]), U64(E, modseq), U64(E, added), U64(E, internal_ms), U64(E, save_ms),
    U64(E, size),  U64(E, email_id),         HASH(E, hash),  FIELDS_END};

/* The other words of the keyword set follow the fields, up to the last one that is not 0. */
void record_message_write(struct buf *b, const struct store_message *r)
{
    unsigned words = KEYWORD_WORDS;
    while (words > 1 && r->keywords.word[words - 1] == 0)
        words--;
    struct store_message stored = *r;
    stored.flags |= r->numeric_id ? FLAG_NUMERIC_ID : 0;
    fields_write(b, message_fields, &stored);
    for (unsigned i = 1; i < words; i++)
        buf_put_u64(b, r->keywords.word[i]);
}

bool record_message_read(struct slice v, struct store_message *r)
{
    struct reader in = {.in = v};
    r->uid = 0;
    r->keywords = (struct keyword_set){0};
    fields_read(&in, message_fields, r);
    r->numeric_id = numeric_id_take(&r->flags);
    for (unsigned i = 1; i < KEYWORD_WORDS && in.in.n > 0; i++)
        r->keywords.word[i] = read_u64(&in);
    return !in.failed && in.in.n == 0;
}

#define C struct store_content
RECORD(content, C, U64(C, refs), U64(C, size), HASH(C, hash))

bool record_content_read(struct slice v, struct store_content *r)
{
    r->email_id = 0;
    return content_read(v, r);
}

/* ---- records with lists ---- */

#define X struct mailbox_record
static const struct field mailbox_fields[] = {U64(X, account),
                                              U32(X, uidvalidity),
                                              U32(X, uidnext),
                                              U64(X, highest_modseq),
                                              U32(X, exists),
                                              U32(X, unseen),
                                              U32(X, deleted),
                                              U64(X, bytes),
                                              U64(X, deleted_bytes),
                                              U64(X, expunged),
                                              U8(X, use),
                                              BOOL(X, selectable),
                                              BYTES(X, name, MAILBOX_NAME_MAX),
                                              FIELDS_END};

/* The stored number of keywords stops at KEYWORDS_NARROW; their names run to the end of the record. */
static uint8_t narrow_count(const struct keyword_table *t)
{
    return (uint8_t)(t->n < KEYWORDS_NARROW ? t->n : KEYWORDS_NARROW);
}

void record_mailbox_write(struct buf *b, const struct mailbox_record *r)
{
    fields_write(b, mailbox_fields, r);
    buf_put_u8(b, (uint8_t)r->part_n);
    for (unsigned i = 0; i < r->part_n; i++) {
        buf_put_u64(b, r->part[i].id);
        buf_put_u64(b, r->part[i].modseq);
        buf_put_u32(b, r->part[i].first);
        buf_put_u32(b, r->part[i].shift);
    }
    buf_put_u8(b, narrow_count(&r->keywords));
    buf_append_slice(b, r->keywords.packed);
}

/* Parts follow each other, each with numbers from 1 on. */
static bool part_read(struct reader *in, struct mailbox_record *r, unsigned i)
{
    struct mailbox_part *p = &r->part[i];
    p->id = read_u64(in);
    p->modseq = read_u64(in);
    p->first = read_u32(in);
    p->shift = read_u32(in);
    return p->id > 0 && p->first > p->shift && (i == 0 || p->first > r->part[i - 1].first);
}

bool record_mailbox_read(struct slice v, struct mailbox_record *r)
{
    struct reader in = {.in = v};
    fields_read(&in, mailbox_fields, r);
    r->part_n = read_u8(&in);
    if (r->part_n == 0 || r->part_n > MAILBOX_PARTS_MAX)
        return false;
    for (unsigned i = 0; i < r->part_n; i++)
        if (!part_read(&in, r, i))
            return false;
    uint8_t narrow = read_u8(&in);
    return !in.failed && keyword_table_init(&r->keywords, in.in) && narrow == narrow_count(&r->keywords);
}

size_t record_mailbox_keyword_bytes(const struct mailbox_record *r)
{
    const struct keyword_table *t = &r->keywords;
    if (t->n <= KEYWORDS_NARROW)
        return 0;
    size_t first = (size_t)(keyword_table_name(t, KEYWORDS_NARROW).p - t->packed.p) - 1, slots = t->n - KEYWORDS_NARROW;
    return t->packed.n - first + slots * (KEYWORD_OVERHEAD - 1); /* the length byte is part of the overhead */
}

void record_runs_write(struct buf *b, const struct uid_range *ranges, size_t n)
{
    buf_put_u8(b, RECORD_VERSION);
    for (size_t i = 0; i < n; i++) {
        buf_put_u32(b, ranges[i].first);
        buf_put_u32(b, ranges[i].last);
    }
}

bool record_runs_read(struct slice v, struct uid_range *out, size_t *n_r)
{
    struct reader in = {.in = v};
    in.failed = read_u8(&in) != RECORD_VERSION;
    size_t n = in.in.n / 8;
    *n_r = 0;
    if (n == 0 || n > RUNS_MAX)
        return false;
    for (size_t i = 0; i < n; i++) {
        out[i].first = read_u32(&in);
        out[i].last = read_u32(&in);
        if (out[i].first == 0 || out[i].last < out[i].first ||
            (i > 0 && (uint64_t)out[i].first <= (uint64_t)out[i - 1].last + 1))
            return false;
    }
    *n_r = n;
    return !in.failed && in.in.n == 0;
}

/* ---- the position ---- */

#define P struct position_record
static const struct field position_fields[] = {U64(P, index), U64(P, term), U64(P, digest.lo), U64(P, digest.hi),
                                               FIELDS_END};

/* No digest is over this record, and a wrong index would apply entries twice or never: it has a checksum of its own. */
void record_position_write(struct buf *b, const struct position_record *r)
{
    size_t start = buf_len(b);
    fields_write(b, position_fields, r);
    buf_put_u64(b, checksum64(slice_from(buf_slice(b), start)));
}

bool record_position_read(struct slice v, struct position_record *r)
{
    size_t body = v.n >= 8 ? v.n - 8 : 0;
    return body && get_le64(v.p + body) == checksum64(slice_first(v, body)) &&
           fields_read_all(slice_first(v, body), position_fields, r);
}

/* ---- one value ---- */

struct value {
    uint32_t u32;
    uint64_t u64;
    struct slice bytes;
};
static const struct field u32_fields[] = {U32(struct value, u32), FIELDS_END};
static const struct field u64_fields[] = {U64(struct value, u64), FIELDS_END};
static const struct field bytes_fields[] = {BYTES(struct value, bytes, BYTES_MAX), FIELDS_END};

void record_bytes_write(struct buf *b, struct slice value)
{
    fields_write(b, bytes_fields, &(struct value){.bytes = value});
}

bool record_bytes_read(struct slice v, struct slice *value_r)
{
    struct value x = {0};
    bool is = fields_read_all(v, bytes_fields, &x);
    *value_r = x.bytes;
    return is;
}

void record_u32_write(struct buf *b, uint32_t value)
{
    fields_write(b, u32_fields, &(struct value){.u32 = value});
}

bool record_u32_read(struct slice v, uint32_t *value_r)
{
    struct value x = {0};
    bool is = fields_read_all(v, u32_fields, &x);
    *value_r = x.u32;
    return is;
}

void record_u64_write(struct buf *b, uint64_t value)
{
    fields_write(b, u64_fields, &(struct value){.u64 = value});
}

bool record_u64_read(struct slice v, uint64_t *value_r)
{
    struct value x = {0};
    bool is = fields_read_all(v, u64_fields, &x);
    *value_r = x.u64;
    return is;
}

void record_empty_write(struct buf *b)
{
    buf_put_u8(b, RECORD_VERSION);
}

void record_opaque_write(struct buf *b, struct slice value)
{
    buf_put_u8(b, RECORD_VERSION);
    buf_append_slice(b, value);
}

bool record_opaque_read(struct slice v, struct slice *value_r)
{
    *value_r = slice_from(v, 1);
    return v.n > 0 && v.p[0] == RECORD_VERSION;
}

/* ---- rights in one mailbox ---- */

void record_rights_write(struct buf *b)
{
    buf_put_u8(b, RECORD_VERSION);
}

void record_right_add(struct buf *b, const struct mailbox_right *r)
{
    buf_put_u64(b, r->member);
    buf_put_u64(b, r->share);
    buf_put_u64(b, r->since);
    buf_put_u32(b, r->rights);
}

bool record_rights_read(struct slice v, struct slice *rights_r)
{
    return record_opaque_read(v, rights_r);
}

bool record_right_next(struct slice *rights, struct mailbox_right *r)
{
    struct reader in = {.in = *rights};
    if (rights->n == 0)
        return false;
    r->member = read_u64(&in);
    r->share = read_u64(&in);
    r->since = read_u64(&in);
    r->rights = read_u32(&in);
    *rights = in.in;
    return !in.failed;
}

bool record_right_find(struct slice v, uint64_t member, uint64_t share, struct mailbox_right *r)
{
    struct slice rest;
    if (record_rights_read(v, &rest))
        while (record_right_next(&rest, r))
            if (r->member == member && r->share == share)
                return true;
    *r = (struct mailbox_right){0};
    return false;
}

/* ---- annotations ---- */

void record_notes_write(struct buf *b)
{
    buf_put_u8(b, RECORD_VERSION);
}

void record_note_add(struct buf *b, struct slice name, struct slice value)
{
    buf_put_u8(b, (uint8_t)name.n);
    buf_append_slice(b, name);
    buf_put_bytes(b, value);
}

bool record_notes_read(struct slice v, struct slice *notes_r)
{
    return record_opaque_read(v, notes_r);
}

bool record_note_next(struct slice *notes, struct slice *name_r, struct slice *value_r)
{
    struct reader in = {.in = *notes};
    if (notes->n == 0)
        return false;
    *name_r = read_exact(&in, read_u8(&in));
    *value_r = read_exact(&in, read_u32(&in));
    *notes = in.in;
    return !in.failed && name_r->n > 0;
}
