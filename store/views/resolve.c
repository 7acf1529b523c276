#include "base/order.h"
#include "base/split.h"
#include "store/domain_place.h"
#include "store/everyone.h"
#include "store/hidden.h"
#include "store/migration.h"
#include "store/old_server.h"
#include "store/postmaster.h"
#include "store/safe_defaults.h"
#include "store/reference.h"
#include "store/sieve.h"
#include "store/tables/address_history_schema.h"
#include "store/tables/removal_schema.h"
#include "store/tables/text.h"
#include "store/views/address.h"
#include "store/views/journal.h"
#include "store/views/list_policy.h"
#include "store/waiting.h"

#include <stdlib.h>

/* Who gets mail for an address. Looked up in this order: the address itself (user or alias), without its detail (RFC
 * 5233 user+detail), postmaster, the domain's old server or else its catch-all; for abuse@, then its postmaster. Who may send as the address is sender.c's
 * alone. An address in a domain alias is first replaced with its spelling in the primary domain.
 *
 * A list may lead to everybody in a company by way of others, so it is walked in steps, with what is still to be done on a
 * stack: what an alias leads to comes before what lies behind it. An address is looked up once, however many lists have it: that
 * ends circles, too. */

enum {
    LOOKUPS_MAX = 4000,             /* of store_resolve: some milliseconds */
    LOOKUPS_PIECE = 2000,           /* of store_list_go_on */
    EVERYONE_PIECE = 250,           /* users in one STEP_EVERYONE */
    LOOKUPS_LIST_MAX = 1000 * 1000, /* bounds memory */
};

enum step_kind {
    STEP_TARGETS,    /* an alias's: `at` is the next one */
    STEP_POSTMASTER, /* what the address itself led to is through */
    STEP_EVERYONE,   /* the users of a domain, behind this address or from "@domain" on */
    STEP_ABUSE,      /* what abuse@ led to is through */
    STEP_SETTING,    /* and whom the setting names */
};
struct step {
    struct step *below;
    enum step_kind kind;
    uint64_t before, again, denied; /* store_list.found, .again and .denied when it was put there */
    size_t at, n;
    uint8_t text[]; /* targets with a NUL between them, or the address */
};

struct store_list {
    struct step *next;
    struct arena arena; /* of one step */
    uint64_t *accounts;
    unsigned n, cap, max;
    uint64_t found; /* accounts and addresses elsewhere, as often as they were met */
    uint64_t *seen,
        again; /* hashes of the addresses that were looked up: a table, half empty; how often one came again */
    unsigned seen_n, seen_cap;
    unsigned lookups, lookups_max;
    struct journal_scope journal; /* while steps run */
    bool is_sweeping;             /* likewise: some targets may have been removed */
    bool journaled;               /* mail of some that were met is copied */
    bool locked;                  /* a locked account was met */
    bool hidden;                  /* a hidden account was met */
    bool room;                    /* somebody can take it: not all are full */
    bool allowance;               /* somebody can take it as postmaster */
    bool jammed;                  /* a full account was met, for which no more copies can wait or be bounced */
    uint64_t home;                /* hash of the domain of the address itself */
    bool elsewhere;               /* the address itself is in no domain of ours */
    bool truncated;
    bool no_first_user;    /* treat the postmaster as STORE_FORMAT_SAFE_DEFAULTS does, in any format */
    bool lacks_postmaster; /* the search for a postmaster has found nobody */
    struct resolve_foreign *foreign;
    struct slice watched; /* is this address met? */
    bool met;
    struct list_gate *gate;         /* NULL: every list is entered */
    uint64_t denied;                /* lists that the gate did not admit the sender to */
    const struct list_gate *wanted; /* only its sender is looked for, and sets `met` */
};

/* ---- what was found ---- */

/* In order, each once. */
static void accounts_sort(struct store_list *l)
{
    unsigned n = 0;
    if (l->n > 1)
        qsort(l->accounts, l->n, sizeof *l->accounts, order_u64);
    for (unsigned i = 0; i < l->n; i++)
        if (i == 0 || l->accounts[i] != l->accounts[n - 1])
            l->accounts[n++] = l->accounts[i];
    l->n = n;
    l->truncated = l->truncated || n > l->max;
}

static void account_keep(struct store_list *l, uint64_t id, struct slice address)
{
    l->journaled = l->journaled || journal_scope_has(&l->journal, address);
    if (l->n == l->cap) {
        accounts_sort(l);
        if (l->n >= l->cap / 2) {
            l->cap = l->cap ? 2 * l->cap : 16;
            l->accounts = mem_realloc(l->accounts, l->cap * sizeof *l->accounts);
        }
    }
    l->accounts[l->n++] = id;
    l->found++;
}

/* An operator's forward for a user who cannot log in, and so cannot make room. The copy that it keeps waits in the queue. */
static bool forwards_when_full(struct store_view *v, const struct store_account *a)
{
    struct store_sieve sieve;
    struct store_forward forward;
    return !account_logs_in(a->state) && store_view_format(v) >= STORE_FORMAT_WAITING &&
           store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = a->id}, &sieve) == 0 &&
           sieve.forward && store_forward_get(v, sieve.forward, &forward) == 0 && !forward.by_user;
}

static void foreign_add(struct store_list *l, struct slice address);

/* A caller that takes no remote addresses delivers nothing, and asks whose address it is. */
static bool staged_add(struct store_list *l, struct store_view *v, const struct store_account *a, struct slice named)
{
    struct slice source = l->foreign && l->watched.n == 0 ? store_staged_address(v, a) : SLICE_LITERAL("");
    if (source.n == 0)
        return false;
    bool keeps_detail = slice_eq(address_domain(named), address_domain(source)) &&
                        store_address_extends(v, named, source) && store_old_server_takes(v, named);
    l->journaled = l->journaled || journal_scope_has(&l->journal, a->address);
    foreign_add(l, keeps_detail ? named : source);
    return true;
}

static void account_add(struct store_list *l, struct store_view *v, uint64_t id, struct slice named)
{
    struct store_account a;
    if (store_account_get(v, id, &a)) {
        l->hidden |= store_account_is_hidden(v, id);
        return;
    }
    if (a.state == ACCOUNT_LOCKED) {
        l->locked = true;
        return;
    }
    if (staged_add(l, v, &a, named))
        return;
    bool has_room = store_account_has_room(v, &a);
    l->room = l->room || has_room || forwards_when_full(v, &a);
    l->allowance |= has_room || (!l->allowance && store_account_within_allowance(v, &a));
    l->jammed |= !has_room && store_waiting_jammed(v, id);
    account_keep(l, id, a.address);
}

static bool foreign_has(const struct resolve_foreign *f, struct slice address)
{
    return split_has(slice_make(f->text, f->n), 0, address);
}

static void foreign_add(struct store_list *l, struct slice address)
{
    struct resolve_foreign *f = l->foreign;
    l->found++;
    l->room = true;
    l->journaled = l->journaled || (l->journal.on && l->journal.of.n == 0);
    if (f && foreign_has(f, address))
        return;
    if (!f || address.n + 1 > sizeof f->text - f->n) {
        l->truncated = true;
        return;
    }
    memcpy(f->text + f->n, address.p, address.n);
    f->text[f->n + address.n] = 0;
    f->n += address.n + 1;
    f->count++;
}

/* ---- steps ---- */

static void step_push(struct store_list *l, enum step_kind kind, struct slice text)
{
    struct step *s = mem_alloc(sizeof *s + text.n);
    *s = (struct step){
        .below = l->next, .kind = kind, .before = l->found, .again = l->again, .denied = l->denied, .n = text.n};
    if (text.n)
        memcpy(s->text, text.p, text.n);
    l->next = s;
}

static void seen_put(struct store_list *l, uint64_t hash)
{
    unsigned at = (unsigned)hash & (l->seen_cap - 1);
    while (l->seen[at])
        at = (at + 1) & (l->seen_cap - 1);
    l->seen[at] = hash;
}

static void seen_grow(struct store_list *l)
{
    uint64_t *old = l->seen;
    unsigned n = l->seen_cap;
    l->seen_cap = n ? 2 * n : 16;
    l->seen = mem_zalloc(l->seen_cap * sizeof *l->seen);
    for (unsigned i = 0; i < n; i++)
        if (old[i])
            seen_put(l, old[i]);
    mem_free(old);
}

static bool is_new(struct store_list *l, struct slice address)
{
    uint64_t hash = checksum64(address) | 1;
    if (2 * l->seen_n >= l->seen_cap)
        seen_grow(l);
    for (unsigned at = (unsigned)hash & (l->seen_cap - 1); l->seen[at]; at = (at + 1) & (l->seen_cap - 1))
        if (l->seen[at] == hash) {
            l->again++;
            return false;
        }
    seen_put(l, hash);
    l->seen_n++;
    return true;
}

/* The targets belong to the domain of `owner`. */
static void targets_push(struct store_list *l, struct slice owner, struct slice targets)
{
    if (l->foreign && checksum64(address_domain(owner)) != l->home)
        l->foreign->crossed = true;
    step_push(l, STEP_TARGETS, targets);
}

/* ---- everyone in a domain (store/everyone.h) ---- */

static void everyone_push(struct store_list *l, struct slice domain)
{
    uint8_t *start = arena_alloc(&l->arena, domain.n + 1);
    start[0] = '@';
    memcpy(start + 1, domain.p, domain.n);
    step_push(l, STEP_EVERYONE, slice_make(start, domain.n + 1));
}

static bool everyone_has_sender(const struct list_gate *gate, struct store_view *v, struct slice domain)
{
    struct store_account a;
    return gate->sender == LIST_SENDER_USER && store_account_get(v, gate->account, &a) == 0 &&
           slice_eq(store_domain_primary(v, address_domain(a.address)), domain) && store_everyone_has(v, a.id);
}

/* A domain rename moves users only from the old name to the new one, so none is missed if the old name comes first. */
static void everyone_begin(struct store_list *l, struct store_view *v, struct slice domain)
{
    struct store_domain_rename rename;
    if (l->wanted) {
        l->met = l->met || everyone_has_sender(l->wanted, v, domain);
    } else if (l->watched.n == 0 && is_new(l, domain)) {
        everyone_push(l, domain);
        if (store_domain_rename_get(v, &rename) && slice_eq(rename.to, domain))
            everyone_push(l, rename.from);
    }
}

struct piece {
    struct store_list *list;
    struct store_view *view;
    unsigned n;
};

static bool member_see(void *arg, const struct store_account *a)
{
    struct piece *p = arg;
    if (store_everyone_has(p->view, a->id))
        account_add(p->list, p->view, a->id, a->address);
    p->list->truncated |= p->list->lookups++ >= p->list->lookups_max;
    if (++p->n == EVERYONE_PIECE)
        step_push(p->list, STEP_EVERYONE, a->address);
    return p->n < EVERYONE_PIECE;
}

static void everyone_go_on(struct store_list *l, struct store_view *v, struct slice after)
{
    struct piece piece = {l, v, 0};
    struct slice domain = slice_from(after, slice_find(after, '@') + 1);
    struct slice primary = store_domain_primary(v, domain);
    store_account_each(v, domain, after, member_see, &piece);
    if (piece.n < EVERYONE_PIECE && !slice_eq(primary, domain) && is_new(l, primary)) /* renamed meanwhile */
        everyone_push(l, primary);
}

/* Begins with everyone, if that is among the alias's targets. Returns the others. */
static struct slice everyone_take(struct store_list *l, struct store_view *v, struct slice alias, struct slice targets)
{
    if (slice_find(targets, '*') == targets.n)
        return targets;
    uint8_t *others = arena_alloc(&l->arena, targets.n + 1);
    size_t n = 0;
    for (struct slice target; targets.n > 0; targets = slice_from(targets, target.n + 1)) {
        target = slice_first(targets, slice_find(targets, 0));
        if (store_target_is_everyone(v, alias, target)) {
            everyone_begin(l, v, store_domain_primary(v, address_domain(target)));
        } else {
            memcpy(others + n, target.p, target.n);
            n += target.n;
            others[n++] = 0;
        }
    }
    return slice_make(others, n);
}

/* ---- addresses ---- */

/* The user or the alias of this name. */
static bool name_look_up(struct store_list *l, struct store_view *v, struct slice address)
{
    struct address_record record;
    if (!address_find(v, address, &record))
        return false;
    if (record.kind == ADDRESS_USER && l->wanted)
        l->met = l->wanted->sender == LIST_SENDER_USER && record.account == l->wanted->account;
    else if (record.kind == ADDRESS_USER)
        account_add(l, v, record.account, address);
    else if (!l->gate || list_gate_admits(l->gate, v, &l->arena, address))
        targets_push(l, address, everyone_take(l, v, address, record.targets));
    else
        l->denied++;
    return true;
}

/* What nobody else of the domain gets. */
static void catch_all(struct store_list *l, struct store_view *v, struct slice address)
{
    struct store_domain d;
    if (store_domain_find(v, address_domain(address), &d) == 0 && d.catch_all.n && !slice_eq(d.catch_all, address))
        targets_push(l, address, d.catch_all);
}

static void look_up(struct store_list *l, struct store_view *v, struct slice address)
{
    address = store_address_primary(v, &l->arena, address);
    if (l->watched.n && slice_eq(address, l->watched)) {
        l->met = true;
        return;
    }
    if (store_domain_place(v, address_domain(address)) != DOMAIN_HERE || !is_new(l, address))
        return;
    if (l->lookups == 0)
        l->home = checksum64(address_domain(address));
    if (l->lookups++ >= l->lookups_max) {
        l->truncated = true; /* nobody is left out silently */
        return;
    }
    l->journaled = l->journaled || journal_scope_has(&l->journal, address);
    if (!l->wanted && l->watched.n == 0 && address_is_abuse(address))
        step_push(l, STEP_ABUSE, address);
    if (l->wanted) {
        name_look_up(l, v, address);
    } else if (address_is_postmaster(address)) {
        step_push(l, STEP_POSTMASTER, address);
        name_look_up(l, v, address);
    } else if (!name_look_up(l, v, address)) {
        if (store_old_server_takes(v, address))
            foreign_add(l, address);
        else
            catch_all(l, v, address);
    }
}

static bool postmaster_keep(struct store_list *l, struct store_view *v, uint64_t id)
{
    struct store_account a;
    if (id == 0 || store_account_get(v, id, &a))
        return false;
    l->allowance |= store_account_within_allowance(v, &a);
    account_keep(l, id, a.address);
    return true;
}

static bool has_found_since(const struct store_list *l, const struct step *s)
{
    return l->found > s->before || (l->again > s->again && l->found > 0); /* who has it already, maybe */
}

static bool was_denied_since(const struct store_list *l, const struct step *s)
{
    return l->denied > s->denied || (l->again > s->again && l->denied > 0);
}

/* RFC 2142 section 4. */
static void abuse_go_on(struct store_list *l, struct store_view *v, const struct step *s)
{
    if (has_found_since(l, s) || was_denied_since(l, s))
        return;
    AUTO_BUF postmaster = {};
    buf_append_str(&postmaster, "postmaster@");
    buf_append_slice(&postmaster, address_domain(slice_make(s->text, s->n)));
    l->no_first_user = true;
    look_up(l, v, buf_slice(&postmaster));
}

/* RFC 5321 4.5.1: mail for postmaster is taken within the allowance over quota. But mail that the domain's own postmaster list
 * refuses is not for the cluster's postmaster to read. */
static void postmaster_go_on(struct store_list *l, struct store_view *v, const struct step *s)
{
    struct slice address = slice_make(s->text, s->n), domain = address_domain(address), value, named;
    bool somebody = has_found_since(l, s);
    bool takes_any_user = !l->no_first_user && store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS;
    if (s->kind == STEP_POSTMASTER && !somebody) {
        if (was_denied_since(l, s))
            return;
        step_push(l, STEP_SETTING, address);
        if (store_setting_get(v, SLICE_LITERAL("postmaster"), &value) == 0 && address_check(&l->arena, value, &named) &&
            is_new(l, named))
            name_look_up(l, v, named);
    } else if (somebody || postmaster_keep(l, v, store_postmaster_administrator(v, domain)) ||
               (takes_any_user && postmaster_keep(l, v, store_postmaster_first_user(v, domain)))) {
        l->room |= l->allowance;
    } else {
        l->lacks_postmaster = true;
        if (takes_any_user)
            catch_all(l, v, address);
    }
}

static void target_take(struct store_list *l, struct store_view *v, struct slice target)
{
    if (l->is_sweeping && l->lookups > 0 && !store_target_follow(v, &l->arena, &target))
        return;
    if (store_domain_place(v, address_domain(target)) == DOMAIN_HERE)
        look_up(l, v, target);
    else if (l->lookups++ >= l->lookups_max)
        l->truncated = true;
    else if (l->wanted)
        l->met = store_list_gate_matches(l->wanted, target);
    else
        foreign_add(l, target);
}

static void step_run(struct store_list *l, struct store_view *v)
{
    struct step *s = l->next;
    struct slice rest = slice_from(slice_make(s->text, s->n), s->at);
    struct slice target = slice_first(rest, slice_find(rest, 0));
    s->at += target.n + 1;
    bool last = s->kind != STEP_TARGETS || s->at >= s->n;
    if (last)
        l->next = s->below;
    if (s->kind == STEP_EVERYONE)
        everyone_go_on(l, v, slice_make(s->text, s->n));
    else if (s->kind == STEP_ABUSE)
        abuse_go_on(l, v, s);
    else if (s->kind != STEP_TARGETS)
        postmaster_go_on(l, v, s);
    else if (target.n)
        target_take(l, v, target);
    if (last)
        mem_free(s);
    arena_reset(&l->arena);
}

/* True: there is more. */
static bool steps_run(struct store_list *l, struct store_view *v, unsigned lookups)
{
    l->journal = journal_scope_get(v);
    l->is_sweeping = store_setting_get(v, SWEEP_SETTING, &(struct slice){0}) == 0;
    for (unsigned end = l->lookups + lookups; l->next && !l->truncated && !l->met && l->lookups < end;)
        step_run(l, v);
    return l->next && !l->truncated && !l->met;
}

/* ---- for the owner ---- */

static void list_init(struct store_list *l, struct store_view *v, struct slice address, unsigned max,
                      struct resolve_foreign *foreign)
{
    struct slice canonical, domain = address_domain(address);
    *l = (struct store_list){.max = max, .lookups_max = LOOKUPS_MAX, .foreign = foreign};
    if (foreign) {
        foreign->n = foreign->count = 0;
        foreign->crossed = false;
    }
    if (slice_find(address, '@') == address.n && address_is_postmaster(address))
        step_push(l, STEP_POSTMASTER, address);
    else if (domain.n && store_domain_place(v, domain) != DOMAIN_HERE)
        l->elsewhere = true;
    else if (address_check(&l->arena, address, &canonical))
        step_push(l, STEP_TARGETS, canonical);
}

static void list_close(struct store_list *l)
{
    for (struct step *s; (s = l->next);) {
        l->next = s->below;
        mem_free(s);
    }
    mem_free(l->accounts);
    mem_free(l->seen);
    arena_close(&l->arena);
}

static enum resolve verdict(struct store_list *l)
{
    accounts_sort(l);
    /* Nobody's copy is lost silently: the sender tries again, and somebody sees it. */
    enum resolve r = l->elsewhere   ? RESOLVE_FOREIGN
                     : l->truncated ? RESOLVE_MANY
                     : l->hidden    ? RESOLVE_HIDDEN
                     : l->found > 0 ? l->room && !l->jammed ? RESOLVE_LOCAL : RESOLVE_OVERQUOTA
                     : l->locked    ? RESOLVE_LOCKED
                                    : RESOLVE_UNKNOWN;
    if (l->foreign && r != RESOLVE_LOCAL)
        l->foreign->n = l->foreign->count = 0;
    if (r != RESOLVE_LOCAL)
        l->n = 0;
    return r;
}

enum resolve store_resolve(struct store_view *v, struct slice address, uint64_t *accounts, unsigned max, unsigned *n_r,
                           struct resolve_foreign *foreign)
{
    return store_resolve_gated(v, address, NULL, accounts, max, n_r, foreign);
}

enum resolve store_resolve_gated(struct store_view *v, struct slice address, struct list_gate *gate, uint64_t *accounts,
                                 unsigned max, unsigned *n_r, struct resolve_foreign *foreign)
{
    struct store_list l;
    list_init(&l, v, address, max, foreign);
    l.gate = gate;
    steps_run(&l, v, UINT32_MAX / 2);
    enum resolve r = verdict(&l);
    if (l.n)
        memcpy(accounts, l.accounts, l.n * sizeof *accounts);
    *n_r = l.n;
    list_close(&l);
    return r;
}

bool store_postmaster_is_missing(struct store_view *v, struct slice domain)
{
    struct store_list l;
    AUTO_BUF address = {};
    buf_append_str(&address, domain.n > 0 ? "postmaster@" : "postmaster");
    buf_append_slice(&address, domain);
    list_init(&l, v, buf_slice(&address), 1, NULL);
    l.no_first_user = true;
    steps_run(&l, v, UINT32_MAX / 2);
    enum resolve r = verdict(&l);
    list_close(&l);
    return r == RESOLVE_UNKNOWN || r == RESOLVE_LOCKED;
}

struct store_list *store_list_begin(struct store_view *v, struct slice address, unsigned max,
                                    struct resolve_foreign *foreign)
{
    struct store_list *l = mem_alloc(sizeof *l);
    list_init(l, v, address, max, foreign);
    l->lookups_max = LOOKUPS_LIST_MAX;
    return l;
}

void store_list_gate_set(struct store_list *l, struct list_gate *gate)
{
    l->gate = gate;
}

bool list_contains_sender(struct store_view *v, struct slice address, struct list_gate *gate)
{
    struct store_list l;
    list_init(&l, v, address, 0, NULL);
    l.wanted = gate;
    l.lookups_max = gate->lookups;
    steps_run(&l, v, UINT32_MAX / 2);
    gate->lookups = l.truncated ? 0 : gate->lookups - l.lookups;
    gate->exhausted |= l.truncated;
    bool met = l.met;
    list_close(&l);
    return met;
}

bool store_list_go_on(struct store_list *l, struct store_view *v)
{
    return steps_run(l, v, LOOKUPS_PIECE);
}

bool store_list_awaits_postmaster(const struct store_list *l)
{
    return l->lacks_postmaster && l->found == 0 && l->denied == 0;
}

bool store_list_journaled(const struct store_list *l)
{
    return l->journaled;
}

enum resolve store_list_end(struct store_list **l_r, uint64_t **accounts_r, unsigned *n_r)
{
    struct store_list *l = *l_r;
    enum resolve r = verdict(l);
    *n_r = l->n;
    *accounts_r = l->n ? l->accounts : NULL;
    if (l->n)
        l->accounts = NULL;
    list_close(l);
    mem_free(l);
    *l_r = NULL;
    return r;
}

bool store_alias_loops(struct store_view *v, struct slice alias, struct slice target)
{
    struct resolve_foreign elsewhere;
    struct store_list l;
    struct arena a = {0};
    list_init(&l, v, target, UINT32_MAX, &elsewhere);
    if (address_check(&a, alias, &l.watched)) {
        l.watched = store_address_primary(v, &a, l.watched);
        steps_run(&l, v, UINT32_MAX / 2);
    }
    bool met = l.met;
    arena_close(&a);
    list_close(&l);
    return met;
}
