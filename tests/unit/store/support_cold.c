#include "tests/unit/store/support_cold.h"

/* ---- the bucket ---- */

static bool is_pack(const char *name)
{
    return strncmp(name, "packs/", strlen("packs/")) == 0;
}

struct bytes **cold_bucket_object(struct cold_bucket *b, const char *name)
{
    unsigned i = 0;
    while (b->objects[i].name[0] && strcmp(b->objects[i].name, name) != 0)
        i++;
    assert_true(i + 1 < COLD_OBJECTS_MAX);
    (void)snprintf(b->objects[i].name, PACK_NAME_SIZE, "%s", name);
    return &b->objects[i].data;
}

static int memory_put(struct bucket *bucket, const char *name, struct slice data, struct err_detail *e)
{
    struct cold_bucket *b = container_of(bucket, struct cold_bucket, bucket);
    if (b->down)
        return err_set(e, ERR_UNAVAILABLE, "down");
    b->puts += is_pack(name);
    if (b->drops_writes && is_pack(name))
        return 0;
    struct bytes **object = cold_bucket_object(b, name);
    bytes_unref(object);
    *object = bytes_copy(data);
    return 0;
}

static int memory_get(struct bucket *bucket, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
                      struct err_detail *e)
{
    struct cold_bucket *b = container_of(bucket, struct cold_bucket, bucket);
    const struct bytes *object = *cold_bucket_object(b, name);
    if (b->down || !object)
        return err_set(e, b->down ? ERR_UNAVAILABLE : ERR_NOTFOUND, "no answer");
    count = count == BUCKET_ALL ? object->n - from : count;
    if (from + count > object->n)
        return err_set(e, ERR_PROTOCOL, "too short");
    b->gets += is_pack(name);
    *data_r = bytes_copy(slice_make(object->p + from, count));
    if (b->damages_reads && is_pack(name))
        (*data_r)->p[count / 2] ^= 1;
    return 0;
}

static int memory_compare(struct bucket *bucket, const char *name, struct slice data, struct err_detail *e)
{
    struct bytes *object = NULL;
    int rc = memory_get(bucket, name, 0, data.n, &object, e);
    if (rc == 0 && !slice_eq(bytes_slice(object), data))
        rc = err_set(e, ERR_CORRUPT, "other contents");
    bytes_unref(&object);
    return rc;
}

static int memory_remove(struct bucket *bucket, const char *name, struct err_detail *e)
{
    struct cold_bucket *b = container_of(bucket, struct cold_bucket, bucket);
    if (b->down)
        return err_set(e, ERR_UNAVAILABLE, "down");
    bytes_unref(cold_bucket_object(b, name));
    return 0;
}

static int memory_list(struct bucket *bucket, const char *prefix, bucket_object_visit *each, void *arg,
                       struct err_detail *e)
{
    struct cold_bucket *b = container_of(bucket, struct cold_bucket, bucket);
    if (b->down || b->denies_listings)
        return err_set(e, b->down ? ERR_UNAVAILABLE : ERR_DENIED, "no listing");
    for (unsigned i = 0; i < COLD_OBJECTS_MAX; i++)
        if (b->objects[i].data && !(b->listing_frozen && !b->objects[i].listed) &&
            strncmp(b->objects[i].name, prefix, strlen(prefix)) == 0)
            each(arg, &(struct bucket_object){.name = b->objects[i].name});
    return 0;
}

void cold_bucket_listing_freeze(struct cold_bucket *b)
{
    b->listing_frozen = true;
    for (unsigned i = 0; i < COLD_OBJECTS_MAX; i++)
        b->objects[i].listed = b->objects[i].data != NULL;
}

void cold_bucket_init(struct cold_bucket *b)
{
    *b = (struct cold_bucket){.bucket = {.put = memory_put,
                                         .get = memory_get,
                                         .compare = memory_compare,
                                         .remove = memory_remove,
                                         .list = memory_list}};
}

void cold_bucket_close(struct cold_bucket *b)
{
    for (unsigned i = 0; i < COLD_OBJECTS_MAX; i++)
        bytes_unref(&b->objects[i].data);
}

unsigned cold_bucket_packs(const struct cold_bucket *b)
{
    unsigned n = 0;
    for (unsigned i = 0; i < COLD_OBJECTS_MAX; i++)
        n += b->objects[i].data && is_pack(b->objects[i].name);
    return n;
}

/* ---- the node ---- */

static int node_key(void *arg, uint32_t *id, uint8_t key_r[COLD_KEY_SIZE], struct err_detail *e)
{
    (void)e;
    *id = *id ? *id : ((struct cold_node *)arg)->newest_key;
    memset(key_r, (int)*id, COLD_KEY_SIZE);
    return 0;
}

static int node_propose(void *arg, const Merlion__Command *c, Merlion__Result **r_r, struct err_detail *e)
{
    struct cold_node *n = arg;
    Merlion__Command copy = *c;
    *r_r = NULL;
    int rc = fx_run(&n->f, &copy);
    return rc ? err_set(e, rc, "%s", n->f.result->text) : 0;
}

struct stored {
    struct blob_append append;
    unsigned left;
};

static void stored_done(struct task *t)
{
    container_of(t, struct stored, append.task)->left--;
}

static void record_store(struct cold_node *n, struct bytes *record)
{
    struct stored s = {{.task.run = stored_done, .home = &n->blobs->home, .record = record}, 1};
    blob_append(n->blobs->log, &s.append);
    blob_bench_wait(n->blobs, &s.left);
    assert_int_equal(s.append.status, 0);
}

static int node_recall(void *arg, struct bytes *const *records, size_t count, int64_t until_ms,
                       const Merlion__Command *c, struct err_detail *e)
{
    Merlion__Result *result;
    assert_true(until_ms >= c->body_recall->bodies[0]->until_ms + TIERING_LINGER_MS);
    for (size_t i = 0; i < count; i++)
        record_store(arg, records[i]);
    return node_propose(arg, c, &result, e);
}

static int64_t node_time(void *arg)
{
    return ((struct cold_node *)arg)->f.time_ms;
}

static void node_random(void *arg, void *out, size_t n)
{
    (void)arg;
    random_bytes(out, n);
}

void cold_node_open(struct cold_node *n, struct cold_bucket *b, struct cold_node *from)
{
    void *bench;
    *n = (struct cold_node){
        .access = {&b->bucket, n, node_key},
        .policy = {.hot_bytes = UINT64_MAX, .pack_min = 20000, .pack_max = 80000, .room_for_recall = true},
        .newest_key = 1};
    fx_open(&n->f);
    blob_bench_setup(&bench);
    n->blobs = bench;
    n->blobs->o.no_sync = true;
    n->blobs->o.segment_bytes = 16384;
    blob_bench_open(n->blobs);
    if (from) {
        fx_transfer(&from->f, &n->f, SIZE_MAX);
        n->f.index = from->f.index;
        n->f.boot = from->f.boot + 1;
        n->f.time_ms = from->f.time_ms;
        n->inbox = from->inbox;
    } else {
        fx_format(&n->f, STORE_FORMAT_TIERING);
        assert_int_equal(fx_domain(&n->f, "x.org", NULL), 0);
        n->inbox = fx_mailbox(&n->f, fx_user(&n->f, "u@x.org", 0), "INBOX");
        fx_keep_days(&n->f, 0);
        assert_int_equal(cold_configure(n, true, false, false), 0);
    }
    n->engine = cold_engine_new(
        &(struct cold_host){n->f.s, n->blobs->log, n->access, n, node_propose, node_recall, node_time, node_random});
    n->reader = cold_reader_new(n->f.s, &n->access, 8 << 20);
}

void cold_node_close(struct cold_node *n)
{
    void *bench = n->blobs;
    cold_engine_free(&n->engine);
    cold_reader_free(&n->reader);
    blob_bench_teardown(&bench);
    fx_close(&n->f);
}

struct bytes *cold_body(unsigned i)
{
    struct bytes *b = bytes_new(i < COLD_LARGE ? 2000 : (size_t)(i - COLD_LARGE) * 1024);
    uint32_t x = i * 2654435761U + 1;
    for (size_t k = 0; k < b->n; k++) {
        x = x * 1664525U + 1013904223U;
        b->p[k] = (uint8_t)(x >> 24);
    }
    return b;
}

struct body_hash cold_hash(unsigned i)
{
    struct bytes *body = cold_body(i);
    struct body_hash hash = body_hash_of(bytes_slice(body));
    bytes_unref(&body);
    return hash;
}

static void one_append(struct cold_node *n, unsigned i, bool stored)
{
    struct bytes *octets = cold_body(i);
    struct body_hash hash = cold_hash(i);
    struct bytes *record = blob_encode(&hash, bytes_slice(octets));
    Merlion__Body body = MERLION__BODY__INIT;
    Merlion__AppendMessage message = MERLION__APPEND_MESSAGE__INIT;
    Merlion__AppendMessage *list = &message;
    Merlion__Append m = MERLION__APPEND__INIT;
    body.hash = (ProtobufCBinaryData){BODY_HASH_SIZE, hash.b};
    body.size = octets->n;
    body.summary = (ProtobufCBinaryData){n->summary.n, (uint8_t *)(uintptr_t)n->summary.p};
    body.until_ms = n->f.time_ms + COLD_HOUR_MS;
    blob_record_keep(record, body.until_ms);
    if (stored)
        record_store(n, record);
    message.body = &body;
    m.mailbox = n->inbox;
    m.messages = &list;
    m.n_messages = 1;
    COMMAND(c, append, APPEND, m);
    assert_int_equal(fx_run(&n->f, &c), 0);
    bytes_unref(&record);
    bytes_unref(&octets);
}

void cold_append(struct cold_node *n, unsigned from, unsigned to, bool stored)
{
    for (unsigned i = from; i < to; i++)
        one_append(n, i, stored);
}

void cold_expunge(struct cold_node *n, const char *uids)
{
    assert_int_equal(fx_expunge(&n->f, n->inbox, uids, true), 0);
    fx_upkeep(&n->f);
}

int cold_configure(struct cold_node *n, bool enabled, bool rewrite, bool claim)
{
    uint8_t opaque[] = "x";
    Merlion__TieringSet m = MERLION__TIERING_SET__INIT;
    m.version = cold_state(n).version;
    m.enabled = enabled;
    m.bucket = m.keys = (ProtobufCBinaryData){1, opaque};
    m.rewrite = rewrite;
    m.claim = claim;
    COMMAND(c, tiering_set, TIERING_SET, m);
    return fx_run(&n->f, &c);
}

int cold_run(struct cold_node *n)
{
    bool more = true;
    int rc = 0;
    n->f.time_ms += 1000;
    for (unsigned rounds = 0; more && rc == 0; rounds++) {
        assert_true(rounds < 1000);
        rc = cold_engine_step(n->engine, &n->policy, &more, &n->e);
    }
    return rc;
}

struct store_tiering cold_state(struct cold_node *n)
{
    struct store_view *v;
    struct store_tiering t;
    assert_int_equal(store_view_open(n->f.s, &v), 0);
    store_tiering_get(v, &t);
    store_view_close(&v);
    return t;
}

uint64_t cold_pack_of(struct cold_node *n, unsigned i)
{
    struct store_view *v;
    struct store_content c;
    struct body_hash hash = cold_hash(i);
    assert_int_equal(store_view_open(n->f.s, &v), 0);
    assert_int_equal(store_content_get(v, &hash, &c), 0);
    store_view_close(&v);
    return c.pack;
}

struct bytes **cold_pack_object(struct cold_node *n, uint64_t pack)
{
    struct store_view *v;
    struct store_pack p;
    char name[PACK_NAME_SIZE];
    assert_int_equal(store_view_open(n->f.s, &v), 0);
    assert_int_equal(store_pack_get(v, pack, &p), 0);
    store_view_close(&v);
    store_pack_name(&p, name);
    return cold_bucket_object(container_of(n->access.bucket, struct cold_bucket, bucket), name);
}

int cold_check(struct cold_node *n, unsigned i)
{
    struct body_hash hash = cold_hash(i);
    struct blob_range range;
    int rc = cold_range_read(n->reader, &hash, 0, UINT64_MAX, &range, &n->e);
    if (rc)
        return rc;
    struct body_hash have = body_hash_of(bytes_slice(range.octets));
    assert_true(body_hash_eq(&have, &hash));
    bytes_unref(&range.octets);
    return 0;
}
