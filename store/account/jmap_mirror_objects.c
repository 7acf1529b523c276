/* Mirrors JMAP's identities, submissions, push subscriptions and uploads. A value is the expiry (u64) and the object's own.
 * Any thread; changes on the applier's. */
#include "store/account/jmap_mirror.h"
#include "store/submission.h"
#include "store/views/email.h"

#include <stdlib.h>

static void object_store(const struct mirror_place *p, Merlion__ObjectSet o)
{
    const char *why;
    o.account = p->account;
    if (object_check(p->store, &o, &why) == 0)
        object_set(p->store, &o, &(Merlion__Result){0});
}

static bool has_changed(const struct mirror_place *p, enum email_type type, uint64_t since)
{
    struct head_record head;
    return view_head(p->view, p->account, &head) && head.last[type] > since;
}

/* ---- objects, by type and id. Later ids are higher, because they are MODSEQs ---- */

/* A submission's queue item is local, so it is taken from the value `local`; none if that is empty. */
static void value_append(uint64_t type, struct slice value, struct slice local, struct buf *out)
{
    AUTO_ARENA a = {};
    struct submission r, old;
    if (type == EMAIL_TYPE_SUBMISSION && submission_read(value, &a, &r)) {
        r.item = submission_read(local, &a, &old) ? old.item : 0;
        submission_write(out, &r);
    } else {
        buf_append_slice(out, value);
    }
}

static bool object_convert(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item)
{
    struct object_record r;
    uint64_t type = get_be64(item->key.p);
    if (type == EMAIL_TYPE_UPLOAD || !view_whole(p->view, TABLE_EMAIL, record_object_read(item->value, &r)))
        return false;
    buf_put_u64(&scan->value, (uint64_t)r.expires_ms);
    value_append(type, r.value, SLICE_LITERAL(""), &scan->value);
    item->value = buf_slice(&scan->value);
    return true;
}

static void object_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_EMAIL, key_email(&k, p->account, ROW_OBJECT, NULL, 0), object_convert);
}

static void object_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct object_record old;
    struct buf value = {0};
    if (item->key.n != 16 || item->value.n < 8)
        return;
    uint64_t type = get_be64(item->key.p), id = get_be64(item->key.p + 8);
    if (type >= EMAIL_TYPE_UPLOAD || id == 0)
        return;
    (void)object_get(p->store, p->account, (enum email_type)type, id, &old);
    value_append(type, slice_from(item->value, 8), old.value, &value);
    object_store(p, (Merlion__ObjectSet){.type = (uint32_t)type,
                                         .id = id,
                                         .expires_ms = (int64_t)get_le64(item->value.p),
                                         .value = {buf_len(&value), value.base}});
    buf_close(&value);
}

static void object_remove(const struct mirror_place *p, struct slice key)
{
    object_store(p,
                 (Merlion__ObjectSet){.type = (uint32_t)get_be64(key.p), .id = get_be64(key.p + 8), .destroy = true});
}

static bool object_report(const struct mirror_place *, const struct log_record *r, struct mirror_changes *c)
{
    struct key k;
    struct slice key = key_pair(&k, r->type, r->id);
    return r->type < EMAIL_TYPE_IDENTITY || mirror_changed(c, key, key);
}

static void object_changes(const struct mirror_place *p, uint64_t since, struct mirror_changes *c)
{
    struct key first, last;
    jmap_log_report(p, since, c, object_report);
    if (has_changed(p, EMAIL_TYPE_PUSH, since))
        mirror_changed(c, key_pair(&first, EMAIL_TYPE_PUSH, 0), key_pair(&last, EMAIL_TYPE_PUSH, UINT64_MAX));
}

static void object_summary(const struct mirror_place *p, struct buf *out)
{
    struct head_record head;
    view_head(p->view, p->account, &head);
    for (unsigned type = EMAIL_TYPE_IDENTITY; type < EMAIL_TYPE_UPLOAD; type++)
        buf_put_u64(out, head.objects[type - EMAIL_TYPE_IDENTITY]);
}

const struct mirror_section jmap_object_section = {
    .name = "jmap.object",
    .scope = MIRROR_ACCOUNT,
    .has_secrets = true, /* a push subscription names the cluster's key */
    .scan = object_scan,
    .put = object_put,
    .remove = object_remove,
    .changes = object_changes,
    .summary = object_summary,
};

/* ---- uploads, by hash. There are at most OBJECT_UPLOADS_MAX ---- */

struct upload {
    struct body_hash hash;
    uint64_t content;
    int64_t expires_ms;
};
struct uploads {
    struct store_view *view;
    struct upload *at;
    size_t n;
};

static bool upload_list(void *arg, const struct store_object *o)
{
    struct uploads *all = arg;
    struct key k;
    struct slice value;
    struct store_content c = {0};
    if (!view_whole(all->view, TABLE_CONTENT,
                    view_get(all->view, TABLE_CONTENT, key_u64(&k, o->id), &value) && record_content_read(value, &c)))
        return false;
    all->at = mem_realloc(all->at, (all->n + 1) * sizeof *all->at);
    all->at[all->n++] = (struct upload){c.hash, o->id, o->expires_ms};
    return true;
}

static int upload_order(const void *x, const void *y)
{
    const struct upload *a = x, *b = y;
    return memcmp(a->hash.b, b->hash.b, sizeof a->hash.b);
}

static void upload_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct uploads all = {.view = p->view};
    store_object_each(p->view, p->account, EMAIL_TYPE_UPLOAD, 0, upload_list, &all);
    if (all.n == 0)
        return;
    qsort(all.at, all.n, sizeof *all.at, upload_order);
    for (const struct upload *u = all.at; u < all.at + all.n; u++) {
        buf_put_u64(&scan->value, (uint64_t)u->expires_ms);
        if (!mirror_emit(scan, &(struct mirror_item){
                                   .key = key_hash(&u->hash), .value = buf_slice(&scan->value), .content = u->content}))
            break;
    }
    mem_free(all.at);
}

static void upload_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct body_hash hash = item->body.hash;
    if (item->content && item->value.n == 8 && slice_eq(item->key, key_hash(&hash)))
        object_store(p, (Merlion__ObjectSet){.type = EMAIL_TYPE_UPLOAD,
                                             .expires_ms = (int64_t)get_le64(item->value.p),
                                             .blob = {sizeof hash.b, hash.b},
                                             .upload_bytes_max = UINT64_MAX});
}

static void upload_remove(const struct mirror_place *p, struct slice key)
{
    object_store(
        p, (Merlion__ObjectSet){.type = EMAIL_TYPE_UPLOAD, .id = batch_email_find(p->store, key), .destroy = true});
}

const struct mirror_section jmap_upload_section = {
    .name = "jmap.upload",
    .scope = MIRROR_ACCOUNT,
    .scan = upload_scan,
    .put = upload_put,
    .remove = upload_remove,
};
