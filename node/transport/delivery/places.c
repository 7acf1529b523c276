#include "node/transport/delivery/places.h"

#include "node/core/runtime/special_mailbox.h"

enum { PIECE = 50 /* accounts */ };

static void work(struct compute_job *job)
{
    struct places *p = container_of(job, struct places, job);
    const struct write *w = p->write;
    struct store_view *v;
    bool open = store_view_open(p->store, &v) == 0;
    for (unsigned i = 0; i < PIECE && p->n < w->account_n; i++, p->n++)
        p->names[p->n] = special_mailbox_name(open ? v : NULL, &p->arena, w->accounts[p->n], w->places[p->n]);
    if (open)
        store_view_close(&v);
    job->more = p->n < w->account_n;
}

void places_find(struct places *p, struct compute *c)
{
    p->names = arena_alloc(&p->arena, (p->write->account_n + 1) * sizeof *p->names);
    p->job.work = work;
    compute_submit(c, &p->job);
}

void places_close(struct places *p)
{
    arena_close(&p->arena);
}
