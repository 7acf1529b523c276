/* SELECT, EXAMINE, CLOSE, UNSELECT (RFC 9051 6.3.2, 6.3.3, 6.4.1, 6.4.2; RFC 7162 3.1.2 for CONDSTORE). */
#include "protocol/imap/push.h"
#include "protocol/imap/layout.h"
#include "protocol/imap/unchanged.h"
#include "protocol/imap/resync.h"
#include "protocol/imap/use.h"

struct select {
    struct slice name;
    bool condstore;
    struct imap_resync resync;
};

/* Keeps what the client wrote when the name is another one; a "/" at the end says nothing of it. */
static void said_keep(struct imap *im, struct slice in, struct slice name)
{
    AUTO_BUF text = {};
    if (im->utf8)
        buf_append_slice(&text, in);
    else
        (void)imap_utf7_decode(in, &text); /* it was read before */
    im->said = (struct slice){NULL, 0};
    if (!slice_eq(buf_slice(&text), name))
        im->said = arena_copy(&im->arena, buf_slice(&text));
}

void imap_mailbox_tell(struct imap *im, const struct mailbox_info *info)
{
    struct buf *out = &im->s.out;
    const char *use = imap_use_name(info->use);
    bool has_children = info->has_children || (im->inbox_prefix && slice_eq(info->name, SLICE_LITERAL("INBOX")));
    buf_printf(out, "* LIST (%s%s%s) \"%c\" ", has_children ? "\\HasChildren" : "\\HasNoChildren", use ? " \\" : "",
               use ? use : "", imap_separator(im));
    imap_layout_write(im, info->name);
    if (im->rev2 && im->said.n > 0) { /* others do not know extended data */
        buf_append_str(out, " (\"OLDNAME\" (");
        imap_write_name(out, true, im->said);
        buf_append_str(out, "))");
    }
    buf_append_str(out, "\r\n");
}

bool imap_args_mailbox(struct imap *im, struct imap_args *a, struct slice *name_r)
{
    struct slice in = imap_args_astring(a);
    *name_r = (struct slice){NULL, 0};
    if (a->error != NULL)
        return false;
    im->bad_name |= imap_layout_read(im, im->utf8, in, name_r) != 0;
    if (!im->bad_name && !im->inbox_prefix)
        said_keep(im, in, *name_r);
    return true;
}

bool imap_mailbox_parse(struct imap *im, struct imap_args *a)
{
    struct slice *name = im->data = arena_alloc(&im->arena, sizeof *name);
    return imap_args_space(a) && imap_args_mailbox(im, a, name);
}

bool imap_select_parse(struct imap *im, struct imap_args *a)
{
    struct select *s = im->data = arena_alloc(&im->arena, sizeof *s);
    if (!imap_args_space(a) || !imap_args_mailbox(im, a, &s->name))
        return false;
    if (!imap_args_try(a, ' '))
        return true;
    imap_args_char(a, '(');
    do {
        if (imap_args_word(a, "CONDSTORE"))
            s->condstore = true;
        else if (s->resync.given || !imap_args_word(a, "QRESYNC"))
            return imap_args_fail(a, "Unknown parameter");
        else if (!imap_resync_take(im, a, &s->resync))
            return false;
    } while (imap_args_try(a, ' '));
    return imap_args_char(a, ')');
}

/* ---- the selected mailbox's life ---- */

static void on_watch(struct backend_watch *w)
{
    struct imap *im = w->owner;
    im->box->dirty = true;
    imap_push(im);
}

void imap_box_unwatch(struct imap *im)
{
    struct backend_watch *w = &im->box->watch;
    if (w->owner != NULL)
        im->s.backend->mailbox->unwatch(im->s.backend, w);
    w->owner = NULL;
}

void imap_box_close(struct imap *im)
{
    struct imap_box *box = im->box;
    if (box == NULL)
        return;
    imap_box_unwatch(im);
    uid_set_close(&box->uids);
    uid_set_close(&box->gone);
    uid_set_close(&box->saved);
    uid_set_close(&box->earlier);
    uid_set_close(&box->known);
    uid_set_close(&box->mine);
    imap_updates_close(box);
    mem_free(box);
    im->box = NULL;
    if (im->state == IMAP_SELECTED)
        im->state = IMAP_AUTHENTICATED;
}

static void box_open(struct imap *im, struct backend_view *v, const struct mailbox_info *info, bool read_only)
{
    struct imap_box *box = im->box = mem_zalloc(sizeof *box);
    box->id = info->id;
    box->rights = info->rights;
    box->read_only = read_only;
    box->modseq = box->members = box->expunges = info->highest_modseq;
    v->ops->uids(v, info->id, &box->uids);
    box->top = box->fetched = imap_last(&box->uids);
    box->watch = (struct backend_watch){.mailbox = info->id, .changed = on_watch, .owner = im};
    im->s.backend->mailbox->watch(im->s.backend, &box->watch);
    box->dirty = true; /* the watch knows nothing of what came between the view and now */
    im->state = IMAP_SELECTED;
}

static void box_announce(struct imap *im, const struct mailbox_info *info)
{
    struct buf *out = &im->s.out;
    imap_flags_announce(im, info);
    buf_printf(out, "* %llu EXISTS\r\n", (unsigned long long)uid_set_count(&im->box->uids));
    if (!im->rev2) {
        buf_append_str(out, "* 0 RECENT\r\n");
        if (info->first_unseen_uid != 0 && !im->uidonly)
            buf_printf(out, "* OK [UNSEEN %llu] First unseen\r\n",
                       (unsigned long long)uid_set_rank(&im->box->uids, info->first_unseen_uid));
    } else {
        imap_mailbox_tell(im, info);
    }
    buf_printf(out, "* OK [UIDVALIDITY %u] UIDs valid\r\n* OK [UIDNEXT %u] Next UID\r\n", info->uidvalidity,
               info->uidnext);
    im->condstore_told |= im->condstore;
    buf_printf(out, "* OK [HIGHESTMODSEQ %llu] Highest\r\n* OK [MAILBOXID (M%llx)] Ok\r\n",
               (unsigned long long)info->highest_modseq, (unsigned long long)info->public_id);
}

/* RFC 4314 5.2: his own \Seen is all that he may change. */
static bool only_reads(const struct imap *im)
{
    return im->box->read_only || !(im->box->rights & (RIGHT_INSERT | RIGHT_EXPUNGE | RIGHT_WRITE | RIGHT_DELETE));
}

static void opened(struct imap *im)
{
    if (imap_vanished_tell(im))
        imap_finish(im, "OK [%s] %s completed", only_reads(im) ? "READ-ONLY" : "READ-WRITE", im->command->name);
    else
        imap_pause(im, opened);
}

static void later_refuse(struct imap *im)
{
    imap_finish(im, "NO [UNAVAILABLE] This server has no contact with its cluster, and is behind your client");
    imap_bye(im, "[UNAVAILABLE] Try again later");
}

bool imap_refuse_later(struct imap *im, uint32_t uid, uint64_t modseq)
{
    struct mailbox_info info;
    if (!im->s.client.is_read_only)
        return false;
    struct backend_view *v = imap_view(im);
    const bool is_later =
        v->ops->mailbox_get(v, im->box->id, &info) == 0 && (uid >= info.uidnext || modseq > info.highest_modseq);
    v->ops->close(v);
    if (is_later)
        later_refuse(im);
    return is_later;
}

static void open_named(struct imap *im, bool read_only)
{
    struct select *s = im->data;
    struct mailbox_info info;
    if (im->box != NULL) { /* a SELECT that fails leaves none selected */
        imap_box_close(im);
        buf_append_str(&im->s.out, "* OK [CLOSED] Previous mailbox closed\r\n");
    }
    im->condstore |= s->condstore;
    struct backend_view *v = imap_view(im);
    int status = v->ops->mailbox_find(v, s->name, &info);
    if (status == 0)
        status = info.selectable ? imap_rights_check(&info, RIGHT_READ) : ERR_NOTFOUND;
    const bool is_later = status == 0 && im->s.client.is_read_only && s->resync.given &&
                          (s->resync.uidvalidity > info.uidvalidity || s->resync.since > info.highest_modseq);
    if (status == 0 && !is_later) {
        box_open(im, v, &info, read_only);
        box_announce(im, &info);
        if (s->resync.given)
            imap_resync_begin(im, v, &info, &s->resync);
    }
    v->ops->close(v);
    if (status != 0)
        imap_finish_error(im, status);
    else if (is_later)
        later_refuse(im);
    else
        opened(im);
}

void imap_select_run(struct imap *im)
{
    open_named(im, false);
}

void imap_examine_run(struct imap *im)
{
    open_named(im, true);
}

void imap_unselect_run(struct imap *im)
{
    imap_box_close(im);
    imap_finish(im, "OK %s completed", im->command->name);
}

static void close_cleanup(struct imap *im)
{
    imap_write_close(im->data);
}

static void close_done(struct imap *im, struct imap_write *w)
{
    /* A mailbox that is gone, or whose rights are, is closed as well as can be. */
    if (w->w.op.status != 0 && w->w.op.status != ERR_NOTFOUND && w->w.op.status != ERR_DENIED)
        imap_finish_error(im, w->w.op.status);
    else
        imap_unselect_run(im);
}

void imap_close_run(struct imap *im)
{
    struct mailbox_info info;
    struct backend_view *v = imap_view(im);
    bool any = v->ops->mailbox_get(v, im->box->id, &info) == 0 && info.deleted > 0 && info.rights & RIGHT_EXPUNGE;
    v->ops->close(v);
    if (im->box->read_only || !any) {
        imap_unchanged(im, imap_unselect_run);
        return;
    }
    struct imap_write *w = im->data = imap_write_new(im, WRITE_EXPUNGE);
    im->cleanup = close_cleanup;
    w->w.mailbox = im->box->id;
    imap_write_start(w, close_done);
}

bool imap_read_only(struct imap *im)
{
    if (im->box->read_only)
        imap_finish(im, "NO [NOPERM] Mailbox is read-only");
    return im->box == NULL || im->box->read_only;
}

bool imap_resolve(struct imap *im, const struct imap_set *set, struct uid_set *out)
{
    if (imap_set_resolve(set, imap_uid_command(im), &im->box->uids, &im->box->saved, out))
        return true;
    imap_finish_bad(im, "Invalid message sequence number");
    return false;
}
