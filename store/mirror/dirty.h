/* The dirty set of a mirror's source: the accounts that a round must compare. One thread at a time.
 *
 * An account is left out only if it was equal in its last comparison, and no row that its sections read has been written since before
 * that. The written rows come from the change tracker, verified against the store's digest (store/copy/delta.h). Whenever they are
 * not known, or can affect any account, the round is full. */
#ifndef STORE_MIRROR_DIRTY_H
#define STORE_MIRROR_DIRTY_H

#include "store/mirror/section.h"

struct dirty_account;
struct mirror_dirty {
    struct store *store; /* set this, and zero the others. NULL: every round is full */
    bool is_full;        /* of the round under way */
    uint64_t round;
    uint64_t full_until;            /* a round */
    struct store_position position; /* at the start of the round */
    void *accounts, *holders;       /* trees of tsearch, by id */
    struct dirty_account **due;     /* the first `round_n` belong to this round */
    size_t due_n, due_capacity, round_n;
};
void mirror_dirty_close(struct mirror_dirty *d);

/* Begins a round at the place's view. */
void mirror_dirty_begin(struct mirror_dirty *d, const struct mirror_place *p);
/* The nth account of a round that is not full; 0 after the last. It may have left the domain. */
uint64_t mirror_dirty_at(const struct mirror_dirty *d, size_t n);
/* Before the place's account is compared. */
void mirror_dirty_visit(struct mirror_dirty *d, const struct mirror_place *p);
/* The next round compares this account; all accounts. */
void mirror_dirty_add(struct mirror_dirty *d, uint64_t account);
void mirror_dirty_add_all(struct mirror_dirty *d);
/* Takes the target's id of a visited account. False: the target lacks the account, or has replaced it. */
bool mirror_dirty_copy_is_same(struct mirror_dirty *d, uint64_t account, uint64_t copy);

#endif
