/* Validates the entries of a snapshot, matches them with accounts by id, and decides who gets a contested address. */
#include "node/directory/sync/internal.h"
#include "node/runtime/address.h"
#include "protocol/admin/invisible.h"
#include "store/domains.h"

enum { ID_MAX = 255, QUOTED_MAX = 254 };

enum address_class { ADDRESS_NONE, ADDRESS_BAD, ADDRESS_FOREIGN, ADDRESS_SERVED };

static enum address_class address_read(struct planner *p, struct slice given, struct slice *address_r)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct err_detail e;
    given = slice_trim(given);
    if (given.n == 0)
        return ADDRESS_NONE;
    if (slice_find(given, 0) < given.n || invisible_check(given, INVISIBLE_LINE, "the address", &e) ||
        !store_address_form(p->arena, slice_str(address_ascii(given, ascii)), address_r))
        return ADDRESS_BAD;
    *address_r = store_address_primary(p->view, p->arena, *address_r);
    if (!slice_eq(slice_from(*address_r, slice_find(*address_r, '@') + 1), slice_str(p->options->domain)))
        return ADDRESS_FOREIGN;
    return slice_istarts(*address_r, SLICE_LITERAL(RESERVED_PREFIX)) ? ADDRESS_BAD : ADDRESS_SERVED;
}

static void address_refuse(struct planner *p, const struct subject *s, struct slice given)
{
    planner_skip(p, s, "\"%.*s\" is not a valid address", (int)slice_first(given, QUOTED_MAX).n, (const char *)given.p);
}

/* ---- claims ---- */

static bool is_holder(const struct place *place, const struct subject *s)
{
    if (place->user)
        return place->user == s->user;
    return place->kind && !place_is(place, DIRECTORY_ALIAS_FORMER) && strcmp(place->owner, s->id) == 0;
}

/* False: the subject has claimed it already. */
static bool claim(struct place *place, struct subject *s)
{
    if (place->claimant == s)
        return false;
    place->claimant = s;
    place->claim_n++;
    if (is_holder(place, s))
        place->incumbent = s;
    if (place == s->wanted) {
        place->primary = s;
        place->primary_n++;
    }
    return true;
}

/* The result does not depend on the order of the entries. */
struct subject *place_winner(const struct place *place)
{
    if (place->incumbent)
        return place->incumbent;
    if (place->primary_n == 1)
        return place->primary;
    return place->claim_n == 1 ? place->claimant : NULL;
}

static void claims_make(struct planner *p, struct subject *s)
{
    const struct ldap_record *r = &s->entry->record;
    claim(s->wanted, s);
    s->extra = arena_alloc(p->arena, (r->alias_n + 1) * sizeof(struct place *));
    for (size_t i = 0; i < r->alias_n; i++) {
        struct slice address;
        enum address_class class = address_read(p, r->aliases[i], &address);
        struct place *place = class == ADDRESS_SERVED ? planner_place(p, address) : NULL;
        if (class == ADDRESS_BAD)
            address_refuse(p, s, r->aliases[i]);
        if (place && claim(place, s))
            s->extra[s->extra_n++] = place;
    }
}

static const char *user_obstacle(const struct planner *p, const struct user *u, const struct subject *s)
{
    if (u == s->user || u->subject)
        return NULL;
    if (!u->id)
        return account_logs_in(u->account.state) ? "belongs to a local account" : "belongs to a locked local account";
    return p->hold_users ? "belongs to a user whose departure is not confirmed" : NULL;
}

static const char *alias_obstacle(struct planner *p, const struct place *place, const struct subject *s)
{
    if (!place->kind) {
        bool replaceable = s->entry->group || place != s->wanted || s->user;
        bool own = place == s->wanted && planner_leads_only_to(p, place, s->user);
        return own || (replaceable && planner_may_adopt(p, place)) ? NULL : "is a local alias";
    }
    if (strcmp(place->owner, s->id) == 0 || place_is(place, DIRECTORY_ALIAS_FORMER))
        return NULL;
    const struct subject *owner = sync_map_get(&p->subjects, slice_str(place->owner));
    if (owner && owner->frozen)
        return "belongs to another entry";
    return p->hold_aliases ? "is an alias whose removal is not confirmed" : NULL;
}

const char *planner_obstacle(struct planner *p, const struct place *place, const struct subject *s)
{
    const struct subject *winner = place_winner(place);
    if (!winner || winner != s)
        return "is also an address of another entry";
    if (place->user)
        return user_obstacle(p, place->user, s);
    return place->targets.n ? alias_obstacle(p, place, s) : NULL;
}

/* ---- entries ---- */

static void id_read(struct planner *p, struct subject *s)
{
    struct slice id = s->entry->record.id;
    if (id.n == 0 || id.n > ID_MAX)
        return;
    s->id = arena_str(p->arena, id);
    struct subject *other = sync_map_get(&p->subjects, id);
    if (other)
        other->frozen = s->frozen = true;
    else
        sync_map_put(&p->subjects, slice_str(s->id), s);
}

static void subject_add(struct planner *p, const struct sync_entry *entry)
{
    if (sync_map_get(&p->subjects_by_dn, entry->key)) /* a paged search may return an entry twice */
        return;
    struct subject *s = arena_alloc(p->arena, sizeof *s);
    s->entry = entry;
    sync_map_put(&p->subjects_by_dn, entry->key, s);
    *p->subject_end = s;
    p->subject_end = &s->next;
    id_read(p, s);
}

static void user_attach(struct subject *s, struct user *u)
{
    if (!u || !u->id || s->entry->group)
        return;
    s->final = u->final;
    if (!u->subject) {
        u->subject = s;
        s->user = u;
    }
}

/* What has the address of an entry without an id is probably the entry's, and is not removed. */
static void anonymous_read(struct planner *p, struct subject *s, struct slice address)
{
    struct place *place = planner_place(p, address);
    const char *id = place->user ? place->user->id : place->owner;
    planner_skip(p, s, "the entry has no usable id");
    s->frozen = true;
    if (id && !sync_map_get(&p->subjects, slice_str(id))) {
        s->id = id;
        sync_map_put(&p->subjects, slice_str(id), s);
        user_attach(s, place->user);
    }
}

static void subject_read(struct planner *p, struct subject *s)
{
    struct slice address;
    enum address_class class = address_read(p, s->entry->record.address, &address);
    if (class == ADDRESS_NONE || class == ADDRESS_FOREIGN) {
        p->plan->ignored += !s->entry->group;
        s->final = class == ADDRESS_FOREIGN && !s->entry->group ? arena_str(p->arena, address) : NULL;
        return;
    }
    if (s->id)
        user_attach(s, sync_map_get(&p->users, slice_str(s->id)));
    if (class == ADDRESS_BAD) {
        address_refuse(p, s, s->entry->record.address);
        s->frozen = true;
    } else if (!s->id) {
        anonymous_read(p, s, address);
    } else if (s->frozen) {
        planner_skip(p, s, "another entry has the same id");
    } else if (s->entry->record.disabled_unknown && !s->entry->group) {
        planner_skip(p, s, "userAccountControl is missing: check the service account's permissions");
        s->frozen = true;
    } else {
        *(s->entry->group ? &p->plan->groups : &p->plan->users) += 1;
        s->wanted = planner_place(p, address);
        claims_make(p, s);
    }
}

void planner_entries_load(struct planner *p, const struct sync_snapshot *snapshot)
{
    for (const struct sync_entry *entry = snapshot->first; entry; entry = entry->next)
        subject_add(p, entry);
    for (struct subject *s = p->first_subject; s; s = s->next) {
        subject_read(p, s);
        p->plan->unusable += s->frozen && !s->entry->group;
    }
}
