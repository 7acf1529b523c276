#include "node/operations/monitor/alert_send.h"

#include "base/json.h"
#include "node/operations/monitor/alert_format.h"
#include "node/transport/outbound/from_domain.h"
#include "node/transport/outbound/queue/deliver/direct.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "node/transport/outbound/queue/queue.h"
#include "node/core/runtime/proposal.h"
#include "protocol/smtp/warning.h"

#include <curl/curl.h>
#include <stdio.h>

enum { RESPONSE_MAX = 1 << 20, WEBHOOK_MS = 15000, CLOCK_SLACK_MS = 2000 };

struct sending {
    struct list link;
    struct alert_sender *sender;
    enum alert_channel_kind kind;
    char *destination; /* the URL or the address */
    json_t *notification;
    bool regraded, is_repeat;
    int64_t clock_ms;
    alert_send_done *done; /* NULL: it has been called */
    void *arg;
    struct fetch fetch;
    struct direct_mail mail;
    struct proposal proposal;
};

static void report(struct sending *s, const char *error)
{
    alert_send_done *done = s->done;
    if (!done)
        return;
    s->done = NULL;
    list_remove(&s->link);
    done(s->arg, error);
}

static void finish(struct sending *s, const char *error)
{
    report(s, error);
    fetch_cancel(&s->fetch);
    json_decref(s->notification);
    bytes_unref(&s->mail.message);
    mem_wipe(s->destination, strlen(s->destination));
    mem_free(s->destination);
    mem_free(s);
}

/* ---- webhooks ---- */

static void webhook_post(struct sending *s);

/* Alertmanager keeps an alert firing until its end, so an end by a clock that is ahead is sent again by the server's. */
static bool repeat_for_clock(struct sending *s, const struct fetch_response *r)
{
    bool has_end = s->regraded || json_get_text(s->notification, "ended_at")[0];
    if (s->kind != ALERT_ALERTMANAGER || !has_end || s->is_repeat)
        return false;
    char *date = mem_strndup(fetch_header(r, "Date"));
    int64_t server_s = curl_getdate(date, NULL);
    mem_free(date);
    if (server_s <= 0 || server_s >= (s->clock_ms - CLOCK_SLACK_MS) / 1000)
        return false;
    s->is_repeat = true;
    s->clock_ms = server_s * 1000;
    webhook_post(s);
    return true;
}

/* The response's body is never shown, because it may quote the URL. */
static void webhook_answered(struct fetch *f, const struct fetch_response *r, const char *why)
{
    struct sending *s = container_of(f, struct sending, fetch);
    char error[64];
    if (!r) {
        finish(s, why);
    } else if (r->status / 100 != 2) {
        snprintf(error, sizeof error, "the web server responded with status %d", r->status);
        finish(s, error);
    } else if (!repeat_for_clock(s, r)) {
        finish(s, NULL);
    }
}

static json_t *webhook_body(const struct sending *s)
{
    switch (s->kind) {
    case ALERT_SLACK:
        return alert_format_slack(s->notification);
    case ALERT_TEAMS:
        return alert_format_teams(s->notification);
    case ALERT_ALERTMANAGER:
        return alert_format_alertmanager(s->notification, s->regraded, s->clock_ms);
    default:
        return json_incref(s->notification);
    }
}

static void webhook_post(struct sending *s)
{
    struct buf text = {0};
    json_t *body = webhook_body(s);
    json_append(&text, body, JSON_COMPACT);
    s->fetch = (struct fetch){.url = s->destination,
                              .type = "application/json",
                              .post = buf_slice(&text),
                              .url_credentials = true,
                              .trust = s->sender->trust,
                              .ms = WEBHOOK_MS,
                              .body_max = RESPONSE_MAX,
                              .any_status = true,
                              .done = webhook_answered};
    fetch_begin(&s->fetch, s->sender->http);
    json_decref(body);
    buf_close(&text);
}

static void webhook_send(struct sending *s)
{
    struct alert_sender *all = s->sender;
    if (!all->http)
        all->http = fetch_client_new(&all->loop->uv);
    if (!all->trust && slice_istarts(slice_str(s->destination), SLICE_LITERAL("https:")) &&
        fetch_trust(&all->trust, all->config->queue_ca_file) != 0) {
        SSL_CTX_free(all->trust);
        all->trust = NULL; /* the request then says so */
    }
    webhook_post(s);
}

/* ---- mail ---- */

static void message_write(const struct sending *s, struct store_view *v, struct buf *out)
{
    char domain[FROM_DOMAIN_SIZE];
    struct buf text = {0};
    const char *host = s->sender->config->hostname;
    from_domain_for_reports(v, host, domain);
    alert_format_mail(s->notification, &text);
    warning_message_write(slice_str(s->destination), domain[0] ? domain : host, s->clock_ms, buf_slice(&text), out);
    buf_close(&text);
}

static void remote_answered(struct task *t)
{
    struct sending *s = container_of(t, struct sending, mail.task);
    finish(s, s->mail.error.text[0] ? s->mail.error.text : NULL);
}

static void remote_send(struct sending *s, struct store_view *v)
{
    struct buf message = {0};
    message_write(s, v, &message);
    s->mail = (struct direct_mail){.task.run = remote_answered,
                                   .home = &s->sender->loop->queue,
                                   .recipient = s->destination,
                                   .message = bytes_copy(buf_slice(&message))};
    buf_close(&message);
    queue_send_direct(s->sender->services->queue, &s->mail);
}

/* A test needs all mailboxes. For an alert one is enough: a retry would give the others a copy each time. */
static void local_answered(struct proposal *p, int status, const Merlion__Result *result)
{
    struct sending *s = container_of(p, struct sending, proposal);
    bool needs_all = strcmp(json_get_text(s->notification, "status"), "test") == 0;
    char error[128];
    size_t n = status == 0 ? result->n_account_status : 0;
    for (size_t i = 0; i < n && (i == 0 || (status == 0) == needs_all); i++)
        status = result->account_status[i];
    snprintf(error, sizeof error, "cannot store the message: %s", err_text(status));
    finish(s, status ? error : NULL);
}

/* Returns the error, if it did not begin. */
static const char *local_send(struct sending *s, struct store_view *v)
{
    struct replication_now now;
    replication_now(s->sender->services->replication, &now);
    if (!now.writable)
        return "a local mailbox needs a quorum";
    struct letter *l = mem_zalloc(sizeof *l);
    bool found = letter_to(l, v, slice_str(s->destination)) && l->account_n > 0;
    if (found) {
        struct arena arena = {0};
        Merlion__Command command = MERLION__COMMAND__INIT;
        l->foreign.count = 0; /* they are channels of their own */
        l->now_ms = s->clock_ms;
        letter_begin(l);
        message_write(s, v, &l->text);
        letter_end(l);
        command.op_case = MERLION__COMMAND__OP_DELIVER;
        command.deliver = letter_pack(l, true, &arena);
        proposal_prepare(&s->proposal, &s->sender->loop->queue, &command, 0, local_answered);
        s->proposal.propose.one_zone = true; /* the alert may be about the second zone */
        replication_propose(s->sender->services->replication, &s->proposal.propose);
        arena_close(&arena);
    }
    letter_close(l);
    mem_free(l);
    return found ? NULL : "the address has no mailbox";
}

static void mail_send(struct sending *s)
{
    struct store_view *v;
    const char *error = NULL;
    if (store_view_open(s->sender->services->store, &v) != 0) {
        finish(s, "cannot read the metadata store");
        return;
    }
    if (s->kind == ALERT_MAIL)
        remote_send(s, v);
    else
        error = local_send(s, v);
    store_view_close(&v);
    if (error)
        finish(s, error);
}

/* ---- the sender ---- */

void alert_send(struct alert_sender *s, const struct alert_channel *channel, json_t *notification, bool regraded,
                alert_send_done *done, void *arg)
{
    if (channel->error) {
        done(arg, channel->error);
        return;
    }
    struct sending *one = mem_alloc(sizeof *one);
    *one = (struct sending){.sender = s,
                            .kind = channel->kind,
                            .destination = mem_strdup(channel->url ? channel->url : channel->name),
                            .notification = json_incref(notification),
                            .regraded = regraded,
                            .clock_ms = replication_clock_ms(s->services->replication),
                            .done = done,
                            .arg = arg};
    list_append(&s->attempts, &one->link);
    (channel->url ? webhook_send : mail_send)(one);
}

void alert_sender_init(struct alert_sender *s, struct services *services, struct loop *loop, const struct config *c)
{
    *s = (struct alert_sender){.services = services, .loop = loop, .config = c};
    list_init(&s->attempts);
}

void alert_sender_close(struct alert_sender *s)
{
    LIST_EACH(it, next, &s->attempts) {
        struct sending *one = container_of(it, struct sending, link);
        (one->fetch.transfer ? finish : report)(one, "the node is stopping"); /* mail is freed when it comes home */
    }
    fetch_client_free(&s->http);
    SSL_CTX_free(s->trust);
    s->trust = NULL;
}
