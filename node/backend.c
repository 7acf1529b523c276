#include "node/backend.h"

#include "base/domain_part.h"
#include "base/probe_account.h"
#include "node/identity/auth/probe_login.h"
#include "node/transport/domain/access.h"
#include "node/transport/delivery/body_in.h"
#include "node/core/runtime/worker_backend.h"
#include "node/identity/auth/access_record.h"
#include "node/identity/auth/auth.h"
#include "node/identity/auth/guesses.h"
#include "node/transport/delivery/answers.h"
#include "node/transport/delivery/delivery.h"
#include "node/frontend/listener/login_proxy.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "node/mailbox/mailstore/scripts.h"
#include "node/transport/delivery/notes.h"
#include "node/transport/delivery/parts.h"

#include "base/clock.h"
#include "node/identity/directory/credential.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/transport/outbound/forward.h"
#include "node/transport/outbound/from_domain.h"
#include "node/pairing/routes.h"
#include "node/transport/relay/paired.h"
#include "node/transport/relay/relay.h"
#include "node/transport/relay/verify.h"
#include "node/core/runtime/address.h"
#include "node/frontend/tls/acme/shared.h"
#include "node/frontend/tls/certificates.h"
#include "node/core/runtime/client.h"
#include "node/core/settings/settings.h"
#include "protocol/session.h"
#include "protocol/admin/tzif.h"
#include "store/domains.h"

/* ---- sync, compute: a small carrier that goes away and comes home ---- */

struct sync_carrier {
    struct read_barrier barrier;
    struct backend_sync *op;
};

static void sync_done(struct task *t)
{
    struct sync_carrier *c = container_of(t, struct sync_carrier, barrier.task);
    struct backend_sync *op = c->op;
    op->op.status = c->barrier.status ? ERR_UNAVAILABLE : 0;
    mem_free(c);
    op->op.done(&op->op);
}

static void backend_sync(struct backend *b, struct backend_sync *op)
{
    struct worker_backend *w = worker_of(b);
    struct sync_carrier *c = mem_zalloc(sizeof *c);
    c->op = op;
    c->barrier.task.run = sync_done;
    c->barrier.home = home_of(w);
    c->barrier.deadline_ms = backend_deadline(w);
    c->barrier.for_client = true;
    if (op->op.client && op->op.client->is_read_only)
        task_post(c->barrier.home, &c->barrier.task);
    else
        replication_read(w->services->replication, &c->barrier);
}

struct compute_carrier {
    struct compute_job job;
    struct backend_compute *op;
};

static void compute_work(struct compute_job *job)
{
    struct compute_carrier *c = container_of(job, struct compute_carrier, job);
    job->more = c->op->work(c->op->arg);
}

static void compute_done(struct task *t)
{
    struct compute_carrier *c = container_of(t, struct compute_carrier, job.task);
    struct backend_compute *op = c->op;
    op->op.status = c->job.dropped ? ERR_CANCELED : 0;
    op->op.client->used_us += c->job.used_us;
    mem_free(c);
    op->op.done(&op->op);
}

static void backend_compute(struct backend *b, struct backend_compute *op)
{
    struct worker_backend *w = worker_of(b);
    struct compute_carrier *c = mem_zalloc(sizeof *c);
    c->op = op;
    backend_job_init(&c->job, w, &op->op);
    c->job.task.run = compute_done;
    c->job.work = compute_work;
    compute_submit(w->services->compute, &c->job);
}

static struct bytes *backend_recall(struct backend *b, const struct body_hash *hash, uint64_t at)
{
    uint64_t from;
    return recent_get(worker_of(b)->services->recent, hash, RECENT_PART, at, &from);
}

static void backend_remember(struct backend *b, const struct body_hash *hash, uint64_t at, struct bytes *part)
{
    recent_put(worker_of(b)->services->recent, hash, RECENT_PART, at, part);
}

static struct bytes *backend_order_recall(struct backend *b, struct slice name)
{
    struct body_hash hash = body_hash_of(name);
    uint64_t from;
    return recent_get(worker_of(b)->services->orders, &hash, RECENT_ORDER, 0, &from);
}

static void backend_order_remember(struct backend *b, struct slice name, struct bytes *order)
{
    struct body_hash hash = body_hash_of(name);
    recent_put(worker_of(b)->services->orders, &hash, RECENT_ORDER, 0, order);
}

/* ---- immediate ---- */

static bool is_sender(struct backend *b, uint64_t account, struct slice address, bool only_own)
{
    AUTO_VIEW v = nullptr;
    char text[ADDRESS_TEXT_MAX];
    if (account == PROBE_ACCOUNT)
        return slice_eq(address, SLICE_LITERAL(PROBE_ADDRESS)) ||
               probe_sender_is_valid(worker_of(b)->services, address);
    if (store_view_open(worker_of(b)->services->store, &v))
        return false;
    bool any = !only_own && slice_ieq(setting_value(v, SETTING_QUEUE_SENDER), SLICE_LITERAL("any"));
    return any || store_address_belongs(v, account, slice_str(address_to_find(v, address, text)));
}

static bool backend_sender_allowed(struct backend *b, uint64_t account, struct slice address)
{
    return is_sender(b, account, address, false);
}

static bool backend_sender_owned(struct backend *b, uint64_t account, struct slice address)
{
    return is_sender(b, account, address, true);
}

static bool backend_author_hosted(struct backend *b, struct slice address, struct slice own)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v))
        return true;
    return forward_author_is_hosted(v, address, own);
}

/* The probe's inbound mail skips the filters, but must fail while they make the node defer all other inbound mail. */
static bool probe_is_deferred(struct backend *b, const struct sender_identity *sender)
{
    return strcmp(sender->envelope, PROBE_ADDRESS) != 0 && checks_defer_all(worker_of(b)->services->checks);
}

/* The probe can send only to itself. For everyone else, its address means nothing special. */
static void recipient_find(struct backend *b, struct slice address, struct recipient *r)
{
    if (!r->sender || r->sender->account != PROBE_ACCOUNT) {
        backend_recipient(b, address, r);
    } else if (probe_is_deferred(b, r->sender)) {
        r->kind = RECIPIENT_UNSURE;
    } else if (slice_eq(address, SLICE_LITERAL(PROBE_ADDRESS))) {
        r->kind = RECIPIENT_LOCAL;
        r->crossed = false;
        r->accounts = mem_alloc(sizeof *r->accounts);
        r->accounts[0] = PROBE_ACCOUNT;
        r->n = 1;
    } else {
        r->kind = RECIPIENT_UNKNOWN;
    }
}

static bool backend_journaled(struct backend *b, uint64_t account, struct slice sender)
{
    AUTO_VIEW v = nullptr;
    char text[ADDRESS_TEXT_MAX];
    if (account == PROBE_ACCOUNT || store_view_open(worker_of(b)->services->store, &v))
        return false;
    return store_journal_has(v, account, slice_str(address_to_find(v, sender, text)));
}

static void backend_journal_domain(struct backend *b, struct slice address, const char *host, struct buf *out)
{
    AUTO_VIEW v = nullptr;
    char domain[FROM_DOMAIN_SIZE];
    if (store_view_open(worker_of(b)->services->store, &v)) {
        buf_append_str(out, host);
        return;
    }
    from_domain_for_journal(v, address, host, domain);
    buf_append_str(out, domain);
}

static void backend_addresses(struct backend *b, const uint64_t *accounts, size_t n, struct buf *out)
{
    AUTO_VIEW v = nullptr;
    struct store_account a;
    if (store_view_open(worker_of(b)->services->store, &v))
        return;
    for (size_t i = 0; i < n; i++)
        if (store_account_get(v, accounts[i], &a) == 0) {
            buf_append_slice(out, a.address);
            buf_append_byte(out, 0);
        }
}

static uint64_t backend_cluster(struct backend *b)
{
    struct replication_now now;
    replication_now(worker_of(b)->services->replication, &now);
    return now.cluster_id;
}

static bool backend_may_send(struct backend *b, uint64_t account)
{
    AUTO_VIEW v = nullptr;
    struct store_account a;
    if (store_view_open(worker_of(b)->services->store, &v))
        return true; /* the state itself decides in the end */
    return store_account_get(v, account, &a) || a.state == ACCOUNT_ACTIVE;
}

static uint64_t backend_sender_lent(struct backend *b, uint64_t account, struct slice address)
{
    AUTO_VIEW v = nullptr;
    char text[ADDRESS_TEXT_MAX];
    if (store_view_open(worker_of(b)->services->store, &v))
        return 0;
    return store_address_lent(v, account, slice_str(address_to_find(v, address, text)));
}

static bool backend_setting_yes(struct backend *b, struct slice name)
{
    AUTO_VIEW v = nullptr;
    enum setting_id id;
    if (!setting_lookup(name, &id) || store_view_open(worker_of(b)->services->store, &v))
        return false;
    return setting_equals(v, id, "yes");
}

static void backend_time_zone(struct backend *b, struct tzif *zone_r)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v))
        return;
    (void)tzif_open(setting_value(v, SETTING_TIME_ZONE), zone_r);
}

static bool backend_has_inbox_prefix(struct backend *b, uint64_t account)
{
    AUTO_VIEW v = nullptr;
    struct store_account a;
    if (store_view_open(worker_of(b)->services->store, &v))
        return false;
    struct slice domains = setting_value(v, SETTING_IMAP_INBOX_PREFIX);
    bool yes = slice_eq(domains, SLICE_LITERAL("yes"));
    if (!slice_eq(domains, SLICE_LITERAL("no")) && store_account_get(v, account, &a) == 0) {
        const struct slice own = store_domain_primary(v, domain_part(a.address));
        while (!yes && domains.n > 0)
            yes = slice_ieq(store_domain_primary(v, slice_word(&domains)), own);
    }
    return yes;
}

static int backend_admit(struct backend *b, const struct backend_client *client, uint64_t size)
{
    struct services *s = worker_of(b)->services;
    struct replication_now now;
    replication_now(s->replication, &now);
    if (client->is_read_only)
        return ERR_UNAVAILABLE;
    if (now.disk_full || now.state_full || now.others_full || atomic_load(&s->memory_full))
        return ERR_NOSPACE;
    return budget_has(s->budget, client->account, size) ? 0 : ERR_BUSY;
}

static int64_t backend_probes_delay_ms(struct backend *b, struct slice client_address, unsigned n)
{
    return guesses_recipients(worker_of(b)->services->guesses, client_network(client_address), n, clock_steady_ms());
}

static bool backend_traffic(struct backend *b, const char *client_address, enum traffic what)
{
    return checks_traffic(worker_of(b)->services, client_address, what);
}

static bool backend_oidc_in_use(struct backend *b)
{
    struct oidc_service *oidc = worker_of(b)->services->oidc;
    return (oidc && oidc_in_use(oidc)) || pair_any_accepts_tokens(worker_of(b)->services);
}

static void backend_answered(struct backend *b, const struct write *w)
{
    struct write part;
    unsigned at = 0;
    if (!w->identified)
        return;
    do {
        at = part_of(w, at, &part);
        answers_add(worker_of(b)->services->answers, part.receipt, clock_steady_ms());
    } while (at < w->account_n);
}

static void backend_refused(struct backend *b, const struct backend_refusal *r)
{
    notes_refusal(worker_of(b)->services->trace, r);
}

static void backend_fetched(struct backend *b, const struct backend_client *client, uint64_t mailbox,
                            const struct uid_set *uids)
{
    notes_fetched(worker_of(b)->services->trace, client, mailbox, uids);
}

static void backend_given(const struct session *s, enum access_act act, uint64_t mailbox,
                          const struct given_message *messages, size_t n)
{
    struct access_event e = {.act = act, .mailbox = mailbox, .messages = messages, .message_n = n};
    if (access_event_by_session(&e, s))
        access_record(worker_of(s->backend)->services, &e);
}

static int backend_access(struct backend *b, struct slice domain, struct mail_access *a_r)
{
    return access_of_domain(worker_of(b)->services, domain, a_r);
}

static int backend_sts_policy(struct backend *b, struct slice domain, struct buf *out)
{
    return access_sts_policy(worker_of(b)->services, domain, out);
}

static int backend_certificate_proof(struct backend *b, struct slice host, struct slice token, struct buf *out)
{
    struct store *store = worker_of(b)->services->store;
    return acme_shared_proof(store, host, token, out) ? 0 : certificates_proof(store, token, out);
}

static const struct backend_ops worker_ops = {
    .sync = backend_sync,
    .body_begin = backend_body_begin,
    .body_feed = backend_body_feed,
    .body_abandon = backend_body_abandon,
    .body_convert = backend_body_convert,
    .write = backend_write,
    .admit = backend_admit,
};

static const struct backend_auth_ops auth_ops = {
    .auth = login_proxy_auth,
    .login_lives = backend_login_lives,
    .accepts_tokens = backend_oidc_in_use,
};

static const struct backend_delivery_ops delivery_ops = {
    .answered = backend_answered,
    .checks = backend_checks,
    .check = backend_check,
    .body_front = backend_body_front,
    .recipient = recipient_find,
    .refused = backend_refused,
    .list = backend_list,
    .screen = backend_screen,
    .sender_allowed = backend_sender_allowed,
    .sender_owned = backend_sender_owned,
    .author_hosted = backend_author_hosted,
    .journaled = backend_journaled,
    .journal_domain = backend_journal_domain,
    .cluster = backend_cluster,
    .addresses = backend_addresses,
    .may_send = backend_may_send,
    .sender_suspended = backend_sender_suspended,
    .sender_lent = backend_sender_lent,
    .traffic = backend_traffic,
    .probes_delay_ms = backend_probes_delay_ms,
    .relay_client = backend_relay_client,
    .relay_begin = backend_relay_begin,
    .relay_sender = backend_relay_sender,
    .relay_recipient = backend_relay_recipient,
    .at_old_server = backend_at_old_server,
    .verify = backend_verify,
    .paired = &backend_paired,
};

static const struct backend_mailbox_ops mailbox_ops = {
    .view_open = backend_view_open,
    .body_get = backend_body_get,
    .compute = backend_compute,
    .parse = backend_parse,
    .memory_begin = backend_memory_begin,
    .memory_take = backend_memory_take,
    .memory_end = backend_memory_end,
    .body_here = backend_body_here,
    .text_lookup = backend_text_lookup,
    .attached = backend_attached,
    .recall = backend_recall,
    .remember = backend_remember,
    .order_recall = backend_order_recall,
    .order_remember = backend_order_remember,
    .watch = backend_watch,
    .unwatch = backend_unwatch,
    .listen = backend_listen,
    .unlisten = backend_unlisten,
    .fetched = backend_fetched,
    .given = backend_given,
    .durable_modseq = backend_durable_modseq,
    .durable_wait = backend_durable_wait,
    .setting_yes = backend_setting_yes,
    .has_inbox_prefix = backend_has_inbox_prefix,
    .time_zone = backend_time_zone,
};

static const struct backend_sieve_ops sieve_ops = {
    .list = backend_scripts_list,
    .get = backend_script_get,
    .room = backend_script_room,
    .forward_denied = backend_script_forward_denied,
    .mailbox_accepts = backend_script_mailbox_accepts,
    .write = backend_script_write,
    .redirects_max = backend_script_redirects_max,
};

static const struct backend_web_ops web_ops = {
    .access = backend_access,
    .sts_policy = backend_sts_policy,
    .certificate_proof = backend_certificate_proof,
};

struct backend *backend_new(struct services *s, struct loop *loop)
{
    ENSURE(s->worker_n < SERVICES_WORKERS_MAX);
    struct worker_backend *w = mem_zalloc(sizeof *w);
    list_init(&w->second_readings);
    w->backend.ops = &worker_ops;
    w->backend.auth = &auth_ops;
    w->backend.delivery = &delivery_ops;
    w->backend.mailbox = &mailbox_ops;
    w->backend.sieve = &sieve_ops;
    w->backend.web = &web_ops;
    w->backend.attached = s->attached != NULL;
    w->services = s;
    w->loop = loop;
    s->workers[s->worker_n++] = w;
    return &w->backend;
}

void backend_free(struct backend **b)
{
    mem_free(worker_of(*b));
    *b = NULL;
}
