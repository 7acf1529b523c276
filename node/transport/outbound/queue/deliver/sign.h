/* Signs a message on its way out, for the domain that its readers see in From, else the sender's: with the newest key of
 * each kind that DNS shows. Made anew at each attempt, so notices and retries are signed like all else. A signature says that
 * From is true: what nobody has checked it in gets none, as mail that is sent on (Resent-), or by an alias for a stranger.
 *
 *   signing_begin ─► keys? ─► (DNS: which of them are published) ─► compute pool: hash, sign ─► done
 *
 * The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_SIGN_H
#define NODE_OUTBOUND_QUEUE_DELIVER_SIGN_H

#include "io/dns.h"
#include "node/transport/outbound/queue/deliver/ground.h"
#include "node/core/settings/dkim_keys.h"
#include "protocol/dkim/dkim.h"

struct signing {
    struct ground *ground;
    struct dns *dns;
    struct keyring *ring;
    void (*done)(struct signing *s, int status);
    enum route_dkim wanted;       /* set before signing_begin; one kind means one signature */
    int64_t time_ms;              /* the same; 0: now */
    const struct slice *only_for; /* the same: a primary domain; NULL: any */

    struct slice message; /* as it goes out */
    const uint8_t *hash;  /* of its body; NULL: to be made */
    char domain[256];
    struct buf text; /* the setting */
    struct dkim_keys keys;
    unsigned at;        /* whose record is looked up, from the newest on */
    unsigned chosen[2]; /* by kind: a bit for each of keys */
    struct dns_lookup lookup;
    struct compute_job job;
    struct dkim_body *body;
    size_t hashed, header_n;
    int status;
    struct buf fields; /* result */
};
void signing_init(struct signing *s, struct ground *g, struct dns *dns, struct keyring *keys,
                  void (*done)(struct signing *s, int status));
/* message: all of it, or with the hash of its body (relaxed) its beginning; the caller's until done.
 * 0: there is nothing to sign for, `done` does not come; 1: it comes. */
int signing_begin(struct signing *s, struct slice message, const uint8_t *hash, struct slice sender);
void signing_close(struct signing *s); /* not between begin and done */

#endif
