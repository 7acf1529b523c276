/* What a declaration changes: each item against the state, and against the others, as what it leads to may be new as well. */
#include "base/split.h"
#include "node/identity/access/access.h"
#include "node/admin/accounts/removed_users.h"
#include "node/admin/accounts/rooms.h"
#include "node/admin/bulk/apply_attributes.h"
#include "node/admin/bulk/apply_record.h"
#include "node/admin/bulk/apply_hosted.h"
#include "node/admin/bulk/apply_pools.h"
#include "node/admin/bulk/apply_type.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/directory/directory_sync.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/auth/policy.h"
#include "node/admin/cluster/settings.h"
#include "node/identity/references/referrers.h"
#include "node/admin/common/text_check.h"
#include "node/identity/directory/dormant_notes.h"
#include "node/transport/outbound/queue/plan/sender_route.h"
#include "node/pairing/routes.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"
#include "protocol/admin/size.h"
#include "store/revocations.h"
#include "store/address.h"
#include "store/address_places.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/everyone.h"
#include "store/removal.h"
#include "store/revocations.h"
#include "store/safe_defaults.h"
#include "store/subaddress.h"

#include <stdio.h>

struct planning {
    struct apply *a;
    struct store_view *v;
    struct replication *r;
    struct arena scratch; /* for one item */
    size_t declared;      /* items of the file; those behind them are the state's, met on the way */
    unsigned password_length;
};

static void change_add(struct planning *p, enum apply_step step, struct apply_item *item)
{
    apply_list_add(&p->a->changes[step], item);
}

/* ---- who gets mail, once all is as declared ---- */

/* To an importer, the domains beyond its reach are remote ones. */
static bool is_hidden(struct planning *p, struct slice domain)
{
    return p->a->importer && !access_reaches(p->v, p->a->importer, domain);
}

static bool is_ours(struct planning *p, struct slice domain)
{
    if (is_hidden(p, domain))
        return false;
    return apply_find(p->a, APPLY_DOMAIN, domain) || store_domain_place(p->v, domain) == DOMAIN_HERE;
}

static bool is_domain_alias(struct planning *p, struct slice domain)
{
    return !slice_eq(apply_domain_primary(p->a, p->v, domain), domain);
}

/* The spelling in the primary domain. False: it is no address, or in a domain alias that is pruned. */
static bool primary_form(struct planning *p, const char *address, struct slice *full_r)
{
    struct slice full;
    if (!store_address_form(&p->scratch, slice_str(address), &full))
        return false;
    struct slice domain = address_domain(full), primary = apply_domain_primary(p->a, p->v, domain);
    size_t local_n = full.n - domain.n;
    uint8_t *text = arena_alloc(&p->scratch, local_n + primary.n);
    memcpy(text, full.p, local_n);
    memcpy(text + local_n, primary.p, primary.n);
    *full_r = slice_make(text, local_n + primary.n);
    return slice_eq(primary, domain) || !p->a->prunes[APPLY_DOMAIN] || apply_find(p->a, APPLY_DOMAIN, domain);
}

/* A table of users, or another file without domains, says nothing about shared mailboxes and rooms. */
bool apply_user_stays(const struct apply *a, struct store_view *v, struct slice address)
{
    struct store_account account;
    const struct apply_item *i = apply_find(a, APPLY_USER, address);
    if (i)
        return i->kind == APPLY_USER;
    return store_account_find(v, address, &account) == 0 &&
           (!a->prune_users || (!a->prunes[APPLY_DOMAIN] && account_kind_get(v, account.id) == KIND_SHARED));
}

/* For an alias that the file lacks. The field "aliases" describes only the aliases that lead to its user alone. */
static bool alias_is_pruned(const struct apply *a, struct slice targets)
{
    const struct apply_item *user = apply_find(a, APPLY_USER, targets);
    return a->prunes[APPLY_ALIAS] || (a->prune && user && user->lists_aliases);
}

static bool is_there(struct planning *p, struct slice address)
{
    struct slice targets;
    return apply_find(p->a, APPLY_USER, address) || apply_user_stays(p->a, p->v, address) ||
           (store_alias_find(p->v, address, &targets) == 0 && !alias_is_pruned(p->a, targets));
}

static bool has_catch_all(struct planning *p, struct slice domain)
{
    struct store_domain d;
    const struct apply_item *i = apply_find(p->a, APPLY_DOMAIN, domain);
    if (i && i->catch_all)
        return strcmp(i->catch_all, "none") != 0;
    return store_domain_find(p->v, domain, &d) == 0 && d.catch_all.n > 0;
}

/* Somebody has that address, with a detail or without. */
static bool is_known(struct planning *p, struct slice full)
{
    uint8_t base[SUBADDRESS_MAX];
    struct slice name = full;
    while (name.n > 0 && !is_there(p, name))
        name = subaddress_strip(store_delimiters(p->v), name, base);
    return name.n > 0 || slice_eq(slice_first(full, slice_find(full, '@')), SLICE_LITERAL("postmaster"));
}

/* To somebody here. by_catch_all: or to whoever gets the mail of unknown users. */
static bool is_delivered(struct planning *p, const char *address, bool by_catch_all)
{
    struct slice full;
    if (!primary_form(p, address, &full) || !is_ours(p, address_domain(full)))
        return false;
    return is_known(p, full) || (by_catch_all && has_catch_all(p, address_domain(full)));
}

/* What stays as it is may be wrong since long, and is no reason to refuse the rest; who is removed may be needed by it. */
static bool is_checked(const struct planning *p, bool changed)
{
    return changed || p->a->prune || p->a->prune_users;
}

static bool is_elsewhere(struct planning *p, const char *address)
{
    struct slice full;
    return store_address_form(&p->scratch, slice_str(address), &full) && !is_ours(p, address_domain(full));
}

static bool domain_checked(struct planning *p, const struct apply_item *i)
{
    struct slice domain = address_domain(slice_str(i->name));
    if (is_domain_alias(p, domain))
        return apply_refuse(p->a, i->line, "%s: the domain is an alias; use its primary domain", i->name);
    if (is_ours(p, domain))
        return true;
    apply_wrong_coded(p->a, i->line, "unknown-domain", i->name,
                      "%s: no such domain; add it with mailctl domain add, or declare it: {\"domain\": \"%.*s\"}",
                      i->name, (int)domain.n, (const char *)domain.p);
    return false;
}

/* Other servers write the catch-all so. Here it would take the mail of the lists of everyone (store/everyone.h). */
static bool wildcard_refuse(struct planning *p, const struct apply_item *i)
{
    if (!target_is_wildcard(slice_str(i->name)))
        return false;
    apply_wrong(p->a, i->line, "%s is not a single address: set a catch-all with mailctl domain add --catch-all",
                i->name);
    return true;
}

/* ---- domains ---- */

static void domain_plan(struct planning *p, struct apply_item *i)
{
    struct store_domain d = {0};
    struct pair_peer owner;
    if (pair_peer_get(p->v, pair_route_find(p->v, slice_str(i->name)).cluster, &owner) == 0) {
        apply_wrong(p->a, i->line, "%s belongs to the paired cluster %s", i->name, owner.name);
        return;
    }
    if (apply_domain_alias_plan(p->a, p->v, i))
        return;
    bool known = store_domain_find(p->v, slice_str(i->name), &d) == 0;
    struct slice wanted = slice_str(i->catch_all && strcmp(i->catch_all, "none") != 0 ? i->catch_all : "");
    bool changed = i->catch_all && !slice_ieq(d.catch_all, wanted) &&
                   !apply_reference_withhold(p->a, p->v, i->name, wanted, "domain add --catch-all");
    if (wanted.n && is_checked(p, changed) && !is_delivered(p, i->catch_all, false)) {
        apply_wrong(p->a, i->line, "%s: the catch-all address %s is not a local user or alias", i->name, i->catch_all);
        return;
    }
    if (!known)
        change_add(p, APPLY_DOMAIN_ADD, i);
    if (changed)
        change_add(p, APPLY_CATCH_ALL, i);
    i->twice = !known && changed;
    if (!known)
        buf_printf(&p->a->shown, "+ domain %s%s%s\n", i->name, changed ? ": catch-all " : "",
                   changed ? i->catch_all : "");
    else if (changed)
        buf_printf(&p->a->shown, "~ domain %s: catch-all %.*s -> %s\n", i->name, d.catch_all.n ? (int)d.catch_all.n : 4,
                   d.catch_all.n ? (const char *)d.catch_all.p : "none", i->catch_all);
}

/* ---- users ---- */

static const char *size_text(uint64_t n, char out[24])
{
    AUTO_BUF b = {};
    size_write(n, &b);
    snprintf(out, 24, "%.*s", (int)buf_len(&b), (const char *)buf_slice(&b).p);
    return n ? out : "none";
}

static const char *messages_text(uint64_t n, char out[24])
{
    snprintf(out, 24, "%llu", (unsigned long long)n);
    return n == STORE_AS_ALL ? "default" : n ? out : "none";
}

static const char *kept_text(int days, bool held, char out[48])
{
    if (days == STORE_KEEP_AS_ALL)
        snprintf(out, 48, "%s", held ? "legal hold" : "default");
    else
        snprintf(out, 48, held ? "legal hold, then %d days" : "%d days", days);
    return out;
}

static void dormant_show(struct planning *p, const struct apply_item *i)
{
    json_auto_t *notes = referrers_dormant_notes(p->v, p->a->importer, i->name);
    if (store_revocations(p->v, slice_str(i->name)).password) /* only a removed user's address is worth the search */
        json_array_append_new(notes, removed_user_note(p->v, p->a->importer, slice_str(i->name)));
    for (size_t n = 0; n < json_array_size(notes); n++)
        buf_printf(&p->a->shown, "  %s\n", json_string_value(json_array_get(notes, n)));
}

static void user_add_plan(struct planning *p, struct apply_item *i)
{
    char quota[24], messages[24], kept[48];
    if (!apply_password_check(p->a, i, p->password_length))
        return;
    change_add(p, APPLY_USER_ADD, i);
    if (!i->has_quota) {
        i->quota = apply_default_quota(p->a, p->v, i->name);
        i->has_quota = true;
    }
    if (i->is_blocked && i->state < 0)
        i->state = ACCOUNT_NO_LOGIN;
    const char *given_hash = i->hash;
    apply_removed_user_check(p->a, p->v, i);
    int days = i->has_retention ? i->retention : STORE_KEEP_AS_ALL;
    i->set_kept = i->twice = i->held || days != STORE_KEEP_AS_ALL;
    if (i->set_kept)
        change_add(p, APPLY_USER_SET, i);
    apply_heading_add(p->a, true, APPLY_USER, i->name);
    buf_printf(&p->a->shown, " quota %s", size_text(i->quota, quota));
    if (i->has_messages && i->messages != STORE_AS_ALL)
        buf_printf(&p->a->shown, ", messages %s", messages_text(i->messages, messages));
    buf_printf(&p->a->shown, "%s%s, %s\n", i->state > 0 ? ", " : "", i->state > 0 ? admin_state_names[i->state] : "",
               i->hash != given_hash ? "no password"
               : i->hash             ? "password hash from the file"
               : i->password         ? "password from the file"
                                     : "generated password");
    if (i->set_kept)
        buf_printf(&p->a->shown, "  deleted mail retention: %s\n", kept_text(days, i->held, kept));
    dormant_show(p, i);
}

static void user_set_plan(struct planning *p, struct apply_item *i, const struct store_account *is)
{
    char was[48], now[48];
    const char *comma = "";
    int days = i->has_retention ? i->retention : is->keep_days;
    bool held = i->has_held ? i->held : is->held;
    i->set_kept = days != is->keep_days || held != is->held;
    p->a->released += is->held && !held;
    p->a->passwords_kept += i->password || (i->hash && !slice_eq(slice_str(i->hash), is->password));
    i->set_quota = i->has_quota && i->quota != is->quota_bytes;
    i->set_messages = i->has_messages && i->messages != is->own_messages;
    i->set_state = i->state >= 0 && i->state != (int)is->state;
    if (i->is_blocked && i->state < 0 && account_logs_in(is->state))
        buf_printf(&p->a->shown,
                   "  user %s: blocked in the file, but exists and is not locked; use mailctl user lock\n", i->name);
    if (i->set_state && account_logs_in((enum account_state)i->state) && admin_directory_has_locked(p->v, is)) {
        buf_printf(&p->a->shown, "  user %s: \"state\" is ignored: the directory sync has locked the user\n", i->name);
        p->a->ignored++;
        i->set_state = false;
    }
    if (i->set_state && account_logs_in((enum account_state)i->state) &&
        account_kind_get(p->v, is->id) == KIND_LEAVER) {
        buf_printf(&p->a->shown, "  user %s: \"state\" is ignored: the user is a leaver\n", i->name);
        p->a->ignored++;
        i->set_state = false;
    }
    if (i->set_state && account_state_is_stricter(is->state, (enum account_state)i->state) &&
        apply_withhold(p->a, i->name, "user unlock", "the change from %s to %s", admin_state_names[is->state],
                       admin_state_names[i->state]))
        i->set_state = false;
    i->adds_lock = store_view_format(p->v) >= STORE_FORMAT_SAFE_DEFAULTS && i->set_state &&
                   account_state_is_stricter((enum account_state)i->state, is->state);
    if (!i->set_quota && !i->set_messages && !i->set_state && !i->set_kept)
        return;
    preview_retention(&p->a->preview, is, days, held);
    preview_state(&p->a->preview, is, i->set_state ? (enum account_state)i->state : is->state);
    preview_quota(&p->a->preview, is, i->set_quota ? i->quota : is->quota_bytes, i->set_messages ? i->messages : 0);
    change_add(p, APPLY_USER_SET, i);
    apply_heading_add(p->a, false, APPLY_USER, i->name);
#define CHANGE(is_one, what, from, to)                                                                                 \
    if (is_one) {                                                                                                      \
        buf_printf(&p->a->shown, "%s " what "%s -> %s", comma, from, to);                                              \
        comma = ",";                                                                                                   \
    }
    CHANGE(i->set_quota, "quota ", size_text(is->quota_bytes, was), size_text(i->quota, now))
    CHANGE(i->set_messages, "messages ", messages_text(is->own_messages, was), messages_text(i->messages, now))
    CHANGE(i->set_state, "", admin_state_names[is->state], admin_state_names[i->state])
    CHANGE(i->set_kept, "deleted mail retention ", kept_text(is->keep_days, is->held, was), kept_text(days, held, now))
#undef CHANGE
    buf_printf(&p->a->shown, "\n");
}

/* A rename leaves an alias with the user as its only target. Without that alias, the file would add an empty account,
 * and --prune-users would remove the real one. */
static void user_is_alias(struct planning *p, const struct apply_item *i, struct slice targets)
{
    struct store_account account;
    if (slice_find(targets, 0) == targets.n && store_account_find(p->v, targets, &account) == 0)
        apply_wrong(p->a, i->line,
                    "%s is an alias of the user %.*s: if the user was renamed, use that address in the file", i->name,
                    (int)account.address.n, (const char *)account.address.p);
    else
        apply_wrong(p->a, i->line, "%s is an alias: remove it first with mailctl alias remove", i->name);
}

static void user_plan(struct planning *p, struct apply_item *i)
{
    struct store_account account;
    struct slice targets;
    if (!domain_checked(p, i))
        return;
    if (store_alias_find(p->v, slice_str(i->name), &targets) == 0)
        user_is_alias(p, i, targets);
    else if (store_account_find(p->v, slice_str(i->name), &account) == 0)
        user_set_plan(p, i, &account);
    else if (!wildcard_refuse(p, i))
        user_add_plan(p, i);
}

/* ---- aliases ---- */

enum { TARGETS_SHOWN = 5 };

static bool item_has(const struct apply_item *i, struct slice one)
{
    for (unsigned t = 0; t < i->target_n; t++)
        if (slice_ieq(slice_str(i->targets[t]), one))
            return true;
    return false;
}

static void target_show(struct planning *p, unsigned n, const char *sign, struct slice target)
{
    if (n < TARGETS_SHOWN)
        buf_printf(&p->a->shown, "%s%s%.*s", n ? ", " : " ", sign, (int)target.n, (const char *)target.p);
}

/* New ones, then those that go; returns how many. */
static unsigned targets_differ(struct planning *p, const struct apply_item *i, struct slice is, bool shown)
{
    unsigned n = 0;
    for (unsigned t = 0; t < i->target_n; t++)
        if (!admin_targets_have(is, slice_str(i->targets[t]))) {
            if (shown)
                target_show(p, n, is.n ? "+" : "", slice_str(i->targets[t]));
            n++;
        }
    for (struct slice rest = is; rest.n;) {
        struct slice target = split_next(&rest, 0);
        if (item_has(i, target))
            continue;
        if (shown)
            target_show(p, n, "-", target);
        n++;
    }
    return n;
}

static bool is_everyone(const struct apply_item *i, struct slice target)
{
    return target_is_wildcard(target) && slice_ieq(address_domain(target), address_domain(slice_str(i->name)));
}

static bool targets_checked(struct planning *p, const struct apply_item *i)
{
    if (i->target_n == 0 && p->a->importer)
        return apply_refuse(p->a, i->line, "%s: an alias must have 1 to 1000 targets", i->name);
    for (unsigned t = 0; t < i->target_n; t++)
        if (!is_delivered(p, i->targets[t], true) && !is_elsewhere(p, i->targets[t]) &&
            !is_everyone(i, slice_str(i->targets[t])))
            return apply_refuse(p->a, i->line, "%s: the target %s is not an existing user or alias", i->name,
                                i->targets[t]);
    return true;
}

/* Drops the new targets that are withheld. False: those were all, and the alias stays as it is. */
static bool targets_filter(struct planning *p, struct apply_item *i, struct slice is)
{
    const unsigned before = i->target_n;
    const char **given = i->targets; /* a user's aliases share it, and have one target */
    i->target_n = 0;
    for (unsigned t = 0; t < before; t++)
        if (admin_targets_have(is, slice_str(given[t])) ||
            !apply_reference_withhold(p->a, p->v, i->name, slice_str(given[t]), "alias add"))
            given[i->target_n++] = given[t];
    return i->target_n > 0 || before == 0;
}

static void alias_plan(struct planning *p, struct apply_item *i)
{
    struct store_account account;
    struct slice is = {0};
    if (!domain_checked(p, i))
        return;
    if (store_account_find(p->v, slice_str(i->name), &account) == 0) {
        apply_wrong(p->a, i->line, "%s is a user, not an alias", i->name);
        return;
    }
    bool is_new = store_alias_find(p->v, slice_str(i->name), &is) != 0;
    if ((is_new && wildcard_refuse(p, i)) || !targets_filter(p, i, is))
        return;
    unsigned n = targets_differ(p, i, is, false);
    if (i->of_user && is.n && n > 0) {
        apply_wrong(p->a, i->line, "%s is already an alias with other targets, and cannot become an address of %s",
                    i->name, i->targets[0]);
        return;
    }
    if (is_checked(p, n > 0 || is_new) && !targets_checked(p, i))
        return;
    i->changed = n > 0 || is_new;
    if (!i->changed)
        return;
    apply_heading_add(p->a, is_new, APPLY_ALIAS, i->name);
    targets_differ(p, i, is, true);
    if (n > TARGETS_SHOWN)
        buf_printf(&p->a->shown, " and %u more", n - TARGETS_SHOWN);
    buf_printf(&p->a->shown, "\n");
    if (is_new && !dormant_returns_with(p->v, slice_str(i->name), (const char *const *)i->targets, i->target_n))
        dormant_show(p, i);
}

/* ---- the order of aliases: what they lead to comes first, and nothing may come round ---- */

/* The alias at that address as it will be, or NULL: a user, or elsewhere. */
static struct apply_item *alias_at(struct planning *p, const char *address)
{
    struct slice name, targets;
    if (!primary_form(p, address, &name) || is_hidden(p, name))
        return NULL;
    struct apply_item *i = apply_find(p->a, APPLY_ALIAS, name);
    if (i)
        return i->kind == APPLY_ALIAS ? i : NULL;
    if (store_alias_find(p->v, name, &targets) != 0 || alias_is_pruned(p->a, targets))
        return NULL;
    i = arena_alloc(&p->a->arena, sizeof *i);
    *i = (struct apply_item){.kind = APPLY_ALIAS, .name = arena_str(&p->a->arena, name), .state = -1};
    for (size_t at = 0; at < targets.n; at++)
        i->target_n += targets.p[at] == 0;
    i->targets = arena_alloc(&p->a->arena, ++i->target_n * sizeof *i->targets);
    for (unsigned t = 0; t < i->target_n; t++)
        i->targets[t] = arena_str(&p->a->arena, split_next(&targets, 0));
    apply_item_add(p->a, i);
    return i;
}

struct walk {
    struct {
        struct apply_item *item;
        unsigned next; /* of its targets */
    } * at;
    size_t n, cap;
};

static void walk_enter(struct walk *w, struct apply_item *i)
{
    ARRAY_GROW(w->at, w->n, w->cap, 64);
    i->seen = APPLY_ON_THE_WAY;
    w->at[w->n].item = i;
    w->at[w->n++].next = 0;
}

/* An alias that changes is to blame: without it there would be no circle. */
static void circle_refuse(struct planning *p, const struct walk *w, const struct apply_item *round)
{
    for (size_t n = w->n; n > 0; n--) {
        const struct apply_item *i = w->at[n - 1].item;
        if (i->line && i->changed) {
            apply_wrong(p->a, i->line, "%s: alias loop: its targets expand to the alias itself", i->name);
            return;
        }
        if (i == round)
            return; /* it was there before */
    }
}

static void aliases_walk(struct planning *p, struct walk *w, struct apply_item *from)
{
    if (from->seen == APPLY_UNSEEN)
        walk_enter(w, from);
    while (w->n) {
        struct apply_item *i = w->at[w->n - 1].item;
        if (w->at[w->n - 1].next == i->target_n) {
            i->seen = APPLY_SEEN;
            if (i->changed)
                change_add(p, APPLY_ALIAS_SET, i);
            w->n--;
            continue;
        }
        struct apply_item *to = alias_at(p, i->targets[w->at[w->n - 1].next++]);
        if (to && to->seen == APPLY_UNSEEN)
            walk_enter(w, to);
        else if (to && to->seen == APPLY_ON_THE_WAY)
            circle_refuse(p, w, to);
    }
}

static void aliases_order(struct planning *p)
{
    struct walk w = {0};
    for (size_t n = 0; n < p->declared; n++)
        if (p->a->items.at[n]->kind == APPLY_ALIAS) {
            aliases_walk(p, &w, p->a->items.at[n]);
            arena_reset(&p->scratch);
        }
    mem_free(w.at);
}

static void share_plan(struct planning *p, struct apply_item *i)
{
    apply_share_plan(p->a, p->v, i);
}

/* ---- settings ---- */

static bool somebody_here(struct planning *p, const char *address)
{
    return is_delivered(p, address, true);
}

static bool somebody(struct planning *p, const char *address)
{
    return somebody_here(p, address) || is_elsewhere(p, address);
}

bool apply_address_accepts(struct apply *a, struct store_view *v, const char *address)
{
    struct planning p = {.a = a, .v = v};
    bool accepts = somebody(&p, address);
    arena_close(&p.scratch);
    return accepts;
}

/* As settings.c has it: all mail is more than a quota is for. */
static bool somebody_without_quota(struct planning *p, const char *address)
{
    struct store_account is = {0};
    struct slice full;
    if (strcmp(address, NOBODY) == 0)
        return true;
    if (!somebody(p, address) || !primary_form(p, address, &full))
        return false;
    const struct apply_item *user = apply_find(p->a, APPLY_USER, full);
    (void)store_account_find(p->v, full, &is);
    return (user && user->has_quota ? user->quota : is.quota_bytes) == 0 &&
           (user && user->has_messages && user->messages != STORE_AS_ALL ? user->messages : is.quota_messages) == 0;
}

static bool users_and_domains(struct planning *p, const char *words)
{
    if (strcmp(words, NOBODY) == 0)
        return true;
    for (struct slice rest = slice_trim(slice_str(words)); rest.n;) {
        struct slice word = slice_first(rest, slice_find(rest, ' '));
        bool is_user = slice_find(word, '@') < word.n;
        if (is_domain_alias(p, is_user ? address_domain(word) : word) ||
            !(is_user ? is_known(p, word) : is_ours(p, word)))
            return false;
        rest = slice_trim(slice_from(rest, word.n));
    }
    return true;
}

/* These name what the file itself may make. */
static const struct {
    const char *setting;
    bool (*right)(struct planning *p, const char *value);
    const char *wrong;
} naming[] = {
    {"postmaster", somebody_here, "postmaster must be the address of a local user or alias"},
    {"journal.to", somebody_without_quota,
     "journal.to must be a remote address, or a local address whose account has no quota"},
    {"journal.of", users_and_domains, "journal.of must list local users and domains"},
};

static bool route_domain_is_local(void *planning, struct slice domain)
{
    return is_ours(planning, domain);
}

static bool setting_checked(struct planning *p, const struct setting *known, const struct apply_item *i)
{
    struct err_detail why = {{0}};
    const char *wrong = why.text;
    bool right = true, names = false;
    for (size_t n = 0; n < sizeof naming / sizeof naming[0]; n++)
        if (strcmp(i->name, naming[n].setting) == 0) {
            names = true;
            right = !i->value[0] || naming[n].right(p, i->value);
            wrong = naming[n].wrong;
        }
    if (known == &settings[SETTING_QUEUE_ROUTES])
        right = sender_route_domains_check(slice_str(i->value), route_domain_is_local, p, &why) == 0;
    else if (!names && i->value[0])
        right = setting_check(p->r, p->v, known, slice_str(i->value), &why) == 0;
    if (!right)
        apply_wrong(p->a, i->line, "%s", wrong);
    return right;
}

static void setting_plan(struct planning *p, struct apply_item *i)
{
    const struct setting *known = setting_find(i->name);
    struct err_detail why = {{0}};
    if (!known) {
        apply_wrong(p->a, i->line, "no such setting: %s; see mailctl settings list", i->name);
        return;
    }
    const struct slice is = setting_stored(p->v, known);
    if (setting_migrate(known, slice_str(i->value)).n == 0)
        i->value[0] = 0;
    if (setting_same(p->r, known, is, slice_str(i->value))) /* even if it has invisible characters */
        return;
    if (text_check_setting(i->name, i->value, &why) != 0) {
        apply_wrong(p->a, i->line, "%s", why.text);
        return;
    }
    struct buf value = {0};
    setting_respell(p->v, known, slice_str(i->value), &value);
    mem_wipe(i->value, strlen(i->value));
    i->value = arena_str(&p->a->arena, buf_slice(&value));
    buf_wipe(&value);
    if (setting_same(p->r, known, is, slice_str(i->value)) || !setting_checked(p, known, i) ||
        apply_reference_withhold(p->a, p->v, i->name, slice_str(i->value), "settings set"))
        return;
    preview_setting(&p->a->preview, slice_str(i->name), slice_str(i->value));
    change_add(p, APPLY_SETTING_SET, i);
    bool plain = !strstr(i->value, "password=") && !strchr(i->value, '\n') && !setting_has_secret_urls(i->name);
    buf_printf(&p->a->shown, "~ setting %s%s%.200s\n", i->name, plain ? ": " : "",
               !plain        ? ""
               : i->value[0] ? i->value
                             : "the default");
}

/* ---- what the file does not have ---- */

static struct apply_item *gone_new(struct planning *p, enum apply_kind kind, struct slice name)
{
    struct apply_item *i = arena_alloc(&p->a->arena, sizeof *i);
    *i = (struct apply_item){.kind = kind, .name = arena_str(&p->a->arena, name), .state = -1};
    return i;
}

/* Nobody is in it any more, unless a user stays. */
static void domain_keep(struct planning *p, struct slice domain)
{
    if (!apply_find(p->a, APPLY_DOMAIN, domain))
        apply_item_add(p->a, gone_new(p, APPLY_DOMAIN, domain));
}

static bool user_prune(void *arg, const struct store_account *account)
{
    struct planning *p = arg;
    if (apply_user_stays(p->a, p->v, account->address)) {
        domain_keep(p, address_domain(account->address));
        return true;
    }
    if (account->held) {
        buf_printf(&p->a->shown, "  user %.*s: the removal is ignored: the user is on legal hold\n",
                   (int)account->address.n, (const char *)account->address.p);
        p->a->ignored++;
        domain_keep(p, address_domain(account->address));
        return true;
    }
    struct apply_item *gone = gone_new(p, APPLY_USER, account->address);
    gone->is_room = room_get(p->v, account->id, NULL);
    change_add(p, APPLY_USER_REMOVE, gone);
    preview_pruned_user(&p->a->preview, account);
    p->a->gone_messages += account->messages;
    buf_printf(&p->a->shown, "- user %.*s with %llu messages\n", (int)account->address.n,
               (const char *)account->address.p, (unsigned long long)account->messages);
    return true;
}

static bool alias_prune(void *arg, struct slice address, struct slice targets)
{
    struct planning *p = arg;
    if (apply_find(p->a, APPLY_ALIAS, address) || !alias_is_pruned(p->a, targets)) {
        domain_keep(p, address_domain(address));
        return true;
    }
    change_add(p, APPLY_ALIAS_REMOVE, gone_new(p, APPLY_ALIAS, address));
    buf_printf(&p->a->shown, "- alias %.*s\n", (int)address.n, (const char *)address.p);
    return true;
}

static void sender_route_check(struct planning *p, struct slice domain)
{
    struct err_detail e;
    const struct apply_item *i = apply_find(p->a, APPLY_SETTING, slice_str(setting_name(SETTING_QUEUE_ROUTES)));
    if (sender_route_removal_check(i ? slice_str(i->value) : setting_value(p->v, SETTING_QUEUE_ROUTES), domain, &e))
        apply_wrong(p->a, 0, "cannot remove a domain: %s", e.text);
}

static bool domain_prune(void *arg, const struct store_domain *d)
{
    struct planning *p = arg;
    if (apply_find(p->a, APPLY_DOMAIN, d->name))
        return true;
    sender_route_check(p, d->name);
    bool is_alias = store_domain_is_alias(p->v, d->name);
    change_add(p, is_alias ? APPLY_DOMAIN_ALIAS_REMOVE : APPLY_DOMAIN_REMOVE, gone_new(p, APPLY_DOMAIN, d->name));
    buf_printf(&p->a->shown, "- domain %s%.*s\n", is_alias ? "alias " : "", (int)d->name.n, (const char *)d->name.p);
    return true;
}

/* The next run of the same file would write the target again, as a remote address. */
static void pruned_target_check(struct planning *p, unsigned line, struct slice target)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct slice full;
    if (store_address_form(&p->scratch, slice_str(address_ascii(target, ascii)), &full) &&
        store_domain_place(p->v, address_domain(full)) == DOMAIN_HERE &&
        !apply_find(p->a, APPLY_DOMAIN, address_domain(full)))
        apply_wrong(p->a, line, "%.*s is in a domain that the file removes; change the address, or keep the domain",
                    (int)target.n, (const char *)target.p);
    arena_reset(&p->scratch);
}

static void pruned_targets_check(struct planning *p)
{
    const struct apply_line *lines = (const struct apply_line *)buf_slice(&p->a->lines).p;
    for (size_t n = 0; n < buf_len(&p->a->lines) / sizeof *lines; n++) {
        const json_t *targets = json_object_get(lines[n].object, "targets");
        for (size_t t = 0; t < json_array_size(targets); t++)
            pruned_target_check(p, lines[n].number, slice_str(json_string_value(json_array_get(targets, t))));
    }
    for (size_t n = 0; n < p->declared; n++) {
        const struct apply_item *i = p->a->items.at[n];
        const struct address_place *place = address_place_find(PLACE_SETTING, slice_str(i->name));
        for (unsigned t = 0; t < i->target_n; t++)
            pruned_target_check(p, i->line, slice_str(i->targets[t]));
        for (struct slice rest = slice_str(place && place->routes_mail ? i->value : i->catch_all); rest.n > 0;)
            pruned_target_check(p, i->line, split_next(&rest, ' '));
    }
}

/* False: the error is recorded. */
static bool pruned_kinds_find(struct apply *a)
{
    for (size_t n = 0; n < a->items.n; n++)
        a->prunes[a->items.at[n]->kind] |= !a->items.at[n]->of_user;
    a->prunes_all = a->prune && a->prunes[APPLY_DOMAIN] && a->prunes[APPLY_USER];
    for (int kind = 0; kind < APPLY_KINDS; kind++)
        a->prunes[kind] |= a->prunes_all;
    if (a->items.n == 0)
        apply_wrong(a, 0, "the file declares nothing: pruning would remove everything");
    else if (a->prune_users && !a->prunes[APPLY_USER])
        apply_wrong(a, 0, "the file has no users, so --prune-users would remove them all; use --prune to keep them");
    return a->error_n == 0;
}

static void prune(struct planning *p)
{
    struct apply *a = p->a;
    for (size_t n = 0; n < p->declared; n++)
        if (a->items.at[n]->kind == APPLY_USER || a->items.at[n]->kind == APPLY_ALIAS)
            domain_keep(p, address_domain(slice_str(a->items.at[n]->name)));
        else if (a->items.at[n]->kind == APPLY_DOMAIN)
            domain_keep(p, apply_domain_primary(a, p->v, slice_str(a->items.at[n]->name)));
    store_account_each(p->v, slice_make(NULL, 0), slice_make(NULL, 0), user_prune, p);
    store_alias_each(p->v, slice_make(NULL, 0), alias_prune, p);
    if (a->prunes[APPLY_DOMAIN])
        store_domain_each(p->v, slice_make(NULL, 0), domain_prune, p);
    if (a->error_n == 0 && a->changes[APPLY_DOMAIN_REMOVE].n + a->changes[APPLY_DOMAIN_ALIAS_REMOVE].n > 0)
        pruned_targets_check(p);
    if (a->prunes[APPLY_SHARE])
        apply_shares_prune(a, p->v);
    apply_types_prune(a, p->v);
    if (a->changes[APPLY_USER_REMOVE].n > a->users_max)
        apply_wrong(a, 0,
                    "%zu users with %llu messages are not in the file, but --prune-users allows removing only %llu; "
                    "check that the file is complete",
                    a->changes[APPLY_USER_REMOVE].n, (unsigned long long)a->gone_messages,
                    (unsigned long long)a->users_max);
}

/* ---- all ---- */

static unsigned length_wanted(struct planning *p)
{
    const struct apply_item *i = apply_find(p->a, APPLY_SETTING, SLICE_LITERAL("password.length"));
    uint64_t n;
    return i && slice_u64(slice_str(i->value), POLICY_LENGTH_MAX, &n) == 0 ? (unsigned)n
                                                                           : setting_password_length(p->v);
}

void apply_plan(struct apply *a, struct store_view *v, struct replication *r)
{
    a->preview.view = v;
    static void (*const plans[])(struct planning * p, struct apply_item * i) = {domain_plan, user_plan, alias_plan,
                                                                                share_plan, setting_plan};
    struct planning p = {.a = a, .v = v, .r = r, .declared = a->items.n};
    const bool is_pruning = a->prune || a->prune_users;
    if (is_pruning && !pruned_kinds_find(a))
        return;
    p.password_length = length_wanted(&p);
    apply_pools_prepare(a, v);
    for (int kind = 0; kind < APPLY_KINDS; kind++)
        for (size_t n = 0; n < p.declared; n++)
            if ((int)a->items.at[n]->kind == kind && apply_names_check(a, v, a->items.at[n])) {
                plans[kind](&p, a->items.at[n]);
                arena_reset(&p.scratch);
            }
    aliases_order(&p);
    apply_user_limits_check(a, v);
    apply_attributes_plan(a, v);
    apply_types_plan(a, v);
    if (is_pruning)
        prune(&p);
    arena_close(&p.scratch);
    a->planned = a->error_n == 0;
}
