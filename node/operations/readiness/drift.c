#include "node/operations/readiness/drift.h"

#include "base/inside.h"
#include "base/json.h"
#include "node/core/cluster/problems.h"
#include "node/core/runtime/proxy_trust.h"
#include "node/transport/domain/topology.h"
#include "replication/condition.h"

#include <stdlib.h>
#include <strings.h>

enum { KEYS_NAMED = 3, CAPACITY_FACTOR = 10 };

/* One key on all nodes. */
struct column {
    const struct config_key *key;
    unsigned n, compared;
    const char *values[REPLICATION_MEMBERS_MAX + 1]; /* NULL: the node is not compared */
};

/* Each node has its own address. Only the port, and whether other machines can reach it, are comparable. */
static bool listens_alike(const char *a, const char *b)
{
    struct listener_config l[2];
    struct inside_address address;
    bool is_loopback[2];
    for (unsigned i = 0; i < 2; i++) {
        if (listener_address_parse(slice_str(i ? b : a), &l[i]))
            return false;
        is_loopback[i] = inside_parse(l[i].address, &address) && inside_loopback(&address);
    }
    return l[0].port == l[1].port && is_loopback[0] == is_loopback[1];
}

static bool are_equal(const struct column *c, unsigned a, unsigned b)
{
    if (!c->values[a] || !c->values[b])
        return false;
    return c->key->kind == VALUE_ADDRESS ? listens_alike(c->values[a], c->values[b])
                                         : strcmp(c->values[a], c->values[b]) == 0;
}

/* presence: compares only whether the nodes have the key. False if this release does not know it. */
static bool column_read(const struct node_configs *all, const char *id, bool presence, struct column *c)
{
    char section[CONFIG_ID_MAX];
    *c = (struct column){.key = config_key_of_id(id, section), .n = all->n};
    for (unsigned i = 0; c->key && i < all->n; i++) {
        const char *value = json_get_string(all->nodes[i].values, id);
        if (presence || c->key->agreement == AGREE_PRESENCE)
            value = value && value[0] ? "set" : "not set";
        if (value && (all->nodes[i].config->clients || strcmp(section, "peer") == 0)) {
            c->values[i] = value;
            c->compared++;
        }
    }
    return c->key != NULL;
}

static bool agrees_with_most(const struct column *c, unsigned node)
{
    unsigned equal = 0;
    for (unsigned i = 0; i < c->n; i++)
        equal += are_equal(c, node, i);
    return 2 * equal > c->compared;
}

/* Another node with a different value, preferably one that agrees with most. c->n: there is none. */
static unsigned opponent_find(const struct column *c, unsigned node)
{
    unsigned found = c->n;
    if (!c->values[node] || agrees_with_most(c, node))
        return found;
    for (unsigned i = 0; i < c->n; i++)
        if (c->values[i] && !are_equal(c, node, i) && (found == c->n || agrees_with_most(c, i)))
            found = i;
    return found;
}

static bool must_be_equal(const struct config_key *k)
{
    return k->agreement == AGREE_EQUAL || k->agreement == AGREE_LIMIT;
}

/* Reads the key into *c. Returns the node against which to report it, or c->n. */
typedef unsigned key_judge(const struct node_configs *all, const char *id, unsigned node, struct column *c);

/* Lists those keys of the object `ids` that the judge reports. */
static void keys_describe(const struct node_configs *all, json_t *ids, unsigned node, key_judge *judge, struct buf *out)
{
    unsigned n = 0;
    struct column c;
    JSON_EACH_MEMBER(id, value, ids) {
        const unsigned other = judge(all, id, node, &c);
        if (other == c.n || n++ >= KEYS_NAMED)
            continue;
        const char *name = all->nodes[other].config->name, *comma = n > 1 ? ", " : "";
        if (c.key->kind == VALUE_ADDRESS || c.key->kind == VALUE_NETWORKS)
            buf_printf(out, "%s%s is not as on %s", comma, id, name);
        else
            buf_printf(out, "%s%s is %s (%s on %s)", comma, id, c.values[node], c.values[other], name);
    }
    if (n > KEYS_NAMED)
        buf_printf(out, " and %u more", n - KEYS_NAMED);
}

static unsigned difference_judge(const struct node_configs *all, const char *id, unsigned node, struct column *c)
{
    if (!column_read(all, id, false, c) || !must_be_equal(c->key) || problems_compare_limit(c->key->name))
        return c->n;
    return opponent_find(c, node);
}

void drift_describe(const struct node_configs *all, struct buf *out)
{
    keys_describe(all, all->nodes[0].values, 0, difference_judge, out);
}

/* Every listener has a protocol, so that key shows which listeners a node has. */
static unsigned variation_judge(const struct node_configs *all, const char *id, unsigned node, struct column *c)
{
    if (!column_read(all, id, false, c) || c->key->agreement == AGREE_OWN)
        return c->n;
    if (c->key->kind == VALUE_PROTOCOL)
        column_read(all, id, true, c);
    else if (must_be_equal(c->key))
        return c->n;
    const unsigned other = opponent_find(c, node);
    return other < c->n && agrees_with_most(c, other) ? other : c->n;
}

unsigned milters_count(const struct config *c)
{
    unsigned n = 0;
    for (struct slice rest = slice_str(c->clients && c->filter_milter ? c->filter_milter : "");
         slice_word(&rest).n > 0;)
        n++;
    return n;
}

/* Each node has its own addresses, so only their number is comparable. It takes no majority to show that a filter is missing. */
static void milters_compare(const struct node_configs *all, const struct config *c, struct conditions *out)
{
    const struct config *fullest = c;
    for (unsigned i = 0; c->clients && i < all->n; i++)
        if (milters_count(all->nodes[i].config) > milters_count(fullest))
            fullest = all->nodes[i].config;
    if (fullest != c)
        condition_add_for(out, CONDITION_CONFIG_VARIES, c->name,
                          "mail that it receives skips a filter: its [filter] milter lists %u, and that of %s lists "
                          "%u. Compare maild.conf on the two nodes",
                          milters_count(c), fullest->name, milters_count(fullest));
}

static void certificates_compare(const struct node_configs *all, const struct node_config *node, struct conditions *out)
{
    uint32_t lacking = 0;
    for (unsigned i = 0; i < all->n; i++)
        lacking |= all->nodes[i].offer.passed & node->offer.failed[DUTY_READ] & TESTS_OF_NAMES;
    if (lacking)
        condition_add_for(out, CONDITION_CONFIG_VARIES, node->config->name,
                          "it has no valid TLS certificate for %s, but another node has. Clients get an error if that "
                          "name leads to it",
                          lacking & 1U << TEST_CERTIFICATE_NAME ? "the name in clients.server"
                                                                : "a name of the [tls NAME] sections");
}

/* The bits of offer.balancers that most nodes have. */
static uint64_t common_balancers(const struct node_configs *all)
{
    uint64_t common = 0;
    for (uint64_t bit = 1; bit; bit <<= 1) {
        unsigned serving = 0, checked = 0;
        for (unsigned i = 0; i < all->n; i++) {
            serving += all->nodes[i].config->clients;
            checked += all->nodes[i].config->clients && (all->nodes[i].offer.balancers & bit);
        }
        common |= 2 * checked > serving ? bit : 0;
    }
    return common;
}

static void keys_compare(const struct node_configs *all, json_t *ids, unsigned node, struct conditions *out)
{
    const char *name = all->nodes[node].config->name;
    AUTO_BUF keys = {};
    keys_describe(all, ids, node, variation_judge, &keys);
    if (buf_len(&keys) > 0)
        condition_add_for(out, CONDITION_CONFIG_VARIES, name, "its maild.conf differs from that of most nodes: %.*s",
                          (int)buf_len(&keys), (const char *)buf_slice(&keys).p);
    buf_clear(&keys);
    keys_describe(all, all->nodes[node].values, node, difference_judge, &keys);
    if (buf_len(&keys) > 0)
        condition_add_for(out, CONDITION_CONFIG_VARIES, name,
                          "its maild.conf differs in keys that must be equal on all nodes: %.*s. This is a problem "
                          "once it has lasted %d minutes",
                          (int)buf_len(&keys), (const char *)buf_slice(&keys).p, DRIFT_CHANGE_MS / 60000);
}

void drift_notices(const struct node_configs *all, struct conditions *out)
{
    const uint64_t balancers = common_balancers(all);
    json_auto_t *ids = json_object();
    for (unsigned i = 0; i < all->n; i++)
        json_object_update_missing(ids, all->nodes[i].values);
    for (unsigned i = 0; i < all->n; i++) {
        const struct node_config *node = &all->nodes[i];
        keys_compare(all, ids, i, out);
        milters_compare(all, node->config, out);
        certificates_compare(all, node, out);
        condition_add_for(out, node->file_code, node->config->name, "%s", node->file);
        if (balancers && (node->offer.duties & DUTIES_CLIENTS) && !(node->offer.balancers & balancers))
            condition_add_for(out, CONDITION_NOT_BEHIND_BALANCER, node->config->name,
                              "the load balancer does not check its health, so it probably sends it no clients. "
                              "Compare its configuration with that from mailctl balancer config haproxy, and check the "
                              "firewall and [http] listen on that node");
    }
}

static unsigned long long number_of(const char *value)
{
    return value ? strtoull(value, NULL, 10) : 0;
}

/* The highest value that most nodes have at least. */
static unsigned long long reached_by_most(const struct column *c)
{
    unsigned long long best = 0;
    for (unsigned i = 0; i < c->n; i++) {
        unsigned long long value = number_of(c->values[i]);
        unsigned reaching = 0;
        for (unsigned k = 0; k < c->n; k++)
            reaching += number_of(c->values[k]) >= value;
        if (2 * reaching > c->compared && value > best)
            best = value;
    }
    return best;
}

json_t *drift_limits(const struct node_configs *all)
{
    json_t *raised = json_copy(all->nodes[0].values);
    struct column c;
    JSON_EACH_MEMBER(id, value, all->nodes[0].values) {
        if (column_read(all, id, false, &c) && c.key->agreement == AGREE_LIMIT && c.values[0] &&
            reached_by_most(&c) > number_of(c.values[0]))
            json_object_set_new(raised, id, json_sprintf("%llu", reached_by_most(&c)));
    }
    return raised;
}

void drift_capacity_test(const struct node_configs *all, const char *id, struct fault *fault)
{
    struct column c;
    if (column_read(all, id, false, &c) && c.values[0] &&
        reached_by_most(&c) >= CAPACITY_FACTOR * number_of(c.values[0]))
        fault_add(
            fault, DUTIES_CLIENTS,
            "it has refused clients because %s is %s, but most nodes have %llu. Raise it in maild.conf and restart "
            "maild, or lower it on the other nodes too",
            id, c.values[0], reached_by_most(&c));
}

static bool is_proxied(const struct config *c)
{
    for (unsigned i = 0; i < c->listener_n; i++)
        if (c->listeners[i].listener.proxy)
            return true;
    return false;
}

bool drift_is_balanced(const struct node_configs *all, const struct balancer_list *checkers)
{
    for (unsigned i = 0; i < all->n; i++)
        if (is_proxied(all->nodes[i].config))
            return true;
    for (unsigned i = 0; i < checkers->n; i++)
        if (health_checks_are_steady(&checkers->checks[i]) && !domain_address_is_loopback(checkers->addresses[i]))
            return true;
    return false;
}

bool drift_names_another_node(const struct node_configs *all, const char *server)
{
    for (unsigned i = 1; !is_proxied(all->nodes[0].config) && i < all->n; i++)
        if (all->nodes[i].config->hostname && strcasecmp(all->nodes[i].config->hostname, server) == 0)
            return true;
    return false;
}

/* ---- listeners ---- */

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
