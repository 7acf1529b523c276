/* Plans the changes to aliases: further addresses, addresses from before a rename, and groups as lists.
 *
 * A list names its users directly, however deeply its groups are nested, so cycles in the directory do not reach the store. */
#include "base/hash.h"
#include "base/order.h"
#include "base/split.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/directory/sync/internal.h"
#include "store/lists.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    LIST_TARGETS_MAX = 1000,         /* the store's limit for an alias */
    PART_TARGETS_MEAN = 500,         /* at most; members are spread by hash, so that one change rewrites one part */
    LIST_WORK_MAX = 5 * 1000 * 1000, /* memberships in all expanded groups */
    MEMBERS_NAMED_MAX = 1000,        /* of those that one group's list lacks */
};

/* ---- sets of addresses: a buffer of pointers ---- */

static const char **addresses_of(const struct buf *set)
{
    return (const char **)(void *)set->base;
}

static size_t count_of(const struct buf *set)
{
    return buf_len(set) / sizeof(const char *);
}

static void set_add(struct buf *set, const char *address)
{
    buf_append(set, (const void *)&address, sizeof address);
}

static void set_sort(struct buf *set)
{
    const char **all = addresses_of(set);
    size_t n = 0;
    if (count_of(set) > 1)
        qsort((void *)all, count_of(set), sizeof *all, order_string);
    for (size_t i = 0; i < count_of(set); i++)
        if (n == 0 || strcmp(all[i], all[n - 1]) != 0)
            all[n++] = all[i];
    buf_truncate(set, n * sizeof *all);
}

static bool set_has(const struct buf *set, const char *address)
{
    return count_of(set) && bsearch((const void *)&address, (const void *)addresses_of(set), count_of(set),
                                    sizeof address, order_string);
}

/* ---- one alias ---- */

static bool targets_equal(struct slice stored, const char *const *targets, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!slice_eq(split_next(&stored, '\0'), slice_str(targets[i])))
            return false;
    return stored.n == 0;
}

/* Membership of a group is no permission to send as it. The restrictions of a list follow it to a new address. */
static void restrictions_plan(struct planner *p, struct sync_change *c, const struct subject *s)
{
    struct slice senders = {0};
    struct slice send_as = slice_str(s && s->entry->group ? "none" : "");
    if (c->phase == SYNC_LIST_SET && s && (s->list || s->sibling_list)) {
        const struct attribute_owner old = owner_alias(slice_str(s->list ? s->list->address : s->sibling_list));
        senders = attribute_value(p->view, old, ATTRIBUTE_LIST_SENDERS);
        send_as = attribute_value(p->view, old, ATTRIBUTE_LIST_SEND_AS);
    }
    planner_attribute(p, c, ATTRIBUTE_LIST_SENDERS, senders);
    planner_attribute(p, c, ATTRIBUTE_LIST_SEND_AS, send_as);
}

static void alias_plan(struct planner *p, struct place *place, const char *kind, const char *id,
                       const char *const *targets, size_t n)
{
    bool list = strcmp(kind, DIRECTORY_ALIAS_LIST) == 0;
    bool part = strcmp(kind, DIRECTORY_ALIAS_PART) == 0;
    bool same_owner = place->kind && strcmp(place->owner, id) == 0;
    place->assigned = true;
    if (same_owner && place_is(place, kind) && !place->retargeted && targets_equal(place->targets, targets, n))
        return;
    struct sync_change *c = planner_change(p,
                                           list   ? SYNC_LIST_SET
                                           : part ? SYNC_PART_SET
                                                  : SYNC_ALIAS_SET,
                                           place->address, id);
    const char **copy = arena_alloc(p->arena, n * sizeof *copy);
    memcpy((void *)copy, (const void *)targets, n * sizeof *copy);
    c->addresses = copy;
    c->address_n = n;
    c->detail = n == 1 ? targets[0] : planner_format(p, "%zu targets", n);
    c->adopts = place->is_alias && !place->kind;
    planner_attribute(p, c, ATTRIBUTE_DIRECTORY_ALIAS, slice_str(planner_format(p, "%s %s", kind, id)));
    if (!c->adopts && (!same_owner || list != place_is(place, DIRECTORY_ALIAS_LIST)))
        restrictions_plan(p, c, hash_table_get(&p->subjects, slice_str(id)));
}

/* ---- groups ---- */

static void members_resolve(struct planner *p, struct subject *group)
{
    const struct ldap_values *members = &group->entry->record.members;
    group->members = arena_alloc(p->arena, (members->n + 1) * sizeof(struct subject *));
    for (size_t i = 0; i < members->n; i++) {
        struct subject *member = hash_table_get(&p->subjects_by_dn, members->values[i]);
        if (member)
            group->members[group->member_n++] = member;
    }
}

static const char *member_omission(const struct subject *member)
{
    if (!member)
        return "no entry of that name matches the user filter or the group filter";
    return member->entry->group || member->final ? NULL : "it has no usable address";
}

/* groupOfNames needs a member, so an empty group often has one with an empty name. */
static void omissions_report(struct planner *p, struct subject *group)
{
    const struct ldap_values *members = &group->entry->record.members;
    size_t n = 0;
    for (size_t i = 0; i < members->n && !group->members_reported; i++) {
        struct slice name = members->values[i];
        const char *why = name.n ? member_omission(hash_table_get(&p->subjects_by_dn, name)) : NULL;
        if (why && n++ < MEMBERS_NAMED_MAX)
            planner_skip(p, group, "the member %.*s is left out: %s", (int)name.n, (const char *)name.p, why);
    }
    if (n > MEMBERS_NAMED_MAX)
        planner_skip(p, group, "%zu more members are left out", n - MEMBERS_NAMED_MAX);
    group->members_reported = true;
}

static bool has_left(const struct planner *p, const struct subject *member)
{
    return member->user && !account_logs_in(member->user->account.state) &&
           account_kind_get(p->view, member->user->account.id) == KIND_LEAVER;
}

/* False: LIST_WORK_MAX is exhausted. */
static bool members_expand(struct planner *p, struct subject *group, struct buf *set)
{
    struct subject *pending = group;
    group->visited_by = group;
    group->next_pending = NULL;
    while (pending && p->list_work <= LIST_WORK_MAX) {
        struct subject *next = pending;
        pending = pending->next_pending;
        omissions_report(p, next);
        p->list_work += next->member_n;
        for (size_t i = 0; i < next->member_n; i++) {
            struct subject *member = next->members[i];
            if (member->visited_by == group)
                continue;
            member->visited_by = group;
            if (member->entry->group) {
                member->next_pending = pending;
                pending = member;
            } else if (member->final && !has_left(p, member)) {
                set_add(set, member->final);
            }
        }
    }
    set_sort(set);
    return p->list_work <= LIST_WORK_MAX;
}

static void stored_member_add(struct planner *p, struct slice target, struct buf *set)
{
    const struct place *place = hash_table_get(&p->places, target);
    if (place && place->user)
        set_add(set, place->user->final);
    else if (!slice_istarts(target, SLICE_LITERAL(RESERVED_PREFIX)))
        set_add(set, arena_str(p->arena, target));
}

/* The members that a list has so far, by the addresses that they have after the plan. */
static void stored_members(struct planner *p, const struct place *list, struct buf *set)
{
    for (struct slice rest = list->targets; rest.n;) {
        struct slice target = split_next(&rest, '\0');
        const struct place *part = hash_table_get(&p->places, target);
        for (struct slice in = part && place_is(part, DIRECTORY_ALIAS_PART) ? part->targets : target; in.n;)
            stored_member_add(p, split_next(&in, '\0'), set);
    }
    set_sort(set);
}

static void members_compare(struct planner *p, const struct place *list, struct buf *members)
{
    AUTO_BUF stored = {};
    stored_members(p, list, &stored);
    p->plan->managed.members += count_of(&stored);
    for (size_t i = 0; i < count_of(&stored); i++)
        p->plan->removals.members += !set_has(members, addresses_of(&stored)[i]);
    if (p->hold_aliases) {
        buf_append_slice(members, buf_slice(&stored));
        set_sort(members);
    }
}

/* The name includes the number of parts, so that a list switches to a new division in one command. */
static const char *part_address(struct planner *p, const struct subject *group, size_t part, size_t parts)
{
    return planner_format(p, RESERVED_PREFIX "%016" PRIx64 "-%zuof%zu@%s", checksum64(slice_str(group->id)), part,
                          parts, p->options->domain);
}

/* Replaces the members with the addresses of parts. */
static void parts_plan(struct planner *p, const struct subject *group, struct buf *members)
{
    size_t n = 1;
    while (n * PART_TARGETS_MEAN < count_of(members))
        n *= 2;
    struct buf *parts = mem_zalloc(n * sizeof *parts);
    for (size_t i = 0; i < count_of(members); i++)
        set_add(&parts[checksum64(slice_str(addresses_of(members)[i])) % n], addresses_of(members)[i]);
    buf_clear(members);
    for (size_t i = 0; i < n; i++) {
        if (count_of(&parts[i])) {
            struct place *place = planner_place(p, slice_str(part_address(p, group, i + 1, n)));
            alias_plan(p, place, DIRECTORY_ALIAS_PART, group->id, addresses_of(&parts[i]), count_of(&parts[i]));
            set_add(members, place->address);
        }
        buf_close(&parts[i]);
    }
    mem_free(parts);
}

static void group_withdraw(struct subject *group)
{
    group->final = NULL;
    group->wanted->assigned = false;
    while (group->extra_n)
        group->extra[--group->extra_n]->assigned = false;
}

/* An alias needs a target, so a group without members has none. A list that restricts its senders gets a target that does not
 * exist instead: otherwise it would come back unrestricted. */
static void list_set(struct planner *p, struct subject *group, struct buf *members)
{
    if (count_of(members) > LIST_TARGETS_MAX)
        parts_plan(p, group, members);
    if (count_of(members) == 0 && group->list &&
        attribute_value(p->view, owner_alias(slice_str(group->list->address)), ATTRIBUTE_LIST_SENDERS).n)
        set_add(members, planner_format(p, RESERVED_PREFIX "no-members@%s", p->options->domain));
    if (count_of(members))
        alias_plan(p, group->wanted, DIRECTORY_ALIAS_LIST, group->id, addresses_of(members), count_of(members));
    else
        group_withdraw(group);
}

static void list_plan(struct planner *p, struct subject *group)
{
    AUTO_BUF members = {};
    if (members_expand(p, group, &members)) {
        if (group->list)
            members_compare(p, group->list, &members);
        list_set(p, group, &members);
    } else {
        planner_skip(p, group, "the groups have more than %d memberships in all", LIST_WORK_MAX);
        group->frozen = true;
    }
}

/* ---- who gets which address ---- */

static bool place_acquire(struct planner *p, struct place *place, const struct subject *s)
{
    struct user *holder = place->user;
    if (holder && holder == s->user && holder->final == place->address)
        return false; /* its rename is blocked, which has been reported */
    if (!place->kind && planner_leads_only_to(p, place, s->user) && !planner_may_adopt(p, place))
        return false; /* a local alias does the same already */
    const char *obstacle = planner_obstacle(p, place, s);
    if (!obstacle && holder && !user_gives_way(holder) && holder->final == place->address)
        obstacle = "belongs to another user";
    if (obstacle) {
        planner_skip(p, s, "%s %s", place->address, obstacle);
        return false;
    }
    if (holder && user_gives_way(holder))
        planner_evict(p, holder);
    return place->assigned = true;
}

/* A group that cannot have its address is left as it is. */
static void addresses_acquire(struct planner *p, struct subject *s)
{
    size_t n = 0;
    bool list = s->entry->group && !s->guest;
    if (list && place_acquire(p, s->wanted, s))
        s->final = s->wanted->address;
    else if (list)
        s->frozen = true;
    for (size_t i = 0; s->final && i < s->extra_n; i++)
        if (place_acquire(p, s->extra[i], s))
            s->extra[n++] = s->extra[i];
    s->extra_n = n;
}

/* ---- aliases that no entry names ---- */

static void leftover_plan(struct planner *p, struct place *place)
{
    const struct subject *s = hash_table_get(&p->subjects, slice_str(place->owner));
    const struct user *user = hash_table_get(&p->users, slice_str(place->owner));
    bool part = place_is(place, DIRECTORY_ALIAS_PART);
    bool present = s && (s->wanted || s->guest) && s->final;
    if ((s && s->frozen) || (user && !user->subject)) /* those who have left still receive mail */
        return;
    if (present && (place_is(place, DIRECTORY_ALIAS_FORMER) || place_is(place, DIRECTORY_ALIAS_LIST))) {
        alias_plan(p, place, DIRECTORY_ALIAS_FORMER, s->id, &s->final, 1);
        return;
    }
    const struct user *away =
        !user && (!s || place_is(place, DIRECTORY_ALIAS_FORMER)) ? planner_sibling_user(p, place->owner) : NULL;
    if (away) { /* as above, for an account in a sibling */
        alias_plan(p, place, place->kind, place->owner, &away->final, 1);
        return;
    }
    p->plan->removals.aliases += !part;
    if (!p->hold_aliases || (part && present))
        planner_change(p, SYNC_ALIAS_REMOVE, place->address, place->owner);
}

static void lists_match(struct planner *p)
{
    for (struct place *place = p->first_place; place; place = place->next) {
        struct subject *s =
            place_is(place, DIRECTORY_ALIAS_LIST) ? hash_table_get(&p->subjects, slice_str(place->owner)) : NULL;
        if (s && (!s->list || place == s->wanted))
            s->list = place;
        p->plan->managed.aliases += place->kind && !place_is(place, DIRECTORY_ALIAS_PART);
    }
}

void planner_aliases(struct planner *p)
{
    lists_match(p);
    for (struct subject *s = p->first_subject; s; s = s->next) {
        if (s->entry->group)
            members_resolve(p, s);
        if (s->wanted || s->guest)
            addresses_acquire(p, s);
    }
    for (struct subject *s = p->first_subject; s; s = s->next) {
        if (s->entry->group && s->wanted && s->final)
            list_plan(p, s);
        for (size_t i = 0; !s->frozen && i < s->extra_n; i++)
            alias_plan(p, s->extra[i], DIRECTORY_ALIAS_EXTRA, s->id, &s->final, 1);
    }
    for (struct place *place = p->first_place; place; place = place->next)
        if (place->kind && !place->assigned)
            leftover_plan(p, place);
}
