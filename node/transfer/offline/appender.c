#include "node/transfer/offline/appender.h"

#include "node/core/runtime/waiter.h"

enum { BATCH_MAX = 256, BATCH_BYTES = 16 << 20 };

struct appender {
    struct blob_log *blobs;
    struct waiter waiter;
    struct blob_append batch[BATCH_MAX];
    unsigned n;
    uint64_t bytes;
};

struct appender *appender_new(struct blob_log *blobs)
{
    struct appender *a = mem_zalloc(sizeof *a);
    a->blobs = blobs;
    waiter_init(&a->waiter);
    return a;
}

static int batch_wait(struct appender *a, struct err_detail *e)
{
    int rc = 0;
    waiter_wait(&a->waiter);
    for (unsigned i = 0; i < a->n; i++) {
        if (a->batch[i].status)
            rc = a->batch[i].status;
        bytes_unref(&a->batch[i].record);
    }
    a->n = 0;
    a->bytes = 0;
    return rc ? err_set(e, rc, "cannot write message bodies: %s", err_text(rc)) : 0;
}

int appender_add(struct appender *a, struct bytes *record, struct err_detail *e)
{
    struct blob_append *next = &a->batch[a->n++];
    *next = (struct blob_append){.task.run = waiter_back, .home = &a->waiter.home, .record = bytes_ref(record)};
    a->waiter.away++;
    a->bytes += record->n;
    blob_append(a->blobs, next);
    return a->n == BATCH_MAX || a->bytes >= BATCH_BYTES ? batch_wait(a, e) : 0;
}

int appender_finish(struct appender **a, struct err_detail *e)
{
    int rc = batch_wait(*a, e);
    waiter_close(&(*a)->waiter);
    mem_free(PTR_TAKE(*a));
    return rc;
}
