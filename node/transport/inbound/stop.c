#include "node/transport/inbound/stop.h"

#include "base/log.h"
#include "node/transport/outbound/from_domain.h"
#include "node/core/runtime/proposal.h"
#include "protocol/session.h"
#include "protocol/smtp/trace.h"

#include <stdio.h>

enum { TOLD = 2 /* the user, and postmaster */ };

struct stop {
    struct proposal proposal;
    struct worker_backend *worker;
    struct backend_check *last;
    const char *user;
    unsigned refused_n, told;
    /* the notice under way */
    struct backend_client sender;
    struct write write;
    struct write_message message;
    struct recipient to;
    struct foreign_recipient *foreign;
    int *status;
};

static void stop_end(struct stop *s)
{
    struct backend_op *op = &s->last->op;
    mem_free(s);
    op->done(op);
}

/* ---- who is told what ---- */

static void user_text(const struct stop *s, struct buf *out)
{
    buf_printf(out,
               "To: <%s>\r\nSubject: Sending from your account has been suspended\r\n\r\n"
               "Within one hour, the spam filter rejected %u messages sent from your account.\r\n"
               "You cannot send mail until the suspension is lifted. You still receive mail.\r\n\r\n"
               "If you did not send these messages, someone else knows your password. Change it\r\n"
               "immediately, here and everywhere else you use it.\r\n\r\n"
               "After that, or if the messages were not spam, ask your administrator to lift the\r\n"
               "suspension. Call them, or write from another address to postmaster@%s.\r\n",
               s->user, s->refused_n, strrchr(s->user, '@') + 1);
}

static void postmaster_text(const struct stop *s, struct buf *out)
{
    buf_printf(out,
               "To: <postmaster@%s>\r\nSubject: Sending has been suspended for a user\r\n\r\n"
               "Within one hour, the spam filter rejected %u messages from %s.\r\nThe last one came from %s (%s).\r\n"
               "The password may be compromised. The account cannot send mail, and its queued messages\r\n"
               "are on hold. The user can still log in and receive mail, and has been notified.\r\n\r\n"
               "To see what was sent:\r\n    mailctl trace %s\r\n\r\n"
               "If the user did not send the messages:\r\n    mailctl user passwd %s\r\n    mailctl queue cancel "
               "--sender %s\r\n\r\n"
               "After that, or if the messages were not spam:\r\n    mailctl user unlock %s\r\n    mailctl queue "
               "release --sender %s\r\n\r\n"
               "To see the suspension threshold:\r\n    mailctl settings get filter.stop_after\r\n",
               strrchr(s->user, '@') + 1, s->refused_n, s->user, s->last->peer->address, s->last->id, s->user, s->user,
               s->user, s->user, s->user);
}

static void notice_write(const struct stop *s, struct buf *out)
{
    int64_t now = replication_clock_ms(s->worker->services->replication);
    struct store_view *v;
    char domain[FROM_DOMAIN_SIZE];
    snprintf(domain, sizeof domain, "%s", s->last->peer->local_name);
    if (store_view_open(s->worker->services->store, &v) == 0) {
        from_domain_for_notice(v, slice_str(s->user), s->last->peer->local_name, domain);
        store_view_close(&v);
    }
    smtp_return_path_write("", out);
    smtp_date_field_write(now, out);
    smtp_message_id_write(now, s->last->peer->local_name, out);
    buf_printf(out,
               "From: Mail server <mailer-daemon@%s>\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
               "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n",
               domain);
    (s->told == 0 ? user_text : postmaster_text)(s, out);
}

/* ---- telling ---- */

static void tell_next(struct stop *s);

static void told(struct backend_op *op)
{
    struct stop *s = op->owner;
    if (op->status)
        log_event(LOG_WARN, "notice lost", LOG_S("user", s->user), LOG_E("error", op->status));
    mem_free(s->to.accounts);
    mem_free(s->foreign);
    mem_free(s->status);
    s->told++;
    tell_next(s);
}

static void no_room(void *arg)
{
    (void)arg; /* it is whole already */
}

static void foreign_take(struct stop *s)
{
    struct slice rest = slice_make(s->to.foreign, s->to.foreign_bytes);
    s->foreign = mem_zalloc((s->to.foreign_n + 1) * sizeof *s->foreign);
    for (unsigned i = 0; i < s->to.foreign_n; i++) {
        s->foreign[i] = (struct foreign_recipient){.address = slice_first(rest, slice_find(rest, 0)), .notify = 1};
        rest = slice_from(rest, s->foreign[i].address.n + 1);
    }
}

static void notice_send(struct stop *s)
{
    struct backend *b = &s->worker->backend;
    struct body_in_config c = {.client = &s->sender, .delivery = true, .room = no_room, .arg = s};
    struct buf text = {0};
    notice_write(s, &text);
    foreign_take(s);
    s->status = mem_zalloc((s->to.n + 1) * sizeof *s->status);
    s->message = (struct write_message){.in = b->ops->body_begin(b, &c),
                                        .internal_ms = replication_clock_ms(s->worker->services->replication)};
    b->ops->body_feed(s->message.in, buf_slice(&text));
    buf_close(&text);
    s->write = (struct write){.op = {.done = told, .owner = s, .client = &s->sender},
                              .kind = WRITE_DELIVER,
                              .messages = &s->message,
                              .message_n = 1,
                              .accounts = s->to.accounts,
                              .account_n = s->to.n,
                              .account_status = s->status,
                              .foreign = s->foreign,
                              .foreign_n = s->to.foreign_n,
                              .skip = sizeof "Return-Path: <>\r\n" - 1,
                              .session = slice_str(s->last->id)};
    b->ops->write(b, &s->write);
}

static void tell_next(struct stop *s)
{
    char postmaster[400];
    if (s->told == TOLD) {
        stop_end(s);
        return;
    }
    snprintf(postmaster, sizeof postmaster, "postmaster%.380s", strrchr(s->user, '@'));
    /* The notice is not mail from another server, so block entries do not apply to it. */
    static const struct sender_identity this_node = {.relayed = true, .client = "", .envelope = ""};
    s->to = (struct recipient){.sender = &this_node};
    s->worker->backend.delivery->recipient(&s->worker->backend, slice_str(s->told == 0 ? s->user : postmaster), &s->to);
    if (s->to.kind == RECIPIENT_LOCAL) {
        notice_send(s);
        return;
    }
    mem_free(s->to.accounts);
    s->told++;
    tell_next(s);
}

/* ---- stopping ---- */

/* ERR_CONFLICT: it is done already, by another node or an operator. */
static void stopped(struct proposal *p, int status, const Merlion__Result *result)
{
    struct stop *s = container_of(p, struct stop, proposal);
    (void)result;
    log_event(LOG_ERROR, "a user sends spam: the account sends nothing any more", LOG_S("user", s->user),
              LOG_U("refused", s->refused_n), LOG_S("client", s->last->peer->address), LOG_S("id", s->last->id),
              LOG_E("status", status));
    if (status)
        stop_end(s);
    else
        tell_next(s);
}

static void stop_propose(struct stop *s)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__UserSet u = MERLION__USER_SET__INIT;
    u.address = (char *)(uintptr_t)s->user;
    u.has_locked = u.locked = u.keep_login = u.if_active = true;
    c.op_case = MERLION__COMMAND__OP_USER_SET;
    c.user_set = &u;
    proposal_send(&s->proposal, s->worker->services->replication, home_of(s->worker), &c, backend_deadline(s->worker),
                  stopped);
}

void stop_sending(struct worker_backend *w, struct backend_check *last, unsigned refused_n)
{
    struct stop *s = mem_zalloc(sizeof *s);
    s->worker = w;
    s->last = last;
    s->user = last->user;
    s->refused_n = refused_n;
    stop_propose(s);
}
