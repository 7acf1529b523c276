#include "node/core/cluster/upgrade.h"

#include <stdio.h>

/* Invited ones that have not come are asked when they do. */
static bool counts(const struct member_status *m)
{
    return m->name[0] && (m->role >= 0 || m->reachable);
}

struct upgrade upgrade_look(const struct replication_status *s)
{
    struct upgrade u = {.newest = s->format, .last = &s->members[0]};
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (!m->self && !counts(m))
            continue;
        if (m->format < u.last->format)
            u.last = m;
        if (m->format > u.newest)
            u.newest = m->format;
        if (!m->self && !m->reachable)
            u.silent = m;
    }
    return u;
}

void upgrade_tell(const struct replication_status *s, char *out, size_t n)
{
    struct upgrade u = upgrade_look(s);
    out[0] = 0;
    if (u.last->format > s->format)
        snprintf(out, n,
                 "All nodes support format %u. When you are satisfied with the new version, run mailctl upgrade "
                 "finalize. Until then each node can be rolled back to its previous version.",
                 u.last->format);
    else if (u.newest > s->format)
        snprintf(out, n,
                 "Format %u cannot be enabled until all nodes support it: %s has version %s. Until mailctl upgrade "
                 "finalize, each node can be rolled back to its previous version.",
                 u.newest, u.last->name, u.last->version);
}
