#include "protocol/mime/pick.h"

#include "protocol/mime/text.h"

#include <stdlib.h>

enum { COLON_AT_MAX = 998 }; /* a line's length (RFC 5322 2.1.1): what has no colon by then is no field */

static bool is_wanted(const struct pick *p, struct slice start)
{
    struct header_field f;
    size_t at = 0;
    return header_next(start, &at, &f) &&
           (bsearch(&f.name, p->names, p->name_n, sizeof f.name, header_name_cmp) != NULL) == p->listed;
}

/* Takes from a line up to its colon, and decides when it can. Returns the rest. */
static struct slice name_take(struct pick *p, struct slice line, struct buf *out)
{
    struct slice some = slice_first(line, COLON_AT_MAX - buf_len(&p->name));
    some = slice_first(some, slice_find(some, ':') + 1);
    buf_append_slice(&p->name, some);
    struct slice start = buf_slice(&p->name);
    uint8_t last = start.p[start.n - 1];
    if (last == ':' || last == '\n' || start.n == COLON_AT_MAX) {
        bool empty = slice_eq(start, SLICE_LITERAL("\r\n")) || slice_eq(start, SLICE_LITERAL("\n"));
        p->state = empty ? PICK_ENDED : PICK_REST;
        p->wanted = is_wanted(p, start);
        if (p->wanted)
            buf_append_slice(out, start);
        buf_clear(&p->name);
    }
    return slice_from(line, some.n);
}

void pick_feed(struct pick *p, struct slice in, struct buf *out)
{
    while (in.n > 0 && p->state != PICK_ENDED) {
        struct slice line = slice_take(&in, slice_find(in, '\n') + 1);
        bool ends = line.p[line.n - 1] == '\n';
        if (p->state == PICK_LINE)
            p->state = line.p[0] == ' ' || line.p[0] == '\t' ? PICK_REST : PICK_NAME;
        if (p->state == PICK_NAME)
            line = name_take(p, line, out);
        if (p->state == PICK_REST && p->wanted)
            buf_append_slice(out, line);
        if (p->state == PICK_REST && ends)
            p->state = PICK_LINE;
    }
}

void pick_close(struct pick *p)
{
    buf_close(&p->name);
    *p = (struct pick){0};
}
