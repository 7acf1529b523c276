#include "base/split.h"
#include "store/account_names.h"
#include "store/apply/attribute_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/address_history.h"
#include "store/apply/address_release.h"
#include "store/safe_defaults.h"

/* Aliases. Whoever adds or removes some targets says these alone, so that two operators at a time undo nothing of each other. */

/* Only its own host may take the case of a local part to mean nothing (RFC 5321 2.4). */
static struct slice foreign_target(struct store *s, struct slice given, struct slice canonical)
{
    size_t at = slice_find(given, '@');
    uint8_t *p = arena_alloc(&s->command_arena, canonical.n);
    memcpy(p, canonical.p, canonical.n);
    memcpy(p, given.p, at);
    return slice_make(p, canonical.n);
}

/* ---- lists of targets: addresses with a NUL between them ---- */

static size_t targets_count(struct slice targets)
{
    return (targets.n > 0) + slice_count(targets, 0);
}

static void targets_append(struct buf *targets, struct slice one)
{
    if (buf_len(targets))
        buf_append_byte(targets, 0);
    buf_append_slice(targets, one);
}

/* ---- add ---- */

/* Behind what is in targets; what is there already does not come twice. */
static int targets_take(struct store *s, const Merlion__AliasAdd *add, struct slice address, struct buf *targets,
                        const char **why_r)
{
    *why_r = "an alias has 1 to 1000 targets";
    bool may_be_empty = add->may_be_empty && s->st.format >= STORE_FORMAT_REMOVAL;
    if ((add->n_targets == 0 && !may_be_empty) || add->n_targets > ALIAS_TARGETS_MAX)
        return add->n_targets ? ERR_TOOBIG : ERR_INVALID;
    for (size_t i = 0; i < add->n_targets; i++) {
        struct slice target;
        *why_r = "a target is not a mail address";
        if (!address_check(&s->command_arena, slice_str(add->targets[i]), &target))
            return ERR_INVALID;
        *why_r = "an alias cannot be its own target";
        target = address_renamed(s, target);
        if (slice_eq(target, address_renamed(s, address)))
            return ERR_INVALID;
        if (!domain_known(s, address_domain(target)))
            target = foreign_target(s, slice_str(add->targets[i]), target);
        if (!split_ihas(buf_slice(targets), 0, target))
            targets_append(targets, target);
    }
    *why_r = "an alias has at most 1000 targets";
    return targets_count(buf_slice(targets)) > ALIAS_TARGETS_MAX ? ERR_TOOBIG : 0;
}

/* The alias at address, and its targets in the map. 0; ERR_NOTFOUND; ERR_EXISTS when a user has it. */
static int alias_find(struct store *s, struct slice address, struct slice *targets_r)
{
    struct key k;
    struct slice v;
    struct address_record r;
    if (!batch_get(s, TABLE_ADDRESS, key_address(&k, address), &v) || !record_address_read(v, &r))
        return ERR_NOTFOUND;
    *targets_r = r.targets;
    return r.kind == ADDRESS_ALIAS ? 0 : ERR_EXISTS;
}

static int add_check(struct store *s, const Merlion__AliasAdd *add, struct slice *address_r, struct buf *targets,
                     const char **why_r)
{
    struct slice old = {0};
    *why_r = "not a mail address";
    if (!address_check(&s->command_arena, slice_str(add->address), address_r))
        return ERR_INVALID;
    int rc = domain_primary_check(s, address_domain(*address_r), why_r);
    if (rc)
        return rc;
    *address_r = batch_address_stored(s, *address_r);
    *why_r = "a user of that address exists";
    rc = alias_find(s, *address_r, &old);
    if (rc == ERR_EXISTS)
        return rc;
    if (old.n == 0 && removal_address_check(s, *address_r, why_r))
        return ERR_BUSY;
    if (rc == 0 && add->keep)
        buf_append_slice(targets, old);
    size_t before = buf_len(targets);
    rc = targets_take(s, add, *address_r, targets, why_r);
    if (rc == 0 && before > 0 && buf_len(targets) == before) {
        *why_r = "they get its mail already";
        return ERR_EXISTS;
    }
    return rc ? rc : attributes_given_check(s, owner_alias(*address_r), add->attributes, add->n_attributes, why_r);
}

static void alias_put(struct store *s, struct slice address, struct slice targets)
{
    struct key k;
    struct address_record record = {.kind = ADDRESS_ALIAS, .targets = targets};
    struct buf *b = batch_value(s);
    record_address_write(b, &record);
    batch_put(s, TABLE_ADDRESS, key_address(&k, address), buf_slice(b));
}

/* Otherwise it would be valid again once the alias is pointed back. */
static void old_login_end_if_changed(struct store *s, struct slice address, struct slice targets)
{
    struct slice old;
    struct slice login;
    if (s->st.format >= STORE_FORMAT_OLD_LOGIN && alias_find(s, address, &old) == 0 && !slice_eq(old, targets) &&
        batch_attribute_get(s, owner_alias(address), SLICE_LITERAL(OLD_LOGIN_ATTRIBUTE), &login))
        batch_attribute_set(s, owner_alias(address), SLICE_LITERAL(OLD_LOGIN_ATTRIBUTE), SLICE_LITERAL(""));
}

/* A list stays the same list whoever its members are. */
static void history_record(struct store *s, struct slice address, struct slice targets)
{
    struct slice old;
    if (alias_find(s, address, &old) != 0 || targets_count(old) != 1 || slice_eq(old, targets))
        return;
    if (split_ihas(targets, 0, old))
        address_history_share(s, address);
    else
        address_history_end(s, address);
}

bool alias_targets_get(struct store *s, struct slice address, struct slice *targets_r)
{
    return alias_find(s, address, targets_r) == 0;
}

void alias_targets_put(struct store *s, struct slice address, struct slice targets)
{
    old_login_end_if_changed(s, address, targets);
    history_record(s, address, targets);
    alias_put(s, address, targets);
}

/* Is a user's former address given to another entry of the directory? The sync marks its aliases with "KIND ID". It replaces the
 * targets instead of removing the alias, so that no mail is refused meanwhile. */
static bool is_reassigned(struct store *s, const Merlion__AliasAdd *add, struct slice address)
{
    const struct slice name = SLICE_LITERAL("directory.alias");
    struct slice old;
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS || !batch_attribute_get(s, owner_alias(address), name, &old) ||
        !slice_eq(split_next(&old, ' '), SLICE_LITERAL("former")))
        return false;
    for (size_t i = 0; i < add->n_attributes; i++) {
        const Merlion__Attribute *a = add->attributes[i];
        const struct slice mark = slice_make(a->value.data, a->value.len);
        if (slice_eq(slice_make(a->name.data, a->name.len), name))
            return mark.n > 0 && !slice_eq(slice_from(mark, slice_find(mark, ' ') + 1), old);
    }
    return false;
}

/* The address no longer stands for these targets. removal_begin must follow. */
static void references_end(struct store *s, struct slice address, struct slice targets)
{
    address_change_record(s, targets.n > 0 ? ADDRESS_DORMANT : ADDRESS_STAYS_DORMANT, address, SLICE_LITERAL(""));
    dormant_begin(s, address, targets);
}

void op_alias_add(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct slice address;
    AUTO_BUF targets = {};
    const char *why;
    int rc = add_check(s, c->alias_add, &address, &targets, &why);
    if (rc) {
        op_refuse(r, rc, why);
    } else {
        struct slice old;
        const bool reassigns =
            is_reassigned(s, c->alias_add, address) && alias_targets_get(s, address, &old) && old.n > 0;
        if (reassigns) {
            references_end(s, address, arena_copy(&s->command_arena, old));
            address_release(s, address);
        }
        /* An alias without targets now has a new owner, whose mail a returning user must not get. */
        const bool was_empty =
            s->st.format >= STORE_FORMAT_SAFE_DEFAULTS && alias_targets_get(s, address, &old) && old.n == 0;
        alias_targets_put(s, address, buf_slice(&targets));
        if (!c->alias_add->keep || was_empty)
            dormant_place_replaced(s, owner_alias(address), PLACE_TARGETS, SLICE_LITERAL(""));
        attributes_given_set(s, owner_alias(address), c->alias_add->attributes, c->alias_add->n_attributes);
        if (reassigns) {
            removal_begin(s, address);
        } else {
            removal_undo(s, address, buf_slice(&targets));
        }
    }
}

/* ---- remove ---- */

/* What stays of old without those that are named, each of which must be there. */
static int targets_drop(struct store *s, const Merlion__AliasRemove *m, struct slice old, struct buf *left,
                        const char **why_r)
{
    struct buf gone = {0};
    int rc = 0;
    for (size_t i = 0; i < m->n_targets && rc == 0; i++) {
        struct slice target;
        *why_r = "not a mail address";
        if (!address_check(&s->command_arena, slice_str(m->targets[i]), &target))
            rc = ERR_INVALID;
        *why_r = "the alias does not lead there";
        if (rc == 0 && !split_ihas(old, 0, target))
            rc = ERR_NOTFOUND;
        if (rc == 0)
            targets_append(&gone, target);
    }
    while (rc == 0 && old.n) {
        struct slice target = split_next(&old, 0);
        if (!split_ihas(buf_slice(&gone), 0, target))
            targets_append(left, target);
    }
    buf_close(&gone);
    if (rc == 0 && buf_len(left) == 0) {
        *why_r = "nobody would get its mail any more: remove the alias itself";
        return ERR_CONFLICT;
    }
    return rc;
}

/* Mail for postmaster@ is accepted without the alias too, so what refers to it stays valid. */
static void alias_del(struct store *s, struct slice address, struct slice targets, bool keep_references)
{
    struct key k;
    address_history_end(s, address);
    batch_del(s, TABLE_ADDRESS, key_address(&k, address));
    attributes_drop(s, owner_alias(address));
    address_release(s, address);
    if (s->st.format >= STORE_FORMAT_ALIAS_REMOVAL && !keep_references && !address_is_postmaster(address)) {
        references_end(s, address, targets);
        removal_begin(s, address);
    }
}

void op_alias_remove(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct slice address, old;
    AUTO_BUF left = {};
    const char *why;
    int rc;
    if (!address_check(&s->command_arena, slice_str(c->alias_remove->address), &address))
        op_refuse(r, ERR_INVALID, "not a mail address");
    else if ((rc = address_primary_check(s, address, &why)) != 0)
        op_refuse(r, rc, why);
    else if (alias_find(s, address = batch_address_stored(s, address), &old) != 0)
        op_refuse(r, ERR_NOTFOUND, "no such alias");
    else if (c->alias_remove->n_targets == 0)
        alias_del(s, address, arena_copy(&s->command_arena, old), c->alias_remove->keep_references);
    else if ((rc = targets_drop(s, c->alias_remove, old, &left, &why)) != 0)
        op_refuse(r, rc, why);
    else
        alias_put(s, address, buf_slice(&left));
}
