#include "node/transport/delivery/imip/imip.h"

#include "base/arena_take.h"
#include "base/domain_part.h"
#include "base/order.h"
#include "store/domain_place.h"
#include "store/safe_defaults.h"
#include "store/schedule_job.h"
#include "node/transport/delivery/sieve/blob.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/identity/sharing/colleagues.h"
#include "protocol/backend_delivery.h"
#include "protocol/ical/validate.h"
#include "protocol/itip/itip.h"
#include "protocol/mime/charset.h"
#include "protocol/mime/results.h"
#include "protocol/mime/transfer.h"
#include "protocol/smtp/submit.h"

#include <stdlib.h>

enum { ENCODED_MAX = 2 * ICAL_SIZE_MAX, HEADER_MAX = 256 * 1024, COMMAND_RESERVE = 64 * 1024 };

struct imip {
    struct compute_job work;
    struct worker_backend *worker;
    const struct write *write;
    const struct body_ending *message;
    void (*done)(void *arg);
    void *arg;
    struct mime_record part;
    uint64_t header_n;
    struct arena arena;
    struct schedule_job job; /* `after` is empty unless the part is usable */
    struct slice gateway;    /* the authserv-id whose results count, for unchecked mail */
    unsigned authors;
    bool is_reply, has_job;
    uint64_t key;
};

uint64_t imip_key(struct slice uid)
{
    return checksum64(uid);
}

/* ---- reading, on the compute pool ---- */

/* An invitation within a forwarded message or a bounce is not the sender's. */
static bool part_find(struct reader *r, const struct mime_record *part, struct mime_record *found_r)
{
    if (part->kind == MIME_LEAF) {
        *found_r = *part;
        return slice_eq(part->subtype, SLICE_LITERAL("calendar")) || slice_eq(part->subtype, SLICE_LITERAL("ics"));
    }
    if (part->kind == MIME_MESSAGE)
        mime_record_skip_children(r, part);
    for (uint64_t i = 0; part->kind == MIME_MULTIPART && i < part->child_n && !r->failed; i++) {
        struct mime_record child;
        mime_record_read(r, part->body_at, &child);
        if (part_find(r, &child, found_r))
            return true;
    }
    return false;
}

bool imip_part_find(struct slice summary, struct mime_record *part_r)
{
    struct mime_record root;
    struct reader r;
    (void)mime_summary_open(summary, &r);
    mime_record_read(&r, 0, &root);
    return part_find(&r, &root, part_r) && part_r->body_n <= ENCODED_MAX;
}

struct slice imip_part_decode(struct arena *a, const struct mime_record *part, struct slice encoded)
{
    struct buf text = {0}, decoded = {0};
    struct transfer transfer = {0};
    struct charset charset;
    transfer_open(&transfer, part->encoding);
    transfer_feed(&transfer, encoded, &decoded);
    transfer_end(&transfer, &decoded);
    transfer_close(&transfer);
    if (charset_open(&charset, part->charset) == 0) {
        charset_feed(&charset, buf_slice(&decoded), &text);
        charset_end(&charset, &text);
        charset_close(&charset);
    }
    struct slice result = arena_take(a, &text);
    buf_close(&decoded);
    return result;
}

static void author_take(void *arg, const char *address, bool is_valid)
{
    struct imip *m = arg;
    m->job.from = m->authors++ == 0 && is_valid ? arena_copy(&m->arena, slice_str(address)) : (struct slice){0};
}

/* By a login or by DMARC. A domain without a DMARC record needs a pass of DKIM or SPF for exactly its name. */
static bool is_author_verified(const struct imip *m, struct slice header)
{
    const struct delivery_envelope *e = m->write->envelope;
    struct slice domain = domain_part(m->job.from);
    if (m->write->submitter || e->verdict.result == VERDICT_LOCAL)
        return e->verdict.result == VERDICT_LOCAL;
    if (e->verdict.result == VERDICT_UNKNOWN)
        return results_authenticate(header, m->gateway, domain);
    return e->verdict.result == VERDICT_PASS || verdict_is_signer(&e->verdict, domain) ||
           (e->sender_verified && slice_ieq(domain_part(m->write->sender), domain));
}

static void message_read(struct compute_job *work)
{
    struct imip *m = container_of(work, struct imip, work);
    struct buf header = {0}, encoded = {0};
    AUTO_ARENA tree = {};
    struct ical_object object;
    sieve_blob_range_read(m->message->result.record, m->message->draft, 0, m->header_n, &header);
    smtp_header_address_each(buf_slice(&header), "From", author_take, m);
    bool is_verified = m->job.from.n > 0 && is_author_verified(m, buf_slice(&header));
    buf_close(&header);
    if (!is_verified)
        return;
    sieve_blob_range_read(m->message->result.record, m->message->draft, m->part.body_at, m->part.body_n, &encoded);
    struct slice text = imip_part_decode(&m->arena, &m->part, buf_slice(&encoded));
    buf_close(&encoded);
    if (ical_validate(&tree, text, ICAL_ALLOW_METHOD, &object) == ICAL_VALID &&
        (object.type & (ICAL_EVENT | ICAL_TODO)) && itip_method_of(object.top) < ITIP_METHODS) {
        m->job.after = text;
        m->job.uid = arena_copy(&m->arena, object.uid);
        m->is_reply = itip_method_of(object.top) == ITIP_REPLY;
    }
}

static void ended(struct task *t)
{
    struct imip *m = container_of(t, struct imip, work.task);
    m->done(m->arg);
}

struct imip *imip_begin(struct worker_backend *worker, const struct write *w, const struct body_ending *message,
                        void (*done)(void *arg), void *arg)
{
    struct mime_record root, part;
    struct reader r;
    if (!w->envelope || w->envelope->is_redirect || w->envelope->verdict.result == VERDICT_FAIL)
        return NULL;
    (void)mime_summary_open(buf_slice(&message->result.summary), &r);
    mime_record_read(&r, 0, &root);
    if (!part_find(&r, &root, &part) || part.body_n > ENCODED_MAX || root.header_n > HEADER_MAX ||
        !worker->services->scheduling)
        return NULL;
    struct imip *m = mem_alloc(sizeof *m);
    *m = (struct imip){
        .work = {.task.run = ended, .work = message_read, .home = home_of(worker), .account = w->op.client->account},
        .worker = worker,
        .write = w,
        .message = message,
        .done = done,
        .arg = arg,
        .part = part,
        .header_n = root.header_n,
        .job = {.kind = SCHEDULE_INCOMING, .actor = w->submitter}};
    m->gateway = checks_gateway_id(worker->services, &m->arena, w->envelope->client);
    if (w->envelope->verdict.result == VERDICT_UNKNOWN && m->gateway.n == 0)
        imip_free(&m);
    else
        compute_submit(worker->services->compute, &m->work);
    return m;
}

/* ---- the job ---- */

static bool is_unwanted(struct store_view *v, uint64_t account, const Merlion__SieveStore *store)
{
    struct store_mailbox mailbox;
    struct slice name = slice_str(store->mailbox);
    uint32_t use = name.n > 0 && store_mailbox_find(v, account, name, &mailbox) == 0 ? mailbox.use : store->use;
    return use == USE_JUNK || use == USE_TRASH;
}

static bool is_kept(struct store_view *v, const Merlion__Deliver *d, size_t at)
{
    if (d->n_places > 0 && d->places[at]->use != USE_NONE)
        return false;
    for (size_t i = 0; i < d->n_sieve; i++) {
        const Merlion__SieveEffects *e = d->sieve[i];
        if (e->account != d->accounts[at])
            continue;
        for (size_t k = 0; k < e->n_stores; k++)
            if (is_unwanted(v, e->account, e->stores[k]))
                return false;
        return e->n_stores > 0;
    }
    return true;
}

/* Mail on an operator's order has no submitter. */
static bool is_senders_colleague(const struct imip *m, struct store_view *v, uint64_t account)
{
    struct store_account author;
    return m->write->submitter ? colleague_is(v, m->write->submitter, account)
                               : colleague_find(v, account, m->job.from, &author);
}

static uint64_t impostor_flag(const struct imip *m, struct store_view *v, uint64_t account)
{
    const struct write *w = m->write;
    const uint64_t *at = bsearch(&account, w->accounts, w->account_n, sizeof account, order_u64);
    const bool is_marked = at && w->envelope->targets[at - w->accounts].impostor.reason != IMPOSTOR_NONE;
    return is_marked && store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS ? ACCOUNT_FORCED : 0;
}

static void accounts_list(struct imip *m, struct store_view *v, const Merlion__Command *command, struct buf *out)
{
    const Merlion__Deliver *d = command->deliver;
    bool is_implicit = command->schedule != NULL; /* colleagues have their copies already */
    struct slice domain;
    /* A local or paired address needs a login: a signature can be replayed, and SPF may list shared servers. */
    if (m->write->envelope->verdict.result != VERDICT_LOCAL &&
        (!store_domain_form(&m->arena, domain_part(m->job.from), &domain) ||
         store_domain_place(v, domain) != DOMAIN_OUTSIDE))
        return;
    if (!m->is_reply && d->submitter && !is_implicit)
        buf_put_u64(out, d->submitter); /* for the organizer's own calendar */
    for (size_t i = 0; i < d->n_accounts; i++)
        if (d->accounts[i] != d->submitter && is_kept(v, d, i) &&
            !(is_implicit && is_senders_colleague(m, v, d->accounts[i])))
            buf_put_u64(out, d->accounts[i] | impostor_flag(m, v, d->accounts[i]));
    if (m->is_reply && d->submitter && !is_implicit)
        buf_put_u64(out, d->submitter);
}

void imip_pack(struct imip *m, struct arena *a, Merlion__Command *command)
{
    struct store_view *v;
    AUTO_BUF accounts = {};
    if (m->job.after.n == 0 ||
        merlion__command__get_packed_size(command) + m->job.after.n + COMMAND_RESERVE > COMMAND_MAX ||
        store_view_open(m->worker->services->store, &v) != 0)
        return;
    accounts_list(m, v, command, &accounts);
    store_view_close(&v);
    if (buf_len(&accounts) > 0) {
        m->job.accounts = buf_slice(&accounts);
        m->job.created_s = replication_clock_ms(m->worker->services->replication) / 1000;
        struct slice packed = schedule_job_pack(a, &m->job);
        if (!command->schedule)
            merlion__schedule_step__init(command->schedule = arena_alloc(a, sizeof *command->schedule));
        command->schedule->add = (ProtobufCBinaryData){packed.n, (uint8_t *)packed.p};
        m->has_job = true;
    }
}

bool imip_apply(struct imip *m, void (*done)(void *arg))
{
    if (!m->has_job)
        return false;
    m->done = done;
    m->key = imip_key(m->job.uid);
    m->worker->services->scheduling->delivered(m->worker, &m->key, &m->work.task);
    return true;
}

void imip_free(struct imip **m)
{
    if (*m)
        arena_close(&(*m)->arena);
    mem_free(PTR_TAKE(*m));
}
