#include "node/mailbox/objectstore/probe.h"

#include "base/clock.h"
#include "base/hash.h"
#include "node/mailbox/objectstore/s3_lock.h"

#include <stdio.h>

/* Larger than the 1 MiB that reverse proxies accept by default. */
enum { OBJECT_SIZE = 4 << 20, RANGE_FROM = 1000001, RANGE_SIZE = 64 * 1024 };
enum { NONCE_SIZE = 12, NAME_SIZE = 64, STALL_MS = 5000, LOCK_MS = 60000 };
/* An operator waits for the result. This outlasts a limit of one write a second to a name (Cloudflare R2, Google). */
enum { PATIENCE_MS = 3000 };

static void name_make(char name_r[NAME_SIZE])
{
    uint8_t nonce[NONCE_SIZE];
    char hex[2 * NONCE_SIZE + 1];
    random_bytes(nonce, sizeof nonce);
    hex_encode(slice_make(nonce, sizeof nonce), hex);
    snprintf(name_r, NAME_SIZE, "test-%s", hex);
}

/* ---- objects ---- */

struct trial {
    struct bucket *bucket;
    char name[NAME_SIZE], small_name[NAME_SIZE];
    struct bytes *content;
};

/* One byte first: a server that refuses a large upload may reset the connection instead of saying why. */
static int write_step(const struct trial *t, struct err_detail *e)
{
    const int rc = t->bucket->put(t->bucket, t->small_name, slice_first(bytes_slice(t->content), 1), e);
    return rc ? rc : t->bucket->put(t->bucket, t->name, bytes_slice(t->content), e);
}

static int compare(const struct trial *t, uint64_t from, uint64_t count, struct err_detail *e)
{
    AUTO_BYTES got = NULL;
    int rc = t->bucket->get(t->bucket, t->name, from, count, &got, e);
    if (rc == ERR_NOTFOUND)
        rc = err_set(e, ERR_PROTOCOL, "the server acknowledged the object, but does not have it");
    else if (rc == 0 && !slice_eq(bytes_slice(got), slice_first(slice_from(bytes_slice(t->content), from), count)))
        rc = err_set(e, ERR_PROTOCOL, "the data differs from what was written");
    return rc;
}

static int read_step(const struct trial *t, struct err_detail *e)
{
    return compare(t, 0, BUCKET_ALL, e);
}

static int range_step(const struct trial *t, struct err_detail *e)
{
    return compare(t, RANGE_FROM, RANGE_SIZE, e);
}

static int delete_step(const struct trial *t, struct err_detail *e)
{
    const int rc = t->bucket->remove(t->bucket, t->small_name, e);
    return rc ? rc : t->bucket->remove(t->bucket, t->name, e);
}

static int missing_step(const struct trial *t, struct err_detail *e)
{
    AUTO_BYTES got = NULL;
    const int rc = t->bucket->get(t->bucket, t->name, 0, 1, &got, e);
    if (rc == 0)
        return err_set(e, ERR_PROTOCOL, "the object can still be read after its deletion; is there a cache?");
    if (rc == ERR_DENIED)
        return err_set(e, rc, "a missing object is reported as denied: allow the key s3:ListBucket on the bucket");
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static const struct step {
    const char *name;
    int (*run)(const struct trial *t, struct err_detail *e);
    const char *done;
} steps[BUCKET_PROBE_STEPS] = {
    {"write", write_step, "uploaded 4 MiB"},
    {"read", read_step, "downloaded and compared 4 MiB"},
    {"range", range_step, "downloaded and compared 64 KiB of it"},
    {"delete", delete_step, "deleted it"},
    {"missing", missing_step, "it is reported as missing"},
};

int bucket_probe_run(const struct storage_config *c, const _Atomic bool *canceled, struct bucket_probe *p_r,
                     struct err_detail *e)
{
    struct s3_counters counters = {0};
    struct s3 *s3 =
        s3_new(c, &(struct s3_options){
                      .counters = &counters, .canceled = canceled, .stall_ms = STALL_MS, .patience_ms = PATIENCE_MS});
    struct trial t = {.bucket = s3_bucket(s3), .content = bytes_new(OBJECT_SIZE)};
    int rc = 0;
    name_make(t.name);
    name_make(t.small_name);
    random_bytes(t.content->p, OBJECT_SIZE);

    *p_r = (struct bucket_probe){0};
    while (p_r->n < BUCKET_PROBE_STEPS && rc == 0) {
        const struct step *step = &steps[p_r->n];
        struct bucket_probe_step *result = &p_r->steps[p_r->n++];
        const int64_t began_ms = clock_steady_ms();
        result->name = step->name;
        result->status = rc = step->run(&t, &result->detail);
        result->ms = clock_steady_ms() - began_ms;
        if (rc == 0)
            err_set(&result->detail, 0, "%s", step->done);
        else
            err_set(e, rc, "the bucket failed the %s test: %s", step->name, result->detail.text);
    }
    if (counters.requests[S3_PUT] > counters.errors[S3_PUT] && counters.requests[S3_DELETE] == 0)
        delete_step(&t, NULL);
    p_r->ranges_ignored = counters.ranges_ignored > 0;
    bytes_unref(&t.content);
    s3_free(&s3);
    return rc;
}

/* ---- Object Lock ---- */

struct lock_trial {
    struct s3 *s3;
    struct bucket *bucket;
    char name[NAME_SIZE]; /* also its content */
    struct bucket_lock lock;
    char *version;
};

static void version_note(void *arg, const struct bucket_object *o)
{
    struct lock_trial *t = arg;
    if (!t->version)
        t->version = mem_strdup(o->version);
}

static int lock_check(struct lock_trial *t, struct err_detail *e)
{
    struct bucket_lock got;
    int rc = s3_retention_get(s3_caller(t->s3), t->name, &got, e);
    if (rc == ERR_PROTOCOL || (rc == 0 && (got.until_ms < t->lock.until_ms || got.compliance != t->lock.compliance)))
        return err_set(e, ERR_INVALID,
                       "the server ignores the lock of an upload; enable Object Lock on the bucket, or use a provider "
                       "that supports it");
    t->lock.until_ms += LOCK_MS;
    if (rc == 0)
        rc = t->bucket->retain(t->bucket, t->name, &t->lock, e);
    if (rc == 0)
        rc = t->bucket->versions(t->bucket, t->name, version_note, t, e);
    if (rc == 0 && !t->version)
        rc = err_set(e, ERR_INVALID, "the server lists no version of a locked object; enable versioning on the bucket");
    return rc;
}

/* The version must have outlasted both kinds of deletion. */
static int survival_check(const struct lock_trial *t, struct err_detail *e)
{
    AUTO_BYTES got = NULL;
    int rc = t->bucket->get_version(t->bucket, t->name, t->version, 0, BUCKET_ALL, &got, e);
    if (rc == ERR_NOTFOUND)
        rc = err_set(e, ERR_INVALID, "this key can destroy a locked object; %s",
                     t->lock.compliance ? "deny it s3:DeleteObjectVersion, or use a provider that enforces locks"
                                        : "deny it s3:BypassGovernanceRetention, or use compliance mode");
    else if (rc == 0 && !slice_eq(bytes_slice(got), slice_str(t->name)))
        rc = err_set(e, ERR_PROTOCOL, "the version differs from what was written");
    return rc;
}

static int lock_trial_run(struct lock_trial *t, struct err_detail *e)
{
    int rc = t->bucket->put_locked(t->bucket, t->name, slice_str(t->name), &t->lock, e);
    if (rc)
        return rc;
    rc = lock_check(t, e);
    if (rc == 0) {
        rc = s3_version_destroy(s3_caller(t->s3), t->name, t->version, e);
        rc = rc == ERR_UNAVAILABLE || rc == ERR_CANCELED ? rc : 0; /* servers word their refusal in various ways */
    }
    const int removed = t->bucket->remove(t->bucket, t->name, rc ? NULL : e);
    return rc ? rc : removed ? removed : survival_check(t, e);
}

int bucket_probe_lock(const struct storage_config *c, bool compliance, const _Atomic bool *canceled,
                      struct err_detail *e)
{
    struct s3 *s3 =
        s3_new(c, &(struct s3_options){.canceled = canceled, .stall_ms = STALL_MS, .patience_ms = PATIENCE_MS});
    struct lock_trial t = {.s3 = s3,
                           .bucket = s3_bucket(s3),
                           .lock = {.until_ms = clock_wall_ms() / 1000 * 1000 + LOCK_MS, .compliance = compliance}};
    struct err_detail why = {{0}};
    name_make(t.name);
    const int rc = lock_trial_run(&t, &why);
    mem_free(t.version);
    s3_free(&s3);
    return rc ? err_set(e, rc == ERR_DENIED ? ERR_INVALID : rc, "the bucket failed the Object Lock test: %s", why.text)
              : 0;
}
