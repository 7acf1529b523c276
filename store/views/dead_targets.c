/* Finds alias targets that have no recipient (store/dead_targets.h). Any thread. */
#include "store/dead_targets.h"

#include "base/split.h"
#include "store/domain_place.h"
#include "store/everyone.h"
#include "store/old_server.h"
#include "store/tables/text.h"
#include "store/views/address.h"
#include "store/views/ownership.h"

static bool is_known(struct store_view *v, struct arena *a, struct slice address)
{
    struct address_record r;
    return address_find(v, address, &r) || store_domain_place(v, address_domain(address)) != DOMAIN_HERE ||
           address_is_postmaster(address) || address_is_abuse(address) ||
           store_old_server_takes(v, store_address_primary(v, a, address));
}

bool store_target_is_dead(struct store_view *v, struct slice alias, struct slice target)
{
    AUTO_ARENA a = {};
    struct store_domain d;
    bool live = is_known(v, &a, target) || store_target_is_everyone(v, alias, target) ||
                (store_domain_find(v, store_domain_primary(v, address_domain(target)), &d) == 0 && d.catch_all.n > 0 &&
                 is_known(v, &a, d.catch_all));
    return !live;
}

struct walk {
    struct store_view *v;
    unsigned used;
    bool (*each)(void *arg, struct slice alias, unsigned live, unsigned dead);
    void *arg;
};

static bool is_finding(struct walk *w, struct slice key, struct slice value)
{
    struct address_record r;
    AUTO_BUF alias = {};
    unsigned counts[2] = {0};
    if (!view_whole(w->v, TABLE_ADDRESS, record_address_read(value, &r)) || r.kind != ADDRESS_ALIAS ||
        view_hides_domain(w->v, slice_first(key, slice_find(key, 0))))
        return false;
    buf_append_slice(&alias, slice_from(key, slice_find(key, 0) + 1));
    buf_append_byte(&alias, '@');
    buf_append_slice(&alias, slice_first(key, slice_find(key, 0)));
    for (struct slice rest = r.targets; rest.n > 0; w->used++) {
        struct slice target = split_next(&rest, 0);
        counts[store_target_is_dead(w->v, buf_slice(&alias), target)]++;
    }
    return w->each(w->arg, buf_slice(&alias), counts[false], counts[true]);
}

static void position_set(struct store_forward_search *search, struct slice key)
{
    search->key_n = slice_first(key, sizeof search->key).n;
    if (key.n > 0)
        memcpy(search->key, key.p, search->key_n);
}

void store_dead_targets_search(struct store_view *v, struct store_forward_search *search, unsigned steps,
                               bool (*each)(void *arg, struct slice alias, unsigned live, unsigned dead), void *arg)
{
    struct walk w = {.v = v, .each = each, .arg = arg};
    const struct store_forward_search begun = *search;
    const struct slice start = slice_make(begun.key, begun.key_n);
    struct table_cursor *c = view_cursor(v, TABLE_ADDRESS);
    struct slice key;
    struct slice value;
    bool found = false;
    for (int wrapped = 0; wrapped < 2 && w.used < steps; wrapped++) {
        bool has = cursor_seek(c, wrapped ? slice_make(NULL, 0) : start, &key, &value);
        for (; has && w.used < steps && (!wrapped || slice_cmp(key, start) < 0); has = cursor_next(c, &key, &value)) {
            w.used++;
            if (is_finding(&w, key, value) && !found) {
                found = true;
                position_set(search, key);
            }
        }
        if (!found)
            position_set(search, has ? key : slice_make(NULL, 0));
    }
    view_cursor_close(c);
}
