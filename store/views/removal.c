/* The state of the sweep after a user's removal (store/removal.h). Any thread. */
#include "store/dormant.h"
#include "store/tables/env.h"
#include "store/tables/removal_schema.h"
#include "store/tables/text.h"
#include "store/views/address.h"

bool store_removal_running(struct store_view *v)
{
    struct slice progress;
    struct slice key;
    if (store_setting_get(v, SWEEP_SETTING, &progress) == 0)
        return true;
    struct table_cursor *c = view_cursor(v, TABLE_SETTING);
    const struct slice prefix = SLICE_LITERAL(RETURNING_PREFIX);
    bool is_returning = cursor_seek(c, prefix, &key, &progress) && key_starts(key, prefix);
    view_cursor_close(c);
    return is_returning;
}

bool store_dormant_get(struct store_view *v, struct slice address, int64_t now_ms, struct dormant *d_r)
{
    struct key k;
    struct slice value;
    struct attribute_owner owner = owner_domain(store_domain_primary(v, address_domain(address)));
    return store_view_format(v) >= STORE_FORMAT_DORMANT &&
           store_attribute_get(v, owner, dormant_attribute_name(&k, address), &value) == 0 &&
           dormant_read(value, d_r) && !dormant_has_expired(d_r, now_ms);
}

bool store_dormant_had_target(struct store_view *v, struct slice address, const struct dormant *d, struct slice target)
{
    AUTO_ARENA a = {};
    return dormant_keys_meet(d->former, dormant_keys(view_reader(v), &a, address, target));
}

bool store_dormant_has_place(struct store_view *v, const struct dormant_reference *r)
{
    struct key k;
    struct reader in = {0};
    (void)store_attribute_get(v, r->owner, key_domain_setting(&k, DORMANT_STAMP_ATTRIBUTE, place_id(r->place)), &in.in);
    return read_u64(&in) == r->stamp;
}

bool store_removal_pending(struct store_view *v, struct slice address)
{
    return address_is_removed(view_reader(v), address);
}
