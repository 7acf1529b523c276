#include "protocol/dkim/tags.h"

#include "base/err.h"
#include "base/trim.h"

enum { TAGS_MAX = 64 };

static const char space[] = " \t\r\n";

static bool name_good(struct slice s)
{
    return s.n > 0 && ascii_is_letter(s.p[0]) && slice_is_alnum(s, "_");
}

int dkim_tag_next(struct slice list, size_t *at, struct dkim_tag *tag_r)
{
    struct slice rest = slice_from(list, *at);
    if (trim_start(rest, space).n == 0)
        return ERR_NOTFOUND;
    struct slice one = slice_first(rest, slice_find(rest, ';'));
    size_t equals = slice_find(one, '=');
    *at += one.n + 1;
    if (equals == one.n)
        return ERR_INVALID;
    *tag_r =
        (struct dkim_tag){trim_both(slice_first(one, equals), space), trim_both(slice_from(one, equals + 1), space)};
    return name_good(tag_r->name) ? 0 : ERR_INVALID;
}

struct slice dkim_tag(struct slice list, const char *name)
{
    struct dkim_tag t;
    size_t at = 0;
    while (dkim_tag_next(list, &at, &t) == 0)
        if (slice_eq(t.name, slice_str(name)))
            return t.value.p ? t.value : SLICE_LITERAL("");
    return (struct slice){NULL, 0};
}

bool dkim_tags_good(struct slice list)
{
    struct dkim_tag seen[TAGS_MAX];
    size_t at = 0;
    int rc;
    for (unsigned n = 0; n < TAGS_MAX; n++) {
        if ((rc = dkim_tag_next(list, &at, &seen[n])) != 0)
            return rc == ERR_NOTFOUND && n > 0;
        for (unsigned i = 0; i < n; i++)
            if (slice_eq(seen[i].name, seen[n].name))
                return false;
    }
    return false;
}

void dkim_value_pack(struct slice value, struct buf *out)
{
    for (size_t i = 0; i < value.n; i++)
        if (!ascii_is_in(value.p[i], space))
            buf_append_byte(out, value.p[i]);
}

bool dkim_item_next(struct slice value, size_t *at, struct slice *item_r)
{
    if (*at > value.n || value.n == 0)
        return false;
    struct slice rest = slice_from(value, *at);
    *item_r = slice_first(rest, slice_find(rest, ':'));
    *at += item_r->n + 1;
    *item_r = trim_both(*item_r, space);
    return true;
}
