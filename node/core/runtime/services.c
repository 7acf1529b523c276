#include "node/core/runtime/services.h"

bool services_have_chores(const struct services *s)
{
    AUTO_VIEW v = nullptr;
    return store_view_open(s->store, &v) == 0 && store_has_chores(v, false);
}
