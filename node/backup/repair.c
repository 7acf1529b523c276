#include "node/backup/repair.h"

#include "node/runtime/body_source.h"

enum { BATCH_BYTES = 8 << 20, LIST_MAX = 256 };

static void batch_drop(struct repair *r)
{
    for (unsigned i = 0; i < r->n; i++)
        bytes_unref(&r->body[i].record);
    r->n = 0;
    r->bytes = 0;
}

static int batch_store(struct repair *r)
{
    struct waiter w;
    int rc = 0;
    waiter_init(&w);
    for (unsigned i = 0; i < r->n; i++)
        write_body(r->services, &w, &r->body[i], 0);
    waiter_wait(&w);
    waiter_close(&w);
    for (unsigned i = 0; i < r->n; i++) {
        r->repaired += r->body[i].put.status == 0;
        rc = rc ? rc : r->body[i].put.status;
    }
    batch_drop(r);
    /* Not the put's own status: ERR_NOTFOUND means something else to the caller. */
    return rc ? err_set(r->e, ERR_UNAVAILABLE, "cannot store repaired message bodies: %s", err_text(rc)) : 0;
}

int repair_body(struct repair *r, const struct body_hash *hash)
{
    struct store_content content;
    struct bytes *record;
    for (unsigned i = 0; i < r->n; i++)
        if (body_hash_eq(&r->hash[i], hash))
            return 0;
    if (body_is_cold(r->services, hash) || blob_verify(r->services->blobs, hash) == 0)
        return 0;
    if (store_content_get(r->view, hash, &content) != 0 || backup_body(r->backup, content.email_id, hash, &record) != 0)
        return ERR_NOTFOUND;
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
    return 0;
}

int repair_finish(struct repair *r, int status)
{
    struct replication_now now;
    replication_now(r->services->replication, &now);
    if (status == 0 && now.lost)
        status = missing_repair(r);
    if (status == 0)
        status = batch_store(r);
    batch_drop(r);
    return status;
}
