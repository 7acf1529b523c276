#include "node/mailbox/search/deferred.h"

#include "base/clock.h"
#include "node/core/crash/blocks.h"
#include "node/core/sandbox/parsers.h"

enum { FAILURES_MAX = 8, PAUSE_MS = 30 * 1000 }; /* the pause doubles with each failure */

struct deferred_message {
    struct body_hash hash;
    unsigned failures;
    int64_t due_ms; /* steady */
};

void deferred_init(struct deferred *d, const struct attached *a)
{
    AUTO_BUF hashes = {};
    attached_deferred(a, &hashes);
    *d = (struct deferred){.attached = a, .n = buf_len(&hashes) / BODY_HASH_SIZE};
    d->messages = mem_zalloc(d->n * sizeof *d->messages);
    for (size_t i = 0; i < d->n; i++)
        memcpy(d->messages[i].hash.b, hashes.base + i * BODY_HASH_SIZE, BODY_HASH_SIZE);
}

void deferred_close(struct deferred *d)
{
    mem_free(d->messages);
    *d = (struct deferred){0};
}

static int save(const struct deferred *d)
{
    AUTO_BUF hashes = {};
    for (size_t i = 0; i < d->n; i++)
        buf_append(&hashes, d->messages[i].hash.b, BODY_HASH_SIZE);
    return attached_deferred_set(d->attached, buf_slice(&hashes));
}

int deferred_add(struct deferred *d, const struct body_hash *hash)
{
    for (size_t i = 0; i < d->n; i++)
        if (body_hash_eq(&d->messages[i].hash, hash))
            return save(d);
    d->messages = mem_realloc(d->messages, (d->n + 1) * sizeof *d->messages);
    d->messages[d->n++] = (struct deferred_message){.hash = *hash};
    return save(d);
}

void deferred_retry(struct deferred *d, int (*convert)(void *arg, const struct body_hash *hash), void *arg)
{
    size_t before = d->n;
    int rc = 0;
    for (size_t i = d->n; rc == 0 && i-- > 0;) {
        struct deferred_message *m = &d->messages[i];
        if (crash_blocks_message(&m->hash)) {
            *m = (struct deferred_message){.hash = m->hash};
        } else if (m->failures < FAILURES_MAX && clock_steady_ms() >= m->due_ms) {
            rc = convert(arg, &m->hash);
            m->due_ms = clock_steady_ms() + ((int64_t)PAUSE_MS << m->failures);
            m->failures += rc == PARSER_REFUSED || rc == PARSER_KILLED;
            if (rc == 0)
                *m = d->messages[--d->n];
        }
    }
    if (d->n != before)
        (void)save(d); /* otherwise they are found to be done after the next start */
}
