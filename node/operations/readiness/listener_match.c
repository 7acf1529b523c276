#include "node/operations/readiness/listener_match.h"

#include "node/core/runtime/proxy_trust.h"

#define RESTART " in maild.conf, and restart maild"

unsigned listener_duties(const struct listener_config *l)
{
    bool takes_mail =
        l->protocol == LISTENER_RELAY || l->protocol == LISTENER_SUBMISSION || l->protocol == LISTENER_LMTP;
    return takes_mail ? DUTIES_WRITE : DUTIES_CLIENTS;
}

static bool serves_webmail(const struct listener_config *l)
{
    return l->self_service && !l->admin;
}

/* Where nobody logs in, STARTTLS is optional. */
static bool speaks_like(const struct listener_config *l, const struct listener_config *model)
{
    const bool adds_starttls = (l->protocol == LISTENER_RELAY || l->protocol == LISTENER_LMTP) &&
                               l->tls == LISTENER_TLS_STARTTLS && model->tls == LISTENER_TLS_NONE;
    return l->protocol == model->protocol && (l->tls == model->tls || adds_starttls);
}

static bool can_replace(const struct listener_config *l, const struct listener_config *model)
{
    return speaks_like(l, model) && l->self_service >= model->self_service &&
           serves_webmail(l) >= serves_webmail(model);
}

const struct config_listener *listener_counterpart(const struct config *c, const struct config_listener *model)
{
    const struct config_listener *best = NULL;
    unsigned best_score = 0;
    for (const struct config_listener *l = c->listeners; c->clients && l < c->listeners + c->listener_n; l++) {
        bool is_alike = can_replace(&l->listener, &model->listener) && l->listener.admin == model->listener.admin;
        unsigned score =
            8U * (l->listener.port == model->listener.port) + 4U * (strcmp(l->name, model->name) == 0) + 2U * is_alike;
        score += score && l->listener.proxy == model->listener.proxy;
        best = score > best_score ? l : best;
        best_score = score > best_score ? score : best_score;
    }
    return best;
}

bool listener_takes_header_from(const struct config_listener *l, const char *balancer)
{
    return l && l->listener.proxy && proxy_is_trusted(l->listener.trusted, l->listener.trusted_n, balancer);
}

/* Do most nodes have such a listener? balancer: and does it take a PROXY header from there? */
static bool most_have(const struct node_configs *all, const struct config_listener *model, const char *balancer)
{
    unsigned serving = 0, having = 0;
    for (unsigned i = 0; i < all->n; i++) {
        const struct config_listener *l = listener_counterpart(all->nodes[i].config, model);
        serving += all->nodes[i].config->clients;
        having +=
            l && can_replace(&l->listener, &model->listener) && (!balancer || listener_takes_header_from(l, balancer));
    }
    return 2 * having > serving;
}

/* Most nodes are no proof that the balancer sends no header: the first node to expect one may be the right one. */
static void proxy_test(const struct node_configs *all, struct proxy_watch *watch, const struct config_listener *model,
                       const char *balancer, struct fault *fault)
{
    const struct config_listener *own = listener_counterpart(all->nodes[0].config, model);
    const unsigned duties = listener_duties(&model->listener);
    bool fails = own && proxy_watch_fails(watch, balancer, &own->listener);
    if (fails && own->listener.proxy && !model->listener.proxy && !most_have(all, own, balancer))
        fault_add(fault, duties,
                  "[listener %s] expects the PROXY protocol, but the load balancer does not use it. Configure the "
                  "balancer, or remove proxy_protocol" RESTART,
                  own->name);
    if (!listener_takes_header_from(model, balancer) || listener_takes_header_from(own, balancer) ||
        !(fails || most_have(all, model, balancer)))
        return;
    if (!own)
        fault_add(fault, duties,
                  "[listener %s] is missing, which other nodes offer to the load balancer. Add it" RESTART,
                  model->name);
    else if (!own->listener.proxy)
        fault_add(fault, duties,
                  "[listener %s] does not expect the PROXY protocol from the load balancer, but other nodes do. Copy "
                  "their proxy_protocol and proxy_trusted for each listener" RESTART,
                  own->name);
    else
        fault_add(
            fault, duties,
            "[listener %s] does not trust the load balancer, but other nodes do. Copy their proxy_trusted" RESTART,
            own->name);
}

static bool has_same_proxy(const struct listener_config *a, const struct listener_config *b)
{
    return a->proxy == b->proxy && a->trusted_n == b->trusted_n &&
           memcmp(a->trusted, b->trusted, a->trusted_n * sizeof a->trusted[0]) == 0;
}

/* Without a load balancer, users choose the node, and each may offer other web pages. */
static void listener_test(const struct node_configs *all, struct proxy_watch *watch,
                          const struct config_listener *model, struct fault *fault)
{
    const struct config_listener *own = listener_counterpart(all->nodes[0].config, model);
    struct balancer_list balancers;
    if (own && !all->awaits_change && most_have(all, model, NULL) &&
        !(all->is_balanced ? can_replace : speaks_like)(&own->listener, &model->listener))
        fault_add(fault, listener_duties(&model->listener),
                  "[listener %s] has another protocol, tls, self_service or admin than on most nodes. Copy their "
                  "values" RESTART,
                  own->name);
    if (own && has_same_proxy(&own->listener, &model->listener))
        return;
    proxy_watch_balancers(watch, &balancers);
    for (unsigned i = 0; i < balancers.n; i++)
        proxy_test(all, watch, model, balancers.addresses[i], fault);
}

void listener_match_test(const struct node_configs *all, struct proxy_watch *watch, struct fault *fault)
{
    for (unsigned i = 1; all->nodes[0].config->clients && i < all->n; i++) {
        const struct config *peer = all->nodes[i].config;
        for (unsigned k = 0; peer->clients && k < peer->listener_n; k++)
            listener_test(all, watch, &peer->listeners[k], fault);
    }
}
