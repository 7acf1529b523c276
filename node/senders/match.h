/* Finds the block or allow entry that applies to a sender and a recipient. The sender is turned into every pattern that could match
 * it, and those are looked up, so the cost does not depend on the number of entries. Any thread, within one view.
 *
 * The narrowest scope with a match decides: the user, the user's domain, the domain of the recipient address, the cluster. Within a
 * scope an address beats a domain, which beats a network; a longer domain or prefix beats a shorter one; block wins a tie. */
#ifndef NODE_SENDERS_MATCH_H
#define NODE_SENDERS_MATCH_H

#include "base/buf.h"
#include "base/mem.h"
#include "protocol/backend_senders.h"
#include "store/store.h"

/* Its slices are valid until the matcher is closed. */
struct sender_match {
    enum sender_outcome outcome;
    struct slice pattern, scope;
};

/* Set the first two members, and zero the rest. */
struct sender_matcher {
    struct store_view *view;
    const struct sender_identity *sender;
    struct arena arena;
    struct buf candidates;
    bool prepared;
    struct sender_scope_cache {
        bool valid;
        struct slice name;
        struct sender_match match;
    } home, addressed, cluster;
};

/* account 0: for the remote targets of the recipient. */
struct sender_match sender_match_find(struct sender_matcher *m, struct slice recipient, uint64_t account);
void sender_match_describe(struct sender_match match, char *out, size_t size);
void sender_matcher_close(struct sender_matcher *m);

/* An address in the form in which it is compared: lower case, with an A-label domain that has no trailing dot. */
struct slice sender_address_normalize(struct arena *a, struct slice address);
struct slice sender_address_domain(struct slice address);

#endif
