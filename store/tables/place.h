/* Where the records of schema.h lie in LMDB. A commit writes each page that changed and all above it up to the root of its
 * tree, so what changes together lies together, in three trees:
 *
 *   tree  key                         tables
 *   now   table u8, key               what changes with every command. LMDB's main tree, which each commit writes anyway
 *   mail  id u64, place u8, the rest  those of mailboxes, one mailbox (or part) after the other: its messages, then what
 *                                     changes whenever one of them does. What is kept of
 *                                     expunged mail begins with the newest, beside the note of its expunge
 *   rest  table u8, key               all others; a body's summary lies behind its content, by email id as in `mail`
 *
 * Who reads or writes records says table and key; digests and copies know nothing of this either. Pure. */
#ifndef STORE_TABLES_PLACE_H
#define STORE_TABLES_PLACE_H

#include "store/tables/schema.h"

enum tree { TREE_REST, TREE_NOW, TREE_MAIL, TREE_N };
/* NULL: LMDB's main tree. */
const char *tree_name(enum tree t);

struct placed {
    uint8_t b[KEY_MAX + 2];
};
enum tree place_tree(enum table t);
/* The key of a record, or where a search for one begins, as LMDB has it; points into p. The id of a table that lies with
 * others must be there. Empty if the key is too long: LMDB finds nothing under that. */
struct slice place_key(struct placed *p, enum table t, struct slice key);
/* The key of a name that fits none. A read with it finds nothing, and a write refuses its command (store/apply/apply.c). */
#define KEY_IMPOSSIBLE slice_make(key_too_long, KEY_MAX + 1)
extern const uint8_t key_too_long[KEY_MAX + 1];
/* The way back; false: no table has such a key. The key points into `placed` or k. */
bool place_read(enum tree tree, struct slice placed, enum table *t_r, struct key *k, struct slice *key_r);

#endif
