/* A check of repaired messages, for unit tests and fuzz targets. */
#ifndef SUPPORT_LINE_ENDS_H
#define SUPPORT_LINE_ENDS_H

#include "base/slice.h"

/* Is there a CR or LF that is not part of a CRLF? */
static inline bool has_bare_line_end(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\r' && i + 1 < text.n && text.p[i + 1] == '\n')
            i++;
        else if (text.p[i] == '\r' || text.p[i] == '\n')
            return true;
    }
    return false;
}

#endif
