/* The lifetime of an exchange (internal.h), and the memory that it is charged for. Any thread. */
#include "node/frontend/http/internal.h"

static void claim_leave(struct exchange_claim *c)
{
    if (c->exchange)
        budget_leave(c->exchange->server->memory, &c->claim);
}

void exchange_output_close(struct exchange_output *o)
{
    mem_free(o->content_type);
    buf_wipe(&o->fields);
    buf_wipe(&o->data);
}

void exchange_ref(struct exchange *x)
{
    atomic_fetch_add(&x->references, 1);
}

void exchange_unref(struct exchange *x)
{
    if (atomic_fetch_sub(&x->references, 1) > 1)
        return;
    claim_leave(&x->body_claim); /* first: until then, another thread may be in claim_revoked */
    claim_leave(&x->reservation);
    buf_wipe(&x->head);
    buf_wipe(&x->body);
    buf_wipe(&x->response_fields);
    exchange_output_close(&x->output);
    pthread_mutex_destroy(&x->lock);
    mem_free(x);
}

bool exchange_notify(struct exchange *x)
{
    if (x->home && !x->is_posted) {
        x->is_posted = true;
        exchange_ref(x);
        task_post(x->home, &x->deliver);
    }
    return x->home != NULL;
}

static void claim_revoked(struct budget_claim *claim)
{
    struct exchange *x = container_of(claim, struct exchange_claim, claim)->exchange;
    pthread_mutex_lock(&x->lock);
    x->output.is_revoked = true;
    exchange_notify(x);
    pthread_mutex_unlock(&x->lock);
}

void exchange_claim_restart(struct exchange *x, struct exchange_claim *c)
{
    claim_leave(c);
    c->exchange = x;
    pthread_mutex_lock(&x->lock);
    c->holder = x->account ? x->account : x->client;
    pthread_mutex_unlock(&x->lock);
    budget_join(x->server->memory, &c->claim, c->holder, claim_revoked);
}

/* The budget cannot revoke a body that a handler has, so without a fixed share one account could hold all of it. */
static bool exceeds_share(const struct exchange_claim *c, uint64_t bytes)
{
    return bytes > HTTP_MEMORY_PER_ACCOUNT_MAX ||
           budget_held(c->exchange->server->memory, c->holder) > HTTP_MEMORY_PER_ACCOUNT_MAX - bytes;
}

int exchange_claim_check(const struct exchange_claim *c, uint64_t bytes)
{
    if (exceeds_share(c, bytes))
        return ERR_BUSY;
    return budget_has(c->exchange->server->memory, c->holder, bytes) ? 0 : ERR_UNAVAILABLE;
}

int exchange_claim_take(struct exchange_claim *c, uint64_t bytes)
{
    if (exceeds_share(c, bytes))
        return ERR_BUSY;
    return budget_take(c->exchange->server->memory, &c->claim, bytes) ? 0 : ERR_UNAVAILABLE;
}
