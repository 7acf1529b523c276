/* Chooses an entry's primary address among the values of its address attribute, which are a set (RFC 4511 4.1.7).
 *
 * The choice depends only on the store and the snapshot, so the syncs of sibling domains agree on it. */
#include "node/identity/directory/sync/internal.h"
#include "node/core/runtime/address.h"
#include "protocol/admin/invisible.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/everyone.h"

#include <ctype.h>

/* The highest rank wins, and then the first address in bytewise order. */
enum {
    RANK_REMOTE,
    RANK_INVALID, /* freezes the entry, instead of locking its account */
    RANK_OTHER_DOMAIN,
    /* Bits, for an address that a sync of this entry can create. */
    RANK_USABLE = 1 << 2,
    RANK_LIKE_NAME = 1 << 3,
    RANK_ADOPTS = 1 << 4,
    RANK_FREE = 1 << 5,
    RANK_SAME_DOMAIN = 1 << 6,
    RANK_PRESENT = 1 << 7,
};

struct entry_address planner_address(struct planner *p, struct slice given)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct err_detail e;
    struct entry_address a = {.given = given, .class = ADDRESS_BAD};
    if (slice_find(given, 0) < given.n || invisible_check(given, INVISIBLE_LINE, "the address", &e) ||
        !store_address_form(p->arena, slice_str(address_to_store(p->view, given, ascii)), &a.canonical) ||
        target_is_wildcard(a.canonical))
        return a;
    a.canonical = store_address_primary(p->view, p->arena, a.canonical);
    if (!slice_eq(address_domain(a.canonical), slice_str(p->options->domain)))
        a.class = ADDRESS_FOREIGN;
    else if (!slice_istarts(a.canonical, SLICE_LITERAL(RESERVED_PREFIX)))
        a.class = ADDRESS_SERVED;
    return a;
}

bool planner_alias_is(const struct planner *p, struct slice address, const char *kind, const char *id)
{
    struct slice mark = attribute_value(p->view, owner_alias(address), ATTRIBUTE_DIRECTORY_ALIAS);
    size_t space = slice_find(mark, ' ');
    return id && mark.p && slice_eq(slice_from(mark, space + 1), slice_str(id)) &&
           (!kind || slice_eq(slice_first(mark, space), slice_str(kind)));
}

/* Does another enabled entry have the address too, as with info@? */
static bool is_shared(struct planner *p, const struct subject *s, struct slice address)
{
    for (struct subject *t = p->first_subject; t && !p->primaries_loaded; t = t->next)
        for (size_t i = 0; i < t->entry->record.primary_n && !t->status; i++) {
            struct entry_address a = planner_address(p, t->entry->record.addresses[i]);
            const void *other = hash_table_get(&p->primaries, a.canonical);
            if (a.class != ADDRESS_BAD)
                hash_table_put(&p->primaries, a.canonical, other && other != t ? (void *)p : t);
        }
    p->primaries_loaded = true;
    const void *named_by = hash_table_get(&p->primaries, address);
    return named_by && named_by != s;
}

static int letter_next(struct slice *text)
{
    while (text->n) {
        uint8_t c = text->p[0];
        *text = slice_from(*text, 1);
        if (isalnum(c) || c > 0x7f)
            return tolower(c);
    }
    return 0;
}

/* Such as ann.lee@ for "cn=Ann Lee,dc=example". */
static bool is_like_name(const struct subject *s, struct slice address)
{
    struct slice rdn = slice_first(s->entry->key, slice_find(s->entry->key, ','));
    struct slice name = slice_from(rdn, slice_find(rdn, '=') + 1);
    struct slice local = slice_first(address, slice_find(address, '@'));
    for (;;) {
        int c = letter_next(&name);
        if (c != letter_next(&local))
            return false;
        if (c == 0)
            return true;
    }
}

static unsigned availability_rank(struct planner *p, const struct subject *s, const struct user *u,
                                  struct slice address)
{
    struct store_account account;
    struct slice targets;
    if (is_shared(p, s, address))
        return 0;
    if (store_account_find(p->view, address, &account) == 0) {
        bool local = attribute_value(p->view, owner_account(account.id), ATTRIBUTE_DIRECTORY_ID).n == 0;
        return local && !u && !s->entry->group ? RANK_FREE | RANK_ADOPTS : 0;
    }
    bool taken = store_alias_find(p->view, address, &targets) == 0 && !planner_alias_is(p, address, NULL, s->id);
    return taken ? 0 : RANK_FREE;
}

/* Is it the address of the entry's account or list? */
static bool is_present(const struct planner *p, const struct subject *s, struct slice address)
{
    struct store_account account;
    if (s->entry->group)
        return planner_alias_is(p, address, DIRECTORY_ALIAS_LIST, s->id);
    return s->id && store_account_find(p->view, address, &account) == 0 &&
           slice_eq(attribute_value(p->view, owner_account(account.id), ATTRIBUTE_DIRECTORY_ID), slice_str(s->id));
}

static unsigned rank(struct planner *p, const struct subject *s, const struct user *u, const struct entry_address *a)
{
    if (a->class == ADDRESS_BAD)
        return RANK_INVALID;
    if (a->class == ADDRESS_FOREIGN && store_domain_place(p->view, address_domain(a->canonical)) == DOMAIN_OUTSIDE)
        return RANK_REMOTE;
    const struct sibling *sibling = a->class == ADDRESS_FOREIGN ? planner_sibling(p, a->canonical) : NULL;
    if (a->class == ADDRESS_FOREIGN && !sibling)
        return RANK_OTHER_DOMAIN;
    /* A sibling with other filters may have lost sight of the entry. */
    bool at_home = u && !(u->sibling && !u->sibling->same_entries && planner_is_absent(p, u)) &&
                   slice_eq(address_domain(a->canonical), address_domain(u->account.address));
    if ((!u || at_home) && is_present(p, s, a->canonical))
        return RANK_PRESENT + !sibling;
    if (sibling && !sibling->same_entries && !at_home)
        return RANK_OTHER_DOMAIN;
    return RANK_USABLE | (at_home ? RANK_SAME_DOMAIN : 0) | availability_rank(p, s, u, a->canonical) |
           (is_like_name(s, a->canonical) ? RANK_LIKE_NAME : 0);
}

struct entry_address planner_primary(struct planner *p, const struct subject *s, const struct user *u)
{
    const struct ldap_record *r = &s->entry->record;
    struct entry_address best = {.class = ADDRESS_NONE};
    unsigned best_rank = 0;
    for (size_t i = 0; i < r->primary_n; i++) {
        struct entry_address a = planner_address(p, r->addresses[i]);
        unsigned a_rank = r->primary_n > 1 ? rank(p, s, u, &a) : 0;
        if (i == 0 || a_rank > best_rank || (a_rank == best_rank && slice_cmp(a.canonical, best.canonical) < 0)) {
            best = a;
            best_rank = a_rank;
        }
    }
    return best;
}
