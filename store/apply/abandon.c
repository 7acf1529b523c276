/* store_packs_abandon: a restore gives up the bucket and all its packs. Offline, on the only replica; this is not a
 * command of the log. Each transaction leaves a consistent state. */
#include "store/apply/tiering_state.h"

enum { ROWS = 10000 }; /* in one transaction */

static void location_abandon(struct store *s, uint64_t email_id)
{
    struct location_record at;
    struct store_content c;
    if (location_get(s, email_id, &at) && batch_content_get(s, email_id, &c))
        location_remove(s, email_id, c.size, &at);
}

static void pack_abandon(struct store *s, uint64_t id)
{
    struct store_pack p;
    if (pack_get(s, id, &p) && p.live_bodies == 0)
        pack_del(s, &p);
}

static int rows_each(struct store *s, enum table t, void (*each)(struct store *s, uint64_t id))
{
    struct key k;
    struct slice key;
    struct slice value;
    uint64_t id = 0;
    int rc = 0;
    for (unsigned n = ROWS; rc == 0 && n == ROWS;) {
        rc = store_batch_begin(s);
        if (rc)
            break;
        for (n = 0; n < ROWS && batch_seek(s, t, key_u64(&k, id + 1), &key, &value); n++) {
            id = get_be64(key.p);
            each(s, id);
        }
        rc = store_batch_commit(s);
    }
    return rc;
}

static int detach(struct store *s)
{
    struct store_tiering t;
    int rc = store_batch_begin(s);
    if (rc)
        return rc;
    bool configured = tiering_get(s, &t);
    if (t.packs > 0) {
        store_batch_abort(s);
        return ERR_BUSY;
    }
    t = (struct store_tiering){.version = t.version + 1, .keys = t.keys, .next_pack = t.next_pack};
    if (configured)
        tiering_put(s, &t);
    return store_batch_commit(s);
}

int store_packs_abandon(struct store *s)
{
    int rc = rows_each(s, TABLE_LOCATION, location_abandon);
    if (rc == 0)
        rc = rows_each(s, TABLE_PACK, pack_abandon);
    return rc ? rc : detach(s);
}
