#include "node/identity/auth/hashing.h"

#include "base/auto.h"
#include "base/err.h"
#include "base/spin_guard.h"
#include "node/core/runtime/metrics.h"

struct hashing {
    struct compute *threads;
    pthread_mutex_t lock;
    struct list jobs; /* running and waiting, oldest first */
    unsigned running, running_max, waiting, waiting_max;
    uint64_t turn; /* of what began last */
    struct counter *hashed, *refused;
};

struct hashing *hashing_new(unsigned threads, unsigned waiting_max, struct metrics *m)
{
    struct hashing *h = mem_zalloc(sizeof *h);
    h->threads = compute_new(threads);
    h->running_max = threads;
    h->waiting_max = waiting_max;
    h->hashed = metrics_counter(m, "merlion_passwords_hashed_total",
                                "Password hashes computed for logins and password changes.", NULL);
    h->refused = metrics_counter(m, "merlion_passwords_refused_total",
                                 "Password hash requests rejected because the queue was full.", NULL);
    list_init(&h->jobs);
    pthread_mutex_init(&h->lock, NULL);
    return h;
}

/* Behind all that the same address or account has here; else with the others of the present turn. */
static uint64_t turn_of(const struct hashing *h, const struct hashing_job *j)
{
    uint64_t turn = h->turn;
    LIST_EACH_OF(const struct hashing_job, other, &h->jobs, item)
        if ((other->client == j->client || other->account == j->account) && other->turn >= turn)
            turn = other->turn + 1;
    return turn;
}

/* Whose turn is next, or (last) furthest off. */
static struct hashing_job *waiting_find(const struct hashing *h, bool last)
{
    struct hashing_job *best = NULL;
    LIST_EACH_OF(struct hashing_job, j, &h->jobs, item)
        if (!j->running && (!best || (last ? j->turn >= best->turn : j->turn < best->turn)))
            best = j;
    return best;
}

/* Begins what there is a thread for. */
static void begin(struct hashing *h)
{
    while (h->running < h->running_max && h->waiting > 0) {
        struct hashing_job *j = waiting_find(h, false);
        h->waiting--;
        h->running++;
        h->turn = j->turn;
        j->running = true;
        compute_submit(h->threads, &j->job);
    }
}

static void refuse(struct hashing *h, struct hashing_job *j, int status)
{
    list_remove(&j->item);
    h->waiting--;
    j->status = status;
    task_post(j->job.home, &j->job.task);
}

static void work(struct compute_job *job)
{
    struct hashing_job *j = container_of(job, struct hashing_job, job);
    struct hashing *h = j->hashing;
    spin_guard_exempt(); /* the stored hash sets the cost */
    j->work(job);
    counter_add(h->hashed, 1);
    AUTO_LOCK(&h->lock);
    list_remove(&j->item);
    h->running--;
    begin(h);
}

void hashing_submit(struct hashing *h, struct hashing_job *j)
{
    if (!h) {
        j->status = ERR_CANCELED;
        task_post(j->job.home, &j->job.task);
        return;
    }
    j->status = 0;
    j->hashing = h;
    j->running = false;
    j->work = j->job.work;
    j->job.work = work;
    AUTO_LOCK(&h->lock);
    j->turn = turn_of(h, j);
    list_append(&h->jobs, &j->item);
    h->waiting++;
    begin(h);
    if (h->waiting > h->waiting_max) {
        refuse(h, waiting_find(h, true), ERR_BUSY);
        counter_add(h->refused, 1);
    }
}

void hashing_free(struct hashing **hp)
{
    struct hashing *h = PTR_TAKE(*hp);
    if (!h)
        return;
    pthread_mutex_lock(&h->lock);
    while (h->waiting > 0)
        refuse(h, waiting_find(h, false), ERR_CANCELED);
    pthread_mutex_unlock(&h->lock);
    compute_free(&h->threads);
    pthread_mutex_destroy(&h->lock);
    mem_free(h);
}
