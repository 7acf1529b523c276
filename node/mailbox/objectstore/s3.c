#include "node/mailbox/objectstore/s3.h"

#include "base/base64.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/libcurl.h"
#include "base/task.h"
#include "node/mailbox/objectstore/breaker.h"
#include "node/mailbox/objectstore/s3_connection.h"
#include "node/mailbox/objectstore/s3_listing.h"
#include "node/mailbox/objectstore/s3_lock.h"
#include "node/mailbox/objectstore/s3_response.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

enum { IDLE_MAX = 32, NAP_MS = 20, WAITING_MS = 1000, STALL_MS = 10000, LARGE_UPLOAD = 64 * 1024 };

/* Reads or writes. A full or read-only bucket fails only the latter. */
struct direction {
    struct bucket_breaker breaker;
    struct s3_health health;
};

struct s3 {
    struct bucket bucket;
    struct s3_caller caller;
    struct storage_config config;
    struct s3_options options;
    struct s3_counters own_counters;
    _Atomic bool omits_md5;

    pthread_mutex_t lock; /* what follows */
    struct s3_connection *idle[IDLE_MAX];
    unsigned idle_n;
    struct direction reads, writes;
};

static bool is_canceled(const struct s3 *s)
{
    return s->options.canceled && *s->options.canceled;
}

/* ---- connections ---- */

static struct s3_connection *idle_take(struct s3 *s)
{
    AUTO_LOCK(&s->lock);
    struct s3_connection *c = s->idle_n ? s->idle[--s->idle_n] : NULL;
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
        c = s3_connection_new(&s->config, &s->options);
    const int rc = s3_connection_run(c, r, e);
    pthread_mutex_lock(&s->lock);
    const bool keep = s->idle_n < IDLE_MAX;
    if (keep)
        s->idle[s->idle_n++] = c;
    pthread_mutex_unlock(&s->lock);
    if (!keep)
        s3_connection_free(&c);
    if (r->retry == S3_RETRY_TIMED_OUT) /* the other connections probably hang as well */
        idle_close(s);
    return rc;
}

static void pause_for(const struct s3 *s, int64_t pause_ms)
{
    const int64_t until_ms = clock_steady_ms() + pause_ms;
    int64_t tell_ms = 0;
    for (int64_t now_ms = clock_steady_ms(); now_ms < until_ms && !is_canceled(s); now_ms = clock_steady_ms()) {
        if (s->options.waiting && now_ms >= tell_ms) {
            s->options.waiting(s->options.arg);
            tell_ms = now_ms + WAITING_MS;
        }
        usleep(NAP_MS * 1000);
    }
}

static int attempts(struct s3 *s, struct s3_request *r, struct err_detail *e)
{
    struct s3_backoff backoff = {.patience_ms = s->options.patience_ms};
    const int64_t began_ms = clock_steady_ms();
    int rc = attempt(s, r, e);
    while (rc) {
        uint32_t random;
        random_bytes(&random, sizeof random);
        const int64_t pause_ms =
            s3_backoff_next(&backoff, r->retry, clock_steady_ms() - began_ms, r->retry_after_ms, random);
        if (pause_ms < 0)
            break;
        pause_for(s, pause_ms);
        if (is_canceled(s))
            return err_set(e, ERR_CANCELED, "the request was canceled");
        /* A server that refuses an upload in mid-transfer resets the connection, and its reason is lost. */
        r->expect_continue = r->content.n >= LARGE_UPLOAD;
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
    AUTO_LOCK(&s->lock);
    if (!s->options.patience_ms && !bucket_breaker_admit(&d->breaker, clock_steady_ms(), ticket_r)) {
        rc = err_set(e, ERR_UNAVAILABLE, "%s", d->health.error);
        s->options.counters->rejected++;
    }
    return rc;
}

static void outcome_note(struct s3 *s, struct direction *d, uint64_t ticket, int rc, const struct err_detail *why)
{
    AUTO_LOCK(&s->lock);
    bucket_breaker_report(&d->breaker, ticket, rc == ERR_UNAVAILABLE, clock_steady_ms());
    if (rc == 0 || rc == ERR_NOTFOUND) {
        d->health = (struct s3_health){0};
    } else {
        d->health.failed_ms = clock_wall_ms();
        if (!d->health.failing_since_ms)
            d->health.failing_since_ms = d->health.failed_ms;
        snprintf(d->health.error, sizeof d->health.error, "%.*s", (int)sizeof d->health.error - 1, why->text);
    }
}

/* Object Lock requires Content-MD5. An OpenSSL in FIPS mode has no MD5; the signed SHA-256 still protects the upload. */
static void md5_make(struct s3_request *r)
{
    uint8_t md5[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    AUTO_BUF text = {};
    if (!EVP_Digest(r->content.p, r->content.n, md5, &n, EVP_md5(), NULL)) {
        ERR_clear_error();
        return;
    }
    base64_encode(slice_make(md5, n), &text);
    snprintf(r->content_md5, sizeof r->content_md5, "%.*s", (int)buf_len(&text), (const char *)buf_slice(&text).p);
}

/* A bucket with a default retention period answers 400 to an upload without Content-MD5. */
static int request_send(struct s3 *s, struct s3_request *r, bool once, struct err_detail *e)
{
    const bool omits_md5 = r->method == S3_PUT && !r->locking && !r->document && s->omits_md5;
    sigv4_hash(r->content, r->content_hash);
    if (r->method == S3_PUT && !omits_md5)
        md5_make(r);
    const int rc = once ? attempt(s, r, e) : attempts(s, r, e);
    if (!omits_md5 || r->status != 400)
        return rc;
    s->omits_md5 = false;
    md5_make(r);
    return attempts(s, r, e);
}

static int call(struct s3_caller *caller, struct s3_request *r, struct err_detail *e)
{
    struct s3 *s = container_of(caller, struct s3, caller);
    struct direction *d = r->method == S3_GET ? &s->reads : &s->writes;
    struct err_detail why = {{0}};
    uint64_t ticket = 0;
    if (r->name && !storage_path_is_valid(slice_str(r->name)))
        return err_set(e, ERR_INVALID, "invalid object name");
    int rc = admit(s, d, &ticket, &why);
    if (rc == 0) {
        rc = request_send(s, r, ticket != 0, &why);
        if (rc != ERR_CANCELED)
            outcome_note(s, d, ticket, rc, &why);
    }
    return rc ? err_set(e, rc, "%s", why.text) : 0;
}

/* ---- the bucket ---- */

static struct s3_caller *caller_of(struct bucket *b)
{
    return &container_of(b, struct s3, bucket)->caller;
}

static int object_put_locked(struct bucket *b, const char *name, struct slice data, const struct bucket_lock *lock,
                             struct err_detail *e)
{
    struct s3_request r = {.method = S3_PUT,
                           .name = name,
                           .permission = lock ? "s3:PutObject and s3:PutObjectRetention" : "s3:PutObject",
                           .content = data,
                           .lock = lock,
                           .locking = lock != NULL};
    return call(caller_of(b), &r, e);
}

static int object_put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    return object_put_locked(b, name, data, NULL, e);
}

static int object_get_version(struct bucket *b, const char *name, const char *version, uint64_t from, uint64_t count,
                              struct bytes **data_r, struct err_detail *e)
{
    AUTO_BUF query = {};
    *data_r = NULL;
    if (from > INT64_MAX || (count != BUCKET_ALL && count > S3_READ_MAX))
        return err_set(e, ERR_PROTOCOL, "the requested range is too large");
    if (count == 0) { /* HTTP has no empty range */
        *data_r = bytes_new(0);
        return 0;
    }
    if (version)
        s3_query_add(&query, "versionId", slice_str(version));
    struct s3_request r = {.method = S3_GET,
                           .name = name,
                           .query = (const char *)buf_slice(&query).p,
                           .permission = version ? "s3:GetObjectVersion" : "s3:GetObject and s3:ListBucket",
                           .from = from,
                           .count = count};
    const int rc = call(caller_of(b), &r, e);
    *data_r = r.data;
    return rc;
}

static int object_get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
                      struct err_detail *e)
{
    return object_get_version(b, name, NULL, from, count, data_r, e);
}

static int object_compare(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    struct s3_request r = {.method = S3_GET,
                           .name = name,
                           .permission = "s3:GetObject and s3:ListBucket",
                           .count = data.n,
                           .compared = data.p};
    const int rc = data.n ? call(caller_of(b), &r, e) : 0;
    return rc == 0 && r.differs ? err_set(e, ERR_CORRUPT, "the object has other contents") : rc;
}

static int object_remove(struct bucket *b, const char *name, struct err_detail *e)
{
    struct s3_request r = {.method = S3_DELETE, .name = name, .permission = "s3:DeleteObject"};
    const int rc = call(caller_of(b), &r, e);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static int object_list(struct bucket *b, const char *prefix, bucket_object_visit *each, void *arg, struct err_detail *e)
{
    return s3_list(caller_of(b), prefix, each, arg, e);
}

static int object_versions(struct bucket *b, const char *name, bucket_object_visit *each, void *arg,
                           struct err_detail *e)
{
    return s3_versions(caller_of(b), name, each, arg, e);
}

static int object_retain(struct bucket *b, const char *name, const struct bucket_lock *lock, struct err_detail *e)
{
    return s3_retain(caller_of(b), name, lock, e);
}

/* ---- the client ---- */

struct s3 *s3_new(const struct storage_config *c, const struct s3_options *o)
{
    struct s3 *s = mem_zalloc(sizeof *s);
    ENSURE(!libcurl_load());
    s->bucket = (struct bucket){.put = object_put,
                                .get = object_get,
                                .compare = object_compare,
                                .remove = object_remove,
                                .list = object_list,
                                .versions = object_versions,
                                .get_version = object_get_version,
                                .put_locked = object_put_locked,
                                .retain = object_retain};
    storage_config_copy(c, &s->config);
    s->caller = (struct s3_caller){.call = call, .prefix = s->config.prefix};
    if (o)
        s->options = *o;
    if (!s->options.counters)
        s->options.counters = &s->own_counters;
    if (!s->options.stall_ms)
        s->options.stall_ms = STALL_MS;
    s->omits_md5 = s->options.reads_back;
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
    mem_free(PTR_TAKE(*s));
}

struct bucket *s3_bucket(struct s3 *s)
{
    return &s->bucket;
}

struct s3_caller *s3_caller(struct s3 *s)
{
    return &s->caller;
}

void s3_health(struct s3 *s, struct s3_health *h_r)
{
    AUTO_LOCK(&s->lock);
    *h_r = s->reads.health.failed_ms > s->writes.health.failed_ms ? s->reads.health : s->writes.health;
}
