/* The renewal of the key that encrypts the state's secrets. */
#ifndef REPLICATION_KEYS_H
#define REPLICATION_KEYS_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

struct replication;

struct key_state {
    int64_t renewed_ms; /* the last `cluster renew` */
    int64_t made_ms;    /* when the current key was made */
    uint32_t number;    /* of that key; 0: the cluster's first */
};

/* Reads the state into *w, which must be zeroed, and makes this node use the key that it names. Any thread of a member. */
int replication_key_update(struct replication *r, struct key_state *w);
/* Whether this node uses a key that was made after the last `cluster renew`. Any thread of a member. */
bool replication_key_is_renewed(struct replication *r);
/* Whether every member has the key in use on its disk. Only the leader finds that out. Any thread of a member. */
bool replication_key_is_everywhere(struct replication *r);

/* As replication_seal, for a secret that must outlast `maild recover` on any member, even one that missed `cluster renew`.
 * Unless this node knows that every member has the current key, it uses the key of `previous`, the result that it replaces,
 * or without one the first key. */
void replication_seal_recoverable(struct replication *r, struct slice previous, struct slice name, struct slice secret,
                                  struct buf *out);
/* Whether `sealed` has the key that replication_seal would use now. */
bool replication_has_current_key(struct replication *r, struct slice sealed);

#endif
