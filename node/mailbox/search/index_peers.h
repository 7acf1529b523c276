/* Copies an account's full-text index from another node, and decides which node reads the bucket if none has it. */
#ifndef NODE_SEARCH_INDEX_PEERS_H
#define NODE_SEARCH_INDEX_PEERS_H

#include "node/core/cluster/questions.h"

/* Main thread. It also answers the other nodes. */
struct index_peers;
struct index_peers *index_peers_new(struct services *s, struct questions *questions);
void index_peers_stop(struct index_peers *p);  /* ends a consultation at once */
void index_peers_free(struct index_peers **p); /* after the loop has ended; NULL is fine */

/* The rest: the indexer's thread. `p` may be NULL. */

/* Whether other nodes may count on this one to build indexes. */
void index_peers_set_able(struct index_peers *p, bool is_able);

enum { INDEX_SAMPLE_MAX = 32 };
struct index_need {
    uint64_t account;
    uint64_t sample[INDEX_SAMPLE_MAX]; /* of the contents that this node's index lacks */
    unsigned sample_n;
    bool is_in_bucket;
    uint32_t shunned; /* nodes to ignore, as a set of `source` values */
    uint32_t source;  /* result, with PEERS_COPIED: one bit that stands for the node */
};
enum peers_outcome {
    PEERS_NONE,   /* this node has to index them */
    PEERS_WAIT,   /* another node may soon have them */
    PEERS_COPIED, /* to TEXTS_INCOMING */
};
/* bytes_max: the disk space that a copy may take. Blocks. */
enum peers_outcome index_peers_consult(struct index_peers *p, struct index_need *need, uint64_t bytes_max);

#endif
