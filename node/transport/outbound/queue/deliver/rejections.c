#include "node/transport/outbound/queue/deliver/rejections.h"

#include "base/hash.h"
#include "node/core/settings/route.h"

#include <stdio.h>

enum {
    DOMAINS_MIN = 5,
    SENDER_DOMAINS = 3,
    SENDER_KEPT = 8, /* so that one sender cannot displace the others' */
    ACCEPTED_MAX = 3,
    KEEP_MS = 24 * 3600 * 1000,
};

static void remove_at(struct rejections *r, unsigned at)
{
    memmove(&r->all[at], &r->all[at + 1], (--r->n - at) * sizeof r->all[0]);
}

static unsigned domains_count(const struct rejections *r)
{
    const struct rejection *counted[DOMAINS_MIN];
    unsigned n = 0;
    for (const struct rejection *x = r->all; x < r->all + r->n && n < DOMAINS_MIN; x++) {
        unsigned of_domain = 0, of_sender = 0;
        for (unsigned i = 0; i < n; i++) {
            of_domain += counted[i]->domain == x->domain;
            of_sender += counted[i]->sender == x->sender;
        }
        if (of_domain == 0 && of_sender < SENDER_DOMAINS)
            counted[n++] = x;
    }
    return n;
}

bool rejections_are_general(const struct rejections *r)
{
    return domains_count(r) == DOMAINS_MIN;
}

/* The reply becomes part of a problem, which must not name addresses. */
static void reply_keep(struct rejections *r, const struct smtp_outcome *reply)
{
    size_t n = (size_t)snprintf(r->reply, sizeof r->reply, "%d", reply->code);
    for (struct slice rest = slice_str(reply->text), word; (word = slice_word(&rest)).n > 0 && n < sizeof r->reply;)
        if (slice_find(word, '@') == word.n)
            n += (size_t)snprintf(r->reply + n, sizeof r->reply - n, " %.*s", (int)word.n, (const char *)word.p);
    for (char *at = r->reply; *at; at++)
        if ((unsigned char)*at > '~')
            *at = '?';
}

void rejections_add(struct rejections *r, struct rejection what, const struct smtp_outcome *reply)
{
    const unsigned before = domains_count(r);
    unsigned own = 0, at = 0;
    reply_keep(r, reply);
    for (; at < r->n && (r->all[at].sender != what.sender || r->all[at].domain != what.domain); at++)
        own += r->all[at].sender == what.sender;
    if (at < r->n) {
        r->all[at] = what;
    } else if (own < SENDER_KEPT) {
        if (r->n == REJECTIONS_KEPT)
            remove_at(r, 0);
        r->all[r->n++] = what;
    }
    if (domains_count(r) > before || before == DOMAINS_MIN)
        r->accepted = 0;
}

void rejections_accepted(struct rejections *r, struct rejection what)
{
    bool is_over = ++r->accepted >= ACCEPTED_MAX;
    for (unsigned i = 0; i < r->n; i++)
        is_over |= r->all[i].domain == what.domain || r->all[i].server == what.server;
    if (is_over)
        r->n = r->accepted = 0;
}

void rejections_expire(struct rejections *r, int64_t steady_ms)
{
    for (unsigned i = r->n; i-- > 0;)
        if (steady_ms - r->all[i].steady_ms >= KEEP_MS)
            remove_at(r, i);
}

/* ---- providers ---- */

enum { REJECTS_MIN = 5, BLOCKS_MIN = 20 }; /* messages */

const char *provider_name(struct slice destination, const char *host, const char *address)
{
    const char *dot = strchr(host, '.');
    if (slice_ieq(destination, slice_str(host)) || route_is_address(slice_str(host)))
        return address;
    return dot && strchr(dot + 1, '.') ? dot + 1 : host;
}

/* Its own entry, or else the one with the least evidence. */
static struct provider *provider_find(struct providers *p, uint64_t key)
{
    struct provider *least = p->all;
    for (struct provider *e = p->all; e < p->all + PROVIDERS_KEPT; e++) {
        if (e->key == key)
            return e;
        least = e->messages < least->messages ? e : least;
    }
    return least;
}

void providers_rejected(struct providers *p, uint64_t path, const char *name, struct rejection what,
                        const struct smtp_outcome *reply)
{
    const uint64_t key = path ^ checksum64(slice_str(name));
    struct provider *e = provider_find(p, key);
    if (e->key != key)
        *e = (struct provider){.key = key};
    (void)snprintf(e->name, sizeof e->name, "%.63s", name);
    e->messages++;
    rejections_add(&e->rejections, what, reply);
}

void providers_accepted(struct providers *p, uint64_t path, const char *name)
{
    const uint64_t key = path ^ checksum64(slice_str(name));
    struct provider *e = provider_find(p, key);
    if (e->key == key)
        *e = (struct provider){0};
}

/* One sender's mail may itself be the cause. */
static enum provider_state state_of(const struct provider *e)
{
    if (e->messages >= BLOCKS_MIN && rejections_are_general(&e->rejections))
        return PROVIDER_BLOCKS;
    for (unsigned i = 1; e->messages >= REJECTS_MIN && i < e->rejections.n; i++)
        if (e->rejections.all[i].sender != e->rejections.all[0].sender)
            return PROVIDER_REJECTS;
    return PROVIDER_ACCEPTS;
}

enum provider_state providers_judge(struct providers *p, int64_t steady_ms, const struct provider **worst_r)
{
    const struct provider *worst = p->all;
    for (struct provider *e = p->all; e < p->all + PROVIDERS_KEPT; e++) {
        rejections_expire(&e->rejections, steady_ms);
        if (e->rejections.n == 0)
            e->messages = 0;
        if (state_of(e) > state_of(worst) || (state_of(e) == state_of(worst) && e->messages > worst->messages))
            worst = e;
    }
    *worst_r = worst;
    return state_of(worst);
}
