/* A selection of mailbox names that a sorted table can find without a scan. Pure. */
#ifndef BASE_NAME_RANGE_H
#define BASE_NAME_RANGE_H

#include "base/slice.h"

/* One name, or all names with a prefix. Compares bytes. All zero: all names. */
struct name_range {
    struct slice text;
    bool exact;
};

static inline bool name_range_has(struct name_range r, struct slice name)
{
    return slice_eq(r.exact ? name : slice_first(name, r.text.n), r.text);
}

#endif
