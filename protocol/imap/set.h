/* Sets of messages: from what the client wrote to UIDs, and walking them with their sequence numbers. */
#ifndef PROTOCOL_IMAP_SET_H
#define PROTOCOL_IMAP_SET_H

#include "base/uidset.h"
#include "protocol/imap/args.h"

/* Adds to out the UIDs of map that set names, by UID or by sequence number. saved is what "$" stands for.
 * false: with sequence numbers that do not exist (RFC 9051 section 9, seq-number); only SEARCH minds them not. */
bool imap_set_resolve(const struct imap_set *set, bool uid, const struct uid_set *map, const struct uid_set *saved,
                      struct uid_set *out);
/* The numbers that set (not "$") names, UIDs or sequence numbers, whether UIDs exist or not. false: as above. */
bool imap_set_numbers(const struct imap_set *set, bool uid, const struct uid_set *map, struct uid_set *out);
/* The same for who has many sets, and counts the mailbox once. top: what "*" stands for. */
void imap_set_gather(const struct imap_set *set, uint32_t top, struct uid_set *out);
/* Adds to out the first n UIDs of s that are above `after`. */
void imap_uids_after(const struct uid_set *s, uint32_t after, uint32_t n, struct uid_set *out);
void imap_set_intersect(const struct uid_set *a, const struct uid_set *b, struct uid_set *out);

/* Walks the UIDs that are in both sets, ascending, with their sequence numbers in map. Linear in ranges over the whole
 * walk. The sets must not change meanwhile. */
struct imap_cursor {
    const struct uid_set *map, *want;
    size_t i, j;
    uint64_t before; /* UIDs in ranges of map before i */
    uint32_t uid;    /* result; 0 before the first */
    uint32_t seq;
};
void imap_cursor_init(struct imap_cursor *c, const struct uid_set *map, const struct uid_set *want);
bool imap_cursor_next(struct imap_cursor *c);

#endif
