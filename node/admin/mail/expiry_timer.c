#include "node/admin/mail/expiry_timer.h"

#include "base/clock.h"
#include "node/admin/transport.h"
#include "store/attributes.h"

enum { TICK_MS = 2000, INTERVAL_MS = 3600 * 1000, RETRY_MS = 60 * 1000 };

struct expiry_timer {
    uv_timer_t timer;
    const struct admin_host *host;
    struct admin_client client;
    int64_t due_ms; /* steady clock */
};

static void run_succeeded(struct admin_client *client, json_t *data)
{
    (void)data;
    container_of(client, struct expiry_timer, client)->due_ms = clock_steady_ms() + INTERVAL_MS;
}

/* admin_fail has logged it. */
static void run_failed(struct admin_client *client, int code, const char *text, const char *hint)
{
    (void)code, (void)text, (void)hint;
    container_of(client, struct expiry_timer, client)->due_ms = clock_steady_ms() + RETRY_MS;
}

static void run_progressed(struct admin_client *client, json_t *progress)
{
    (void)client, (void)progress;
}

static const struct admin_transport transport = {.ok = run_succeeded, .error = run_failed, .progress = run_progressed};

static bool rules_may_exist(struct store *store)
{
    struct store_view *v;
    if (store_view_open(store, &v))
        return false;
    bool may = store_attributes_in_use(v, OWNER_CLUSTER) || store_attributes_in_use(v, OWNER_DOMAIN) ||
               store_attributes_in_use(v, OWNER_ACCOUNT);
    store_view_close(&v);
    return may;
}

static void tick(uv_timer_t *timer)
{
    struct expiry_timer *t = container_of(timer, struct expiry_timer, timer);
    struct services *s = t->host->services;
    struct replication_now now;
    if (!s->replication || s->maintenance_off || t->client.call)
        return;
    replication_now(s->replication, &now);
    if (!now.is_leader)
        t->due_ms = 0;
    if (!now.is_leader || !now.clock_known || clock_steady_ms() < t->due_ms)
        return;
    t->due_ms = clock_steady_ms() + INTERVAL_MS;
    if (!rules_may_exist(s->store))
        return;
    /* The step keeps it out of the audit log, which is for what operators do. */
    struct admin_request request = {.verb = admin_verb_find("expire run"), .args = json_pack("{s:s}", "step", "timer")};
    struct principal actor;
    principal_init_local(&actor, "an expiry rule");
    admin_run(t->host, &t->client, &actor, &request);
}

struct expiry_timer *expiry_timer_start(const struct admin_host *host)
{
    struct expiry_timer *t = mem_zalloc(sizeof *t);
    t->host = host;
    t->client.transport = &transport;
    uv_timer_init(&host->loop->uv, &t->timer);
    uv_timer_start(&t->timer, tick, TICK_MS, TICK_MS);
    return t;
}

static void timer_closed(uv_handle_t *handle)
{
    mem_free(container_of((uv_timer_t *)handle, struct expiry_timer, timer));
}

void expiry_timer_stop(struct expiry_timer **t)
{
    if (!*t)
        return;
    admin_client_close(&(*t)->client);
    uv_close((uv_handle_t *)&(*t)->timer, timer_closed);
    *t = NULL;
}
