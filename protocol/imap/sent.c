#include "protocol/imap/sent.h"

#include "protocol/mime/summary.h"

enum {
    BEFORE_MAX = 50, /* UIDs that are looked at */
    AGE_MAX_MS = 3600 * 1000,
    SUMMARY_MAX = 16 * 1024, /* longer ones are not read on the loop */
    RIGHTS = RIGHT_READ | RIGHT_DELETE | RIGHT_EXPUNGE,
};

/* What was delivered begins so, and nothing that a mail program wrote. */
static const char delivered[] = "Return-Path: <";

static bool is_teams_sent(struct imap *im, uint64_t mailbox)
{
    struct mailbox_info box;
    struct backend_view *v = imap_view(im);
    bool is = v->ops->mailbox_get(v, mailbox, &box) == 0 && imap_rights_check(&box, RIGHTS) == 0;
    v->ops->close(v);
    if (!is)
        return false;
    v = im->s.backend->mailbox->view_open(im->s.backend, box.account); /* members see no special use */
    is = v->ops->mailbox_get(v, mailbox, &box) == 0 && box.use == USE_SENT;
    v->ops->close(v);
    return is;
}

/* Message-ID and Subject. False: there is no such message, or nothing to know it by. */
static bool name_read(struct backend_view *v, uint64_t mailbox, uint32_t uid, struct message_info *m, struct buf *name)
{
    struct slice summary;
    buf_clear(name);
    if (v->ops->message_get(v, mailbox, uid, m) != 0 || v->ops->summary(v, m->email_id, &summary) != 0)
        return false;
    CRASH_MESSAGE(.content = m->email_id);
    if (crash_message_is_blocked() || summary.n > SUMMARY_MAX || !mime_summary_field(summary, MIME_MESSAGE_ID, name) ||
        buf_len(name) == 0)
        return false;
    buf_append_byte(name, '\n');
    mime_summary_field(summary, MIME_SUBJECT, name);
    return true;
}

/* One that somebody has marked meanwhile is none. */
static bool twin_find(struct imap *im, uint64_t mailbox, uint32_t uid, struct message_info *m)
{
    struct buf filed = {0}, name = {0};
    struct backend_view *v = imap_view(im);
    int64_t since = im->s.host->now_ms(im->s.host) - AGE_MAX_MS;
    bool named = name_read(v, mailbox, uid, m, &filed), found = false;
    for (uint32_t back = 1; named && !found && back < uid && back <= BEFORE_MAX; back++)
        found = name_read(v, mailbox, uid - back, m, &name) && slice_eq(buf_slice(&name), buf_slice(&filed));
    v->ops->close(v);
    buf_close(&filed);
    buf_close(&name);
    return found && m->internal_ms >= since && (m->flags | FLAG_SEEN) == FLAG_SEEN &&
           keyword_set_count(&m->keywords) == 0 && m->size >= strlen(delivered);
}

static void expunged(struct imap *im, struct imap_write *w)
{
    const struct sent_twin *t = w->w.op.owner;
    t->done(im);
}

static void front_read(struct body_reader *r)
{
    struct sent_twin *t = r->owner;
    struct slice front = body_reader_at(r, 0, strlen(delivered));
    if (front.n == 0 && r->status == 0)
        return;
    if (!slice_eq(front, slice_str(delivered))) {
        t->done(t->im);
        return;
    }
    struct imap_write *w = t->write = imap_write_new(t->im, WRITE_EXPUNGE);
    w->w.op.owner = t;
    w->w.mailbox = t->mailbox;
    w->w.uids = &t->uids;
    w->w.even_undeleted = true;
    imap_write_start(w, expunged);
}

void sent_twin_drop(struct sent_twin *t, struct imap *im, uint64_t mailbox, uint32_t uid, void (*done)(struct imap *im))
{
    struct message_info m;
    if (!is_teams_sent(im, mailbox) || !twin_find(im, mailbox, uid, &m)) {
        done(im);
        return;
    }
    *t = (struct sent_twin){.im = im, .done = done, .mailbox = mailbox};
    uid_set_add(&t->uids, m.uid, m.uid);
    body_reader_open(&t->reader, &im->s, &m.hash, front_read, t);
    t->reader.alone = true;
    front_read(&t->reader);
}

void sent_twin_close(struct sent_twin *t)
{
    body_reader_close(&t->reader);
    uid_set_close(&t->uids);
    if (t->write != NULL)
        imap_write_close(t->write);
}
