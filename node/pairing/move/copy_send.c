/* The source's side of the copy (copy.h). Main loop. */
#include "node/pairing/move/audit_copy.h"
#include "base/log.h"
#include "node/pairing/move/copy.h"
#include "node/pairing/move/secrets.h"

enum { RECEIPT_SLOTS = 1 << 17, PAGE_ATTEMPTS = 4 };

static void mirror_drop(struct move_copy *c)
{
    if (c->mirror)
        mirror_source_free(&c->mirror);
    c->is_in_round = false;
    c->rounds = 0;
    c->audit_next = 0;
    c->step = 0;
}

static void request_make(void *arg)
{
    struct move_copy *c = arg;
    AUTO_VIEW v = nullptr;
    c->step = store_view_open(c->sender.job->services->store, &v);
    if (c->step)
        return;
    c->step = mirror_source_next(c->mirror, v, &c->request);
}

struct exchange {
    struct buf request, reply;
    struct mirror_body bodies[MIRROR_PAGE_ITEMS]; /* that the page names */
    int count;
};

static uint8_t *receipt_slot(const struct move_copy *c, const uint8_t *hash)
{
    return c->receipts[get_le32(hash) % RECEIPT_SLOTS];
}

static void exchange_begin(const struct move_copy *c, struct exchange *x)
{
    buf_put_bytes(&x->request, c->sender.domain);
    buf_put_u64(&x->request, c->move);
    buf_put_bytes(&x->request, buf_slice(&c->request));
    if (c->step == MIRROR_PAGE)
        x->count = mirror_page_bodies(NULL, c->sender.domain, buf_slice(&c->request), x->bodies);
    for (int i = 0; i < x->count; i++) {
        const uint8_t *receipt = receipt_slot(c, x->bodies[i].hash.b);
        if (memcmp(receipt, x->bodies[i].hash.b, BODY_HASH_SIZE) == 0)
            buf_append(&x->request, receipt, PAIR_RECEIPT_SIZE);
    }
}

/* Sends only bodies that the page names, whatever the target asks for. */
static int bodies_send(struct move_copy *c, struct exchange *x, struct slice hashes, struct err_detail *e)
{
    struct mirror_body wanted[MIRROR_PAGE_ITEMS];
    size_t count = 0;
    for (int i = 0; i < x->count; i++)
        if (memmem(hashes.p, hashes.n, x->bodies[i].hash.b, BODY_HASH_SIZE))
            wanted[count++] = x->bodies[i];
    size_t at = buf_len(&x->request);
    const int rc = pair_bodies_send(&c->sender, wanted, count, &x->request, e);
    for (const struct slice all = buf_slice(&x->request); all.p && all.n - at >= PAIR_RECEIPT_SIZE;
         at += PAIR_RECEIPT_SIZE)
        memcpy(receipt_slot(c, all.p + at), all.p + at, PAIR_RECEIPT_SIZE);
    return rc;
}

static int answer_take(struct move_copy *c, struct slice answer, struct err_detail *e)
{
    const int rc = mirror_source_answer(c->mirror, answer);
    c->step = 0;
    if (rc)
        mirror_drop(c);
    return rc ? err_set(e, rc, "cannot use the target's answer: %s", err_text(rc)) : 0;
}

static int exchange_run(struct move_copy *c, struct exchange *x, struct err_detail *e)
{
    for (unsigned attempt = 0; attempt < PAGE_ATTEMPTS; attempt++) {
        buf_clear(&x->reply);
        int rc = pair_sender_call(&c->sender, c->step == MIRROR_PAGE ? MOVE_METHOD_PAGE : MOVE_METHOD_OFFER,
                                  buf_slice(&x->request), &x->reply, e);
        struct reader reply = {.in = buf_slice(&x->reply)};
        const struct slice answer = read_bytes(&reply, MIRROR_REQUEST_MAX);
        if (rc || reply.failed || reply.in.n > (size_t)MIRROR_PAGE_ITEMS * BODY_HASH_SIZE)
            return rc ? rc : ERR_PROTOCOL;
        if (reply.in.n == 0)
            return answer_take(c, answer, e);
        rc = bodies_send(c, x, reply.in, e);
        if (rc)
            return rc;
    }
    return err_set(e, ERR_BUSY, "the target keeps asking for the same message bodies");
}

/* Can the same request succeed later? */
static bool is_repeatable(int rc)
{
    return rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_BUSY || rc == ERR_NOSPACE || rc == ERR_CORRUPT;
}

static int request_send(struct move_copy *c, struct err_detail *e)
{
    struct exchange x = {0};
    exchange_begin(c, &x);
    const int rc = exchange_run(c, &x, e);
    buf_wipe(&x.request);
    buf_close(&x.reply);
    if (rc && !is_repeatable(rc))
        mirror_drop(c);
    return rc;
}

int move_copy_step(struct move_copy *c, struct err_detail *e)
{
    /* Between rounds, so that the target has the domain's names. */
    const int rc = c->rounds > 0 && !c->is_in_round ? move_audit_send(&c->sender, &c->audit_next, e) : 0;
    if (rc && !is_repeatable(rc))
        mirror_drop(c);
    if (rc)
        return rc;
    if (!c->receipts)
        c->receipts = mem_zalloc(RECEIPT_SLOTS * sizeof *c->receipts);
    const struct services *services = c->sender.job->services;
    if (!c->mirror)
        c->mirror = mirror_source_new(&(struct mirror_options){
            .domain = c->sender.domain, .open = move_secrets_open(services->replication), .store = services->store});
    if (c->step == 0 && pair_job_work(c->sender.job, 1, request_make, c))
        return ERR_CANCELED;
    const int step = c->step;
    if (step < 0) {
        mirror_drop(c);
        return err_set(e, step, "cannot read the domain: %s", err_text(step));
    }
    c->progress = mirror_source_progress(c->mirror);
    c->is_in_round = step != MIRROR_ROUND_END;
    if (c->is_in_round)
        return request_send(c, e);
    log_event(LOG_DEBUG, "domain move round", LOG_B("domain", c->sender.domain),
              LOG_U("accounts", c->progress.accounts), LOG_U("compared", c->progress.compared),
              LOG_U("differences", c->progress.differences),
              LOG_S("section", c->progress.section ? c->progress.section : ""),
              LOG_U("sent_bytes", c->sender.sent_bytes), LOG_I("frozen", c->sender.deadline_ms != 0));
    c->rounds++;
    c->step = 0;
    return 0;
}

void move_copy_close(struct move_copy *c)
{
    mirror_drop(c);
    buf_wipe(&c->request);
    mem_free(c->receipts);
}
