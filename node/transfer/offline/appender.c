#include "node/transfer/offline/appender.h"

#include "node/core/runtime/waiter.h"

enum { BATCH_MAX = 256, BATCH_BYTES = 16 << 20 };

struct appended {
    struct blob_append append;
    struct waiter *waiter;
};

struct appender {
    struct blob_log *blobs;
    struct waiter waiter;
    struct appended batch[BATCH_MAX];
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

static void append_done(struct task *t)
{
    container_of(t, struct appended, append.task)->waiter->away--;
}

static int batch_wait(struct appender *a, struct err_detail *e)
{
    int rc = 0;
    waiter_wait(&a->waiter);
    for (unsigned i = 0; i < a->n; i++) {
        if (a->batch[i].append.status)
            rc = a->batch[i].append.status;
        bytes_unref(&a->batch[i].append.record);
    }
    a->n = 0;
    a->bytes = 0;
    return rc ? err_set(e, rc, "cannot write message bodies: %s", err_text(rc)) : 0;
}

int appender_add(struct appender *a, struct bytes *record, struct err_detail *e)
{
    struct appended *next = &a->batch[a->n++];
    *next = (struct appended){.append = {.task.run = append_done, .home = &a->waiter.home, .record = bytes_ref(record)},
                              .waiter = &a->waiter};
    a->waiter.away++;
    a->bytes += record->n;
    blob_append(a->blobs, &next->append);
    return a->n == BATCH_MAX || a->bytes >= BATCH_BYTES ? batch_wait(a, e) : 0;
}

int appender_finish(struct appender **a, struct err_detail *e)
{
    int rc = batch_wait(*a, e);
    waiter_close(&(*a)->waiter);
    mem_free(*a);
    *a = NULL;
    return rc;
}
