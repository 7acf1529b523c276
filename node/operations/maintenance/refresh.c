#include "node/operations/maintenance/refresh.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/secrets.h"
#include "node/core/runtime/rounds.h"

enum { REST_S = 5 };

struct refresher {
    struct rounds rounds;
    struct services *services;
};

/* Who had a node's disk or memory could listen in on clients by the secrets that the nodes share. */
static void secrets_renew(struct services *s)
{
    struct store_view *v;
    struct slice value;
    uint64_t since = 0;
    if (store_view_open(s->store, &v))
        return;
    if (store_setting_get(v, SLICE_LITERAL("member.renew"), &value) == 0 && slice_u64(value, INT64_MAX, &since) == 0)
        secrets_forget(s->secrets, clock_steady_ms() - (replication_time_ms(s->replication) - (int64_t)since));
    store_view_close(&v);
}

static void look(void *arg)
{
    struct refresher *f = arg;
    struct err_detail e = {{0}};
    int rc = replication_refresh(f->services->replication, &e);
    secrets_renew(f->services);
    if (rc)
        log_event(LOG_WARN, "the cluster has not taken this node's new address or certificate yet", LOG_E("error", rc),
                  LOG_S("why", e.text));
}

struct refresher *refresher_start(struct services *s)
{
    struct refresher *f = mem_zalloc(sizeof *f);
    f->services = s;
    f->rounds = (struct rounds){.name = "refresh", .rest_s = REST_S, .work = look, .arg = f};
    rounds_start(&f->rounds);
    return f;
}

void refresher_stop(struct refresher **f)
{
    if (*f)
        rounds_stop(&(*f)->rounds);
    mem_free(*f);
    *f = NULL;
}
