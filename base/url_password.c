#include "base/url_password.h"

#include <ctype.h>

/* A quote ends a word, so that JSON keeps its structure. */
static size_t word_length(struct slice s)
{
    size_t n = 0;
    while (n < s.n && !isspace(s.p[n]) && (s.p[n] != '"' || (n > 0 && s.p[n - 1] == '\\')))
        n++;
    return n;
}

/* `word` follows the colon in "SCHEME://NAME:". Usage texts have the placeholder PORT there. */
static bool is_port(struct slice word)
{
    size_t n = slice_istarts(word, SLICE_LITERAL("PORT")) ? strlen("PORT") : 0;
    while (n < word.n && isdigit(word.p[n]))
        n++;
    return n == word.n || (n > 0 && (word.p[n] == '/' || (!isalnum(word.p[n]) && slice_find(word, '@') == word.n)));
}

/* People do not percent-encode, so a password may contain any character. It ends at the last @ of its word. If that word has
 * none, it has a space or a quote and ends in a later word, or the URL was cut off. */
static size_t password_length(struct slice rest)
{
    const struct slice line = slice_first(rest, slice_find(rest, '\n'));
    const size_t at = slice_find(line, '@');
    if (at == line.n)
        return word_length(line);
    const uint8_t *last = memrchr(line.p, '@', at + word_length(slice_from(line, at)));
    return (size_t)(last - line.p);
}

size_t url_password_find(struct slice text)
{
    struct slice rest = text;
    for (const uint8_t *p; rest.n > 0 && (p = memmem(rest.p, rest.n, "://", strlen("://")));) {
        rest = slice_from(rest, (size_t)(p - rest.p) + strlen("://"));
        size_t n = 0;
        while (n < rest.n && !isspace(rest.p[n]) && !strchr(":/[\"", rest.p[n]))
            n++;
        const struct slice after = slice_from(rest, n + 1);
        if (n < rest.n && rest.p[n] == ':' && !is_port(slice_first(after, word_length(after))))
            return text.n - after.n;
    }
    return text.n;
}

struct slice url_passwords_hide(struct slice text, struct buf *scratch)
{
    size_t at = url_password_find(text);
    if (at == text.n)
        return text;
    buf_clear(scratch);
    for (; at < text.n; at = url_password_find(text)) {
        buf_append_slice(scratch, slice_first(text, at));
        buf_append_str(scratch, "***");
        text = slice_from(text, at + password_length(slice_from(text, at)));
    }
    buf_append_slice(scratch, text);
    buf_append_byte(scratch, '\0');
    return slice_first(buf_slice(scratch), buf_len(scratch) - 1);
}
