/* Validates the entries of a snapshot, matches them with accounts by id, and decides who gets a contested address. */
#include "node/identity/auth/networks.h"
#include "node/identity/directory/sync/internal.h"
#include "store/domain_limits.h"

enum { ID_MAX = 255, QUOTED_MAX = 254 };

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
    struct claims *c = s->status ? &place->disabled : &place->enabled;
    if (c->last == s)
        return false;
    c->last = s;
    c->n++;
    if (is_holder(place, s))
        c->incumbent = s;
    if (place == s->wanted) {
        c->primary = s;
        c->primary_n++;
    }
    return true;
}

static struct subject *claims_winner(const struct claims *c)
{
    if (c->incumbent)
        return c->incumbent;
    if (c->primary_n == 1)
        return c->primary;
    return c->n == 1 ? c->last : NULL;
}

/* The result does not depend on the order of the entries. */
struct subject *place_winner(const struct place *place)
{
    if (place->enabled.n == 0)
        return claims_winner(&place->disabled);
    struct subject *winner = claims_winner(&place->enabled);
    return winner ? winner : place->disabled.incumbent;
}

static void claims_make(struct planner *p, struct subject *s)
{
    const struct ldap_record *r = &s->entry->record;
    if (s->wanted)
        claim(s->wanted, s);
    s->extra = arena_alloc(p->arena, (r->address_n + 1) * sizeof(struct place *));
    for (size_t i = 0; i < r->address_n; i++) {
        struct entry_address a = planner_address(p, r->addresses[i]);
        struct place *place = a.class == ADDRESS_SERVED ? planner_place(p, a.canonical) : NULL;
        if (a.class == ADDRESS_BAD)
            address_refuse(p, s, a.given);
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
    const struct subject *owner = hash_table_get(&p->subjects, slice_str(place->owner));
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
    return place->is_alias ? alias_obstacle(p, place, s) : NULL;
}

/* ---- entries ---- */

static void id_read(struct planner *p, struct subject *s)
{
    struct slice id = s->entry->record.id;
    if (id.n == 0 || id.n > ID_MAX)
        return;
    s->id = arena_str(p->arena, id);
    struct subject *other = hash_table_get(&p->subjects, id);
    if (other)
        other->frozen = s->frozen = true;
    else
        hash_table_put(&p->subjects, slice_str(s->id), s);
}

static void subject_add(struct planner *p, const struct sync_entry *entry)
{
    const struct subject *same = hash_table_get(&p->subjects_by_dn, entry->key);
    /* A paged search may return an entry twice. */
    if (same && (strcmp(same->entry->dn, entry->dn) == 0 || slice_eq(same->entry->record.id, entry->record.id)))
        return;
    struct subject *s = arena_alloc(p->arena, sizeof *s);
    s->entry = entry;
    hash_table_put(&p->subjects_by_dn, entry->key, s);
    *p->subject_end = s;
    p->subject_end = &s->next;
    id_read(p, s);
}

/* An entry without the attribute of --map enabled is disabled, unless none has it: then its name may be mistyped. */
static void statuses_read(struct planner *p)
{
    bool readable = false;
    for (const struct subject *s = p->first_subject; s; s = s->next)
        readable = readable || (!s->entry->group && !s->entry->record.enabled_missing);
    for (struct subject *s = p->first_subject; s; s = s->next) {
        const struct ldap_record *r = &s->entry->record;
        if (s->entry->group)
            continue;
        s->status = r->status == LDAP_ENABLED && r->enabled_missing && readable ? LDAP_DISABLED : r->status;
        if (r->control_missing)
            s->status_unknown = "userAccountControl is missing: check the service account's permissions";
        else if (r->enabled_missing && !readable)
            s->status_unknown =
                "no entry has the attribute of --map enabled: check its name, and the service account's "
                "permissions";
    }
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
    if (id && !hash_table_get(&p->subjects, slice_str(id))) {
        s->id = id;
        hash_table_put(&p->subjects, slice_str(id), s);
        user_attach(s, place->user);
    }
}

/* ---- entries with addresses in several domains ---- */

/* The entry's address `other` or, if that is empty, its first one in this domain. Empty: it has none. */
static struct slice address_find(struct planner *p, const struct subject *s, struct slice other)
{
    for (size_t i = 0; i < s->entry->record.address_n; i++) {
        struct entry_address a = planner_address(p, s->entry->record.addresses[i]);
        if (other.n ? slice_eq(a.canonical, other) : a.class == ADDRESS_SERVED)
            return a.canonical;
    }
    return SLICE_LITERAL("");
}

/* An id that people can choose does not prove that the account is the entry's. */
static struct user *sibling_user_find(struct planner *p, const struct subject *s)
{
    struct user *u = planner_sibling_user(p, s->id);
    return u && (u->sibling->unique_ids || address_find(p, s, u->account.address).n) ? u : NULL;
}

/* The rule of networks_move_check, with no administrator to decide. The user's own lists are such a decision. */
static bool leaves_network_limits(const struct planner *p, const struct user *u)
{
    const struct network_limits before = network_limits_of_user(p->view, &u->account);
    const struct network_limits target = network_limits_of_owner(p->view, owner_domain(slice_str(p->options->domain)));
    for (const char *const *scope = network_scopes + 1; *scope; scope++) {
        const struct slice from =
            network_limits_find((struct network_limits){.domain = before.domain}, *scope, nullptr);
        const struct slice to = network_limits_find(target, *scope, nullptr);
        const struct slice after =
            network_limits_find((struct network_limits){before.user, target.domain}, *scope, nullptr);
        if (!networks_cover(network_limits_find(before, *scope, nullptr), after) ||
            (!networks_cover(to, from) && !networks_cover(to, after)))
            return true;
    }
    return false;
}

static const char *move_obstacle(const struct planner *p, const struct user *u)
{
    if (!u->sibling->same_servers)
        return "the two domains list different servers";
    if (leaves_network_limits(p, u))
        return "it could log in from networks that one of the domains forbids: set its lists with mailctl user "
               "networks";
    bool active = store_domain_suspension(p->view, slice_str(u->sibling->domain)) == DOMAIN_ACTIVE;
    return active ? NULL : "its domain is suspended";
}

static void guest_read(struct planner *p, struct subject *s, const char *home)
{
    s->guest = true;
    s->final = home;
    claims_make(p, s);
}

/* Returns whether the account stays in use here until the sibling's sync fetches it. */
static bool departure_read(struct planner *p, struct subject *s, struct user *own, struct slice to)
{
    const struct sibling *sibling = planner_sibling(p, to);
    if (!sibling || planner_is_absent(p, own) || planner_sibling_user(p, s->id))
        return false;
    planner_skip(p, s, "%s is not renamed to %.*s yet: the sync of %s does that", own->place->address, (int)to.n,
                 (const char *)to.p, sibling->domain);
    return true;
}

/* Returns whether the sibling's account moves here. */
static bool arrival_read(struct planner *p, struct subject *s, struct user *u)
{
    const char *obstacle = move_obstacle(p, u);
    if (obstacle) {
        planner_skip(p, s, "the account %s does not move here, because %s", u->final, obstacle);
        guest_read(p, s, u->final);
        return false;
    }
    u->place = planner_place(p, u->account.address);
    u->place->user = u;
    u->final = u->place->address;
    user_attach(s, u);
    return true;
}

static void sibling_list_find(struct planner *p, struct subject *s)
{
    for (size_t i = 0; i < s->entry->record.address_n; i++) {
        struct entry_address a = planner_address(p, s->entry->record.addresses[i]);
        if (a.class == ADDRESS_FOREIGN && planner_alias_is(p, a.canonical, DIRECTORY_ALIAS_LIST, s->id) &&
            planner_sibling(p, a.canonical))
            s->sibling_list = arena_str(p->arena, a.canonical);
    }
}

/* The entry has no primary address in this domain. away: its account in a sibling, or NULL. */
static void outsider_read(struct planner *p, struct subject *s, const struct entry_address *primary,
                          const struct user *own, const struct user *away)
{
    bool foreign = primary->class == ADDRESS_FOREIGN;
    struct slice served = own || !s->id || s->frozen ? SLICE_LITERAL("") : address_find(p, s, SLICE_LITERAL(""));
    p->plan->ignored += !s->entry->group && !away;
    s->final = foreign && !s->entry->group ? arena_str(p->arena, primary->canonical) : NULL;
    if (served.n == 0)
        return;
    if (away)
        guest_read(p, s, away->final);
    else if (!foreign || !planner_sibling(p, primary->canonical))
        planner_skip(p, s, "%.*s is not created: the primary address is in no domain that uses this directory",
                     (int)served.n, (const char *)served.p);
    else if (s->entry->group && planner_alias_is(p, primary->canonical, DIRECTORY_ALIAS_LIST, s->id))
        guest_read(p, s, arena_str(p->arena, primary->canonical));
    else if (s->entry->group) /* until the sibling's sync has made the list */
        s->frozen = true;
}

/* ---- all entries ---- */

/* Returns whether it is faulty. */
static bool fault_read(struct planner *p, struct subject *s, const struct entry_address *primary)
{
    if (primary->class == ADDRESS_BAD)
        address_refuse(p, s, primary->given);
    else if (!s->id)
        anonymous_read(p, s, primary->canonical);
    else if (s->frozen)
        planner_skip(p, s, "another entry has the same id");
    else if (s->status_unknown)
        planner_skip(p, s, "%s", s->status_unknown);
    else
        return false;
    return s->frozen = true;
}

static void subject_read(struct planner *p, struct subject *s)
{
    bool user = s->id && !s->entry->group;
    struct user *own = user ? hash_table_get(&p->users, slice_str(s->id)) : NULL;
    struct user *away = user && !own && address_find(p, s, SLICE_LITERAL("")).n ? sibling_user_find(p, s) : NULL;
    struct entry_address primary = planner_primary(p, s, own ? own : away);
    if (primary.class == ADDRESS_FOREIGN && own && departure_read(p, s, own, primary.canonical))
        primary = planner_address(p, own->account.address);
    if (primary.class == ADDRESS_NONE || primary.class == ADDRESS_FOREIGN) {
        outsider_read(p, s, &primary, own, away);
        return;
    }
    user_attach(s, own);
    if (fault_read(p, s, &primary) || (away && !arrival_read(p, s, away)))
        return;
    if (s->entry->group)
        sibling_list_find(p, s);
    *(s->entry->group ? &p->plan->groups : &p->plan->users) += 1;
    s->wanted = planner_place(p, primary.canonical);
    claims_make(p, s);
}

void planner_entries_load(struct planner *p, const struct sync_snapshot *snapshot)
{
    for (const struct sync_entry *entry = snapshot->first; entry; entry = entry->next)
        subject_add(p, entry);
    statuses_read(p);
}

void planner_entries_read(struct planner *p)
{
    for (struct subject *s = p->first_subject; s; s = s->next) {
        subject_read(p, s);
        p->plan->unusable += s->frozen && !s->entry->group;
    }
}
