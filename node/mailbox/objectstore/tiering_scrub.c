/* tiering_scrub.h */
#include "node/mailbox/objectstore/tiering_scrub.h"

#include "node/core/cluster/writes.h"
#include "node/mailbox/objectstore/tiering.h"
#include "node/core/settings/settings.h"

#include <stdio.h>

#define SCRUB_TIME "storage.scrub_time"           /* of the last step */
#define SCRUB_REQUESTED "storage.scrub_requested" /* the id of a pack in which a read has failed */

enum { DAMAGED_MAX = 256, RECHECK_MS = 3600 * 1000, DAY_MS = 24 * 3600 * 1000, DAYS_MAX = 3650 };

struct progress {
    uint64_t packs, days, position, time_ms, requested;
    uint64_t damaged[DAMAGED_MAX]; /* ascending */
    unsigned damaged_n;
    bool changed; /* the list */
};

static uint64_t number_get(struct store_view *v, const char *name)
{
    struct slice text;
    uint64_t n = 0;
    return store_setting_get(v, slice_str(name), &text) == 0 && slice_u64(text, INT64_MAX, &n) == 0 ? n : 0;
}

static int number_set(struct services *s, struct waiter *w, const char *name, uint64_t n, struct err_detail *e)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)n);
    return write_setting(s, w, name, slice_str(text), e);
}

/* A pack whose bodies have all been moved or deleted is no longer a problem. */
static void damaged_read(struct store_view *v, struct progress *p)
{
    struct slice text;
    struct store_pack pack;
    uint64_t id = 0;
    if (store_setting_get(v, SLICE_LITERAL(TIERING_SCRUB_DAMAGED), &text) != 0)
        return;
    for (size_t i = 0; i <= text.n && p->damaged_n < DAMAGED_MAX; i++) {
        if (i < text.n && text.p[i] != ' ') {
            id = id * 10 + (uint8_t)(text.p[i] - '0');
            continue;
        }
        if (store_pack_get(v, id, &pack) == 0 && pack.live_bodies > 0)
            p->damaged[p->damaged_n++] = id;
        else
            p->changed = true;
        id = 0;
    }
}

static int damaged_write(struct services *s, struct waiter *w, const struct progress *p, struct err_detail *e)
{
    AUTO_BUF text = {};
    for (unsigned i = 0; i < p->damaged_n; i++)
        buf_printf(&text, i ? " %llu" : "%llu", (unsigned long long)p->damaged[i]);
    return write_setting(s, w, TIERING_SCRUB_DAMAGED, buf_slice(&text), e);
}

static void damaged_mark(struct progress *p, uint64_t id, bool damaged)
{
    unsigned at = 0;
    while (at < p->damaged_n && p->damaged[at] < id)
        at++;
    bool listed = at < p->damaged_n && p->damaged[at] == id;
    if (listed == damaged || (damaged && p->damaged_n == DAMAGED_MAX))
        return;
    memmove(p->damaged + at + damaged, p->damaged + at + listed, (p->damaged_n - at - listed) * sizeof id);
    if (damaged)
        p->damaged[at] = id;
    p->damaged_n = damaged ? p->damaged_n + 1 : p->damaged_n - 1;
    p->changed = true;
}

static int progress_read(struct services *s, struct progress *p)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    int rc = store_view_open(s->store, &v);
    if (rc)
        return rc;
    store_tiering_get(v, &t);
    p->packs = t.packs;
    p->days = setting_number(v, SETTING_STORAGE_SCRUB_DAYS, DAYS_MAX);
    p->position = number_get(v, TIERING_SCRUB_POSITION);
    p->time_ms = number_get(v, SCRUB_TIME);
    p->requested = number_get(v, SCRUB_REQUESTED);
    damaged_read(v, p);
    return 0;
}

/* Checks the first pack in use above *id. */
static int pack_check(struct cold_engine *engine, struct progress *p, uint64_t *id, struct err_detail *e)
{
    uint64_t bytes;
    int rc = cold_engine_scrub(engine, id, &bytes, e);
    if (rc == 0 || rc == ERR_CORRUPT)
        damaged_mark(p, *id, rc == ERR_CORRUPT);
    return rc == ERR_CORRUPT ? 0 : rc;
}

static int damaged_recheck(struct tiering_scrub *t, struct cold_engine *engine, struct progress *p, int64_t now_ms,
                           struct err_detail *e)
{
    unsigned at = 0;
    if (now_ms - t->rechecked_ms < RECHECK_MS)
        return 0;
    while (at < p->damaged_n && p->damaged[at] <= t->rechecked)
        at++;
    if (at == p->damaged_n) {
        *t = (struct tiering_scrub){.rechecked_ms = now_ms};
        return 0;
    }
    t->rechecked = p->damaged[at];
    return pack_check(engine, p, &(uint64_t){t->rechecked - 1}, e);
}

static int position_write(struct services *s, struct waiter *w, uint64_t position, int64_t now_ms, struct err_detail *e)
{
    int rc = number_set(s, w, TIERING_SCRUB_POSITION, position, e);
    if (rc == 0 && position == 0)
        rc = number_set(s, w, TIERING_SCRUB_COMPLETED, (uint64_t)now_ms, e);
    return rc;
}

int tiering_scrub_request(struct services *s, struct waiter *w, uint64_t pack)
{
    struct progress p = {0};
    if (progress_read(s, &p) != 0 || p.days == 0 || p.requested)
        return 0;
    for (unsigned i = 0; i < p.damaged_n; i++)
        if (p.damaged[i] == pack)
            return 0;
    return number_set(s, w, SCRUB_REQUESTED, pack, NULL);
}

/* The request is removed first, so that a pack which the bucket fails to send cannot hold up the pass. */
static int requested_check(struct services *s, struct waiter *w, struct cold_engine *engine, struct progress *p,
                           struct err_detail *e)
{
    int rc = write_setting(s, w, SCRUB_REQUESTED, SLICE_LITERAL(""), e);
    if (rc == 0)
        rc = pack_check(engine, p, &(uint64_t){p->requested - 1}, e);
    return rc == 0 && p->changed ? damaged_write(s, w, p, e) : rc;
}

int tiering_scrub_step(struct tiering_scrub *t, struct services *s, struct waiter *w, struct cold_engine *engine,
                       struct err_detail *e)
{
    struct progress p = {0};
    int64_t now_ms = replication_time_ms(s->replication);
    int rc = progress_read(s, &p);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store");
    if (p.requested)
        return requested_check(s, w, engine, &p, e);
    int64_t pass_ms = (int64_t)p.days * DAY_MS;
    int64_t due_ms = (int64_t)p.time_ms + pass_ms / (int64_t)(p.packs + 1);
    if (p.packs > 0 && p.days > 0 && p.time_ms == 0)
        return number_set(s, w, SCRUB_TIME, (uint64_t)now_ms, e);
    bool due = p.packs > 0 && p.days > 0 && now_ms >= due_ms;
    rc = due ? pack_check(engine, &p, &p.position, e) : damaged_recheck(t, engine, &p, now_ms, e);
    if (rc == 0 && p.changed)
        rc = damaged_write(s, w, &p, e);
    if (rc == 0 && due)
        rc = position_write(s, w, p.position, now_ms, e);
    if (rc == 0 && due) /* a delay is made up for, but by one pass at most */
        rc = number_set(s, w, SCRUB_TIME, (uint64_t)(due_ms > now_ms - pass_ms ? due_ms : now_ms - pass_ms), e);
    return rc;
}
