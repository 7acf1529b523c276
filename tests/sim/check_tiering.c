/* What the state calls cold is in the bucket, whole, at every moment. */
#include "store/cold/pack.h"
#include "tests/sim/tiering.h"

static const char *cold_fault(struct store_view *v, const struct store_content *c)
{
    struct store_pack p;
    struct pack_key key;
    struct bytes *record = NULL;
    char name[PACK_NAME_SIZE];
    if (store_pack_get(v, c->pack, &p) != 0 || p.deleting)
        return "is deleted in the state";
    store_pack_name(&p, name);
    const struct bytes *object = bucket_object(name);
    if (!object)
        return "is not in the bucket";
    struct pack_entry entry = {c->hash, c->offset, c->length};
    bool whole = pack_key_derive(&bucket_faulty, &p, &key, NULL) == 0 && (uint64_t)c->offset + c->length <= object->n &&
                 pack_record_open(&key, &entry, slice_make(object->p + c->offset, c->length), &record) == 0 &&
                 blob_record_verify(bytes_slice(record)) == 0;
    bytes_unref(&record);
    return whole ? NULL : "is damaged";
}

static bool content_check(void *arg, const struct store_content *c)
{
    const char *why = c->pack ? cold_fault(arg, c) : NULL;
    if (why)
        sim_fail(&sim_counts.lost, "email %llu is cold, and its pack %llu %s", (unsigned long long)c->email_id,
                 (unsigned long long)c->pack, why);
    return true;
}

void check_cold_bodies(struct store_view *v)
{
    store_content_each(v, 0, content_check, v);
}

bool check_is_cold(struct store *s, const struct body_hash *hash)
{
    struct store_view *v;
    struct store_content c;
    if (!plan.tiering || store_view_open(s, &v) != 0)
        return false;
    bool cold = store_content_get(v, hash, &c) == 0 && c.pack && content_check(v, &c);
    store_view_close(&v);
    return cold;
}
