#include "tests/unit/store/support_views.h"

#include "store/apply/state.h"

/* The store holds one reference to its environment, and each open view another. */
unsigned open_views(struct store *s)
{
    return atomic_load(&s->env->refs) - 1;
}
