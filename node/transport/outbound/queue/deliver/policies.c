#include "node/transport/outbound/queue/deliver/policies.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/transport/outbound/queue/deliver/web.h"

#include <stdio.h>

static const char no_policy[] = "the response is not a valid MTA-STS policy";

struct policy_domain {
    struct policies *all;
    struct list age;     /* age: the one whose policy came first is first */
    struct list waiting; /* policy_lookup's */
    struct list news;    /* in policies.news */
    bool busy;
    char id[STS_ID_MAX + 1], next_id[STS_ID_MAX + 1]; /* of what is kept, of what is being fetched */
    struct buf text;
    struct sts_policy policy;                     /* in text */
    int64_t until_ms, refresh_ms, rests_until_ms; /* steady; refresh: early enough that it does not run out */
    const char *trouble;                          /* of what could not be fetched, while it rests */
    struct dns_lookup lookup;
    struct web web;
    char name[DNS_NAME_MAX + 16], host[DNS_NAME_MAX + 16]; /* host: "mta-sts.NAME" */
    char url[DNS_NAME_MAX + 64];
};

static size_t size_of(const struct policy_domain *d)
{
    return sizeof *d + buf_len(&d->text);
}

static void domain_free(struct policy_domain *d)
{
    d->all->octets -= size_of(d);
    hash_table_remove(&d->all->domains, slice_str(d->name));
    list_remove(&d->age);
    list_remove(&d->news);
    dns_cancel(&d->lookup);
    web_cancel(&d->web);
    buf_close(&d->text);
    mem_free(d);
}

static void policy_take(struct policy_domain *d, struct slice text, int64_t left_ms)
{
    int64_t now = clock_steady_ms();
    d->all->octets -= size_of(d);
    buf_set(&d->text, text);
    d->all->octets += size_of(d);
    sts_policy_parse(buf_slice(&d->text), &d->policy);
    d->until_ms = now + left_ms;
    d->refresh_ms = now + left_ms / 2;
    list_remove(&d->age);
    list_append(&d->all->age, &d->age);
}

/* As if we had had it all the while. */
static void recall(struct policy_domain *d)
{
    struct policy_memory m = {.left_ms = 0};
    struct sts_policy p;
    if (d->all->recall && d->all->recall(d->all->recall_arg, d->name, &m) && sts_policy_parse(buf_slice(&m.text), &p)) {
        policy_take(d, buf_slice(&m.text), m.left_ms);
        memcpy(d->id, m.id, sizeof d->id);
    }
    buf_close(&m.text);
}

static struct policy_domain *domain_get(struct policies *all, const char *name)
{
    struct policy_domain *d = hash_table_get(&all->domains, slice_str(name));
    if (d)
        return d;
    d = mem_zalloc(sizeof *d);
    d->all = all;
    snprintf(d->name, sizeof d->name, "%s", name);
    snprintf(d->host, sizeof d->host, "mta-sts.%.*s", DNS_NAME_MAX, name);
    snprintf(d->url, sizeof d->url, "https://%s/.well-known/mta-sts.txt", d->host);
    list_init(&d->waiting);
    list_init(&d->news);
    hash_table_put(&all->domains, slice_str(d->name), d);
    list_append(&all->age, &d->age);
    all->octets += size_of(d);
    recall(d);
    return d;
}

/* ---- the end of a round ---- */

static void room_make(struct policies *all)
{
    LIST_EACH_OF(struct policy_domain, d, &all->age, age) {
        if (all->octets <= POLICIES_OCTETS)
            return;
        if (!d->busy)
            domain_free(d);
    }
}

static void settle(struct policy_domain *d)
{
    struct policies *all = d->all;
    int64_t now = clock_steady_ms();
    bool in_force = d->until_ms > now;
    while (!list_empty(&d->waiting)) { /* who asks again from inside is answered here, too */
        struct policy_lookup *l = container_of(d->waiting.next, struct policy_lookup, link);
        list_remove(&l->link);
        l->trouble = d->rests_until_ms > now ? d->trouble : NULL;
        l->done(l, in_force ? &d->policy : NULL);
    }
    d->busy = false;
    if (!in_force && d->rests_until_ms <= now)
        domain_free(d);
    room_make(all);
}

/* ---- fetching ---- */

static const char *came(struct web *w, const struct fetch_response *a)
{
    struct policy_domain *d = container_of(w, struct policy_domain, web);
    struct sts_policy p;
    if (!sts_policy_parse(a->body, &p))
        return no_policy;
    policy_take(d, a->body, (int64_t)p.max_age_s * 1000);
    memcpy(d->id, d->next_id, sizeof d->id);
    list_remove(&d->news);
    list_append(&d->all->news, &d->news);
    return NULL;
}

/* Whatever was kept stays in force. */
static void not_fetched(struct policy_domain *d, const char *why)
{
    d->trouble = why == no_policy                    ? "sts-policy-invalid"
                 : d->web.fetch.certificate_rejected ? "sts-webpki-invalid"
                                                     : "sts-policy-fetch-error";
    d->rests_until_ms = clock_steady_ms() + POLICIES_REST_MS;
    log_event(LOG_WARN, "an MTA-STS policy cannot be fetched", LOG_S("domain", d->name), LOG_S("why", why));
    settle(d);
}

static void fetched(struct web *w, const char *why)
{
    struct policy_domain *d = container_of(w, struct policy_domain, web);
    if (why)
        not_fetched(d, why);
    else
        settle(d);
}

/* ---- asking ---- */

static void record_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct policy_domain *d = container_of(l, struct policy_domain, lookup);
    struct slice id = a->result == DNS_FOUND ? sts_id(a->texts, a->n) : (struct slice){0};
    int64_t now = clock_steady_ms();
    bool known = d->refresh_ms > now && slice_eq(id, slice_str(d->id));
    if (id.n == 0 || known || d->rests_until_ms > now) {
        settle(d);
        return;
    }
    snprintf(d->next_id, sizeof d->next_id, "%.*s", (int)id.n, (const char *)id.p);
    d->web = (struct web){.host = d->host, .url = d->url, .fetch.body_max = STS_TEXT_MAX, .got = came, .done = fetched};
    web_ask(&d->web, d->all->ground, d->all->dns, d->all->http, d->all->tls);
}

void policy_lookup_init(struct policy_lookup *l, void (*done)(struct policy_lookup *l, const struct sts_policy *p))
{
    l->done = done;
    list_init(&l->link);
}

void policy_ask(struct policies *all, const char *domain, struct policy_lookup *l)
{
    char name[DNS_NAME_MAX + 16];
    struct policy_domain *d = domain_get(all, domain);
    list_append(&d->waiting, &l->link);
    if (d->busy)
        return;
    d->busy = true;
    snprintf(name, sizeof name, "_mta-sts.%.*s", DNS_NAME_MAX, domain);
    d->lookup.done = record_got;
    dns_ask(all->dns, DNS_TXT, name, &d->lookup);
}

void policy_cancel(struct policy_lookup *l)
{
    list_remove(&l->link);
}

/* ---- life ---- */

void policies_open(struct policies *all, struct ground *g)
{
    *all = (struct policies){.ground = g, .http = fetch_client_new(&g->loop.uv)};
    list_init(&all->age);
    list_init(&all->news);
}

void policies_close(struct policies *all)
{
    LIST_EACH(it, tmp, &all->age)
        domain_free(container_of(it, struct policy_domain, age));
    fetch_client_free(&all->http);
}

bool policies_have_news(const struct policies *all)
{
    return !list_empty(&all->news);
}

bool policies_news(struct policies *all, char domain_r[DNS_NAME_MAX + 16], struct policy_memory *m_r)
{
    if (list_empty(&all->news))
        return false;
    struct policy_domain *d = container_of(all->news.next, struct policy_domain, news);
    list_remove(&d->news);
    memcpy(domain_r, d->name, sizeof d->name);
    memcpy(m_r->id, d->id, sizeof d->id);
    m_r->left_ms = d->until_ms - clock_steady_ms();
    m_r->is_enforced = d->policy.mode == STS_ENFORCE;
    buf_append_slice(&m_r->text, buf_slice(&d->text));
    return true;
}

void policies_flush(struct policies *all)
{
    LIST_EACH(it, tmp, &all->age)
        container_of(it, struct policy_domain, age)->rests_until_ms = 0;
}
