/* Command.object: an account's identities, submissions, push subscriptions and uploads. Only the value of a submission is read. An upload
 * holds a reference to its body, and has that content's id as its own. Applier thread. */
#include "store/apply/email_state.h"
#include "store/submission.h"

#include <stdlib.h>

static const uint32_t objects_max[OBJECT_TYPES] = {OBJECT_IDENTITIES_MAX, OBJECT_SUBMISSIONS_MAX, OBJECT_PUSHES_MAX,
                                                   OBJECT_UPLOADS_MAX};

bool object_get(struct store *s, uint64_t account, enum email_type type, uint64_t id, struct object_record *r)
{
    struct key k;
    struct slice v;
    *r = (struct object_record){0};
    return batch_get(s, TABLE_EMAIL, KEY_EMAIL(&k, account, ROW_OBJECT, type, id), &v) &&
           email_whole(s, record_object_read(v, r));
}

/* An object's part in the totals and in table email_due. */
static void object_count(struct store *s, struct email_index *x, uint64_t account, enum email_type type, uint64_t id,
                         const struct object_record *r, bool on)
{
    if (r->expires_ms)
        email_due_set(s, r->expires_ms, account, type, id, on);
    if (!x)
        return;
    x->r.objects[type - EMAIL_TYPE_IDENTITY] += on ? 1 : UINT64_MAX;
    x->r.object_bytes[type - EMAIL_TYPE_IDENTITY] += on ? r->bytes : -r->bytes;
}

static void object_log(struct store *s, struct email_index *x, enum email_type type, uint64_t id, unsigned bits)
{
    email_log(s, x, (struct log_record){.type = (uint8_t)type, .bits = (uint8_t)bits, .id = id});
    if (type != EMAIL_TYPE_UPLOAD)
        email_wake(s, x->account);
}

void object_destroy(struct store *s, struct email_index *x, uint64_t account, enum email_type type, uint64_t id)
{
    struct key k;
    struct object_record r;
    if (!email_whole(s, object_get(s, account, type, id, &r)))
        return;
    object_count(s, x, account, type, id, &r, false);
    batch_del(s, TABLE_EMAIL, KEY_EMAIL(&k, account, ROW_OBJECT, type, id));
    if (type == EMAIL_TYPE_UPLOAD)
        chore_release(s, id);
    if (x)
        object_log(s, x, type, id, LOG_WAS);
}

/* ---- uploads ---- */

struct upload {
    int64_t expires_ms;
    uint64_t id;
};

static int upload_order(const void *x, const void *y)
{
    const struct upload *a = x, *b = y;
    if (a->expires_ms != b->expires_ms)
        return a->expires_ms < b->expires_ms ? -1 : 1;
    return (a->id > b->id) - (a->id < b->id);
}

static bool uploads_fit(const struct email_index *x, uint64_t bytes_max)
{
    enum { AT = EMAIL_TYPE_UPLOAD - EMAIL_TYPE_IDENTITY };
    return x->r.objects[AT] <= OBJECT_UPLOADS_MAX && x->r.object_bytes[AT] <= bytes_max;
}

/* RFC 8620 6: the oldest make room for the newest. */
static void uploads_trim(struct store *s, struct email_index *x, uint64_t newest, uint64_t bytes_max)
{
    struct key k;
    struct slice key, v, prefix = KEY_EMAIL(&k, x->account, ROW_OBJECT, EMAIL_TYPE_UPLOAD);
    struct object_record r;
    size_t n = 0;
    if (uploads_fit(x, bytes_max))
        return;
    struct upload *all = arena_alloc(&s->command_arena, OBJECT_UPLOADS_MAX * sizeof *all);
    for (bool has = batch_seek(s, TABLE_EMAIL, prefix, &key, &v);
         has && key_starts(key, prefix) && n < OBJECT_UPLOADS_MAX; has = batch_next(s, TABLE_EMAIL, &key, &v))
        if (key_email_number(key, 1) != newest && email_whole(s, record_object_read(v, &r)))
            all[n++] = (struct upload){r.expires_ms, key_email_number(key, 1)};
    qsort(all, n, sizeof *all, upload_order);
    for (size_t i = 0; i < n && !uploads_fit(x, bytes_max); i++)
        object_destroy(s, x, x->account, EMAIL_TYPE_UPLOAD, all[i].id);
}

/* The content of ObjectSet.blob; 0: there is none. */
static uint64_t blob_find(struct store *s, const Merlion__ObjectSet *o, struct store_content *c)
{
    uint64_t id = o->blob.len == BODY_HASH_SIZE ? batch_email_find(s, slice_make(o->blob.data, BODY_HASH_SIZE)) : 0;
    return id && batch_content_get(s, id, c) ? id : 0;
}

static int upload_check(struct store *s, const Merlion__ObjectSet *o, const char **why_r)
{
    struct store_content c = {.size = o->body ? o->body->size : 0};
    *why_r = "an upload must expire, and has no value";
    if (!o->expires_ms || o->value.len)
        return ERR_INVALID;
    *why_r = "no such blob";
    int rc = o->body ? body_check(s, o->body, why_r) : blob_find(s, o, &c) ? 0 : ERR_NOTFOUND;
    if (rc)
        return rc;
    *why_r = "the upload is larger than the quota for uploads";
    return c.size > o->upload_bytes_max ? ERR_QUOTA : 0;
}

/* Takes a reference to the body, and returns its content's id; 0: it is gone. */
static uint64_t upload_reference(struct store *s, const Merlion__ObjectSet *o, uint64_t *size_r)
{
    struct store_content c = {.size = o->body ? o->body->size : 0};
    uint64_t id = o->body ? batch_email_id(s, o->body) : blob_find(s, o, &c);
    if (o->body)
        batch_content_add(s, o->body, 1);
    else if (id)
        batch_content_ref(s, id);
    *size_r = c.size;
    return id;
}

/* ---- submissions ---- */

static bool submission_is_pending(struct slice value)
{
    AUTO_ARENA arena = {};
    struct submission r;
    return submission_read(value, &arena, &r) && r.undo == SUBMISSION_PENDING;
}

/* RFC 8621 7: the oldest records make room, so that they never keep a user from sending. Pending ones have DELAYED_MAX. */
static void submissions_trim(struct store *s, struct email_index *x)
{
    enum { AT = EMAIL_TYPE_SUBMISSION - EMAIL_TYPE_IDENTITY };
    struct key k, from;
    struct slice key, v, prefix = KEY_EMAIL(&k, x->account, ROW_OBJECT, EMAIL_TYPE_SUBMISSION);
    struct object_record r;
    uint64_t id = 0;
    while (
        (x->r.objects[AT] > OBJECT_SUBMISSIONS_MAX || x->r.object_bytes[AT] > OBJECT_BYTES_MAX) && id < UINT64_MAX &&
        batch_seek(s, TABLE_EMAIL, KEY_EMAIL(&from, x->account, ROW_OBJECT, EMAIL_TYPE_SUBMISSION, id + 1), &key, &v) &&
        key_starts(key, prefix) && email_whole(s, record_object_read(v, &r))) {
        id = key_email_number(key, 1);
        if (!submission_is_pending(r.value))
            object_destroy(s, x, x->account, EMAIL_TYPE_SUBMISSION, id);
    }
}

/* ---- the command ---- */

static bool object_fits(struct store *s, const Merlion__ObjectSet *o, const struct object_record *old)
{
    const struct email_index *x = email_index_of(s, o->account);
    unsigned at = o->type - EMAIL_TYPE_IDENTITY;
    return !x || (x->r.objects[at] + !old->version <= objects_max[at] &&
                  x->r.object_bytes[at] - old->bytes + o->value.len <= OBJECT_BYTES_MAX);
}

int object_check(struct store *s, const Merlion__ObjectSet *o, const char **why_r)
{
    struct object_record old;
    *why_r = "no such account";
    if (!batch_account(s, o->account) || (s->actor && s->actor != o->account))
        return ERR_NOTFOUND;
    *why_r = "not a type of object, or not a time";
    if (o->type < EMAIL_TYPE_IDENTITY || o->type >= EMAIL_TYPES || o->expires_ms < 0)
        return ERR_INVALID;
    bool exists = object_get(s, o->account, o->type, o->id, &old);
    *why_r = "the object has changed";
    if (o->check && o->if_version != old.version)
        return ERR_CONFLICT;
    *why_r = "no such object";
    if (o->destroy)
        return exists ? 0 : ERR_NOTFOUND;
    if (o->type == EMAIL_TYPE_UPLOAD)
        return upload_check(s, o, why_r);
    *why_r = "the object is too large";
    if (o->value.len > OBJECT_VALUE_MAX)
        return ERR_TOOBIG;
    *why_r = "the account has too many objects of this type";
    return o->type == EMAIL_TYPE_SUBMISSION || object_fits(s, o, &old) ? 0 : ERR_QUOTA;
}

void object_set(struct store *s, const Merlion__ObjectSet *o, Merlion__Result *result)
{
    struct key k;
    struct object_record old, r = {.version = s->modseq,
                                   .link = result->id,
                                   .expires_ms = o->expires_ms,
                                   .bytes = o->value.len,
                                   .value = slice_make(o->value.data, o->value.len)};
    struct email_index *x = email_index_open(s, o->account, true);
    bool upload = o->type == EMAIL_TYPE_UPLOAD && !o->destroy;
    uint64_t id = !x ? 0 : upload ? upload_reference(s, o, &r.bytes) : o->id ? o->id : s->modseq;
    if (!id) /* the command itself has removed the account or the blob */
        return;
    result->object = id;
    bool exists = object_get(s, o->account, o->type, id, &old);
    if (o->destroy) {
        if (exists)
            object_destroy(s, x, o->account, o->type, id);
        return;
    }
    if (exists) {
        object_count(s, x, o->account, o->type, id, &old, false);
        r.link = old.link;
    }
    if (exists && upload)
        batch_content_unref(s, id, 1);
    object_count(s, x, o->account, o->type, id, &r, true);
    struct buf *b = batch_value(s);
    record_object_write(b, &r);
    batch_put(s, TABLE_EMAIL, KEY_EMAIL(&k, o->account, ROW_OBJECT, o->type, id), buf_slice(b));
    object_log(s, x, o->type, id, LOG_IS | (exists ? LOG_WAS : 0));
    if (upload)
        uploads_trim(s, x, id, o->upload_bytes_max);
    if (o->type == EMAIL_TYPE_SUBMISSION && !exists)
        submissions_trim(s, x);
}

void op_object_only(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    (void)s;
    if (!c->object)
        op_refuse(r, ERR_INVALID, "the command has no object");
}
