/* The renewal of the key that encrypts the state's secrets. */
#ifndef REPLICATION_KEYS_H
#define REPLICATION_KEYS_H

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

#endif
