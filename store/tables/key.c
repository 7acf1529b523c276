#include "store/tables/schema.h"

#include "store/tables/place.h"
#include "store/tables/text.h"

static const char *const names[TABLE_N] = {
    [TABLE_POSITION] = "position",
    [TABLE_STATE] = "state",
    [TABLE_ACCOUNT] = "account",
    [TABLE_ADDRESS] = "address",
    [TABLE_DOMAIN] = "domain",
    [TABLE_SETTING] = "setting",
    [TABLE_MEMBER] = "member",
    [TABLE_MAILBOX] = "mailbox",
    [TABLE_NAME] = "name",
    [TABLE_MESSAGE] = "message",
    [TABLE_CHANGE] = "change",
    [TABLE_EXPUNGED] = "expunged",
    [TABLE_MARK] = "mark",
    [TABLE_RUNS] = "runs",
    [TABLE_CONTENT] = "content",
    [TABLE_SUMMARY] = "summary",
    [TABLE_BOOT] = "boot",
    [TABLE_REQUEST] = "request",
    [TABLE_QUEUE] = "queue",
    [TABLE_QUEUE_LEG] = "queue_leg",
    [TABLE_QUEUE_ATTEMPT] = "queue_attempt",
    [TABLE_QUEUE_DUE] = "queue_due",
    [TABLE_QUEUE_LEASE] = "queue_lease",
    [TABLE_QUEUE_NEXT] = "queue_next",
    [TABLE_DESTINATION] = "destination",
    [TABLE_QUEUE_STATE] = "queue_state",
    [TABLE_QUEUE_RATE] = "queue_rate",
    [TABLE_HASH] = "hash",
    [TABLE_CHORE] = "chore",
    [TABLE_RECENT] = "recent",
    [TABLE_USAGE] = "usage",
    [TABLE_ORIGIN] = "origin",
    [TABLE_UIDL] = "uidl",
    [TABLE_KEPT] = "kept",
    [TABLE_OLDEST] = "oldest",
    [TABLE_SHARE] = "share",
    [TABLE_SHARED] = "shared",
    [TABLE_READER] = "reader",
    [TABLE_NOTE] = "note",
    [TABLE_RIGHTS] = "rights",
    [TABLE_SIEVE] = "sieve",
    [TABLE_SCRIPT] = "script",
    [TABLE_SIEVE_KEY] = "sieve_key",
    [TABLE_SIEVE_EXPIRY] = "sieve_expiry",
    [TABLE_SIEVE_COUNT] = "sieve_count",
    [TABLE_SIEVE_DUE] = "sieve_due",
    [TABLE_HOLDER] = "holder",
    [TABLE_ATTRIBUTE] = "attribute",
    [TABLE_TIERING] = "tiering",
    [TABLE_PACK] = "pack",
    [TABLE_LOCATION] = "location",
    [TABLE_LINGER] = "linger",
    [TABLE_AUDIT] = "audit",
    [TABLE_AUDIT_ID] = "audit_id",
    [TABLE_EMAIL] = "email",
    [TABLE_EMAIL_DUE] = "email_due",
    [TABLE_DAV] = "dav",
    [TABLE_SCHEDULE] = "schedule",
    [TABLE_OWNERSHIP] = "ownership",
    [TABLE_GLOBAL_ID] = "global_id",
};

const char *table_name(enum table t)
{
    return names[t];
}

struct slice key_position(void)
{
    return SLICE_LITERAL("p");
}

struct slice key_state(void)
{
    return SLICE_LITERAL("s");
}

struct slice key_u64(struct key *k, uint64_t a)
{
    put_be64(k->b, a);
    return slice_make(k->b, 8);
}

struct slice key_pair(struct key *k, uint64_t a, uint64_t b)
{
    put_be64(k->b, a);
    put_be64(k->b + 8, b);
    return slice_make(k->b, 16);
}

/* The domain comes first, so that a domain's addresses lie together. */
struct slice key_address(struct key *k, struct slice address)
{
    size_t at = slice_find(address, '@');
    if (at == address.n || address.n >= KEY_MAX)
        return KEY_IMPOSSIBLE;
    size_t domain_n = address.n - at - 1;
    memcpy(k->b, address.p + at + 1, domain_n);
    k->b[domain_n] = 0;
    memcpy(k->b + domain_n + 1, address.p, at);
    return slice_make(k->b, address.n);
}

/* A level in a key: a marker and the start of its SHA-256. The marker is '/', or LEVEL_REST for the rest of the level
 * in which the verbatim bytes end. */
enum { LEVEL_DIGEST = 11, LEVEL_REST = 0xff };
_Static_assert(8 + NAME_VERBATIM + MAILBOX_DEPTH_MAX * (1 + LEVEL_DIGEST) < KEY_MAX, "the deepest name and a '/' fit");

struct slice key_name(struct key *k, uint64_t account, struct slice name)
{
    struct slice head = slice_first(name, NAME_VERBATIM), rest = slice_from(name, head.n);
    size_t n = 8 + head.n;
    put_be64(k->b, account);
    if (head.n)
        memcpy(k->b + 8, head.p, head.n);
    for (unsigned depth = 1; rest.n > 0; depth++, n += 1 + LEVEL_DIGEST) {
        size_t length = depth == MAILBOX_DEPTH_MAX ? rest.n : 1 + slice_find(slice_from(rest, 1), '/');
        struct body_hash digest = body_hash_of(slice_first(rest, length));
        k->b[n] = rest.p[0] == '/' ? '/' : LEVEL_REST;
        memcpy(k->b + n + 1, digest.b, LEVEL_DIGEST);
        rest = slice_from(rest, length);
    }
    return slice_make(k->b, n);
}

struct slice key_name_children(struct key *k, uint64_t account, struct slice name)
{
    struct slice key = key_name(k, account, name);
    k->b[key.n++] = '/';
    return key;
}

struct slice key_uid(struct key *k, uint64_t part, uint32_t number)
{
    put_be64(k->b, part);
    put_be32(k->b + 8, number);
    return slice_make(k->b, 12);
}

struct slice key_note(struct key *k, uint64_t mailbox, enum annotation kind)
{
    put_be64(k->b, mailbox);
    k->b[8] = (uint8_t)kind;
    return slice_make(k->b, 9);
}

struct slice key_modseq(struct key *k, uint64_t part, uint64_t modseq, uint32_t number)
{
    put_be64(k->b, part);
    put_be64(k->b + 8, modseq);
    put_be32(k->b + 16, number);
    return slice_make(k->b, 20);
}

struct slice key_expunged(struct key *k, uint64_t inbox, uint64_t modseq, uint64_t mailbox, uint32_t uid)
{
    put_be64(k->b, inbox);
    put_be64(k->b + 8, modseq);
    put_be64(k->b + 16, mailbox);
    put_be32(k->b + 24, uid);
    return slice_make(k->b, 28);
}

struct slice key_mark(struct key *k, uint64_t part, unsigned kind, uint32_t number)
{
    put_be64(k->b, part);
    k->b[8] = (uint8_t)kind;
    put_be32(k->b + 9, number);
    return slice_make(k->b, 13);
}

struct slice key_boot(struct key *k, uint64_t node, uint64_t boot)
{
    return key_pair(k, node, boot);
}

struct slice key_request(struct key *k, const struct request_id *id)
{
    put_be64(k->b, id->node);
    put_be64(k->b + 8, id->boot);
    put_be64(k->b + 16, id->seq);
    return slice_make(k->b, 24);
}

struct slice key_chore(struct key *k, enum chore kind, uint64_t id)
{
    k->b[0] = (uint8_t)kind;
    put_be64(k->b + 1, id);
    return slice_make(k->b, 9);
}

struct slice key_kept(struct key *k, uint64_t inbox, uint64_t modseq, uint32_t uid)
{
    return key_modseq(k, inbox, ~modseq, ~uid);
}

struct slice key_oldest(struct key *k, bool own, int64_t time_ms, uint64_t inbox)
{
    k->b[0] = own;
    put_be64(k->b + 1, (uint64_t)time_ms);
    put_be64(k->b + 9, inbox);
    return slice_make(k->b, 17);
}

struct slice key_discarding(struct key *k, uint64_t inbox)
{
    struct slice key = key_oldest(k, false, 1, inbox); /* a time of 0 would pass the fence (due_scan.c) */
    k->b[0] = 2;
    return key;
}

struct sum128 record_sum(struct buf *scratch, enum table t, struct slice key, struct slice value)
{
    buf_clear(scratch);
    size_t n = 3 + key.n + value.n;
    uint8_t *p = buf_reserve(scratch, n);
    p[0] = (uint8_t)t;
    p[1] = (uint8_t)key.n;
    p[2] = (uint8_t)(key.n >> 8);
    if (key.n)
        memcpy(p + 3, key.p, key.n);
    if (value.n)
        memcpy(p + 3 + key.n, value.p, value.n);
    return checksum128(slice_make(p, n));
}

void sum128_add(struct sum128 *to, struct sum128 a)
{
    to->lo += a.lo;
    to->hi += a.hi + (to->lo < a.lo);
}

void sum128_sub(struct sum128 *from, struct sum128 a)
{
    uint64_t borrow = from->lo < a.lo;
    from->lo -= a.lo;
    from->hi -= a.hi + borrow;
}
