#include "tests/unit/protocol/support_fake_backend.h"

#include "base/task.h"
#include "protocol/backend_auth.h"
#include "protocol/backend_sieve.h"
#include "protocol/mime/binary.h"
#include "protocol/session.h"
#include "tests/unit/protocol/support_fake_state.h"

#include <stdio.h>

struct fake_call {
    struct fake_call *prev, *next;
    enum fake_op kind;
    struct backend_op *op;
    struct fake_account *account; /* FAKE_AUTH: whom the password, which the session wipes, belongs to */
};

/* ---- messages that come in ---- */

struct body_in {
    struct body_in *next; /* in bodies_in */
    struct fake_backend *fb;
    struct body_in_config c;
    struct buf octets;
    struct bytes *whole; /* when it was asked for */
    bool full;
};

static struct body_in *op_body_begin(struct backend *b, const struct body_in_config *c)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    struct body_in *in = mem_zalloc(sizeof *in);
    *in = (struct body_in){.next = fb->bodies_in, .fb = fb, .c = *c};
    fb->bodies_in = in;
    fb->bodies++;
    return in;
}

static bool op_body_feed(struct body_in *in, struct slice octets)
{
    ENSURE(!in->c.client->gone);
    buf_append_slice(&in->octets, octets);
    if (octets.n > in->fb->portion_most)
        in->fb->portion_most = octets.n;
    in->full = in->fb->tight;
    return !in->full;
}

static void body_free(struct body_in *in)
{
    struct body_in **at = &in->fb->bodies_in;
    while (*at != in)
        at = &(*at)->next;
    *at = in->next;
    in->fb->bodies--;
    buf_close(&in->octets);
    bytes_unref(&in->whole);
    mem_free(in);
}

static void op_body_abandon(struct body_in **in)
{
    if (*in)
        body_free(*in);
    *in = NULL;
}

struct bytes *fake_body_whole(struct body_in *in)
{
    if (in->whole == NULL)
        in->whole = bytes_copy(buf_slice(&in->octets));
    return in->whole;
}

static void op_body_front(struct body_in *in, struct slice octets, struct slice came)
{
    buf_clear(&in->fb->came);
    buf_append_slice(&in->fb->came, came);
    buf_append_slice(&in->fb->came, buf_slice(&in->octets));
    struct buf all = {0};
    buf_append_slice(&all, octets);
    buf_append_slice(&all, buf_slice(&in->octets));
    buf_close(&in->octets);
    in->octets = all;
}

static void op_body_convert(struct body_in *in, struct mime_binary_encoder *encoder)
{
    struct buf converted = {0};
    mime_binary_encoder_feed(encoder, buf_slice(&in->octets), &converted);
    mime_binary_encoder_free(&encoder);
    buf_close(&in->octets);
    in->octets = converted;
    bytes_unref(&in->whole);
}

static void write_bodies_free(struct write *w)
{
    for (unsigned i = 0; i < w->message_n; i++)
        op_body_abandon(&w->messages[i].in);
}

static bool room_one(struct fake_backend *fb)
{
    for (struct body_in *in = fb->bodies_in; in != NULL; in = in->next)
        if (in->full) {
            in->full = false;
            in->c.room(in->c.arg);
            return true;
        }
    return false;
}

/* ---- operations: queued, run later ---- */

static struct fake_call *call_add(struct backend *b, enum fake_op kind, struct backend_op *op)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    struct fake_call *c = mem_zalloc(sizeof *c);
    c->kind = kind;
    c->op = op;
    c->prev = fb->last;
    *(fb->last ? &fb->last->next : &fb->first) = c;
    fb->last = c;
    fb->calls[kind]++;
    return c;
}

static void call_remove(struct fake_backend *fb, struct fake_call *c)
{
    *(c->prev ? &c->prev->next : &fb->first) = c->next;
    *(c->next ? &c->next->prev : &fb->last) = c->prev;
    mem_free(c);
}

static int run_auth(struct backend_auth *op, const struct fake_account *a)
{
    if (a == NULL)
        return ERR_DENIED;
    op->account = a->id;
    op->proof.bytes[0] = 1;
    memcpy(op->address, a->address, strlen(a->address) + 1);
    return 0;
}

static int run_body(struct fake_backend *fb, struct backend_body *op)
{
    struct fake_content *c = fake_content_find(fb, &op->hash);
    if (c == NULL)
        return ERR_NOTFOUND;
    if (fb->readable_bytes > 0 && op->from >= fb->readable_bytes)
        return ERR_UNAVAILABLE;
    op->body = bytes_ref(c->body);
    op->octets = slice_from(bytes_slice(c->body), (size_t)op->from);
    if (fb->readable_bytes > 0)
        op->octets = slice_first(op->octets, fb->readable_bytes - (size_t)op->from);
    if (fb->piece_max > 0)
        op->octets = slice_first(op->octets, fb->piece_max);
    return 0;
}

static int run_check(struct fake_backend *fb, struct backend_check *op)
{
    buf_clear(&fb->checked);
    buf_append_slice(&fb->checked, op->header);
    op->verdict = fb->verdict;
    op->sender_authenticated = op->author_authenticated = fb->authentic;
    if (fb->changed)
        buf_append_str(&op->changed, fb->changed);
    buf_printf(&op->results, "Authentication-Results: %s; x=%s\r\n", op->peer->local_name, op->sender);
    snprintf(op->refusal, sizeof op->refusal, "Not from %s", op->sender);
    return 0;
}

/* One piece; the operation waits again when there is more. */
static bool run_compute(struct fake_backend *fb, struct backend_compute *c)
{
    fb->pieces++;
    c->op.client->used_us += fb->piece_us;
    return c->work(c->arg);
}

static int run_op(struct fake_backend *fb, const struct fake_call *call)
{
    enum fake_op kind = call->kind;
    struct backend_op *op = call->op;
    if (fb->fail_n[kind] > 0) {
        fb->fail_n[kind]--;
        return fb->fail_status[kind];
    }
    switch (kind) {
    case FAKE_AUTH:
        return run_auth(container_of(op, struct backend_auth, op), call->account);
    case FAKE_BODY:
        return run_body(fb, container_of(op, struct backend_body, op));
    case FAKE_CHECK:
        return run_check(fb, container_of(op, struct backend_check, op));
    case FAKE_WRITE:
        return fake_write_apply(fb, container_of(op, struct write, op));
    case FAKE_COMPUTE:
    case FAKE_LIST:
    case FAKE_SYNC:
    case FAKE_OPS:
        return 0;
    }
    return 0;
}

/* They hear of a write before whoever asked for it does. */
static void listeners_tell(struct fake_backend *fb)
{
    while (fake_news_tell(fb))
        ;
    for (struct fake_mailbox *m = fb->mailboxes; m != NULL; m = m->next)
        if (m->dirty)
            fake_messages_tell(fb, m);
}

static bool notify_one(struct fake_backend *fb)
{
    if (fake_news_tell(fb))
        return true;
    for (struct fake_mailbox *m = fb->mailboxes; m != NULL; m = m->next) {
        if (!m->dirty)
            continue;
        m->dirty = false;
        struct backend_watch *next;
        for (struct backend_watch *w = fb->watch; w != NULL; w = next) {
            next = w->next;
            if (w->mailbox == m->id)
                w->changed(w);
        }
        fake_messages_tell(fb, m);
        return true;
    }
    return false;
}

bool fake_backend_run_one(struct fake_backend *fb)
{
    ENSURE(fb->open_views == 0);
    struct fake_call *c = fb->newest_first ? fb->last : fb->first;
    while (c != NULL && fb->held[c->kind])
        c = fb->newest_first ? c->prev : c->next;
    if (c == NULL)
        return room_one(fb) || notify_one(fb);
    struct fake_call call = *c;
    bool gone = call.op->client && atomic_load(&call.op->client->gone), fails = fb->fail_n[call.kind] > 0;
    if (call.kind == FAKE_COMPUTE && !gone && !fails &&
        run_compute(fb, container_of(call.op, struct backend_compute, op)))
        return true;
    call_remove(fb, c);
    call.op->status = gone && call.kind != FAKE_WRITE ? ERR_CANCELED : run_op(fb, &call);
    if (call.kind == FAKE_WRITE) {
        write_bodies_free(container_of(call.op, struct write, op));
        listeners_tell(fb);
    }
    call.op->done(call.op);
    ENSURE(fb->open_views == 0);
    return true;
}

unsigned fake_backend_run(struct fake_backend *fb)
{
    unsigned n = 0;
    while (fake_backend_run_one(fb))
        n++;
    return n;
}

static void op_sync(struct backend *b, struct backend_sync *op)
{
    call_add(b, FAKE_SYNC, &op->op);
}
static void op_auth(struct backend *b, struct backend_auth *op)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    struct fake_call *c = call_add(b, FAKE_AUTH, &op->op);
    struct fake_account *a = fake_account_by_address(fb, op->user);
    if (op->bearer && op->user.n == 0)
        a = fake_account_get(fb, fb->token_account);
    if (a == NULL || (op->bearer && a->id != fb->token_account))
        return;
    if (slice_eq(op->password, slice_str(op->bearer ? fb->token : a->password)))
        c->account = a;
}
static bool op_accepts_tokens(struct backend *b)
{
    return container_of(b, struct fake_backend, backend)->token != NULL;
}
static void op_body(struct backend *b, struct backend_body *op)
{
    op->body = NULL;
    call_add(b, FAKE_BODY, &op->op);
}
/* What a test has to do with comes by body_get. */
static struct bytes *op_body_here(struct backend *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                                  struct slice *octets_r)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    struct backend_body op = {.hash = *hash, .from = from, .count = count};
    if (fb->held[FAKE_BODY] || fb->fail_n[FAKE_BODY] > 0 || run_body(fb, &op) != 0)
        return NULL;
    fb->calls[FAKE_BODY]++;
    *octets_r = op.octets;
    return op.body;
}
static void op_compute(struct backend *b, struct backend_compute *op)
{
    call_add(b, FAKE_COMPUTE, &op->op);
}
static struct bytes *op_recall(struct backend *b, const struct body_hash *hash, uint64_t at)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    if (fb->forgetful || !fb->part || fb->part_at != at || !body_hash_eq(hash, &fb->part_hash))
        return NULL;
    fb->recalled++;
    return bytes_ref(fb->part);
}
static void op_remember(struct backend *b, const struct body_hash *hash, uint64_t at, struct bytes *part)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    bytes_unref(&fb->part);
    fb->part = bytes_ref(part);
    fb->part_hash = *hash;
    fb->part_at = at;
}
static struct bytes *op_order_recall(struct backend *b, struct slice name)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    size_t i = checksum64(name) % FAKE_ORDERS;
    return !fb->forgetful && slice_eq(bytes_slice(fb->orders[i].name), name) ? bytes_ref(fb->orders[i].order) : NULL;
}
static void order_forget(struct fake_backend *fb, size_t i)
{
    bytes_unref(&fb->orders[i].name);
    bytes_unref(&fb->orders[i].order);
}
static void op_order_remember(struct backend *b, struct slice name, struct bytes *order)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    size_t i = checksum64(name) % FAKE_ORDERS;
    if (fb->forgetful)
        return;
    order_forget(fb, i);
    fb->orders[i].name = bytes_copy(name);
    fb->orders[i].order = bytes_ref(order);
}
static void op_write(struct backend *b, struct write *op)
{
    for (unsigned i = 0; i < op->message_n; i++)
        op->messages[i].in->full = false; /* there is no room() any more */
    call_add(b, FAKE_WRITE, &op->op);
}

static bool op_checks(struct backend *b, const char *client_address)
{
    (void)client_address;
    return container_of(b, struct fake_backend, backend)->checks;
}

static void op_check(struct backend *b, struct backend_check *op)
{
    op->in->full = false;
    call_add(b, FAKE_CHECK, &op->op);
}

static void op_watch(struct backend *b, struct backend_watch *w)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    if (fb->before_watch) {
        fake_backend_message(fb, w->mailbox, slice_str("Subject: x\r\n\r\n"), 0, 0);
        while (notify_one(fb))
            continue;
    }
    fb->before_watch = false;
    w->prev = NULL;
    w->next = fb->watch;
    if (fb->watch != NULL)
        fb->watch->prev = w;
    fb->watch = w;
    fb->watches++;
}

static void op_unwatch(struct backend *b, struct backend_watch *w)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    *(w->prev ? &w->prev->next : &fb->watch) = w->next;
    if (w->next != NULL)
        w->next->prev = w->prev;
    fb->watches--;
}

static void recipient_find(const struct fake_backend *fb, struct slice address, unsigned max, struct recipient *r)
{
    *r = (struct recipient){.kind = RECIPIENT_FOREIGN};
    for (struct fake_address *a = fb->addresses; a != NULL; a = a->next) {
        struct slice name = slice_str(a->name);
        if (slice_ieq(name, address)) {
            *r = a->to;
            if (r->n > max) {
                r->kind = RECIPIENT_MANY;
                r->n = 0;
            }
            if (r->kind != RECIPIENT_LOCAL)
                r->n = 0;
            r->accounts = r->n ? mem_alloc(r->n * sizeof *r->accounts) : NULL;
            if (r->n)
                memcpy(r->accounts, a->to.accounts, r->n * sizeof *r->accounts);
            for (unsigned i = 0; i < r->n; i++)
                r->journaled |= r->accounts[i] == fb->journaled;
            return;
        }
        /* A domain is kept as "@domain". */
        if (name.p[0] == '@' && address.n > name.n && slice_ieq(slice_from(address, address.n - name.n), name))
            r->kind = RECIPIENT_UNKNOWN;
    }
}

void fake_recipient(struct backend *b, struct slice address, struct recipient *r)
{
    recipient_find(container_of(b, struct fake_backend, backend), address, RECIPIENT_ACCOUNTS_MAX, r);
}

static void op_list(struct backend *b, struct backend_list *op)
{
    recipient_find(container_of(b, struct fake_backend, backend), op->address, MESSAGE_ACCOUNTS_MAX, &op->found);
    call_add(b, FAKE_LIST, &op->op);
}

static bool op_journaled(struct backend *b, uint64_t account, struct slice sender)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    return account == fb->journaled ||
           (fb->journaled != 0 && slice_ieq(sender, slice_str(fake_account_get(fb, fb->journaled)->address)));
}

static void op_addresses(struct backend *b, const uint64_t *accounts, size_t n, struct buf *out)
{
    for (size_t i = 0; i < n; i++) {
        buf_append_str(out, fake_account_get(container_of(b, struct fake_backend, backend), accounts[i])->address);
        buf_append_byte(out, 0);
    }
}

static uint64_t op_cluster(struct backend *b)
{
    (void)b;
    return 0xabc;
}

static bool op_setting_yes(struct backend *b, struct slice name)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    return fb->yes && slice_eq(name, slice_str(fb->yes));
}

static bool op_author_hosted(struct backend *, struct slice address, struct slice)
{
    return slice_ieq(slice_from(address, slice_find(address, '@')), SLICE_LITERAL("@example.org"));
}

static bool op_sender_allowed(struct backend *b, uint64_t account, struct slice address)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    fb->asked_senders++;
    if (fb->any_sender || (account != 0 && slice_ieq(address, slice_str(fake_account_get(fb, account)->address))))
        return true;
    for (struct fake_sender *s = fb->senders; s != NULL; s = s->next)
        if (s->account == account && slice_ieq(address, slice_str(s->address)))
            return true;
    return false;
}

static bool op_may_send(struct backend *b, uint64_t account)
{
    (void)account;
    return !container_of(b, struct fake_backend, backend)->stopped;
}

static uint64_t op_sender_lent(struct backend *b, uint64_t account, struct slice address)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    return slice_ieq(address, slice_str(fake_account_get(fb, account)->address)) ? 0 : fb->lent;
}

static int op_admit(struct backend *b, const struct backend_client *client, uint64_t size)
{
    (void)client, (void)size;
    return container_of(b, struct fake_backend, backend)->admit_status;
}

static bool op_traffic(struct backend *b, const char *client_address, enum traffic what)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    (void)client_address;
    return !fb->has_limits || (fb->traffic_left[what] > 0 && fb->traffic_left[what]-- > 0);
}

static void op_refused(struct backend *b, const struct backend_refusal *r)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    buf_printf(&fb->told, "%s <%s>", r->id, r->sender);
    for (unsigned i = 0; i < r->recipient_n; i++)
        buf_printf(&fb->told, " %.*s", (int)r->recipients[i].n, (const char *)r->recipients[i].p);
    buf_printf(&fb->told, ": %.*s\n", (int)r->reply.n, (const char *)r->reply.p);
}

static void op_fetched(struct backend *b, const struct backend_client *client, uint64_t mailbox,
                       const struct uid_set *uids)
{
    struct fake_backend *fb = container_of(b, struct fake_backend, backend);
    ENSURE(client->account && mailbox);
    buf_printf(&fb->told, "fetched %u\n", (unsigned)uid_set_count(uids));
}

struct backend_memory {
    struct fake_backend *fb;
    uint64_t octets;
    void (*revoked)(void *arg);
    void *arg;
};

static struct backend_memory *op_memory_begin(struct backend *b, const struct backend_client *client,
                                              void (*revoked)(void *arg), void *arg)
{
    (void)client;
    struct backend_memory *m = mem_zalloc(sizeof *m);
    m->fb = container_of(b, struct fake_backend, backend);
    m->revoked = revoked;
    m->arg = arg;
    return m->fb->memory = m;
}

void fake_backend_revoke(struct fake_backend *fb)
{
    fb->memory->revoked(fb->memory->arg);
}

static bool op_memory_take(struct backend_memory *m, uint64_t octets)
{
    m->octets += octets;
    return m->fb->memory_max == 0 || m->octets <= m->fb->memory_max;
}

static void op_memory_end(struct backend_memory **m)
{
    if (*m != NULL && (*m)->fb->memory == *m)
        (*m)->fb->memory = NULL;
    mem_free(*m);
    *m = NULL;
}

static int op_access(struct backend *b, struct slice domain, struct mail_access *a_r)
{
    *a_r = container_of(b, struct fake_backend, backend)->access;
    return !slice_ieq(domain, SLICE_LITERAL("x.test")) ? ERR_NOTFOUND : a_r->host[0] ? 0 : ERR_UNAVAILABLE;
}

static int op_sts_policy(struct backend *b, struct slice domain, struct buf *out)
{
    (void)b;
    buf_append_str(out, "version: STSv1\r\n");
    return slice_ieq(domain, SLICE_LITERAL("x.test")) ? 0 : ERR_NOTFOUND;
}

static int op_certificate_proof(struct backend *b, struct slice host, struct slice token, struct buf *out)
{
    (void)b, (void)host;
    if (!slice_eq(token, SLICE_LITERAL("known")))
        return ERR_NOTFOUND;
    buf_append_str(out, "known.thumbprint");
    return 0;
}

static const struct backend_ops ops = {
    .sync = op_sync,
    .body_begin = op_body_begin,
    .body_feed = op_body_feed,
    .body_abandon = op_body_abandon,
    .body_convert = op_body_convert,
    .write = op_write,
    .admit = op_admit,
};

static const struct backend_auth_ops auth_ops = {
    .auth = op_auth,
    .accepts_tokens = op_accepts_tokens,
};

static const struct backend_delivery_ops delivery_ops = {
    .body_front = op_body_front,
    .checks = op_checks,
    .check = op_check,
    .recipient = fake_recipient,
    .list = op_list,
    .sender_allowed = op_sender_allowed,
    .author_hosted = op_author_hosted,
    .journaled = op_journaled,
    .cluster = op_cluster,
    .addresses = op_addresses,
    .may_send = op_may_send,
    .sender_lent = op_sender_lent,
    .traffic = op_traffic,
    .refused = op_refused,
};

static const struct backend_mailbox_ops mailbox_ops = {
    .view_open = fake_view_open,
    .body_get = op_body,
    .body_here = op_body_here,
    .compute = op_compute,
    .memory_begin = op_memory_begin,
    .memory_take = op_memory_take,
    .memory_end = op_memory_end,
    .order_recall = op_order_recall,
    .order_remember = op_order_remember,
    .recall = op_recall,
    .remember = op_remember,
    .watch = op_watch,
    .unwatch = op_unwatch,
    .listen = fake_listen,
    .unlisten = fake_unlisten,
    .setting_yes = op_setting_yes,
    .fetched = op_fetched,
};

static const struct backend_web_ops web_ops = {
    .access = op_access,
    .sts_policy = op_sts_policy,
    .certificate_proof = op_certificate_proof,
};

/* ---- life, and what tests set up ---- */

static unsigned redirects_max(struct backend *b)
{
    (void)b;
    return 4;
}

struct fake_backend *fake_backend_new(void)
{
    static const struct backend_sieve_ops sieve_ops = {.redirects_max = redirects_max}; /* for the greeting */
    struct fake_backend *fb = mem_zalloc(sizeof *fb);
    fb->access = (struct mail_access){.host = "mail.x.test",
                                      .port = {[MAIL_IMAPS] = 993, [MAIL_SUBMISSION] = 587, [MAIL_HTTPS] = 443}};
    fb->delivery_ops = delivery_ops;
    fb->mailbox_ops = mailbox_ops;
    fb->backend = (struct backend){
        .ops = &ops, .auth = &auth_ops, .delivery = &fb->delivery_ops, .mailbox = &fb->mailbox_ops, .web = &web_ops};
    fb->backend.sieve = &sieve_ops;
    fb->now_ms = 1700000000000; /* 2023-11-14T22:13:20Z */
    fb->modseq = 1;
    fb->next_id = 1;
    return fb;
}

void fake_backend_free(struct fake_backend **p)
{
    struct fake_backend *fb = *p;
    *p = NULL;
    while (fb->first != NULL)
        call_remove(fb, fb->first);
    ENSURE(fb->bodies_in == NULL);
    fake_news_free(fb);
    fake_state_free(fb);
    for (size_t i = 0; i < FAKE_ORDERS; i++)
        order_forget(fb, i);
    bytes_unref(&fb->part);
    buf_close(&fb->trace);
    buf_close(&fb->told);
    buf_close(&fb->checked);
    buf_close(&fb->came);
    mem_free(fb);
}

void fake_backend_address(struct fake_backend *fb, const char *address, enum recipient_kind kind,
                          const uint64_t *accounts, unsigned n)
{
    struct fake_address *a = mem_zalloc(sizeof *a);
    a->name = mem_strdup(address);
    a->to.kind = kind;
    a->to.n = n;
    a->to.accounts = mem_alloc((n + 1) * sizeof *a->to.accounts);
    for (unsigned i = 0; i < n; i++)
        a->to.accounts[i] = accounts[i];
    a->next = fb->addresses;
    fb->addresses = a;
}

void fake_backend_forward(struct fake_backend *fb, const char *address, const char *target)
{
    struct fake_address *a = fb->addresses;
    while (a != NULL && strcmp(a->name, address) != 0)
        a = a->next;
    if (a == NULL) {
        fake_backend_address(fb, address, RECIPIENT_LOCAL, NULL, 0);
        a = fb->addresses;
    }
    size_t n = strlen(target) + 1;
    ENSURE(a->to.foreign_bytes + n <= sizeof(a->to.foreign));
    memcpy(a->to.foreign + a->to.foreign_bytes, target, n);
    a->to.foreign_bytes += n;
    a->to.foreign_n++;
}

void fake_backend_sender(struct fake_backend *fb, uint64_t account, const char *address)
{
    struct fake_sender *s = mem_zalloc(sizeof *s);
    s->account = account;
    s->address = mem_strdup(address);
    s->next = fb->senders;
    fb->senders = s;
}

void fake_backend_domain(struct fake_backend *fb, const char *domain)
{
    struct buf name = {0};
    buf_printf(&name, "@%s%c", domain, 0);
    fake_backend_address(fb, (const char *)buf_slice(&name).p, RECIPIENT_UNKNOWN, NULL, 0);
    buf_close(&name);
}
