/* Pieces of large bodies, and marks in parts of them that were decoded, kept for whoever asks next: a client that takes an attachment
 * in hundreds of pieces has each block read once, and what is decoded, counted once. Bounded; what was used least recently
 * goes first. Headers, and orders of messages, too. Any thread. */
#ifndef NODE_RUNTIME_RECENT_H
#define NODE_RUNTIME_RECENT_H

#include "base/hash.h"
#include "base/mem.h"

struct recent;

enum recent_kind {
    RECENT_OCTETS, /* as they are in the body, from `at` on */
    RECENT_PART,   /* where decoding can go on in the part that begins at `at` */
    RECENT_FRONT,  /* the first octets of the body: its header, as a rule */
    RECENT_ORDER,  /* of a mailbox's messages, by a hash of its name */
};

struct recent *recent_new(size_t octets_max);
void recent_free(struct recent **r);
size_t recent_bytes(struct recent *r);
/* A reference, or NULL. OCTETS: any piece that has the octet at `at`; *from_r is where it begins. */
struct bytes *recent_get(struct recent *r, const struct body_hash *hash, enum recent_kind kind, uint64_t at,
                         uint64_t *from_r);
/* Takes a reference of its own, unless they are so few OCTETS that they are soon read again, or it is too large.
 * Any other kind takes the place of the one before. */
void recent_put(struct recent *r, const struct body_hash *hash, enum recent_kind kind, uint64_t at,
                struct bytes *octets);

#endif
