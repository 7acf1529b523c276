/* The state of the sweep after a user's removal (store/removal.h). Any thread. */
#include "store/tables/removal_schema.h"
#include "store/views/address.h"

bool store_removal_running(struct store_view *v)
{
    struct slice progress;
    return store_setting_get(v, SWEEP_SETTING, &progress) == 0;
}

bool store_removal_pending(struct store_view *v, struct slice address)
{
    return address_is_removed(view_reader(v), address);
}
