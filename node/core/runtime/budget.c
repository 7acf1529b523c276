#include "node/core/runtime/budget.h"

#include "base/auto.h"
#include "base/err.h"
#include "base/task.h"

enum { BUCKETS = 1024, CLASSES = 65 };

struct holder {
    struct holder *next;
    uint64_t account, octets;
    struct list in_class; /* those with as many binary digits of octets */
    struct list claims;
};

struct budget {
    pthread_mutex_t lock;
    uint64_t octets, used;
    struct holder *buckets[BUCKETS];
    struct list classes[CLASSES];
};

struct budget *budget_new(uint64_t octets)
{
    struct budget *b = mem_zalloc(sizeof *b);
    pthread_mutex_init(&b->lock, NULL);
    b->octets = octets;
    for (unsigned i = 0; i < CLASSES; i++)
        list_init(&b->classes[i]);
    return b;
}

void budget_free(struct budget **bp)
{
    struct budget *b = PTR_TAKE(*bp);
    if (!b)
        return;
    pthread_mutex_destroy(&b->lock);
    mem_free(b);
}

/* ---- who holds how much; all under the lock ---- */

static unsigned class_of(uint64_t octets)
{
    return octets ? 64 - (unsigned)__builtin_clzll(octets) : 0;
}

/* The place that points to the account's holder, or to the end of its chain. */
static struct holder **place(struct budget *b, uint64_t account)
{
    struct holder **at = &b->buckets[account % BUCKETS];
    while (*at && (*at)->account != account)
        at = &(*at)->next;
    return at;
}

static void count(struct budget *b, struct budget_claim *c, uint64_t more, uint64_t less)
{
    struct holder *h = c->holder;
    ENSURE(c->octets + more >= less);
    c->octets += more - less;
    h->octets += more - less;
    b->used += more - less;
    list_remove(&h->in_class);
    if (h->account)
        list_append(&b->classes[class_of(h->octets)], &h->in_class);
}

static struct budget_claim *largest_claim(struct holder *h)
{
    struct budget_claim *most = NULL;
    LIST_EACH_OF(struct budget_claim, c, &h->claims, link)
        if (!c->kept && c->octets > 0 && (!most || c->octets > most->octets))
            most = c;
    return most;
}

/* Of one who holds more than twice as much as `octets`; NULL: nobody does who could give way. */
static struct budget_claim *claim_to_revoke(struct budget *b, uint64_t octets)
{
    for (unsigned i = CLASSES - 1; i > class_of(octets) + 1; i--)
        LIST_EACH(it, tmp, &b->classes[i]) {
            struct budget_claim *c = largest_claim(container_of(it, struct holder, in_class));
            if (c)
                return c;
        }
    return NULL;
}

static uint64_t held_by(const struct holder *h)
{
    return h && h->account ? h->octets : 0;
}

/* ---- claims ---- */

void budget_join(struct budget *b, struct budget_claim *c, uint64_t account, void (*revoke)(struct budget_claim *c))
{
    AUTO_LOCK(&b->lock);
    struct holder **at = place(b, account);
    if (!*at) {
        *at = mem_zalloc(sizeof **at);
        (*at)->account = account;
        list_init(&(*at)->in_class);
        list_init(&(*at)->claims);
    }
    *c = (struct budget_claim){.revoke = revoke, .holder = *at};
    list_append(&(*at)->claims, &c->link);
}

bool budget_take(struct budget *b, struct budget_claim *c, uint64_t octets)
{
    AUTO_LOCK(&b->lock);
    while (!c->revoked && octets > b->octets - b->used) {
        struct budget_claim *other = claim_to_revoke(b, held_by(c->holder) + octets);
        if (!other)
            break;
        count(b, other, 0, other->octets);
        other->revoked = true;
        other->revoke(other);
    }
    bool ok = !c->revoked && octets <= b->octets - b->used;
    if (ok)
        count(b, c, octets, 0);
    return ok;
}

void budget_shrink(struct budget *b, struct budget_claim *c, uint64_t to)
{
    AUTO_LOCK(&b->lock);
    if (c->octets > to)
        count(b, c, 0, c->octets - to);
}

void budget_keep(struct budget *b, struct budget_claim *c)
{
    AUTO_LOCK(&b->lock);
    c->kept = true;
}

void budget_leave(struct budget *b, struct budget_claim *c)
{
    AUTO_LOCK(&b->lock);
    struct holder *h = c->holder;
    count(b, c, 0, c->octets);
    list_remove(&c->link);
    if (list_empty(&h->claims)) {
        *place(b, h->account) = h->next;
        list_remove(&h->in_class);
        mem_free(h);
    }
}

bool budget_has(struct budget *b, uint64_t account, uint64_t octets)
{
    AUTO_LOCK(&b->lock);
    return octets <= b->octets - b->used || claim_to_revoke(b, held_by(*place(b, account)) + octets);
}

uint64_t budget_used(struct budget *b)
{
    AUTO_LOCK(&b->lock);
    return b->used;
}

uint64_t budget_held(struct budget *b, uint64_t account)
{
    AUTO_LOCK(&b->lock);
    return held_by(*place(b, account));
}

bool budget_used_over(struct budget *b, unsigned part)
{
    return budget_used(b) > b->octets / part;
}
