/* The keys that sign a domain's mail, as the setting "dkim.DOMAIN" has them, a line each, the oldest first:
 *
 *   SELECTOR rsa|ed25519 PUBLIC PRIVATE        PUBLIC as DNS shows it, PRIVATE sealed (sealed.h)
 *
 * The newest of each kind that DNS shows is used (node/transport/outbound/queue/deliver/sign.h): a key that was just made harms nobody
 * before its record is published, nor when the record is forgotten. */
#ifndef NODE_OUTBOUND_DKIM_KEYS_H
#define NODE_OUTBOUND_DKIM_KEYS_H

#include "base/sign.h"

enum { DKIM_KEYS_MAX = 8, DKIM_KEYS_KEPT = 4 /* of a kind, when new ones are made */ };

struct dkim_key {
    struct slice selector, public, sealed;
    enum sign_kind kind;
};
struct dkim_keys {
    struct dkim_key key[DKIM_KEYS_MAX];
    unsigned n;
};
/* What cannot be read is left out. Slices are of text. */
void dkim_keys_read(struct slice text, struct dkim_keys *k_r);
void dkim_key_write(const struct dkim_key *k, struct buf *out); /* its line */
/* "dkim.example.org"; false: no name of a domain is that long. */
bool dkim_keys_setting(struct slice domain, char *name_r, size_t n);
/* A setting's new text: that of the present one, without the oldest keys, and with a new one of each kind, sealed (dkim_renew.c). */
struct replication;
void dkim_keys_renew(struct replication *r, const char *setting, struct slice text, struct sign_key *const made[2],
                     struct buf *out);
int64_t dkim_key_made_ms(const struct dkim_key *k); /* by its selector, to the minute; 0: not known */
/* May new ones be made? Not if a key had to go for them whose successor is younger than a week: it may still be the one
 * that DNS shows. */
bool dkim_keys_have_room(const struct dkim_keys *k, int64_t now_ms);
/* The TXT record that shows it, without quotes. */
void dkim_key_record(const struct dkim_key *k, struct buf *out);
/* Does this TXT record show it, so that receivers can use it? */
bool dkim_key_shown(const struct dkim_key *k, struct slice record);

#endif
