#include "node/core/cluster/debts.h"

#include "base/auto.h"
#include "base/buf.h"
#include "base/hash.h"

/* A fixed table: a key's slot is one of WAYS behind its hash, and who owes least makes room. Who comes takes over what that one
 * owed: so nobody gets rid of a debt by names that are made to push it out. */
enum { SLOTS = 1 << 16, WAYS = 8, NEWS_MAX = 64 * 1024, ENTRY_N = 8 + 4 };

struct debt {
    uint64_t key;
    int64_t until_ms; /* all is forgotten then */
};
struct debts {
    int64_t most_ms;
    pthread_mutex_t lock; /* of what follows */
    struct buf news;      /* {key, i32 ms} each */
    struct debt slots[SLOTS];
};

struct price price_limit(uint64_t kind, uint64_t n, int64_t period_ms)
{
    int64_t at_once = (int64_t)(n + 1) / 2, then = (int64_t)n - at_once + 1;
    return (struct price){
        .kind = kind, .ms = (period_ms + then - 1) / then, .free = at_once, .most = at_once /* nobody owes more */};
}

struct debts *debts_new(int64_t most_ms)
{
    struct debts *d = mem_zalloc(sizeof *d);
    d->most_ms = most_ms;
    pthread_mutex_init(&d->lock, NULL);
    return d;
}

void debts_free(struct debts **d)
{
    if (*d) {
        buf_close(&(*d)->news);
        pthread_mutex_destroy(&(*d)->lock);
    }
    mem_free(PTR_TAKE(*d));
}

/* ---- under the lock ---- */

static uint64_t key_of(const struct payment *p)
{
    uint64_t parts[] = {p->price->kind, p->a, p->b};
    return checksum64(slice_make(parts, sizeof parts));
}

static struct debt *slot_of(struct debts *d, uint64_t key)
{
    struct debt *least = NULL;
    for (uint64_t i = 0; i < WAYS; i++) {
        struct debt *s = &d->slots[(key + i) % SLOTS];
        if (s->key == key)
            return s;
        if (!least || s->until_ms < least->until_ms)
            least = s;
    }
    least->key = key;
    return least;
}

static int64_t owed_ms(struct debts *d, uint64_t key, int64_t now_ms)
{
    int64_t owed = slot_of(d, key)->until_ms - now_ms;
    return owed > 0 ? owed : 0;
}

static void owe(struct debts *d, uint64_t key, int64_t ms, int64_t most_ms, int64_t now_ms)
{
    int64_t owed = owed_ms(d, key, now_ms) + ms;
    slot_of(d, key)->until_ms = now_ms + (owed > most_ms ? most_ms : owed);
}

/* ms: less than 0 gives back. The others hear of it. */
static void pay(struct debts *d, const struct payment *p, int64_t ms, int64_t now_ms)
{
    uint64_t key = key_of(p);
    owe(d, key, ms, p->price->most * p->price->ms, now_ms);
    if (buf_len(&d->news) + ENTRY_N > NEWS_MAX)
        return;
    buf_put_u64(&d->news, key);
    buf_put_u32(&d->news, (uint32_t)(int32_t)ms);
}

static bool affords(struct debts *d, const struct payment *p, int64_t now_ms)
{
    return owed_ms(d, key_of(p), now_ms) <= (p->price->free - 1) * p->price->ms;
}

/* ---- */

bool debts_pay(struct debts *d, const struct payment *all, unsigned n, int64_t now_ms)
{
    bool may = true;
    AUTO_LOCK(&d->lock);
    for (unsigned i = 0; i < n; i++)
        may = may && affords(d, &all[i], now_ms);
    for (unsigned i = 0; i < n && may; i++)
        pay(d, &all[i], all[i].price->ms, now_ms);
    return may;
}

void debts_back(struct debts *d, const struct payment *all, unsigned n, int64_t now_ms)
{
    AUTO_LOCK(&d->lock);
    for (unsigned i = 0; i < n; i++)
        pay(d, &all[i], -all[i].price->ms, now_ms);
}

int64_t debts_owe(struct debts *d, const struct payment *p, unsigned n, int64_t now_ms)
{
    AUTO_LOCK(&d->lock);
    pay(d, p, n * p->price->ms, now_ms);
    return owed_ms(d, key_of(p), now_ms);
}

uint64_t debts_left(struct debts *d, const struct payment *p, int64_t now_ms, int64_t *wait_ms_r)
{
    pthread_mutex_lock(&d->lock);
    int64_t owed = owed_ms(d, key_of(p), now_ms), most = p->price->free * p->price->ms;
    pthread_mutex_unlock(&d->lock);
    *wait_ms_r = owed > most - p->price->ms ? owed - (most - p->price->ms) : 0;
    return owed < most ? (uint64_t)((most - owed) / p->price->ms) : 0;
}

/* ---- between nodes ---- */

void debts_told(struct debts *d, struct slice bytes, int64_t now_ms)
{
    struct reader in = {.in = bytes};
    AUTO_LOCK(&d->lock);
    while (in.in.n > 0 && !in.failed) {
        uint64_t key = read_u64(&in);
        int32_t ms = (int32_t)read_u32(&in);
        if (!in.failed)
            owe(d, key, ms, d->most_ms, now_ms);
    }
}

void debts_tick(struct debts *d, uint8_t head, tell_function *tell, void *arg)
{
    AUTO_BUF out = {};
    buf_put_u8(&out, head);
    pthread_mutex_lock(&d->lock);
    buf_append_slice(&out, buf_slice(&d->news));
    buf_clear(&d->news);
    pthread_mutex_unlock(&d->lock);
    if (buf_len(&out) > 1)
        tell(arg, 0, buf_slice(&out));
}
