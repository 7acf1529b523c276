#include "node/transport/delivery/body_swap.h"

#include "node/transport/delivery/body_in.h"

struct swap {
    struct body_reading reading;
    struct backend_check *op;
    struct new_body *body;
    uint64_t at;
};

static void swapped(struct body_reading *r)
{
    struct swap *s = container_of(r, struct swap, reading);
    struct backend_check *op = s->op;

    op->op.status = r->status;
    mem_free(s);
    op->op.done(&op->op);
}

static void feed(void *arg)
{
    struct swap *s = arg;

    while (s->at < s->body->size) {
        struct slice piece = new_body_read(s->body, s->at);
        s->at += piece.n;
        if (!backend_body_feed(s->op->in, piece))
            return;
    }
    new_body_free(&s->body);
    body_in_read(s->op->in, &s->reading);
}

void body_swap(struct backend *b, struct backend_check *op, struct new_body *body)
{
    struct swap *s = mem_alloc(sizeof *s);
    const struct body_in_config config = {
        .client = op->op.client, .delivery = true, .checked_header = SLICE_LITERAL("\r\n"), .room = feed, .arg = s};

    *s = (struct swap){.reading.done = swapped, .op = op, .body = body};
    op->eight = body->eight;
    backend_body_abandon(&op->in);
    op->in = backend_body_begin(b, &config);
    feed(s);
}
