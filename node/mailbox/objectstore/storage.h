/* The cluster's bucket and storage keys on a running node. Every call follows the present store_tiering record, so a
 * change of endpoint, credentials or keys needs no restart. Any thread. */
#ifndef NODE_OBJECTSTORE_STORAGE_H
#define NODE_OBJECTSTORE_STORAGE_H

#include "node/mailbox/objectstore/s3.h"
#include "node/mailbox/objectstore/storage_keys.h"
#include "node/core/runtime/services.h"

#include <pthread.h>

/* After replication has started. The caller sets services.storage. */
struct storage *storage_new(struct services *s);
/* Requests to the bucket fail with ERR_CANCELED from now on, running ones within a tenth of a second. Waits for
 * the threads of jobs. Main thread, before replication stops. */
void storage_cancel(struct storage *st);
/* No call may be running. NULL is fine. */
void storage_free(struct storage **st);

/* Valid until storage_free. The bucket's functions return ERR_UNAVAILABLE while none is configured. */
const struct cold_access *storage_access(struct storage *st);

/* New packs and backups are encrypted with `saved`, the newest key of which the operator has a copy. Only while there is none, they
 * are encrypted with `newest`. 0: the cluster has no such key, or this node cannot decrypt it. st may be NULL. */
struct storage_key_ids {
    uint32_t newest, saved;
};
struct storage_key_ids storage_key_ids(struct storage *st);
/* A copy of the keys, which may be none. Errors as storage_keys_open. */
int storage_keys_get(struct storage *st, struct storage_keys *k_r, struct err_detail *e);
/* The same, but first creates a key if the cluster has none. Blocks for a majority then. */
int storage_keys_ensure(struct storage *st, struct storage_keys *k_r, struct err_detail *e);

/* A change of the store_tiering record. It starts out with the present values. */
struct storage_change {
    struct store_tiering present;
    bool enabled;
    struct buf bucket, keys;
    bool rewrite; /* as in TieringSet (store/command.proto) */
};
typedef int storage_edit(void *arg, struct storage_change *change, struct err_detail *e);
/* Calls `edit`, which may block, and commits what it has changed. Starts over if the record changed meanwhile. Blocks. */
int storage_change(struct storage *st, storage_edit *edit, void *arg, struct err_detail *e);

/* Work on a thread of its own. The caller sets the first three members, and keeps it until `done` has run. */
struct storage_job {
    void (*work)(struct storage_job *j); /* on its thread */
    void (*done)(struct storage_job *j); /* on `home` */
    struct task_queue *home;
    _Atomic bool canceled; /* raised by storage_cancel, or by the caller */

    struct storage *storage;
    struct task task;
    pthread_t thread;
};
/* Main thread, which is also `home`. ERR_BUSY: too many are running. ERR_CANCELED. */
int storage_job_start(struct storage *st, struct storage_job *j);

/* Of the requests through storage_access, since the node started. */
const struct s3_counters *storage_counters(struct storage *st);
/* All zero without a bucket. Makes no request. */
void storage_health(struct storage *st, struct s3_health *h_r);

#endif
