#include "store/address_history.h"

#include "store/address.h"
#include "store/address_release.h"
#include "store/domains.h"
#include "store/tables/address_history_schema.h"
#include "store/views/address.h"

uint64_t store_address_mark(struct store_view *v, struct slice address)
{
    return address_history_get(view_reader(v), address_of_mark(address)).last;
}

bool store_address_has_passed_on(struct store_view *v, struct slice address, uint64_t mark)
{
    if (store_address_mark(v, address) <= mark)
        return false;
    AUTO_ARENA arena = {};
    struct store_account a;
    const struct table_reader t = view_reader(v);
    const struct address_path p = address_path_find(t, &arena, address);
    uint64_t holder = p.account && store_account_get(v, p.account, &a) == 0 ? address_holder(t, a.id, a.created_ms) : 0;
    bool has_passed_on = false;
    for (size_t i = 0; i < p.n; i++) {
        if (!slice_eq(domain_primary(t, address_domain(p.hops[i])), domain_primary(t, address_domain(address))))
            continue; /* its marks are not comparable */
        const struct address_history h = address_history_get(t, p.hops[i]);
        has_passed_on |= (!holder ? h.ended : holder == h.holder ? h.other : h.last) > mark;
    }
    return has_passed_on;
}

static bool name_has_passed_on(struct table_reader t, struct slice domain, uint64_t since_ms)
{
    const struct address_history h = address_history_of_name(t, domain);
    return (address_history_id(t, domain_primary(t, domain)) == h.holder ? h.other : h.last) > since_ms;
}

bool store_address_is_reassigned(struct store_view *v, struct slice address, int64_t since_ms)
{
    AUTO_ARENA arena = {};
    bool was_released = false;
    const uint64_t mark = since_ms > 0 ? (uint64_t)since_ms : 0;
    const bool is_valid = store_address_form(&arena, address, &address);
    if (is_valid && name_has_passed_on(view_reader(v), address_domain(address), mark)) {
        was_released = true;
    } else if (is_valid && store_address_has_passed_on(v, address, mark)) {
        const struct address_path p =
            address_path_find(view_reader(v), &arena, store_address_primary(v, &arena, address));
        for (size_t i = 0; i < p.n; i++)
            was_released |= store_address_released(v, p.hops[i]) > since_ms / 1000;
    }
    return was_released;
}
