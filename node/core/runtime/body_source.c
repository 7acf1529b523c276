/* body_source.h. A body can turn cold, or hot again, between the look at the state and the request, so a failed request
 * is repeated at the other source if the state has changed meanwhile. */
#include "node/core/runtime/body_source.h"

#include "base/mem.h"
#include "node/core/runtime/waiter.h"

struct source_request {
    struct body_get get;
    struct body_get *caller;
    struct services *services;
    uint64_t account, count;
    bool cold, repeated;
};

bool body_is_cold(struct services *s, const struct body_hash *hash)
{
    AUTO_VIEW v = nullptr;
    struct store_content c;
    return store_view_open(s->store, &v) == 0 && store_content_get(v, hash, &c) == 0 && c.pack;
}

static void request_done(struct task *t);

static void request_send(struct source_request *r)
{
    const struct body_get *g = r->caller;
    struct cold_source *cold = r->services->cold;
    r->get = (struct body_get){
        .task.run = request_done, .home = g->home, .hash = g->hash, .from = g->from, .deadline_ms = g->deadline_ms};
    r->cold = cold && body_is_cold(r->services, &g->hash);
    if (r->cold)
        cold->get(cold, &r->get, r->account, r->count);
    else
        replication_body_get(r->services->replication, &r->get);
}

static void request_done(struct task *t)
{
    struct source_request *r = container_of(t, struct source_request, get.task);
    struct body_get *g = r->caller;
    if (r->get.status && r->get.status != ERR_CANCELED && !r->repeated &&
        r->cold != body_is_cold(r->services, &g->hash)) {
        r->repeated = true;
        request_send(r);
        return;
    }
    g->status = r->get.status;
    g->body = r->get.body;
    g->at = r->get.at;
    g->part = r->get.part;
    mem_free(r);
    g->task.run(&g->task);
}

void body_source_prefetch(struct services *s, const struct body_get *g, uint64_t account, uint64_t count,
                          const struct read_hint *hint)
{
    if (s->cold && s->cold->prefetch && hint)
        s->cold->prefetch(s->cold, g, account, count, hint);
}

void body_source_get(struct services *s, struct body_get *g, uint64_t account, uint64_t count)
{
    struct source_request *r = mem_zalloc(sizeof *r);
    *r = (struct source_request){.caller = g, .services = s, .account = account, .count = count};
    request_send(r);
}

int body_source_wait(struct services *s, struct body_get *g, uint64_t count, struct blob_range *range_r)
{
    struct waiter w;
    waiter_init(&w);
    w.away = 1;
    g->task.run = waiter_back;
    g->home = &w.home;
    body_source_get(s, g, 0, count);
    waiter_wait(&w);
    waiter_close(&w);
    g->home = NULL;
    *range_r = (struct blob_range){.octets = g->status ? NULL : g->body, .at = g->at};
    return g->status;
}
