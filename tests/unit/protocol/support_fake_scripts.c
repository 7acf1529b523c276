#include "tests/unit/protocol/support_fake_scripts.h"

static struct fake_scripts *scripts_of(struct backend *b)
{
    return (struct fake_scripts *)(void *)b->sieve;
}

static bool exists(const struct fake_scripts *f, struct slice name)
{
    return name.n > 0 && slice_eq(name, buf_slice(&f->name));
}

static int list(struct backend *b, uint64_t account, void (*each)(void *arg, struct slice name, bool active), void *arg)
{
    struct fake_scripts *f = scripts_of(b);
    ENSURE(!(account & BACKEND_STRANGER));
    if (buf_len(&f->name) > 0)
        each(arg, buf_slice(&f->name), f->active);
    return 0;
}

static int get(struct backend *b, uint64_t account, struct slice name, void (*found)(void *arg, struct slice text),
               void *arg)
{
    ENSURE(!(account & BACKEND_STRANGER));
    if (!exists(scripts_of(b), name))
        return ERR_NOTFOUND;
    if (found)
        found(arg, buf_slice(&scripts_of(b)->text));
    return 0;
}

static int room(struct backend *b, uint64_t account, struct slice name, uint64_t size, const char **reason_r)
{
    ENSURE(!(account & BACKEND_STRANGER));
    *reason_r = "refused";
    if (name.n == 0)
        return ERR_INVALID;
    if (size > 1 << 20)
        return ERR_TOOBIG;
    return buf_len(&scripts_of(b)->name) == 0 || exists(scripts_of(b), name) ? 0 : ERR_MESSAGES;
}

static const char *forward_denied(struct backend *b, struct slice address)
{
    (void)b;
    return slice_istarts(address, SLICE_LITERAL("denied@")) ? "forbidden" : NULL;
}

static bool mailbox_accepts(struct backend *b, uint64_t account, struct slice name)
{
    (void)b;
    (void)account;
    return !slice_eq(name, SLICE_LITERAL("Missing"));
}

static void replace(struct buf *b, struct slice value)
{
    buf_clear(b);
    buf_append_slice(b, value);
}

static int apply(struct fake_scripts *f, const struct script_write *w)
{
    ENSURE(slice_find(w->name, 0) == w->name.n && slice_find(w->new_name, 0) == w->new_name.n);
    if (w->kind == SCRIPT_WRITE_PUT) {
        replace(&f->name, w->name);
        replace(&f->text, w->text);
    } else if (w->kind == SCRIPT_WRITE_ACTIVATE && (w->name.n == 0 || exists(f, w->name))) {
        f->active = w->name.n > 0;
    } else if (!exists(f, w->name)) {
        return ERR_NOTFOUND;
    } else if (w->kind == SCRIPT_WRITE_RENAME) {
        if (exists(f, w->new_name))
            return ERR_EXISTS;
        replace(&f->name, w->new_name);
    } else if (f->active) {
        return ERR_CONFLICT;
    } else {
        buf_clear(&f->name);
    }
    return 0;
}

static bool no_work(void *arg)
{
    (void)arg;
    return false;
}

static void carried(struct backend_op *op)
{
    struct fake_scripts *f = op->owner;
    struct script_write *w = f->carrier.arg;
    w->op.status = op->status ? op->status : f->write_status;
    if (w->op.status == 0)
        w->op.status = apply(f, w);
    w->op.done(&w->op);
}

static void write_queue(struct backend *b, struct script_write *w)
{
    struct fake_scripts *f = scripts_of(b);
    ENSURE(!(w->op.client->account & BACKEND_STRANGER));
    f->carrier = (struct backend_compute){
        .op = {.done = carried, .owner = f, .client = w->op.client}, .work = no_work, .arg = w};
    b->mailbox->compute(b, &f->carrier);
}

void fake_scripts_attach(struct fake_scripts *f, struct backend *b)
{
    f->ops = (struct backend_sieve_ops){
        list, get, room, forward_denied, mailbox_accepts, write_queue, b->sieve->redirects_max};
    b->sieve = &f->ops;
}

void fake_scripts_close(struct fake_scripts *f)
{
    buf_close(&f->name);
    buf_close(&f->text);
    *f = (struct fake_scripts){0};
}
