/* The keys that encrypt packs: their sealed form in the replicated state (store_tiering.keys), and the text
 * that `mailctl storage key export` prints. Any thread. */
#ifndef NODE_OBJECTSTORE_STORAGE_KEYS_H
#define NODE_OBJECTSTORE_STORAGE_KEYS_H

#include "base/buf.h"
#include "base/err.h"
#include "store/cold.h"

struct replication;

enum { STORAGE_KEYS_MAX = 256 };

struct storage_key {
    uint32_t id; /* random and not 0, so that the keys of different clusters do not collide. Shown as %08x */
    uint8_t key[COLD_KEY_SIZE];
};
/* The newest is the last. All zero is an empty set. Call storage_keys_wipe when done. */
struct storage_keys {
    unsigned n;
    struct storage_key keys[STORAGE_KEYS_MAX];
};
void storage_keys_wipe(struct storage_keys *k);

bool storage_keys_have(const struct storage_keys *k, uint32_t id);
/* Appends a random key. ERR_TOOBIG. */
int storage_keys_add(struct storage_keys *k, struct err_detail *e);
/* Appends the keys of `more`, in their order. One that k already has moves to the end. ERR_TOOBIG, or ERR_INVALID if two
 * different keys have one id. */
int storage_keys_append(struct storage_keys *k, const struct storage_keys *more, struct err_detail *e);
/* As cold_access.key, with a struct storage_keys as `keys`. ERR_UNAVAILABLE: there is no such key. */
int storage_keys_find(void *keys, uint32_t *id, uint8_t key_r[COLD_KEY_SIZE], struct err_detail *e);

/* `previous` is the stored form that the result replaces, and may be empty. */
void storage_keys_seal(const struct storage_keys *k, struct slice previous, struct replication *r, struct buf *out);
/* Whether there are keys, and they are encrypted with another key than the cluster's current one. */
bool storage_keys_have_old_seal(struct slice stored, struct replication *r);
/* An empty `sealed` gives no keys. ERR_VERSION, ERR_CORRUPT, or ERR_UNAVAILABLE while this node lacks the cluster's key. */
int storage_keys_open(struct slice sealed, struct replication *r, struct storage_keys *k_r, struct err_detail *e);
/* The same with the keys of a backup (replication_open_with). */
int storage_keys_open_with(struct slice sealed, struct slice keys, struct storage_keys *k_r, struct err_detail *e);

/* Appends a comment with the number of keys, and one line for each key, with a checksum. The caller wipes out. */
void storage_keys_format(const struct storage_keys *k, struct buf *out);
/* Finds the keys in a text, whatever surrounds them: it may have been mailed, retyped, saved as UTF-16, or put together
 * from several exports. ERR_INVALID: there is none, one is damaged, or an export has fewer than it announces. Those of releases
 * before 0.9.0 announce no number. */
int storage_keys_parse(struct slice text, struct storage_keys *k_r, struct err_detail *e);
/* The same of a file, whose name is then part of an error's text. Blocks. */
int storage_keys_read_file(const char *path, struct storage_keys *k_r, struct err_detail *e);

#endif
