#include "node/transfer/backup/repair.h"

#include "node/mailbox/objectstore/monitor.h"
#include "node/mailbox/objectstore/storage.h"
#include "node/core/runtime/body_source.h"
#include "store/account_load.h"

enum { BATCH_BYTES = 8 << 20, LIST_MAX = 256, CACHE_BYTES = 8 << 20 };

static void batch_drop(struct repair *r)
{
    for (unsigned i = 0; i < r->n; i++)
        bytes_unref(&r->body[i].record);
    r->n = 0;
    r->bytes = 0;
}

/* Bodies of damaged packs become hot again, with the same deadlines as in store/cold/recall.c. */
static int batch_commit(struct repair *r, struct waiter *w)
{
    Merlion__BodyRecall recall = MERLION__BODY_RECALL__INIT;
    Merlion__Body bodies[REPAIR_BATCH], *list[REPAIR_BATCH];
    int64_t deadline_ms = replication_time_ms(r->services->replication) + COLD_RECALL_WAIT_MS;
    for (unsigned i = 0; i < r->n; i++) {
        if (!r->cold[i])
            continue;
        r->body[i].put.until_ms = deadline_ms + TIERING_LINGER_MS;
        blob_record_keep(r->body[i].record, r->body[i].put.until_ms);
        merlion__body__init(&bodies[i]);
        bodies[i].hash = (ProtobufCBinaryData){BODY_HASH_SIZE, r->hash[i].b};
        bodies[i].until_ms = deadline_ms;
        list[recall.n_bodies++] = &bodies[i];
    }
    recall.bodies = list;
    const Merlion__Command *command = LOAD_COMMAND(BODY_RECALL, body_recall, &recall);
    return write_bodies_then_command(r->services, w, r->body, r->n, recall.n_bodies ? command : NULL, r->e);
}

static int batch_store(struct repair *r)
{
    struct waiter w;
    waiter_init(&w);
    int rc = batch_commit(r, &w);
    waiter_close(&w);
    r->repaired += rc ? 0 : r->n;
    batch_drop(r);
    /* Not the put's own status: ERR_NOTFOUND means something else to the caller. */
    return rc ? err_set(r->e, ERR_UNAVAILABLE, "cannot store repaired message bodies: %s", err_text(rc)) : 0;
}

int repair_read(struct repair *r, const struct body_hash *hash, struct bytes **record_r)
{
    struct store_content content;
    return store_content_get(r->view, hash, &content) ? ERR_NOTFOUND
                                                      : body_sources_read(&r->sources, &content, record_r, r->e);
}

/* A bucket that cannot be reached says nothing about its packs. */
static bool pack_is_corrupt(struct repair *r, const struct body_hash *hash)
{
    AUTO_BYTES record = NULL;
    struct err_detail why;
    if (!r->present)
        r->present = cold_reader_new(r->services->store, storage_access(r->services->storage), CACHE_BYTES);
    int rc = cold_record_read(r->present, hash, false, &record, &why);
    return rc == ERR_CORRUPT;
}

int repair_body(struct repair *r, const struct body_hash *hash)
{
    struct bytes *record;
    for (unsigned i = 0; i < r->n; i++)
        if (body_hash_eq(&r->hash[i], hash))
            return 0;
    bool cold = body_is_cold(r->services, hash);
    if (cold ? !pack_is_corrupt(r, hash) : blob_verify(r->services->blobs, hash) == 0)
        return 0;
    int rc = repair_read(r, hash, &record);
    if (rc)
        return rc;
    r->cold[r->n] = cold;
    r->hash[r->n] = *hash;
    r->body[r->n++] = (struct write_body){.record = record};
    r->bytes += record->n;
    return r->n == REPAIR_BATCH || r->bytes >= BATCH_BYTES ? batch_store(r) : 0;
}

static int missing_repair(struct repair *r)
{
    struct backup_progress progress = {.what = "repairing message bodies"};
    struct body_hash list[LIST_MAX], after;
    for (size_t n = blob_missing_list(r->services->blobs, NULL, list, LIST_MAX); n;
         n = blob_missing_list(r->services->blobs, &after, list, LIST_MAX)) {
        for (size_t i = 0; i < n; i++) {
            int rc = repair_body(r, &list[i]);
            if (rc && rc != ERR_NOTFOUND)
                return rc;
            progress.bodies++;
            if (!r->watch->step(r->watch->arg, &progress))
                return err_set(r->e, ERR_CANCELED, "stopped");
        }
        after = list[n - 1];
    }
    return blob_failed(r->services->blobs) ? err_set(r->e, ERR_IO, "this node's storage of message bodies has failed")
                                           : 0;
}

struct damaged_scan {
    struct buf packs; /* u64 each */
    uint64_t after;
    unsigned rows, n;
    struct body_hash list[LIST_MAX];
};

static void damaged_pack_add(void *arg, const struct store_pack *p)
{
    buf_put_u64(arg, p->id);
}

static bool damaged_body_add(void *arg, const struct store_content *c)
{
    struct damaged_scan *scan = arg;
    scan->after = c->email_id;
    for (struct slice s = buf_slice(&scan->packs); s.n && c->pack; s = slice_from(s, 8))
        if (get_le64(s.p) == c->pack)
            scan->list[scan->n++] = c->hash;
    return ++scan->rows < LIST_MAX;
}

/* Leaves scan->rows 0 at the end, or if no pack is damaged. */
static int damaged_scan_next(struct repair *r, struct damaged_scan *scan)
{
    AUTO_VIEW v = nullptr;
    int rc = store_view_open(r->services->store, &v);
    if (rc)
        return err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
    scan->rows = scan->n = 0;
    if (scan->after || storage_damaged_each(v, damaged_pack_add, &scan->packs))
        store_content_each(v, scan->after, damaged_body_add, scan);
    return 0;
}

static int damaged_repair(struct repair *r)
{
    struct backup_progress progress = {.what = "repairing damaged packs"};
    struct damaged_scan scan = {0};
    int rc;
    while ((rc = damaged_scan_next(r, &scan)) == 0 && scan.rows) {
        for (unsigned i = 0; i < scan.n && (rc == 0 || rc == ERR_NOTFOUND); i++)
            rc = repair_body(r, &scan.list[i]);
        progress.bodies += scan.n;
        if (rc == 0 || rc == ERR_NOTFOUND)
            rc = r->watch->step(r->watch->arg, &progress) ? 0 : err_set(r->e, ERR_CANCELED, "stopped");
        if (rc)
            break;
    }
    buf_close(&scan.packs);
    return rc;
}

int repair_finish(struct repair *r, int status)
{
    struct replication_now now;
    replication_now(r->services->replication, &now);
    if (status == 0 && now.lost)
        status = missing_repair(r);
    if (status == 0)
        status = damaged_repair(r);
    if (status == 0)
        status = batch_store(r);
    batch_drop(r);
    body_sources_close(&r->sources);
    cold_reader_free(&r->present);
    return status;
}
