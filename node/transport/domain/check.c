/* A check from its begin to its end: hosts first, as most of the rest is compared with them. */
#include "node/transport/domain/internal.h"

#include "base/clock.h"

#include <stdarg.h>
#include <stdio.h>

enum { TICK_MS = 250, DNS_MS = 1500 };

const char *const finding_state_names[] = {[FINDING_RIGHT] = "right",
                                           [FINDING_MISSING] = "missing",
                                           [FINDING_WRONG] = "wrong",
                                           [FINDING_UNKNOWN] = "unknown",
                                           [FINDING_NOTE] = "note"};

/* ---- the end ---- */

static void tick_closed(uv_handle_t *h)
{
    struct domain_check *c = h->data;
    domain_records_close(&c->records);
    mem_free(c);
}

static void check_end(struct domain_check *c)
{
    keys_settle(c);
    spf_settle(c);
    c->config.done(c->config.arg, &c->findings);
    LIST_EACH_OF(struct part, p, &c->parts, place) {
        fetch_cancel(&p->fetch);
        spf_free(&p->spf);
    }
    for (unsigned i = 0; i < c->probe_n; i++)
        greeting_cancel(&c->probes[i].greeting);
    fetch_client_free(&c->http);
    dns_free(&c->dns);
    SSL_CTX_free(c->tls);
    uv_close((uv_handle_t *)&c->tick, tick_closed);
}

/* What is not known by then stays so. The node may end meanwhile, too. */
static void tick(uv_timer_t *t)
{
    struct domain_check *c = t->data;
    int64_t now = clock_steady_ms();
    for (unsigned i = 0; i < c->probe_n && (now >= c->probes_until_ms || now >= c->until_ms); i++)
        greeting_expire(&c->probes[i].greeting);
    if (c->open == 0 || now >= c->until_ms || !c->config.services->replication)
        check_end(c);
}

/* ---- parts and findings ---- */

struct domain_finding *finding_new(struct domain_check *c, const char *name, const char *type,
                                   const struct domain_record *r)
{
    struct domain_finding *f = arena_alloc(&c->records.arena, sizeof *f);
    f->name = name;
    f->type = type;
    f->write = r;
    finding_set(f, FINDING_UNKNOWN, "DNS lookup timed out: try again");
    list_append(&c->findings, &f->place);
    return f;
}

static void finding_set_v(struct domain_finding *f, enum finding_state state, const char *format, va_list ap)
{
    f->state = state != FINDING_RIGHT && f->write && f->write->advisory ? FINDING_NOTE : state;
    f->code = NULL;
    vsnprintf(f->what, sizeof f->what, format, ap);
}

void finding_set(struct domain_finding *f, enum finding_state state, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    finding_set_v(f, state, format, ap);
    va_end(ap);
}

static void finding_set_absent(struct domain_finding *f)
{
    finding_set(f, f->write && f->write->optional ? FINDING_NOTE : FINDING_MISSING, "no record found");
    f->code = "absent";
}

void finding_set_without(struct domain_finding *f, const struct dns_answer *a)
{
    if (a->result == DNS_TEMPORARY)
        finding_set(f, FINDING_UNKNOWN, "DNS lookup failed: %s", a->why);
    else
        finding_set_absent(f);
}

struct part *part_new(struct domain_check *c, struct domain_finding *f)
{
    struct part *p = arena_alloc(&c->records.arena, sizeof *p);
    p->check = c;
    p->finding = f;
    list_append(&c->parts, &p->place);
    c->open++;
    return p;
}

void part_ask(struct part *p, enum dns_kind kind, const char *name, part_got *got)
{
    p->lookup.done = got;
    dns_ask(p->check->dns, kind, name, &p->lookup);
}

void part_over(struct part *p)
{
    if (--p->check->open == 0) /* the resolver calls us: it goes with the next turn */
        uv_timer_start(&p->check->tick, tick, 0, 0);
}

void part_end(struct part *p, enum finding_state state, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    finding_set_v(p->finding, state, format, ap);
    va_end(ap);
    part_over(p);
}

void part_end_absent(struct part *p)
{
    finding_set_absent(p->finding);
    part_over(p);
}

void part_end_without(struct part *p, const struct dns_answer *a)
{
    finding_set_without(p->finding, a);
    part_over(p);
}

/* ---- hosts ---- */

bool host_has(const struct host *h, const char *address)
{
    for (unsigned i = 0; i < h->n; i++)
        if (strcmp(h->addresses[i], address) == 0)
            return true;
    return false;
}

/* The last one: all the rest begins. */
static void host_done(struct domain_check *c)
{
    if (c->open > 1)
        return;
    senders_find(c);
    reverse_judge(c);
    records_judge(c);
}

void host_take(struct host *h, struct arena *a, const struct dns_answer *answer)
{
    h->unknown = answer->result == DNS_TEMPORARY;
    h->n = answer->result == DNS_FOUND ? answer->n : 0;
    h->addresses = arena_alloc(a, (h->n + 1) * sizeof h->addresses[0]);
    for (unsigned i = 0; i < h->n; i++)
        memcpy(h->addresses[i], answer->addresses[i], sizeof h->addresses[i]);
}

static void host_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    struct host *h = p->host;
    host_take(h, &p->check->records.arena, a);
    host_done(p->check);
    if (h->n)
        part_end(p, FINDING_RIGHT, "%s%s", h->addresses[0], h->n > 1 ? " and others" : "");
    else if (h->unknown)
        part_end_without(p, a);
    else
        part_end(p, FINDING_MISSING, "no address found: publish an A or AAAA record");
}

static struct host *host_add(struct domain_check *c, const char *name, bool is_node)
{
    for (unsigned i = 0; i < c->host_n; i++)
        if (slice_ieq(slice_str(c->hosts[i].name), slice_str(name)))
            return &c->hosts[i];
    struct host *h = &c->hosts[c->host_n++];
    *h = (struct host){.name = name, .is_node = is_node};
    return h;
}

static void hosts_ask(struct domain_check *c)
{
    for (unsigned i = 0; i < c->records.host_n; i++)
        host_add(c, c->records.hosts[i], true)->sends |= !c->records.no_deliveries[i];
    if (c->records.clients)
        c->clients = host_add(c, c->records.clients, false);
    for (unsigned i = 0; i < c->host_n; i++) {
        struct part *p = part_new(c, finding_new(c, c->hosts[i].name, "A, AAAA", NULL));
        p->host = &c->hosts[i];
    }
    LIST_EACH_OF(struct part, p, &c->parts, place)
        part_ask(p, DNS_ADDRESSES, p->host->name, host_got);
    if (c->host_n == 0)
        records_judge(c);
}

/* ---- the begin ---- */

int domain_check_begin(const struct domain_check_config *config, struct domain_records *r, struct err_detail *e)
{
    struct domain_check *c = mem_zalloc(sizeof *c);
    c->config = *config;
    c->records = *r;
    list_init(&c->parts);
    list_init(&c->findings);
    int rc = dns_new(&config->loop->uv, &(struct dns_config){.servers = config->resolvers, .timeout_ms = DNS_MS},
                     &c->dns, e);
    if (rc) {
        domain_records_close(&c->records);
        mem_free(c);
        return rc;
    }
    c->until_ms = clock_steady_ms() + DOMAIN_CHECK_MS;
    loop_timer_init(&config->loop->uv, &c->tick, c);
    uv_timer_start(&c->tick, tick, TICK_MS, TICK_MS);
    hosts_ask(c);
    return 0;
}
