/* What LIST asks for and goes through. */
#ifndef PROTOCOL_IMAP_LIST_H
#define PROTOCOL_IMAP_LIST_H

#include "protocol/imap/names.h"
#include "protocol/imap/status.h"

/* A mailbox as the view had it, without what LIST does not tell. */
struct list_box {
    uint64_t id, public_id, highest_modseq, bytes, deleted_bytes;
    struct slice name;
    uint32_t rights, uidvalidity, uidnext, exists, unseen, deleted;
    enum special_use use;
    bool subscribed, has_children, selectable;
    bool others;  /* mailbox of somebody who shares it */
    bool matched; /* by a pattern */
};

struct list {
    bool lsub;
    bool want_subscribed, want_special, recursive; /* selection */
    bool tell_subscribed, tell_rights;             /* return */
    uint32_t status;                               /* return STATUS */
    bool extended;
    bool inbox_prefix; /* patterns and the names of boxes are paths (layout.h) */
    struct slice reference;
    struct slice patterns[LIST_PATTERNS_MAX];
    unsigned n;

    struct arena memory; /* of the rest: filled on the pool, when it is much */
    struct backend *backend;
    uint64_t account;
    struct name_range *ranges; /* disjoint; only their names are read */
    unsigned range_n;
    struct list_box *boxes;
    size_t box_n, box_cap, box_limit;
    bool all_read;
    struct imap_names parents; /* answered because of children: RECURSIVEMATCH, LSUB with % */
    size_t at;                 /* the box that is looked at, or written */
    struct imap_unseen unseen; /* of that one, so far */
    size_t prefix;             /* octets of its name that are: all of it first, then its parents */
    unsigned pattern;          /* compared next */
    unsigned pieces;           /* done on the pool */
    struct backend_compute compute;
};

/* Sets l->ranges from the patterns and options. */
void imap_list_ranges(struct list *l);

#endif
