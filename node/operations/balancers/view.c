#include "node/operations/balancers/view.h"

#include "node/operations/balancers/inventory.h"
#include "node/operations/balancers/knock.h"

#include <stdlib.h>

/* One load balancer. */
struct subject {
    const json_t *reports, *inventory, *entry, *balancer;
    const char *name;
    bool is_separate;
    int64_t clock_ms;
};

/* What the other nodes have found at one address and port. */
struct evidence {
    enum { UNTESTED, NEVER, LOST, ANSWERS } level;
    const char *witness;
    int64_t at_ms;
};

/* ---- evidence ---- */

/* One node's failure may be that of its own network, so any answer counts. A firewall may keep other sites out on purpose. */
static struct evidence evidence_find(const struct subject *s, const char *name, const char *address, const char *port)
{
    struct evidence best = {0};
    for (size_t i = 0; address && i < json_array_size(s->reports); i++) {
        const json_t *report = json_array_get(s->reports, i);
        const json_t *results = json_object_get(json_at(report, "knocks", name), address);
        const bool is_near =
            s->is_separate || json_equal(json_at(report, "balancer", "group"), json_object_get(s->balancer, "group"));
        struct evidence e = {UNTESTED, json_get_text(report, "name"), json_get_int(results, "at")};
        if (json_member_is(results, port, KNOCK_OK))
            e.level = ANSWERS;
        else if (json_member_is(results, port, KNOCK_LOST))
            e.level = LOST;
        else if (json_member_is(results, port, KNOCK_NEVER) && is_near)
            e.level = NEVER;
        if (!json_get_bool(report, "silent") && e.level > best.level)
            best = e;
    }
    return best;
}

/* The node's record of this load balancer's recent health checks, or NULL. */
static const json_t *checker_find(const struct subject *s, const json_t *report)
{
    const char *source;
    json_t *value;
    json_object_foreach(json_object_get(s->balancer, "sources"), source, value)
    {
        if (!json_get_bool(report, "silent") && json_get_bool(json_at(report, "checkers", source), "fresh"))
            return json_at(report, "checkers", source);
    }
    return NULL;
}

static bool is_ready(const json_t *report, const char *port)
{
    return !json_get_bool(report, "silent") && json_get_bool(json_at(report, "ports", port), "ready");
}

static bool is_ready_somewhere(const json_t *report)
{
    const char *port;
    json_t *value;
    json_object_foreach(json_object_get(report, "ports"), port, value)
    {
        if (is_ready(report, port))
            return true;
    }
    return false;
}

static bool is_stopped(const struct subject *s)
{
    bool is_settled = false;
    for (size_t i = 0; i < json_array_size(s->reports); i++) {
        const json_t *report = json_array_get(s->reports, i);
        if (checker_find(s, report))
            return false;
        is_settled |= json_get_bool(report, "settled") && is_ready_somewhere(report);
    }
    return is_settled;
}

/* The first ready node that gets this load balancer's clients on the port, and cuts them off; or NULL. */
static const char *distruster_find(const struct subject *s, const char *port)
{
    for (size_t i = 0; i < json_array_size(s->reports); i++) {
        const json_t *report = json_array_get(s->reports, i);
        if (is_ready(report, port) && json_at(checker_find(s, report), "untrusted", port))
            return json_get_text(report, "name");
    }
    return NULL;
}

/* Has the separate load balancer ever answered, on this port or with NULL on any? */
static bool has_answered(const struct subject *s, const json_t *entry, const char *port)
{
    const char *name = json_get_text(entry, "name"), *other;
    json_t *value;
    json_object_foreach(json_object_get(entry, "ports"), other, value)
    {
        if ((!port || strcmp(port, other) == 0) && evidence_find(s, name, name, other).level >= LOST)
            return true;
    }
    return false;
}

static bool sibling_answers(const struct subject *s, const char *port)
{
    for (size_t i = 0; i < json_array_size(s->inventory); i++)
        if (json_array_get(s->inventory, i) != s->entry && has_answered(s, json_array_get(s->inventory, i), port))
            return true;
    return false;
}

/* Otherwise the address may be that of a monitoring system, or of a load balancer that listens only on a shared address. */
static bool is_meant_to_answer(const struct subject *s)
{
    bool is_frequent = false;
    if (!s->is_separate || json_get_bool(s->entry, "listed") || has_answered(s, s->entry, NULL))
        return true;
    for (size_t i = 0; i < json_array_size(s->reports); i++)
        is_frequent |= json_get_bool(checker_find(s, json_array_get(s->reports, i)), "frequent");
    return is_frequent && sibling_answers(s, NULL);
}

/* ---- one way ---- */

/* Takes the references. */
static void verdict_set(json_t *way, const char *state, json_t *cause, json_t *fix)
{
    json_object_set_new(way, "state", json_string(state));
    json_object_set_new(way, "cause", cause ? cause : json_string(""));
    json_object_set_new(way, "fix", fix ? fix : json_string(""));
}

/* False: its programs have no known fault. */
static bool programs_judge(const struct subject *s, json_t *way)
{
    const bool has_stopped = is_stopped(s);
    if (has_stopped && json_get_bool(s->entry, "silent"))
        verdict_set(way, WAY_FAILS, json_string("its machine is down or cut off"), json_string("See: mailctl status"));
    else if (has_stopped)
        verdict_set(
            way, WAY_FAILS, json_string("it checks no node's health, so it is probably not running"),
            s->is_separate
                ? json_string(
                      "Start it. If it is retired, list the others' own addresses in the setting balancer.addresses")
                : json_sprintf("On %s, see: systemctl status merlion-balancer haproxy", s->name));
    else if (json_member_is(s->balancer, "keepalived", "fault"))
        verdict_set(way, WAY_FAILS, json_string("keepalived is in its fault state, and would not take the address"),
                    json_sprintf("On %s, see journalctl -u keepalived, and try: curl 127.0.0.1:9181/alive", s->name));
    else if (json_member_is(s->balancer, "keepalived", "stopped"))
        verdict_set(way, WAY_FAILS, json_string("keepalived is not running"),
                    json_sprintf("On %s, see: systemctl status keepalived", s->name));
    else
        return false;
    return true;
}

/* False: its configuration has no known fault. */
static bool configuration_judge(const struct subject *s, const json_t *address, const char *port, json_t *way)
{
    const char *distruster = distruster_find(s, port);
    if (json_get_bool(address, "unusable"))
        verdict_set(way, WAY_FAILS, json_sprintf("its machine has no %s route", json_get_text(way, "family")),
                    json_sprintf("Give %s an address in the network of the shared one", s->name));
    else if (distruster)
        verdict_set(way, WAY_FAILS, json_sprintf("%s does not trust it, and closes its connections", distruster),
                    json_sprintf("Add %s to proxy_trusted in each node's maild.conf, and run mailctl cluster restart",
                                 json_object_iter_key(json_object_iter(json_object_get(s->balancer, "sources")))));
    else if (json_at(address, "failed", port) && !json_get_bool(address, "holds"))
        verdict_set(way, WAY_FAILS, json_string(WAY_FAILED_WITH_ADDRESS),
                    json_sprintf("Check its keepalived, and its firewall's rules for the shared address. Then run "
                                 "mailctl cluster drill, or "
                                 "on %s: systemctl restart merlion-balancer",
                                 s->name));
    else
        return false;
    return true;
}

static void silence_explain(const struct subject *s, const char *own, json_t *way)
{
    const char *cause = "no other node has tested it yet";
    if (json_get_bool(s->entry, "silent"))
        cause = "its node does not report";
    else if (!own && !json_get_bool(s->entry, "listening"))
        cause = "its node is not listening, as in a drain";
    else if (!own)
        cause = "its machine has no address of its own in this family";
    else if (json_array_size(s->reports) < 2 && !s->is_separate)
        cause = "there is no other node to test it";
    verdict_set(way, WAY_NOT_TESTED, json_string(cause), NULL);
}

static void network_judge(const struct subject *s, const char *shared, const char *port, json_t *way)
{
    const bool holds = json_get_bool(json_first(json_object_get(s->balancer, "addresses")), "holds");
    const char *own = inventory_own_address(s->entry, shared, port);
    const struct evidence at_own = evidence_find(s, s->name, own, port);
    const struct evidence e = holds ? evidence_find(s, s->name, shared, port) : at_own;
    const bool is_expected = !s->is_separate || json_get_bool(s->entry, "listed") || sibling_answers(s, port);
    if (e.level == UNTESTED) {
        silence_explain(s, holds ? shared : own, way);
        return;
    }
    json_object_set_new(way, "witness", json_string(e.witness));
    json_object_set_new(way, "age_ms", json_integer(s->clock_ms > e.at_ms ? s->clock_ms - e.at_ms : 0));
    if (e.level == ANSWERS)
        verdict_set(way, WAY_WORKS, NULL, NULL);
    else if (e.level == NEVER && (!is_expected || (holds && at_own.level == ANSWERS)))
        verdict_set(way, WAY_NOT_TESTED, json_string("no node has ever reached it"),
                    json_string("If it is meant to serve clients, let the nodes through its firewall"));
    else
        verdict_set(way, WAY_FAILS,
                    json_sprintf("no other node can connect to %s on the failing ports", holds ? shared : own),
                    json_sprintf("Open the firewall of %s to clients and to the nodes", s->name));
    if (holds && e.level == LOST && at_own.level != LOST && at_own.level != NEVER)
        json_object_set_new(way, "only_shared", json_true());
}

/* The load balancer's own machine has failed to connect to the node on this port. */
static bool is_shut_out_of(const struct subject *s, const json_t *node, const char *port)
{
    const json_t *results = json_object_get(json_at(s->entry, "knocks", json_get_text(node, "name")),
                                            json_get_text(json_at(node, "ports", port), "address"));
    return json_object_get(results, port) && !json_member_is(results, port, KNOCK_OK);
}

static void nodes_judge(const struct subject *s, const char *port, json_t *way)
{
    const char *last = NULL;
    unsigned ready = 0, reached = 0;
    for (size_t i = 0; i < json_array_size(s->reports); i++) {
        const json_t *node = json_array_get(s->reports, i);
        if (!is_ready(node, port))
            continue;
        ready++;
        if ((checker_find(s, node) || !json_get_bool(node, "settled")) && !is_shut_out_of(s, node, port)) {
            reached++;
            last = json_get_text(node, "name");
        }
    }
    if (ready > 0 && reached == 0)
        verdict_set(way, WAY_FAILS, json_string("it reaches no ready node on the failing ports"),
                    json_string("Open them, and the health port, on each node to the load balancers"));
    else if (ready > 1 && reached == 1)
        json_object_set_new(way, "only_node", json_string(last));
}

static json_t *way_make(const struct subject *s, const char *shared, const char *port, bool is_meant)
{
    json_t *way =
        json_pack("{s:s, s:s, s:i, s:s, s:s, s:n, s:n}", "address", shared, "family",
                  strchr(shared, ':') ? "IPv6" : "IPv4", "port", (int)strtol(port, NULL, 10), "service",
                  json_get_text(json_at(s->entry, "ports", port), "service"), "state", "", "witness", "age_ms");
    if (!is_meant)
        verdict_set(way, WAY_NOT_TESTED, json_string("it checks the nodes' health, but answers on no mail port"),
                    json_string("If it is a load balancer, let it listen on this address too, and open its firewall "
                                "to the nodes"));
    else if (!programs_judge(s, way) && !configuration_judge(s, json_at(s->balancer, "addresses", shared), port, way))
        network_judge(s, shared, port, way);
    if (is_meant && !json_member_is(way, "state", WAY_FAILS))
        nodes_judge(s, port, way);
    return way;
}

/* ---- one load balancer ---- */

/* Its own machine reaches none of the node's mail ports. */
static bool is_shut_out(const struct subject *s, const json_t *node)
{
    const char *port;
    json_t *listener;
    json_object_foreach(json_object_get(node, "ports"), port, listener)
    {
        if (!is_shut_out_of(s, node, port))
            return false;
    }
    return true;
}

static void unused_explain(const struct subject *s, const char *node, bool is_checked, json_t *row)
{
    if (is_checked)
        verdict_set(row, json_get_text(row, "state"), json_sprintf("it cannot connect to the mail ports of %s", node),
                    json_string("Open them between the nodes"));
    else
        verdict_set(row, json_get_text(row, "state"), json_sprintf("its health checks do not reach %s", node),
                    json_sprintf("Open the health port of %s to it, and %s", node,
                                 s->is_separate ? "compare its configuration with: mailctl balancer config haproxy"
                                                : "see: journalctl -u merlion-balancer"));
}

static void nodes_list(const struct subject *s, json_t *row)
{
    for (size_t i = 0; i < json_array_size(s->reports); i++) {
        const json_t *node = json_array_get(s->reports, i);
        const bool is_checked = checker_find(s, node) != NULL;
        const bool is_used = is_checked && !is_shut_out(s, node);
        if (!is_ready_somewhere(node) || (!is_checked && !json_get_bool(node, "settled")))
            continue;
        json_array_append(json_object_get(row, is_used ? "uses" : "unused"), json_object_get(node, "name"));
        if (!is_used && !json_member_is(row, "state", WAY_FAILS))
            unused_explain(s, json_get_text(node, "name"), is_checked, row);
    }
}

static bool has_rival(const struct subject *s)
{
    for (size_t i = 0; i < json_array_size(s->inventory); i++) {
        const json_t *entry = json_array_get(s->inventory, i), *other = json_object_get(entry, "balancer");
        if (entry != s->entry && !json_get_bool(entry, "silent") &&
            json_member_is(other, "group", json_get_text(s->balancer, "group")) &&
            json_get_bool(json_first(json_object_get(other, "addresses")), "holds"))
            return true;
    }
    return false;
}

static unsigned badness(const json_t *way)
{
    return json_member_is(way, "state", WAY_FAILS) ? 2 : !json_member_is(way, "state", WAY_WORKS);
}

static json_t *balancer_make(const struct subject *s)
{
    json_t *ways = json_array(), *addresses = json_object_get(s->balancer, "addresses"), *worst = NULL, *address,
           *value;
    const bool is_meant = is_meant_to_answer(s), is_told = !s->is_separate && !json_get_bool(s->entry, "silent");
    const char *shared, *port;
    json_object_foreach(addresses, shared, address)
    {
        json_object_foreach(json_object_get(s->entry, "ports"), port, value)
        {
            json_t *way = way_make(s, shared, port, is_meant);
            json_array_append_new(ways, way);
            worst = !worst || badness(way) > badness(worst) ? way : worst;
        }
    }
    const char *source = json_object_iter_key(json_object_iter(json_object_get(s->balancer, "sources")));
    json_t *row =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:O?, s:s, s:[], s:[], s:s, s:s, s:o}", "name", s->name, "kind",
                  s->is_separate ? "separate" : "node", "address", source ? source : "", "shared_address",
                  json_get_text(s->balancer, "group"), "state", worst ? json_get_text(worst, "state") : WAY_NOT_TESTED,
                  "holds", is_told ? json_object_get(json_first(addresses), "holds") : NULL, "keepalived",
                  is_told ? json_get_text(s->balancer, "keepalived") : "unknown", "uses", "unused", "cause",
                  json_get_text(worst, "cause"), "fix", json_get_text(worst, "fix"), "ways", ways);
    if (is_meant)
        nodes_list(s, row);
    if (json_get_bool(row, "holds") && !json_member_is(row, "state", WAY_FAILS) && has_rival(s))
        verdict_set(row, json_get_text(row, "state"), json_string("another node has the shared address too"),
                    json_string("Let VRRP (IP protocol 112) pass between them"));
    return row;
}

json_t *view_make(const json_t *reports, const json_t *inventory, int64_t clock_ms)
{
    json_t *view = json_array();
    for (size_t i = 0; i < json_array_size(inventory); i++) {
        const json_t *entry = json_array_get(inventory, i);
        const struct subject s = {.reports = reports,
                                  .inventory = inventory,
                                  .entry = entry,
                                  .balancer = json_object_get(entry, "balancer"),
                                  .name = json_get_text(entry, "name"),
                                  .is_separate = json_get_bool(entry, "separate"),
                                  .clock_ms = clock_ms};
        json_array_append_new(view, balancer_make(&s));
    }
    return view;
}
