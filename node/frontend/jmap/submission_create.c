/* Creates an EmailSubmission (RFC 8621 section 7.5): sends the Email, or queues it for later. On the request's coroutine. */
#include "base/json.h"
#include "base/log.h"
#include "node/frontend/jmap/envelope.h"
#include "node/frontend/jmap/send.h"
#include "node/frontend/jmap/submission.h"
#include "node/identity/auth/networks.h"
#include "node/transport/outbound/queue/queue.h"
#include "protocol/mime/text.h"
#include "store/submission.h"

enum {
    HEADER_FIRST_BYTES = 16 * 1024,
    HEADER_BYTES_MAX = 1 << 20, /* as in a submission session */
};
static const int64_t RECORD_MS = 14 * (int64_t)24 * 3600 * 1000; /* for which the object is kept after sendAt */

struct creation {
    struct jmap_call *call;
    struct jmap_change *change;
    int64_t now_ms;
    struct store_email email;
    struct jmap_envelope envelope;
    struct buf header, value;
    Merlion__ObjectSet object;
};

/* ---- refusals ---- */

static bool size_refuse(const struct creation *k)
{
    jmap_refuse(k->change, "tooLarge", "the message or its header is too large");
    json_object_set_new(k->change->error, "maxSize", json_integer((json_int_t)jmap_limits(k->call)->message_max));
    return false;
}

/* A recipient that cannot be looked up now is not invalid, but one whose mailbox is full is named. */
static void recipients_refuse(const struct creation *k)
{
    const struct smtp_client_mail *mail = &k->envelope.mail;
    json_auto_t *invalid = json_array();
    const struct smtp_outcome *first = NULL, *temporary = NULL;
    for (const struct smtp_client_recipient *r = mail->recipients; r < mail->recipients + mail->n; r++) {
        if (r->outcome.kind == SMTP_FAILED || strncmp(r->outcome.enhanced, "4.2.", 4) == 0) {
            json_array_append_new(invalid, jmap_text(r->address));
            first = first ? first : &r->outcome;
        } else if (r->outcome.kind == SMTP_DEFERRED) {
            temporary = &r->outcome;
        }
    }
    if (first) {
        jmap_refuse(k->change, "invalidRecipients", first->text);
        json_object_set(k->change->error, "invalidRecipients", invalid);
    } else if (temporary && strcmp(temporary->enhanced, "4.5.3") == 0) {
        jmap_refuse(k->change, "tooManyRecipients", "the lists among the recipients have too many members together");
        json_object_set_new(k->change->error, "maxRecipients", json_integer(jmap_limits(k->call)->recipients_max));
    } else {
        jmap_refuse(k->change, "rateLimit", temporary ? temporary->text : "the message cannot be sent now");
    }
}

static void sending_refuse(const struct creation *k, const struct jmap_sending *s)
{
    static const char *const types[] = {[SUBMIT_SUSPENDED] = "forbiddenToSend",
                                        [SUBMIT_SENDER] = "forbiddenMailFrom",
                                        [SUBMIT_AUTHOR] = "forbiddenFrom",
                                        [SUBMIT_MALFORMED] = "invalidEmail",
                                        [SUBMIT_MESSAGE] = "invalidEmail"};
    const struct smtp_outcome *o = &s->smtp.outcome;
    if (s->smtp.refusal == SUBMIT_ACCEPTED)
        recipients_refuse(k);
    else if (strcmp(o->enhanced, "5.3.4") == 0)
        size_refuse(k);
    else if (s->status == ERR_TOOBIG || s->status == ERR_NOSPACE)
        jmap_refuse_status(k->call, k->change, s->status);
    else if (o->kind != SMTP_FAILED)
        jmap_refuse(k->change, "rateLimit", o->text);
    else if (s->smtp.refusal == SUBMIT_MESSAGE && strcmp(o->enhanced, "5.7.1") == 0) /* by a filter or a sender list */
        jmap_refuse(k->change, "forbiddenToSend", o->text);
    else
        jmap_refuse(k->change, types[s->smtp.refusal], o->text);
    if (s->smtp.refusal == SUBMIT_MALFORMED)
        json_object_set_new(k->change->error, "properties", json_pack("[s, s]", "from", "sender"));
}

/* ---- preparing ---- */

static bool header_load(struct creation *k)
{
    struct jmap_blob blob = jmap_blob_of_email(&k->email);
    for (size_t max = HEADER_FIRST_BYTES; max <= HEADER_BYTES_MAX; max *= 8) {
        buf_truncate(&k->header, 0);
        if (!jmap_refuse_status(k->call, k->change, jmap_blob_load(k->call, &blob, max, &k->header)))
            return false;
        size_t n = header_length(buf_slice(&k->header));
        if (n < buf_len(&k->header) || n == k->email.size) {
            buf_truncate(&k->header, n);
            return n > 0 || jmap_refuse(k->change, "invalidEmail", "the message is empty");
        }
    }
    return size_refuse(k);
}

const char *jmap_send_refusal(struct jmap_call *c)
{
    const struct user_request *q = jmap_request_of(c);
    struct store_account a;
    if (q->http && q->credential.kind != CREDENTIAL_WEB_LOGIN &&
        store_account_get(q->view, q->credential.account, &a) == 0 &&
        !account_allows_client(q->view, &a, "submission", slice_str(q->http->client)))
        return "this user may not send mail from this network";
    return "submission is turned off for this user or this app password";
}

static bool prepare(struct creation *k)
{
    struct jmap_call *c = k->call;
    const json_t *values = k->change->values;
    const char *undo = json_get_string(values, "undoStatus");
    const char *identity = jmap_identity_address(c, json_get_string(values, "identityId"));
    uint64_t handle = store_email_handle(jmap_view(c), jmap_account(c), json_slice(json_object_get(values, "emailId")));
    if (undo && strcmp(undo, "pending") != 0 && strcmp(undo, "final") != 0)
        return jmap_refuse_property(k->change, "undoStatus", "the server sets this for a new submission");
    if (!identity)
        return jmap_refuse_property(k->change, "identityId", "there is no such identity");
    if (!handle || store_email_get(jmap_view(c), &c->arena, jmap_user(c), handle, &k->email) != 0)
        return jmap_refuse_property(k->change, "emailId", "there is no such email");
    if (!request_may_send(jmap_request_of(c)))
        return jmap_refuse(k->change, "forbiddenToSend", jmap_send_refusal(c));
    if (k->email.size > jmap_limits(c)->message_max)
        return size_refuse(k);
    return header_load(k) && jmap_envelope_read(c, k->change, buf_slice(&k->header), identity, &k->envelope);
}

/* Due times are the state's, whose time may be ahead of the clock. */
static int64_t release_ms(const struct creation *k)
{
    int64_t state_ms = replication_time_ms(jmap_services(k->call)->replication), send_ms = k->envelope.send_ms;
    return send_ms > state_ms ? send_ms : state_ms + (send_ms - k->now_ms);
}

static bool object_make(struct creation *k)
{
    const struct jmap_envelope *e = &k->envelope;
    struct buf text = {0};
    json_t *details =
        json_pack("{s:O, s:s, s:o, s:o, s:O, s:O}", "identityId", json_object_get(k->change->values, "identityId"),
                  "emailId", k->email.id, "threadId", jmap_id_json(JMAP_ID_THREAD, k->email.thread), "sendAt",
                  jmap_utc_date(e->send_ms), "mailFrom", e->mail_from, "parameters", e->parameters);
    jmap_json_write(details, &text);
    struct submission record = {.undo = SUBMISSION_PENDING, .details = buf_slice(&text), .recipient_n = e->mail.n};
    record.recipients = arena_alloc(&k->call->arena, e->mail.n * sizeof *record.recipients);
    for (size_t i = 0; i < e->mail.n; i++)
        record.recipients[i].address = e->mail.recipients[i].address;
    submission_write(&k->value, &record);
    json_decref(details);
    buf_close(&text);
    merlion__object_set__init(&k->object);
    k->object.account = jmap_user(k->call);
    k->object.type = EMAIL_TYPE_SUBMISSION;
    k->object.value = (ProtobufCBinaryData){buf_len(&k->value), k->value.base};
    k->object.expires_ms = release_ms(k) + RECORD_MS;
    return buf_len(&k->value) <= OBJECT_VALUE_MAX ||
           jmap_refuse_property(k->change, "envelope", "the recipients and their parameters exceed 64 KiB");
}

/* ---- later ---- */

static Merlion__Enqueue *enqueue_pack(struct creation *k)
{
    const struct smtp_client_mail *mail = &k->envelope.mail;
    struct arena *a = &k->call->arena;
    Merlion__Enqueue *q = arena_alloc(a, sizeof *q);
    Merlion__QueueLeg *leg = arena_alloc(a, sizeof *leg);
    merlion__enqueue__init(q);
    merlion__queue_leg__init(leg);
    leg->destination = arena_str(a, SLICE_LITERAL(DELAYED_PREFIX));
    leg->recipients = arena_alloc(a, mail->n * sizeof(Merlion__QueueRecipient *));
    for (size_t i = 0; i < mail->n; i++) {
        Merlion__QueueRecipient *r = leg->recipients[leg->n_recipients++] = arena_alloc(a, sizeof *r);
        merlion__queue_recipient__init(r);
        r->address = arena_str(a, mail->recipients[i].address);
        r->orcpt = arena_str(a, mail->recipients[i].orcpt);
        r->notify = mail->recipients[i].notify;
    }
    q->legs = arena_alloc(a, sizeof(Merlion__QueueLeg *));
    q->legs[q->n_legs++] = leg;
    q->flags = (mail->utf8 ? QUEUE_UTF8 : 0U) | (mail->binary ? QUEUE_BINARY : 0U) |
               (mail->ret_full ? QUEUE_RET_FULL : 0U) | (mail->ret_headers ? QUEUE_RET_HEADERS : 0U);
    q->envid = arena_str(a, mail->envid);
    q->id = arena_str(a, slice_str(jmap_client(k->call)->session->peer.id));
    q->account = jmap_user(k->call);
    return q;
}

static uint64_t enqueue(struct creation *k)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__SubmissionDelay delay = MERLION__SUBMISSION_DELAY__INIT;
    struct mailstore_write w = {.w.kind = WRITE_COMMAND, .command = &command, .object = &k->object};
    delay.blob = (ProtobufCBinaryData){BODY_HASH_SIZE, k->email.hash.b};
    delay.sender = arena_str(&k->call->arena, k->envelope.mail.sender);
    delay.enqueue = enqueue_pack(k);
    delay.release_ms = release_ms(k);
    delay.enqueue->expires_ms = delay.release_ms + queue_lifetime_ms(jmap_services(k->call)->queue);
    command.op_case = MERLION__COMMAND__OP_SUBMISSION_DELAY;
    command.submission_delay = &delay;
    int status = jmap_write(k->call, &w);
    if (status == ERR_QUOTA)
        jmap_refuse(k->change, "overQuota", "the quota is used up, or too many messages are waiting to be sent later");
    if (!jmap_refuse_status(k->call, k->change, status))
        return 0;
    log_event(LOG_INFO, "message delayed", LOG_S("session", delay.enqueue->id),
              LOG_S("user", jmap_user_address(k->call)), LOG_U("item", w.w.mailbox_r),
              LOG_U("recipients", k->envelope.mail.n), LOG_I("delay_s", (k->envelope.send_ms - k->now_ms) / 1000));
    return w.object_id;
}

/* The trial tells the client at once of an envelope or a From that would be refused. */
static uint64_t send_later(struct creation *k)
{
    struct jmap_sending s = {.smtp = {.mail = &k->envelope.mail, .is_trial = true}, .header = buf_slice(&k->header)};
    if (jmap_send(k->call, &s))
        return enqueue(k);
    sending_refuse(k, &s);
    return 0;
}

/* ---- now ---- */

static uint64_t send_now(struct creation *k)
{
    struct jmap_sending s = {
        .smtp.mail = &k->envelope.mail, .blob = jmap_blob_of_email(&k->email), .object = &k->object};
    if (jmap_send(k->call, &s))
        return s.object_id;
    if (s.needs_parts)
        return enqueue(k);
    if (s.object_id && !jmap_failed(k->call)) { /* no mailbox has taken it */
        k->object.id = s.object_id;
        k->object.destroy = true;
        (void)jmap_write(k->call, &(struct mailstore_write){.w.kind = WRITE_COMMAND, .object = &k->object});
    }
    if (!jmap_failed(k->call))
        sending_refuse(k, &s);
    return 0;
}

uint64_t jmap_submission_create(struct jmap_call *c, struct jmap_change *change)
{
    int64_t now_ms = replication_trusted_ms(jmap_services(c)->replication);
    struct creation k = {.call = c, .change = change, .now_ms = now_ms, .envelope.send_ms = now_ms};
    uint64_t id = 0;
    if (prepare(&k) && object_make(&k))
        id = k.envelope.send_ms > now_ms ? send_later(&k) : send_now(&k);
    if (id)
        jmap_email_record(c, &k.email, ACT_CONTENT);
    json_decref(k.envelope.mail_from);
    json_decref(k.envelope.parameters);
    buf_close(&k.header);
    buf_close(&k.value);
    return id;
}
