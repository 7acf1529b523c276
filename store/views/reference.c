/* Follows references through the history of addresses (store/reference.h). Any thread. */
#include "store/reference.h"

#include "store/address_release.h"
#include "store/domain_place.h"
#include "store/tables/address_history_schema.h"
#include "store/tables/ownership_schema.h"
#include "store/tables/removal_schema.h"
#include "store/tables/script_dates.h"
#include "store/tables/sieve_schema.h"
#include "store/tables/text.h"
#include "store/views/address.h"

static bool has_moved(struct table_reader t, struct slice domain)
{
    struct key k;
    struct slice primary;
    return ownership_lookup(t, domain).epoch > 0 ||
           table_string(t, TABLE_OWNERSHIP, key_domain_setting(&k, OWNERSHIP_ALIAS, domain), &primary);
}

/* Format 7 recorded only that a name was dropped, which a move to a paired cluster does too. */
static struct freed_name domain_freed(struct store_view *v, struct slice domain, int64_t since_ms)
{
    const struct table_reader t = view_reader(v);
    const struct freed_name freed = freed_name_get(t, domain);
    const struct address_history h = address_history_of_name(t, domain);
    const bool is_back =
        store_domain_place(v, domain) == DOMAIN_HERE && address_history_id(t, domain_primary(t, domain)) == h.holder;
    const int64_t dropped_ms = (int64_t)(is_back ? h.other : h.last);
    if (freed.last_ms > since_ms || dropped_ms <= since_ms || has_moved(t, domain))
        return freed;
    return (struct freed_name){.last_ms = dropped_ms};
}

bool store_domain_was_freed(struct store_view *v, struct slice domain, int64_t since_ms)
{
    const struct freed_name freed = domain_freed(v, domain, since_ms);
    return freed.last_ms > since_ms &&
           (freed.other_ms > since_ms || !slice_eq(store_domain_primary(v, domain), freed.successor));
}

/* What a paired cluster has reported about the address. A successor gets the address's +detail. */
static struct freed_name paired_freed(struct store_view *v, struct arena *a, struct slice address, int64_t since_ms)
{
    uint8_t base[SUBADDRESS_MAX];
    const struct table_reader t = view_reader(v);
    for (struct slice name = address; name.n > 0; name = address_strip(t, name, base)) {
        struct freed_name freed = freed_name_get(t, name);
        if (freed.last_ms <= since_ms)
            continue;
        if (freed.successor.n > 0) {
            const size_t at = slice_find(freed.successor, '@');
            AUTO_BUF text = {};
            buf_append_slice(&text, slice_first(freed.successor, at));
            buf_append_slice(&text, slice_from(slice_first(address, slice_find(address, '@')), slice_find(name, '@')));
            buf_append_slice(&text, slice_from(freed.successor, at));
            freed.successor = arena_copy(a, buf_slice(&text));
        }
        return freed;
    }
    return (struct freed_name){};
}

/* The last change of the domain's name, or else of a paired cluster's address. Its successor is an address. */
static struct freed_name freed_since(struct store_view *v, struct arena *a, struct slice address, int64_t since_ms)
{
    struct key k;
    struct freed_name freed = domain_freed(v, address_domain(address), since_ms);
    if (freed.successor.n > 0)
        freed.successor = arena_copy(a, address_at(&k, address, freed.successor));
    if (store_domain_place(v, address_domain(address)) == DOMAIN_HERE)
        return freed;
    const struct freed_name reported = paired_freed(v, a, address, since_ms);
    return reported.last_ms > since_ms && (freed.last_ms <= since_ms || reported.last_ms <= freed.last_ms) ? reported
                                                                                                           : freed;
}

/* Only the user or alias that the address names counts: the sweep looks after an alias's targets. The history also records new
 * targets of an alias, so an alias must have been released too. */
static bool has_passed_on(struct store_view *v, struct arena *a, struct slice address, struct slice written_domain,
                          int64_t since_ms)
{
    struct key k;
    struct store_account account;
    const struct table_reader t = view_reader(v);
    const struct address_path path = address_path_find(t, a, store_address_primary(v, a, address));
    const bool is_here = store_domain_place(v, address_domain(address)) == DOMAIN_HERE;
    const uint64_t holder = path.account && store_account_get(v, path.account, &account) == 0
                                ? address_holder(t, account.id, account.created_ms)
                                : 0;
    for (const struct slice *hop = path.hops; hop < path.hops + path.n; hop++) {
        struct address_record record = {};
        const bool exists = address_get(v, *hop, &record) == 0;
        const struct address_history h = address_history_get(t, *hop);
        const uint64_t changed = !holder ? h.ended : holder == h.holder ? h.other : h.last;
        if ((int64_t)changed > since_ms &&
            ((is_here && record.kind != ADDRESS_ALIAS) || store_address_released_alone(v, *hop) > since_ms / 1000 ||
             store_address_released_alone(v, address_at(&k, *hop, written_domain)) > since_ms / 1000))
            return true;
        if (exists)
            break;
    }
    return false;
}

bool store_reference_follow(struct store_view *v, struct arena *a, int64_t written_ms, struct slice *address)
{
    struct slice name;
    if (!address_check(a, *address, &name))
        return true;
    const struct slice written_domain = address_domain(name);
    int64_t since_ms = written_ms;
    for (unsigned hops = 0;; hops++) {
        const struct freed_name freed = freed_since(v, a, name, since_ms);
        if (freed.last_ms <= since_ms)
            break;
        if (freed.other_ms > since_ms || hops == ADDRESS_HOPS_MAX || !address_check(a, freed.successor, &name))
            return false;
        *address = name;
        since_ms = freed.last_ms - 1; /* one command of a batch can follow another within a millisecond */
    }
    return address_is_postmaster(name) || !has_passed_on(v, a, name, written_domain, written_ms);
}

/* A restored or computed address may be newer than its date says, and then the successor of that time is the wrong one. */
bool store_script_follow(struct store_view *v, struct arena *a, const struct store_script *script, struct slice written,
                         struct slice *address)
{
    struct key k;
    struct slice record;
    struct dated_script dated = {.modified_ms = script->modified_ms};
    if (view_get(v, TABLE_SCRIPT, key_u64(&k, script->version), &record))
        view_whole(v, TABLE_SCRIPT, record_dated_script_read(record, &dated.dates, &dated.text));
    const struct slice before = *address;
    const int64_t written_ms = script_date_find(&dated, written), confirmed_ms = script_confirmed_ms(&dated);
    if (store_reference_follow(v, a, written_ms, address) &&
        (slice_eq(*address, before) || dated.dates.n == 0 ||
         (written_ms > 0 && script_has_address(dated.text, written))))
        return true;
    *address = before;
    return confirmed_ms > written_ms && store_reference_follow(v, a, confirmed_ms, address);
}

bool store_target_follow(struct store_view *v, struct arena *a, struct slice *target)
{
    *target = removed_domain_follow(view_reader(v), a, *target);
    return removed_name_find(view_reader(v), a, *target).n == 0;
}
