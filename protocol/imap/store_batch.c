/* Look-ahead for pipelined STOREs (RFC 9051 5.5): which of them may be written concurrently. On the session's thread. */
#include "protocol/imap/store.h"

#include "base/order.h"

#include <stdlib.h>

static bool sets_overlap(const struct uid_set *a, const struct uid_set *b)
{
    struct imap_cursor c;
    imap_cursor_init(&c, a, b);
    return imap_cursor_next(&c);
}

/* Do they leave a message with the same flags in either order? */
static bool changes_commute(const struct imap_store *a, const struct imap_store *b)
{
    if (a->mode == STORE_REPLACE || b->mode == STORE_REPLACE)
        return false;
    return a->mode == b->mode ||
           (!(a->flags.flags & b->flags.flags) && (a->flags.keyword_n == 0 || b->flags.keyword_n == 0));
}

/* A change of leader can reorder concurrent writes. On a shared message, the earlier command must also have no FETCH response,
 * which would show the later one's change. */
static bool may_overtake(const struct imap *im, const struct imap_store *later, const struct imap_store *earlier)
{
    return !sets_overlap(&earlier->uids, &later->uids) ||
           (earlier->silent && !im->condstore && changes_commute(earlier, later));
}

/* The next line of the input, without its line end. length_r includes it. False: it is incomplete, or too long. */
static bool line_peek(const struct imap *im, struct slice *line_r, size_t *length_r)
{
    struct slice in = slice_first(im->unread, im->in.text_max);
    size_t lf = in.n > 0 ? slice_find(in, '\n') : 0;
    *length_r = lf + 1;
    *line_r = slice_first(in, lf > 0 && in.p[lf - 1] == '\r' ? lf - 1 : lf);
    return lf < in.n;
}

/* NULL: the line is another command, or is invalid. It is then left to the session, as is a STORE that enables CONDSTORE. */
static struct imap_store *line_parse(struct imap *im, struct arena *arena, struct slice line)
{
    char tag[IMAP_TAG_MAX + 1] = "";
    struct imap_args a = {.in = line, .arena = arena, .ranges_max = im->limits->ranges_max};
    if (imap_command_take(&a, tag) != im->command)
        return NULL;
    a.in = arena_copy(arena, line); /* keywords point into it */
    struct imap_store *s = arena_alloc(arena, sizeof *s);
    s->tag = memcpy(arena_alloc(arena, sizeof tag), tag, sizeof tag);
    return imap_store_args(s, &a) && imap_args_end(&a) && (im->condstore || !s->conditional) ? s : NULL;
}

static bool may_join(struct imap *im, struct imap_store *s, const struct imap_store *first)
{
    if (!imap_set_resolve(&s->set, imap_uid_command(im), &im->box->uids, &im->box->saved, &s->uids) || s->uids.n == 0)
        return false;
    uint64_t messages = uid_set_count(&s->uids);
    for (const struct imap_store *earlier = first; earlier != NULL; earlier = earlier->next) {
        messages += uid_set_count(&earlier->uids);
        if (messages > STORE_BATCH_MESSAGES_MAX || !may_overtake(im, s, earlier))
            return false;
    }
    return true;
}

/* Consumes the next line if it can join the batch. */
static struct imap_store *next_take(struct imap *im, struct arena *arena, const struct imap_store *first)
{
    struct slice line;
    size_t length;
    struct imap_store *s = line_peek(im, &line, &length) ? line_parse(im, arena, line) : NULL;
    if (s == NULL)
        return NULL;
    if (!may_join(im, s, first)) {
        imap_store_close(s);
        return NULL;
    }
    imap_consume(im, length);
    return s;
}

struct imap_store_batch *imap_store_batch_gather(struct imap *im, struct imap_store *first)
{
    struct imap_store_batch b = {.command = im->command, .writing = 1};
    if (im->unread.n == 0 || first->uids.n == 0 || uid_set_count(&first->uids) >= STORE_BATCH_MESSAGES_MAX)
        return NULL;
    struct imap_store *last = first;
    while (b.writing < STORE_BATCH_COMMANDS_MAX && (last->next = next_take(im, &b.arena, first)) != NULL) {
        last = last->next;
        b.writing++;
    }
    b.unanswered = first->next;
    if (b.unanswered != NULL)
        return memcpy(mem_alloc(sizeof b), &b, sizeof b);
    arena_close(&b.arena);
    return NULL;
}

bool imap_store_batch_written(struct imap_store_batch *b, const struct imap_store *s)
{
    if (s->write.w.op.status == 0 && buf_len(&s->modseqs) > 0) {
        for (size_t i = 0; i < s->uids.n; i++)
            uid_set_add(&b->uids, s->uids.ranges[i].first, s->uids.ranges[i].last);
        buf_append_slice(&b->modseqs, buf_slice(&s->modseqs));
        qsort(b->modseqs.base, buf_len(&b->modseqs) / 8, 8, order_le64);
    }
    buf_append_slice(&b->overwritten, buf_slice(&s->overwritten));
    return --b->writing == 0;
}

void imap_store_batch_free(struct imap_store_batch **b)
{
    if (*b == NULL)
        return;
    for (struct imap_store *s = (*b)->unanswered; s != NULL; s = s->next)
        imap_store_close(s);
    uid_set_close(&(*b)->uids);
    buf_close(&(*b)->modseqs);
    buf_close(&(*b)->overwritten);
    arena_close(&(*b)->arena);
    mem_free(PTR_TAKE(*b));
}
