#include "io/dns_internal.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/slice.h"
#include "base/task.h"
#include "io/loop.h"

#include <arpa/nameser.h>
#include <stdio.h>
#include <string.h>

enum { BUCKETS = 1024 };

/* A question, its answer once there is one, and who waits for it. */
struct entry {
    struct list bucket, age; /* age: oldest answer first; only when answered */
    struct list waiting;     /* dns_lookup's */
    struct list ready;       /* in dns.ready while answered with lookups waiting */
    struct dns *dns;
    enum dns_kind kind;
    unsigned asking; /* queries not yet answered */
    int64_t until_ms;
    unsigned six_n;
    enum dns_result six, four;
    const char *six_why, *four_why;
    bool six_secure;
    struct dns_answer *answer;   /* once it is there, no longer than what is in it */
    char name[DNS_NAME_MAX + 1]; /* lower case */
};

struct dns {
    struct dns_channel *channel;
    struct dns_watch *watch; /* may be NULL */
    uv_idle_t idle;          /* while lookups wait for an answer that is there */
    struct list ready;
    struct list buckets[BUCKETS], age;
    unsigned entries;
    bool closing, validates;
};

/* ---- entries ---- */

static struct list *bucket_of(struct dns *d, const char *name, enum dns_kind kind)
{
    return &d->buckets[(checksum64(slice_str(name)) + kind) % BUCKETS];
}

static void entry_free(struct entry *e)
{
    ENSURE(e->asking == 0);
    list_remove(&e->bucket);
    list_remove(&e->age);
    list_remove(&e->ready);
    e->dns->entries--;
    mem_free(e->answer);
    mem_free(e);
}

static struct entry *entry_get(struct dns *d, const char *name, enum dns_kind kind)
{
    char lower[DNS_NAME_MAX + 1];
    snprintf(lower, sizeof lower, "%s", name);
    slice_lower(lower, slice_str(lower));
    int64_t now = clock_steady_ms();
    LIST_EACH_OF(struct entry, e, bucket_of(d, lower, kind), bucket) {
        if (e->kind != kind || strcmp(e->name, lower) != 0)
            continue;
        if (e->asking || !list_empty(&e->waiting) || e->until_ms > now)
            return e;
        entry_free(e);
        break;
    }
    while (d->entries >= DNS_CACHE_MAX && !list_empty(&d->age)) {
        struct entry *oldest = container_of(d->age.next, struct entry, age);
        if (!list_empty(&oldest->waiting))
            break;
        entry_free(oldest);
    }
    struct entry *e = mem_zalloc(sizeof *e);
    e->dns = d;
    e->kind = kind;
    memcpy(e->name, lower, sizeof lower);
    list_init(&e->waiting);
    list_init(&e->age);
    list_init(&e->ready);
    list_append(bucket_of(d, lower, kind), &e->bucket);
    d->entries++;
    return e;
}

/* ---- asking ---- */

static size_t answer_size(const struct entry *e)
{
    const struct dns_answer *a = e->answer;
    size_t used = e->kind == DNS_TXT || e->kind == DNS_TLSA ? a->texts_n
                  : e->kind == DNS_MX                       ? a->n * sizeof a->mx[0]
                  : e->kind == DNS_PTR                      ? a->n * sizeof a->names[0]
                  : e->kind == DNS_SRV                      ? a->n * sizeof a->services[0]
                                                            : a->n * sizeof a->addresses[0];
    return offsetof(struct dns_answer, mx) + used;
}

static void answers_give(uv_idle_t *idle)
{
    struct dns *d = idle->data;
    while (!list_empty(&d->ready)) {
        struct entry *e = container_of(d->ready.next, struct entry, ready);
        if (list_empty(&e->waiting)) {
            list_remove(&e->ready);
            continue;
        }
        struct dns_lookup *l = container_of(e->waiting.next, struct dns_lookup, link);
        list_remove(&l->link);
        l->pending = false;
        struct dns_answer a;
        memcpy(&a, e->answer, answer_size(e));
        if (e->kind == DNS_MX)
            dns_mx_shuffle(&a);
        l->done(l, &a); /* may free the dns' entries (flush), not the dns */
    }
    uv_idle_stop(idle);
}

static void entry_ready(struct entry *e)
{
    list_remove(&e->ready);
    list_append(&e->dns->ready, &e->ready);
    uv_idle_start(&e->dns->idle, answers_give);
}

static void entry_answered(struct entry *e)
{
    struct dns *d = e->dns;
    if (d->closing)
        return;
    if (d->watch)
        dns_watch_note(d->watch, e->name, e->answer->result);
    bool temporary = e->answer->result == DNS_TEMPORARY;
    e->answer = mem_realloc(e->answer, answer_size(e));
    e->until_ms = clock_steady_ms() + (temporary ? DNS_KEEP_FAILED_MS : DNS_KEEP_MS);
    list_append(&d->age, &e->age);
    entry_ready(e);
}

static bool is_secure(const struct entry *e, int status, const unsigned char *in, int n)
{
    return e->dns->validates && status == ARES_SUCCESS && n >= 12 && (in[3] & DNS_FLAG_AD);
}

/* What is one question alone. */
static void one_got(void *arg, int status, int timeouts, unsigned char *in, int n)
{
    static void (*const takes[])(int status, const unsigned char *in, int n, struct dns_answer *a) = {
        [DNS_MX] = dns_answer_mx,     [DNS_TXT] = dns_answer_texts,    [DNS_PTR] = dns_answer_names,
        [DNS_TLSA] = dns_answer_tlsa, [DNS_SRV] = dns_answer_services, [DNS_CNAME] = dns_answer_alias};
    struct entry *e = arg;
    (void)timeouts;
    e->asking--;
    e->answer->secure = is_secure(e, status, in, n);
    takes[e->kind](dns_answer_status(status, in, n), in, n, e->answer);
    entry_answered(e);
}

static void family_got(void *arg, int status, int timeouts, unsigned char *in, int n)
{
    struct entry *e = arg;
    struct dns_answer *a = e->answer;
    int family = e->kind == DNS_A ? AF_INET : AF_INET6;
    (void)timeouts;
    e->asking--;
    a->secure = is_secure(e, status, in, n);
    status = dns_answer_status(status, in, n);
    a->result = dns_answer_addresses(status, in, n, family, DNS_FAMILY_MAX, a, &a->why);
    entry_answered(e);
}

/* A family that got no answer says nothing of the other: else who drops packets could make signed names look unsigned. */
static void four_got(void *arg, int status, int timeouts, unsigned char *in, int n)
{
    struct entry *e = arg;
    bool secure = is_secure(e, status, in, n);
    (void)timeouts;
    e->asking--;
    status = dns_answer_status(status, in, n);
    e->four = dns_answer_addresses(status, in, n, AF_INET, DNS_ADDRESSES_MAX, e->answer, &e->four_why);
    e->answer->secure = (secure || e->four == DNS_TEMPORARY) && (e->six_secure || e->six == DNS_TEMPORARY);
    dns_answer_merge(e->answer, e->six, e->six_n, e->four, e->six_why, e->four_why);
    entry_answered(e);
}

static void six_got(void *arg, int status, int timeouts, unsigned char *in, int n)
{
    struct entry *e = arg;
    struct dns *d = e->dns;
    (void)timeouts;
    e->six_secure = is_secure(e, status, in, n);
    e->six = dns_answer_addresses(dns_answer_status(status, in, n), in, n, AF_INET6, DNS_ADDRESSES_MAX / 2, e->answer,
                                  &e->six_why);
    e->six_n = e->answer->n;
    if (status == ARES_EDESTRUCTION) {
        e->asking--;
        return;
    }
    dns_channel_ask(d->channel, e->name, ns_t_a, four_got, e);
}

void dns_ask(struct dns *d, enum dns_kind kind, const char *name, struct dns_lookup *l)
{
    static const struct {
        int type;
        ares_callback got;
    } questions[] = {
        [DNS_ADDRESSES] = {ns_t_aaaa, six_got}, [DNS_A] = {ns_t_a, family_got},  [DNS_AAAA] = {ns_t_aaaa, family_got},
        [DNS_MX] = {ns_t_mx, one_got},          [DNS_TXT] = {ns_t_txt, one_got}, [DNS_PTR] = {ns_t_ptr, one_got},
        [DNS_TLSA] = {ns_t_tlsa, one_got},      [DNS_SRV] = {ns_t_srv, one_got}, [DNS_CNAME] = {ns_t_cname, one_got}};
    struct entry *e = entry_get(d, name, kind);
    ENSURE(!l->pending);
    l->pending = true;
    list_append(&e->waiting, &l->link);
    if (e->asking)
        return;
    if (e->until_ms) {
        entry_ready(e);
        return;
    }
    e->answer = mem_zalloc(sizeof *e->answer);
    e->asking = 1;
    if (d->watch)
        dns_watch_asked();
    if (strlen(name) > DNS_NAME_MAX) /* cannot be a name */
        questions[kind].got(e, ARES_EBADNAME, 0, NULL, 0);
    else
        dns_channel_ask(d->channel, e->name, questions[kind].type, questions[kind].got, e);
}

void dns_cancel(struct dns_lookup *l)
{
    if (!l->pending)
        return;
    l->pending = false;
    list_remove(&l->link);
}

void dns_flush(struct dns *d)
{
    LIST_EACH_OF(struct entry, e, &d->age, age)
        if (list_empty(&e->waiting))
            entry_free(e);
}

/* ---- life ---- */

int dns_new(uv_loop_t *loop, const struct dns_config *c, struct dns **d_r, struct err_detail *e)
{
    struct dns *d = mem_zalloc(sizeof *d);
    *d_r = NULL;
    d->validates = c->validates;
    list_init(&d->ready);
    list_init(&d->age);
    for (unsigned i = 0; i < BUCKETS; i++)
        list_init(&d->buckets[i]);
    int r = dns_channel_new(loop, c, &d->channel, e);
    if (r) {
        mem_free(d);
        return r;
    }
    d->watch = c->watched ? dns_watch_new(loop, d->channel) : NULL;
    uv_idle_init(loop, &d->idle);
    d->idle.data = d;
    *d_r = d;
    return 0;
}

void dns_free(struct dns **dp)
{
    struct dns *d = PTR_TAKE(*dp);
    if (!d)
        return;
    d->closing = true;
    dns_channel_free(&d->channel); /* answers what is open, closes the sockets */
    dns_watch_free(&d->watch);
    for (unsigned i = 0; i < BUCKETS; i++)
        LIST_EACH_OF(struct entry, e, &d->buckets[i], bucket) {
            LIST_EACH(jt, jtmp, &e->waiting)
                dns_cancel(container_of(jt, struct dns_lookup, link));
            entry_free(e);
        }
    uv_close((uv_handle_t *)&d->idle, loop_free_data);
}
