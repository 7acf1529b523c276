/* One turn of the indexer at one account's index. The indexer's thread. */
#ifndef NODE_SEARCH_INDEX_UPDATE_H
#define NODE_SEARCH_INDEX_UPDATE_H

#include "node/core/runtime/behind.h"
#include "node/core/runtime/metrics.h"
#include "node/mailbox/search/documents.h"
#include "node/mailbox/search/index_peers.h"

/* Sums that show changes without reading any message's record. */
struct account_totals {
    uint64_t messages;
    uint64_t arrivals;   /* grows by one with each new UID */
    uint64_t departures; /* changes whenever a message may have been purged */
};
int account_totals_get(struct store_view *v, uint64_t account, struct account_totals *totals_r);
/* How many new messages are worth a commit. */
uint64_t index_batch_size(uint64_t messages);

/* What all turns share. */
struct index_context {
    struct services *services;
    struct index_peers *peers;
    struct behind *behind; /* NULL: never rest */
    struct counter *indexed, *fetched, *copied;
    struct document_cache cache;
    atomic_bool is_stopped;
    uint64_t horizon;     /* contents up to this id may be cold */
    uint64_t spare_bytes; /* of the disk */
    bool may_read_bucket; /* cleared by the turn that uses up bucket_ms, or finds the bucket failing */
    bool is_bucket_failing;
    int64_t bucket_ms;
};

/* What is remembered of an index between turns. All zero at first. */
struct index_status {
    struct account_totals totals;
    uint64_t oldest;          /* the lowest content id whose local body is still needed; 0: none */
    uint64_t swept;           /* as in struct map_head */
    uint64_t cursor;          /* the content id after which reading of the bucket continues */
    uint32_t unmapped;        /* messages that wait for a batch */
    uint32_t shared;          /* those of them that do not count toward it */
    uint32_t backlog;         /* other messages whose documents are missing */
    uint32_t in_bucket;       /* the part of the backlog that has no local body */
    uint32_t source, shunned; /* as in struct index_need */
    bool has_copied;          /* for the present backlog; a second copy could lose what the first has brought */
    bool needs_purge;
};

enum index_next {
    INDEX_IDLE,
    INDEX_MORE,   /* another turn has work at once */
    INDEX_BUCKET, /* the same, once it may read the bucket */
    INDEX_RETRY,  /* it waits for bodies, the converter, another node, or the end of a block */
};

struct index_turn {
    uint64_t account;
    bool is_forced;    /* write even less than a batch */
    bool is_urgent;    /* do not rest for other work */
    bool sweeps;       /* remove the documents of purged mail */
    bool purges;       /* erase their words too, however few they are */
    bool only_removes; /* the disk is short of space */
    /* Results: */
    enum index_next next;
    bool has_added;
    int64_t sweep_us; /* CPU time; 0: not done */
};
/* Works for a few seconds at most. Returns 0, an error of fts.h, PARSER_DOWN or ERR_CANCELED. */
int index_turn_run(struct index_context *c, struct index_status *status, struct index_turn *turn);

#endif
