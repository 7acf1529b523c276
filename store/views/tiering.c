/* Reads of the tiering tables (store/tiering.h). Any thread. */
#include "store/tables/env.h"
#include "store/tables/tiering_schema.h"

#include <stdio.h>

void store_tiering_get(struct store_view *v, struct store_tiering *t_r)
{
    struct slice value;
    if (!view_get(v, TABLE_TIERING, key_tiering(), &value) ||
        !view_whole(v, TABLE_TIERING, record_tiering_read(value, t_r)))
        *t_r = (struct store_tiering){0};
}

int store_pack_get(struct store_view *v, uint64_t id, struct store_pack *p_r)
{
    struct key k;
    struct slice value;
    if (!view_get(v, TABLE_PACK, key_u64(&k, id), &value))
        return ERR_NOTFOUND;
    if (!view_whole(v, TABLE_PACK, record_pack_read(value, p_r)))
        return ERR_CORRUPT;
    p_r->id = id;
    return 0;
}

void store_pack_each(struct store_view *v, uint64_t after, bool (*each)(void *arg, const struct store_pack *p),
                     void *arg)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct store_pack pack;
    struct table_cursor *c = view_cursor(v, TABLE_PACK);
    for (bool has = cursor_seek(c, key_u64(&k, after + 1), &key, &value); has; has = cursor_next(c, &key, &value)) {
        if (!view_whole(v, TABLE_PACK, record_pack_read(value, &pack)))
            continue;
        pack.id = get_be64(key.p);
        if (!each(arg, &pack))
            break;
    }
    view_cursor_close(c);
}

void store_pack_name(const struct store_pack *p, char name_r[PACK_NAME_SIZE])
{
    char nonce[2 * PACK_NONCE_SIZE + 1];
    hex_encode(slice_make(p->nonce, PACK_NONCE_SIZE), nonce);
    (void)snprintf(name_r, PACK_NAME_SIZE, "packs/%08llx-%s", (unsigned long long)p->id, nonce);
}

void store_lingering_each(struct store_view *v, const struct body_hash *after,
                          bool (*each)(void *arg, const struct body_hash *hash, int64_t since_ms), void *arg)
{
    struct slice key;
    struct slice value;
    struct linger_record linger;
    struct body_hash hash;
    struct table_cursor *c = view_cursor(v, TABLE_LINGER);
    for (bool has = cursor_seek(c, after ? key_hash(after) : slice_make(NULL, 0), &key, &value); has;
         has = cursor_next(c, &key, &value)) {
        if (!view_whole(v, TABLE_LINGER, key.n == BODY_HASH_SIZE && record_linger_read(value, &linger)))
            continue;
        memcpy(hash.b, key.p, BODY_HASH_SIZE);
        if (!(after && body_hash_eq(&hash, after)) && !each(arg, &hash, linger.since_ms))
            break;
    }
    view_cursor_close(c);
}

bool store_body_is_hot(struct store_view *v, const struct body_hash *hash)
{
    struct store_content c;
    return store_content_get(v, hash, &c) == 0 && !c.pack;
}

bool store_body_is_in_bucket(struct store_view *v, const struct body_hash *hash)
{
    struct store_content c;
    struct slice value;
    if (store_content_get(v, hash, &c) == 0)
        return c.pack != 0;
    return view_get(v, TABLE_LINGER, key_hash(hash), &value);
}

void view_content_locate(struct store_view *v, struct store_content *c)
{
    struct key k;
    struct slice value;
    struct location_record at = {0};
    if (view_get(v, TABLE_LOCATION, key_u64(&k, c->email_id), &value))
        view_whole(v, TABLE_LOCATION, record_location_read(value, &at));
    c->pack = at.pack;
    c->offset = at.offset;
    c->length = at.length;
}
