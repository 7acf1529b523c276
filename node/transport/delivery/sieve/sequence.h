/* The scripts that apply to one account's mail, compiled and in the order in which they run. One thread at a time. */
#ifndef NODE_DELIVERY_SIEVE_SEQUENCE_H
#define NODE_DELIVERY_SIEVE_SEQUENCE_H

#include "protocol/sieve/cache.h"
#include "store/sieve.h"

enum sieve_position {
    SIEVE_CLUSTER_BEFORE,
    SIEVE_DOMAIN_BEFORE,
    SIEVE_OPERATOR_VACATION,
    SIEVE_OPERATOR_FORWARD,
    SIEVE_USER,
    SIEVE_DOMAIN_AFTER,
    SIEVE_CLUSTER_AFTER,
    SIEVE_POSITIONS,
};

/* All zero is an empty one. */
struct sieve_sequence {
    struct sieve_stage stages[SIEVE_POSITIONS];
    size_t count;
    bool without_forward;     /* set before loading */
    unsigned redirects_max;   /* for sieve_env: the operator's forward may have more targets than a script */
    enum sieve_position next; /* to be loaded */
    enum sieve_position positions[SIEVE_POSITIONS]; /* of the stages */
};

/* Compiles at most one script, and none unless may_compile. False: another one is not cached; call it again, with any view.
 * Names and errors are allocated in the arena. A stored script that this build cannot compile gives a stage that fails. */
bool sieve_sequence_load(struct sieve_sequence *s, struct lru *cache, struct store_view *v, struct arena *a,
                         const struct store_account *account, int64_t now_ms, bool may_compile);
/* enum sieve_need, of all stages. */
unsigned sieve_sequence_needs(const struct sieve_sequence *s);
void sieve_sequence_close(struct sieve_sequence *s);

/* The stored script that has the command at this origin, which may be an included one. False: it is the account's vacation reply or
 * forward, or has been deleted. */
bool sieve_sequence_script(const struct sieve_sequence *s, struct store_view *v, uint64_t account,
                           const struct sieve_origin *origin, struct store_script *script_r);

/* For `include`: a script of the account, or of the cluster if account is 0. Returns 0 and a reference, ERR_NOTFOUND, or the
 * compiler's error. by_operator: a script from before `user secure` is not found, because no deactivation stops it there. */
int sieve_script_load(struct lru *cache, struct store_view *v, uint64_t account, struct slice name, bool by_operator,
                      struct sieve_script **script_r);

#endif
