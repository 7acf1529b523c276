/* Property parameters (RFC 5545 3.2, RFC 6868). They stay text, and are parsed when they are read. Pure.
 *
 *   param = param-name "=" param-value *("," param-value) */
#include "protocol/ical/internal.h"

#include "base/text.h"

static size_t skip_to(struct slice s, size_t at, uint8_t one, uint8_t other)
{
    while (at < s.n && s.p[at] != one && s.p[at] != other)
        at++;
    return at;
}

bool ical_quote_opens(struct slice s, size_t at)
{
    return at > 0 && at < s.n && s.p[at] == '"' && (s.p[at - 1] == '=' || s.p[at - 1] == ',');
}

size_t ical_unquoted_find(struct slice s, size_t at, uint8_t one, uint8_t other)
{
    for (; at < s.n; at++) {
        size_t close = ical_quote_opens(s, at) ? skip_to(s, at + 1, '"', '"') : s.n;
        if (close < s.n)
            at = close;
        else if (s.p[at] == one || s.p[at] == other)
            break;
    }
    return at;
}

static struct slice between(struct slice s, size_t start, size_t end)
{
    return slice_from(slice_first(s, end), start);
}

static struct slice bare_word_name(struct slice word)
{
    return slice_str(words_have("QUOTED-PRINTABLE BASE64 8BIT 7BIT", word) ? "ENCODING" : "TYPE");
}

/* Leaves the value encoded. it->at is at the ";" or "," before the next one. */
static bool step(struct ical_params *it)
{
    if (!it->property || it->at >= it->property->params.n)
        return false;
    struct slice s = it->property->params;
    size_t start = it->at + 1;
    if (s.p[it->at] == ';') {
        size_t end = ical_unquoted_find(s, start, '=', ';');
        bool is_bare = end == s.n || s.p[end] == ';';
        it->name = is_bare ? bare_word_name(between(s, start, end)) : slice_trim(between(s, start, end));
        start = is_bare ? start : end + 1;
    }
    bool is_single = slice_ieq(it->name, SLICE_LITERAL("CN")) || slice_ieq(it->name, SLICE_LITERAL("TZID"));
    size_t close = ical_quote_opens(s, start) ? skip_to(s, start + 1, '"', '"') : s.n;
    it->at = ical_unquoted_find(s, start, ';', is_single ? ';' : ',');
    it->value = close < s.n ? between(s, start + 1, close) : between(s, start, it->at);
    return true;
}

static struct slice decoded(const struct ical_params *it)
{
    return ical_decode(it->property->arena, it->value, "^\n\"", '^', "^n'");
}

bool ical_params_next(struct ical_params *it)
{
    if (!step(it))
        return false;
    it->value = decoded(it);
    return true;
}

struct slice ical_param(const struct ical_node *property, const char *name)
{
    for (struct ical_params it = {.property = property}; step(&it);)
        if (slice_ieq(it.name, slice_str(name)))
            return decoded(&it);
    return slice_make(NULL, 0);
}

bool ical_param_is(const struct ical_node *property, const char *name, const char *value)
{
    for (struct ical_params it = {.property = property}; step(&it);)
        if (slice_ieq(it.name, slice_str(name)) && slice_ieq(decoded(&it), slice_str(value)))
            return true;
    return false;
}

static void param_write(const char *name, struct slice value, struct buf *out)
{
    const char *quote = skip_to(value, 0, ';', ':') < value.n || slice_find(value, ',') < value.n ? "\"" : "";
    buf_printf(out, ";%s=%s", name, quote);
    ical_encode(value, "^\n\"", '^', "^n'", out);
    buf_append_str(out, quote);
}

/* A new value takes the place of the first one that is removed. */
static void params_rewrite(struct ical_node *property, const char *name, bool remove, const struct slice *value)
{
    struct buf text = {0};
    struct ical_params it = {.property = property};
    for (size_t start = 0; step(&it); start = it.at) {
        if (!remove || !slice_ieq(it.name, slice_str(name))) {
            buf_append_slice(&text, between(property->params, start, it.at));
        } else if (value) {
            param_write(name, *value, &text);
            value = NULL;
        }
    }
    if (value)
        param_write(name, *value, &text);
    if (!slice_eq(buf_slice(&text), property->params))
        ical_touch(property);
    property->params = arena_take(property->arena, &text);
}

void ical_param_set(struct ical_node *property, const char *name, struct slice value)
{
    params_rewrite(property, name, true, &value);
}

void ical_param_add(struct ical_node *property, const char *name, struct slice value)
{
    params_rewrite(property, name, false, &value);
}

void ical_param_remove(struct ical_node *property, const char *name)
{
    if (ical_param(property, name).p)
        params_rewrite(property, name, true, NULL);
}
