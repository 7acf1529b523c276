/* Logins that the cluster knows: passwords that scrypt confirmed on any node within the last hour, or whose sessions
 * live. A client that comes again, to this node or another, does not wait for scrypt.
 *
 * What is kept of a password is its proof (password.h) hashed under secrets that the nodes share: in memory only. The
 * proof covers the account and its stored hash, so after a change of password or a removal nothing matches any more; who is
 * locked is not asked. Nodes tell each other what is new in batches, and a node that comes up hears all from each of
 * the others. Whatever gets lost on the way costs a login by scrypt. Any thread. Times are of the steady clock. */
#ifndef NODE_AUTH_KNOWN_H
#define NODE_AUTH_KNOWN_H

#include "node/core/cluster/names.h"
#include "node/core/cluster/secrets.h"
#include "protocol/backend.h"

enum {
    KNOWN_KEEP_MS = 60 * 60 * 1000,
    KNOWN_FRESH_MS = KNOWN_KEEP_MS - 5 * 60 * 1000, /* with more left than that the others need not be told again */
};

struct known;

struct known *known_new(struct secrets *s);
void known_free(struct known **k);
bool known_has(struct known *k, const struct login_proof *p, int64_t now_ms);
/* Its password was verified, or its session lives. */
void known_add(struct known *k, const struct login_proof *p, int64_t now_ms);
/* An external service accepted it: it is known for keep_s, but at most for KNOWN_KEEP_MS. */
void known_add_for(struct known *k, const struct login_proof *p, uint32_t keep_s, int64_t now_ms);
/* Short names of a proof that are safe to store, as they tell nothing without the secrets: one for each secret, the current one
 * first. Returns how many. */
unsigned known_fingerprints(struct known *k, const struct login_proof *p, int64_t now_ms, uint32_t out_r[SECRETS_MAX]);

/* ---- between nodes ---- */

/* What another member told, without its first octet (node/core/cluster/tell.h). */
void known_told(struct known *k, struct slice bytes, int64_t now_ms);
/* That one has missed what there is. */
void known_member_up(struct known *k, uint64_t member);
/* To be called a few times a second: tells member (0: all others) what is new, and a piece of what it missed; each time at most
 * REPLICATION_TELL_MAX bytes. */
void known_tick(struct known *k, int64_t now_ms, tell_function *tell, void *arg);

#endif
