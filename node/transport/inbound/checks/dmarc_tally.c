#include "node/transport/inbound/checks/dmarc_tally.h"

#include "base/auto.h"
#include "base/hash.h"
#include "protocol/smtp/tls_report.h"

enum { BUCKETS = 4096 };

struct row {
    struct row *next;
    uint64_t messages;
    size_t n;
    uint8_t text[];
};

/* All rows of a policy domain are in one bucket, so its byte limit also bounds the search. Domains rarely share one. */
struct bucket {
    struct row *rows;
    size_t bytes;
};

struct dmarc_tally {
    pthread_mutex_t lock;
    uint64_t seed; /* outsiders must not be able to choose another domain's bucket */
    size_t bytes;
    uint64_t dropped;
    struct bucket buckets[BUCKETS];
};

struct dmarc_tally *dmarc_tally_new(void)
{
    struct dmarc_tally *t = mem_zalloc(sizeof *t);
    pthread_mutex_init(&t->lock, NULL);
    random_bytes(&t->seed, sizeof t->seed);
    return t;
}

static void bucket_drop_first(struct dmarc_tally *t, struct bucket *b)
{
    struct row *r = b->rows;
    b->rows = r->next;
    b->bytes -= sizeof *r + r->n;
    t->bytes -= sizeof *r + r->n;
    mem_free(r);
}

void dmarc_tally_free(struct dmarc_tally **tp)
{
    struct dmarc_tally *t = PTR_TAKE(*tp);
    if (!t)
        return;
    for (struct bucket *b = t->buckets; b < t->buckets + BUCKETS; b++)
        while (b->rows)
            bucket_drop_first(t, b);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

static struct bucket *bucket_of(struct dmarc_tally *t, struct slice row)
{
    const uint64_t key[] = {t->seed, checksum64(slice_first(row, slice_find(row, '\t')))};
    return &t->buckets[checksum64(slice_make(key, sizeof key)) % BUCKETS];
}

void dmarc_tally_add(struct dmarc_tally *t, struct slice row)
{
    struct bucket *b = bucket_of(t, row);
    size_t bytes = sizeof(struct row) + row.n;
    AUTO_LOCK(&t->lock);
    struct row *r = b->rows;
    while (r && !slice_eq(slice_make(r->text, r->n), row))
        r = r->next;
    if (r) {
        r->messages++;
    } else if (t->bytes + bytes > DMARC_TALLY_BYTES_MAX || b->bytes + bytes > DMARC_TALLY_DOMAIN_BYTES_MAX) {
        t->dropped++;
    } else {
        r = mem_alloc(bytes);
        *r = (struct row){.next = b->rows, .messages = 1, .n = row.n};
        memcpy(r->text, row.p, row.n);
        b->rows = r;
        b->bytes += bytes;
        t->bytes += bytes;
    }
}

bool dmarc_tally_take(struct dmarc_tally *t, size_t most, struct buf *rows)
{
    size_t before = buf_len(rows);
    pthread_mutex_lock(&t->lock);
    for (struct bucket *b = t->buckets; t->bytes && b < t->buckets + BUCKETS; b++)
        while (b->rows && buf_len(rows) - before < most) {
            buf_append(rows, b->rows->text, b->rows->n);
            tls_row_end(rows, b->rows->messages);
            bucket_drop_first(t, b);
        }
    pthread_mutex_unlock(&t->lock);
    return buf_len(rows) > before;
}

bool dmarc_tally_is_filling(struct dmarc_tally *t)
{
    AUTO_LOCK(&t->lock);
    return t->bytes > DMARC_TALLY_BYTES_MAX / 2;
}

uint64_t dmarc_tally_dropped(struct dmarc_tally *t)
{
    AUTO_LOCK(&t->lock);
    uint64_t dropped = t->dropped;
    t->dropped = 0;
    return dropped;
}
