/* The rows of attributes and their holders (store/tables/attribute_schema.h). Applier thread. */
#include "store/apply/attribute_state.h"
#include "store/apply/move_hooks.h"
#include "store/tables/attribute_schema.h"
#include "store/user_changes.h"

/* All zero if the owner has no attributes. */
static struct holder_record holder_get(struct store *s, struct attribute_owner owner)
{
    struct key k;
    struct slice value;
    struct holder_record r = {0};
    if (batch_get(s, TABLE_HOLDER, key_holder(&k, owner), &value) && !record_holder_read(value, &r))
        batch_fail(s, ERR_CORRUPT, "holder", 0);
    return r;
}

/* With a count of 0 it removes the row, which must exist. */
static void holder_put(struct store *s, struct attribute_owner owner, struct holder_record r)
{
    struct key k;
    if (r.count == 0) {
        batch_del(s, TABLE_HOLDER, key_holder(&k, owner));
        return;
    }
    struct buf *b = batch_value(s);
    record_holder_write(b, &r);
    batch_put(s, TABLE_HOLDER, key_holder(&k, owner), buf_slice(b));
}

uint32_t batch_attribute_count(struct store *s, struct attribute_owner owner)
{
    return holder_get(s, owner).count;
}

bool batch_attribute_get(struct store *s, struct attribute_owner owner, struct slice name, struct slice *value_r)
{
    struct key k;
    struct slice record;
    struct holder_record holder = holder_get(s, owner);
    *value_r = SLICE_LITERAL("");
    if (!holder.id || !batch_get(s, TABLE_ATTRIBUTE, key_attribute(&k, holder.id, name), &record))
        return false;
    if (!record_opaque_read(record, value_r))
        batch_fail(s, ERR_CORRUPT, "attribute", 0);
    return true;
}

bool batch_attribute_first(struct store *s, struct attribute_owner owner, struct slice prefix, struct slice *name_r,
                           struct slice *value_r)
{
    struct key k;
    struct slice key;
    const struct slice start = key_attribute(&k, holder_get(s, owner).id, prefix);
    if (!batch_first(s, TABLE_ATTRIBUTE, start, &key, value_r))
        return false;
    *name_r = slice_from(key, start.n - prefix.n);
    return record_opaque_read(*value_r, value_r);
}

void batch_attribute_set(struct store *s, struct attribute_owner owner, struct slice name, struct slice value)
{
    struct key k;
    struct slice old;
    struct holder_record holder = holder_get(s, owner);
    bool was_set = holder.id && batch_get(s, TABLE_ATTRIBUTE, key_attribute(&k, holder.id, name), &old);
    if (value.n) {
        if (!holder.id)
            holder.id = s->st.next_mailbox++;
        struct buf *b = batch_value(s);
        record_opaque_write(b, value);
        batch_put(s, TABLE_ATTRIBUTE, key_attribute(&k, holder.id, name), buf_slice(b));
    } else if (was_set) {
        batch_del(s, TABLE_ATTRIBUTE, key_attribute(&k, holder.id, name));
    }
    if (was_set != (value.n > 0)) {
        holder.count = was_set ? holder.count - 1 : holder.count + 1;
        holder_put(s, owner, holder);
    }
    if (owner.kind == OWNER_ACCOUNT)
        user_attribute_change_log(s, owner.account, name);
    if (owner.kind == OWNER_ACCOUNT && key_starts(name, SLICE_LITERAL(IMPORTS_PREFIX)))
        mirror_stamp(s, owner.account, IMPORTS_STAMP_ATTRIBUTE);
}

void attributes_drop(struct store *s, struct attribute_owner owner)
{
    struct holder_record holder = holder_get(s, owner);
    if (!holder.id)
        return;
    chore_add(s, CHORE_PURGE, holder.id);
    holder_put(s, owner, (struct holder_record){0});
}

void attributes_move(struct store *s, struct attribute_owner from, struct attribute_owner to)
{
    struct holder_record holder = holder_get(s, from);
    if (holder.id)
        holder_put(s, from, (struct holder_record){0});
    attributes_drop(s, to);
    if (holder.id)
        holder_put(s, to, holder);
}
