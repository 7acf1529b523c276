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

#endif
