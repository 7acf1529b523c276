/* Plans the changes to accounts: adoption, locks, attributes, new users and renames.
 *
 * An address changes hands without a moment in which mail for it is refused. Its user moves away and leaves an alias, which
 * the next user takes over by a rename. A new user whose address is in use is therefore created at a temporary one. */
#include "base/hash.h"
#include "node/identity/directory/sync/internal.h"
#include "protocol/admin/display_name.h"
#include "store/domain_limits.h"
#include "store/domains.h"

#include <inttypes.h>

enum { LEAVER_LOCAL_MAX = 36, STAMP_MAX = 255, SUSPICIOUS_UNLOCKS = 2 };

static bool is_user(const struct subject *s)
{
    return s->wanted && !s->entry->group;
}

static struct slice attribute_of(const struct planner *p, const struct user *u, const char *name)
{
    return u ? attribute_value(p->view, owner_account(u->account.id), name) : slice_str("");
}

/* ---- adoption ---- */

/* A locked local account may be that of someone who left before the directory was connected. */
static void adoption_plan(struct planner *p, struct subject *s)
{
    struct user *u = s->wanted->user;
    if (s->user || !u || u->subject || place_winner(s->wanted) != s)
        return;
    if ((u->id || !account_logs_in(u->account.state)) && !planner_may_adopt(p, s->wanted))
        return;
    struct sync_change *c = planner_change(p, SYNC_ADOPT, u->place->address, u->id ? u->id : "");
    c->detail = planner_format(p, "%s", s->entry->dn);
    planner_attribute(p, c, ATTRIBUTE_DIRECTORY_ID, slice_str(s->id));
    u->id = s->id;
    u->subject = s;
    s->user = u;
    s->final = u->final;
}

/* ---- locks and attributes ---- */

struct update {
    struct planner *planner;
    const struct user *user; /* NULL: a new one */
    struct sync_change *change;
};

static struct sync_change *update_note(struct update *update, const char *what)
{
    if (!update->change)
        update->change = planner_change(update->planner, SYNC_UPDATE, update->user->place->address, update->user->id);
    struct sync_change *c = update->change;
    if (update->user && what)
        c->detail = planner_format(update->planner, "%s%s%s", c->detail, c->detail[0] ? ", " : "", what);
    return c;
}

static void update_attribute(struct update *update, const char *name, struct slice value, const char *what)
{
    if (!slice_eq(attribute_of(update->planner, update->user, name), value))
        planner_attribute(update->planner, update_note(update, what), name, value);
}

static void quota_plan(struct update *update, const struct ldap_record *r)
{
    struct planner *p = update->planner;
    bool managed = r->has_quota || attribute_of(p, update->user, ATTRIBUTE_DIRECTORY_QUOTA).n > 0;
    if (update->user && !managed)
        return;
    uint64_t quota =
        r->has_quota ? r->quota : store_domain_number(p->view, slice_str(p->options->domain), DOMAIN_USER_QUOTA);
    bool differs = !update->user || update->user->account.quota_bytes != quota;
    if (differs) {
        struct sync_change *c = update_note(update, planner_format(p, "quota=%" PRIu64, quota));
        c->has_quota = true;
        c->quota = quota;
    }
    update_attribute(update, ATTRIBUTE_DIRECTORY_QUOTA, slice_str(r->has_quota ? "1" : ""), differs ? NULL : "quota");
}

static void profile_plan(struct update *update, const struct subject *s)
{
    const struct ldap_record *r = &s->entry->record;
    struct slice name = {0};
    if (r->name.n && !display_name_parse(r->name, &name))
        planner_skip(update->planner, s, "the display name must be " DISPLAY_NAME_RULE);
    else if (name.n)
        update_attribute(update, DISPLAY_NAME_ATTRIBUTE, name, "name");
    if (r->password_stamp.n)
        update_attribute(update, ATTRIBUTE_DIRECTORY_PASSWORD_STAMP, slice_first(r->password_stamp, STAMP_MAX),
                         "password");
    quota_plan(update, r);
}

static void lock_plan(struct planner *p, const struct user *u, const char *reason)
{
    if (!account_logs_in(u->account.state))
        return;
    struct sync_change *c = planner_change(p, SYNC_LOCK, u->place->address, u->id);
    c->state = u->account.state;
    c->detail = reason;
    planner_attribute(p, c, ATTRIBUTE_DIRECTORY_LOCK,
                      slice_str(c->state == ACCOUNT_ACTIVE ? DIRECTORY_LOCK_ACTIVE : DIRECTORY_LOCK_NO_SENDING));
}

static void unlock_plan(struct update *update)
{
    const struct user *u = update->user;
    struct slice restore = attribute_of(update->planner, u, ATTRIBUTE_DIRECTORY_LOCK);
    if (restore.n == 0 || u->account.state != ACCOUNT_NO_LOGIN) {
        update_attribute(update, ATTRIBUTE_DIRECTORY_LOCK, slice_str(""), "lock");
        return;
    }
    struct sync_change *c = planner_change(update->planner, SYNC_UNLOCK, u->place->address, u->id);
    c->state = slice_eq(restore, SLICE_LITERAL(DIRECTORY_LOCK_NO_SENDING)) ? ACCOUNT_NO_SENDING : ACCOUNT_ACTIVE;
    c->detail = "enabled in the directory";
    planner_attribute(update->planner, c, ATTRIBUTE_DIRECTORY_LOCK, slice_str(""));
}

static bool is_locked_as_disabled(const struct planner *p, const struct user *u)
{
    return u && u->account.state == ACCOUNT_NO_LOGIN && attribute_of(p, u, ATTRIBUTE_DIRECTORY_LOCK).n > 0 &&
           slice_eq(attribute_of(p, u, ATTRIBUTE_DIRECTORY_STATE), SLICE_LITERAL(DIRECTORY_DISABLED));
}

/* A mistyped attribute in --map disabled makes every entry look enabled. */
static bool are_unlocks_suspicious(const struct planner *p)
{
    size_t n = 0;
    for (const struct subject *s = p->first_subject; s; s = s->next) {
        if (!s->entry->group && !s->entry->record.disabled_missing)
            return false;
        n += !s->status && is_locked_as_disabled(p, s->user);
    }
    return n >= SUSPICIOUS_UNLOCKS;
}

static void held_lock_add(struct sync_held_locks *locks, const struct user *u)
{
    if (locks->n < SYNC_HELD_LOCKS_KEPT)
        locks->addresses[locks->n] = u->place->address;
    locks->n++;
}

static void state_plan(struct update *update, const char *state, enum ldap_status status)
{
    bool dated = status > LDAP_DISABLED;
    update_attribute(update, ATTRIBUTE_DIRECTORY_STATE, slice_str(state), state[0] ? state : "enabled");
    update_attribute(update, ATTRIBUTE_DIRECTORY_REASON, slice_str(dated ? ldap_status_names[status] : ""),
                     dated ? ldap_status_names[status] : NULL);
}

/* Nothing holds this lock back: unlike a missing entry, a disabled one is no accident of a search. Returns whether it applies. */
static bool disabled_plan(struct update *update)
{
    static const char *const reasons[LDAP_STATUSES] = {[LDAP_DISABLED] = "disabled in the directory",
                                                       [LDAP_EXPIRED] = "expired in the directory",
                                                       [LDAP_NOT_YET_VALID] = "not yet valid in the directory"};
    const struct user *u = update->user;
    /* An entry that has lost its address is not the user's subject. */
    const struct subject *s = u->subject ? u->subject : hash_table_get(&update->planner->subjects, slice_str(u->id));
    if (!s || !s->status)
        return false;
    lock_plan(update->planner, u, reasons[s->status]);
    if (u->subject || !planner_is_absent(update->planner, u))
        state_plan(update, DIRECTORY_DISABLED, s->status);
    return true;
}

static void enabled_plan(struct update *update, const struct subject *s)
{
    if (update->planner->hold_unlocks && is_locked_as_disabled(update->planner, update->user)) {
        planner_skip(update->planner, s,
                     "stays locked, because no entry has the attribute of --map disabled: correct that, or "
                     "use mailctl user unlock");
        return;
    }
    unlock_plan(update);
    state_plan(update, "", LDAP_ENABLED);
}

static void user_plan(struct planner *p, const struct user *u)
{
    struct update update = {.planner = p, .user = u};
    const struct subject *s = u->subject;
    if (s && !s->frozen)
        profile_plan(&update, s);
    bool disabled = disabled_plan(&update);
    if (attribute_of(p, u, ATTRIBUTE_DIRECTORY_STATE).n == 0) {
        p->plan->managed.users++;
        p->plan->removals.users += !s && !disabled;
    }
    if (disabled || (s && s->frozen))
        return;
    if (s) {
        enabled_plan(&update, s);
    } else if (!p->hold_users) {
        lock_plan(p, u, "no longer in the directory");
        state_plan(&update, DIRECTORY_ABSENT, LDAP_ENABLED);
    } else if (account_logs_in(u->account.state)) {
        held_lock_add(&p->plan->held_absent, u);
    }
}

void planner_disabled_users(struct planner *p)
{
    for (const struct user *u = p->first_user; u; u = u->next)
        if (u->id)
            disabled_plan(&(struct update){.planner = p, .user = u});
}

/* ---- renames ---- */

static const char *temporary_address(struct planner *p, const char *id)
{
    return planner_format(p, RESERVED_PREFIX "%016" PRIx64 "@%s", checksum64(slice_str(id)), p->options->domain);
}

/* Local aliases go first: the next sync corrects a managed one that does not fit into the command. */
static void referrers_list(struct planner *p, struct sync_change *c, const struct place *place)
{
    size_t n = 1;
    for (const struct referrer *r = place->referrers; r; r = r->next)
        n++;
    const char **aliases = arena_alloc(p->arena, n * sizeof *aliases);
    uint64_t *forwards = arena_alloc(p->arena, n * sizeof *forwards);
    aliases[c->address_n++] = place->address; /* an alias after the first of two renames */
    for (const struct referrer *r = place->referrers; r; r = r->next) {
        if (!r->alias)
            forwards[c->forward_n++] = r->account;
        else if (!r->alias->kind)
            aliases[c->address_n++] = r->alias->address;
    }
    for (const struct referrer *r = place->referrers; r; r = r->next)
        if (r->alias && r->alias->kind) {
            aliases[c->address_n++] = r->alias->address;
            r->alias->retargeted = true;
        }
    c->address_n = c->address_n < RENAME_REFERRERS_MAX ? c->address_n : RENAME_REFERRERS_MAX - 1;
    c->addresses = aliases;
    c->forwards = forwards;
}

static struct sync_change *rename_plan(struct planner *p, enum sync_phase phase, const char *id, const char *from,
                                       const char *to)
{
    struct sync_change *c = planner_change(p, phase, from, id);
    c->to = c->detail = to;
    c->no_alias = slice_istarts(slice_str(from), SLICE_LITERAL(RESERVED_PREFIX));
    return c;
}

static struct sync_change *user_move(struct planner *p, enum sync_phase phase, struct user *u, const char *to)
{
    struct sync_change *c = rename_plan(p, phase, u->id, u->final, to);
    planner_referrers_load(p);
    referrers_list(p, c, u->place);
    u->final = to;
    return c;
}

bool user_gives_way(const struct user *u)
{
    const struct subject *s = u->subject, *winner = place_winner(u->place);
    return !s || (s->status && s->wanted == u->place && winner && winner != s);
}

void planner_evict(struct planner *p, struct user *u)
{
    const char *address = u->place->address;
    size_t n = strcspn(address, "@+");
    if (n > LEAVER_LOCAL_MAX)
        for (n = LEAVER_LOCAL_MAX; n > 0 && ((uint8_t)address[n] & 0xc0) == 0x80;)
            n--;
    const char *dot = n == 0 || address[n - 1] == '.' ? "" : ".";
    user_move(p, SYNC_VACATE, u,
              planner_format(p, "%.*s%sleft-%" PRIu64 "@%s", (int)n, address, dot, u->account.id, p->options->domain));
    planner_place(p, slice_str(u->final))->assigned = true; /* it may be an alias from an earlier eviction */
    if (u->subject)
        u->subject->final = u->final;
}

/* ---- who gets which address ---- */

/* Its account stays where it is, which may block another user in turn. */
static void subject_block(struct planner *p, struct subject *s, const char *obstacle)
{
    while (s) {
        planner_skip(p, s, "%s %s", s->wanted->address, obstacle);
        s->final = s->user ? s->user->place->address : NULL;
        struct subject *next = s->user ? place_winner(s->user->place) : NULL;
        bool waits = next && next != s && is_user(next) && next->final == s->final;
        s = waits ? next : NULL;
        obstacle = "belongs to another user";
    }
}

static bool is_moving(const struct subject *s)
{
    return is_user(s) && s->final == s->wanted->address && (!s->user || s->user->place != s->wanted);
}

static void addresses_decide(struct planner *p)
{
    uint64_t max = store_domain_number(p->view, slice_str(p->options->domain), DOMAIN_MAX_USERS);
    for (struct subject *s = p->first_subject; s; s = s->next)
        if (is_user(s))
            s->final = s->wanted->address;
    for (struct subject *s = p->first_subject; s; s = s->next) {
        if (!is_moving(s))
            continue;
        const struct user *holder = s->wanted->user;
        const char *obstacle = planner_obstacle(p, s->wanted, s);
        if (!obstacle && holder && !user_gives_way(holder) && !is_moving(holder->subject))
            obstacle = "belongs to another user";
        if (obstacle)
            subject_block(p, s, obstacle);
    }
    for (struct subject *s = p->first_subject; s; s = s->next)
        if (is_moving(s) && (!s->user || s->user->sibling) && max && p->user_n++ >= max)
            subject_block(p, s, "is not created: the domain has reached its maximum number of users");
}

static void add_plan(struct planner *p, const struct subject *s)
{
    bool in_use = s->wanted->user || s->wanted->is_alias;
    struct sync_change *c = planner_change(p, SYNC_ADD, in_use ? temporary_address(p, s->id) : s->final, s->id);
    c->detail = planner_format(p, "%s", s->entry->dn);
    planner_attribute(p, c, ATTRIBUTE_DIRECTORY_ID, slice_str(s->id));
    profile_plan(&(struct update){.planner = p, .change = c}, s);
    if (s->status) {
        c->state = ACCOUNT_NO_LOGIN;
        state_plan(&(struct update){.planner = p, .change = c}, DIRECTORY_DISABLED, s->status);
        planner_attribute(p, c, ATTRIBUTE_DIRECTORY_LOCK, SLICE_LITERAL(DIRECTORY_LOCK_ACTIVE));
    }
    if (in_use)
        rename_plan(p, SYNC_RENAME, s->id, c->address, s->final);
}

static void move_plan(struct planner *p, const struct subject *s)
{
    const struct subject *successor = place_winner(s->user->place);
    if (s->user->sibling && planner_is_absent(p, s->user)) /* or the sibling would fetch it back */
        state_plan(&(struct update){.planner = p, .user = s->user}, "", LDAP_ENABLED);
    if (successor && is_moving(successor) && successor->wanted == s->user->place)
        user_move(p, SYNC_VACATE, s->user, temporary_address(p, s->id));
    user_move(p, SYNC_RENAME, s->user, s->final)->adopts = s->wanted->is_alias && !s->wanted->kind;
}

void planner_users(struct planner *p)
{
    for (struct subject *s = p->first_subject; s; s = s->next)
        if (is_user(s))
            adoption_plan(p, s);
    p->hold_unlocks = are_unlocks_suspicious(p);
    for (const struct user *u = p->first_user; u; u = u->next)
        if (u->id)
            user_plan(p, u);
    addresses_decide(p);
    for (const struct subject *s = p->first_subject; s; s = s->next) {
        if (!is_moving(s))
            continue;
        s->wanted->assigned = true;
        if (s->wanted->user && user_gives_way(s->wanted->user))
            planner_evict(p, s->wanted->user);
        if (s->user)
            move_plan(p, s);
        else
            add_plan(p, s);
    }
}
