/* Threads for blocking LDAP work. Each key, normally a domain, has its own bounded queue and its own threads, so a directory
 * that hangs delays no other. Threads start on demand and end when idle. Any thread. */
#ifndef NODE_DIRECTORY_LDAP_POOL_H
#define NODE_DIRECTORY_LDAP_POOL_H

#include "base/list.h"
#include "node/identity/directory/ldap/client.h"

enum {
    LDAP_POOL_KEY_THREADS = 8, /* for one key */
    LDAP_POOL_THREADS = 64,    /* beyond this total, a key gets only its first thread */
    LDAP_POOL_QUEUE = 1024,    /* jobs that wait, for one key */
};

/* What jobs find on their thread. */
struct ldap_worker {
    const struct ldap_cancel *cancel; /* requested when the pool stops */
    void *shared;                     /* zeroed at first; common to the threads of the key, and needs a lock */
    void *kept;                       /* left by an earlier job on this thread */
    void (*kept_free)(void *kept);    /* called when the thread ends, if set */
};
struct ldap_job {
    struct list link;
    void (*run)(struct ldap_job *job, struct ldap_worker *worker);
};

struct ldap_pool;
struct ldap_pool *ldap_pool_new(size_t shared_size);
/* 0: the job will run, in order. ERR_BUSY: the queue is full. ERR_UNAVAILABLE: stopped, or no thread could be started. */
int ldap_pool_submit(struct ldap_pool *pool, struct slice key, struct ldap_job *job);
/* Requests cancellation, and waits until all jobs have run. */
void ldap_pool_stop(struct ldap_pool *pool);
void ldap_pool_free(struct ldap_pool **pool); /* after ldap_pool_stop */

#endif
