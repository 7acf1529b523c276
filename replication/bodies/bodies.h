/* Message bodies and whole states between nodes: one loop of its own, with links of its own, so that megabytes never
 * stand before Raft's words. */
#ifndef REPLICATION_BODIES_BODIES_H
#define REPLICATION_BODIES_BODIES_H

#include "replication/links/link.h"
#include "replication/replication.h"
#include "store/bodies.h"
#include "store/store.h"

struct bulk;
struct bulk_config {
    const struct link_identity *identity;
    const char *listen; /* host:port of the BULK listener */
    struct blob_log *blobs;
    struct store *store;
    const char *zone;       /* this node's; may be NULL */
    const char *data_dir;   /* for the spool of a slow state transfer; may be NULL */
    uint64_t reserve_bytes; /* that the spool leaves free there */
    unsigned dead_ms;
    void *arg;
    /* Any member may dial? Called on the bulk loop. */
    int (*hello_ok)(void *arg, const struct link_hello *peer);
    /* A body noted as missing that nobody had just now. On the bulk loop. */
    void (*nowhere)(void *arg, const struct body_hash *hash);
    /* How many of those noted as missing nobody has, as of now: all who answer were asked, a majority of the voters
     * among them. On the bulk loop. */
    void (*lost)(void *arg, uint64_t n);
    void (*fatal)(void *arg, int status, const char *why);
};
int bulk_start(const struct bulk_config *c, struct bulk **b_r, struct err_detail *e);
unsigned bulk_port(const struct bulk *b); /* the one listened on, when the address said 0 */
void bulk_stop(struct bulk **b);          /* blocks; completes what is pending with ERR_CANCELED */
struct bulk_peer {
    uint64_t id;
    char address[128]; /* of its BULK listener */
    bool voter;
    char zone[64]; /* "": it counts for no zone */
};
/* The present members without this node, and whether this node votes itself. Any thread; copied. */
void bulk_peers_set(struct bulk *b, const struct bulk_peer *peers, size_t n, bool self_voter);
/* Members that could not be connected to for a while. Returns how many; any thread. */
unsigned bulk_unreached(struct bulk *b, uint64_t ids_r[REPLICATION_MEMBERS_MAX]);
/* Whether the member has answered nothing on a bulk link for some seconds. Any thread. */
bool bulk_is_stalled(struct bulk *b, uint64_t id);
/* Requests of replication.h; any thread. */
void bulk_body_put(struct bulk *b, struct body_put *p);
void bulk_refuse_clients(struct bulk *b, bool refuses); /* ends puts that are `for_client` early */
/* Whether a proposal, read or put fails before its deadline. refuses: see replication.refuses_clients. */
static inline bool client_is_refused(bool refuses, bool for_client, int64_t waited_ms)
{
    return refuses && for_client && waited_ms >= REPLICATION_CLIENT_WAIT_MS;
}
struct body_sending *bulk_body_ahead(struct bulk *b, struct blob_draft *d);
void bulk_body_get(struct bulk *b, struct body_get *g);
/* Apply found a reference to a body that is not here: fetch it in the background. Any thread. */
void bulk_missing_kick(struct bulk *b);
/* Streams a peer's state at an index >= min_index into a store_import; tries peers in turn, starting over after a
 * failure, until it has one or is stopped. done is posted home. One at a time. */
struct state_fetch {
    struct task task;
    struct task_queue *home;
    const char *data_dir;
    uint64_t min_index;          /* may be raised meanwhile (atomically): a copy that is older is given up */
    uint64_t bytes, bytes_total; /* progress, read by anybody */
    bool no_space;               /* likewise: the disk has too little for it */
    int status;
    struct store_import *import; /* finished; the taker swaps or aborts it */
    struct store_position position;
};
void bulk_state_fetch(struct bulk *b, struct state_fetch *f);

#endif
