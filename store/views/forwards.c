#include "store/forwards.h"

#include "base/domain_part.h"
#include "base/split.h"
#include "base/text.h"
#include "store/domain_place.h"
#include "store/tables/env.h"
#include "store/views/ownership.h"

/* targets: addresses separated by NUL bytes. */
static bool has_remote(struct store_view *v, struct slice targets, unsigned *used)
{
    for (; targets.n > 0; ++*used) {
        struct slice target = split_next(&targets, 0);
        if (slice_has(target, '@') && store_domain_place(v, domain_part(target)) == DOMAIN_OUTSIDE)
            return true;
    }
    return false;
}

/* Leaves the search at the address where it stopped, or at the start after the last one. */
static bool search_continue(struct store_view *v, struct store_forward_search *search, unsigned steps, unsigned *used)
{
    struct table_cursor *c = view_cursor(v, TABLE_ADDRESS);
    struct address_record r;
    struct slice key;
    struct slice value;
    bool found = false;
    bool has = cursor_seek(c, slice_make(search->key, search->key_n), &key, &value);

    for (; has && *used < steps; ++*used, has = cursor_next(c, &key, &value)) {
        found = view_whole(v, TABLE_ADDRESS, record_address_read(value, &r)) && r.kind == ADDRESS_ALIAS &&
                !view_hides_domain(v, slice_first(key, slice_find(key, 0))) && has_remote(v, r.targets, used);
        if (found)
            break;
    }
    search->key_n = has ? slice_first(key, sizeof search->key).n : 0;
    if (has)
        memcpy(search->key, key.p, search->key_n);
    view_cursor_close(c);
    return found;
}

bool store_forward_find(struct store_view *v, struct store_forward_search *search, unsigned steps)
{
    bool resumed = search->key_n > 0;
    unsigned used = 0;

    if (search_continue(v, search, steps, &used))
        return true;
    return resumed && used < steps && search_continue(v, search, steps, &used);
}
