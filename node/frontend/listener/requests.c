#include "node/frontend/listener/requests.h"

#include "node/frontend/listener/internal.h"
#include "node/core/runtime/request_counts.h"
#include "protocol/request_outcome.h"

static void request_ended(const struct session *s, enum request_outcome outcome)
{
    if (s->client.account == PROBE_ACCOUNT || !session_is_hosted(s) || conn_is_probe(conn_of(s)))
        return;
    if (outcome == REQUEST_SERVED)
        request_count_served(s->ops->protocol);
    else
        request_count_failed(s->ops->protocol, s->user[0] ? s->client.account : 0);
}

void listener_requests_observe(void)
{
    request_observer_set(request_ended);
}
