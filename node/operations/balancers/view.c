#include "node/operations/balancers/view.h"

#include "base/split.h"
#include "node/operations/balancers/report.h"

#include <stdio.h>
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

/* ---- the inventory ---- */

static bool is_known(const json_t *inventory, const char *address)
{
    ELEMENTS_EACH(entry, inventory)
        if (json_object_get(json_at(entry, "balancer", "sources"), address) ||
            json_object_get(json_at(entry, "balancer", "addresses"), address))
            return true;
    return false;
}

bool inventory_address_next(struct slice *addresses, char text_r[RESOLVER_HOST_SIZE])
{
    union resolver_address address;
    const struct slice one = split_next(addresses, ',');
    (void)snprintf(text_r, RESOLVER_HOST_SIZE, "%.*s", (int)one.n, (const char *)one.p);
    if (!resolver_address_parse(text_r, &address))
        return false;
    resolver_address_text(&address, text_r);
    return true;
}

/* addresses: of one machine, separated by commas. */
static void separate_add(json_t *inventory, struct slice addresses, json_t *ports, bool is_listed)
{
    json_auto_t *all = json_object();
    while (addresses.n > 0) {
        char text[RESOLVER_HOST_SIZE];
        if (inventory_address_next(&addresses, text) && !is_known(inventory, text))
            json_object_set_new(all, text, json_pack("{s:s}", "own", text));
    }
    if (json_object_size(all) > 0 && ports)
        json_array_append_new(inventory, json_pack("{s:s, s:b, s:b, s:O, s:{s:O, s:O}}", "name", json_first_key(all),
                                                   "separate", true, "listed", is_listed, "ports", ports, "balancer",
                                                   "sources", all, "addresses", all));
}

/* A monitoring system checks rarely, and usually from an address that the listeners do not trust. */
static void checkers_add(json_t *inventory, const json_t *report, json_t *ports)
{
    KEYS_EACH(address, json_object_get(report, "checkers")) {
        const json_t *checker = json_at(report, "checkers", address);
        const bool is_trusted = json_object_size(json_object_get(checker, "untrusted")) == 0;
        if (json_get_bool(checker, "steady") && (is_trusted || json_get_bool(checker, "frequent")))
            separate_add(inventory, slice_str(address), ports, false);
    }
}

json_t *inventory_make(const json_t *reports, struct slice listed, json_t *remembered)
{
    json_t *inventory = json_array(), *ports = NULL;
    ELEMENTS_EACH(report, reports) {
        if (json_object_get(report, "balancer"))
            json_array_append(inventory, report);
        if (!ports && json_object_size(json_object_get(report, "ports")) > 0)
            ports = json_object_get(report, "ports");
    }
    const bool discovers = json_array_size(inventory) == 0, remembers = discovers && slice_trim(listed).n == 0;
    for (struct slice word; (word = slice_word(&listed)).n > 0;)
        separate_add(inventory, word, ports, true);
    ELEMENTS_EACH(report, reports)
        if (discovers && !json_get_bool(report, "silent"))
            checkers_add(inventory, report, ports);
    KEYS_EACH(address, remembers ? remembered : NULL)
        separate_add(inventory, slice_str(address), ports, false);
    return inventory;
}

const char *inventory_own_address(const json_t *entry, const char *shared, const char *port)
{
    const char *own = json_get_string(json_object_get(json_at(entry, "balancer", "addresses"), shared), "own");
    const char *listener = json_get_text(json_at(entry, "ports", port), "address");
    if (json_get_bool(entry, "silent"))
        return NULL;
    if (own)
        return own;
    const bool is_same_family = !strchr(listener, ':') == !strchr(shared, ':');
    return json_get_bool(entry, "listening") && listener[0] && is_same_family ? listener : NULL;
}

const json_t *inventory_checker(const json_t *entry, const json_t *report)
{
    KEYS_EACH(source, json_at(entry, "balancer", "sources"))
        if (!json_get_bool(report, "silent") && json_get_bool(json_at(report, "checkers", source), "fresh"))
            return json_at(report, "checkers", source);
    return NULL;
}

/* ---- evidence ---- */

/* One node's failure may be that of its own network, so any answer counts. A firewall may keep other sites out on purpose. */
static struct evidence evidence_find(const struct subject *s, const char *name, const char *address, const char *port)
{
    struct evidence best = {0};
    ELEMENTS_EACH(report, address ? s->reports : NULL) {
        const json_t *results = json_object_get(json_at(report, "knocks", name), address);
        const bool is_near = s->is_separate || inventory_share_address(report, s->entry);
        struct evidence e = {UNTESTED, json_get_text(report, "name"), json_get_int(results, "at")};
        if (json_member_is(results, port, KNOCK_OK))
            e.level = ANSWERS;
        else if (json_member_is(results, port, KNOCK_LOST))
            e.level = LOST;
        else if (json_member_is(results, port, KNOCK_NEVER) && is_near)
            e.level = NEVER;
        if (!json_get_bool(report, "silent") && !json_get_text(report, "cut_off")[0] && e.level > best.level)
            best = e;
    }
    return best;
}

/* On this port, or with NULL on any. */
static bool is_ready(const json_t *report, const char *port)
{
    KEYS_EACH(other, json_object_get(report, "ports"))
        if ((!port || strcmp(port, other) == 0) && json_get_bool(json_at(report, "ports", other), "ready"))
            return !json_get_bool(report, "silent");
    return false;
}

static bool is_stopped(const struct subject *s)
{
    bool is_settled = false;
    ELEMENTS_EACH(report, s->reports) {
        if (inventory_checker(s->entry, report))
            return false;
        is_settled |= json_get_bool(report, "settled") && is_ready(report, NULL);
    }
    return is_settled;
}

/* The first ready node that gets this load balancer's clients on the port, and cuts them off; or NULL. */
static const char *distruster_find(const struct subject *s, const char *port)
{
    ELEMENTS_EACH(report, s->reports)
        if (is_ready(report, port) && json_at(inventory_checker(s->entry, report), "untrusted", port))
            return json_get_text(report, "name");
    return NULL;
}

/* Has the separate load balancer ever answered, on this port or with NULL on any? */
static bool has_answered(const struct subject *s, const json_t *entry, const char *port)
{
    const char *name = json_get_text(entry, "name");
    KEYS_EACH(other, json_object_get(entry, "ports"))
        if ((!port || strcmp(port, other) == 0) && evidence_find(s, name, name, other).level >= LOST)
            return true;
    return false;
}

static bool sibling_answers(const struct subject *s, const char *port)
{
    ELEMENTS_EACH(entry, s->inventory)
        if (entry != s->entry && has_answered(s, entry, port))
            return true;
    return false;
}

/* Otherwise the address may be that of a monitoring system, or of a load balancer that listens only on a shared address. */
static bool is_meant_to_answer(const struct subject *s)
{
    bool is_frequent = false;
    if (!s->is_separate || json_get_bool(s->entry, "listed") || has_answered(s, s->entry, NULL))
        return true;
    ELEMENTS_EACH(report, s->reports)
        is_frequent |= json_get_bool(inventory_checker(s->entry, report), "frequent");
    return is_frequent && sibling_answers(s, NULL);
}

/* ---- one way ---- */

/* Sets the cause and the fix. Takes the references; the fix may be NULL. */
static void cause_set(json_t *object, json_t *cause, json_t *fix)
{
    json_object_set_new(object, "cause", cause);
    json_object_set_new(object, "fix", fix ? fix : json_string(""));
}

static void way_fail(json_t *way, json_t *cause, json_t *fix)
{
    json_object_set_new(way, "state", json_string(WAY_FAILS));
    cause_set(way, cause, fix);
}

/* False: neither its programs nor its configuration has a known fault. */
static bool machine_judge(const struct subject *s, const json_t *address, const char *port, json_t *way)
{
    const char *distruster = distruster_find(s, port), *lacks = json_get_text(s->entry, "cut_off");
    const bool has_stopped = is_stopped(s);
    if (has_stopped && json_get_bool(s->entry, "silent"))
        way_fail(way, json_string("its machine is down or cut off"), json_string("See: mailctl status"));
    else if (has_stopped)
        way_fail(
            way, json_string("it checks no node's health, so it is probably not running"),
            s->is_separate
                ? json_string(
                      "Start it. If it is retired, list the others' own addresses in the setting balancer.addresses")
                : json_sprintf("On %s, see: systemctl status merlion-balancer haproxy", s->name));
    else if (json_member_is(s->balancer, "keepalived", "fault"))
        way_fail(way, json_string("keepalived is in its fault state, and would not take the address"),
                 json_sprintf("On %s, see journalctl -u keepalived, and try: curl 127.0.0.1:9181/alive", s->name));
    else if (json_member_is(s->balancer, "keepalived", "stopped"))
        way_fail(way, json_string("keepalived is not running"),
                 json_sprintf("On %s, see: systemctl status keepalived", s->name));
    else if (json_get_bool(address, "unusable"))
        way_fail(way, json_sprintf("its machine has no %s route", json_get_text(way, "family")),
                 json_sprintf("Give %s an address in the network of the shared one", s->name));
    else if (lacks[0])
        way_fail(way, json_sprintf("it cannot reach the outside, as it lacks %s", lacks),
                 json_sprintf("On %s, see: ip route; ip rule", s->name));
    else if (distruster)
        way_fail(way, json_sprintf("%s does not trust it, and closes its connections", distruster),
                 json_sprintf("Add %s to proxy_trusted in each node's maild.conf, and run mailctl cluster restart",
                              json_first_key(json_object_get(s->balancer, "sources"))));
    else if (json_at(address, "failed", port) && !json_get_bool(address, "holds"))
        way_fail(way, json_string(WAY_FAILED_WITH_ADDRESS),
                 json_sprintf("Check its keepalived, and its firewall's rules for the shared address. Then run "
                              "mailctl cluster drill, or "
                              "on %s: systemctl restart merlion-balancer",
                              s->name));
    else
        return false;
    return true;
}

static const char *silence_explain(const struct subject *s, const char *own)
{
    if (json_get_bool(s->entry, "silent"))
        return "its node does not report";
    if (!own)
        return json_get_bool(s->entry, "listening") ? "its machine has no address of its own in this family"
                                                    : "its node is not listening, as in a drain";
    const bool is_alone = json_array_size(s->reports) < 2 && !s->is_separate;
    return is_alone ? "there is no other node to test it" : "no other node has tested it yet";
}

static void network_judge(const struct subject *s, const char *shared, const char *port, json_t *way)
{
    const bool holds = inventory_holds(s->entry);
    const char *own = inventory_own_address(s->entry, shared, port);
    const struct evidence at_own = evidence_find(s, s->name, own, port);
    const struct evidence e = holds ? evidence_find(s, s->name, shared, port) : at_own;
    const bool is_expected = !s->is_separate || json_get_bool(s->entry, "listed") || sibling_answers(s, port);
    if (e.level == UNTESTED) {
        cause_set(way, json_string(silence_explain(s, holds ? shared : own)), NULL);
        return;
    }
    json_object_set_new(way, "witness", json_string(e.witness));
    json_object_set_new(way, "age_ms", json_integer(s->clock_ms > e.at_ms ? s->clock_ms - e.at_ms : 0));
    if (e.level == ANSWERS)
        json_object_set_new(way, "state", json_string(WAY_WORKS));
    else if (e.level == NEVER && (!is_expected || (holds && at_own.level == ANSWERS)))
        cause_set(way, json_string("no node has ever reached it"),
                  json_string("If it is meant to serve clients, let the nodes through its firewall"));
    else
        way_fail(way, json_sprintf("no other node can connect to %s on the failing ports", holds ? shared : own),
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
    ELEMENTS_EACH(node, s->reports) {
        if (!is_ready(node, port))
            continue;
        ready++;
        if ((inventory_checker(s->entry, node) || !json_get_bool(node, "settled")) && !is_shut_out_of(s, node, port)) {
            reached++;
            last = json_get_text(node, "name");
        }
    }
    if (ready > 0 && reached == 0)
        way_fail(way, json_string("it reaches no ready node on the failing ports"),
                 json_string("Open them, and the health port, on each node to the load balancers"));
    else if (ready > 1 && reached == 1)
        json_object_set_new(way, "only_node", json_string(last));
}

static json_t *way_make(const struct subject *s, const char *shared, const char *port, bool is_meant)
{
    json_t *way = json_pack("{s:s, s:s, s:i, s:s, s:s, s:n, s:n, s:s, s:s}", "address", shared, "family",
                            strchr(shared, ':') ? "IPv6" : "IPv4", "port", (int)strtol(port, NULL, 10), "service",
                            json_get_text(json_at(s->entry, "ports", port), "service"), "state", WAY_NOT_TESTED,
                            "witness", "age_ms", "cause", "", "fix", "");
    if (!is_meant)
        cause_set(way, json_string("it checks the nodes' health, but answers on no mail port"),
                  json_string("If it is a load balancer, let it listen on this address too, and open its firewall "
                              "to the nodes"));
    else if (!machine_judge(s, json_at(s->balancer, "addresses", shared), port, way))
        network_judge(s, shared, port, way);
    if (json_member_is(s->entry, "cut_off", OUTSIDE_SHARED))
        json_object_set_new(way, "only_shared", json_true());
    if (is_meant && !json_member_is(way, "state", WAY_FAILS))
        nodes_judge(s, port, way);
    return way;
}

/* ---- one load balancer ---- */

static void nodes_list(const struct subject *s, json_t *row)
{
    ELEMENTS_EACH(node, s->reports) {
        const char *name = json_get_text(node, "name");
        const bool is_checked = inventory_checker(s->entry, node) != NULL;
        bool is_used = false;
        if (!is_ready(node, NULL) || (!is_checked && !json_get_bool(node, "settled")))
            continue;
        KEYS_EACH(port, json_object_get(node, "ports"))
            is_used |= is_checked && !is_shut_out_of(s, node, port);
        json_array_append_new(json_object_get(row, is_used ? "uses" : "unused"), json_string(name));
        if (is_used || json_member_is(row, "state", WAY_FAILS))
            continue;
        if (is_checked)
            cause_set(row, json_sprintf("it cannot connect to the mail ports of %s", name),
                      json_string("Open them between the nodes"));
        else
            cause_set(row, json_sprintf("its health checks do not reach %s", name),
                      json_sprintf("Open the health port of %s to it, and %s", name,
                                   s->is_separate ? "compare its configuration with: mailctl balancer config haproxy"
                                                  : "see: journalctl -u merlion-balancer"));
    }
}

/* A port that is blocked on every node is no fault of this one. */
static json_t *blocked_port_find(const struct subject *s)
{
    KEYS_EACH(port, json_object_get(s->entry, "ports")) {
        bool is_blocked = false, is_open_elsewhere = false;
        ELEMENTS_EACH(entry, s->inventory) {
            const char *address = json_get_text(json_at(entry, "ports", port), "address");
            const struct evidence e = evidence_find(s, json_get_text(entry, "name"), address, port);
            is_blocked |= entry == s->entry && (e.level == LOST || e.level == NEVER);
            is_open_elsewhere |= e.level == ANSWERS && inventory_share_address(entry, s->entry);
        }
        if (is_blocked && is_open_elsewhere)
            return json_integer(strtol(port, NULL, 10));
    }
    return json_null();
}

static unsigned badness(const json_t *way)
{
    return json_member_is(way, "state", WAY_FAILS) ? 2 : !json_member_is(way, "state", WAY_WORKS);
}

static json_t *balancer_make(const struct subject *s)
{
    json_t *ways = json_array(), *worst = NULL;
    const bool is_meant = is_meant_to_answer(s), is_told = !s->is_separate && !json_get_bool(s->entry, "silent");
    KEYS_EACH(shared, json_object_get(s->balancer, "addresses"))
        KEYS_EACH(port, json_object_get(s->entry, "ports")) {
            json_t *way = way_make(s, shared, port, is_meant);
            json_array_append_new(ways, way);
            worst = !worst || badness(way) > badness(worst) ? way : worst;
        }
    const char *source = json_first_key(json_object_get(s->balancer, "sources"));
    json_t *row =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:o?, s:s, s:[], s:[], s:b, s:o, s:s, s:s, s:o}", "name", s->name, "kind",
                  s->is_separate ? "separate" : "node", "address", source ? source : "", "shared_address",
                  json_get_text(s->balancer, "group"), "state", worst ? json_get_text(worst, "state") : WAY_NOT_TESTED,
                  "holds", is_told ? json_boolean(inventory_holds(s->entry)) : NULL, "keepalived",
                  is_told ? json_get_text(s->balancer, "keepalived") : "unknown", "uses", "unused", "cut_off",
                  json_get_text(s->entry, "cut_off")[0] != 0, "blocked_port", blocked_port_find(s), "cause",
                  json_get_text(worst, "cause"), "fix", json_get_text(worst, "fix"), "ways", ways);
    if (is_meant)
        nodes_list(s, row);
    ELEMENTS_EACH(other, json_get_bool(row, "holds") && !json_member_is(row, "state", WAY_FAILS) ? s->inventory : NULL)
        if (other != s->entry && !json_get_bool(other, "silent") && inventory_holds(other) &&
            inventory_share_address(other, s->entry))
            cause_set(row, json_string("another node has the shared address too"),
                      json_string("Let VRRP (IP protocol 112) pass between them"));
    return row;
}

json_t *view_make(const json_t *reports, const json_t *inventory, int64_t clock_ms)
{
    json_t *view = json_array();
    ELEMENTS_EACH(entry, inventory) {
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
