/* The renewal of the key that encrypts the state's secrets. */
#ifndef REPLICATION_KEYS_H
#define REPLICATION_KEYS_H

#include <stdbool.h>

struct replication;

/* Makes this node use the key that its state names. True if that key is newer than the last `cluster renew`. Any thread of a member. */
bool replication_key_update(struct replication *r);

#endif
