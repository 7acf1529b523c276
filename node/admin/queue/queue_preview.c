/* The preview of `queue cancel`. The queue is scanned as for the operation, and then the senders are counted. */
#include "node/admin/common/preview.h"
#include "node/admin/queue/queue.h"

struct selection {
    size_t n;
    struct queue_found found[];
};

static void selection_count(struct preview *p)
{
    static const struct effect canceled = {"queue-canceled", "Queued mail is deleted without a bounce", "sender",
                                           "senders"};
    const struct selection *s = p->arg;
    struct store_queue_item item;
    json_auto_t *senders = json_object();
    size_t n = json_object_size(p->request->args) ? s->n : 0; /* the operation refuses to run without a selection */
    for (size_t i = 0; i < n && preview_step(p); i++) {
        if (store_queue_item(p->view, s->found[i].id, &item))
            continue;
        struct slice sender = item.sender.n ? item.sender : SLICE_LITERAL("<>");
        bool is_new = !json_object_getn(senders, (const char *)sender.p, sender.n);
        json_object_setn_new_nocheck(senders, (const char *)sender.p, sender.n, json_true());
        preview_add(p, &canceled, slice_first(sender, is_new ? sender.n : 0), 1, item.size - item.skip);
    }
}

static void scan_done(struct queue_scan *scan)
{
    struct slice found = buf_slice(&scan->found);
    if (scan->status) {
        admin_fail(scan->call, scan->status, NULL, "cannot read the metadata store: %s", err_text(scan->status));
    } else {
        struct selection *s = mem_alloc(sizeof *s + found.n);
        s->n = found.n / sizeof s->found[0];
        if (found.n)
            memcpy(s->found, found.p, found.n);
        preview_start(scan->call, selection_count, s);
    }
    queue_scan_free(scan);
}

static void cancel_preview(struct admin_call *c)
{
    struct queue_scan *scan = queue_scan_new(c, scan_done);
    if (!scan)
        return;
    scan->spares_held = true;
    queue_scan_start(scan);
}
admin_handler *const admin_preview_queue_cancel = cancel_preview;
