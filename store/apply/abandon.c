/* store_packs_abandon: a restore gives up packs that the bucket no longer has. Offline, on the only replica; this is not a
 * command of the log. Each transaction leaves a consistent state. */
#include "store/apply/tiering_state.h"

enum { ROWS = 10000 }; /* in one transaction */

struct abandon {
    struct store *s;
    bool (*lost)(void *arg, const struct store_pack *p);
    void *arg;
    uint64_t last_pack; /* neighbors are mostly in one pack, and `lost` may be slow */
    bool last_lost;
};

static bool is_lost(struct abandon *a, uint64_t id)
{
    struct store_pack p;
    if (id != a->last_pack) {
        a->last_pack = id;
        a->last_lost = pack_get(a->s, id, &p) && a->lost(a->arg, &p);
    }
    return a->last_lost;
}

static void location_abandon(struct abandon *a, uint64_t email_id)
{
    struct location_record at;
    struct store_content c;
    if (location_get(a->s, email_id, &at) && is_lost(a, at.pack) && batch_content_get(a->s, email_id, &c))
        location_remove(a->s, email_id, c.size, &at);
}

static void pack_abandon(struct abandon *a, uint64_t id)
{
    struct store_pack p;
    if (pack_get(a->s, id, &p) && p.live_bodies == 0 && is_lost(a, id))
        pack_del(a->s, &p);
}

static int rows_each(struct abandon *a, enum table t, void (*each)(struct abandon *a, uint64_t id))
{
    struct key k;
    struct slice key;
    struct slice value;
    uint64_t id = 0;
    int rc = 0;
    for (unsigned n = ROWS; rc == 0 && n == ROWS;) {
        rc = store_batch_begin(a->s);
        if (rc)
            break;
        for (n = 0; n < ROWS && batch_seek(a->s, t, key_u64(&k, id + 1), &key, &value); n++) {
            id = get_be64(key.p);
            each(a, id);
        }
        rc = store_batch_commit(a->s);
    }
    return rc;
}

static int settle(struct store *s, bool detach)
{
    struct store_tiering t;
    int rc = store_batch_begin(s);
    if (rc)
        return rc;
    bool configured = tiering_get(s, &t);
    if (detach && t.packs > 0) {
        store_batch_abort(s);
        return ERR_BUSY;
    }
    t.horizon = 0;
    if (detach)
        t = (struct store_tiering){.version = t.version + 1, .keys = t.keys, .next_pack = t.next_pack};
    if (configured)
        tiering_put(s, &t);
    return store_batch_commit(s);
}

int store_packs_abandon(struct store *s, bool (*lost)(void *arg, const struct store_pack *p), void *arg, bool detach)
{
    struct abandon a = {.s = s, .lost = lost, .arg = arg};
    int rc = rows_each(&a, TABLE_LOCATION, location_abandon);
    if (rc == 0)
        rc = rows_each(&a, TABLE_PACK, pack_abandon);
    return rc ? rc : settle(s, detach);
}
