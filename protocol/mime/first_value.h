/* The value of one header field. Pure. */
#ifndef MIME_FIRST_VALUE_H
#define MIME_FIRST_VALUE_H

#include "protocol/mime/text.h"

/* Of the first field with this name: trimmed, but still folded. Empty if there is none. */
static inline struct slice header_first_value(struct slice header, const char *name)
{
    struct header_field f;
    for (size_t at = 0; header_next(header, &at, &f);)
        if (slice_ieq(f.name, slice_str(name)))
            return slice_trim(f.value);
    return SLICE_LITERAL("");
}

#endif
