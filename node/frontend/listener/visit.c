/* From worker to worker, each on its own thread: the visit is carried by one task. */
#include "node/frontend/listener/visit.h"

#include "node/frontend/listener/internal.h"

struct walk {
    struct task task;
    struct workers *workers;
    struct session_visit *visit;
    unsigned at;
};

static bool in_domains(struct slice domains, const char *user)
{
    const char *at = strrchr(user, '@');
    while (at && domains.n > 0)
        if (slice_eq(slice_word(&domains), slice_str(at + 1)))
            return true;
    return false;
}

static bool chosen(const struct session_choice *w, const struct session *s)
{
    return (w->account == 0 || s->client.account == w->account) && (w->id[0] == 0 || strcmp(w->id, s->peer.id) == 0) &&
           (w->domains[0] == 0 || in_domains(slice_str(w->domains), s->user));
}

static void row_add(struct session_visit *v, const struct conn *c)
{
    const struct session_peer *p = &c->session->peer;
    const struct session_row row = {
        .id = slice_str(p->id),
        .protocol = slice_str(c->session->user[0] ? c->session->ops->protocol
                                                  : listener_protocol_name(c->listener->config.protocol)),
        .client = slice_str(p->address),
        .user = slice_str(c->session->user),
        .tls = slice_str(p->tls ? p->tls_version : ""),
        .age_ms = (uint64_t)((int64_t)uv_now(&c->worker->loop.uv) - c->opened_ms),
    };
    session_row_write(&v->rows, &row);
}

static void worker_visit(struct worker *w, struct session_visit *v)
{
    LIST_EACH_OF(struct conn, c, &w->connections, link) {
        if (!c->session || c->state == CONN_CLOSED || conn_is_probe(c) || !chosen(&v->choice, c->session))
            continue;
        if (v->n++ < SESSION_ROWS_MAX)
            row_add(v, c);
        if (v->end)
            conn_bar(c, v->end);
    }
}

static void walk_on(struct walk *k)
{
    if (k->at < workers_count(k->workers)) {
        task_post(&workers_get(k->workers, k->at)->loop.queue, &k->task);
        return;
    }
    task_post(k->visit->home, &k->visit->task);
    mem_free(k);
}

static void walk_run(struct task *t)
{
    struct walk *k = container_of(t, struct walk, task);
    worker_visit(workers_get(k->workers, k->at++), k->visit);
    walk_on(k);
}

void sessions_visit(struct workers *w, struct session_visit *v)
{
    struct walk *k = mem_zalloc(sizeof *k);
    *k = (struct walk){.task.run = walk_run, .workers = w, .visit = v};
    walk_on(k);
}

/* ---- one account, everywhere at once: nobody waits for the end of it ---- */

struct bar {
    struct task task;
    struct worker *worker;
    uint64_t account;
};

static void bar_run(struct task *t)
{
    struct bar *b = container_of(t, struct bar, task);
    LIST_EACH_OF(struct conn, c, &b->worker->connections, link)
        if (c->session && c->session->client.account == b->account)
            conn_bar(c, "the account was locked or removed, or its password changed");
    mem_free(b);
}

void sessions_bar(struct workers *w, uint64_t account)
{
    for (unsigned i = 0; i < workers_count(w); i++) {
        struct bar *b = mem_zalloc(sizeof *b);
        *b = (struct bar){.task.run = bar_run, .worker = workers_get(w, i), .account = account};
        task_post(&b->worker->loop.queue, &b->task);
    }
}
