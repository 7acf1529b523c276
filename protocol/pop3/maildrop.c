/* What can be asked of the maildrop without its bodies, marking, and the deletion at QUIT (RFC 1939 5, 6). */
#include "protocol/pop3/internal.h"

#include "base/log.h"

struct pop3_message *pop3_message_take(struct pop3 *p, struct slice number)
{
    uint64_t n = 0;

    if (slice_u64(slice_trim(number), UINT32_MAX, &n) != 0)
        pop3_err(p, "", "Missing or invalid message number");
    else if (n == 0 || n > p->message_n)
        pop3_err(p, "", "No such message");
    else if (p->messages[n - 1].deleted)
        pop3_err(p, "", "Message is marked as deleted");
    else
        return &p->messages[n - 1];
    return NULL;
}

static void totals(const struct pop3 *p, size_t *n_r, uint64_t *octets_r)
{
    *n_r = 0;
    *octets_r = 0;
    for (size_t i = 0; i < p->message_n; i++) {
        if (p->messages[i].deleted)
            continue;
        ++*n_r;
        *octets_r += p->messages[i].size;
    }
}

void pop3_stat_run(struct pop3 *p, struct slice arg)
{
    size_t n;
    uint64_t octets;

    (void)arg;
    totals(p, &n, &octets);
    pop3_ok(p, "%zu %llu", n, (unsigned long long)octets);
}

void pop3_list_run(struct pop3 *p, struct slice arg)
{
    size_t n;
    uint64_t octets;

    if (slice_trim(arg).n > 0) {
        const struct pop3_message *m = pop3_message_take(p, arg);
        if (m)
            pop3_ok(p, "%zu %llu", (size_t)(m - p->messages) + 1, (unsigned long long)m->size);
        return;
    }
    totals(p, &n, &octets);
    pop3_ok(p, "%zu messages, %llu octets", n, (unsigned long long)octets);
    pop3_send_begin(p, POP3_SEND_LIST, p->message_n);
}

/* As Dovecot makes them, so that mail that was taken over from there, with its UIDs, stays known (%08Xu%08Xv). */
void pop3_uidl_write(const struct pop3 *p, const struct pop3_message *m, struct buf *out)
{
    if (m->uidl.n)
        buf_append_slice(out, m->uidl);
    else
        buf_printf(out, "%08x%08x", m->uid, p->uidvalidity);
}

void pop3_uidl_run(struct pop3 *p, struct slice arg)
{
    if (slice_trim(arg).n > 0) {
        const struct pop3_message *m = pop3_message_take(p, arg);
        if (m) {
            AUTO_BUF uidl = {};
            pop3_uidl_write(p, m, &uidl);
            pop3_ok(p, "%zu %.*s", (size_t)(m - p->messages) + 1, (int)buf_len(&uidl),
                    (const char *)buf_slice(&uidl).p);
        }
        return;
    }
    pop3_ok(p, "Unique-ID listing follows");
    pop3_send_begin(p, POP3_SEND_UIDL, p->message_n);
}

void pop3_dele_run(struct pop3 *p, struct slice arg)
{
    struct pop3_message *m = pop3_message_take(p, arg);

    if (!m)
        return;
    m->deleted = true;
    pop3_ok(p, "Marked to be deleted");
}

void pop3_rset_run(struct pop3 *p, struct slice arg)
{
    (void)arg;
    for (size_t i = 0; i < p->message_n; i++)
        p->messages[i].deleted = false;
    pop3_ok(p, "Deletion marks cleared");
}

/* ---- QUIT ---- */

static void update_done(struct backend_op *op)
{
    struct pop3 *p = op->owner;

    if (!session_op_end(&p->session))
        return;
    if (op->status == 0) {
        pop3_ok(p, "%llu messages deleted", (unsigned long long)uid_set_count(&p->write.uids_r));
    } else {
        log_event(LOG_WARN, "deletions failed", LOG_S("session", p->session.peer.id), LOG_S("user", p->session.user),
                  LOG_E("error", op->status));
        if (op->status != ERR_TIMEOUT) /* then they may be deleted: neither reply would be true */
            pop3_err(p, "[SYS/TEMP] ", "Failed to delete messages, try again later");
    }
    pop3_move(p, POP3_CLOSING);
    p->session.host->wake(p->session.host);
}

static void write_begin(struct pop3 *p, struct write w)
{
    w.account = p->account;
    w.mailbox = p->mailbox;
    w.op.owner = p;
    uid_set_close(&p->write.uids_r);
    uid_set_close(&p->write.modified_r);
    p->write = w;
    if (p->state != POP3_UPDATE)
        pop3_move(p, POP3_UPDATE);
    session_op_begin(&p->session, &p->write.op);
    p->session.backend->ops->write(p->session.backend, &p->write);
}

static void doomed_delete(struct pop3 *p)
{
    if (p->doomed.n > 0) {
        write_begin(p, (struct write){
                           .op.done = update_done, .kind = WRITE_EXPUNGE, .uids = &p->doomed, .even_undeleted = true});
        return;
    }
    pop3_ok(p, "Logging out");
    pop3_move(p, POP3_CLOSING);
}

/* A mark that could not be made is no reason to keep what is to be deleted. */
static void marked(struct backend_op *op)
{
    struct pop3 *p = op->owner;

    if (!session_op_end(&p->session))
        return;
    if (op->status != 0)
        log_event(LOG_WARN, "not marked as read", LOG_S("session", p->session.peer.id), LOG_S("user", p->session.user),
                  LOG_E("error", op->status));
    doomed_delete(p);
    p->session.host->wake(p->session.host);
}

void pop3_fetched_tell(struct pop3 *p)
{
    struct backend *b = p->session.backend;
    struct uid_set uids = {0};

    if (!p->untold || !b->mailbox->fetched)
        return;
    p->untold = false;
    for (size_t i = 0; i < p->message_n; i++)
        if (p->messages[i].read)
            uid_set_add(&uids, p->messages[i].uid, p->messages[i].uid);
    b->mailbox->fetched(b, &p->session.client, p->mailbox, &uids);
    uid_set_close(&uids);
}

void pop3_quit_run(struct pop3 *p, struct slice arg)
{
    struct backend *b = p->session.backend;

    (void)arg;
    pop3_fetched_tell(p);
    for (size_t i = 0; i < p->message_n; i++)
        if (p->messages[i].deleted)
            uid_set_add(&p->doomed, p->messages[i].uid, p->messages[i].uid);
        else if (p->messages[i].read)
            uid_set_add(&p->read, p->messages[i].uid, p->messages[i].uid);
    if (p->read.n > 0 && b->mailbox->setting_yes(b, SLICE_LITERAL("pop3.mark_read")))
        write_begin(
            p, (struct write){
                   .op.done = marked, .kind = WRITE_STORE, .uids = &p->read, .mode = STORE_ADD, .flags = FLAG_SEEN});
    else
        doomed_delete(p);
}
