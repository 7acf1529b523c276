#include "protocol/imap/gather.h"

#include "protocol/mime/opaque.h"

enum {
    PIECE = 4000,              /* messages; */
    SUMMARY_UNIT = 1024,       /* longer summaries count for more */
    MEMORY_UNIT = 1024 * 1024, /* octets asked for at once */
};

static void cleanup(struct imap *im)
{
    gather_end(im->data);
    im->cleanup(im);
}

void gather_end(struct gather *g)
{
    struct imap *im = g->im;
    g->ops->close(g);
    uid_set_close(&g->map);
    im->s.backend->mailbox->memory_end(&g->memory);
    im->data = g->answer;
    im->cleanup = g->before_cleanup;
}

/* ---- on the pool ---- */

static void spend(struct gather *g, size_t n)
{
    g->left -= n < g->left ? (uint32_t)n : g->left;
}

void gather_spend(struct gather *g, struct slice summary)
{
    spend(g, 1 + summary.n / SUMMARY_UNIT);
}

void gather_read(struct gather *g, const struct uid_set *uids)
{
    imap_cursor_init(&g->cursor, &g->map, uids);
    g->all_read = false;
}

/* Those that are gone since the search are left out. */
static bool each_message(void *arg, const struct message_info *m)
{
    struct gather *g = arg;
    struct slice summary = {NULL, 0};
    while (g->cursor.uid < m->uid)
        if (!imap_cursor_next(&g->cursor))
            return false;
    if (g->cursor.uid > m->uid || (!g->no_summaries && g->view->ops->summary(g->view, m->email_id, &summary) != 0))
        return true;
    CRASH_MESSAGE(.content = m->email_id);
    if (summary.n && crash_message_is_blocked())
        summary = mime_opaque_empty();
    g->ops->each(g, g->uid ? m->uid : g->cursor.seq, m, summary);
    gather_spend(g, summary);
    return g->left > 0;
}

static void read_on(struct gather *g)
{
    const struct uid_set *found = g->cursor.want;
    for (; g->left > 0 && !g->all_read; spend(g, 1)) {
        g->all_read = !imap_cursor_next(&g->cursor);
        if (g->all_read)
            break;
        uint32_t first = g->cursor.uid, last = found->ranges[g->cursor.j].last;
        g->cursor.uid--; /* each_message steps on it */
        g->view->ops->message_each(g->view, g->mailbox, first, last, each_message, g);
        if (g->left > 0)
            g->cursor.uid = last;
    }
}

/* Asked at each piece, as others may want it by now. */
static bool has_memory(struct gather *g)
{
    uint64_t held = g->ops->held(g), more = 0;
    if (held > g->taken)
        more = (held - g->taken + MEMORY_UNIT - 1) / MEMORY_UNIT * MEMORY_UNIT;
    g->taken += more;
    return g->backend->mailbox->memory_take(g->memory, more);
}

static bool work(void *arg)
{
    struct gather *g = arg;
    g->left = PIECE;
    g->view = g->backend->mailbox->view_open(g->backend, g->account);
    if (!g->begun)
        g->ops->begin(g);
    g->begun = true;
    read_on(g);
    g->lacking |= !has_memory(g);
    bool more = !g->lacking && (g->left < PIECE / 2 || g->ops->step(g)); /* few messages need no second turn */
    g->view->ops->close(g->view);
    return more;
}

/* ---- on the loop ---- */

void gather_give_way(struct imap *im)
{
    search_sorted_free(im);
    if (im->amid || im->s.closed)
        imap_cut(im);
    else
        imap_finish(im, "NO [LIMIT] Not enough free memory for this many messages, request fewer at a time");
}

static void answer(struct imap *im)
{
    struct gather *g = im->data;
    g->ops->answer(g);
}

static void worked(struct backend_op *op)
{
    struct imap *im = op->owner;
    if (!session_op_end(&im->s))
        return;
    struct gather *g = im->data;
    g->worked = true;
    g->lacking |= g->revoked;
    if (op->status == 0 && !g->lacking && !imap_is_spent(im)) {
        imap_pause(im, answer);
        return;
    }
    gather_end(g); /* the command's end may wait for the client */
    if (op->status != 0)
        imap_finish_error(im, ERR_UNAVAILABLE);
    else if (g->lacking)
        gather_give_way(im);
    else
        imap_finish_spent(im);
}

static void revoked(void *arg)
{
    struct gather *g = arg;
    g->revoked = true;
    if (!g->worked)
        return;
    gather_end(g);
    gather_give_way(g->im);
}

void gather_begin(struct imap *im, struct gather *g, const struct gather_ops *ops)
{
    struct backend *b = im->s.backend;
    g->ops = ops;
    g->im = im;
    g->answer = im->data;
    g->before_cleanup = im->cleanup;
    g->backend = b;
    g->memory = b->mailbox->memory_begin(b, &im->s.client, revoked, g);
    g->mailbox = im->box->id;
    g->account = im->account;
    g->uid = imap_uid_command(im);
    uid_set_copy(&g->map, &im->box->uids);
    g->all_read = true;
    im->data = g;
    im->cleanup = cleanup;
    g->compute = (struct backend_compute){.op = {.done = worked, .owner = im}, .work = work, .arg = g};
    session_op_begin(&im->s, &g->compute.op);
    b->mailbox->compute(b, &g->compute);
}
