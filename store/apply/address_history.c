#include "store/apply/address_history.h"

#include "store/apply/rename_state.h"
#include "store/safe_defaults.h"
#include "store/tables/address_history_schema.h"

static void history_write(struct store *s, struct slice key, struct address_history h)
{
    uint8_t value[sizeof h];
    put_le64(value, h.last);
    put_le64(value + 8, h.holder);
    put_le64(value + 16, h.other);
    put_le64(value + 24, h.ended);
    batch_setting_put(s, key, slice_make(value, sizeof value));
}

static void history_put(struct store *s, struct slice address, struct address_history h)
{
    struct key k;
    history_write(s, address_history_key(batch_reader(s), &k, address), h);
}

/* Marks are near the time, so that those in an account that is restored from another history still mean something. */
static uint64_t mark_advance(struct store *s, struct slice address)
{
    uint64_t mark = address_history_get(batch_reader(s), address_of_mark(address)).last + 1;
    if (mark < (uint64_t)s->st.time_ms)
        mark = (uint64_t)s->st.time_ms;
    history_put(s, address_of_mark(address), (struct address_history){.last = mark});
    return mark;
}

static void change_record(struct store *s, struct slice address, bool has_ended)
{
    if (s->st.format < STORE_FORMAT_ADDRESS_HISTORY)
        return;
    const struct table_reader t = batch_reader(s);
    uint64_t account = address_path_find(t, &s->command_arena, address).account;
    const struct account *a = account ? batch_account(s, account) : NULL;
    uint64_t holder = a ? address_holder(t, a->id, a->r.created_ms) : 0;
    struct address_history h = address_history_get(t, address);
    if (holder != h.holder)
        h.other = h.last;
    h.holder = holder;
    h.last = mark_advance(s, address);
    if (has_ended)
        h.ended = h.last;
    history_put(s, address, h);
}

void address_history_end(struct store *s, struct slice address)
{
    change_record(s, address, true);
}

void address_history_share(struct store *s, struct slice address)
{
    change_record(s, address, false);
}

void address_history_name_end(struct store *s, struct slice domain)
{
    if (s->st.format < STORE_FORMAT_NAME_HISTORY)
        return;
    struct key k;
    const struct table_reader t = batch_reader(s);
    const uint64_t holder = address_history_id(t, domain_primary(t, domain));
    struct address_history h = address_history_of_name(t, domain);
    if (holder != h.holder)
        h.other = h.last;
    h.holder = holder;
    h.last = h.ended = (uint64_t)s->st.time_ms;
    history_write(s, key_domain_setting(&k, HELD_NAME_PREFIX, domain), h);
}

void address_history_free(struct store *s, struct slice name, struct slice successor)
{
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS)
        return;
    struct key k;
    AUTO_BUF value = {};
    const struct freed_name old = freed_name_get(batch_reader(s), name);
    buf_put_u64(&value, (uint64_t)s->st.time_ms);
    buf_put_u64(&value, (uint64_t)(slice_eq(old.successor, successor) ? old.other_ms : old.last_ms));
    buf_append_slice(&value, successor);
    batch_setting_put(s, freed_name_key(&k, name), buf_slice(&value));
}

static void id_put(struct store *s, struct slice domain, uint64_t id)
{
    struct key k;
    uint8_t value[sizeof id];
    put_le64(value, id);
    batch_setting_put(s, key_domain_setting(&k, HELD_ID_PREFIX, domain), slice_make(value, sizeof value));
}

/* The names swap their IDs, so no two domains ever share one. */
void address_history_rename(struct store *s, struct slice from_domain, struct slice to_domain)
{
    if (s->st.format < STORE_FORMAT_ADDRESS_HISTORY)
        return;
    uint64_t unused = address_history_id(batch_reader(s), to_domain);
    id_put(s, to_domain, address_history_id(batch_reader(s), from_domain));
    id_put(s, from_domain, unused);
}
