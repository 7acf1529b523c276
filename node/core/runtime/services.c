#include "node/core/runtime/services.h"

bool services_have_chores(const struct services *s)
{
    struct store_view *v;
    if (store_view_open(s->store, &v))
        return false;
    bool any = store_has_chores(v, false);
    store_view_close(&v);
    return any;
}
