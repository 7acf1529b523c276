#include "protocol/imap/fetch_seen.h"

bool fetch_seen_applies(const struct fetch_seen *s, const struct imap *im, const struct fetch *f)
{
    return f->sets_seen && !s->failed && !im->box->read_only && im->box->rights & RIGHT_SEEN;
}

/* The items that were asked for and need no body, and those that report a change of flags. */
static struct fetch *items_make(struct imap *im, const struct fetch *asked)
{
    struct fetch *f = arena_alloc(&im->arena, sizeof *f);
    for (size_t i = 0; i < asked->n; i++)
        if (asked->items[i].kind < FETCH_SECTION)
            fetch_item_add(f, asked->items[i].kind);
    if (im->condstore && !im->uidonly)
        fetch_item_add(f, FETCH_UID);
    fetch_item_add(f, FETCH_FLAGS);
    if (im->condstore)
        fetch_item_add(f, FETCH_MODSEQ);
    return f;
}

/* A failure is not the command's: reading goes on when there is no quorum to write. */
static void written(struct imap *im, struct imap_write *w)
{
    struct fetch_seen *s = w->w.op.owner;
    s->writing = false;
    s->failed = w->w.op.status != 0;
    if (im->own_uids == &s->reported)
        im->own_modseqs = buf_slice(&s->modseqs);
    imap_write_close(w);
    s->done(im);
}

void fetch_seen_write(struct fetch_seen *s, struct imap *im, const struct fetch *f, void (*done)(struct imap *im))
{
    if (s->write == NULL) {
        s->items = items_make(im, f);
        s->write = imap_write_new(im, WRITE_STORE);
        s->blank = s->write->w;
    }
    struct write *w = &s->write->w;
    *w = s->blank;
    w->op.owner = s;
    w->mailbox = im->box->id;
    w->uids = &s->uids;
    w->modseqs = &s->modseqs;
    w->mode = STORE_ADD;
    w->flags = FLAG_SEEN;
    s->done = done;
    s->writing = true;
    imap_write_start(s->write, written);
}

void fetch_seen_reported(struct fetch_seen *s, struct imap *im, uint32_t uid)
{
    uid_set_add(&s->reported, uid, uid);
    im->own_uids = &s->reported;
    im->own_modseqs = buf_slice(&s->modseqs);
}

void fetch_seen_close(struct fetch_seen *s, struct imap *im)
{
    if (im->own_uids == &s->reported) {
        im->own_uids = NULL;
        im->own_modseqs = slice_make(NULL, 0);
    }
    uid_set_close(&s->uids);
    uid_set_close(&s->reported);
    buf_close(&s->modseqs);
    if (s->write != NULL)
        imap_write_close(s->write);
}
