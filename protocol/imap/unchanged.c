#include "protocol/imap/unchanged.h"

struct durable_wait {
    struct backend_op op;
    void (*finish)(struct imap *im);
};

static bool has_expunges_since(struct imap *im, uint64_t modseq)
{
    struct mailbox_info info;
    AUTO(uid_set) uids = {};
    struct backend_view *v = imap_view(im);
    bool has = v->ops->mailbox_get(v, im->box->id, &info) == 0 && info.highest_modseq > modseq &&
               (v->ops->expunged(v, im->box->id, modseq, &uids) != 0 || uids.n > 0);
    v->ops->close(v);
    return has;
}

static void waited(struct backend_op *op)
{
    imap_op_resume(op, container_of(op, struct durable_wait, op)->finish);
}

void imap_unchanged(struct imap *im, void (*finish)(struct imap *im))
{
    struct backend *b = im->s.backend;
    uint64_t durable = b->mailbox->durable_modseq ? b->mailbox->durable_modseq(b) : UINT64_MAX;
    if (durable == UINT64_MAX || im->state != IMAP_SELECTED || im->box->read_only || !has_expunges_since(im, durable)) {
        finish(im);
        return;
    }
    struct durable_wait *w = arena_alloc(&im->arena, sizeof *w);
    *w = (struct durable_wait){.op = {.done = waited, .owner = im}, .finish = finish};
    session_op_begin(&im->s, &w->op);
    b->mailbox->durable_wait(b, &w->op);
}
