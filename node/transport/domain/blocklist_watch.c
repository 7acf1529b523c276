/* A round makes one query at a time: for the node's public addresses if it is behind NAT, and then, in each list, for the two test
 * entries and for each address. A list that fails a test, or refuses a query, says nothing about the remaining addresses. */
#include "node/transport/domain/blocklist_watch.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/text.h"
#include "io/dns.h"
#include "node/transport/domain/topology.h"
#include "node/transport/inbound/checks/list_entry.h"
#include "replication/condition.h"

#include <stdio.h>

constexpr int64_t ROUND_MS = INT64_C(3600000);
constexpr int64_t RETRY_MS = INT64_C(600000);
constexpr size_t DETAIL_MAX = 400;
/* The first two addresses are the test entries of RFC 5782 section 5. */
constexpr size_t NEVER_LISTED = 0;
constexpr size_t ALWAYS_LISTED = 1;

struct blocklist_watch {
    struct loop *loop;
    const char *resolvers, *name, *hostname;
    struct dns *dns;
    uint64_t inputs; /* checksum of the setting and the addresses of the last round */
    int64_t due_ms;
    char listed[DETAIL_MAX], unchecked[DETAIL_MAX]; /* details of the conditions */

    /* Of a round. */
    struct background_job *job;
    struct dns_lookup lookup;
    struct arena arena;
    const char **addresses;
    size_t address_n, address_capacity, at;
    struct slice lists; /* those that are left */
    struct list_entry list;
    bool is_behind_nat;
};

struct blocklist_watch *blocklist_watch_new(struct loop *loop, const char *resolvers, const char *name,
                                            const char *hostname)
{
    struct blocklist_watch *w = mem_alloc(sizeof *w);
    *w = (struct blocklist_watch){.loop = loop, .resolvers = resolvers, .name = name, .hostname = hostname};
    return w;
}

static void address_add(void *arg, const char *address)
{
    struct blocklist_watch *w = arg;
    bool skips = domain_source_is_private(address);
    w->is_behind_nat |= skips;
    for (size_t i = 0; i < w->address_n; i++)
        skips |= strcmp(w->addresses[i], address) == 0;
    if (skips)
        return;
    ARRAY_GROW(w->addresses, w->address_n, w->address_capacity, 16);
    w->addresses[w->address_n++] = arena_str(&w->arena, slice_str(address));
}

/* What does not fit is cut off. */
static void finding_add(char detail[DETAIL_MAX], const char *subject, const char *verb, struct slice object)
{
    const size_t at = strlen(detail);
    snprintf(detail + at, DETAIL_MAX - at, "%s%s %s %.*s", at ? "; " : "", subject, verb, (int)object.n,
             (const char *)object.p);
}

static void conditions_report(const struct blocklist_watch *w, struct background_job *job)
{
    condition_add(&job->conditions, CONDITION_ADDRESS_BLOCKLISTED, "%s", w->listed);
    condition_add(&job->conditions, CONDITION_BLOCKLIST_CHECK_FAILED, "%s", w->unchecked);
}

static void list_answered(struct dns_lookup *l, const struct dns_answer *a);

static void query_next(struct blocklist_watch *w)
{
    char name[LIST_QUERY_MAX];
    for (;; w->at++) {
        if (w->at >= w->address_n) {
            w->at = 0;
            if (!list_entry_parse(slice_token(&w->lists, ","), &w->list))
                break;
        }
        if (list_entry_query(&w->list, w->addresses[w->at], name)) {
            w->lookup.done = list_answered;
            dns_ask(w->dns, DNS_A, name, &w->lookup);
            return;
        }
    }
    w->due_ms = clock_steady_ms() + (w->unchecked[0] ? RETRY_MS : ROUND_MS);
    conditions_report(w, w->job);
    background_finish(w->job, 0);
}

static void list_answered(struct dns_lookup *l, const struct dns_answer *a)
{
    struct blocklist_watch *w = container_of(l, struct blocklist_watch, lookup);
    bool is_selected;
    const char *fault = list_entry_judge(&w->list, a, &is_selected);
    if (!fault && a->result == DNS_TEMPORARY)
        fault = a->why;
    else if (!fault && w->at == NEVER_LISTED && a->result == DNS_FOUND)
        fault = "the blocklist lists every address";
    else if (!fault && w->at == ALWAYS_LISTED && a->result != DNS_FOUND)
        fault = "the test entry 127.0.0.2 is missing, so the zone is wrong or does not answer this resolver";
    if (fault)
        finding_add(w->unchecked, arena_str(&w->arena, w->list.name), "is not checked:", slice_str(fault));
    else if (is_selected && w->at > ALWAYS_LISTED)
        finding_add(w->listed, w->addresses[w->at], "is on", w->list.name);
    w->at = fault ? w->address_n : w->at + 1;
    query_next(w);
}

/* Behind NAT, only the node's name tells its public addresses, as in the SPF record. */
static void hostname_answered(struct dns_lookup *l, const struct dns_answer *a)
{
    struct blocklist_watch *w = container_of(l, struct blocklist_watch, lookup);
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        address_add(w, a->addresses[i]);
    if (w->address_n == ALWAYS_LISTED + 1)
        finding_add(w->unchecked, "DNS", "has no public address for", slice_str(w->hostname));
    w->at = w->address_n;
    query_next(w);
}

/* Returns their checksum. */
static uint64_t inputs_read(struct blocklist_watch *w, struct store_view *v)
{
    arena_reset(&w->arena);
    w->address_n = 0;
    w->is_behind_nat = false;
    w->lists = arena_copy(&w->arena, setting_value(v, SETTING_ABUSE_BLOCKLISTS));
    address_add(w, "127.0.0.1");
    address_add(w, "127.0.0.2");
    if (w->lists.n)
        domain_sources_each(v, slice_str(w->name), address_add, w);
    uint64_t sum = checksum64(w->lists);
    for (size_t i = 0; i < w->address_n; i++)
        sum += checksum64(slice_str(w->addresses[i]));
    return sum;
}

[[nodiscard]] static int watch_run(struct background_job *job)
{
    struct blocklist_watch *w = job->state;
    struct store_view *v;
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    const uint64_t inputs = inputs_read(w, v);
    store_view_close(&v);
    if (inputs == w->inputs && (w->lists.n == 0 || clock_steady_ms() < w->due_ms)) {
        conditions_report(w, job);
        return BACKGROUND_IDLE;
    }
    if (w->lists.n && !w->dns &&
        (rc = dns_new(&w->loop->uv, &(struct dns_config){.servers = w->resolvers}, &w->dns, &job->error)))
        return rc;
    w->listed[0] = w->unchecked[0] = 0;
    w->inputs = inputs;
    w->job = job;
    w->at = w->address_n;
    w->lookup.done = hostname_answered;
    if (w->is_behind_nat)
        dns_ask(w->dns, DNS_ADDRESSES, w->hostname, &w->lookup);
    else
        query_next(w);
    return BACKGROUND_PENDING;
}

static void watch_stop(struct background_job *job)
{
    struct blocklist_watch *w = job->state;
    const bool is_running = w->lookup.pending;
    dns_free(&w->dns);
    if (is_running)
        background_finish(job, ERR_CANCELED);
}

static void watch_close(struct background_job *job)
{
    struct blocklist_watch *w = job->state;
    arena_close(&w->arena);
    mem_free(w->addresses);
    mem_free(w);
}

const struct background_calls blocklist_watch_job = {.run = watch_run, .stop = watch_stop, .close = watch_close};
