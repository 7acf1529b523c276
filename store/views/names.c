#include "store/views/names.h"

/* The longest start of the text whose key is also the start of the key of every name with that prefix. */
static struct slice prefix_key(struct key *k, uint64_t account, struct slice text)
{
    size_t n = text.n;
    while (n > NAME_VERBATIM && text.p[n - 1] != '/')
        n--;
    if (n <= NAME_VERBATIM)
        return key_name(k, account, slice_first(text, n));
    return key_name_children(k, account, slice_first(text, n - 1));
}

void name_walk_begin(struct name_walk *w, struct store_view *v, uint64_t account, struct name_range range)
{
    w->v = v;
    w->range = range;
    w->prefix = range.exact ? key_name(&w->key, account, range.text) : prefix_key(&w->key, account, range.text);
    w->cursor = view_cursor(v, TABLE_NAME);
    w->begun = false;
}

bool name_walk_next(struct name_walk *w, struct name_record *r)
{
    struct slice key, value;
    while (!w->begun || !w->range.exact) {
        bool has = w->begun ? cursor_next(w->cursor, &key, &value) : cursor_seek(w->cursor, w->prefix, &key, &value);
        w->begun = true;
        if (!has || !key_starts(key, w->prefix) || !view_row_take(w->v))
            break;
        if (view_whole(w->v, TABLE_NAME, record_name_read_row(key, value, r)) && name_range_has(w->range, r->name))
            return true;
    }
    return false;
}

void name_walk_end(struct name_walk *w)
{
    view_cursor_close(w->cursor);
}
