/* The preview of `cluster confirm-time`: what becomes due when the clocks are trusted. Counts on a compute thread. */
#include "base/json.h"
#include "base/mem.h"
#include "base/utc.h"
#include "node/admin/common/leaver_record.h"
#include "node/admin/preview/effects.h"
#include "store/clock_gap.h"
#include "store/queue.h"
#include "store/removed_users.h"

#include <stdio.h>

struct times {
    int64_t trusted_ms, clocks_ms;
};

static void time_add(struct preview *p, const struct times *t)
{
    char from[UTC_TEXT_SIZE], to[UTC_TEXT_SIZE], title[2 * UTC_TEXT_SIZE + 64];
    utc_text(t->trusted_ms, UTC_SECOND, from);
    utc_text(t->clocks_ms, UTC_SECOND, to);
    (void)snprintf(title, sizeof title, "The cluster's time moves from %s to %s", from, to);
    preview_add(p, &(struct effect){.code = "time-moved", .title = title}, SLICE_LITERAL(""), 0, 0);
}

static void leaver_add(struct preview *p, const struct store_account *a, const void *arg)
{
    static const struct effect e = {"leaver-deleted", "Leavers are removed with their mail", "user", "users"};
    const struct times *t = arg;
    json_auto_t *record = leaver_record_get(p->view, a->id);
    const int64_t delete_ms = record ? json_get_int(record, "delete_ms") : 0;
    if (delete_ms && delete_ms <= t->clocks_ms && !leaver_deletion_obstacle(p->view, a, record))
        preview_add(p, &e, a->address, 0, 0);
}

static bool queued_add(void *arg, const struct store_queue_item *i)
{
    static const struct effect sent = {.code = "scheduled-sent", .title = "Scheduled mail is sent"};
    static const struct effect ended = {.code = "quarantine-ended", .title = "Quarantined mail expires"};
    static const struct effect expired = {.code = "queue-expired",
                                          .title = "Queued mail bounces if its next attempt fails"};
    struct preview *p = arg;
    const int64_t now_ms = ((const struct times *)p->arg)->clocks_ms;
    const struct clock_gaps gaps = clock_gaps_get(p->view);
    const struct effect *e = NULL;
    if (i->flags & QUEUE_DELAYED)
        e = i->release_ms <= now_ms && !i->held ? &sent : NULL;
    else if (i->flags & QUEUE_QUARANTINED)
        e = i->expires_ms <= now_ms ? &ended : NULL;
    else if (i->expires_ms + clock_gaps_credit_ms(&gaps, i->received_ms, now_ms) <= now_ms)
        e = &expired;
    if (e)
        preview_add(p, e, SLICE_LITERAL(""), 1, i->size);
    return preview_step(p);
}

static void jump_count(struct preview *p)
{
    static const struct effect aged = {
        .code = "retention-ended",
        .title =
            "Deleted and expiring mail, audit records and restore points age by the difference, and may be purged"};
    const struct times *t = p->arg;
    if (t->clocks_ms != t->trusted_ms)
        time_add(p, t);
    if (t->clocks_ms <= t->trusted_ms)
        return;
    preview_add(p, &aged, SLICE_LITERAL(""), 0, 0);
    preview_erased_users(p, t->clocks_ms - store_removed_user_expiry(p->view, 0));
    preview_users(p, owner_cluster(), leaver_add, t);
    store_queue_item_each(p->view, 0, queued_add, p);
}

static void jump_preview(struct admin_call *c)
{
    struct times *t = mem_alloc(sizeof *t);
    t->trusted_ms = replication_trusted_ms(c->host->services->replication);
    t->clocks_ms = t->trusted_ms + replication_clock_jump_ms(c->host->services->replication);
    preview_start(c, jump_count, t);
}
admin_handler *const admin_preview_clock_jump = jump_preview;
