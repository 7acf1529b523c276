/* Lookup of the accounts of a user's domain. Any thread. */
#include "node/identity/sharing/colleagues.h"

#include "base/mem.h"
#include "node/core/settings/settings.h"
#include "node/identity/sharing/room.h"
#include "protocol/admin/display_name.h"
#include "store/account_names.h"
#include "store/address.h"
#include "store/attributes.h"
#include "store/domains.h"
#include "store/everyone.h"
#include "store/send_as.h"
#include "store/subaddress.h"
#include "store/user_addresses.h"

enum { ALIAS_SEARCH_STEPS = 20000 };

static struct slice domain_of(struct store_view *v, const struct store_account *a)
{
    return store_domain_primary(v, address_domain(a->address));
}

static struct slice without_scheme(struct slice address)
{
    slice_iskip(&address, "mailto:");
    return address;
}

bool colleague_is(struct store_view *v, uint64_t user, uint64_t other)
{
    struct store_account a;
    struct store_account b;
    return store_account_get(v, user, &a) == 0 && store_account_get(v, other, &b) == 0 &&
           slice_eq(domain_of(v, &a), domain_of(v, &b));
}

/* Follows the first target of each alias. store_resolve would not find an account that is full or locked. */
static bool first_account_find(struct store_view *v, struct arena *a, struct slice address,
                               struct store_account *found_r)
{
    enum { LOOKUPS_MAX = 20 };
    for (unsigned i = 0; i < LOOKUPS_MAX; i++) {
        struct slice targets;
        if (store_account_find(v, address, found_r) == 0)
            return true;
        if (store_alias_find(v, address, &targets) == 0) {
            address = slice_first(targets, slice_find(targets, 0));
            continue;
        }
        address = store_address_owner(v, address, arena_alloc(a, SUBADDRESS_MAX));
        if (address.n == 0)
            return false;
    }
    return false;
}

bool colleague_find(struct store_view *v, uint64_t user, struct slice address, struct store_account *found_r)
{
    AUTO_ARENA a = {};
    /* Where another domain's alias leads is that domain's secret. */
    return store_address_form(&a, without_scheme(address), &address) && first_account_find(v, &a, address, found_r) &&
           colleague_is(v, user, found_r->id) &&
           (found_r->id == user || slice_eq(store_domain_primary(v, address_domain(address)), domain_of(v, found_r))) &&
           store_text_leads_only_to(v, address, found_r);
}

bool colleague_address_form(struct store_view *v, struct arena *a, uint64_t user, struct slice address,
                            struct slice *form_r)
{
    struct store_account own;
    if (store_account_get(v, user, &own) != 0 || !store_address_form(a, without_scheme(address), &address))
        return false;
    *form_r = store_address_primary(v, a, address);
    return slice_eq(address_domain(*form_r), domain_of(v, &own));
}

struct listing {
    struct store_view *view;
    uint64_t user;
    bool shows_people;
    bool (*each)(void *arg, const struct store_account *a);
    void *arg;
    bool has_stopped;
};

static struct listing listing_make(struct store_view *v, uint64_t user)
{
    return (struct listing){.view = v, .user = user, .shows_people = setting_equals(v, SETTING_JMAP_PRINCIPALS, "yes")};
}

static bool listing_has(const struct listing *l, const struct store_account *a)
{
    return a->id == l->user || (a->state != ACCOUNT_LOCKED && !store_account_is_leaver(l->view, a->id) &&
                                (l->shows_people || room_get(l->view, a->id, NULL)));
}

bool colleague_is_listed(struct store_view *v, uint64_t user, const struct store_account *other)
{
    const struct listing l = listing_make(v, user);
    return colleague_is(v, user, other->id) && listing_has(&l, other);
}

static bool listing_add(void *arg, struct slice, uint64_t account)
{
    struct listing *l = arg;
    struct store_account a;
    l->has_stopped = store_account_get(l->view, account, &a) == 0 && listing_has(l, &a) && !l->each(l->arg, &a);
    return !l->has_stopped;
}

void colleague_each(struct store_view *v, uint64_t user, struct slice after,
                    bool (*each)(void *arg, const struct store_account *a), void *arg)
{
    struct store_account a;
    struct store_domain_rename rename;
    struct listing l = listing_make(v, user);
    l.each = each;
    l.arg = arg;
    if (store_account_get(v, user, &a) != 0)
        return;
    struct slice domain = domain_of(v, &a);
    bool is_past_domain = after.n && !slice_eq(address_domain(after), domain);
    if (!is_past_domain)
        store_user_address_each(v, domain, after, listing_add, &l);
    if (!l.has_stopped && store_domain_rename_get(v, &rename) && slice_eq(rename.to, domain))
        store_user_address_each(v, rename.from, is_past_domain ? after : SLICE_LITERAL(""), listing_add, &l);
}

struct slice colleague_name(struct store_view *v, const struct store_account *a)
{
    struct slice name;
    return store_attribute_get(v, owner_account(a->id), SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), &name) == 0 ? name
                                                                                                           : a->address;
}

bool calendar_address_is(struct store_view *v, const struct store_account *a, struct slice address)
{
    address = without_scheme(address);
    return slice_find(address, 0) == address.n && store_text_leads_only_to(v, address, a);
}

struct address_search {
    struct store_view *view;
    const struct store_account *account;
    void (*each)(void *arg, struct slice address);
    void *arg;
};

static bool address_add(void *arg, struct slice address)
{
    const struct address_search *s = arg;
    if (calendar_address_is(s->view, s->account, address))
        s->each(s->arg, address);
    return true;
}

void calendar_address_each(struct store_view *v, const struct store_account *a,
                           void (*each)(void *arg, struct slice address), void *arg)
{
    store_send_as_each(v, a->id, ALIAS_SEARCH_STEPS, address_add, &(struct address_search){v, a, each, arg});
}
