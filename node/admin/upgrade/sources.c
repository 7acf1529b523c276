/* The lines of queue.sources that cannot become the pool of a domain, a user or an alias. On a compute thread. */
#include "node/admin/upgrade/affected.h"

#include "node/core/settings/pools.h"

static const struct effect dropped = {
    "source-dropped",
    "This line of queue.sources will be dropped, because only a primary domain, a user "
    "or an alias can have a pool",
    "sender", "senders"};

void upgrade_affected_sources(struct preview *p)
{
    const struct route_pool_line *line;
    struct attribute_owner owner;
    AUTO_ARENA a = {};
    AUTO_ROUTES r = pools_load(p->view);
    for (unsigned i = 0; r && (line = route_pool_line(r, i)); i++)
        if (strchr(line->key, '@') && !pool_old_line_owner(p->view, r, &a, line->key, &owner))
            preview_add(p, &dropped, slice_str(line->key), 0, 0);
}
