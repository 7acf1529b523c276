/* Tracks the bodies that recent entries refer to and that have not arrived, to tell up to which index this node has all mail. Under
 * load some body is always on its way, so a count of missing bodies cannot tell that. Applier thread. */
#include "replication/applier/internal.h"

void applier_awaited_add(struct applier *a, const struct body_hash *hash)
{
    struct awaited *w = &a->awaited;
    if (w->n == APPLIER_AWAITED)
        return;
    w->hashes[w->n] = *hash;
    w->indexes[w->n++] = a->current_index;
}

void applier_awaited_check(struct applier *a)
{
    struct awaited *w = &a->awaited;
    uint64_t missing = blob_missing_count(a->c.blobs);
    unsigned kept = 0;
    for (unsigned i = 0; missing > 0 && i < w->n; i++) {
        if (blob_has(a->c.blobs, &w->hashes[i]))
            continue;
        w->hashes[kept] = w->hashes[i];
        w->indexes[kept++] = w->indexes[i];
    }
    w->n = kept;
    if (kept > 0 && w->indexes[0] > 0 && blob_missing_count(a->c.blobs) <= kept) /* else older ones are missing too */
        atomic_store(&a->complete, w->indexes[0] - 1);
}

uint64_t applier_complete(const struct applier *a)
{
    return atomic_load(&a->complete);
}
