#include "node/objectstore/probe.h"

#include "base/clock.h"
#include "base/hash.h"

#include <stdio.h>

/* Larger than the 1 MiB that reverse proxies accept by default. */
enum { OBJECT_SIZE = 4 << 20, RANGE_FROM = 1000001, RANGE_SIZE = 64 * 1024, NONCE_SIZE = 12, STALL_MS = 5000 };

struct trial {
    struct bucket *bucket;
    char name[64];
    struct bytes *content;
};

/* One byte first: a server that refuses a large upload may reset the connection instead of saying why. */
static int write_step(const struct trial *t, struct err_detail *e)
{
    const int rc = t->bucket->put(t->bucket, t->name, slice_first(bytes_slice(t->content), 1), e);
    return rc ? rc : t->bucket->put(t->bucket, t->name, bytes_slice(t->content), e);
}

static int compare(const struct trial *t, uint64_t from, uint64_t count, struct err_detail *e)
{
    struct bytes *got = NULL;
    int rc = t->bucket->get(t->bucket, t->name, from, count, &got, e);
    if (rc == ERR_NOTFOUND)
        rc = err_set(e, ERR_PROTOCOL, "the server acknowledged the object, but does not have it");
    else if (rc == 0 && !slice_eq(bytes_slice(got), slice_first(slice_from(bytes_slice(t->content), from), count)))
        rc = err_set(e, ERR_PROTOCOL, "the data differs from what was written");
    bytes_unref(&got);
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
    return t->bucket->remove(t->bucket, t->name, e);
}

static int missing_step(const struct trial *t, struct err_detail *e)
{
    struct bytes *got = NULL;
    const int rc = t->bucket->get(t->bucket, t->name, 0, 1, &got, e);
    bytes_unref(&got);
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
    struct s3 *s3 = s3_new(c, &(struct s3_options){.counters = &counters, .canceled = canceled, .stall_ms = STALL_MS});
    struct trial t = {.bucket = s3_bucket(s3), .content = bytes_new(OBJECT_SIZE)};
    uint8_t nonce[NONCE_SIZE];
    char hex[2 * NONCE_SIZE + 1];
    int rc = 0;
    random_bytes(nonce, sizeof nonce);
    hex_encode(slice_make(nonce, sizeof nonce), hex);
    snprintf(t.name, sizeof t.name, "test-%s", hex);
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
