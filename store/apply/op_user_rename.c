/* The command that changes a user's address. Mail, rights and scripts belong to the account's id and are not touched.
 * Applier thread. */
#include "store/account_parts.h"
#include "store/apply/attribute_state.h"
#include "store/apply/domain_limits.h"
#include "store/apply/migration_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/address_history.h"
#include "store/apply/address_release.h"
#include "store/user_changes.h"

enum {
    RETARGET_WORK_MAX = 50 * 1000
}; /* addresses read: some milliseconds. The proposer reports the aliases left over */

static void address_put(struct store *s, struct slice address, struct address_record record)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_address_write(b, &record);
    batch_insert(s, TABLE_ADDRESS, key_address(&k, address), buf_slice(b));
}

size_t account_readdress(struct store *s, struct account *a, struct slice address)
{
    struct slice old_address = a->r.address;
    user_change_log(s, a);
    a->r.address = arena_copy(&s->batch_arena, address);
    user_change_log(s, a);
    a->dirty = true;
    return account_parts_rename(s, a, old_address);
}

/* The user may take over an alias that has no other target. */
static bool is_own_alias(struct store *s, const struct account *a, struct slice value)
{
    struct address_record r;
    struct slice target;
    return record_address_read(value, &r) && r.kind == ADDRESS_ALIAS &&
           address_check(&s->command_arena, r.targets, &target) && batch_account_find(s, target) == a;
}

static bool changes_domain(const struct account *a, struct slice to)
{
    return !slice_eq(address_domain(a->r.address), address_domain(to));
}

static int rename_check(struct store *s, const Merlion__UserRename *u, struct account **a_r, struct slice *to_r,
                        const char **why_r)
{
    struct key k;
    struct slice from;
    struct slice value;
    *why_r = "not a mail address";
    if (!address_check(&s->command_arena, slice_str(u->from), &from) ||
        !address_check(&s->command_arena, slice_str(u->to), to_r))
        return ERR_INVALID;
    *why_r = "too many aliases and catch-alls for one command";
    if (u->n_aliases + u->n_catch_alls > RENAME_REFERRERS_MAX)
        return ERR_TOOBIG;
    *why_r = "no such user";
    *a_r = batch_account_find(s, from);
    if (!*a_r)
        return ERR_NOTFOUND;
    *why_r = "the domain is being renamed: try again when that is complete";
    if (domain_in_rename(s, address_domain((*a_r)->r.address)) || domain_in_rename(s, address_domain(*to_r)))
        return ERR_CONFLICT;
    int rc = address_primary_check(s, from, why_r);
    if (rc == 0)
        rc = domain_primary_check(s, address_domain(*to_r), why_r);
    if (rc)
        return rc;
    *why_r = "the old and the new address are the same";
    if (slice_eq(from, *to_r))
        return ERR_INVALID;
    if (changes_domain(*a_r, *to_r) && domain_users_check(s, *to_r, why_r))
        return ERR_QUOTA;
    if (removal_address_check(s, *to_r, why_r))
        return ERR_BUSY;
    *why_r = "the new address belongs to another user, or to an alias with other targets";
    return batch_get(s, TABLE_ADDRESS, key_address(&k, *to_r), &value) && !is_own_alias(s, *a_r, value) ? ERR_EXISTS
                                                                                                        : 0;
}

/* Do the references from this domain follow the rename? */
static bool follows(struct store *s, const struct retarget *t, struct slice domain)
{
    struct slice id;
    if (s->st.format < STORE_FORMAT_TENURE)
        return true;
    domain = arena_copy(&s->command_arena, domain_primary(batch_reader(s), domain));
    return slice_eq(domain, address_domain(t->from)) || slice_eq(domain, address_domain(t->to)) ||
           !batch_attribute_get(s, owner_domain(domain), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE), &id);
}

size_t referrer_retarget(struct store *s, const struct retarget *t, struct attribute_owner referrer)
{
    struct key k;
    if (referrer.kind == OWNER_ALIAS && follows(s, t, address_domain(referrer.name)))
        return retarget_alias(s, t, key_address(&k, batch_address_stored(s, referrer.name)));
    if (referrer.kind == OWNER_DOMAIN && follows(s, t, referrer.name))
        retarget_catch_all(s, t, referrer.name);
    if (referrer.kind == OWNER_CLUSTER)
        retarget_settings(s, t);
    return 0;
}

static void referrers_retarget(struct store *s, const Merlion__UserRename *u, const struct retarget *t)
{
    struct slice name;
    size_t work = 0;
    for (size_t i = 0; i < u->n_aliases && work < RETARGET_WORK_MAX; i++)
        if (address_check(&s->command_arena, slice_str(u->aliases[i]), &name))
            work += referrer_retarget(s, t, owner_alias(name));
    for (size_t i = 0; i < u->n_catch_alls; i++)
        if (domain_check(&s->command_arena, slice_str(u->catch_alls[i]), &name))
            (void)referrer_retarget(s, t, owner_domain(name));
    (void)referrer_retarget(s, t, owner_cluster());
    address_change_record(s, ADDRESS_RENAMED, t->from, t->to);
}

void op_user_rename(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct key k;
    struct slice value;
    struct account *a;
    struct retarget t;
    const char *why;
    int rc = rename_check(s, c->user_rename, &a, &t.to, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    t.from = a->r.address;
    migration_address_vacate(s, t.from);
    address_release(s, t.from);
    address_history_end(s, t.from);
    if (batch_get(s, TABLE_ADDRESS, key_address(&k, t.to), &value)) {
        address_release(s, t.to);
        attributes_drop(s, owner_alias(t.to));
        batch_del(s, TABLE_ADDRESS, key_address(&k, t.to));
    }
    if (changes_domain(a, t.to)) {
        domain_users_remove(s, t.from);
        domain_users_add(s, t.to);
    }
    (void)account_readdress(s, a, t.to);
    a->barred = true; /* sessions have the old address */
    referrers_retarget(s, c->user_rename, &t);
    if (!c->user_rename->no_alias)
        address_put(s, t.from, (struct address_record){.kind = ADDRESS_ALIAS, .targets = t.to});
    r->id = a->id;
}

void op_forward_retarget(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ForwardRetarget *f = c->forward_retarget;
    const struct account *a = batch_account(s, f->account);
    struct retarget t;
    if (!address_check(&s->command_arena, slice_str(f->from), &t.from) ||
        !address_check(&s->command_arena, slice_str(f->to), &t.to))
        op_refuse(r, ERR_INVALID, "not a mail address");
    else if ((a && !follows(s, &t, address_domain(a->r.address))) || !retarget_forward(s, &t, f->account))
        op_refuse(r, ERR_NOTFOUND, "the user has no forward to this address");
}
