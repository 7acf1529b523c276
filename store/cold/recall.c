/* Brings cold bodies back to the nodes while tiering is off. Like new mail, they are on a majority of disks before the
 * command that makes them hot. */
#include "store/cold/internal.h"

enum { BATCH_BYTES = 8 << 20, CACHE_BYTES = 32 << 20 };

struct recall {
    uint64_t last, bytes;
    unsigned rows, n;
    struct body_hash hashes[STORE_STEP];
    struct bytes *records[STORE_STEP];
    Merlion__Body bodies[STORE_STEP];
    Merlion__Body *list[STORE_STEP];
};

static bool cold_add(void *arg, const struct store_content *c)
{
    struct recall *r = arg;
    r->last = c->email_id;
    if (c->pack) {
        r->hashes[r->n++] = c->hash;
        r->bytes += c->length;
    }
    return ++r->rows < SCAN_ROWS && r->n < STORE_STEP && r->bytes < BATCH_BYTES;
}

/* Leaves the bodies that were read. ERR_CORRUPT: some are damaged, and stay cold. */
static int records_read(struct cold_engine *g, struct recall *r)
{
    unsigned wanted = r->n;
    int result = 0;
    r->n = 0;
    for (unsigned i = 0; i < wanted; i++) {
        struct err_detail e = {""};
        int rc = blob_record_read(g->host.blobs, &r->hashes[i], &r->records[r->n]);
        if (rc)
            rc = cold_record_read(g->reader, &r->hashes[i], true, &r->records[r->n], &e);
        if (rc == 0)
            r->hashes[r->n++] = r->hashes[i];
        else if (rc != ERR_NOTFOUND)
            result = err_set(g->e, rc, "%s", e.text);
        if (result && result != ERR_CORRUPT)
            break;
    }
    return result;
}

/* A node that still sees a body as cold drops copies whose until_ms is less than TIERING_LINGER_MS ahead. These are kept
 * that much longer than the command can take effect. */
static int records_commit(struct cold_engine *g, struct recall *r)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__BodyRecall recall = MERLION__BODY_RECALL__INIT;
    int64_t deadline_ms = g->now_ms + COLD_RECALL_WAIT_MS;
    int64_t until_ms = deadline_ms + TIERING_LINGER_MS;
    for (unsigned i = 0; i < r->n; i++) {
        blob_record_keep(r->records[i], until_ms);
        merlion__body__init(&r->bodies[i]);
        r->bodies[i].hash = (ProtobufCBinaryData){BODY_HASH_SIZE, r->hashes[i].b};
        r->bodies[i].until_ms = deadline_ms;
        r->list[i] = &r->bodies[i];
    }
    recall.n_bodies = r->n;
    recall.bodies = r->list;
    c.op_case = MERLION__COMMAND__OP_BODY_RECALL;
    c.body_recall = &recall;
    int rc = g->host.recall(g->host.arg, r->records, r->n, until_ms, &c, g->e);
    g->stats.bodies_recalled += rc ? 0 : r->n;
    return rc;
}

int recall_step(struct cold_engine *g)
{
    struct store_view *v;
    if (g->state.cold_bodies == 0)
        cold_reader_free(&g->reader);
    if (g->state.cold_bodies == 0 || !g->policy->room_for_recall)
        return 0;
    int rc = engine_view(g, &v);
    if (rc)
        return rc;
    struct recall *r = mem_zalloc(sizeof *r);
    store_content_each(v, g->recall_cursor, cold_add, r);
    store_view_close(&v);
    if (!g->reader)
        g->reader = cold_reader_new(g->host.store, &g->host.access, CACHE_BYTES);
    rc = records_read(g, r);
    bool readable = rc == 0 || rc == ERR_CORRUPT;
    int committed = readable && r->n > 0 ? records_commit(g, r) : 0;
    if (readable && committed == 0) {
        g->recall_cursor = r->last; /* 0 behind the last body */
        g->more = g->more || r->rows > 0;
    }
    for (unsigned i = 0; i < r->n; i++)
        bytes_unref(&r->records[i]);
    mem_free(r);
    return committed ? committed : rc;
}
