/* Splitting text at a separator. Pure. */
#ifndef BASE_SPLIT_H
#define BASE_SPLIT_H

#include "base/slice.h"

/* Takes the bytes before the first separator off `rest`, and that separator too. Without one, it takes all. A field may be empty. */
static inline struct slice split_next(struct slice *rest, uint8_t separator)
{
    const struct slice field = slice_first(*rest, slice_find(*rest, separator));
    *rest = slice_from(*rest, field.n + 1);
    return field;
}

/* Whether `wanted` is one of the fields of `list`. An empty last field does not count. */
static inline bool split_has(struct slice list, uint8_t separator, struct slice wanted)
{
    while (list.n > 0)
        if (slice_eq(split_next(&list, separator), wanted))
            return true;
    return false;
}

/* The same, ignoring ASCII case. */
static inline bool split_ihas(struct slice list, uint8_t separator, struct slice wanted)
{
    while (list.n > 0)
        if (slice_ieq(split_next(&list, separator), wanted))
            return true;
    return false;
}

#endif
