/* The wire format of a mirror, and what its two sides share. Little-endian; "bytes" is a u32 length and the data.
 *
 *   request  version u8, enum mirror_step u8, the source's MODSEQ u64, ranges
 *   range    section bytes, global account u64, global mailbox u64, from bytes, end bytes, count u32, and then
 *            in an offer: digest 16. The count RANGE_SUMMARY stands for the section's summary
 *            in a page: the items
 *   item     key bytes, value bytes, has body u8, [hash 32, size u64], extra bytes, summary bytes
 *   answer   to an offer, for each range: is equal u8, the target's local id of the mailbox or account u64 (0: none)
 *            to a page, for each range that is not equal: its number from 0, u32 */
#ifndef STORE_MIRROR_INTERNAL_H
#define STORE_MIRROR_INTERNAL_H

#include "store/mirror/dirty.h"

enum {
    MIRROR_VERSION = 1,
    OFFER_RANGES = 4096,
    OFFER_ITEMS = 32 * MIRROR_PAGE_ITEMS,
    PAGE_RANGES = 256,
    RANGE_BYTES = 256 * 1024, /* a range, and a page, ends with the item that exceeds this */
    RANGE_SUMMARY = INT32_MAX,
};

struct item {
    struct mirror_item it;
    bool has_body;
    struct slice summary;
};
struct items {
    struct item *at;
    size_t n;
    size_t bytes;
    uint64_t body_bytes;
    struct slice next; /* the first key that a limit has left out, or empty */
};
/* Keys from `from` up to but excluding `end`. An empty end is no bound. */
struct bounds {
    struct slice from, end;
};
struct range {
    const struct mirror_section *section;
    uint64_t account, mailbox;
    struct bounds keys;
    struct items items; /* of an offer only n */
    struct sum128 digest;
};
struct request {
    uint64_t modseq;
    struct range *ranges;
    size_t n;
};

/* ---- wire.c ---- */
void mirror_head_write(struct buf *b, enum mirror_step step, uint64_t modseq);
void mirror_range_write(struct buf *b, enum mirror_step step, const struct range *r);
/* Checks all limits and the order of keys. The result points into the arena and the bytes. */
bool mirror_request_read(struct arena *a, enum mirror_step step, struct slice bytes, struct request *q_r);
struct sum128 mirror_items_digest(const struct items *list);

/* ---- items.c ---- */
struct collect {
    struct bounds keys;
    size_t items, bytes; /* limits */
    uint64_t body_bytes; /* not 0: for a page, with extras and summaries */
    struct mirror_secrets open;
};
/* Copies items into the arena. 0 or the error of `open`. */
int mirror_collect(struct arena *a, const struct mirror_place *p, const struct collect *c, struct items *list_r);
int mirror_secret_convert(struct arena *a, struct mirror_secrets secrets, struct mirror_item *item);
const struct item *mirror_item_find(const struct items *list, struct slice key);
/* `old` may be NULL. */
bool mirror_same_body(const struct item *old, const struct item *item);
struct sum128 mirror_summary_digest(const struct mirror_place *p);

/* ---- place.c ---- */
/* The nth section of the domain, or of an account; NULL after the last. */
const struct mirror_section *mirror_section_at(bool of_account, size_t n);
void mirror_place_view(struct mirror_place *p, struct store_view *v);
/* Sets the section and the local ids. False: the domain has no such account or mailbox. */
bool mirror_place_enter(struct mirror_place *p, const struct range *r);

/* ---- walk.c: the sections of a domain in the order of a round ---- */
struct mirror_walk { /* all zero: at the start */
    enum mirror_scope phase;
    size_t section;
    uint64_t account, accounts;
    size_t dirty_next;
    struct key address, name; /* the last keys */
    size_t address_n, name_n;
};
/* Sets the section and ids of the place. False: the round is over. */
bool mirror_walk_next(struct mirror_walk *w, struct mirror_dirty *d, struct mirror_place *p);

#endif
