#include "protocol/imap/notify.h"

#include "base/trim.h"
#include "protocol/imap/push.h"

#include <stdlib.h>

/* ---- messages: one entry a mailbox, in the end ---- */

static void change_join(struct notify_change *to, const struct notify_change *c)
{
    to->since = c->since < to->since ? c->since : to->since;
    to->uidnext = c->uidnext < to->uidnext ? c->uidnext : to->uidnext;
    to->by = c->by == to->by ? c->by : 0;
}

static int change_cmp(const void *a, const void *b)
{
    const struct notify_change *x = a, *y = b;
    return (x->mailbox < y->mailbox) - (x->mailbox > y->mailbox); /* told from the end */
}

void notify_changes_join(struct notify *n)
{
    size_t kept = 0;
    if (n->joined || n->change_n == 0)
        return;
    n->joined = true;
    qsort(n->changes, n->change_n, sizeof *n->changes, change_cmp);
    for (size_t i = 0; i < n->change_n; i++)
        if (kept > 0 && n->changes[kept - 1].mailbox == n->changes[i].mailbox)
            change_join(&n->changes[kept - 1], &n->changes[i]);
        else
            n->changes[kept++] = n->changes[i];
    n->change_n = kept;
}

static void change_add(struct notify *n, const struct backend_change *c)
{
    const struct notify_change change = {c->mailbox, c->since, c->by, c->uidnext};
    if (n->change_n > 0 && n->changes[n->change_n - 1].mailbox == c->mailbox) {
        change_join(&n->changes[n->change_n - 1], &change);
        return;
    }
    ARRAY_GROW(n->changes, n->change_n, n->change_cap, 4);
    n->changes[n->change_n++] = change;
    n->joined = false;
}

/* ---- names ---- */

static struct notify_news *news_add(struct notify *n, const struct backend_change *c, struct slice name,
                                    struct slice more)
{
    struct notify_news *w = mem_zalloc(sizeof *w + name.n + more.n);
    *w = (struct notify_news){.kind = c->kind,
                              .by = c->by,
                              .name = slice_make(w->text, name.n),
                              .more = slice_make(w->text + name.n, more.n),
                              .use = c->use,
                              .own = c->own,
                              .subscribed = c->subscribed,
                              .rights = c->rights};
    if (name.n > 0)
        memcpy(w->text, name.p, name.n);
    if (more.n > 0)
        memcpy(w->text + name.n, more.p, more.n);
    *(n->news != NULL ? n->news_last : &n->news) = w;
    n->news_last = &w->next;
    n->news_octets += sizeof *w + name.n + more.n;
    return w;
}

/* The parent of what came or went is told, too (5.4): once. */
static void parent_add(struct notify *n, const struct backend_change *c)
{
    size_t end = last_part_start(c->name, '/');
    if (end < 2)
        return;
    struct slice parent = slice_first(c->name, end - 1);
    for (const struct notify_news *w = n->news; w != NULL; w = w->next)
        if (w->kind == CHANGE_NAME && slice_eq(w->name, parent))
            return;
    struct notify_news *w = news_add(n, c, parent, c->name);
    w->parent = true;
    w->use = USE_NONE;
}

void notify_news_drop(struct notify *n, struct notify_news **at)
{
    struct notify_news *w = *at;
    n->news_octets -= sizeof *w + w->name.n + w->more.n;
    if (w->next == NULL)
        n->news_last = at;
    *at = w->next;
    mem_free(w);
}

/* ---- all ---- */

void notify_waiting_close(struct notify *n)
{
    while (n->news != NULL)
        notify_news_drop(n, &n->news);
    mem_free(PTR_TAKE(n->changes));
    n->change_n = n->change_cap = 0;
}

static size_t held(const struct notify *n)
{
    return n->change_n * sizeof *n->changes + n->news_octets;
}

/* What a client that does not read holds stays within the limit; then it has to look itself. */
static void limit_keep(struct notify *n, size_t max)
{
    if (held(n) <= max)
        return;
    notify_changes_join(n);
    if (held(n) <= max / 2)
        return;
    notify_waiting_close(n);
    n->overflow = true;
}

void notify_heard(struct backend_listener *l, const struct backend_change *c)
{
    struct imap *im = l->owner;
    struct notify *n = im->notify;
    if (n->overflow)
        return;
    if (c->kind == CHANGE_MESSAGES) {
        if (im->box != NULL && im->box->id == c->mailbox)
            return; /* its own watch tells */
        change_add(n, c);
    } else {
        news_add(n, c, c->name, c->more);
        if (c->kind == CHANGE_NAME && c->more.n == 0)
            parent_add(n, c);
    }
    limit_keep(n, im->limits->notify_max);
    imap_push_soon(im);
}

/* What a client did itself is no news to it (5). */
void imap_notify_wrote(struct imap *im, const struct write *w)
{
    struct notify *n = im->notify;
    size_t kept = 0;
    if (n == NULL)
        return;
    if (im->box != NULL && imap_notify_atts(im).n > 0 &&
        im->box->id == (w->kind == WRITE_COPY ? w->target : w->mailbox)) {
        const struct uid_set *mine = w->kind == WRITE_COPY ? &w->uids_to_r : &w->uids_r;
        if (w->kind == WRITE_COPY || w->kind == WRITE_APPEND)
            uid_set_add_many(&im->box->mine, mine->ranges, mine->n);
    }
    if (w->number == 0)
        return;
    for (size_t i = 0; i < n->change_n; i++)
        if (n->changes[i].by != w->number)
            n->changes[kept++] = n->changes[i];
    n->change_n = kept;
    for (struct notify_news **at = &n->news; *at != NULL;)
        if ((*at)->by == w->number)
            notify_news_drop(n, at);
        else
            at = &(*at)->next;
}
