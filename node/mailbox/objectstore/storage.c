#include "node/mailbox/objectstore/storage.h"

#include "node/core/backup/bucket_state.h"
#include "node/core/cluster/writes.h"
#include "store/binary.h"

enum { CONFLICT_TRIES = 5, JOBS_MAX = 16 };

/* The client of one configuration. Running calls keep it when the configuration is replaced. */
struct client {
    _Atomic unsigned refs;
    struct s3 *s3;
    struct bytes *stored;
};

struct storage {
    struct bucket bucket;
    struct cold_access access;
    struct services *services;
    struct s3_counters counters;
    _Atomic bool canceled;
    struct storage_job *jobs[JOBS_MAX]; /* main thread: those that are not joined yet */

    pthread_mutex_t lock; /* what follows */
    struct client *client;
    struct bytes *sealed_keys; /* what `keys` was opened from */
    struct storage_keys keys;
    uint32_t saved; /* as in struct storage_key_ids */
};

static void client_unref(struct client **c)
{
    if (*c && --(*c)->refs == 0) {
        s3_free(&(*c)->s3);
        bytes_unref(&(*c)->stored);
        mem_free(*c);
    }
    *c = NULL;
}

#define AUTO_CLIENT __attribute__((cleanup(client_unref))) struct client *

static int view_open(const struct storage *st, struct store_view **v_r, struct store_tiering *t_r, struct err_detail *e)
{
    const int rc = store_view_open(st->services->store, v_r);
    if (rc) {
        err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
        return ERR_UNAVAILABLE;
    }
    store_tiering_get(*v_r, t_r);
    return 0;
}

/* ---- the bucket ---- */

/* Under the lock. */
static int client_load(struct storage *st, struct slice stored, struct err_detail *e)
{
    struct storage_config config;
    if (st->client && slice_eq(bytes_slice(st->client->stored), stored))
        return 0;
    client_unref(&st->client);
    if (stored.n == 0)
        return err_set(e, ERR_UNAVAILABLE, "no bucket is configured");
    if (storage_config_decode(stored, st->services->replication, &config, e))
        return ERR_UNAVAILABLE; /* ERR_CORRUPT would be taken for a damaged pack */
    st->client = mem_zalloc(sizeof *st->client);
    st->client->refs = 1;
    st->client->s3 =
        s3_new(&config, &(struct s3_options){.counters = &st->counters, .canceled = &st->canceled, .reads_back = true});
    st->client->stored = bytes_copy(stored);
    storage_config_close(&config);
    return 0;
}

/* NULL: ERR_UNAVAILABLE. The view is opened under the lock, so that an older one never replaces a newer client. */
static struct client *client_get(struct bucket *b, struct err_detail *e)
{
    struct storage *st = container_of(b, struct storage, bucket);
    struct client *c = NULL;
    struct store_view *v;
    struct store_tiering t;
    AUTO_LOCK(&st->lock);
    if (view_open(st, &v, &t, e) == 0) {
        c = client_load(st, t.bucket, e) ? NULL : st->client;
        store_view_close(&v);
    }
    if (c)
        c->refs++;
    return c;
}

static int object_put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    AUTO_CLIENT c = client_get(b, e);
    return c ? s3_bucket(c->s3)->put(s3_bucket(c->s3), name, data, e) : ERR_UNAVAILABLE;
}

static int object_get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
                      struct err_detail *e)
{
    AUTO_CLIENT c = client_get(b, e);
    *data_r = NULL;
    return c ? s3_bucket(c->s3)->get(s3_bucket(c->s3), name, from, count, data_r, e) : ERR_UNAVAILABLE;
}

static int object_compare(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    AUTO_CLIENT c = client_get(b, e);
    return c ? s3_bucket(c->s3)->compare(s3_bucket(c->s3), name, data, e) : ERR_UNAVAILABLE;
}

static int object_remove(struct bucket *b, const char *name, struct err_detail *e)
{
    AUTO_CLIENT c = client_get(b, e);
    return c ? s3_bucket(c->s3)->remove(s3_bucket(c->s3), name, e) : ERR_UNAVAILABLE;
}

static int objects_list(struct bucket *b, const char *prefix, bucket_object_visit *each, void *arg,
                        struct err_detail *e)
{
    AUTO_CLIENT c = client_get(b, e);
    return c ? s3_bucket(c->s3)->list(s3_bucket(c->s3), prefix, each, arg, e) : ERR_UNAVAILABLE;
}

void storage_health(struct storage *st, struct s3_health *h_r)
{
    struct client *c = client_get(&st->bucket, NULL);
    *h_r = (struct s3_health){0};
    if (c)
        s3_health(c->s3, h_r);
    client_unref(&c);
}

/* ---- keys ---- */

/* Under the lock. */
static int keys_load(struct storage *st, struct err_detail *e)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    struct slice hex;
    uint8_t id[sizeof st->saved];
    int rc = view_open(st, &v, &t, e);
    if (rc)
        return rc;
    if (!st->sealed_keys || !slice_eq(bytes_slice(st->sealed_keys), t.keys)) {
        bytes_unref(&st->sealed_keys);
        rc = storage_keys_open(t.keys, st->services->replication, &st->keys, e);
        st->sealed_keys = rc ? NULL : bytes_copy(t.keys);
    }
    const bool is_saved = store_setting_get(v, SLICE_LITERAL(BACKUP_KEY_EXPORTED), &hex) == 0 &&
                          hex_decode(hex, id, sizeof id) == 0 && storage_keys_have(&st->keys, get_be32(id));
    st->saved = is_saved ? get_be32(id) : 0;
    return rc;
}

static int key_get(void *arg, uint32_t *id, uint8_t key_r[COLD_KEY_SIZE], struct err_detail *e)
{
    struct storage *st = arg;
    AUTO_LOCK(&st->lock);
    int rc = keys_load(st, e);
    *id = *id ? *id : st->saved;
    rc = rc ? ERR_UNAVAILABLE : storage_keys_find(&st->keys, id, key_r, e);
    return rc;
}

struct storage_key_ids storage_key_ids(struct storage *st)
{
    struct storage_key_ids ids = {};
    if (!st)
        return ids;
    AUTO_LOCK(&st->lock);
    if (keys_load(st, NULL) == 0 && st->keys.n)
        ids = (struct storage_key_ids){st->keys.keys[st->keys.n - 1].id, st->saved};
    return ids;
}

int storage_keys_get(struct storage *st, struct storage_keys *k_r, struct err_detail *e)
{
    k_r->n = 0;
    AUTO_LOCK(&st->lock);
    const int rc = keys_load(st, e);
    if (rc == 0)
        *k_r = st->keys;
    return rc;
}

static int first_key_add(void *arg, struct storage_change *change, struct err_detail *e)
{
    const struct storage *st = arg;
    struct storage_keys keys = {0};
    if (change->present.keys.n)
        return 0;
    const int rc = storage_keys_add(&keys, e);
    storage_keys_seal(&keys, change->present.keys, st->services->replication, &change->keys);
    storage_keys_wipe(&keys);
    return rc;
}

int storage_keys_ensure(struct storage *st, struct storage_keys *k_r, struct err_detail *e)
{
    int rc = storage_keys_get(st, k_r, e);
    if (rc || k_r->n)
        return rc;
    rc = storage_change(st, first_key_add, st, e);
    return rc ? rc : storage_keys_get(st, k_r, e);
}

/* ---- changes ---- */

static int change_commit(const struct storage *st, const struct storage_change *change, struct err_detail *e)
{
    Merlion__TieringSet set = MERLION__TIERING_SET__INIT;
    Merlion__Command command = MERLION__COMMAND__INIT;
    set.version = change->present.version;
    set.enabled = change->enabled;
    set.bucket = binary_of(buf_slice(&change->bucket));
    set.keys = binary_of(buf_slice(&change->keys));
    set.rewrite = change->rewrite;
    command.op_case = MERLION__COMMAND__OP_TIERING_SET;
    command.tiering_set = &set;
    return write_command_within(st->services, 0, &command, e);
}

static int change_try(struct storage *st, storage_edit *edit, void *arg, bool *outdated_r, struct err_detail *e)
{
    struct storage_change change = {0};
    struct store_tiering *t = &change.present;
    AUTO_ARENA arena = {};
    struct store_view *v;
    int rc = view_open(st, &v, t, e);
    if (rc)
        return rc;
    t->bucket = arena_copy(&arena, t->bucket);
    t->keys = arena_copy(&arena, t->keys);
    store_view_close(&v);
    change.enabled = t->enabled;
    buf_append_slice(&change.bucket, t->bucket);
    buf_append_slice(&change.keys, t->keys);
    rc = edit(arg, &change, e);
    if (rc == 0 && (change.rewrite || change.enabled != t->enabled || !slice_eq(buf_slice(&change.bucket), t->bucket) ||
                    !slice_eq(buf_slice(&change.keys), t->keys))) {
        rc = change_commit(st, &change, e);
        *outdated_r = rc == ERR_CONFLICT;
    }
    buf_close(&change.bucket);
    buf_close(&change.keys);
    return rc;
}

int storage_change(struct storage *st, storage_edit *edit, void *arg, struct err_detail *e)
{
    for (unsigned tries = 1;; tries++) {
        bool outdated = false;
        const int rc = change_try(st, edit, arg, &outdated, e);
        if (!outdated || tries == CONFLICT_TRIES)
            return rc;
    }
}

/* ---- jobs ---- */

static void *job_run(void *arg)
{
    struct storage_job *j = arg;
    pthread_setname_np(pthread_self(), "storage-job");
    j->work(j);
    task_post(j->home, &j->task);
    return NULL;
}

static void job_join(struct storage_job **slot)
{
    pthread_join((*slot)->thread, NULL);
    (*slot)->storage = NULL;
    *slot = NULL;
}

static void job_ended(struct task *t)
{
    struct storage_job *j = container_of(t, struct storage_job, task);
    for (unsigned i = 0; j->storage && i < JOBS_MAX; i++)
        if (j->storage->jobs[i] == j)
            job_join(&j->storage->jobs[i]);
    j->done(j);
}

int storage_job_start(struct storage *st, struct storage_job *j)
{
    unsigned slot = 0;
    if (st->canceled)
        return ERR_CANCELED;
    while (slot < JOBS_MAX && st->jobs[slot])
        slot++;
    j->storage = st;
    j->task.run = job_ended;
    if (slot == JOBS_MAX || pthread_create(&j->thread, NULL, job_run, j) != 0)
        return ERR_BUSY;
    st->jobs[slot] = j;
    return 0;
}

/* ---- life ---- */

struct storage *storage_new(struct services *s)
{
    struct storage *st = mem_zalloc(sizeof *st);
    st->bucket = (struct bucket){
        .put = object_put, .get = object_get, .compare = object_compare, .remove = object_remove, .list = objects_list};
    st->access = (struct cold_access){.bucket = &st->bucket, .arg = st, .key = key_get};
    st->services = s;
    pthread_mutex_init(&st->lock, NULL);
    return st;
}

void storage_cancel(struct storage *st)
{
    st->canceled = true;
    for (unsigned i = 0; i < JOBS_MAX; i++)
        if (st->jobs[i])
            st->jobs[i]->canceled = true;
    for (unsigned i = 0; i < JOBS_MAX; i++)
        if (st->jobs[i])
            job_join(&st->jobs[i]);
}

void storage_free(struct storage **st)
{
    if (!*st)
        return;
    client_unref(&(*st)->client);
    bytes_unref(&(*st)->sealed_keys);
    storage_keys_wipe(&(*st)->keys);
    pthread_mutex_destroy(&(*st)->lock);
    mem_free(PTR_TAKE(*st));
}

const struct cold_access *storage_access(struct storage *st)
{
    return &st->access;
}

const struct s3_counters *storage_counters(struct storage *st)
{
    return &st->counters;
}
