/* Keeps the references of a removed alias, and decides when they return (store/dormant.h). Applier thread. */
#include "store/apply/attribute_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/safe_defaults.h"
#include "store/secured.h"
#include "store/tables/address_history_schema.h"
#include "store/tables/attribute_schema.h"

/* Replicas must agree on these. */
enum {
    RECORD_WORK = 16, /* of writing a record, and one more for each RECORD_WORK_BYTES */
    RECORD_WORK_BYTES = 256,
    PRUNE_RECORDS = 32, /* checked for expiry, twice, for each new record */
};

static struct slice own_domain(struct store *s, struct slice address)
{
    return arena_copy(&s->command_arena, domain_primary(batch_reader(s), address_domain(address)));
}

/* An address or a domain, in the primary domain. */
static struct slice in_primary(struct store *s, struct slice name)
{
    struct key k;
    if (slice_find(name, '@') == name.n)
        return arena_copy(&s->command_arena, domain_primary(batch_reader(s), name));
    return arena_copy(&s->command_arena, address_at(&k, name, own_domain(s, name)));
}

bool attributes_have_room(struct store *s, struct attribute_owner owner)
{
    return batch_attribute_count(s, owner) < store_attributes_max(owner.kind) / 5 * 4;
}

/* ---- records ---- */

/* The attribute that has the record of an address. */
struct home {
    struct attribute_owner owner;
    struct slice name;
};

static struct home home_of(struct store *s, struct slice address)
{
    struct key k;
    const struct slice domain = own_domain(s, address);
    const bool is_here = domain_is_here(s, domain);
    if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS) {
        const struct account *user = is_here ? batch_account_find(s, address) : NULL;
        const uint64_t account = user ? user->id : removal_account(s, address);
        if (account)
            return (struct home){owner_account(account), SLICE_LITERAL(DORMANT_USER_ATTRIBUTE)};
    }
    const struct slice name = is_here ? dormant_attribute_name(&k, address)
                                      : key_domain_setting(&k, DORMANT_ATTRIBUTE, in_primary(s, address));
    return (struct home){is_here ? owner_domain(domain) : owner_cluster(), arena_copy(&s->command_arena, name)};
}

static bool record_load(struct store *s, struct slice address, struct dormant *d_r)
{
    struct slice value;
    const struct home home = home_of(s, address);
    return s->st.format >= STORE_FORMAT_DORMANT && batch_attribute_get(s, home.owner, home.name, &value) &&
           dormant_read(arena_copy(&s->command_arena, value), d_r) &&
           (home.owner.kind == OWNER_ACCOUNT || !dormant_has_expired(d_r, s->st.time_ms));
}

/* d: NULL removes it. added: a further reference. Returns the work. */
static size_t record_save(struct store *s, struct slice address, struct dormant *d, struct slice added)
{
    const struct home home = home_of(s, address);
    AUTO_BUF value = {};
    if (d)
        dormant_write(&value, d);
    if (d && buf_len(&value) + added.n > ATTRIBUTE_VALUE_MAX) {
        d->truncated = true;
        buf_clear(&value);
        dormant_write(&value, d);
    } else {
        buf_append_slice(&value, added);
    }
    batch_attribute_set(s, home.owner, home.name, buf_slice(&value));
    return RECORD_WORK + buf_len(&value) / RECORD_WORK_BYTES;
}

static void record_drop(struct store *s, struct slice address)
{
    (void)record_save(s, address, NULL, SLICE_LITERAL(""));
}

/* Removes the expired among some of the owner's records, from this attribute on. */
static void records_prune(struct store *s, struct attribute_owner owner, struct slice from)
{
    struct key k;
    struct key first;
    struct slice key;
    struct slice value;
    struct holder_record holder;
    struct dormant d;
    if (!batch_get(s, TABLE_HOLDER, key_holder(&k, owner), &value) || !record_holder_read(value, &holder))
        return;
    struct slice prefix = key_attribute(&k, holder.id, SLICE_LITERAL(DORMANT_ATTRIBUTE));
    struct slice at = key_attribute(&first, holder.id, from);
    for (int i = 0; i < PRUNE_RECORDS && batch_seek(s, TABLE_ATTRIBUTE, at, &key, &value) && key_starts(key, prefix);
         i++) {
        at = slice_make(arena_str(&s->command_arena, key), key.n + 1); /* with the NUL: the least greater key */
        if (record_opaque_read(value, &value) && dormant_read(value, &d) && dormant_has_expired(&d, s->st.time_ms))
            batch_attribute_set(s, owner, slice_from(slice_first(at, key.n), prefix.n - strlen(DORMANT_ATTRIBUTE)),
                                SLICE_LITERAL(""));
    }
}

/* ---- stamps ---- */

static struct slice stamp_name(struct key *k, struct slice id)
{
    return key_domain_setting(k, DORMANT_STAMP_ATTRIBUTE, id);
}

/* 0: it has none. */
static uint64_t stamp_get(struct store *s, struct attribute_owner owner, struct slice id)
{
    struct key k;
    struct reader in = {0};
    (void)batch_attribute_get(s, owner, stamp_name(&k, id), &in.in);
    return read_u64(&in);
}

static uint64_t stamp_ensure(struct store *s, struct attribute_owner owner, struct slice id)
{
    struct key k;
    uint8_t value[sizeof(uint64_t)];
    uint64_t stamp = stamp_get(s, owner, id);
    if (stamp || !attributes_have_room(s, owner))
        return stamp;
    stamp = s->st.next_mailbox++;
    put_le64(value, stamp);
    batch_attribute_set(s, owner, stamp_name(&k, id), slice_make(value, sizeof value));
    return stamp;
}

void dormant_place_replaced(struct store *s, struct attribute_owner owner, enum place_storage storage,
                            struct slice name)
{
    struct key k;
    for (const struct address_place *p = address_places; p->kind && s->st.format >= STORE_FORMAT_DORMANT; p++)
        if (p->storage == storage && p->removed_since && (name.n == 0 || slice_eq(place_id(p), name)))
            batch_attribute_set(s, owner, stamp_name(&k, place_id(p)), SLICE_LITERAL(""));
}

/* `user secure` and `user leave` cannot remove what is dormant, and it must not return behind them. */
void dormant_attribute_written(struct store *s, struct attribute_owner owner, struct slice name, bool is_edit)
{
    bool secures = owner.kind == OWNER_ACCOUNT && slice_eq(name, SLICE_LITERAL(SECURED_ATTRIBUTE));
    if (secures)
        dormant_place_replaced(s, owner, PLACE_SENDER_ENTRY, SLICE_LITERAL(""));
    if (secures || (owner.kind == OWNER_ACCOUNT && slice_eq(name, SLICE_LITERAL("leaver"))))
        dormant_place_replaced(s, owner, PLACE_FORWARD, SLICE_LITERAL(""));
    if (!is_edit)
        dormant_place_replaced(s, owner, PLACE_ATTRIBUTE, name);
}

/* ---- during the sweep ---- */

/* former: NULL if the alias had no targets. */
static void record_begin(struct store *s, struct slice address, const struct slice *former)
{
    struct dormant old;
    const struct home home = home_of(s, address);
    records_prune(s, home.owner, SLICE_LITERAL(DORMANT_ATTRIBUTE));
    records_prune(s, home.owner, home.name);
    bool exists = record_load(s, address, &old);
    /* An alias without targets has lost its references already, and a return that is under way has some left. */
    struct dormant d = exists && (!former || old.state == DORMANT_RETURNING) ? old : (struct dormant){0};
    d.state = DORMANT_COLLECTING;
    d.removed_ms = s->st.time_ms;
    if (former)
        d.former = *former;
    if (exists || attributes_have_room(s, home.owner))
        (void)record_save(s, address, &d, SLICE_LITERAL(""));
}

void dormant_begin(struct store *s, struct slice address, struct slice targets)
{
    if (s->st.format < STORE_FORMAT_DORMANT)
        return;
    uint8_t id[sizeof(uint64_t)];
    const struct slice removed = removed_name_find(batch_reader(s), &s->command_arena, targets);
    const uint64_t account = removed.n > 0 ? removal_account(s, removed) : 0;
    put_le64(id, account); /* a removed user's address no longer leads to them */
    const struct slice former =
        account ? slice_make(id, sizeof id) : dormant_keys(batch_reader(s), &s->command_arena, address, targets);
    record_begin(s, address, targets.n > 0 ? &former : NULL);
}

/* Only the owner compares targets. The change's number takes their place, so that a repetition keeps the references. */
void dormant_begin_paired(struct store *s, struct slice address, uint64_t change)
{
    uint8_t number[sizeof change];
    struct dormant old;
    put_le64(number, change);
    const struct slice former = slice_make(number, sizeof number);
    const bool is_repeated = record_load(s, address, &old) && slice_eq(old.former, former);
    record_begin(s, address, change && !is_repeated ? &former : NULL);
}

void dormant_forget(struct store *s, struct slice address)
{
    struct dormant d;
    if (record_load(s, address, &d))
        record_drop(s, address);
}

size_t dormant_note(struct store *s, struct slice removed, struct dormant_reference r)
{
    struct dormant d;
    if (!record_load(s, removed, &d) || d.state != DORMANT_COLLECTING)
        return 0;
    AUTO_BUF added = {};
    r.stamp = stamp_ensure(s, r.owner, place_id(r.place));
    r.address = address_renamed(s, r.address);
    if (r.owner.name.n > 0)
        r.owner.name = in_primary(s, r.owner.name);
    d.truncated |= r.stamp == 0;
    if (r.stamp)
        dormant_reference_write(&added, r, own_domain(s, removed));
    return record_save(s, removed, &d, buf_slice(&added));
}

size_t dormant_end(struct store *s, struct slice address)
{
    struct dormant d;
    if (!record_load(s, address, &d) || d.state != DORMANT_COLLECTING)
        return 0;
    d.state = DORMANT_WAITING;
    const bool peers_may_have_some = address_changes_are_recorded(s) && home_of(s, address).owner.kind != OWNER_CLUSTER;
    return record_save(s, address, d.references.n > 0 || peers_may_have_some ? &d : NULL, SLICE_LITERAL(""));
}

/* ---- the return ---- */

bool dormant_wake(struct store *s, struct slice address, const struct slice *targets)
{
    struct key k;
    struct dormant d;
    if (!record_load(s, address, &d) || d.state != DORMANT_WAITING ||
        (targets && !dormant_keys_meet(d.former, dormant_keys(batch_reader(s), &s->command_arena, address, *targets))))
        return false;
    d.state = DORMANT_RETURNING;
    (void)record_save(s, address, &d, SLICE_LITERAL(""));
    batch_setting_put(s, key_domain_setting(&k, RETURNING_PREFIX, in_primary(s, address)), SLICE_LITERAL("1"));
    /* Paired clusters keep the references of the address's last owner. */
    const struct account *user = batch_account_find(s, address);
    if (!user || s->st.format < STORE_FORMAT_SAFE_DEFAULTS ||
        address_history_get(batch_reader(s), address).holder ==
            address_holder(batch_reader(s), user->id, user->r.created_ms))
        address_change_record(s, ADDRESS_RETURNED, address, SLICE_LITERAL(""));
    return true;
}

bool dormant_returning(struct store *s, struct slice *address_r)
{
    struct slice key;
    struct slice value;
    const struct slice prefix = SLICE_LITERAL(RETURNING_PREFIX);
    if (s->st.format < STORE_FORMAT_DORMANT || !batch_seek(s, TABLE_SETTING, prefix, &key, &value) ||
        !key_starts(key, prefix))
        return false;
    *address_r = arena_copy(&s->command_arena, slice_from(key, prefix.n));
    return true;
}

/* Gives a reference today's names. False: its place is gone, or it would mean somebody else. */
static bool reference_update(struct store *s, struct slice alias, struct dormant_reference *r)
{
    struct key k;
    struct slice value;
    if (r->owner.kind == OWNER_DOMAIN)
        r->owner.name = in_primary(s, r->owner.name);
    if (r->owner.kind == OWNER_ALIAS)
        r->owner.name = batch_address_stored(s, r->owner.name);
    if (!slice_eq(own_domain(s, arena_lower(&s->command_arena, r->address)), address_domain(alias)))
        r->address = arena_copy(&s->command_arena, address_at(&k, r->address, address_domain(alias)));
    r->address = address_renamed(s, r->address);
    const struct attribute_owner home = home_of(s, alias).owner;
    if (home.kind == OWNER_ACCOUNT &&
        address_path_find(batch_reader(s), &s->command_arena, arena_lower(&s->command_arena, r->address)).account !=
            home.account)
        r->address = alias; /* the user has come back under another address */
    struct slice named = in_primary(s, arena_lower(&s->command_arena, r->address));
    return stamp_get(s, r->owner, place_id(r->place)) == r->stamp && named.n > 0 &&
           (slice_eq(named, alias) || !address_lookup(batch_reader(s), named, &value));
}

/* True: all have returned. */
static bool references_return(struct store *s, struct slice alias, struct slice *references, size_t *left)
{
    struct dormant_reference r;
    for (struct slice rest = *references; dormant_reference_next(&s->command_arena, &rest, address_domain(alias), &r);
         *references = rest) {
        bool is_valid = reference_update(s, alias, &r);
        const struct ownership o = batch_owner_ownership(s, r.owner);
        if (*left == 0 || (is_valid && o.state == OWNERSHIP_FROZEN))
            return false;
        size_t work = is_valid && !ownership_is_elsewhere(&o) ? relink(s, &r) : RECORD_WORK;
        *left = work < *left ? *left - work : 0;
    }
    return true;
}

bool dormant_step(struct store *s, size_t left)
{
    struct key k;
    struct slice alias;
    bool has_work = false;
    while (left > 0 && dormant_returning(s, &alias)) {
        struct dormant d;
        struct slice targets;
        has_work = true;
        if (record_load(s, alias, &d) && d.state == DORMANT_RETURNING) {
            const bool is_gone = home_of(s, alias).owner.kind == OWNER_DOMAIN &&
                                 !alias_targets_get(s, batch_address_stored(s, alias), &targets);
            bool is_done = is_gone || references_return(s, alias, &d.references, &left);
            (void)record_save(s, alias, is_done ? NULL : &d, SLICE_LITERAL(""));
            if (!is_done)
                break;
        }
        batch_setting_put(s, key_domain_setting(&k, RETURNING_PREFIX, alias), SLICE_LITERAL(""));
        left -= left > 0;
    }
    return has_work;
}
