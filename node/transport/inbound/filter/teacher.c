#include "node/transport/inbound/filter/teacher.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/transport/inbound/filter/filter.h"
#include "node/transport/inbound/filter/lessons.h"
#include "node/core/runtime/body_source.h"
#include "node/core/settings/settings.h"

enum { REST_MS = 1000, BUCKET_WAIT_MS = 10000, PIECE = 2 * BLOB_BLOCK };

struct teacher {
    struct services *services;
    struct loop *loop;
    struct filter *controller;
    struct lessons *lessons;
    struct task nudge;
    _Atomic bool nudged; /* nudge is posted */
    uv_timer_t rest;
    bool cut;
    struct counter *learnt, *refused, *dropped;

    /* the one under way */
    bool busy, asked;
    struct lesson lesson;
    struct filter_call call;
    struct compute_job job;
    struct body_get fetch;
    uint64_t cold_size; /* not 0: the piece is to be fetched from the bucket */
    struct task give;
    struct blob_range range; /* the next piece: its octets, until they are given */
    int status;              /* of reading it */
    uint64_t given;          /* octets */
};

static void go_on(struct teacher *t);

/* ---- the end of one ---- */

static void rest_over(uv_timer_t *timer)
{
    go_on(timer->data);
}

static void lesson_end(struct teacher *t, int status)
{
    bool again = status && status != ERR_DENIED && status != ERR_TOOBIG;
    bytes_unref(&t->range.octets);
    t->busy = false;
    log_event(LOG_INFO, "filter was taught", LOG_U("account", t->lesson.account),
              LOG_S("as", t->lesson.junk ? "spam" : "ham"), LOG_E("status", status));
    if (!again)
        counter_add(status ? t->refused : t->learnt, 1);
    else if (!lessons_return(t->lessons, &t->lesson))
        counter_add(t->dropped, 1);
    if (again && !t->cut)
        uv_timer_start(&t->rest, rest_over, REST_MS, 0);
    go_on(t);
}

static void answered(struct filter_call *c)
{
    lesson_end(container_of(c, struct teacher, call), c->status);
}

/* ---- its octets ---- */

static uint64_t cold_size(struct services *s, const struct body_hash *hash)
{
    AUTO_VIEW v = nullptr;
    struct store_content c;
    if (store_view_open(s->store, &v))
        return 0;
    bool cold = store_content_get(v, hash, &c) == 0 && c.pack;
    return cold ? c.size : 0;
}

static void read_work(struct compute_job *job)
{
    struct teacher *t = container_of(job, struct teacher, job);
    t->range = (struct blob_range){0};
    t->status = blob_range_read(t->services->blobs, &t->lesson.hash, t->given, PIECE, &t->range);
    t->cold_size = t->status ? cold_size(t->services, &t->lesson.hash) : 0;
}

static void piece_give(struct teacher *t)
{
    struct bytes *octets = t->status ? NULL : t->range.octets;
    t->range.octets = NULL;
    t->given += octets ? octets->n : 0;
    filter_piece(&t->call, octets);
}

static void give_run(struct task *task)
{
    piece_give(container_of(task, struct teacher, give));
}

static void read_begin(struct teacher *t);

static void piece_next(struct filter_call *c)
{
    struct teacher *t = container_of(c, struct teacher, call);
    if (!t->range.octets) {
        read_begin(t);
        return;
    }
    t->give.run = give_run; /* the first one told the size, and is here */
    task_post(&t->loop->queue, &t->give);
}

static void piece_read(struct teacher *t)
{
    if (t->asked) {
        piece_give(t);
        return;
    }
    if (t->status) {
        lesson_end(t, t->status);
        return;
    }
    t->asked = true;
    t->call = (struct filter_call){
        .mail = {.question = t->lesson.junk ? FILTER_LEARN_SPAM : FILTER_LEARN_HAM, .body_n = t->range.size},
        .next = piece_next,
        .done = answered};
    filter_ask(t->controller, &t->call);
}

static void fetch_done(struct task *task)
{
    struct teacher *t = container_of(task, struct teacher, fetch.task);
    t->status = t->fetch.status;
    if (t->status == 0) {
        struct slice piece = slice_from(bytes_slice(t->fetch.body), (size_t)(t->given - t->fetch.at));
        t->range = (struct blob_range){bytes_copy(slice_first(piece, PIECE)), t->given, t->cold_size};
        bytes_unref(&t->fetch.body);
    }
    piece_read(t);
}

static void read_done(struct task *task)
{
    struct teacher *t = container_of(task, struct teacher, job.task);
    if (!t->cold_size || t->cut) {
        piece_read(t);
        return;
    }
    t->fetch = (struct body_get){.task.run = fetch_done,
                                 .home = &t->loop->queue,
                                 .hash = t->lesson.hash,
                                 .from = t->given,
                                 .deadline_ms = clock_steady_ms() + BUCKET_WAIT_MS};
    body_source_get(t->services, &t->fetch, t->lesson.account, PIECE);
}

static void read_begin(struct teacher *t)
{
    t->job = (struct compute_job){
        .task.run = read_done, .home = &t->loop->queue, .work = read_work, .account = t->lesson.account};
    compute_submit(t->services->compute, &t->job);
}

/* ---- the next one ---- */

static bool is_wanted(struct services *s)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v))
        return true;
    return !setting_equals(v, SETTING_FILTER_LEARN, "no");
}

static void go_on(struct teacher *t)
{
    if (t->busy || t->cut || uv_is_active((uv_handle_t *)&t->rest))
        return;
    if (filter_is_silent(t->controller)) {
        uv_timer_start(&t->rest, rest_over, REST_MS, 0);
        return;
    }
    bool wanted = is_wanted(t->services);
    while (!t->busy && lessons_take(t->lessons, &t->lesson))
        t->busy = wanted;
    if (!t->busy)
        return;
    t->asked = false;
    t->given = 0;
    read_begin(t);
}

static void nudged(struct task *task)
{
    struct teacher *t = container_of(task, struct teacher, nudge);
    atomic_store(&t->nudged, false);
    go_on(t);
}

void teacher_judged(struct teacher *t, uint64_t account, const struct body_hash *hash, bool junk)
{
    if (!lessons_add(t->lessons, &(struct lesson){*hash, account, junk, 0}, clock_steady_ms()))
        counter_add(t->dropped, 1);
    if (!atomic_exchange(&t->nudged, true))
        task_post(&t->loop->queue, &t->nudge);
}

bool teacher_is_silent(const struct teacher *t)
{
    return filter_is_silent(t->controller);
}

/* ---- life ---- */

struct teacher *teacher_new(struct services *s, struct loop *loop, const char *controller, struct metrics *m)
{
    static const char name[] = "merlion_lessons_total";
    static const char help[] = "Messages that users moved into or out of Junk, by spam training result";
    struct teacher *t = mem_zalloc(sizeof *t);
    t->services = s;
    t->loop = loop;
    t->controller =
        filter_new(loop, controller,
                   "spam training from Junk is postponed; check that this is the address of rspamd's controller", NULL);
    t->lessons = lessons_new();
    t->nudge.run = nudged;
    loop_timer_init(&loop->uv, &t->rest, t);
    t->learnt = metrics_counter(m, name, help, "outcome=\"learnt\"");
    t->refused = metrics_counter(m, name, help, "outcome=\"refused\"");
    t->dropped = metrics_counter(m, name, help, "outcome=\"dropped\"");
    return t;
}

void teacher_cut(struct teacher *t)
{
    t->cut = true;
    uv_timer_stop(&t->rest);
    filter_cut(t->controller);
}

static void rest_closed(uv_handle_t *h)
{
    struct teacher *t = h->data;
    lessons_free(&t->lessons);
    mem_free(t);
}

void teacher_free(struct teacher **tp)
{
    struct teacher *t = PTR_TAKE(*tp);
    if (!t)
        return;
    filter_free(&t->controller);
    uv_close((uv_handle_t *)&t->rest, rest_closed);
}
