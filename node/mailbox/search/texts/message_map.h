/* The message map of an account: the content id of each UID, and which documents the index still lacks. It is stored as the index's
 * fts_state, in about three bytes a message, so that a search need not read the records of all messages. One thread at a time.
 *
 *   head     version 1 │ created_ms 8 │ converter 8 │ swept 8 │ is_building 1 │ mailboxes 4
 *   mailbox  id 8 │ UIDVALIDITY 4 │ messages 4 │ offset among the entries 4           by ascending id
 *   entry    varint (UID step << 3 | flags) │ varint (content step, zigzag)           by ascending UID */
#ifndef NODE_SEARCH_TEXTS_MESSAGE_MAP_H
#define NODE_SEARCH_TEXTS_MESSAGE_MAP_H

#include "store/store.h"

enum {
    MAP_LACKS_MESSAGE = 1,
    MAP_LACKS_ATTACHED = 2,
    MAP_IN_BUCKET = 4, /* with MAP_LACKS_MESSAGE: the node has no copy of the body */
};

struct map_head {
    int64_t created_ms; /* of the account, whose id another cluster may also have */
    uint64_t converter; /* attached_mark of the attachments' documents */
    uint64_t swept;     /* account_totals.departures when purged mail was last removed */
    bool is_building;   /* some of what it lacks has not been tried yet */
};

struct map_entry {
    uint64_t content;
    uint32_t uid, flags;
};

/* All zero is an empty one. */
struct message_map {
    struct map_head head;
    struct map_mailbox *mailboxes;
    struct map_entry *entries;
    size_t mailbox_n, n, capacity;
};
void message_map_close(struct message_map *m);
/* 0, ERR_VERSION or ERR_CORRUPT. Close the map in any case. */
int message_map_decode(struct slice in, struct message_map *map_r);
void message_map_encode(const struct message_map *m, struct buf *out);

/* Makes it equal to the view, reading only the records of new messages. Those get `flags`. Returns their number. */
size_t message_map_refresh(struct message_map *m, struct store_view *v, uint64_t account, uint32_t flags);
uint64_t message_map_mailbox(const struct message_map *m, const struct map_entry *e);

/* The rest reads the encoded form. */
int message_map_head(struct slice in, struct map_head *head_r);

struct map_cursor {
    struct slice in;
    uint32_t left;
    struct map_entry entry;
};
/* Before the first entry of a mailbox. An unknown one has none. */
struct map_cursor message_map_enter(struct slice in, uint64_t mailbox, uint32_t uidvalidity);
bool message_map_next(struct map_cursor *c);
/* Whether a domain move is still copying the account. Its messages then arrive in any order, so its map has UIDVALIDITY 0: no search
 * uses that, and the first refresh after the switch replaces it. */
bool message_map_is_provisional(struct store_view *v, uint64_t account);

#endif
