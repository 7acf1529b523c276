#include "node/transfer/import/loss.h"

enum { QUARTER_MIN = 5, MISSING_MAX = 1000 };

bool import_loss_is_large(const struct import_loss *l)
{
    bool is_half = l->missing && l->missing >= l->stored - l->missing;
    return l->was_large || is_half || (l->missing >= QUARTER_MIN && l->missing > l->stored / 4) ||
           l->missing > MISSING_MAX;
}

void import_loss_count(struct import_loss *l, uint32_t uid, uint64_t added, bool is_missing)
{
    if (added != l->added)
        l->was_large = import_loss_is_large(l);
    l->added = added;
    l->stored++;
    l->missing += is_missing;
    if (is_missing)
        l->last_missing = uid;
}
