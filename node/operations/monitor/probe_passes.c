#include "node/operations/monitor/probe_passes.h"

#include "node/operations/monitor/uptime_store.h"
#include "store/attribute_value.h"

#include <stdio.h>

enum { VERSION = 1 };

void probe_passes_decode(struct slice record, struct probe_pass passes[PROBE_PROTOCOLS])
{
    struct reader in = {.in = record};
    if (record.n == 0 || read_u8(&in) != VERSION)
        return;
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        passes[i].routes |= read_u8(&in);
        uint16_t port = read_u16(&in);
        if (passes[i].tagged_port == 0)
            passes[i].tagged_port = port;
    }
}

void probe_passes_encode(const struct probe_pass passes[PROBE_PROTOCOLS], struct buf *out)
{
    buf_put_u8(out, VERSION);
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        buf_put_u8(out, passes[i].routes);
        buf_put_u16(out, passes[i].tagged_port);
    }
}

static bool found_note(void *is_found, struct slice, struct slice)
{
    *(bool *)is_found = true;
    return false;
}

static bool record_take(void *passes, struct slice, struct slice value)
{
    probe_passes_decode(value, passes);
    return true;
}

static void pass_merge(struct probe_passes *p, enum probe_protocol protocol, struct probe_pass pass)
{
    struct probe_pass *own = &p->own[protocol];
    p->is_dirty |= (pass.routes & ~own->routes) || (pass.tagged_port && pass.tagged_port != own->tagged_port);
    own->routes |= pass.routes;
    if (pass.tagged_port)
        own->tagged_port = pass.tagged_port;
}

static void uptime_records_merge(struct probe_passes *p, struct store_view *v)
{
    bool has_record = false;
    unsigned internal, public;
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(PROBE_PASSES_PREFIX), (struct slice){0}, found_note,
                         &has_record);
    if (has_record)
        return;
    uptime_store_passes(v, &internal, &public);
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        unsigned routes = (internal >> i & 1) * PROBE_ROUTE_INTERNAL | (public >> i & 1) * PROBE_ROUTE_PUBLIC;
        pass_merge(p, i, (struct probe_pass){.routes = (uint8_t)routes});
    }
}

struct probe_history probe_passes_read(struct probe_passes *p, struct store_view *v, const struct probe_plan *plan)
{
    char key[sizeof p->key];
    struct probe_history history;
    struct probe_pass stored[PROBE_PROTOCOLS] = {};
    (void)snprintf(key, sizeof key, PROBE_PASSES_PREFIX "%s", plan->public_name);
    probe_passes_decode(attribute_value(v, owner_cluster(), key), stored);
    if (!plan->public_name[0]) /* so that clearing clients.server does not turn the alarms off */
        store_attribute_each(v, owner_cluster(), slice_str(key), (struct slice){}, record_take, stored);
    if (!p->is_read || strcmp(p->name, plan->public_name) != 0) {
        memcpy(p->name, plan->public_name, sizeof p->name);
        memset(p->own, 0, sizeof p->own);
        p->is_read = p->is_dirty = true;
    }
    uptime_records_merge(p, v);
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        unsigned routes = stored[i].routes | p->own[i].routes;
        uint16_t port = plan->targets[i].port;
        history.has_passed[i] = plan->public_address ? routes & PROBE_ROUTE_PUBLIC : routes;
        history.needs_tag[i] = !history.has_passed[i] || i >= PROBE_FIRST_PROTOCOLS || port == stored[i].tagged_port ||
                               port == p->own[i].tagged_port;
    }
    return history;
}

struct probe_history probe_history_read(struct store_view *v, const struct probe_plan *plan)
{
    return probe_passes_read(&(struct probe_passes){}, v, plan);
}

void probe_passes_add(struct probe_passes *p, const struct probe_plan *plan, enum probe_protocol protocol,
                      bool is_tagged)
{
    struct probe_pass pass = {.routes = plan->public_address ? PROBE_ROUTE_PUBLIC : PROBE_ROUTE_INTERNAL};
    /* A node's own listeners say nothing about what else is behind the load balancer. */
    if (is_tagged && !plan->is_local)
        pass.tagged_port = plan->targets[protocol].port;
    if (strcmp(p->name, plan->public_name) == 0)
        pass_merge(p, protocol, pass);
}

/* There is one round, which begins at once, so `own` belongs to `key`. */
static int record_merge(struct attribute_update *u, struct store_view *, struct slice stored)
{
    struct probe_pass passes[PROBE_PROTOCOLS];
    AUTO_BUF merged = {};
    memcpy(passes, container_of(u, struct probe_passes, update)->own, sizeof passes);
    probe_passes_decode(stored, passes);
    probe_passes_encode(passes, &merged);
    if (!slice_eq(stored, buf_slice(&merged)))
        attribute_update_write(u, buf_slice(&merged));
    return 0;
}

static void record_written(struct attribute_update *u, enum attribute_update_outcome, int status)
{
    struct probe_passes *p = container_of(u, struct probe_passes, update);
    p->is_writing = false;
    p->is_dirty |= status != 0;
}

void probe_passes_replicate(struct probe_passes *p, struct services *s, struct task_queue *home)
{
    if (!p->is_dirty || p->is_writing)
        return;
    p->is_dirty = false;
    p->is_writing = true;
    (void)snprintf(p->key, sizeof p->key, PROBE_PASSES_PREFIX "%s", p->name);
    p->update = (struct attribute_update){.services = s,
                                          .home = home,
                                          .owner = owner_cluster(),
                                          .name = p->key,
                                          .rounds_max = 1,
                                          .decide = record_merge,
                                          .done = record_written};
    attribute_update_start(&p->update);
}
