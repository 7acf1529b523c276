/* A node that backs up to a bucket in memory. */
#ifndef TEST_SUPPORT_BACKUP_H
#define TEST_SUPPORT_BACKUP_H

#include "tests/unit/store/support_cold.h"
#include "tests/unit/store/support_versioned_bucket.h"

#include "store/backup/internal.h"
#include "store/backup/repository_internal.h"

static const int64_t MINUTE_MS = 60000, HOUR_MS = 3600000, DAY_MS = 86400000, START_MS = 1800000000000;

struct bench {
    struct cold_bucket unused;
    struct cold_node node;
    struct versioned_bucket bucket;
    struct backup_place place;
    struct backup_source s;
    struct backup_result r;
    char last[BACKUP_NAME];
    unsigned sent;
    struct err_detail e;
};

static inline bool step(void *arg, const struct backup_progress *p)
{
    (void)arg;
    return p->what != NULL;
}

static inline void hold(void *arg, bool on)
{
    (void)arg, (void)on;
}

static inline int fetch(void *arg, const struct body_hash *hash, struct bytes **record_r)
{
    (void)arg, (void)hash, (void)record_r;
    return ERR_NOTFOUND;
}

static inline int setup(void **state)
{
    struct bench *t = *state = mem_zalloc(sizeof *t);
    cold_bucket_init(&t->unused);
    cold_node_open(&t->node, &t->unused, NULL);
    fx_keep_days(&t->node.f, 0);
    versioned_bucket_init(&t->bucket);
    t->place = (struct backup_place){.bucket = &t->bucket.bucket, .key = t->node.access.key, .key_arg = &t->node};
    t->s = (struct backup_source){.store = t->node.f.s,
                                  .blobs = t->node.blobs->log,
                                  .cluster_id = 7,
                                  .now_ms = START_MS,
                                  .chunked = true,
                                  .scratch = folder_make(),
                                  .watch.step = step,
                                  .hold = hold,
                                  .fetch = fetch};
    t->bucket.now_ms = START_MS;
    return 0;
}

static inline int teardown(void **state)
{
    struct bench *t = *state;
    versioned_bucket_close(&t->bucket);
    cold_node_close(&t->node);
    cold_bucket_close(&t->unused);
    mem_free(t);
    return 0;
}

static inline void mail(struct bench *t, unsigned count)
{
    cold_append(&t->node, t->sent + 1, t->sent + 1 + count, true);
    t->sent += count;
}

static inline void run_after(struct bench *t, int64_t ms)
{
    t->bucket.now_ms = t->s.now_ms += ms;
    t->s.last_point = t->last[0] ? t->last : NULL;
    if (backup_write(&t->place, &t->s, &t->r, &t->e))
        fail_msg("%s", t->e.text);
    memcpy(t->last, t->r.name, sizeof t->last);
}

/* The number of bodies if the whole point is intact, or else an error. */
static inline int64_t readable(struct bench *t, const char *point)
{
    struct backup *b;
    struct backup_damage d;
    int rc = backup_open(&t->place, point, &b, &t->e);
    if (rc == 0)
        rc = backup_verify(b, &t->s.watch, &d, &t->e);
    backup_close(&b);
    return rc ? rc : d.damaged ? ERR_CORRUPT : (int64_t)(d.bodies - d.lost);
}

/* The object that holds the start of a file. */
static inline const char *object_of(struct bench *t, const char *path)
{
    static char name[OBJECT_NAME_SIZE];
    struct repository *r;
    assert_int_equal(repository_open(&t->bucket.bucket, &t->place, false, &r, &t->e), 0);
    assert_non_null(catalog_find(&r->catalog, path, 0));
    repository_object_name(catalog_find(&r->catalog, path, 0)->object, name);
    repository_close(&r);
    return name;
}

enum harm { MISSING, TRUNCATED, CHANGED, HARMS };

static inline void harm(struct bench *t, const char *name, enum harm how)
{
    struct bucket *b = &t->bucket.bucket;
    struct bytes *data = bytes_copy(bytes_slice(versioned_bucket_find(&t->bucket, name)->data));
    data->p[data->n / 2] ^= how == CHANGED;
    if (how == MISSING)
        b->remove(b, name, NULL);
    else
        b->put(b, name, slice_first(bytes_slice(data), data->n - (how == TRUNCATED)), NULL);
    bytes_unref(&data);
}

static inline void state_check(struct bench *t)
{
    struct fx restored;
    struct backup *b;
    struct store_import *import;
    struct store_position p;
    fx_open(&restored);
    assert_int_equal(backup_open(&t->place, NULL, &b, &t->e), 0);
    assert_int_equal(backup_state(b, restored.dir, &t->s.watch, &import, &p, &t->e), 0);
    const struct sum128 digest = fx_digest(&t->node.f);
    assert_memory_equal(&p.digest, &digest, sizeof digest);
    store_import_abort(&import);
    backup_close(&b);
    fx_close(&restored);
}

#endif
