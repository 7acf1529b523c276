/* The oracle of the target `inbound`: what clients were told, against what is in the mailboxes of two watched users.
 *
 *   - An acknowledged message is stored, or waits in the queue for a full mailbox, unless it is a retry of one that is.
 *   - No mailbox has a message twice, and a retry after a lost reply adds no copy.
 *   - A refused message is not stored, and every stored body can be read.
 *
 * A copy is recognized by the queue ID in its first Received field. */
#include "store/bodies.h"
#include "store/waiting.h"
#include "tests/fuzz/inbound.h"

#include <stdio.h>

enum { DELIVERIES_MAX = 4096, WATCHED = 2, ID_MAX = 64 };
/* ann has no script. bob's makes several copies, and keeps at least one. */
static const char *const watched[WATCHED] = {"ann@a.test", "bob@a.test"};

struct delivery {
    char id[ID_MAX];
    uint8_t receipt[WRITE_RECEIPT]; /* equal for a retry */
    const struct write *write;      /* while it is under way */
    void (*done)(struct backend_op *op);
    bool has_message_id;
    bool is_answered; /* the client got a definite reply */
    bool is_acknowledged;
    unsigned promised; /* bits of watched users */
    unsigned copies[WATCHED];
    uint64_t last_mailbox;
};

static struct services *services;
static struct backend_ops ops;
static void (*real_write)(struct backend *b, struct write *w);
static struct delivery deliveries[DELIVERIES_MAX];
static size_t delivery_n;

static struct delivery *delivery_find(struct slice id)
{
    for (size_t i = 0; i < delivery_n; i++)
        if (inbound_is(id, deliveries[i].id))
            return &deliveries[i];
    return NULL;
}

static void write_done(struct backend_op *op)
{
    const struct write *w = container_of(op, struct write, op);
    struct delivery *d = delivery_find(w->session);
    ENSURE(d && d->write == w); /* it ends once */
    d->write = NULL;
    const struct session *s = op->client->gone ? NULL : container_of(op->client, struct session, client);
    memcpy(d->receipt, w->receipt, WRITE_RECEIPT);
    d->done(op);
    d->is_answered = s && !fuzz_has(buf_slice(&s->out), "delivery status unknown");
}

static void write_begin(struct backend *b, struct write *w)
{
    ENSURE(delivery_n < DELIVERIES_MAX && w->session.n < ID_MAX && !delivery_find(w->session));
    struct delivery *d = &deliveries[delivery_n++];
    *d = (struct delivery){.write = w, .done = w->op.done, .has_message_id = w->identified};
    memcpy(d->id, w->session.p, w->session.n);
    w->op.done = write_done;
    real_write(b, w);
}

void ledger_attach(struct backend *b, struct services *s)
{
    services = s;
    ops = *b->ops;
    real_write = ops.write;
    ops.write = write_begin;
    b->ops = &ops;
}

unsigned ledger_users_of(struct slice address)
{
    address = fuzz_take(&address, ">");
    for (unsigned i = 0; i < WATCHED; i++)
        if (slice_ieq(address, slice_str(watched[i])))
            return 1U << i;
    return slice_ieq(address, SLICE_LITERAL("all@a.test")) ? (1U << WATCHED) - 1 : 0;
}

void ledger_acknowledge(struct slice id, unsigned users)
{
    struct delivery *d = delivery_find(id);
    ENSURE(d && d->is_answered);
    d->is_acknowledged = true;
    d->promised |= users;
}

/* ---- the mailboxes ---- */

struct scan {
    struct store_view *view;
    unsigned user;
    uint64_t account, mailbox;
    struct delivery *queued; /* of the current queue item, or NULL */
};

static bool message_count(void *arg, const struct store_message *m)
{
    const struct scan *scan = arg;
    struct blob_range body;
    ENSURE(blob_range_read(services->blobs, &m->hash, 0, m->size, &body) == 0 && body.size == m->size);
    struct slice text = bytes_slice(body.octets), header = fuzz_take(&text, "\r\n\r\n");
    fuzz_take(&header, "\r\n\tby mail.a.test (Merlion) with ");
    fuzz_take(&header, " id ");
    header = fuzz_take(&header, "\r\n");
    struct delivery *d = delivery_find(fuzz_take(&header, ";"));
    if (d) { /* not a notice or an automatic reply */
        ENSURE(d->last_mailbox != scan->mailbox);
        d->last_mailbox = scan->mailbox;
        d->copies[scan->user]++;
    }
    bytes_unref(&body.octets);
    return true;
}

static bool mailbox_count(void *arg, const struct store_mailbox *m)
{
    struct scan *scan = arg;
    scan->mailbox = m->id;
    if (inbound_is_verbose && m->exists > 0)
        (void)printf("%s: %u in %.*s\n", watched[scan->user], m->exists, (int)m->name.n, m->name.p);
    store_message_each(scan->view, m->id, 1, UINT32_MAX, message_count, scan);
    return true;
}

static bool item_find(void *arg, const struct store_queue_item *item)
{
    struct scan *scan = arg;
    ENSURE(blob_has(services->blobs, &item->hash));
    scan->queued = delivery_find(item->session);
    return scan->queued != NULL;
}

static void leg_count(void *arg, const struct store_queue_leg *leg)
{
    struct scan *scan = arg;
    scan->queued->copies[scan->user] += waiting_account(leg->destination) == scan->account;
}

static void delivery_check(const struct delivery *d, unsigned user)
{
    unsigned stored = 0, answered = 0;
    for (const struct delivery *other = deliveries; other < deliveries + delivery_n; other++)
        if (other == d || (d->has_message_id && memcmp(other->receipt, d->receipt, WRITE_RECEIPT) == 0)) {
            stored += other->copies[user] > 0;
            answered += other->is_answered;
        }
    ENSURE(!d->write);
    ENSURE(stored > 0 || !(d->promised >> user & 1));
    ENSURE(stored <= answered + 1);
    ENSURE(d->copies[user] == 0 || d->is_acknowledged || !d->is_answered);
    ENSURE(d->copies[0] <= 1);
}

void ledger_check(void)
{
    struct scan scan = {0};
    ENSURE(store_view_open(services->store, &scan.view) == 0);
    for (; scan.user < WATCHED; scan.user++) {
        struct store_account account;
        ENSURE(store_account_find(scan.view, slice_str(watched[scan.user]), &account) == 0);
        scan.account = account.id;
        store_mailbox_each(scan.view, account.id, mailbox_count, &scan);
        store_queue_walk(scan.view, item_find, leg_count, &scan);
        for (size_t i = 0; i < delivery_n; i++)
            delivery_check(&deliveries[i], scan.user);
    }
    store_view_close(&scan.view);
    delivery_n = 0;
}
