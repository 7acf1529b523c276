/* What follows from the view of the load balancers. Pure. */
#include "node/operations/balancers/view.h"

const json_t *balancer_find(const json_t *view, const char *name)
{
    ELEMENTS_EACH(balancer, view)
        if (json_member_is(balancer, "name", name))
            return balancer;
    return NULL;
}

bool balancer_is_partner(const json_t *own, const json_t *other)
{
    return own && other && own != other && json_member_is(other, "kind", "node") &&
           json_member_is(other, "shared_address", json_get_text(own, "shared_address"));
}

static bool fails_everywhere(const json_t *balancer)
{
    const json_t *ways = json_object_get(balancer, "ways");
    return elements_count(ways, "state", WAY_FAILS) == json_array_size(ways);
}

static bool is_standby(const json_t *own, const json_t *other)
{
    return balancer_is_partner(own, other) && json_member_is(other, "keepalived", "backup");
}

const json_t *balancer_other_holder(const json_t *view, const json_t *own)
{
    ELEMENTS_EACH(other, view)
        if (balancer_is_partner(own, other) && json_get_bool(other, "holds"))
            return other;
    return NULL;
}

const json_t *balancer_standby(const json_t *view, const json_t *own, const json_t *except)
{
    ELEMENTS_EACH(other, view)
        if (other != except && is_standby(own, other))
            return other;
    return NULL;
}

/* What a move of the address would change. A way that `to` lacks fails there. */
struct change {
    bool gains, loses;
};

static struct change change_find(const json_t *from, const json_t *to)
{
    struct change c = {.gains =
                           json_get_bool(from, "cut_off") && !fails_everywhere(to)}; /* `to` may have no witness left */
    WAYS_EACH(way, from) {
        const char *then = WAY_FAILS;
        WAYS_EACH(other, to)
            if (json_get_int(other, "port") == json_get_int(way, "port") &&
                json_member_is(other, "address", json_get_text(way, "address")))
                then = json_get_text(other, "state");
        c.gains |= json_member_is(way, "state", WAY_FAILS) && strcmp(then, WAY_WORKS) == 0;
        c.loses |= !json_member_is(way, "state", WAY_FAILS) && strcmp(then, WAY_FAILS) == 0;
    }
    return c;
}

const json_t *balancer_better(const json_t *view, const json_t *own)
{
    /* Standing aside puts keepalived into its fault state, which would hide a real one. */
    const bool is_out = json_member_is(own, "keepalived", "fault") || json_member_is(own, "keepalived", "stopped");
    if (is_out || !json_member_is(own, "state", WAY_FAILS))
        return NULL;
    ELEMENTS_EACH(other, view) {
        const struct change c = change_find(own, other);
        if (is_standby(own, other) && !json_get_bool(other, "holds") && c.gains && !c.loses)
            return other;
    }
    return NULL;
}

bool balancer_has_sound_standby(const json_t *view, const json_t *own)
{
    ELEMENTS_EACH(other, view)
        if (!json_get_bool(own, "holds") && is_standby(own, other) && json_member_is(other, "state", WAY_WORKS))
            return true;
    return false;
}

/* A node that drains or is silent may stop at any moment. */
static bool is_staying(const json_t *reports, const json_t *balancer)
{
    const json_t *report = balancer_find(reports, json_get_text(balancer, "name"));
    return json_get_bool(report, "listening") && !json_get_bool(report, "silent");
}

bool balancer_is_last(const json_t *view, const json_t *reports, const json_t *own)
{
    bool has_partner = false, has_other_address = false;
    ELEMENTS_EACH(other, view) {
        const bool serves = other != own && !fails_everywhere(other);
        if (!balancer_is_partner(own, other))
            has_other_address |= serves;
        else if (serves &&
                 (json_get_bool(other, "holds") || (is_staying(reports, other) && !change_find(own, other).loses)))
            return false;
        else
            has_partner = true;
    }
    return !fails_everywhere(own) && (has_partner || !has_other_address);
}

bool balancer_has_ready_node(const json_t *own)
{
    return json_array_size(json_object_get(own, "uses")) + json_array_size(json_object_get(own, "unused")) > 0;
}

const char *balancer_address_fault(const json_t *view, const json_t *reports, const json_t *own, bool is_complete)
{
    const json_t *report = balancer_find(reports, json_get_text(own, "name"));
    unsigned partners = 0, silent = 0, failing = 0;
    ELEMENTS_EACH(other, view) {
        if (!balancer_is_partner(own, other))
            continue;
        const bool is_silent = json_is_null(json_object_get(other, "holds")); /* it may have the address meanwhile */
        partners++;
        silent += is_silent;
        failing += !is_silent && fails_everywhere(other) && is_staying(reports, other);
    }
    if (!is_staying(reports, own) || !balancer_has_ready_node(own))
        return "";
    if (!inventory_checker(report, report))
        return "its load balancer is not running, so it cannot take the shared address. See: systemctl status "
               "merlion-balancer";
    if (!json_get_bool(own, "holds"))
        return is_complete && !silent && !balancer_other_holder(view, own)
                   ? "no node has the shared address, so clients cannot connect. See: journalctl -u keepalived"
                   : "";
    if (balancer_other_holder(view, own))
        return "it has the shared address, and so does another node. Let VRRP (IP protocol 112) pass between them";
    if (is_complete && failing && failing == partners - silent && !fails_everywhere(own))
        return "no other load balancer could serve clients if this one failed";
    return "";
}

bool balancers_use_only(const json_t *view, const char *node)
{
    unsigned separate = 0, confined = 0;
    ELEMENTS_EACH(b, view) {
        const bool counts = json_member_is(b, "kind", "separate") && !fails_everywhere(b);
        const bool is_confined = node[0] && elements_count(json_object_get(b, "ways"), "only_node", node);
        if (is_confined && json_get_bool(b, "holds"))
            return true;
        separate += counts;
        confined += counts && is_confined;
    }
    return separate > 0 && confined == separate;
}

/* ---- conditions ---- */

/* "all ports", or those of each family: "IPv4 993, 995, IPv6 993". */
static void failures_list(const json_t *balancer, struct buf *out)
{
    const char *family = "";
    WAYS_EACH(way, fails_everywhere(balancer) ? NULL : balancer) {
        if (!json_member_is(way, "state", WAY_FAILS))
            continue;
        buf_append_str(out, buf_len(out) ? ", " : "");
        if (!json_member_is(way, "family", family))
            buf_printf(out, "%s port ", family = json_get_text(way, "family"));
        buf_printf(out, "%d", (int)json_get_int(way, "port"));
    }
    buf_append_str(out, buf_len(out) ? "" : "all ports");
    buf_append_byte(out, 0);
}

void balancer_conditions(const json_t *view, const json_t *reports, const json_t *own, struct conditions *out)
{
    const char *name = json_get_text(own, "name"), *cause = json_get_text(own, "cause"),
               *fix = json_get_text(own, "fix");
    const json_t *report = balancer_find(reports, name);
    /* Maintenance stops the load balancer of a drained node, and one that is cut off has a condition for that. */
    const bool is_excused = report && (!is_staying(reports, own) || json_get_bool(own, "cut_off"));
    AUTO_BUF ports = {};
    bool omits_sound_node = false; /* otherwise one firewall usually causes both conditions */
    ELEMENTS_EACH(node, json_object_get(own, "unused"))
        omits_sound_node |= !json_member_is(balancer_find(view, json_string_value(node)), "state", WAY_FAILS);
    failures_list(own, &ports);
    if (!is_excused && json_member_is(own, "state", WAY_FAILS))
        condition_add_for(out, CONDITION_WAY_IN_FAILS, name, "the load balancer %s fails on %s: %s. %s", name,
                          (const char *)buf_slice(&ports).p, cause, fix);
    else if (!is_excused && omits_sound_node)
        condition_add_for(out, CONDITION_BALANCER_OMITS_NODE, name,
                          "the load balancer %s does not use all nodes: %s. %s", name, cause, fix);
    if (json_get_int(own, "blocked_port"))
        condition_add_for(out, CONDITION_MAIL_PORT_BLOCKED, name, "the other nodes cannot connect to its port %lld",
                          json_get_int(own, "blocked_port"));
    if (json_is_true(json_at(report, "balancer", "local_rejected")))
        condition_add_for(
            out, CONDITION_BALANCER_LINES_REJECTED, name,
            "/etc/merlion/haproxy-local.cfg has an error, and is not in effect. See: journalctl -u merlion-balancer");
}
