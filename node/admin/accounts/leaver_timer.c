#include "node/admin/accounts/leaver_timer.h"

#include "node/admin/common/leaver_record.h"
#include "node/admin/transport.h"
#include "store/user_addresses.h"

enum { TICK_MS = 1000, ACCOUNTS_PER_TICK = 1000 }; /* a million accounts in 17 minutes */

struct leaver_timer {
    uv_timer_t timer;
    const struct admin_host *host;
    struct admin_client client;
    uint64_t after; /* the last account that was looked at */
};

struct search {
    struct store_view *view;
    int64_t now_ms;
    uint64_t last;
    unsigned seen;
    json_t *due; /* an address */
};

static void run_succeeded(struct admin_client *client, json_t *data)
{
    (void)client, (void)data;
}

/* admin_fail has logged it, and the next round tries again. */
static void run_failed(struct admin_client *client, int code, const char *text, const char *hint)
{
    (void)client, (void)code, (void)text, (void)hint;
}

static bool account_see(void *arg, uint64_t account, struct slice stored)
{
    struct search *s = arg;
    struct store_account a;
    json_t *record = stored.n ? leaver_record_get(s->view, account) : NULL;
    if (record && store_account_get(s->view, account, &a) == 0 &&
        leaver_duty(s->view, &a, record, s->now_ms) != LEAVER_NOTHING)
        s->due = admin_text(a.address);
    s->seen += record ? 10 : 1; /* parsing takes longer than a lookup */
    s->last = account;
    json_decref(record);
    return !s->due && s->seen < ACCOUNTS_PER_TICK;
}

/* NULL: none in this part of the accounts. */
static json_t *due_find(struct leaver_timer *t)
{
    struct search s = {.now_ms = replication_trusted_ms(t->host->services->replication)};
    if (store_view_open(t->host->services->store, &s.view))
        return NULL;
    store_user_attribute_each(s.view, SLICE_LITERAL(LEAVER_ATTRIBUTE), t->after, account_see, &s);
    store_view_close(&s.view);
    t->after = s.due || s.seen >= ACCOUNTS_PER_TICK ? s.last : 0;
    return s.due;
}

static void tick(uv_timer_t *timer)
{
    struct leaver_timer *t = container_of(timer, struct leaver_timer, timer);
    const struct services *s = t->host->services;
    struct replication_now now = {0};
    struct principal actor;
    if (s->replication && !s->maintenance_off && !t->client.call)
        replication_now(s->replication, &now);
    json_t *address = now.is_leader && now.clock_known ? due_find(t) : NULL;
    if (!address)
        return;
    struct admin_request request = {.verb = admin_verb_find("user leave"),
                                    .args = json_pack("{s:o, s:s}", "address", address, "step", "timer")};
    principal_init_local(&actor, "the leaver schedule");
    admin_run(t->host, &t->client, &actor, &request);
}

struct leaver_timer *leaver_timer_start(const struct admin_host *host)
{
    static const struct admin_transport transport = {
        .ok = run_succeeded, .error = run_failed, .progress = run_succeeded};
    struct leaver_timer *t = mem_alloc(sizeof *t);
    *t = (struct leaver_timer){.host = host, .client.transport = &transport};
    uv_timer_init(&host->loop->uv, &t->timer);
    uv_timer_start(&t->timer, tick, TICK_MS, TICK_MS);
    return t;
}

static void timer_closed(uv_handle_t *handle)
{
    mem_free(container_of((uv_timer_t *)handle, struct leaver_timer, timer));
}

void leaver_timer_stop(struct leaver_timer **t)
{
    if (!*t)
        return;
    admin_client_close(&(*t)->client);
    uv_close((uv_handle_t *)&(*t)->timer, timer_closed);
    *t = NULL;
}
