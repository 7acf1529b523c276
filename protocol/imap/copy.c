/* COPY, MOVE, EXPUNGE, and UID EXPUNGE (RFC 9051 6.4.3, 6.4.7-6.4.9; RFC 4315, RFC 6851). */
#include "protocol/imap/internal.h"
#include "protocol/imap/unchanged.h"

struct copy {
    struct imap_set set;
    struct slice name; /* not of EXPUNGE */
    bool readable;     /* that mailbox is; else its UIDs are not disclosed (RFC 4315 3) */
    struct uid_set uids;
    struct imap_write *write;
};

bool imap_copy_parse(struct imap *im, struct imap_args *a)
{
    struct copy *c = im->data = arena_alloc(&im->arena, sizeof *c);
    return imap_args_space(a) && imap_args_set(a, &c->set) && imap_args_space(a) && imap_args_mailbox(im, a, &c->name);
}

bool imap_uid_expunge_parse(struct imap *im, struct imap_args *a)
{
    struct copy *c = im->data = arena_alloc(&im->arena, sizeof *c);
    return imap_args_space(a) && imap_args_set(a, &c->set);
}

static void copy_cleanup(struct imap *im)
{
    struct copy *c = im->data;
    uid_set_close(&c->uids);
    if (c->write != NULL)
        imap_write_close(c->write);
}

static void copyuid_write(struct buf *out, const struct write *w)
{
    buf_printf(out, "[COPYUID %u ", w->uidvalidity);
    imap_write_set(out, &w->uids_r);
    buf_append_byte(out, ' ');
    imap_write_set(out, &w->uids_to_r);
    buf_append_str(out, "] ");
}

/* The code comes before the EXPUNGE responses (RFC 6851 4.3). */
static void moved_tell(struct imap *im, const struct imap_write *w)
{
    const struct copy *c = im->data;
    if (!c->readable)
        return;
    buf_append_str(&im->s.out, "* OK ");
    copyuid_write(&im->s.out, &w->w);
    buf_append_str(&im->s.out, "Moved\r\n");
}

static void copy_done(struct imap *im, struct imap_write *w)
{
    const struct copy *c = im->data;
    if (w->w.op.status == ERR_NOTFOUND) {
        imap_finish(im, "NO [TRYCREATE] Mailbox doesn't exist");
        return;
    }
    if (w->w.op.status != 0) {
        if (w->w.move && w->w.uids_r.n > 0)
            moved_tell(im, w); /* it ended amid many: those are moved */
        imap_finish_error(im, w->w.op.status);
        return;
    }
    if (w->w.uids_r.n == 0) {
        imap_finish(im, imap_uid_command(im) ? "OK No messages found"
                                             : "NO [EXPUNGEISSUED] All of the requested messages have been expunged");
        return;
    }
    AUTO_BUF code = {};
    im->expunged = w->w.move;
    if (w->w.move)
        moved_tell(im, w);
    else if (c->readable)
        copyuid_write(&code, &w->w);
    imap_finish(im, "OK %.*s%s completed", (int)buf_len(&code), (const char *)buf_slice(&code).p, im->command->name);
}

static void none_found(struct imap *im)
{
    imap_finish(im, "OK No messages found");
}

static void copy_start(struct imap *im, bool move)
{
    struct copy *c = im->data;
    struct mailbox_info to;
    struct backend_view *v = imap_view(im);
    int status = v->ops->mailbox_find(v, c->name, &to);
    v->ops->close(v);
    if (status != 0 || !to.selectable) {
        if (!imap_rerun_synced(im))
            imap_finish(im, "NO [TRYCREATE] Mailbox doesn't exist");
        return;
    }
    c->readable = to.rights & RIGHT_READ;
    im->cleanup = copy_cleanup;
    if (!imap_resolve(im, &c->set, &c->uids))
        return;
    if (c->uids.n == 0) {
        imap_unchanged(im, none_found);
        return;
    }
    struct imap_write *w = c->write = imap_write_new(im, WRITE_COPY);
    w->w.mailbox = im->box->id;
    w->w.target = to.id;
    w->w.uids = &c->uids;
    w->w.move = move;
    imap_write_start(w, copy_done);
}

void imap_copy_run(struct imap *im)
{
    copy_start(im, false);
}

void imap_move_run(struct imap *im)
{
    if (!imap_read_only(im))
        copy_start(im, true);
}

static void expunge_done(struct imap *im, struct imap_write *w)
{
    if (w->w.op.status != 0)
        imap_finish_error(im, w->w.op.status);
    else {
        im->expunged = w->w.uids_r.n > 0;
        imap_finish(im, "OK EXPUNGE completed");
    }
}

static void none_expunged(struct imap *im)
{
    imap_finish(im, "OK EXPUNGE completed");
}

void imap_expunge_run(struct imap *im)
{
    if (imap_read_only(im))
        return;
    if (!(im->box->rights & RIGHT_EXPUNGE)) {
        imap_finish_error(im, ERR_DENIED);
        return;
    }
    bool uid = imap_uid_command(im);
    struct copy *c = uid ? im->data : arena_alloc(&im->arena, sizeof *c);
    struct mailbox_info info;
    im->data = c;
    im->cleanup = copy_cleanup;
    if (uid && !imap_resolve(im, &c->set, &c->uids))
        return;
    struct backend_view *v = imap_view(im);
    bool any = v->ops->mailbox_get(v, im->box->id, &info) == 0 && info.deleted > 0;
    v->ops->close(v);
    if (!any || (uid && c->uids.n == 0)) {
        im->box->dirty = true; /* expunges of others are told here all the same */
        imap_unchanged(im, none_expunged);
        return;
    }
    struct imap_write *w = c->write = imap_write_new(im, WRITE_EXPUNGE);
    w->w.mailbox = im->box->id;
    w->w.uids = uid ? &c->uids : NULL;
    imap_write_start(w, expunge_done);
}
