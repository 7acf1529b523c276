/* Records changes of addresses for paired clusters, and applies theirs (store/address_change.h). Applier thread. */
#include "store/apply/address_history.h"
#include "store/apply/attribute_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/safe_defaults.h"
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

/* From STORE_FORMAT_DOMAIN_CHANGE on, the limit on the cluster's attributes does not apply: a change that is not recorded would leave
 * the peer's references to the address's next owner. */
static void peers_record(struct store *s, struct address_change c)
{
    AUTO_BUF value = {};
    c.number = s->st.next_mailbox++;
    c.time_ms = s->st.time_ms;
    address_change_write(&value, &c);
    for (struct slice id = SLICE_LITERAL(""); peer_next(s, &id) && (s->st.format >= STORE_FORMAT_DOMAIN_CHANGE ||
                                                                    attributes_have_room(s, owner_cluster()));) {
        char name[ATTRIBUTE_NAME_MAX];
        (void)snprintf(name, sizeof name, ADDRESS_CHANGE_PREFIX "%.*s/%016" PRIx64, (int)id.n, id.p, c.number);
        batch_attribute_set(s, owner_cluster(), slice_str(name), buf_slice(&value));
    }
}

void address_change_record(struct store *s, enum address_change_kind kind, struct slice address,
                           struct slice new_address)
{
    struct key k;
    if (!address_changes_are_recorded(s) || !domain_is_here(s, address_domain(address)))
        return;
    const struct slice domain = arena_copy(&s->command_arena, domain_primary(batch_reader(s), address_domain(address)));
    peers_record(s, (struct address_change){.kind = (uint8_t)kind,
                                            .address = address_at(&k, address, domain),
                                            .new_address = new_address,
                                            .domain_aliases = domain_aliases(s, domain)});
}

void domain_change_record(struct store *s, const struct retarget *t, bool no_alias)
{
    const uint8_t kind = t->to.n == 0 ? ADDRESS_REMOVED : no_alias ? ADDRESS_DOMAIN_REPLACED : ADDRESS_DOMAIN_RENAMED;
    if (s->st.format >= STORE_FORMAT_DOMAIN_CHANGE && address_changes_are_recorded(s))
        peers_record(s, (struct address_change){.kind = kind, .address = t->from, .new_address = t->to});
}

/* False: it is not the rename of a paired cluster's domain. */
static bool domain_change_read(struct store *s, const struct address_change *c, struct retarget *t_r)
{
    return s->st.format >= STORE_FORMAT_DOMAIN_CHANGE && address_change_is_of_domain(c->kind) &&
           domain_check(&s->command_arena, c->address, &t_r->from) &&
           domain_check(&s->command_arena, c->new_address, &t_r->to) && !slice_eq(t_r->from, t_r->to) &&
           !domain_is_here(s, t_r->from) && !domain_is_here(s, t_r->to);
}

int address_change_check(struct store *s, struct slice value, const char **why_r)
{
    struct address_change c;
    struct retarget t;
    struct store_domain_rename running;
    if (!address_change_read(value, &c) || !domain_change_read(s, &c, &t))
        return 0;
    *why_r = "references are still being changed: try again shortly";
    return domain_rename_get(batch_reader(s), &running) || removal_running(s) ? ERR_BUSY : 0;
}

static void removal_apply(struct store *s, const struct address_change *c, struct slice address)
{
    if (c->kind == ADDRESS_REMOVED)
        dormant_forget(s, address);
    else
        dormant_begin_paired(s, address, c->kind == ADDRESS_DORMANT ? c->number : 0);
    address_history_free(s, address, SLICE_LITERAL(""));
    removal_begin(s, address);
}

static void domain_removal_apply(struct store *s, const struct address_change *c)
{
    struct slice name;
    if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS && c->kind == ADDRESS_REMOVED &&
        domain_check(&s->command_arena, c->address, &name) && !domain_is_here(s, name)) {
        address_history_free(s, name, SLICE_LITERAL(""));
        removal_begin(s, name);
    }
}

static void rename_apply(struct store *s, const struct retarget *t, struct attribute_owner owner)
{
    if (owner.kind == OWNER_CLUSTER)
        address_history_free(s, t->from, t->to);
    (void)referrer_retarget(s, t, owner);
}

void address_change_apply(struct store *s, struct attribute_owner owner, struct slice value)
{
    struct address_change c;
    struct retarget t;
    if (!address_change_read(value, &c))
        return;
    if (owner.kind == OWNER_CLUSTER && domain_change_read(s, &c, &t))
        domain_rename_follow(s, &t, c.kind == ADDRESS_DOMAIN_REPLACED);
    domain_removal_apply(s, &c);
    if (address_change_is_of_domain(c.kind) || !address_check(&s->command_arena, c.address, &t.from) ||
        domain_is_here(s, address_domain(t.from)))
        return;
    if (c.kind == ADDRESS_RETURNED)
        (void)dormant_wake(s, t.from, NULL);
    else if (c.kind != ADDRESS_RENAMED)
        removal_apply(s, &c, t.from);
    else if (address_check(&s->command_arena, c.new_address, &t.to))
        rename_apply(s, &t, owner);
}
