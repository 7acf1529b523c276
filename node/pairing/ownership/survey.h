/* Asks the paired clusters about this cluster's domains, and acts on store/ownership_review.h. Steps of a job on the main loop. */
#ifndef NODE_OWNERSHIP_SURVEY_H
#define NODE_OWNERSHIP_SURVEY_H

#include "node/pairing/routes.h"
#include "store/ownership_review.h"

struct ownership_finding {
    unsigned count;
    char domain[256], cluster[PAIR_NAME_SIZE]; /* of the first */
};
struct ownership_survey {
    struct ownership_finding undecided, lost, doubled, kept;
    struct ownership_finding unbacked; /* expired copies whose owner does not confirm a backup */
    uint64_t unconfirmed;              /* store_unconfirmed */
    bool lacks_pairing;                /* the pairings are not those that the restored cluster is known to have had */
    bool is_agreed;                    /* the peers that were asked have confirmed all domains */
};
/* Reviews every domain that has moved or, in an unconfirmed cluster, every domain. It commits all changes but CONFIRM. */
int ownership_survey(struct frame *job, bool ignores_unreachable, struct ownership_survey *survey_r);
/* The input for a review of one domain. It points into `answers`. */
int ownership_ask(struct frame *job, struct slice domain, struct ownership_answer answers[PAIR_PEERS_MAX],
                  struct ownership_review *review_r);

/* When a retained copy is due to be purged. */
int64_t ownership_purge_ms(struct store_view *v, const struct ownership *o);
/* With the ID as its name if the cluster is not paired. */
struct pair_peer ownership_cluster(struct store_view *v, uint64_t cluster);

#endif
