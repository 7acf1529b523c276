/* APPEND (RFC 9051 6.3.12), MULTIAPPEND (RFC 3502), CATENATE (RFC 4469), REPLACE (RFC 8508). How messages come in: incoming.h. */
#include "protocol/imap/incoming.h"

/* "UTF8" SP "(" literal8 ")" (RFC 6855 4), which says no more than the octets do */
static bool take_utf8(struct imap_args *a)
{
    return imap_args_space(a) && imap_args_char(a, '(') && imap_args_body(a) != NULL && imap_args_char(a, ')');
}

/* cat-part = "TEXT" SP literal / "URL" SP astring (RFC 4469 5), or the above */
static bool take_part(struct imap_args *a, struct append *p)
{
    if (imap_args_word(a, "UTF8"))
        return take_utf8(a);
    if (imap_args_word(a, "TEXT"))
        return imap_args_space(a) && imap_args_body(a) != NULL;
    if (!imap_args_word(a, "URL"))
        return imap_args_fail(a, "Expected TEXT or URL");
    imap_args_space(a);
    struct slice text = imap_args_astring(a);
    if (a->error != NULL)
        return false;
    struct incoming_url *u = *p->urls_end = arena_alloc(a->arena, sizeof *u);
    *u = (struct incoming_url){.message = p->n - 1, .text = text};
    p->urls_end = &u->next;
    return true;
}

static bool take_parts(struct imap_args *a, struct append *p)
{
    if (!imap_args_space(a) || !imap_args_char(a, '('))
        return false;
    do {
        if (!take_part(a, p))
            return false;
    } while (imap_args_try(a, ' '));
    return imap_args_char(a, ')');
}

/* append-data and what may come before it: SP [flag-list SP] [date-time SP] (literal / "CATENATE" SP "(" cat-part *(SP cat-part) ")") */
static bool take_message(struct imap *im, struct imap_args *a, struct append *p)
{
    struct write_message *m = &p->messages[p->n++];
    p->catenated = false;
    m->internal_ms = im->s.host->now_ms(im->s.host);
    if (!imap_args_space(a))
        return false;
    if (imap_args_peek(a) == '(') {
        struct imap_flags flags;
        if (!imap_args_flags(a, false, &flags) || !imap_args_space(a))
            return false;
        m->flags = flags.flags;
        m->keywords = flags.keywords;
        m->keyword_n = flags.keyword_n;
    }
    if (imap_args_peek(a) == '"' && (!imap_args_date_time(a, &m->internal_ms) || !imap_args_space(a)))
        return false;
    if (imap_args_word(a, "UTF8"))
        return take_utf8(a);
    p->catenated = imap_args_word(a, "CATENATE");
    return p->catenated ? take_parts(a, p) : imap_args_body(a) != NULL;
}

static bool take_target(struct imap *im, struct imap_args *a, struct append *p)
{
    size_t most = a->in.n / strlen(" {1}") + 1;
    p->messages = arena_alloc(&im->arena, (most < IMAP_BODIES_MAX ? most : IMAP_BODIES_MAX) * sizeof *p->messages);
    p->urls_end = &p->urls;
    return imap_args_space(a) && imap_args_mailbox(im, a, &p->name);
}

bool imap_append_parse(struct imap *im, struct imap_args *a)
{
    struct append *p = im->data = arena_alloc(&im->arena, sizeof *p);
    if (!take_target(im, a, p))
        return false;
    if (im->in.state == IMAP_IN_DECIDE && im->incoming != NULL && im->incoming->resume.n > 0) {
        a->at = im->incoming->resume.at;
        p->n = im->incoming->resume.n;
    }
    do {
        if (p->urls == NULL)
            p->resume = (struct append_position){a->at, p->n};
        if (p->n == IMAP_BODIES_MAX)
            return imap_args_over(a, IMAP_BODIES_MAX, "messages in a command");
        if (!take_message(im, a, p))
            return false;
    } while (imap_args_peek(a) == ' ');
    return a->error == NULL;
}

/* replace = "REPLACE" SP seq-number SP mailbox append-message */
bool imap_replace_parse(struct imap *im, struct imap_args *a)
{
    struct append *p = im->data = arena_alloc(&im->arena, sizeof *p);
    if (!imap_args_space(a) || !imap_args_seq_number(a, &p->replaces.first))
        return false;
    p->replaces.last = p->replaces.first;
    return take_target(im, a, p) && take_message(im, a, p);
}

static void append_cleanup(struct imap *im)
{
    struct append *p = im->data;
    if (p->write != NULL)
        imap_write_close(p->write);
    if (p->twin != NULL)
        sent_twin_close(p->twin);
}

static const char no_replaced[] = "NO [EXPUNGEISSUED] Message to replace has been expunged";

static void append_answer(struct imap *im)
{
    const struct append *p = im->data;
    const struct imap_write *w = p->write;
    AUTO_BUF code = {};
    buf_append_str(&code, "OK ");
    if (p->readable) {
        buf_printf(&code, "[APPENDUID %u ", w->w.uidvalidity);
        imap_write_set(&code, &w->w.uids_r);
        buf_append_str(&code, "] ");
    }
    if (p->replaced != 0) { /* the client hears of the new one before the old one goes (RFC 8508 4.3) */
        buf_printf(&im->s.out, "* %.*sReplaced\r\n", (int)buf_len(&code), (const char *)buf_slice(&code).p);
        im->expunged = true;
        imap_finish(im, "OK REPLACE completed");
    } else {
        imap_finish(im, "%.*sAPPEND completed", (int)buf_len(&code), (const char *)buf_slice(&code).p);
    }
}

static void append_done(struct imap *im, struct imap_write *w)
{
    struct append *p = im->data;
    if (w->w.op.status == ERR_NOTFOUND) {
        imap_finish(im, "NO [TRYCREATE] Mailbox doesn't exist");
        return;
    }
    if (w->w.op.status == ERR_CONFLICT && p->replaced != 0) {
        imap_finish(im, no_replaced);
        return;
    }
    if (w->w.op.status == ERR_BUSY) {
        imap_finish(im, "NO [LIMIT] More than twice the quota and %d MB appended within an hour, try again later",
                    INTAKE_BESIDE >> 20);
        return;
    }
    if (w->w.op.status == ERR_TOOBIG && p->n > 1) {
        imap_finish(
            im,
            "NO [LIMIT] More than %d keywords or %d bytes of message summaries in a command, or a mailbox limit is "
            "exceeded; append the messages one at a time",
            APPEND_KEYWORDS_MAX, APPEND_SUMMARIES_MAX);
        return;
    }
    if (w->w.op.status != 0) {
        imap_finish_error(im, w->w.op.status);
        return;
    }
    if (!p->shared || p->n > 1 || w->w.uids_r.n == 0) {
        append_answer(im);
        return;
    }
    p->twin = arena_alloc(&im->arena, sizeof *p->twin);
    sent_twin_drop(p->twin, im, w->w.mailbox, w->w.uids_r.ranges[0].first, append_answer);
}

static void urls_read(struct imap *im, const char *refusal)
{
    if (refusal != NULL)
        imap_finish(im, "%s", refusal);
    else
        imap_append_run(im);
}

static void append_write(struct imap *im, uint64_t mailbox)
{
    struct append *p = im->data;
    struct incoming_message *all = im->incoming->at;
    for (unsigned i = 0; i < p->n; i++)
        if (all[i].size == 0) {
            imap_finish(im, "NO Message is empty");
            return;
        }
    incoming_message_end(im);
    if (im->incoming->unconvertible) {
        imap_finish(im, "NO [UNKNOWN-CTE] Binary content is malformed or too complex to convert, send it as base64");
        return;
    }
    im->cleanup = append_cleanup;
    struct imap_write *w = p->write = imap_write_new(im, WRITE_APPEND);
    w->w.mailbox = mailbox;
    w->w.messages = p->messages;
    w->w.message_n = p->n;
    w->w.replaces = p->replaced;
    w->w.replaces_in = p->replaced != 0 ? im->box->id : 0;
    for (unsigned i = 0; i < p->n; i++) {
        p->messages[i].in = all[i].in;
        all[i].in = NULL; /* the write's now */
    }
    imap_write_start(w, append_done);
}

void imap_append_run(struct imap *im)
{
    struct append *p = im->data;
    struct mailbox_info box;
    struct backend_view *v = imap_view(im);
    int status = v->ops->mailbox_find(v, p->name, &box);
    v->ops->close(v);
    p->shared = status == 0 && box.account != im->account;
    p->readable = status == 0 && box.rights & RIGHT_READ;
    const struct incoming_url *urls = catenate_unread(im, p->urls);
    if (status == 0 && box.selectable && urls != NULL)
        catenate_begin(im, urls, urls_read);
    else if (status == 0 && box.selectable)
        append_write(im, box.id);
    else if (!imap_rerun_synced(im))
        imap_finish(im, "NO [TRYCREATE] Mailbox doesn't exist");
}

void imap_replace_run(struct imap *im)
{
    struct append *p = im->data;
    AUTO(uid_set) uids = {};
    if (imap_read_only(im))
        return;
    bool known = imap_resolve(im, &(struct imap_set){.spans = &p->replaces, .n = 1}, &uids);
    if (known) /* otherwise the command may have ended, which frees p */
        p->replaced = uids.n > 0 ? uids.ranges[0].first : 0;
    if (known && p->replaced == 0)
        imap_finish(im, no_replaced);
    else if (known)
        imap_append_run(im);
}
