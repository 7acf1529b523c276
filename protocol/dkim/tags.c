#include "protocol/dkim/tags.h"

#include "base/err.h"

enum { TAGS_MAX = 64 };

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static struct slice front_trim(struct slice s)
{
    while (s.n > 0 && is_space(s.p[0]))
        s = slice_from(s, 1);
    return s;
}

static struct slice trim(struct slice s)
{
    s = front_trim(s);
    while (s.n > 0 && is_space(s.p[s.n - 1]))
        s.n--;
    return s;
}

static bool name_good(struct slice s)
{
    return s.n > 0 && ascii_is_letter(s.p[0]) && slice_is_alnum(s, "_");
}

int dkim_tag_next(struct slice list, size_t *at, struct dkim_tag *tag_r)
{
    struct slice rest = slice_from(list, *at);
    if (front_trim(rest).n == 0)
        return ERR_NOTFOUND;
    struct slice one = slice_first(rest, slice_find(rest, ';'));
    size_t equals = slice_find(one, '=');
    *at += one.n + 1;
    if (equals == one.n)
        return ERR_INVALID;
    *tag_r = (struct dkim_tag){trim(slice_first(one, equals)), trim(slice_from(one, equals + 1))};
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
        if (!is_space(value.p[i]))
            buf_append_byte(out, value.p[i]);
}

bool dkim_item_next(struct slice value, size_t *at, struct slice *item_r)
{
    if (*at > value.n || value.n == 0)
        return false;
    struct slice rest = slice_from(value, *at);
    *item_r = slice_first(rest, slice_find(rest, ':'));
    *at += item_r->n + 1;
    *item_r = trim(*item_r);
    return true;
}
