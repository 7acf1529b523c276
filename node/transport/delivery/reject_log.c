#include "node/transport/delivery/reject_log.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/runtime/client.h"
#include "protocol/session.h"

#include <pthread.h>

/* One for the process, like the log. */
static struct reject_limit limit;
static pthread_mutex_t limit_lock = PTHREAD_MUTEX_INITIALIZER;

enum reject_verdict reject_limit_count(struct reject_limit *l, uint64_t network, int64_t now_ms)
{
    unsigned logged = 0;

    if (now_ms >= l->window_end_ms) {
        l->window_end_ms = now_ms + REJECT_LOG_WINDOW_MS;
        l->line_n = 0;
    }
    if (l->line_n == REJECT_LOG_TOTAL_MAX)
        return REJECT_SUPPRESSED;
    for (unsigned i = 0; i < l->line_n; i++)
        logged += l->networks[i] == network;
    if (logged > REJECT_LOG_NETWORK_MAX)
        return REJECT_SUPPRESSED;
    l->networks[l->line_n++] = network;
    if (l->line_n == REJECT_LOG_TOTAL_MAX)
        return REJECT_TOTAL_LIMIT;
    return logged == REJECT_LOG_NETWORK_MAX ? REJECT_NETWORK_LIMIT : REJECT_LOGGED;
}

void reject_log(const struct backend_refusal *r, struct slice message_id)
{
    const struct session *s = r->client->session;
    uint64_t network = client_network(slice_str(s->peer.address));

    pthread_mutex_lock(&limit_lock);
    enum reject_verdict verdict = reject_limit_count(&limit, network, clock_steady_ms());
    pthread_mutex_unlock(&limit_lock);

    if (verdict == REJECT_LOGGED)
        log_event(LOG_INFO, "mail rejected", LOG_S("session", s->peer.id), LOG_S("protocol", s->ops->protocol),
                  LOG_S("client", s->peer.address), LOG_S("helo", r->helo), LOG_S("user", s->user),
                  LOG_S("from", r->sender), LOG_B("to", r->recipient_n ? r->recipients[0] : SLICE_LITERAL("")),
                  LOG_U("recipients", r->recipient_n), LOG_B("message_id", message_id), LOG_B("reply", r->reply));
    else if (verdict != REJECT_SUPPRESSED)
        log_event(LOG_INFO, "rejections not logged", LOG_S("client", s->peer.address),
                  LOG_S("limit", verdict == REJECT_NETWORK_LIMIT ? "network" : "total"));
}
