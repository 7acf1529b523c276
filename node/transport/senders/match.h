/* Finds the block or allow entry that applies to a sender and a recipient. The sender is turned into every pattern that could match
 * it, and those are looked up, so the cost does not depend on the number of entries. Any thread, within one view.
 *
 * The narrowest scope with a match decides: the user, the user's domain, the domain of the recipient address, the cluster. Within a
 * scope an address beats a domain, which beats a network; a longer domain or prefix beats a shorter one; block wins a tie.
 *
 * Mail with a forged author is allowed only by a trust entry for its envelope sender or client, or by a pair of allow entries of one
 * owner: for its envelope sender, and for its client's single address. A domain alone may be a provider's, shared by anybody. */
#ifndef NODE_SENDERS_MATCH_H
#define NODE_SENDERS_MATCH_H

#include "base/buf.h"
#include "base/mem.h"
#include "node/transport/senders/entry.h"
#include "protocol/backend_senders.h"
#include "store/store.h"

struct sender_rule {
    enum sender_action action;
    struct slice pattern, scope; /* pattern empty: there is none */
};

/* Its slices are valid until the matcher is closed. */
struct sender_match {
    enum sender_outcome outcome;
    struct sender_rule decided;
    struct sender_rule ignored; /* an allow or trust entry that matches, but does not apply, */
    const char *why_ignored;    /* and the reason */
};

/* Set the first two members, and zero the rest. */
struct sender_matcher {
    struct store_view *view;
    const struct sender_identity *sender;
    struct arena arena;
    struct buf candidates;
    bool prepared;
    struct slice host; /* the name of an entry for the client's single address */
    struct sender_scope_cache {
        bool valid;
        struct slice name;
        struct sender_match match;
    } home, addressed, cluster;
};

/* account 0: for the remote targets of the recipient. */
struct sender_match sender_match_find(struct sender_matcher *m, struct slice recipient, uint64_t account);
/* The cluster's entries alone. Only they let forged mail be forwarded to a paired cluster, whose own entries are not known here. */
struct sender_match sender_match_cluster(struct sender_matcher *m);
/* For the trace: the entry that decided, and one that had no effect. Empty if there is neither. */
void sender_match_describe(const struct sender_matcher *m, struct sender_match match, char *out, size_t size);
void sender_matcher_close(struct sender_matcher *m);

/* An address in the form in which it is compared: lower case, with an A-label domain that has no trailing dot. */
struct slice sender_address_normalize(struct arena *a, struct slice address);
/* The normalized domain of an address in a paired cluster; empty for any other address. */
struct slice sender_paired_domain(struct store_view *v, struct arena *a, struct slice address);

#endif
