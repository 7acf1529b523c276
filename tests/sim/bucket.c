/* The bucket: slow, sometimes down, and sometimes wrong. It acknowledges writes that it drops or damages, applies writes
 * that it reports as failed, and returns damaged bytes. What it has stored intact stays so until it is removed. */
#include "store/cold/pack.h"
#include "tests/sim/tiering.h"

enum { FAULT_PPM = 40000, SLOW_PPM = 50000, FAST_MS = 40, SLOW_MS = 2500, OUTAGE_PPM = 5000, OUTAGE_MS = 3000 };
enum { LAGGING_PPM = 300000, LAG_MIN_MS = 5 * 3600 * 1000, LAG_MAX_MS = 15 * 3600 * 1000 };

struct object {
    struct object *next;
    char name[PACK_NAME_SIZE];
    struct bytes *data;
    int64_t created_ms; /* hours_skipped_ms; -1: before the other cluster, and in every listing */
};

static struct object *objects;
static struct buf sent; /* hashes */
static int64_t down_until_us;
static int64_t listing_lag_ms;

static struct object **object_find(const char *name)
{
    struct object **at = &objects;
    while (*at && strcmp((*at)->name, name) != 0)
        at = &(*at)->next;
    return at;
}

const struct bytes *bucket_object(const char *name)
{
    const struct object *o = *object_find(name);
    return o ? o->data : NULL;
}

bool bucket_was_sent(const struct body_hash *hash)
{
    struct slice all = buf_slice(&sent);
    for (size_t at = 0; at < all.n; at += BODY_HASH_SIZE)
        if (memcmp(all.p + at, hash->b, BODY_HASH_SIZE) == 0)
            return true;
    return false;
}

static void sent_note(struct slice data)
{
    struct store_pack p = {.key = get_le32(data.p + 8)};
    struct pack_key key;
    struct pack_entry *entries = NULL;
    size_t n = 0;
    memcpy(p.nonce, data.p + PACK_HEADER_SIZE - PACK_NONCE_SIZE, PACK_NONCE_SIZE);
    ENSURE(pack_key_derive(&bucket_faulty, &p, &key, NULL) == 0 && pack_directory_open(&key, data, &entries, &n) == 0);
    for (size_t i = 0; i < n; i++)
        buf_append(&sent, entries[i].hash.b, BODY_HASH_SIZE);
    mem_free(entries);
}

/* A claim takes many requests in a row, and would hardly ever complete at the full rates. */
static bool trouble(unsigned ppm)
{
    return script_clients && sim_chance(plan.claims ? ppm / 8 : ppm);
}

static bool fault(void)
{
    return trouble(FAULT_PPM);
}

/* One way of a request. False: it is lost. */
static bool travel(void)
{
    sim_sleep((int64_t)sim_below(trouble(SLOW_PPM) ? SLOW_MS : plan.claims ? FAST_MS / 4 : FAST_MS) * SIM_MS);
    if (trouble(OUTAGE_PPM))
        down_until_us = sim_now_us() + (int64_t)sim_below(OUTAGE_MS) * SIM_MS;
    other_cluster_turn();
    return sim_now_us() >= down_until_us && !fault();
}

static int lost(struct err_detail *e)
{
    return err_set(e, ERR_UNAVAILABLE, "the bucket does not answer");
}

static void bit_flip(struct bytes *data)
{
    uint64_t at = sim_below(data->n);
    data->p[at] ^= (uint8_t)(1U << sim_below(8));
}

void bucket_object_set(const char *name, struct slice data)
{
    struct object **at = object_find(name);
    if (!*at) {
        *at = mem_zalloc(sizeof **at);
        (void)snprintf((*at)->name, PACK_NAME_SIZE, "%s", name);
        (*at)->created_ms = other_cluster_exists() ? hours_skipped_ms() : -1;
    }
    bytes_unref(&(*at)->data);
    (*at)->data = bytes_copy(data);
}

static void object_store(const char *name, struct slice data)
{
    bucket_object_set(name, data);
    if (fault())
        bit_flip((*object_find(name))->data);
}

static int bucket_put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    (void)b;
    if (!travel())
        return lost(e);
    sim_trace("bucket: put %s", name);
    if (data.n > PACK_HEADER_SIZE)
        sent_note(data);
    if (!fault())
        object_store(name, data);
    return travel() ? 0 : lost(e);
}

static int bucket_get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
                      struct err_detail *e)
{
    (void)b;
    if (!travel())
        return lost(e);
    const struct bytes *object = bucket_object(name);
    if (!object)
        return err_set(e, ERR_NOTFOUND, "no such object");
    if (from > object->n || (count != BUCKET_ALL && count > object->n - from))
        return err_set(e, ERR_PROTOCOL, "the object is too short");
    struct bytes *data = bytes_copy(slice_make(object->p + from, count == BUCKET_ALL ? object->n - from : count));
    if (fault())
        bit_flip(data);
    if (!travel()) {
        bytes_unref(&data);
        return lost(e);
    }
    *data_r = data;
    return 0;
}

static int bucket_compare(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    struct bytes *object = NULL;
    int rc = bucket_get(b, name, 0, data.n, &object, e);
    if (rc == 0 && !slice_eq(bytes_slice(object), data))
        rc = err_set(e, ERR_CORRUPT, "other contents");
    bytes_unref(&object);
    return rc;
}

static int bucket_remove(struct bucket *b, const char *name, struct err_detail *e)
{
    (void)b;
    if (!travel())
        return lost(e);
    sim_trace("bucket: remove %s", name);
    other_cluster_check_removal(name);
    struct object **at = object_find(name);
    struct object *o = *at;
    if (o) {
        *at = o->next;
        bytes_unref(&o->data);
        mem_free(o);
    }
    return travel() ? 0 : lost(e);
}

static int bucket_list(struct bucket *b, const char *prefix, bucket_object_visit *each, void *arg, struct err_detail *e)
{
    (void)b;
    if (!travel())
        return lost(e);
    for (const struct object *o = objects; o; o = o->next)
        if (strncmp(o->name, prefix, strlen(prefix)) == 0 &&
            (o->created_ms < 0 || o->created_ms + listing_lag_ms <= hours_skipped_ms()))
            each(arg, &(struct bucket_object){.name = o->name});
    return travel() ? 0 : lost(e);
}

static int bucket_key(void *arg, uint32_t *id, uint8_t key_r[COLD_KEY_SIZE], struct err_detail *e)
{
    (void)arg;
    (void)e;
    if (*id == 0)
        *id = (uint32_t)sim_between(1, 2);
    memset(key_r, (int)*id, COLD_KEY_SIZE);
    return 0;
}

static struct bucket bucket = {
    .put = bucket_put, .get = bucket_get, .compare = bucket_compare, .remove = bucket_remove};
const struct cold_access bucket_faulty = {.bucket = &bucket, .key = bucket_key};

void bucket_listing_enable(void)
{
    bucket.list = bucket_list;
    listing_lag_ms = sim_chance(LAGGING_PPM) ? (int64_t)sim_between(LAG_MIN_MS, LAG_MAX_MS) : 0;
}
