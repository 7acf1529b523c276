/* Secrets in the replicated state (passwords of smarthosts, keys that sign mail, join tokens): sealed with AES-256-GCM under
 * a key that every member has in DIR/node/seal, and that is never in the state. So a backup or a copy of the state alone
 * tells none of them. */
#ifndef REPLICATION_IDENTITY_SEAL_H
#define REPLICATION_IDENTITY_SEAL_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"

enum { SEAL_KEYS_MAX = 64, SEAL_KEY_N = 32, SEAL_EXTRA = 1 + 4 + 12 + 16 };

struct seal_key {
    uint32_t number; /* any but 0 */
    uint8_t key[SEAL_KEY_N];
};
struct seal_keys { /* as they came; the first one seals until another is named */
    unsigned n;
    struct seal_key keys[SEAL_KEYS_MAX];
};
uint32_t seal_keys_make(struct seal_keys *k); /* one more, the last; its number, 0: there are too many */
/* "seal 1", "key NUMBER HEX" each: on disk and between nodes. */
void seal_keys_write(const struct seal_keys *k, struct buf *out);
int seal_keys_read(struct slice text, struct seal_keys *k_r); /* ERR_CORRUPT */

/* Any thread. */
struct seal;
struct seal *seal_new(const struct seal_keys *k);
void seal_free(struct seal **s);
void seal_get(struct seal *s, struct seal_keys *k_r);
/* Another key seals from now on (core/keys.c): it is made, told to the members, and used when they have it on disk. */
uint32_t seal_make(struct seal *s); /* 0: there are too many */
void seal_add(struct seal *s, const struct seal_keys *told);
void seal_use(struct seal *s, uint32_t number);               /* when it is here */
bool seal_kept(struct seal *s, const struct seal_keys *told); /* all of these are on disk */
void seal_kept_set(struct seal *s, unsigned n);               /* the first n */
/* name: what the secret is for; what was sealed under another name does not open. Appends SEAL_EXTRA bytes more than it
 * was given. */
void seal_close(struct seal *s, struct slice name, struct slice secret, struct buf *out);
/* The same with the key of that number, or with the first key if there is none such. */
void seal_close_with(struct seal *s, uint32_t number, struct slice name, struct slice secret, struct buf *out);
uint32_t seal_key_in_use(struct seal *s);
uint32_t seal_key_of(struct slice sealed); /* 0: not the output of seal_close */
/* ERR_NOTFOUND: the key is not here (yet); ERR_CORRUPT: not what was sealed. Nothing is appended then. */
int seal_open(struct seal *s, struct slice name, struct slice sealed, struct buf *out);
/* A key for another purpose, derived from the one that seals now. */
struct body_hash seal_derive(struct seal *s, const char *purpose);

#endif
