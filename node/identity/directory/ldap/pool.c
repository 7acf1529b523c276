#include "node/identity/directory/ldap/pool.h"

#include "base/auto.h"

#include <openssl/crypto.h>
#include <time.h>

enum { IDLE_S = 60 };

/* Exists while it has threads. */
struct queue {
    struct list link;
    struct ldap_pool *pool;
    char *key;
    void *shared;
    pthread_cond_t work;
    struct list jobs;
    unsigned job_n, thread_n, idle_n;
};

struct ldap_pool {
    pthread_mutex_t lock; /* for the pool and its queues */
    pthread_cond_t thread_ended;
    struct list queues;
    unsigned thread_n;
    size_t shared_size;
    struct ldap_cancel cancel;
};

struct ldap_pool *ldap_pool_new(size_t shared_size)
{
    struct ldap_pool *pool = mem_zalloc(sizeof *pool);
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->thread_ended, NULL);
    list_init(&pool->queues);
    pool->shared_size = shared_size;
    return pool;
}

static struct queue *queue_get(struct ldap_pool *pool, struct slice key)
{
    LIST_EACH_OF(struct queue, q, &pool->queues, link)
        if (slice_eq(slice_str(q->key), key))
            return q;
    struct queue *q = mem_zalloc(sizeof *q);
    q->pool = pool;
    q->key = mem_strndup(key);
    q->shared = mem_zalloc(pool->shared_size);
    pthread_cond_init(&q->work, NULL);
    list_init(&q->jobs);
    list_append(&pool->queues, &q->link);
    return q;
}

static void queue_free(struct queue *q)
{
    list_remove(&q->link);
    pthread_cond_destroy(&q->work);
    mem_free(q->shared);
    mem_free(q->key);
    mem_free(q);
}

/* Under the lock. NULL: the thread ends. */
static struct ldap_job *job_wait(struct queue *q)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += IDLE_S;
    q->idle_n++;
    while (q->job_n == 0 && !atomic_load(&q->pool->cancel.requested) &&
           pthread_cond_clockwait(&q->work, &q->pool->lock, CLOCK_MONOTONIC, &until) == 0) {
    }
    q->idle_n--;
    if (q->job_n == 0)
        return NULL;
    struct ldap_job *job = container_of(q->jobs.next, struct ldap_job, link);
    list_remove(&job->link);
    q->job_n--;
    return job;
}

static void *thread_run(void *arg)
{
    struct queue *q = arg;
    struct ldap_pool *pool = q->pool;
    struct ldap_worker worker = {.cancel = &pool->cancel, .shared = q->shared};
    pthread_setname_np(pthread_self(), "ldap");
    pthread_mutex_lock(&pool->lock);
    for (struct ldap_job *job; (job = job_wait(q));) {
        pthread_mutex_unlock(&pool->lock);
        job->run(job, &worker);
        pthread_mutex_lock(&pool->lock);
    }
    if (--q->thread_n == 0)
        queue_free(q);
    pthread_mutex_unlock(&pool->lock);
    if (worker.kept_free)
        worker.kept_free(worker.kept);
    OPENSSL_thread_stop(); /* now, because the process may exit as soon as the count is 0 */
    AUTO_LOCK(&pool->lock);
    pool->thread_n--;
    pthread_cond_signal(&pool->thread_ended);
    return NULL;
}

static int queue_add(struct queue *q, struct ldap_job *job)
{
    pthread_t thread;
    if (q->job_n == LDAP_POOL_QUEUE)
        return ERR_BUSY;
    bool may_grow = q->thread_n == 0 || (q->thread_n < LDAP_POOL_KEY_THREADS && q->pool->thread_n < LDAP_POOL_THREADS);
    if (q->job_n >= q->idle_n && may_grow && pthread_create(&thread, NULL, thread_run, q) == 0) {
        pthread_detach(thread);
        q->thread_n++;
        q->pool->thread_n++;
    }
    if (q->thread_n == 0) {
        queue_free(q);
        return ERR_UNAVAILABLE;
    }
    list_append(&q->jobs, &job->link);
    q->job_n++;
    pthread_cond_signal(&q->work);
    return 0;
}

int ldap_pool_submit(struct ldap_pool *pool, struct slice key, struct ldap_job *job)
{
    AUTO_LOCK(&pool->lock);
    return atomic_load(&pool->cancel.requested) ? ERR_UNAVAILABLE : queue_add(queue_get(pool, key), job);
}

void ldap_pool_stop(struct ldap_pool *pool)
{
    AUTO_LOCK(&pool->lock);
    atomic_store(&pool->cancel.requested, true);
    LIST_EACH_OF(struct queue, q, &pool->queues, link)
        pthread_cond_broadcast(&q->work);
    while (pool->thread_n)
        pthread_cond_wait(&pool->thread_ended, &pool->lock);
}

void ldap_pool_free(struct ldap_pool **pool)
{
    if (!*pool)
        return;
    pthread_cond_destroy(&(*pool)->thread_ended);
    pthread_mutex_destroy(&(*pool)->lock);
    mem_free(PTR_TAKE(*pool));
}
