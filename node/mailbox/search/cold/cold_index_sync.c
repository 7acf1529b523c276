/* Goes through the bodies that tiering has considered, in the order of their email ids:
 *
 *   list those that lack an entry ──► ask all nodes ──► store the answers ──► list …
 *
 *   question = u64 VERSION, hashes
 *   answer   = for each hash, in order, as far as the answer has room: header and preview, each as u32 length (0: none), bytes */
#include "node/mailbox/search/cold/cold_index_sync.h"

#include "base/clock.h"
#include "node/mailbox/search/cold/cold_index.h"
#include "store/tiering.h"

enum {
    VERSION = 2,
    BATCH = 256,
    ROWS_MAX = 4096, /* in one view */
    ANSWER_WAIT_MS = 10000,
    ANSWER_WORK_MS = 50,
    TRIES = 5, /* then a node that does not answer is no longer waited for */
    MESSAGE_BYTES_MAX = 4 + COLD_HEADER_MAX + 4 + COLD_PREVIEW_MAX,
};

struct cold_index_sync {
    struct services *services;
    struct questions *questions;
    struct compute_job job;
    struct question question;
    struct background_job *run;
    int status; /* of the run */
    unsigned tries;
    uint64_t self;
    uint64_t done; /* email id */

    /* The batch. */
    uint64_t horizon, listed; /* email ids */
    unsigned rows, n;
    bool more;
    struct body_hash hash[BATCH];
    uint64_t email_id[BATCH];
};

static bool is_running(const struct services *s)
{
    return s->behind && s->replication;
}

/* ---- answering ---- */

struct answer {
    struct compute_job job;
    struct services *services;
    struct asked *asked;
    struct buf bytes;
};

static void answer_work(struct compute_job *job)
{
    struct answer *a = container_of(job, struct answer, job);
    struct cold_index *x = a->services->cold_index;
    struct reader in = {.in = slice_make(a->asked->bytes, a->asked->n)};
    read_u64(&in); /* VERSION */
    int64_t end_ms = clock_steady_ms() + ANSWER_WORK_MS;
    while (!in.failed && in.in.n >= BODY_HASH_SIZE && buf_len(&a->bytes) + MESSAGE_BYTES_MAX <= QUESTION_ANSWER_MAX) {
        struct body_hash hash;
        memcpy(hash.b, read_exact(&in, BODY_HASH_SIZE).p, BODY_HASH_SIZE);
        cold_index_add(x, &hash, slice_make(NULL, 0));
        AUTO(cold_entry) e;
        cold_index_get(x, &hash, &e);
        buf_put_bytes(&a->bytes, bytes_slice(e.header));
        buf_put_bytes(&a->bytes, bytes_slice(e.preview));
        if (clock_steady_ms() > end_ms)
            break;
    }
}

static void answer_done(struct task *t)
{
    struct answer *a = container_of(t, struct answer, job.task);
    asked_answer(&a->asked, buf_slice(&a->bytes));
    buf_close(&a->bytes);
    mem_free(a);
}

static void answer_begin(void *arg, struct asked *asked)
{
    struct cold_index_sync *y = arg;
    if (asked->member == 0 || !is_running(y->services)) {
        asked_answer(&asked, slice_make(NULL, 0));
        return;
    }
    struct answer *a = mem_alloc(sizeof *a);
    *a = (struct answer){.job = {.task.run = answer_done, .home = questions_home(y->questions), .work = answer_work},
                         .services = y->services,
                         .asked = asked};
    compute_submit(y->services->behind, &a->job);
}

/* ---- asking: on the pool ---- */

static bool content_list(void *arg, const struct store_content *c)
{
    struct cold_index_sync *y = arg;
    struct services *s = y->services;
    if (c->email_id > y->horizon)
        return false;
    if (c->pack && !blob_has(s->blobs, &c->hash) && !cold_index_has(s->cold_index, &c->hash)) {
        y->hash[y->n] = c->hash;
        y->email_id[y->n++] = c->email_id;
    }
    y->listed = c->email_id;
    y->more = y->n == BATCH || ++y->rows == ROWS_MAX;
    return !y->more;
}

static void done_set(struct cold_index_sync *y, uint64_t email_id)
{
    if (email_id != y->done)
        cold_index_synced_set(y->services->cold_index, email_id);
    y->done = email_id;
}

static void list_work(struct compute_job *job)
{
    struct cold_index_sync *y = container_of(job, struct cold_index_sync, job);
    struct store_view *v;
    if (y->done == 0)
        y->done = cold_index_synced(y->services->cold_index);
    y->listed = y->done < y->horizon ? y->done : y->horizon; /* the horizon is lower after a restore */
    y->n = y->rows = 0;
    y->more = false;
    y->status = store_view_open(y->services->store, &v);
    if (y->status)
        return;
    store_content_each(v, y->listed, content_list, y);
    store_view_close(&v);
    if (y->n == 0)
        done_set(y, y->listed);
}

/* Returns how many hashes the answer covers. */
static unsigned answer_store(struct cold_index_sync *y, struct slice answer)
{
    struct reader in = {.in = answer};
    unsigned n = 0;
    for (; n < y->n && in.in.n > 0 && !in.failed; n++) {
        struct slice header = read_exact(&in, read_u32(&in));
        struct slice preview = read_exact(&in, read_u32(&in));
        if (!in.failed)
            cold_index_put(y->services->cold_index, &y->hash[n], header, preview);
    }
    return n;
}

static void store_work(struct compute_job *job)
{
    struct cold_index_sync *y = container_of(job, struct cold_index_sync, job);
    unsigned covered = y->n, others = 0, answered = 0;
    for (unsigned i = 0; i < y->question.answer_n; i++) {
        unsigned n = answer_store(y, buf_slice(&y->question.answers[i].bytes));
        others += y->question.answers[i].node != y->self;
        answered += n > 0;
        covered = n > 0 && n < covered ? n : covered;
    }
    /* A node that did not answer may have what is still missing. */
    bool waits = answered < others && (answered == 0 || y->tries < TRIES);
    unsigned n = 0;
    while (n < y->n && ((n < covered && !waits) || cold_index_has(y->services->cold_index, &y->hash[n])))
        n++;
    y->tries = answered == others ? 0 : y->tries + (n == 0);
    y->more = n > 0;
    if (n == 0 && answered == 0)
        y->status = err_set(&y->run->error, ERR_UNAVAILABLE, "no other node sends the missing headers");
    if (n > 0)
        done_set(y, n == y->n ? y->listed : y->email_id[n - 1]);
    cold_index_throttle(y->services->cold_index);
}

/* ---- asking: on the main loop ---- */

static void round_end(struct cold_index_sync *y)
{
    question_close(&y->question);
    if (y->more)
        y->run->rest_ms = 0;
    background_finish(y->run, y->status ? y->status : cold_index_failure_take(y->services->cold_index));
}

static void stored(struct task *t)
{
    round_end(container_of(t, struct cold_index_sync, job.task));
}

static void job_submit(struct cold_index_sync *y, void (*work)(struct compute_job *job), void (*done)(struct task *t))
{
    y->job = (struct compute_job){.task.run = done, .home = questions_home(y->questions), .work = work};
    compute_submit(y->services->behind, &y->job);
}

static void answered(struct task *t)
{
    struct cold_index_sync *y = container_of(t, struct cold_index_sync, question.task);
    if (is_running(y->services))
        job_submit(y, store_work, stored);
}

static void listed(struct task *t)
{
    struct cold_index_sync *y = container_of(t, struct cold_index_sync, job.task);
    struct replication_now now;
    if (y->n == 0 || !is_running(y->services)) {
        round_end(y);
        return;
    }
    replication_now(y->services->replication, &now);
    y->self = now.id;
    y->question = (struct question){
        .task.run = answered, .home = y->job.home, .kind = QUESTION_COLD_INDEX, .wait_ms = ANSWER_WAIT_MS};
    buf_put_u64(&y->question.ask, VERSION);
    buf_append(&y->question.ask, y->hash, y->n * sizeof *y->hash);
    questions_ask(y->questions, &y->question);
}

int cold_index_sync_run(struct background_job *job)
{
    struct cold_index_sync *y = job->state;
    struct store_view *v;
    struct store_tiering t;
    int rc = is_running(y->services) ? store_view_open(y->services->store, &v) : ERR_CANCELED;
    if (rc)
        return rc;
    store_tiering_get(v, &t);
    store_view_close(&v);
    if (t.cold_bodies == 0 || t.horizon == y->done)
        return (rc = cold_index_failure_take(y->services->cold_index)) ? rc : BACKGROUND_IDLE;
    y->run = job;
    y->horizon = t.horizon;
    job_submit(y, list_work, listed);
    return BACKGROUND_PENDING;
}

struct cold_index_sync *cold_index_sync_new(struct services *s, struct questions *questions)
{
    struct cold_index_sync *y = mem_zalloc(sizeof *y);
    y->services = s;
    y->questions = questions;
    questions_answerer_set(questions, QUESTION_COLD_INDEX, answer_begin, y);
    return y;
}

void cold_index_sync_free(struct cold_index_sync **y)
{
    if (*y)
        question_close(&(*y)->question);
    mem_free(PTR_TAKE(*y));
}
