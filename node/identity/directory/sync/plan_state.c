/* Loads a domain's accounts and aliases into the planner. */
#include "base/split.h"
#include "node/identity/directory/sync/internal.h"
#include "store/domains.h"
#include "store/sieve.h"
#include "store/subaddress.h"

struct place *planner_place(struct planner *p, struct slice address)
{
    struct place *place = hash_table_get(&p->places, address);
    if (place)
        return place;
    place = arena_alloc(p->arena, sizeof *place);
    place->address = arena_str(p->arena, address);
    hash_table_put(&p->places, slice_str(place->address), place);
    *p->place_end = place;
    p->place_end = &place->next;
    return place;
}

struct place *planner_target(struct planner *p, struct slice target)
{
    struct place *place = hash_table_get(&p->places, target);
    AUTO_ARENA scratch = {};
    struct slice canonical;
    if (!place && store_address_form(&scratch, target, &canonical))
        place = hash_table_get(&p->places, store_address_primary(p->view, &scratch, canonical));
    return place;
}

bool planner_leads_only_to(struct planner *p, const struct place *alias, const struct user *user)
{
    return user && alias->targets.n && slice_find(alias->targets, 0) == alias->targets.n &&
           planner_target(p, alias->targets) == user->place;
}

bool planner_is_absent(const struct planner *p, const struct user *user)
{
    return slice_eq(attribute_value(p->view, owner_account(user->account.id), ATTRIBUTE_DIRECTORY_STATE),
                    SLICE_LITERAL(DIRECTORY_ABSENT));
}

static bool user_load(void *arg, const struct store_account *account)
{
    struct planner *p = arg;
    struct user *u = arena_alloc(p->arena, sizeof *u);
    struct slice id = attribute_value(p->view, owner_account(account->id), ATTRIBUTE_DIRECTORY_ID);
    u->account = *account;
    u->place = planner_place(p, account->address);
    u->place->user = u;
    u->final = u->place->address;
    *p->user_end = u;
    p->user_end = &u->next;
    p->user_n++;
    if (id.n == 0)
        return true;
    u->id = arena_str(p->arena, id);
    /* A restore can copy the id to a second account. The older one is the entry's. */
    const struct user *other = hash_table_get(&p->users, id);
    if (!other || other->account.id > account->id)
        hash_table_put(&p->users, slice_str(u->id), u);
    return true;
}

static bool alias_load(void *arg, struct slice address, struct slice targets)
{
    struct planner *p = arg;
    if (!slice_eq(address_domain(address), slice_str(p->options->domain)))
        return false;
    struct place *place = planner_place(p, address);
    struct slice mark = attribute_value(p->view, owner_alias(address), ATTRIBUTE_DIRECTORY_ALIAS);
    size_t space = slice_find(mark, ' ');
    place->is_alias = true;
    place->targets = targets;
    if (space < mark.n) {
        place->kind = arena_str(p->arena, slice_first(mark, space));
        place->owner = arena_str(p->arena, slice_from(mark, space + 1));
    }
    return true;
}

/* The alias that a move from a sibling has left there. */
static const char *sibling_former_find(struct planner *p, const struct user *u, struct slice address)
{
    struct slice targets;
    bool unmarked = store_alias_find(p->view, address, &targets) == 0 && slice_eq(targets, u->account.address) &&
                    attribute_value(p->view, owner_alias(address), ATTRIBUTE_DIRECTORY_ALIAS).n == 0;
    return unmarked ? arena_str(p->arena, address) : NULL;
}

static void rename_complete(struct planner *p, const struct user *u)
{
    struct slice local = attribute_value(p->view, owner_account(u->account.id), ATTRIBUTE_DIRECTORY_RENAME);
    if (local.n == 0 || slice_eq(local, u->account.address)) /* a sibling's sync is moving the account */
        return;
    struct sync_change *c = planner_change(p, SYNC_UPDATE, u->place->address, u->id);
    c->detail = "interrupted rename";
    planner_attribute(p, c, ATTRIBUTE_DIRECTORY_RENAME, slice_str(""));
    if (address_domain(local).n) {
        c->former = sibling_former_find(p, u, local);
        return;
    }
    struct place *old = planner_place(
        p, slice_str(planner_format(p, "%.*s@%s", (int)local.n, (const char *)local.p, p->options->domain)));
    if (!old->kind && planner_leads_only_to(p, old, u)) {
        old->kind = DIRECTORY_ALIAS_FORMER;
        old->owner = u->id;
        c->former = old->address;
    }
}

void planner_state_load(struct planner *p)
{
    store_account_each(p->view, slice_str(p->options->domain), slice_str(""), user_load, p);
    store_alias_each(p->view, slice_str(planner_format(p, "@%s", p->options->domain)), alias_load, p);
    for (const struct user *u = p->first_user; u; u = u->next)
        if (u->id)
            rename_complete(p, u);
}

/* ---- reverse lookup, for renames ---- */

static struct place *target_without_detail(struct planner *p, struct slice target)
{
    uint8_t base[SUBADDRESS_MAX];
    struct place *place = NULL;
    while (!place && (target = store_address_strip(p->view, target, base)).n > 0)
        place = planner_target(p, target);
    return place;
}

static void referrers_add(struct planner *p, struct slice targets, struct referrer referrer)
{
    while (targets.n) {
        struct slice target = split_next(&targets, '\0');
        struct place *place = planner_target(p, target);
        place = place ? place : target_without_detail(p, target);
        if (!place || !place->user)
            continue;
        referrer.next = place->referrers;
        place->referrers = arena_alloc(p->arena, sizeof referrer);
        *place->referrers = referrer;
    }
}

static bool forward_load(void *arg, const struct store_account *account)
{
    struct planner *p = arg;
    struct store_sieve sieve;
    struct store_forward forward;
    const struct script_owner owner = {.kind = SCRIPT_OWNER_ACCOUNT, .account = account->id};
    if (store_sieve_get(p->view, &owner, &sieve) == 0 && sieve.forward &&
        store_forward_get(p->view, sieve.forward, &forward) == 0)
        referrers_add(p, forward.targets, (struct referrer){.account = account->id});
    return true;
}

struct sibling_scan {
    struct planner *planner;
    const char *domain;
};

static bool sibling_alias_load(void *arg, struct slice address, struct slice targets)
{
    const struct sibling_scan *scan = arg;
    if (!slice_eq(address_domain(address), slice_str(scan->domain)))
        return false;
    struct place *alias = arena_alloc(scan->planner->arena, sizeof *alias);
    alias->address = arena_str(scan->planner->arena, address);
    referrers_add(scan->planner, targets, (struct referrer){.alias = alias});
    return true;
}

void planner_referrers_load(struct planner *p)
{
    if (p->referrers_loaded)
        return;
    p->referrers_loaded = true;
    for (const struct sibling *s = planner_siblings(p); s; s = s->next) {
        store_alias_each(p->view, slice_str(planner_format(p, "@%s", s->domain)), sibling_alias_load,
                         &(struct sibling_scan){p, s->domain});
        store_account_each(p->view, slice_str(s->domain), slice_str(""), forward_load, p);
    }
    for (struct place *place = p->first_place; place; place = place->next)
        referrers_add(p, place->targets, (struct referrer){.alias = place});
    for (const struct user *u = p->first_user; u; u = u->next)
        forward_load(p, &u->account);
}
