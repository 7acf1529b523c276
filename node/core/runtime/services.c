#include "node/core/runtime/services.h"

bool services_have_chores(const struct services *s)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v))
        return false;
    return store_has_chores(v, false);
}
