#include "node/transport/inbound/filter/lessons.h"

#include "base/auto.h"

enum { SLOTS = LESSONS_MAX, ACCOUNTS = 1 << 16, DAY_MS = 24 * 3600 * 1000, NONE = UINT16_MAX };

struct lessons {
    pthread_mutex_t lock;
    struct lesson at[LESSONS_MAX]; /* a ring */
    unsigned first, n;
    uint16_t slot[SLOTS];       /* by hash: the last one in the ring that belongs there, */
    uint16_t next[LESSONS_MAX]; /* and the one before it */
    /* Given today, by account. Ids ascend, so hardly any two share a number, and then the two share a day's lessons. */
    uint8_t given[ACCOUNTS];
    int64_t day_ms;
};

struct lessons *lessons_new(void)
{
    struct lessons *l = mem_zalloc(sizeof *l);
    pthread_mutex_init(&l->lock, NULL);
    memset(l->slot, 0xff, sizeof l->slot);
    return l;
}

void lessons_free(struct lessons **lp)
{
    if (*lp)
        pthread_mutex_destroy(&(*lp)->lock);
    mem_free(PTR_TAKE(*lp));
}

/* ---- all under the lock ---- */

/* A hash is as good as random. */
static uint16_t *slot_of(struct lessons *l, const struct body_hash *h)
{
    return &l->slot[(h->b[0] | (unsigned)h->b[1] << 8) % SLOTS];
}

static struct lesson *find(struct lessons *l, const struct body_hash *h)
{
    uint16_t i = *slot_of(l, h);
    while (i != NONE && !body_hash_eq(&l->at[i].hash, h))
        i = l->next[i];
    return i == NONE ? NULL : &l->at[i];
}

static void first_drop(struct lessons *l)
{
    uint16_t i = (uint16_t)l->first, *at = slot_of(l, &l->at[i].hash);
    while (*at != i)
        at = &l->next[*at];
    *at = l->next[i];
    l->first = (l->first + 1) % LESSONS_MAX;
    l->n--;
}

/* True: the oldest had to go for it. */
static bool append(struct lessons *l, const struct lesson *lesson)
{
    bool full = l->n == LESSONS_MAX;
    if (full)
        first_drop(l);
    uint16_t i = (uint16_t)((l->first + l->n++) % LESSONS_MAX), *slot = slot_of(l, &lesson->hash);
    l->at[i] = *lesson;
    l->next[i] = *slot;
    *slot = i;
    return full;
}

static bool has_more(struct lessons *l, uint64_t account, int64_t now_ms)
{
    if (now_ms - l->day_ms >= DAY_MS) {
        memset(l->given, 0, sizeof l->given);
        l->day_ms = now_ms;
    }
    uint8_t *given = &l->given[account % ACCOUNTS];
    if (*given <= LESSONS_A_DAY)
        (*given)++;
    return *given <= LESSONS_A_DAY;
}

static bool add(struct lessons *l, const struct lesson *lesson, int64_t now_ms)
{
    struct lesson *same = find(l, &lesson->hash);
    if (!same)
        return has_more(l, lesson->account, now_ms) && !append(l, lesson);
    same->junk = lesson->junk;
    same->tries = 0;
    return true;
}

/* ---- */

bool lessons_add(struct lessons *l, const struct lesson *lesson, int64_t now_ms)
{
    AUTO_LOCK(&l->lock);
    return add(l, lesson, now_ms);
}

bool lessons_take(struct lessons *l, struct lesson *out)
{
    AUTO_LOCK(&l->lock);
    bool has = l->n > 0;
    if (has) {
        *out = l->at[l->first];
        first_drop(l);
    }
    return has;
}

bool lessons_return(struct lessons *l, struct lesson *lesson)
{
    if (++lesson->tries == LESSON_TRIES)
        return false;
    AUTO_LOCK(&l->lock);
    return find(l, &lesson->hash) || !append(l, lesson);
}
