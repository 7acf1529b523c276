#include "node/core/cluster/secrets.h"

#include "base/auto.h"
#include "base/hash.h"

struct secrets {
    pthread_mutex_t lock;
    struct secret all[SECRETS_MAX];
    unsigned n;
    int64_t oldest_ms;
};

struct secrets *secrets_new(void)
{
    struct secrets *s = mem_zalloc(sizeof *s);
    pthread_mutex_init(&s->lock, NULL);
    return s;
}

void secrets_free(struct secrets **s)
{
    if (*s) {
        pthread_mutex_destroy(&(*s)->lock);
        mem_wipe(*s, sizeof **s);
    }
    mem_free(PTR_TAKE(*s));
}

static void old_drop(struct secrets *s, int64_t now_ms)
{
    for (unsigned i = 0; i < s->n;) {
        if (now_ms - s->all[i].made_ms < SECRET_USE_MS + SECRET_HOLD_MS && s->all[i].made_ms >= s->oldest_ms) {
            i++;
            continue;
        }
        s->all[i] = s->all[--s->n];
        mem_wipe(&s->all[s->n], sizeof s->all[0]);
    }
}

/* The oldest that is young enough; s->n: there is none. */
static unsigned in_use(const struct secrets *s, int64_t now_ms)
{
    unsigned best = s->n;
    for (unsigned i = 0; i < s->n; i++)
        if (now_ms - s->all[i].made_ms < SECRET_USE_MS && (best == s->n || s->all[i].made_ms < s->all[best].made_ms))
            best = i;
    return best;
}

unsigned secrets_get(struct secrets *s, int64_t now_ms, struct secret out_r[SECRETS_MAX])
{
    pthread_mutex_lock(&s->lock);
    old_drop(s, now_ms);
    unsigned used = in_use(s, now_ms), n;
    if (used == s->n) {
        used = s->n < SECRETS_MAX ? s->n++ : SECRETS_MAX - 1;
        random_bytes(s->all[used].key, SECRET_N);
        s->all[used].made_ms = now_ms;
    }
    struct secret first = s->all[used];
    s->all[used] = s->all[0];
    s->all[0] = first;
    n = s->n;
    memcpy(out_r, s->all, n * sizeof s->all[0]);
    pthread_mutex_unlock(&s->lock);
    mem_wipe(&first, sizeof first);
    return n;
}

void secrets_forget(struct secrets *s, int64_t before_ms)
{
    AUTO_LOCK(&s->lock);
    s->oldest_ms = before_ms;
}

void secrets_write(struct secrets *s, int64_t now_ms, struct buf *out)
{
    AUTO_LOCK(&s->lock);
    old_drop(s, now_ms);
    buf_put_u8(out, (uint8_t)s->n);
    for (unsigned i = 0; i < s->n; i++) {
        buf_put_u32(out, (uint32_t)((now_ms - s->all[i].made_ms) / 1000));
        buf_append(out, s->all[i].key, SECRET_N);
    }
}

static void take(struct secrets *s, const uint8_t *key, int64_t made_ms)
{
    for (unsigned i = 0; i < s->n; i++)
        if (memcmp(s->all[i].key, key, SECRET_N) == 0)
            return;
    if (s->n == SECRETS_MAX || made_ms < s->oldest_ms)
        return; /* nodes that start again and again: what is made with it holds there alone */
    s->all[s->n].made_ms = made_ms;
    memcpy(s->all[s->n++].key, key, SECRET_N);
}

void secrets_read(struct secrets *s, int64_t now_ms, struct reader *in)
{
    AUTO_LOCK(&s->lock);
    for (unsigned n = read_u8(in); n > 0; n--) {
        int64_t age = (int64_t)read_u32(in) * 1000;
        struct slice key = read_exact(in, SECRET_N);
        if (!in->failed)
            take(s, key.p, now_ms - age);
    }
    old_drop(s, now_ms);
}
