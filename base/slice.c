#include "base/slice.h"

#include "base/err.h"

int slice_cmp(struct slice a, struct slice b)
{
    size_t n = a.n < b.n ? a.n : b.n;
    int r = n ? memcmp(a.p, b.p, n) : 0;
    if (r)
        return r;
    return a.n < b.n ? -1 : a.n > b.n;
}

bool slice_ieq(struct slice a, struct slice b)
{
    if (a.n != b.n)
        return false;
    for (size_t i = 0; i < a.n; i++)
        if (ascii_lower(a.p[i]) != ascii_lower(b.p[i]))
            return false;
    return true;
}

bool slice_istarts(struct slice s, struct slice prefix)
{
    return s.n >= prefix.n && slice_ieq(slice_first(s, prefix.n), prefix);
}

size_t slice_find(struct slice s, uint8_t c)
{
    const uint8_t *at = s.n ? memchr(s.p, c, s.n) : NULL;
    return at ? (size_t)(at - s.p) : s.n;
}

struct slice slice_trim(struct slice s)
{
    while (s.n && (s.p[0] == ' ' || s.p[0] == '\t'))
        s = slice_from(s, 1);
    while (s.n && (s.p[s.n - 1] == ' ' || s.p[s.n - 1] == '\t'))
        s.n--;
    return s;
}

struct slice slice_word(struct slice *line)
{
    size_t n = 0;
    *line = slice_trim(*line);
    while (n < line->n && line->p[n] != ' ' && line->p[n] != '\t')
        n++;
    struct slice word = slice_first(*line, n);
    *line = slice_from(*line, n);
    return word;
}

int slice_u64(struct slice s, uint64_t max, uint64_t *out_r)
{
    uint64_t v = 0;
    if (s.n == 0)
        return ERR_INVALID;
    for (size_t i = 0; i < s.n; i++) {
        unsigned digit = (unsigned)s.p[i] - '0';
        if (digit > 9 || v > (max - digit) / 10 || digit > max)
            return ERR_INVALID;
        v = v * 10 + digit;
    }
    *out_r = v;
    return 0;
}

uint64_t slice_u64_or(struct slice s, uint64_t max, uint64_t otherwise)
{
    uint64_t n;
    return slice_u64(s, max, &n) == 0 ? n : otherwise;
}

bool slice_iskip(struct slice *rest, const char *prefix)
{
    if (!slice_istarts(*rest, slice_str(prefix)))
        return false;
    *rest = slice_from(*rest, strlen(prefix));
    return true;
}

size_t slice_count(struct slice s, uint8_t c)
{
    size_t n = 0;
    for (size_t i = 0; i < s.n; i++)
        n += s.p[i] == c;
    return n;
}

bool slice_copy(char *out, size_t size, struct slice s)
{
    const size_t n = s.n < size ? s.n : size - 1;
    if (n)
        memcpy(out, s.p, n);
    out[n] = 0;
    return n == s.n;
}

struct slice slice_lower(void *out, struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        ((uint8_t *)out)[i] = ascii_lower(s.p[i]);
    return slice_make(out, s.n);
}

size_t slice_span(struct slice s, const char *set)
{
    size_t n = 0;
    while (n < s.n && ascii_is_in(s.p[n], set))
        n++;
    return n;
}

size_t slice_cspan(struct slice s, const char *set)
{
    size_t n = 0;
    while (n < s.n && !ascii_is_in(s.p[n], set))
        n++;
    return n;
}

size_t slice_span_alnum(struct slice s, const char *also)
{
    size_t n = 0;
    while (n < s.n && (ascii_is_alnum(s.p[n]) || ascii_is_in(s.p[n], also)))
        n++;
    return n;
}

size_t slice_span_visible(struct slice s, const char *except)
{
    size_t n = 0;
    while (n < s.n && s.p[n] > ' ' && s.p[n] <= '~' && !ascii_is_in(s.p[n], except))
        n++;
    return n;
}

bool slice_is_alnum(struct slice s, const char *also)
{
    return slice_span_alnum(s, also) == s.n;
}

bool slice_is_visible(struct slice s, const char *except)
{
    return slice_span_visible(s, except) == s.n;
}

bool slice_has_any(struct slice s, const char *set)
{
    return slice_cspan(s, set) < s.n;
}

bool slice_has_control(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] < ' ' || s.p[i] == 0x7f)
            return true;
    return false;
}

bool slice_is_within(struct slice path, struct slice top)
{
    return slice_eq(slice_first(path, top.n), top) && (path.n == top.n || path.p[top.n] == '/');
}
