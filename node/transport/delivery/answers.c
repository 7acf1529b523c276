#include "node/transport/delivery/answers.h"

#include "base/auto.h"
#include "base/err.h"

/* Beyond that they are forgotten: an equal second mail might then be taken for a retry. */
enum { ANSWERS_MAX = 1 << 16 };

struct answer {
    uint8_t receipt[WRITE_RECEIPT];
    int64_t ripe_ms;
};
/* A ring, in the order of ripening. */
struct answers {
    pthread_mutex_t lock;
    unsigned first, n;
    struct answer at[ANSWERS_MAX];
};

struct answers *answers_new(void)
{
    struct answers *a = mem_zalloc(sizeof *a);
    pthread_mutex_init(&a->lock, NULL);
    return a;
}

void answers_free(struct answers **a)
{
    if (*a)
        pthread_mutex_destroy(&(*a)->lock);
    mem_free(PTR_TAKE(*a));
}

static void add(struct answers *a, const uint8_t receipt[WRITE_RECEIPT], int64_t ripe_ms)
{
    if (a->n == ANSWERS_MAX)
        return;
    struct answer *to = &a->at[(a->first + a->n++) % ANSWERS_MAX];
    memcpy(to->receipt, receipt, WRITE_RECEIPT);
    to->ripe_ms = ripe_ms;
}

void answers_add(struct answers *a, const uint8_t receipt[WRITE_RECEIPT], int64_t now_ms)
{
    AUTO_LOCK(&a->lock);
    add(a, receipt, now_ms + ANSWER_RIPE_MS);
}

unsigned answers_take(struct answers *a, int64_t now_ms, uint8_t out[][WRITE_RECEIPT], unsigned max)
{
    unsigned n = 0;
    AUTO_LOCK(&a->lock);
    while (n < max && a->n > 0 && a->at[a->first].ripe_ms <= now_ms) {
        memcpy(out[n++], a->at[a->first].receipt, WRITE_RECEIPT);
        a->first = (a->first + 1) % ANSWERS_MAX;
        a->n--;
    }
    return n;
}

void answers_put_back(struct answers *a, uint8_t in[][WRITE_RECEIPT], unsigned n, int64_t now_ms)
{
    AUTO_LOCK(&a->lock);
    for (unsigned i = 0; i < n; i++)
        add(a, in[i], now_ms);
}
