/* Records changes of addresses for paired clusters, and applies theirs (store/address_change.h). Applier thread. */
#include "store/apply/attribute_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/tables/attribute_schema.h"

#include <inttypes.h>
#include <stdio.h>

bool domain_is_here(struct store *s, struct slice domain)
{
    if (domain.n == 0 || !domain_known(s, domain))
        return false;
    const struct ownership o = batch_ownership(s, domain);
    return !ownership_is_elsewhere(&o);
}

/* Replaces *id, which may be empty, by the ID of the next paired cluster. */
static bool peer_next(struct store *s, struct slice *id)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct holder_record holder;
    struct buf at = {0};
    if (s->st.format < STORE_FORMAT_ADDRESS_CHANGE ||
        !batch_get(s, TABLE_HOLDER, key_holder(&k, owner_cluster()), &value) || !record_holder_read(value, &holder))
        return false;
    const struct slice prefix = key_attribute(&k, holder.id, SLICE_LITERAL(PAIR_PEER_PREFIX));
    buf_append_slice(&at, prefix);
    buf_append_slice(&at, *id);
    buf_append_byte(&at, 0); /* the least greater key */
    const bool is_found = batch_seek(s, TABLE_ATTRIBUTE, buf_slice(&at), &key, &value) && key_starts(key, prefix);
    buf_close(&at);
    if (is_found)
        *id = arena_copy(&s->command_arena, slice_from(key, prefix.n));
    return is_found;
}

bool address_changes_are_recorded(struct store *s)
{
    struct slice id = SLICE_LITERAL("");
    return peer_next(s, &id);
}

void address_change_record(struct store *s, enum address_change_kind kind, struct slice address,
                           struct slice new_address)
{
    struct key k;
    struct buf value = {0};
    if (!address_changes_are_recorded(s) || !domain_is_here(s, address_domain(address)))
        return;
    const struct slice domain = arena_copy(&s->command_arena, domain_primary(batch_reader(s), address_domain(address)));
    address = address_at(&k, address, domain);
    const uint64_t number = s->st.next_mailbox++;
    const struct address_change c = {(uint8_t)kind, number,      s->st.time_ms,
                                     address,       new_address, domain_aliases(s, domain)};
    address_change_write(&value, &c);
    for (struct slice id = SLICE_LITERAL(""); peer_next(s, &id) && attributes_have_room(s, owner_cluster());) {
        char name[ATTRIBUTE_NAME_MAX];
        (void)snprintf(name, sizeof name, ADDRESS_CHANGE_PREFIX "%.*s/%016" PRIx64, (int)id.n, id.p, number);
        batch_attribute_set(s, owner_cluster(), slice_str(name), buf_slice(&value));
    }
    buf_close(&value);
}

static void removal_apply(struct store *s, const struct address_change *c, struct slice address)
{
    if (c->kind == ADDRESS_REMOVED)
        dormant_forget(s, address);
    else
        dormant_begin_paired(s, address, c->kind == ADDRESS_DORMANT ? c->number : 0);
    removal_begin(s, address);
}

void address_change_apply(struct store *s, struct attribute_owner owner, struct slice value)
{
    struct address_change c;
    struct retarget t;
    if (!address_change_read(value, &c) || !address_check(&s->command_arena, c.address, &t.from) ||
        domain_is_here(s, address_domain(t.from)))
        return;
    if (c.kind == ADDRESS_RETURNED)
        (void)dormant_wake(s, t.from, NULL);
    else if (c.kind != ADDRESS_RENAMED)
        removal_apply(s, &c, t.from);
    else if (address_check(&s->command_arena, c.new_address, &t.to))
        (void)referrer_retarget(s, &t, owner);
}
