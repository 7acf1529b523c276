/* The optional mailbox operations of the fake backend (support_fake_optional.h). */
#include "tests/unit/protocol/support_fake_optional.h"

#include "base/task.h"
#include "protocol/imap/parse_job.h"
#include "protocol/text_lookup.h"
#include "tests/unit/protocol/support_fake_state.h"

static struct fake_backend *fake_of(struct backend *b)
{
    return container_of(b, struct fake_backend, backend);
}

/* ---- deferred operations ---- */

struct deferred {
    struct backend_compute carrier;
    struct fake_backend *fb;
    struct backend_op *op;
    void (*work)(struct fake_backend *fb, struct backend_op *op);
};

static bool deferred_work(void *arg)
{
    struct deferred *d = arg;
    if (d->work)
        d->work(d->fb, d->op);
    return false;
}

static void deferred_done(struct backend_op *carrier)
{
    struct deferred *d = carrier->owner;
    struct backend_op *op = d->op;
    op->status = carrier->status;
    mem_free(d);
    op->done(op);
}

void fake_defer(struct backend *b, struct backend_op *op, void (*work)(struct fake_backend *fb, struct backend_op *op))
{
    struct deferred *d = mem_alloc(sizeof *d);
    *d = (struct deferred){.fb = fake_of(b), .op = op, .work = work};
    d->carrier = (struct backend_compute){
        .op = {.done = deferred_done, .owner = d, .client = op->client}, .work = deferred_work, .arg = d};
    b->mailbox->compute(b, &d->carrier);
}

/* ---- the parser process ---- */

static struct slice content_read(void *arg, uint64_t at, uint64_t end)
{
    const struct fake_content *c = arg;
    return c ? slice_first(slice_from(bytes_slice(c->body), (size_t)at), (size_t)(end - at)) : (struct slice){0};
}

static void parse_work(struct fake_backend *fb, struct backend_op *op)
{
    struct backend_parse *p = container_of(op, struct backend_parse, op);
    buf_clear(&p->result);
    imap_parse_job(buf_slice(&p->arguments), p->size, content_read, fake_content_find(fb, &p->hash), &p->result);
}

static void parse(struct backend *b, struct backend_parse *p)
{
    fake_defer(b, &p->op, parse_work);
}

/* ---- the index ---- */

struct lookup {
    struct text_lookup base;
    struct fake_backend *fb;
    bool defers;
    uint64_t verified, mailbox;
    size_t at;
};

static void lookup_close(struct text_lookup *l)
{
    mem_free(l);
}

static bool lookup_step(struct text_lookup *l)
{
    return container_of(l, struct lookup, base)->at++ == 0;
}

static size_t lookup_bytes(const struct text_lookup *l)
{
    (void)l;
    return 1000;
}

static void lookup_defer(struct text_lookup *l)
{
    container_of(l, struct lookup, base)->defers = true;
}

static void lookup_verify(struct text_lookup *l, uint64_t content)
{
    container_of(l, struct lookup, base)->verified = content;
}

static bool lookup_is_deferred(const struct text_lookup *l, uint64_t content)
{
    const struct lookup *own = (const void *)l;
    return own->defers && content % 2 && own->verified != content;
}

static enum fts_verdict lookup_verdict(const struct text_lookup *l, unsigned term, uint64_t content, bool attached)
{
    static const enum fts_verdict verdicts[] = {FTS_NO, FTS_YES, FTS_UNKNOWN};
    return lookup_is_deferred(l, content) ? FTS_UNKNOWN : verdicts[(content + term + attached) % 3];
}

static void lookup_enter(struct text_lookup *l, uint64_t mailbox, uint32_t uidvalidity)
{
    struct lookup *own = container_of(l, struct lookup, base);
    (void)uidvalidity;
    own->mailbox = mailbox;
    own->at = 0;
}

static bool lookup_next(struct text_lookup *l, uint32_t *uid_r, uint64_t *content_r)
{
    struct lookup *own = container_of(l, struct lookup, base);
    const struct fake_mailbox *m = fake_mailbox_get(own->fb, own->mailbox);
    if (m == NULL || own->at >= m->n)
        return false;
    *uid_r = m->messages[own->at].uid;
    *content_r = m->messages[own->at++].email_id;
    return true;
}

static struct text_lookup *lookup_new(struct backend *b, uint64_t account, const struct fts_term *terms, unsigned n)
{
    static const struct text_lookup_ops ops = {lookup_close,   lookup_step,   lookup_bytes,
                                               lookup_defer,   lookup_verify, lookup_is_deferred,
                                               lookup_verdict, lookup_enter,  lookup_next};
    struct lookup *l = mem_alloc(sizeof *l);
    (void)account, (void)terms, (void)n;
    *l = (struct lookup){.base.ops = &ops, .fb = fake_of(b)};
    return &l->base;
}

/* A message is its own attachment. */
static struct bytes *attached(struct backend *b, const struct body_hash *hash, struct slice *text_r)
{
    const struct fake_content *c = fake_content_find(fake_of(b), hash);
    if (c == NULL || c->email_id % 2)
        return NULL;
    *text_r = bytes_slice(c->body);
    return bytes_ref(c->body);
}

/* ---- zones and settings ---- */

static uint64_t durable_modseq(struct backend *b)
{
    (void)b;
    return 1;
}

static void durable_wait(struct backend *b, struct backend_op *op)
{
    fake_defer(b, op, NULL);
}

static bool has_inbox_prefix(struct backend *b, uint64_t account)
{
    (void)account;
    return b->mailbox->setting_yes(b, SLICE_LITERAL("imap.inbox_prefix"));
}

void fake_mailbox_attach(struct fake_backend *fb)
{
    struct backend_mailbox_ops *ops = &fb->mailbox_ops;
    ops->parse = parse;
    ops->text_lookup = lookup_new;
    ops->attached = attached;
    ops->durable_modseq = durable_modseq;
    ops->durable_wait = durable_wait;
    ops->has_inbox_prefix = has_inbox_prefix;
    fb->backend.attached = true;
}
