#include "tests/unit/store/support_versioned_bucket.h"

#include "base/task.h"

#include <stdio.h>
#include <stdlib.h>

static struct versioned_bucket *self(struct bucket *b)
{
    return container_of(b, struct versioned_bucket, bucket);
}

static struct object_version *newest(struct versioned_bucket *b, const char *name)
{
    for (size_t i = b->n; i-- > 0;)
        if (b->versions[i].current && strcmp(b->versions[i].name, name) == 0)
            return &b->versions[i];
    return NULL;
}

struct object_version *versioned_bucket_find(struct versioned_bucket *b, const char *name)
{
    struct object_version *v = newest(b, name);
    return v && v->data ? v : NULL;
}

static int version_add(struct versioned_bucket *b, const char *name, struct bytes *data, int64_t locked_until_ms)
{
    struct object_version *before = newest(b, name);
    if (before)
        before->current = false;
    b->versions = mem_realloc(b->versions, (b->n + 1) * sizeof *b->versions);
    b->versions[b->n] = (struct object_version){
        .data = data, .modified_ms = b->now_ms, .locked_until_ms = locked_until_ms, .current = true};
    (void)snprintf(b->versions[b->n++].name, sizeof b->versions->name, "%s", name);
    return 0;
}

static int put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    (void)e;
    return version_add(self(b), name, bytes_copy(data), 0);
}

static int put_locked(struct bucket *b, const char *name, struct slice data, const struct bucket_lock *lock,
                      struct err_detail *e)
{
    (void)e;
    return version_add(self(b), name, bytes_copy(data), lock->until_ms);
}

static int delete_object(struct bucket *b, const char *name, struct err_detail *e)
{
    (void)e;
    return version_add(self(b), name, NULL, 0);
}

static int range_get(struct versioned_bucket *b, const struct object_version *v, uint64_t from, uint64_t count,
                     struct bytes **data_r, struct err_detail *e)
{
    b->gets++;
    if (!v)
        return err_set(e, ERR_NOTFOUND, "missing");
    if (from > v->data->n || (count != BUCKET_ALL && count > v->data->n - from))
        return err_set(e, ERR_PROTOCOL, "too short");
    *data_r = bytes_copy(slice_first(slice_from(bytes_slice(v->data), from), count));
    b->received_bytes += (*data_r)->n;
    return 0;
}

static int get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
               struct err_detail *e)
{
    return range_get(self(b), versioned_bucket_find(self(b), name), from, count, data_r, e);
}

static int get_version(struct bucket *b, const char *name, const char *version, uint64_t from, uint64_t count,
                       struct bytes **data_r, struct err_detail *e)
{
    const struct object_version *v = &self(b)->versions[strtoul(version, NULL, 10)];
    ENSURE(strcmp(v->name, name) == 0);
    return range_get(self(b), v, from, count, data_r, e);
}

static int list(struct bucket *b, const char *prefix, bucket_object_visit *each, void *arg, struct err_detail *e)
{
    if (self(b)->listing_fails)
        return err_set(e, ERR_DENIED, "denied");
    for (const struct object_version *v = self(b)->versions; v < self(b)->versions + self(b)->n; v++)
        if (v->current && v->data && strncmp(v->name, prefix, strlen(prefix)) == 0)
            each(arg, &(struct bucket_object){v->name, NULL, v->data->n, v->modified_ms});
    return 0;
}

static int versions(struct bucket *b, const char *name, bucket_object_visit *each, void *arg, struct err_detail *e)
{
    (void)e;
    for (size_t i = self(b)->n; i-- > 0;) {
        const struct object_version *v = &self(b)->versions[i];
        char id[24];
        (void)snprintf(id, sizeof id, "%zu", i);
        if (v->data && strcmp(v->name, name) == 0)
            each(arg, &(struct bucket_object){v->name, id, v->data->n, v->modified_ms});
    }
    return 0;
}

static int retain(struct bucket *b, const char *name, const struct bucket_lock *lock, struct err_detail *e)
{
    struct object_version *v = versioned_bucket_find(self(b), name);
    self(b)->retains++;
    if (!v)
        return err_set(e, ERR_NOTFOUND, "missing");
    if (lock->until_ms > v->locked_until_ms)
        v->locked_until_ms = lock->until_ms;
    return 0;
}

void versioned_bucket_init(struct versioned_bucket *b)
{
    *b = (struct versioned_bucket){.bucket = {.put = put,
                                              .get = get,
                                              .remove = delete_object,
                                              .list = list,
                                              .versions = versions,
                                              .get_version = get_version,
                                              .put_locked = put_locked,
                                              .retain = retain}};
}

void versioned_bucket_close(struct versioned_bucket *b)
{
    for (size_t i = 0; i < b->n; i++)
        bytes_unref(&b->versions[i].data);
    mem_free(b->versions);
}
