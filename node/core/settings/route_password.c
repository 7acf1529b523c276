#include "node/core/settings/route_password.h"

static bool is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c);
}

static bool needs_quotes(struct slice s)
{
    return slice_find(s, ' ') < s.n || slice_find(s, ';') < s.n;
}

static bool is_escape(struct slice s, size_t at)
{
    return s.p[at] == '\\' && at + 1 < s.n && is_one_of(s.p[at + 1], "\"\\");
}

/* The length of the quoted password with which `s` begins, or 0. */
static size_t quoted_length(struct slice s)
{
    size_t n = 1;
    if (s.n == 0 || s.p[0] != '"')
        return 0;
    while (n < s.n && s.p[n] != '"' && s.p[n] >= ' ')
        n += is_escape(s, n) ? 2 : 1;
    const bool is_closed = n < s.n && s.p[n] == '"' && (n + 1 == s.n || is_one_of(s.p[n + 1], " \t\r\n;"));
    return is_closed && needs_quotes(slice_first(s, n)) ? n + 1 : 0;
}

size_t route_text_span(struct slice text, const char *separators)
{
    const struct slice key = SLICE_LITERAL("password=");
    size_t n = 0;
    while (n < text.n && !is_one_of(text.p[n], separators)) {
        const bool is_key = (n == 0 || text.p[n - 1] <= ' ') && slice_eq(slice_first(slice_from(text, n), key.n), key);
        n += is_key ? key.n + quoted_length(slice_from(text, n + key.n)) : 1;
    }
    return n;
}

size_t route_word_length(struct slice text)
{
    const size_t n = route_text_span(text, " \t\r\n"), value_at = slice_find(slice_first(text, n), '=') + 1;
    const struct slice value = slice_from(text, value_at), rest = slice_from(text, n);
    if (quoted_length(value) > 0 || slice_istarts(value, SLICE_LITERAL("sealed:")))
        return route_text_span(text, " \t\r\n;");
    return n > 0 && text.p[n - 1] == ';' && slice_trim(slice_first(rest, slice_find(rest, '\n'))).n > 0 ? n - 1 : n;
}

void route_password_read(struct slice value, struct buf *out)
{
    if (value.n == 0 || quoted_length(value) != value.n) {
        buf_append_slice(out, value);
        return;
    }
    for (size_t i = 1; i + 1 < value.n; i++) {
        i += is_escape(value, i);
        buf_append_byte(out, value.p[i]);
    }
}

void route_password_write(struct slice password, struct buf *out)
{
    const char *quote = needs_quotes(password) ? "\"" : "";
    buf_append_str(out, quote);
    for (size_t i = 0; i < password.n; i++) {
        buf_append_str(out, quote[0] && is_one_of(password.p[i], "\"\\") ? "\\" : "");
        buf_append_byte(out, password.p[i]);
    }
    buf_append_str(out, quote);
}
