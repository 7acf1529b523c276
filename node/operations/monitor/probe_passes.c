#include "node/operations/monitor/probe_passes.h"

#include "node/core/cluster/writes.h"
#include "node/operations/monitor/uptime_store.h"

#include <stdio.h>

#define PREFIX "probe.passed/"

enum { VERSION = 1, KEY_SIZE = sizeof PREFIX + PROBE_HOSTS_SIZE, WRITE_WAIT_MS = 2000 };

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

static struct slice key_make(const char *name, char key[KEY_SIZE])
{
    (void)snprintf(key, KEY_SIZE, PREFIX "%s", name);
    return slice_str(key);
}

static bool found_note(void *is_found, struct slice name, struct slice value)
{
    (void)name, (void)value;
    *(bool *)is_found = true;
    return false;
}

static bool record_take(void *passes, struct slice name, struct slice value)
{
    (void)name;
    probe_passes_decode(value, passes);
    return true;
}

static void pass_merge(struct probe_passes *p, enum probe_protocol protocol, struct probe_pass pass)
{
    struct probe_pass *own = &p->own[protocol];
    p->changes += (pass.routes & ~own->routes) || (pass.tagged_port && pass.tagged_port != own->tagged_port);
    own->routes |= pass.routes;
    if (pass.tagged_port)
        own->tagged_port = pass.tagged_port;
}

static void uptime_records_merge(struct probe_passes *p, struct store_view *v)
{
    bool has_record = false;
    unsigned internal, public;
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(PREFIX), (struct slice){0}, found_note, &has_record);
    if (has_record)
        return;
    uptime_store_passes(v, &internal, &public);
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        unsigned routes = (internal >> i & 1) * PROBE_ROUTE_INTERNAL | (public >> i & 1) * PROBE_ROUTE_PUBLIC;
        pass_merge(p, i, (struct probe_pass){.routes = (uint8_t)routes});
    }
}

void probe_passes_read(struct probe_passes *p, struct store_view *v, const struct probe_plan *plan,
                       struct probe_history *history_r)
{
    char key[KEY_SIZE];
    struct slice record;
    struct probe_pass stored[PROBE_PROTOCOLS] = {{0}};
    (void)store_attribute_get(v, owner_cluster(), key_make(plan->public_name, key), &record);
    probe_passes_decode(record, stored);
    if (!plan->public_name[0]) /* so that clearing clients.server does not turn the alarms off */
        store_attribute_each(v, owner_cluster(), SLICE_LITERAL(PREFIX), (struct slice){0}, record_take, stored);
    pthread_mutex_lock(&p->lock);
    if (p->changes == 0 || strcmp(p->name, plan->public_name) != 0) {
        memcpy(p->name, plan->public_name, sizeof p->name);
        memset(p->own, 0, sizeof p->own);
        p->changes++;
    }
    uptime_records_merge(p, v);
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        unsigned routes = stored[i].routes | p->own[i].routes;
        uint16_t port = plan->targets[i].port;
        history_r->has_passed[i] = plan->public_address ? routes & PROBE_ROUTE_PUBLIC : routes;
        history_r->needs_tag[i] = !history_r->has_passed[i] || i >= PROBE_FIRST_PROTOCOLS ||
                                  port == stored[i].tagged_port || port == p->own[i].tagged_port;
    }
    pthread_mutex_unlock(&p->lock);
}

struct probe_history probe_history_read(struct store_view *v, const struct probe_plan *plan)
{
    struct probe_passes none;
    struct probe_history history;
    probe_passes_init(&none);
    probe_passes_read(&none, v, plan, &history);
    probe_passes_close(&none);
    return history;
}

void probe_passes_add(struct probe_passes *p, const struct probe_plan *plan, enum probe_protocol protocol,
                      bool is_tagged)
{
    struct probe_pass pass = {.routes = plan->public_address ? PROBE_ROUTE_PUBLIC : PROBE_ROUTE_INTERNAL};
    /* A node's own listeners say nothing about what else is behind the load balancer. */
    if (is_tagged && !plan->is_local)
        pass.tagged_port = plan->targets[protocol].port;
    pthread_mutex_lock(&p->lock);
    if (strcmp(p->name, plan->public_name) == 0)
        pass_merge(p, protocol, pass);
    pthread_mutex_unlock(&p->lock);
}

static int record_write(struct services *s, struct slice key, struct probe_pass passes[PROBE_PROTOCOLS])
{
    struct store_view *v;
    struct arena arena = {0};
    struct buf merged = {0};
    struct slice stored;
    struct err_detail e;
    Merlion__Command command;
    if (store_view_open(s->store, &v))
        return ERR_UNAVAILABLE;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    (void)store_attribute_get(v, owner_cluster(), key, &stored);
    probe_passes_decode(stored, passes);
    probe_passes_encode(passes, &merged);
    if (!slice_eq(stored, buf_slice(&merged)))
        attribute_change_expect(&arena, attributes_command_add(&arena, set, owner_cluster(), key, buf_slice(&merged)),
                                stored);
    store_view_close(&v);
    int rc = set->n_changes ? write_command_within(s, WRITE_WAIT_MS, &command, &e) : 0;
    buf_close(&merged);
    arena_close(&arena);
    return rc;
}

void probe_passes_replicate(struct probe_passes *p, struct services *s)
{
    char text[KEY_SIZE];
    struct probe_pass passes[PROBE_PROTOCOLS];
    pthread_mutex_lock(&p->lock);
    uint64_t changes = p->changes;
    struct slice key = key_make(p->name, text);
    memcpy(passes, p->own, sizeof passes);
    pthread_mutex_unlock(&p->lock);
    if (changes != p->replicated && record_write(s, key, passes) == 0)
        p->replicated = changes;
}

void probe_passes_init(struct probe_passes *p)
{
    *p = (struct probe_passes){0};
    pthread_mutex_init(&p->lock, NULL);
}

void probe_passes_close(struct probe_passes *p)
{
    pthread_mutex_destroy(&p->lock);
}
