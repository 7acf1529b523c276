/* merlion.AttributesSet, and the attributes that come with a new owner. Applier thread; store/attributes.h has the rules. */
#include "store/apply/attribute_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/revocation_state.h"
#include "store/binary.h"
#include "store/old_server.h"
#include "store/tables/attribute_schema.h"

struct change {
    struct attribute_owner owner;
    struct slice name, value;
    int growth; /* of the owner's count: -1, 0 or 1 */
};

static bool owner_read(struct store *s, const Merlion__AttributeOwner *m, struct attribute_owner *owner_r)
{
    if (!m || (m->account != 0) + (m->domain[0] != 0) + (m->alias[0] != 0) + (m->cluster != 0) != 1)
        return false;
    *owner_r = m->cluster ? owner_cluster() : owner_account(m->account);
    if (m->domain[0]) {
        owner_r->kind = OWNER_DOMAIN;
        return domain_check(&s->command_arena, slice_str(m->domain), &owner_r->name);
    }
    if (m->alias[0]) {
        owner_r->kind = OWNER_ALIAS;
        if (!address_check(&s->command_arena, slice_str(m->alias), &owner_r->name))
            return false;
        owner_r->name = batch_address_stored(s, owner_r->name);
    }
    return true;
}

static bool owner_exists(struct store *s, struct attribute_owner owner, const char **why_r)
{
    struct key k;
    struct slice value;
    struct address_record address;
    switch (owner.kind) {
    case OWNER_DOMAIN:
        return domain_primary_check(s, owner.name, why_r) == 0;
    case OWNER_ACCOUNT:
        *why_r = "no such user";
        return batch_account(s, owner.account) != NULL;
    case OWNER_ALIAS:
        *why_r = "no such alias";
        return batch_get(s, TABLE_ADDRESS, key_address(&k, owner.name), &value) &&
               record_address_read(value, &address) && address.kind == ADDRESS_ALIAS;
    default:
        return true;
    }
}

static bool owner_same(struct attribute_owner a, struct attribute_owner b)
{
    return a.kind == b.kind && a.account == b.account && slice_eq(a.name, b.name);
}

/* These two check changes[i], which follows the others. */
static int form_check(const struct change *changes, size_t i, const char **why_r)
{
    const struct change *c = &changes[i];
    *why_r = "invalid attribute name";
    if (!attribute_name_valid(c->name))
        return ERR_INVALID;
    *why_r = "the value is too long";
    if (c->value.n > ATTRIBUTE_VALUE_MAX)
        return ERR_TOOBIG;
    *why_r = "an attribute is named twice";
    for (size_t k = 0; k < i; k++)
        if (owner_same(changes[k].owner, c->owner) && slice_eq(changes[k].name, c->name))
            return ERR_INVALID;
    return 0;
}

static int room_check(struct store *s, struct change *changes, size_t i, const char **why_r)
{
    struct change *c = &changes[i];
    struct slice old;
    int growth = (c->value.n > 0) - batch_attribute_get(s, c->owner, c->name, &old);
    if (growth > 0) {
        int64_t count = batch_attribute_count(s, c->owner);
        for (size_t k = 0; k < i; k++)
            count += owner_same(changes[k].owner, c->owner) ? changes[k].growth : 0;
        *why_r = "too many entries for one owner";
        if (count >= store_attributes_max(c->owner.kind))
            return ERR_QUOTA;
    }
    c->growth = growth;
    return 0;
}

/* The counterpart of the check in DomainRename. */
static int old_server_check(struct store *s, const struct change *c, const char **why_r)
{
    bool is_set =
        c->owner.kind == OWNER_DOMAIN && c->value.n > 0 && slice_eq(c->name, SLICE_LITERAL(ATTRIBUTE_OLD_SERVER));
    *why_r = "the domain is being renamed: try again when that is complete";
    return is_set && domain_in_rename(s, c->owner.name) ? ERR_CONFLICT : 0;
}

static int count_check(size_t n, const char **why_r)
{
    *why_r = "too many changes in one command";
    return n > ATTRIBUTE_CHANGES_MAX ? ERR_TOOBIG : 0;
}

/* ---- AttributesSet ---- */

static int change_check(struct store *s, const Merlion__AttributeChange *m, struct change *changes, size_t i,
                        const char **why_r)
{
    struct change *c = &changes[i];
    struct slice old;
    *c = (struct change){.name = binary_slice(m->name), .value = binary_slice(m->value)};
    c->value = attribute_renamed(s, c->name, c->value);
    *why_r = "invalid owner";
    if (!owner_read(s, m->owner, &c->owner))
        return ERR_INVALID;
    int rc = form_check(changes, i, why_r);
    if (rc)
        return rc;
    if (!owner_exists(s, c->owner, why_r))
        return ERR_NOTFOUND;
    const struct ownership ownership = batch_owner_ownership(s, c->owner);
    if (!ownership_is_writable(&ownership)) /* the fence admits only optional changes */
        return ERR_UNAVAILABLE;
    if (m->has_expected) {
        batch_attribute_get(s, c->owner, c->name, &old);
        *why_r = "the value was changed concurrently";
        if (!slice_eq(old, binary_slice(m->expected)))
            return ERR_CONFLICT;
    }
    rc = slice_eq(c->name, SLICE_LITERAL(ADDRESS_CHANGE_APPLY)) ? address_change_check(s, c->value, why_r)
                                                                : old_server_check(s, c, why_r);
    return rc ? rc : room_check(s, changes, i, why_r);
}

void op_attributes_set(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__AttributesSet *set = c->attributes_set;
    size_t n = set->n_changes;
    const char *why;
    int rc = count_check(n, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    struct change *changes = arena_alloc(&s->command_arena, (n + 1) * sizeof *changes);
    int32_t *status = arena_alloc(&s->command_arena, (n + 1) * sizeof *status);
    for (size_t i = 0; i < n; i++) {
        status[i] = change_check(s, set->changes[i], changes, i, &why);
        bool malformed = status[i] == ERR_INVALID || status[i] == ERR_TOOBIG;
        if (status[i] && (malformed || !set->changes[i]->optional)) {
            op_refuse(r, status[i], why);
            return;
        }
    }
    for (size_t i = 0; i < n; i++) {
        if (status[i] == 0 && s->st.format >= STORE_FORMAT_ADDRESS_CHANGE &&
            slice_eq(changes[i].name, SLICE_LITERAL(ADDRESS_CHANGE_APPLY))) {
            address_change_apply(s, changes[i].owner, changes[i].value);
        } else if (status[i] == 0) {
            revocation_of_attribute(s, changes[i].owner, changes[i].name, changes[i].value);
            batch_attribute_set(s, changes[i].owner, changes[i].name, changes[i].value);
            dormant_attribute_written(s, changes[i].owner, changes[i].name, set->changes[i]->has_expected);
        } else {
            r->account_status = status;
            r->n_account_status = n;
        }
    }
    s->cluster_changed = s->cluster_changed || set->notify;
}

/* ---- with UserAdd, DomainAdd and AliasAdd ---- */

static struct slice given_value(struct store *s, const Merlion__Attribute *given)
{
    return attribute_renamed(s, binary_slice(given->name), binary_slice(given->value));
}

int attributes_given_check(struct store *s, struct attribute_owner owner, Merlion__Attribute *const *given, size_t n,
                           const char **why_r)
{
    if (n == 0 || s->st.format < STORE_FORMAT_ATTRIBUTES)
        return 0;
    int rc = count_check(n, why_r);
    if (rc)
        return rc;
    struct change *changes = arena_alloc(&s->command_arena, n * sizeof *changes);
    for (size_t i = 0; i < n && rc == 0; i++) {
        changes[i] = (struct change){owner, binary_slice(given[i]->name), given_value(s, given[i]), 0};
        rc = form_check(changes, i, why_r);
        if (rc == 0)
            rc = old_server_check(s, &changes[i], why_r);
        if (rc == 0)
            rc = room_check(s, changes, i, why_r);
    }
    return rc;
}

void attributes_given_set(struct store *s, struct attribute_owner owner, Merlion__Attribute *const *given, size_t n)
{
    if (s->st.format < STORE_FORMAT_ATTRIBUTES)
        return;
    for (size_t i = 0; i < n; i++) {
        batch_attribute_set(s, owner, binary_slice(given[i]->name), given_value(s, given[i]));
        dormant_attribute_written(s, owner, binary_slice(given[i]->name), false);
    }
}
