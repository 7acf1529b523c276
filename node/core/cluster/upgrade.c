#include "node/core/cluster/upgrade.h"

#include "replication/condition.h"
#include "store/store.h"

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

void upgrade_waits_tell(const struct replication_status *s, bool is_current, char *out, size_t n)
{
    AUTO_BUF names = {};
    bool too_old = false, silent = false, refused = false;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        const bool is_too_old = condition_set_has(&m->has, CONDITION_TOO_OLD), runs = m->reachable || is_too_old;
        /* Without a barrier, a member of 0.8.0 may have finalized while this node was down. */
        const bool is_awaited = m->reachable ? is_current && m->format < store_format_newest : is_current || !s->leader;
        refused |= m->self && condition_set_has(&m->has, CONDITION_REFUSED);
        if (s->format >= STORE_FORMAT_LIVE || !counts(m) || !is_awaited)
            continue;
        buf_printf(&names, "%s%s (%s%s)", buf_len(&names) ? ", " : "", m->name, runs ? "runs " : "unreachable",
                   runs ? m->version : "");
        too_old |= is_too_old;
        silent |= !runs;
    }
    const char *advice =
        too_old ? "a release before 0.8.0 cannot run beside this one. Stop all nodes, install " MERLION_VERSION
                  " on each and start them, or reinstall the old package on this node"
        : !silent ? "run mailctl upgrade finalize on a node that runs 0.8.0, or install " MERLION_VERSION
                    " on all nodes"
        : s->leader ? "start each with " MERLION_VERSION ". If one is lost for good, run mailctl node remove NAME"
                    : "start each with " MERLION_VERSION
                      ". If a majority is lost for good, see QUORUM LOSS in maild(8)";
    out[0] = 0;
    if (refused && buf_len(&names))
        snprintf(out, n,
                 "the cluster rejects it: it was removed, or runs on an old copy of its disk. Run maild reset, and "
                 "join it again");
    else if (buf_len(&names))
        snprintf(out, n, "the upgrade from data format %u waits for %.*s: %s", s->format, (int)buf_len(&names),
                 (const char *)buf_slice(&names).p, advice);
}

void upgrade_tell(const struct replication_status *s, char *out, size_t n)
{
    struct upgrade u = upgrade_look(s);
    out[0] = 0;
    if (s->format < STORE_FORMAT_LIVE)
        return;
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
