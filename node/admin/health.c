#include "node/admin/health.h"

#include "node/cluster/health_report.h"

struct health_call {
    struct health_report_request request;
    struct admin_call *call;
};

static void report_got(struct health_report_request *request, json_t *data)
{
    struct health_call *h = container_of(request, struct health_call, request);
    admin_ok(h->call, json_deep_copy(data));
    mem_free(h);
}

static void cluster_health(struct admin_call *c)
{
    struct health_call *h = mem_zalloc(sizeof *h);
    *h = (struct health_call){.request.done = report_got, .call = c};
    health_report_get(c->host->health_report, &h->request);
}

const struct admin_handler_entry admin_health_handlers[] = {{"cluster health", cluster_health}, {0}};
