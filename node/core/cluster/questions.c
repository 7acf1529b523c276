#include "node/core/cluster/questions.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/numbers.h"
#include "replication/health.h"

enum { LIVES_MS = 2000, OPTIONAL_MS = 100 };

/* Question: u64 serial, which the answer names, u8 kind, then what is asked. Answer: u64 serial, then what is said. */
struct open {
    struct list item;
    struct questions *all;
    struct question *question;
    uint64_t serial;
    int64_t optional_ms;
    int64_t lives_ms, deadline_ms; /* until then: to have the question, and to answer it */
};

struct questions {
    struct services *services;
    struct task_queue *home;
    struct list open;
    uint64_t serial;
    struct {
        question_answerer *run;
        void *arg;
    } answerers[UINT8_MAX + 1]; /* by kind */
};

/* ---- asking ---- */

void question_close(struct question *q)
{
    buf_close(&q->ask);
    for (unsigned i = 0; i < q->answer_n; i++)
        buf_close(&q->answers[i].bytes);
    q->answer_n = 0;
}

static bool member_expect(void *arg, const struct store_member *m)
{
    struct question *q = arg;
    if (u64_is_among(m->id, q->without, q->without_n))
        return true;
    if (m->invited_until_ms == 0 && q->answer_n < REPLICATION_MEMBERS_MAX)
        q->answers[q->answer_n++] = (struct question_answer){.node = m->id};
    return true;
}

static void members_expect(struct questions *all, struct question *q)
{
    AUTO_VIEW v = nullptr;
    q->answer_n = 0;
    if (store_view_open(all->services->store, &v))
        return;
    store_member_each(v, member_expect, q);
}

static void optional_mark(struct questions *all, struct question *q)
{
    struct replication_health h;
    replication_health(all->services->replication, &h);
    for (unsigned i = 0; i < q->answer_n; i++)
        for (unsigned k = 0; k < h.peer_n; k++)
            if (h.peers[k].id == q->answers[i].node)
                q->answers[i].optional = h.peers[k].unused_standby;
}

static void open_check(struct open *o)
{
    const struct question *q = o->question;
    int64_t now = clock_steady_ms();
    for (unsigned i = 0; i < q->answer_n; i++)
        if (!q->answers[i].heard && now < (q->answers[i].optional ? o->optional_ms
                                           : q->answers[i].lives  ? o->deadline_ms
                                                                  : o->lives_ms))
            return;
    list_remove(&o->item);
    task_post(q->home, &o->question->task);
    mem_free(o);
}

/* bytes NULL: it will answer. */
static void answer_take(struct questions *all, uint64_t serial, uint64_t node, const struct slice *bytes)
{
    LIST_EACH_OF(struct open, o, &all->open, item) {
        if (o->serial != serial)
            continue;
        for (unsigned i = 0; i < o->question->answer_n; i++) {
            struct question_answer *a = &o->question->answers[i];
            if (a->node != node || a->heard)
                continue;
            a->lives = true;
            a->heard = bytes != NULL;
            if (bytes)
                buf_append_slice(&a->bytes, *bytes);
        }
        open_check(o);
    }
}

static void answerer_run(struct questions *all, uint64_t member, uint64_t serial, uint8_t kind, struct slice ask)
{
    struct asked *a = mem_zalloc(sizeof *a + ask.n);
    *a = (struct asked){.all = all, .member = member, .serial = serial, .n = ask.n};
    if (ask.n)
        memcpy(a->bytes, ask.p, ask.n);
    if (all->answerers[kind].run)
        all->answerers[kind].run(all->answerers[kind].arg, a);
    else
        mem_free(a);
}

static void question_tell(struct questions *all, uint64_t serial, enum question_kind kind, struct slice ask)
{
    AUTO_BUF out = {};
    buf_put_u8(&out, TELL_QUESTION);
    buf_put_u64(&out, serial);
    buf_put_u8(&out, (uint8_t)kind);
    buf_append_slice(&out, ask);
    replication_tell(all->services->replication, 0, buf_slice(&out));
}

void questions_announce(struct questions *all, enum question_kind kind, struct slice ask)
{
    question_tell(all, ++all->serial, kind, ask);
}

void questions_ask(struct questions *all, struct question *q)
{
    struct open *o = mem_zalloc(sizeof *o);
    struct replication_now self;
    int64_t now = clock_steady_ms();
    const uint64_t serial = ++all->serial;
    *o = (struct open){.all = all,
                       .question = q,
                       .serial = serial,
                       .optional_ms = now + OPTIONAL_MS,
                       .lives_ms = now + LIVES_MS,
                       .deadline_ms = now + q->wait_ms};
    list_append(&all->open, &o->item);
    members_expect(all, q);
    if (q->about_users)
        optional_mark(all, q);
    replication_now(all->services->replication, &self);
    answer_take(all, serial, self.id, NULL); /* frees o on a node that knows no members yet */
    question_tell(all, serial, q->kind, buf_slice(&q->ask));
    answerer_run(all, 0, serial, (uint8_t)q->kind, buf_slice(&q->ask));
}

/* ---- being asked, and answered ---- */

static void answer_tell(struct replication *r, uint64_t member, enum tell_kind kind, uint64_t serial,
                        struct slice bytes)
{
    AUTO_BUF out = {};
    buf_put_u8(&out, (uint8_t)kind);
    buf_put_u64(&out, serial);
    buf_append_slice(&out, bytes);
    replication_tell(r, member, buf_slice(&out));
}

void asked_answer(struct asked **ap, struct slice answer)
{
    AUTO_FREE struct asked *a = PTR_TAKE(*ap);
    struct replication *r = a->all->services->replication;
    if (answer.n > QUESTION_ANSWER_MAX)
        answer.n = 0;
    if (!r) /* the node ends */
        return;
    if (a->member == 0) {
        struct replication_now now;
        replication_now(r, &now);
        answer_take(a->all, a->serial, now.id, &answer);
    } else {
        answer_tell(r, a->member, TELL_ANSWER, a->serial, answer);
    }
}

static void told_run(struct task *t)
{
    struct told *m = container_of(t, struct told, task);
    m->run(m->arg, m);
    mem_free(m);
}

void told_post(struct task_queue *home, struct told m)
{
    struct told *copy = mem_alloc(sizeof m + m.bytes.n);
    *copy = m;
    copy->task.run = told_run;
    if (m.bytes.n)
        copy->bytes.p = memcpy(copy + 1, m.bytes.p, m.bytes.n);
    task_post(home, &copy->task);
}

static void arrived(void *arg, const struct told *m)
{
    struct questions *all = arg;
    struct reader in = {.in = m->bytes};
    uint64_t serial = read_u64(&in);
    uint8_t kind = m->kind == TELL_QUESTION ? read_u8(&in) : 0;
    if (in.failed || !all->services->replication) /* the node ends, and its workers are gone */
        return;
    if (m->kind == TELL_QUESTION) {
        answer_tell(all->services->replication, m->member, TELL_HEARD, serial, (struct slice){0});
        answerer_run(all, m->member, serial, kind, in.in);
    } else {
        answer_take(all, serial, m->member, m->kind == TELL_HEARD ? NULL : &in.in);
    }
}

void questions_told(struct questions *all, uint64_t member, enum tell_kind kind, struct slice bytes)
{
    told_post(all->home, (struct told){.run = arrived, .arg = all, .member = member, .kind = kind, .bytes = bytes});
}

/* ---- */

void questions_tick(struct questions *all)
{
    LIST_EACH(it, tmp, &all->open)
        open_check(container_of(it, struct open, item));
}

void questions_answerer_set(struct questions *all, enum question_kind kind, question_answerer *run, void *arg)
{
    all->answerers[kind].run = run;
    all->answerers[kind].arg = arg;
}

struct questions *questions_new(struct services *s, struct task_queue *home)
{
    struct questions *all = mem_zalloc(sizeof *all);
    *all = (struct questions){.services = s, .home = home};
    list_init(&all->open);
    return all;
}

struct task_queue *questions_home(struct questions *all)
{
    return all->home;
}

void questions_free(struct questions **all)
{
    if (!*all)
        return;
    LIST_EACH(it, tmp, &(*all)->open)
        mem_free(container_of(it, struct open, item));
    mem_free(PTR_TAKE(*all));
}
