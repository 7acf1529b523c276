/* The message map of an account: which of its messages came from which source, and with which flags. By it a repeated import tells
 * the source's changes from those made on the cluster. Each part of the map is an attribute of the account. Pure; one thread.
 *
 * A part is stored as LEB128 numbers: the version 1, account, source, mailbox, name, and uidvalidity with is_subscribed as bit 32;
 * then the six stored fields of each pair, as zigzag-encoded differences from the previous pair. */
#ifndef NODE_IMPORT_MAP_H
#define NODE_IMPORT_MAP_H

#include "base/buf.h"
#include "base/mem.h"

#define MAP_ATTRIBUTE_PREFIX "import-map."
enum { MAP_PART_PAIRS = 1024 };
/* Of mail that was imported without a map. The checksum of a real source has the bit MAP_SOURCE_REAL. */
enum {
    MAP_SOURCE_UNKNOWN = 1, /* it has kept its UIDs, so samples can identify the source */
    MAP_SOURCE_GUESSED = 2, /* it may also be the user's own, and is never removed */
    MAP_SOURCE_REAL = 4
};

/* A message of a source, and its copy. It outlives the copy, so that mail deleted on the cluster is not imported again. */
struct map_pair {
    uint32_t uidvalidity, source_uid; /* 0: it is recognized by content */
    uint32_t uid;                     /* here; 0: none */
    uint64_t flags;   /* those of the source that were last applied (node/transfer/import/flag_state.h) */
    uint64_t id;      /* the same in all folders of the source, as Gmail's X-GM-MSGID; 0: none */
    uint64_t pending; /* from the hash of its body, until the outcome of storing it is known; else 0 */

    /* Not stored. */
    bool is_listed, is_new; /* this run has found it in the source; has made the pair */
    bool is_dropped;
    unsigned visit; /* in which it was last listed: see struct importing */
    uint64_t listed_flags;
    struct map_part *part;
    struct map_pair *next;
};

/* Pairs of one source and one mailbox. An empty part records that the source has the folder. */
struct map_part {
    uint64_t key; /* random; in the attribute's name */
    uint64_t account, source, mailbox;
    uint64_t name;        /* checksum of the mailbox's name when it was last imported */
    uint32_t uidvalidity; /* the source's at that time */
    bool is_subscribed;   /* in the source, at that time */
    struct map_pair *first, *last;
    unsigned n; /* with dropped ones */

    /* Not stored. */
    bool is_stored, is_dirty, is_dropped;
    bool is_contradicted, is_similar; /* another source's part, compared with the source of this run */
    uint64_t earlier_source;          /* from which this run has taken the part over */
    const struct map_part *loaded;    /* the part as it was stored, even if its mailbox is gone; NULL if it is new */
    struct map_part *next;
};

#define MAP_PAIR_EACH(pair, part)                                                                                      \
    for (struct map_pair *pair = map_pair_from((part)->first); pair; pair = map_pair_from(pair->next))
/* The first pair from this one on that is not dropped, or NULL. */
struct map_pair *map_pair_from(struct map_pair *pair);

/* Both make the part dirty. The part must have fewer than MAP_PART_PAIRS to get another. */
struct map_pair *map_pair_add(struct arena *a, struct map_part *part, struct map_pair pair);
void map_pair_drop(struct map_pair *pair);

void map_part_write(const struct map_part *part, struct buf *out);
/* NULL if the value is malformed or of another version. */
struct map_part *map_part_read(struct arena *a, struct slice value);

#endif
