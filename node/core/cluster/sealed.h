/* Secrets that settings hold (passwords of smarthosts, keys that sign mail), as text: "sealed:" and one word of base64url. So
 * the replicated state, its copies and `mailctl settings list` show none of them, and a value that was shown can be given
 * back as it is. */
#ifndef NODE_CLUSTER_SEALED_H
#define NODE_CLUSTER_SEALED_H

#include "replication/replication.h"

/* Appends the sealed form, or `secret` itself when it is sealed already. setting: its name; the secret opens under that one
 * alone. Any thread, of a member. */
void secret_seal(struct replication *r, const char *setting, struct slice secret, struct buf *out);
/* Appends the secret: buf_wipe it. ERR_UNAVAILABLE: the key is not here yet, try later; ERR_CORRUPT: not sealed under that
 * name. */
int secret_open(struct replication *r, const char *setting, struct slice sealed, struct buf *out);
/* The same offline, with the keys of a backup. 0 or ERR_CORRUPT. */
int secret_open_with(struct slice keys, struct slice setting, struct slice sealed, struct buf *out);

/* Is it encrypted with the key that is in use now? `mailctl cluster renew` replaces that key. */
bool secret_has_current_key(struct replication *r, struct slice sealed);
/* Waits until this node has that key. A node that was away during the renewal gets it a second or two after its return.
 * ERR_UNAVAILABLE. Not on a loop's thread. */
int secret_key_await(struct replication *r, struct err_detail *e);

/* A setting's text with the value of every word "KEY=value" sealed; key with its "=". */
void secret_seal_words(struct replication *r, const char *setting, const char *key, struct slice text, struct buf *out);
/* The other way round; what is not sealed stays. As secret_open. */
int secret_open_words(struct replication *r, const char *setting, const char *key, struct slice text, struct buf *out);

bool secret_is_sealed(struct slice s); /* it begins with sealed: */
/* A setting's text with every HTTP URL sealed. secret_open_words with the key "" reverses it. */
void secret_seal_urls(struct replication *r, const char *setting, struct slice text, struct buf *out);

#endif
