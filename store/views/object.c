/* An account's JMAP objects, and who may read a blob (store/email.h). Any thread, in a view. */
#include "store/views/email.h"
#include "store/removed_users.h"
#include "store/views/ownership.h"

static bool object_read(struct store_view *v, uint64_t id, struct slice value, struct store_object *o_r)
{
    struct object_record r;
    if (!view_whole(v, TABLE_EMAIL, record_object_read(value, &r)))
        return false;
    *o_r = (struct store_object){
        .id = id, .version = r.version, .expires_ms = r.expires_ms, .link = r.link, .value = r.value};
    return true;
}

int store_object_get(struct store_view *v, uint64_t account, enum email_type type, uint64_t id,
                     struct store_object *o_r)
{
    struct key k;
    struct slice value;
    bool found =
        view_owns(v, account) && view_get(v, TABLE_EMAIL, KEY_EMAIL(&k, account, ROW_OBJECT, type, id), &value);
    return found && object_read(v, id, value, o_r) ? 0 : ERR_NOTFOUND;
}

void store_object_each(struct store_view *v, uint64_t account, enum email_type type, uint64_t after,
                       bool (*each)(void *arg, const struct store_object *o), void *arg)
{
    struct key k, from;
    struct slice key, value, prefix = KEY_EMAIL(&k, account, ROW_OBJECT, type);
    struct store_object o;
    if (!view_owns(v, account) || after == UINT64_MAX)
        return;
    struct table_cursor *c = view_cursor(v, TABLE_EMAIL);
    for (bool has = cursor_seek(c, KEY_EMAIL(&from, account, ROW_OBJECT, type, after + 1), &key, &value);
         has && key_starts(key, prefix); has = cursor_next(c, &key, &value))
        if (!object_read(v, key_email_number(key, 1), value, &o) || !each(arg, &o))
            break;
    view_cursor_close(c);
}

uint64_t store_object_account_next(struct store_view *v, enum email_type type, uint64_t after)
{
    struct key k;
    struct slice key, value;
    struct head_record head;
    bool found = false;
    struct table_cursor *c = view_cursor(v, TABLE_EMAIL);
    while (!found && cursor_seek(c, key_u64(&k, after + 1), &key, &value)) {
        after = get_be64(key.p);
        found = view_head(v, after, &head) && head.objects[type - EMAIL_TYPE_IDENTITY] > 0 &&
                view_get(v, TABLE_ACCOUNT, key_u64(&k, after), &value) && !view_hides_owner(v, owner_account(after)) &&
                !store_account_is_removed(v, after);
    }
    view_cursor_close(c);
    return found ? after : 0;
}

int store_blob_find(struct store_view *v, uint64_t account, const struct body_hash *hash, struct store_blob *blob_r)
{
    struct store_content c;
    struct store_object upload;
    if (store_content_get(v, hash, &c))
        return ERR_NOTFOUND;
    *blob_r = (struct store_blob){.size = c.size, .content = c.email_id};
    for (unsigned numeric = 0; numeric < 2 && !blob_r->handle; numeric++)
        if (view_email_shown(v, account, email_handle_of(c.email_id, numeric)))
            blob_r->handle = email_handle_of(c.email_id, numeric);
    return blob_r->handle
               ? 0
               : store_object_get(v, v->viewer ? v->viewer : account, EMAIL_TYPE_UPLOAD, c.email_id, &upload);
}
