#include "protocol/imap/changes.h"

#include <stdlib.h>

enum { PORTION = 2048 }; /* messages; fewer of those with many keywords, which are long when they are told */
enum { ASIDE = 32 };     /* so many that changed for others alone count as one: no message is read for them */

struct taking {
    struct imap_changes *c;
    size_t cap, weight, aside;
    uint32_t left; /* the first one that found no room; 0: none */
};

static bool take(void *arg, const struct message_info *m)
{
    struct taking *t = arg;
    struct imap_changes *c = t->c;
    t->weight += !m->aside || ++t->aside % ASIDE == 0;
    if (t->weight > PORTION) {
        t->left = m->uid;
        return false;
    }
    if (m->aside || m->modseq <= c->since || m->uid > c->top)
        return true;
    ARRAY_GROW(c->at, c->n, t->cap, 16);
    c->at[c->n++] = (struct imap_change){m->uid, m->flags, m->keywords, m->modseq};
    t->weight += keyword_set_count(&m->keywords) / 4;
    return true;
}

static int by_uid(const void *a, const void *b)
{
    const struct imap_change *x = a, *y = b;
    return x->uid < y->uid ? -1 : x->uid > y->uid;
}

static void sweep_step(struct backend_view *v, struct imap_sweep *sweep, struct imap_changes *c)
{
    struct taking t = {.c = c};
    if (sweep->next <= c->top)
        v->ops->message_each(v, c->mailbox, sweep->next, c->top, take, &t);
    sweep->next = t.left;
    if (t.left == 0)
        c->since = sweep->upto;
}

void imap_changes_take(struct backend_view *v, struct imap_sweep *sweep, struct imap_changes *c)
{
    struct taking t = {.c = c};
    if (sweep->next != 0) {
        sweep_step(v, sweep, c);
        return;
    }
    v->ops->changed(v, c->mailbox, c->since, take, &t);
    if (t.left != 0) {
        *sweep = (struct imap_sweep){1, c->newest};
        c->n = 0;
        return;
    }
    if (c->n > 0)
        qsort(c->at, c->n, sizeof *c->at, by_uid);
    c->since = c->newest;
}
