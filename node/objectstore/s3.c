#include "node/objectstore/s3.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/libcurl.h"
#include "base/task.h"
#include "node/objectstore/breaker.h"
#include "node/objectstore/s3_connection.h"
#include "node/objectstore/s3_response.h"

#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

enum { IDLE_MAX = 32, ATTEMPTS = 3, BACKOFF_MS = 50, BACKOFF_FACTOR = 4, NAP_MS = 10, STALL_MS = 10000 };

/* Reads or writes. A full or read-only bucket fails only the latter. */
struct direction {
    struct bucket_breaker breaker;
    struct s3_health health;
};

struct s3 {
    struct bucket bucket;
    struct storage_config config;
    struct s3_options options;
    struct s3_counters own_counters;
    _Atomic bool canceled;

    pthread_mutex_t lock; /* what follows */
    struct s3_connection *idle[IDLE_MAX];
    unsigned idle_n;
    struct direction reads, writes;
};

static bool is_canceled(const struct s3 *s)
{
    return s->canceled || (s->options.canceled && *s->options.canceled);
}

/* ---- connections ---- */

static struct s3_connection *idle_take(struct s3 *s)
{
    pthread_mutex_lock(&s->lock);
    struct s3_connection *c = s->idle_n ? s->idle[--s->idle_n] : NULL;
    pthread_mutex_unlock(&s->lock);
    return c;
}

static void idle_close(struct s3 *s)
{
    for (struct s3_connection *c = idle_take(s); c; c = idle_take(s))
        s3_connection_free(&c);
}

static int attempt(struct s3 *s, struct s3_request *r, struct err_detail *e)
{
    struct s3_connection *c = idle_take(s);
    if (!c)
        c = s3_connection_new(&s->config, &s->options, &s->canceled);
    const int rc = s3_connection_run(c, r, e);
    pthread_mutex_lock(&s->lock);
    const bool keep = s->idle_n < IDLE_MAX;
    if (keep)
        s->idle[s->idle_n++] = c;
    pthread_mutex_unlock(&s->lock);
    if (!keep)
        s3_connection_free(&c);
    if (rc == ERR_UNAVAILABLE && !r->retry) /* after a timeout, the other connections probably hang as well */
        idle_close(s);
    return rc;
}

static int attempts(struct s3 *s, struct s3_request *r, unsigned n, struct err_detail *e)
{
    int rc = attempt(s, r, e);
    for (unsigned backoff_ms = BACKOFF_MS; rc && r->retry && --n > 0; backoff_ms *= BACKOFF_FACTOR) {
        unsigned jitter;
        random_bytes(&jitter, sizeof jitter);
        const int64_t until_ms = clock_steady_ms() + backoff_ms + jitter % backoff_ms;
        while (clock_steady_ms() < until_ms && !is_canceled(s))
            usleep(NAP_MS * 1000);
        rc = attempt(s, r, e);
    }
    return rc;
}

/* ---- calls ---- */

static int admit(struct s3 *s, struct direction *d, uint64_t *ticket_r, struct err_detail *e)
{
    int rc = 0;
    if (is_canceled(s))
        return err_set(e, ERR_CANCELED, "the request was canceled");
    pthread_mutex_lock(&s->lock);
    if (!bucket_breaker_admit(&d->breaker, clock_steady_ms(), ticket_r)) {
        rc = err_set(e, ERR_UNAVAILABLE, "%s", d->health.error);
        s->options.counters->rejected++;
    }
    pthread_mutex_unlock(&s->lock);
    return rc;
}

static void outcome_note(struct s3 *s, struct direction *d, uint64_t ticket, int rc, const struct err_detail *why)
{
    pthread_mutex_lock(&s->lock);
    bucket_breaker_report(&d->breaker, ticket, rc == ERR_UNAVAILABLE, clock_steady_ms());
    if (rc == 0 || rc == ERR_NOTFOUND) {
        d->health = (struct s3_health){0};
    } else {
        d->health.failed_ms = clock_wall_ms();
        if (!d->health.failing_since_ms)
            d->health.failing_since_ms = d->health.failed_ms;
        snprintf(d->health.error, sizeof d->health.error, "%.*s", (int)sizeof d->health.error - 1, why->text);
    }
    pthread_mutex_unlock(&s->lock);
}

static int call(struct s3 *s, struct s3_request *r, struct err_detail *e)
{
    struct direction *d = r->method == S3_GET ? &s->reads : &s->writes;
    struct err_detail why = {{0}};
    uint64_t ticket = 0;
    if (!storage_path_is_valid(slice_str(r->name)))
        return err_set(e, ERR_INVALID, "invalid object name");
    int rc = admit(s, d, &ticket, &why);
    if (rc == 0) {
        sigv4_hash(r->content, r->content_hash);
        rc = attempts(s, r, ticket ? 1 : ATTEMPTS, &why);
        if (rc != ERR_CANCELED)
            outcome_note(s, d, ticket, rc, &why);
    }
    return rc ? err_set(e, rc, "%s", why.text) : 0;
}

static int object_put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    struct s3_request r = {.method = S3_PUT, .name = name, .content = data};
    return call(container_of(b, struct s3, bucket), &r, e);
}

static int object_get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
                      struct err_detail *e)
{
    struct s3_request r = {.method = S3_GET, .name = name, .from = from, .count = count};
    *data_r = NULL;
    if (from > INT64_MAX || (count != BUCKET_ALL && count > S3_READ_MAX))
        return err_set(e, ERR_PROTOCOL, "the requested range is too large");
    if (count == 0) { /* HTTP has no empty range */
        *data_r = bytes_new(0);
        return 0;
    }
    const int rc = call(container_of(b, struct s3, bucket), &r, e);
    *data_r = r.data;
    return rc;
}

static int object_remove(struct bucket *b, const char *name, struct err_detail *e)
{
    struct s3_request r = {.method = S3_DELETE, .name = name};
    const int rc = call(container_of(b, struct s3, bucket), &r, e);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

/* ---- the client ---- */

struct s3 *s3_new(const struct storage_config *c, const struct s3_options *o)
{
    struct s3 *s = mem_zalloc(sizeof *s);
    ENSURE(!libcurl_load());
    s->bucket = (struct bucket){.put = object_put, .get = object_get, .remove = object_remove};
    storage_config_copy(c, &s->config);
    if (o)
        s->options = *o;
    if (!s->options.counters)
        s->options.counters = &s->own_counters;
    if (!s->options.stall_ms)
        s->options.stall_ms = STALL_MS;
    pthread_mutex_init(&s->lock, NULL);
    return s;
}

void s3_free(struct s3 **s)
{
    if (!*s)
        return;
    idle_close(*s);
    storage_config_close(&(*s)->config);
    pthread_mutex_destroy(&(*s)->lock);
    mem_free(*s);
    *s = NULL;
}

struct bucket *s3_bucket(struct s3 *s)
{
    return &s->bucket;
}

void s3_cancel(struct s3 *s)
{
    s->canceled = true;
}

void s3_health(struct s3 *s, struct s3_health *h_r)
{
    pthread_mutex_lock(&s->lock);
    *h_r = s->reads.health.failed_ms > s->writes.health.failed_ms ? s->reads.health : s->writes.health;
    pthread_mutex_unlock(&s->lock);
}
