#include "protocol/jmap/terms.h"

#include "base/utf8.h"

size_t jmap_blank_length(struct slice text)
{
    int32_t c = 0;
    if (text.n == 0 || text.p[0] < 0x80)
        return text.n > 0 && text.p[0] <= ' ';
    int n = utf8_step(text.p, text.n, &c);
    return n > 0 && (c == 0xa0 || (c >= 0x2000 && c <= 0x200a) || c == 0x3000) ? (size_t)n : 0;
}

/* False: the quotes are not matched. */
static bool phrase_take(struct slice *text, const char *open, const char *close, struct buf *term)
{
    struct slice rest = *text;
    if (!slice_iskip(&rest, open))
        return false;
    while (rest.n > 0) {
        if (slice_iskip(&rest, close)) {
            *text = rest;
            return true;
        }
        size_t at = rest.n > 1 && rest.p[0] == '\\' && (rest.p[1] == '\\' || rest.p[1] == '"' || rest.p[1] == '\'');
        buf_append_byte(term, rest.p[at]);
        rest = slice_from(rest, at + 1);
    }
    buf_truncate(term, 0);
    return false;
}

/* Some clients append "*" to ask for a prefix, which a substring matches anyway. */
static void word_take(struct slice *text, struct buf *term)
{
    size_t n = 0;
    while (n < text->n && jmap_blank_length(slice_from(*text, n)) == 0)
        n++;
    buf_append(term, text->p, n - (n > 1 && text->p[n - 1] == '*'));
    *text = slice_from(*text, n);
}

/* Input methods for Chinese, and smart punctuation, type curved quotes. */
bool jmap_term_next(struct slice *text, struct buf *term, enum text_rule *rule_r)
{
    buf_truncate(term, 0);
    while (text->n > 0 && buf_len(term) == 0) {
        size_t blank = jmap_blank_length(*text);
        *rule_r = TEXT_TYPED;
        if (blank > 0)
            *text = slice_from(*text, blank);
        else if (phrase_take(text, "\"", "\"", term) || phrase_take(text, "'", "'", term) ||
                 phrase_take(text, "\u201c", "\u201d", term))
            *rule_r = TEXT_WORDS;
        else
            word_take(text, term);
    }
    return buf_len(term) > 0;
}
