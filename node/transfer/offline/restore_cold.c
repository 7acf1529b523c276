#include "node/transfer/offline/restore_cold.h"

#include "base/order.h"

#include <stdlib.h>

int restore_cold_open(struct restore_cold *c, struct store_view *v, struct slice secret_keys, struct err_detail *e)
{
    struct store_tiering t;
    AUTO(storage_config) config = {};
    store_tiering_get(v, &t);
    int rc = storage_keys_open_with(t.keys, secret_keys, &c->keys, e);
    if (rc == 0)
        rc = storage_config_decode_with(t.bucket, secret_keys, &config, e);
    if (rc == 0) {
        c->s3 = s3_new(&config, &(struct s3_options){.patience_ms = S3_PATIENCE_MS});
        c->access = (struct cold_access){.bucket = s3_bucket(c->s3), .arg = &c->keys, .key = storage_keys_find};
    }
    return rc;
}

struct check {
    struct restore_cold *cold;
    bool (*step)(void *arg, uint64_t packs);
    void *arg;
    uint64_t packs;
    int status;
    struct err_detail *e;
};

static bool pack_check(void *arg, const struct store_pack *p)
{
    struct check *c = arg;
    struct bucket *bucket = c->cold->access.bucket;
    struct bytes *last = NULL;
    char name[PACK_NAME_SIZE];
    if (p->live_bodies == 0)
        return true;
    store_pack_name(p, name);
    const int rc = bucket->get(bucket, name, p->bytes - 1, 1, &last, c->e);
    bytes_unref(&last);
    if (rc == ERR_NOTFOUND || rc == ERR_PROTOCOL)
        buf_append(&c->cold->missing, &p->id, sizeof p->id);
    else
        c->status = rc;
    return c->status == 0 && c->step(c->arg, ++c->packs);
}

int restore_cold_check(struct restore_cold *c, struct store_view *v, bool (*step)(void *arg, uint64_t packs), void *arg,
                       struct err_detail *e)
{
    struct check check = {.cold = c, .step = step, .arg = arg, .e = e};
    store_pack_each(v, 0, pack_check, &check);
    return check.status;
}

bool restore_cold_lacks(const struct restore_cold *c, uint64_t pack)
{
    const size_t n = buf_len(&c->missing) / sizeof pack;
    return n && bsearch(&pack, c->missing.base, n, sizeof pack, order_u64);
}

void restore_cold_close(struct restore_cold *c)
{
    s3_free(&c->s3);
    storage_keys_wipe(&c->keys);
    buf_close(&c->missing);
}
