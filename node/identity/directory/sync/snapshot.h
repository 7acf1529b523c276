/* The users and groups that one sync has read from a directory. All zero is an empty one. One thread. */
#ifndef NODE_DIRECTORY_SYNC_SNAPSHOT_H
#define NODE_DIRECTORY_SYNC_SNAPSHOT_H

#include "node/identity/directory/ldap/mapping.h"

enum { SYNC_SNAPSHOT_BYTES_MAX = 256 << 20 };

struct sync_entry {
    struct sync_entry *next;
    const char *dn;   /* as the server sent it */
    struct slice key; /* the DN in a form for comparison; record.members has the same form */
    bool group;
    struct ldap_record record;
};

struct sync_snapshot {
    struct arena arena;
    struct sync_entry *first, *last;
    size_t n;
};

/* Copies an entry. ERR_TOOBIG once the snapshot exceeds SYNC_SNAPSHOT_BYTES_MAX. */
int sync_snapshot_add(struct sync_snapshot *s, const char *dn, bool group, const struct ldap_record *record);
void sync_snapshot_close(struct sync_snapshot *s);

#endif
