#include "node/transport/relay/balancers.h"

#include "base/auto.h"
#include "base/hash.h"
#include "node/core/runtime/proxy_trust.h"

/* Each time says until when the observation counts. */
struct observed {
    uint8_t address[16];
    int64_t until_ms, health_check_until_ms, shared_until_ms;
    struct {
        uint64_t hash;
        int64_t until_ms;
    } names[BALANCER_HELO_NAMES];
};

struct balancers {
    struct proxy_list {
        struct network networks[PROXY_NETWORKS_MAX];
        unsigned n;
    } * configured; /* one for each listener */
    unsigned configured_n;
    pthread_mutex_t lock; /* for the rest */
    struct observed observed[BALANCERS_MAX];
    unsigned observed_n;
};

struct balancers *balancers_new(void)
{
    struct balancers *b = mem_zalloc(sizeof *b);
    pthread_mutex_init(&b->lock, NULL);
    return b;
}

void balancers_free(struct balancers **b)
{
    if (!*b)
        return;
    pthread_mutex_destroy(&(*b)->lock);
    mem_free((*b)->configured);
    mem_free(PTR_TAKE(*b));
}

void balancers_configure(struct balancers *b, const struct network *networks, unsigned n)
{
    b->configured = mem_realloc(b->configured, (b->configured_n + 1) * sizeof *b->configured);
    struct proxy_list *list = &b->configured[b->configured_n++];
    for (list->n = 0; list->n < n; list->n++)
        list->networks[list->n] = networks[list->n];
}

static enum balancer_sign sign_of(const struct observed *o, int64_t now_ms)
{
    if (o && o->health_check_until_ms > now_ms)
        return BALANCER_HEALTH_CHECK;
    return o && o->shared_until_ms > now_ms ? BALANCER_MANY_CLIENTS : BALANCER_NONE;
}

static struct observed *observed_find(struct balancers *b, const struct network *address)
{
    for (unsigned i = 0; i < b->observed_n; i++)
        if (memcmp(b->observed[i].address, address->address, sizeof address->address) == 0)
            return &b->observed[i];
    return NULL;
}

/* The least recently seen entry, but a balancer only if all are balancers. */
static struct observed *observed_evict(struct balancers *b, int64_t now_ms)
{
    struct observed *found = &b->observed[0];
    for (struct observed *o = found + 1; o < b->observed + BALANCERS_MAX; o++) {
        bool marked = sign_of(o, now_ms) != BALANCER_NONE, found_marked = sign_of(found, now_ms) != BALANCER_NONE;
        if (marked == found_marked ? o->until_ms < found->until_ms : found_marked)
            found = o;
    }
    return found;
}

static struct observed *observed_touch(struct balancers *b, const struct network *address, int64_t now_ms)
{
    struct observed *o = observed_find(b, address);
    if (!o) {
        o = b->observed_n < BALANCERS_MAX ? &b->observed[b->observed_n++] : observed_evict(b, now_ms);
        *o = (struct observed){0};
        memcpy(o->address, address->address, sizeof o->address);
    }
    o->until_ms = now_ms + BALANCER_KEEP_MS;
    return o;
}

void balancers_note_health_check(struct balancers *b, const char *address, int64_t now_ms)
{
    struct network parsed;
    if (network_parse(slice_str(address), &parsed) != 0)
        return;
    AUTO_LOCK(&b->lock);
    observed_touch(b, &parsed, now_ms)->health_check_until_ms = now_ms + BALANCER_KEEP_MS;
}

static void name_add(struct observed *o, uint64_t hash, int64_t now_ms)
{
    unsigned at = 0, current = 0;
    for (unsigned i = 0; i < BALANCER_HELO_NAMES && o->names[at].hash != hash; i++)
        if (o->names[i].hash == hash || o->names[i].until_ms < o->names[at].until_ms)
            at = i;
    o->names[at].hash = hash;
    o->names[at].until_ms = o->until_ms;
    for (unsigned i = 0; i < BALANCER_HELO_NAMES; i++)
        current += o->names[i].until_ms > now_ms;
    if (current == BALANCER_HELO_NAMES)
        o->shared_until_ms = o->until_ms;
}

void balancers_note_inbound(struct balancers *b, const char *address, const char *helo, int64_t now_ms)
{
    struct network parsed;
    if (network_parse(slice_str(address), &parsed) != 0)
        return;
    AUTO_LOCK(&b->lock);
    name_add(observed_touch(b, &parsed, now_ms), checksum64(slice_str(helo)), now_ms);
}

enum balancer_sign balancers_find(struct balancers *b, const char *address, int64_t now_ms)
{
    struct network parsed;
    for (unsigned i = 0; i < b->configured_n; i++)
        if (proxy_is_trusted(b->configured[i].networks, b->configured[i].n, address))
            return BALANCER_CONFIGURED;
    if (network_parse(slice_str(address), &parsed) != 0)
        return BALANCER_NONE;
    AUTO_LOCK(&b->lock);
    return sign_of(observed_find(b, &parsed), now_ms);
}
