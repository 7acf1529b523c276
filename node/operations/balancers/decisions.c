#include "node/operations/balancers/decisions.h"

#include "node/operations/balancers/inventory.h"
#include "node/operations/balancers/view.h"

const json_t *balancer_find(const json_t *view, const char *name)
{
    for (size_t i = 0; i < json_array_size(view); i++)
        if (json_member_is(json_array_get(view, i), "name", name))
            return json_array_get(view, i);
    return NULL;
}

bool balancer_is_partner(const json_t *own, const json_t *other)
{
    return own && other && own != other && json_member_is(other, "kind", "node") &&
           json_member_is(other, "shared_address", json_get_text(own, "shared_address"));
}

/* The state of the load balancer's way with the same address and port. It fails if there is none. */
static const char *counterpart_state(const json_t *balancer, const json_t *way)
{
    const json_t *ways = json_object_get(balancer, "ways");
    for (size_t i = 0; i < json_array_size(ways); i++) {
        const json_t *other = json_array_get(ways, i);
        if (json_get_int(other, "port") == json_get_int(way, "port") &&
            json_member_is(other, "address", json_get_text(way, "address")))
            return json_get_text(other, "state");
    }
    return WAY_FAILS;
}

/* What a move of the address would change. */
struct change {
    bool gains, loses;
};

static struct change change_find(const json_t *from, const json_t *to)
{
    struct change c = {0};
    const json_t *ways = json_object_get(from, "ways");
    for (size_t i = 0; i < json_array_size(ways); i++) {
        const json_t *way = json_array_get(ways, i);
        if (json_member_is(way, "state", WAY_FAILS))
            c.gains |= strcmp(counterpart_state(to, way), WAY_WORKS) == 0;
        else
            c.loses |= strcmp(counterpart_state(to, way), WAY_FAILS) == 0;
    }
    return c;
}

static size_t ways_count(const json_t *balancer, const char *state)
{
    const json_t *ways = json_object_get(balancer, "ways");
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(ways); i++)
        n += json_member_is(json_array_get(ways, i), "state", state);
    return n;
}

static bool fails_everywhere(const json_t *balancer)
{
    return ways_count(balancer, WAY_FAILS) == json_array_size(json_object_get(balancer, "ways"));
}

const json_t *balancer_better(const json_t *view, const json_t *own)
{
    /* Standing aside puts keepalived into its fault state, which would hide a real one. */
    const bool is_out = json_member_is(own, "keepalived", "fault") || json_member_is(own, "keepalived", "stopped");
    for (size_t i = 0; !is_out && json_member_is(own, "state", WAY_FAILS) && i < json_array_size(view); i++) {
        const json_t *other = json_array_get(view, i);
        if (!balancer_is_partner(own, other) || !json_member_is(other, "keepalived", "backup") ||
            json_get_bool(other, "holds"))
            continue;
        const struct change c = change_find(own, other);
        if (c.gains && !c.loses)
            return other;
    }
    return NULL;
}

bool balancer_has_sound_standby(const json_t *view, const json_t *own)
{
    for (size_t i = 0; !json_get_bool(own, "holds") && i < json_array_size(view); i++) {
        const json_t *other = json_array_get(view, i);
        if (balancer_is_partner(own, other) && json_member_is(other, "keepalived", "backup") &&
            json_member_is(other, "state", WAY_WORKS))
            return true;
    }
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
    for (size_t i = 0; i < json_array_size(view); i++) {
        const json_t *other = json_array_get(view, i);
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

bool balancer_lacks_standby(const json_t *view, const json_t *own)
{
    bool has_partner = false;
    for (size_t i = 0; i < json_array_size(view); i++) {
        const json_t *other = json_array_get(view, i);
        if (!balancer_is_partner(own, other) || json_is_null(json_object_get(other, "holds")))
            continue;
        if (!fails_everywhere(other))
            return false;
        has_partner = true;
    }
    return has_partner && json_get_bool(own, "holds") && !fails_everywhere(own);
}

static bool is_confined_to(const json_t *balancer, const char *node)
{
    const json_t *ways = json_object_get(balancer, "ways");
    for (size_t i = 0; node[0] && i < json_array_size(ways); i++)
        if (json_member_is(json_array_get(ways, i), "only_node", node))
            return true;
    return false;
}

bool balancers_use_only(const json_t *view, const char *node)
{
    unsigned separate = 0, confined = 0;
    for (size_t i = 0; i < json_array_size(view); i++) {
        const json_t *b = json_array_get(view, i);
        if (json_get_bool(b, "holds") && is_confined_to(b, node))
            return true;
        if (json_member_is(b, "kind", "separate") && !fails_everywhere(b)) {
            separate++;
            confined += is_confined_to(b, node);
        }
    }
    return separate > 0 && confined == separate;
}

/* ---- notices ---- */

/* "all ports", or those of each family: "IPv4 993, 995, IPv6 993". */
static void failures_list(const json_t *balancer, struct buf *out)
{
    const json_t *ways = json_object_get(balancer, "ways");
    const char *family = "";
    for (size_t i = 0; !fails_everywhere(balancer) && i < json_array_size(ways); i++) {
        const json_t *way = json_array_get(ways, i);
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

static void notice_add(json_t *notices, const char *code, const json_t *balancer, json_t *nodes, json_t *text)
{
    if (json_member_is(balancer, "kind", "node"))
        json_array_insert(nodes, 0, json_object_get(balancer, "name"));
    json_array_append_new(notices, json_pack("{s:s, s:o, s:o}", "code", code, "nodes", nodes, "text", text));
}

/* A node whose own load balancer fails has a notice already, and one firewall usually causes both. */
static bool omits_sound_node(const json_t *view, const json_t *balancer)
{
    const json_t *unused = json_object_get(balancer, "unused");
    for (size_t i = 0; i < json_array_size(unused); i++)
        if (!json_member_is(balancer_find(view, json_string_value(json_array_get(unused, i))), "state", WAY_FAILS))
            return true;
    return false;
}

void balancers_notices(const json_t *view, const json_t *reports, json_t *notices)
{
    for (size_t i = 0; i < json_array_size(view); i++) {
        const json_t *b = json_array_get(view, i), *report = balancer_find(reports, json_get_text(b, "name"));
        const char *name = json_get_text(b, "name"), *cause = json_get_text(b, "cause"), *fix = json_get_text(b, "fix");
        struct buf ports = {0};
        if (json_get_bool(report, "silent"))
            continue; /* a problem of its own */
        failures_list(b, &ports);
        if (json_member_is(b, "state", WAY_FAILS))
            notice_add(notices, "way-in-fails", b, json_array(),
                       json_sprintf("the load balancer %s fails on %s: %s. %s", name, (const char *)buf_slice(&ports).p,
                                    cause, fix));
        else if (omits_sound_node(view, b))
            notice_add(notices, "balancer-omits-node", b, json_copy(json_object_get(b, "unused")),
                       json_sprintf("the load balancer %s does not use all nodes: %s. %s", name, cause, fix));
        if (json_is_true(json_at(report, "balancer", "local_rejected")))
            notice_add(notices, "balancer-lines-rejected", b, json_array(),
                       json_sprintf("%s: /etc/merlion/haproxy-local.cfg has an error, and is not in effect. See: "
                                    "journalctl -u merlion-balancer",
                                    name));
        buf_close(&ports);
    }
}
