/* Walks over a range of an account's mailbox names, in a view. */
#ifndef STORE_VIEWS_NAMES_H
#define STORE_VIEWS_NAMES_H

#include "store/tables/env.h"

/* Counts a row against the limit of the listing in progress. False: the limit is reached, and the caller stops reading. */
static inline bool view_row_take(struct store_view *v)
{
    if (!v->rows_left)
        return true;
    if (*v->rows_left == 0)
        return false;
    --*v->rows_left;
    return true;
}

struct name_walk {
    struct store_view *v;
    struct name_range range;
    struct key key;
    struct slice prefix; /* of all keys in the range; points into key */
    struct table_cursor *cursor;
    bool begun;
};

void name_walk_begin(struct name_walk *w, struct store_view *v, uint64_t account, struct name_range range);
/* In key order, so parents come before their children. r->name is valid until the next call. False: no more names, or
 * the view's limit on rows is reached. */
bool name_walk_next(struct name_walk *w, struct name_record *r);
void name_walk_end(struct name_walk *w);

#endif
