#include "protocol/admin/readable.h"

#include "base/trim.h"

#include <ctype.h>
#include <idn2.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum { LABEL_MAX = 63 };

/* A script run (UTS 39 5.1) of letters, marks and digits, without the phonetic letters that resemble ASCII. */
static const char plain_pattern[] = "^(?!.*[\\x{1c0}-\\x{1c3}\\x{250}-\\x{258}\\x{25a}-\\x{36f}\\x{1d00}-\\x{1dff}])"
                                    "(*sr:[\\p{L}\\p{M}\\p{Nd}-]+)$";
/* Only Cyrillic or Greek letters that resemble ASCII. */
static const char imitation_pattern[] = "^[асԁеһіјӏорԛѕԝхуъьҽпгѵѡαικνορτυχγηϳ0-9-]+$";

static bool matches(const char *pattern, const char *label)
{
    int error;
    PCRE2_SIZE offset;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED, PCRE2_UTF, &error, &offset, NULL);
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    bool found = code && data && pcre2_match(code, (PCRE2_SPTR)label, PCRE2_ZERO_TERMINATED, 0, 0, data, NULL) >= 0;

    pcre2_match_data_free(data);
    pcre2_code_free(code);
    return found;
}

/* is_top: nobody can register an imitation as a top-level domain. False: the name must keep its A-labels. */
static bool label_write(struct slice label, bool is_top, struct buf *out)
{
    char lower[LABEL_MAX + 1] = {0};
    char *unicode = NULL;
    char *again = NULL;

    if (!slice_istarts(label, SLICE_LITERAL("xn--"))) {
        buf_append_slice(out, label);
        return true;
    }
    slice_lower(lower, slice_first(label, LABEL_MAX));
    bool safe = label.n <= LABEL_MAX && idn2_to_unicode_8z8z(lower, &unicode, 0) == IDN2_OK &&
                idn2_to_ascii_8z(unicode, &again, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) == IDN2_OK &&
                strcmp(again, lower) == 0 && matches(plain_pattern, unicode) &&
                (is_top || !matches(imitation_pattern, unicode));
    if (safe)
        buf_append_str(out, unicode);
    idn2_free(unicode);
    idn2_free(again);
    return safe;
}

static void name_write(struct slice name, struct buf *out)
{
    AUTO_BUF text = {};
    bool safe = true;
    size_t labels = 0;

    for (struct slice rest = name; safe && rest.n > 0;) {
        struct slice label = slice_first(rest, slice_find(rest, '.'));
        bool has_dot = label.n < rest.n;
        rest = slice_from(rest, label.n + 1);
        safe = label_write(label, rest.n == 0, &text);
        labels += label.n > 0;
        if (has_dot)
            buf_append_byte(&text, '.');
    }
    buf_append_slice(out, safe && labels > 1 ? buf_slice(&text) : name);
}

static bool is_name_byte(uint8_t c)
{
    return c >= 0x80 || isalnum(c) || c == '-' || c == '.';
}

/* Local parts stay as they are, and may have "_" or "=". */
static void word_write(struct slice word, struct buf *out)
{
    size_t start = last_part_start(word, '@');
    if (slice_has_any(word, "/\\") || slice_has_any(slice_from(word, start), "=_"))
        start = word.n;
    buf_append_slice(out, slice_first(word, start));
    for (struct slice rest = slice_from(word, start); rest.n > 0;) {
        size_t n = 0;
        while (n < rest.n && is_name_byte(rest.p[n]))
            n++;
        name_write(slice_first(rest, n), out);
        buf_append_slice(out, slice_first(slice_from(rest, n), 1));
        rest = slice_from(rest, n + 1);
    }
}

void readable_write(struct slice text, struct buf *out)
{
    if (text.n == 0 || !memmem(text.p, text.n, "--", 2)) {
        buf_append_slice(out, text);
        return;
    }
    while (text.n > 0) {
        size_t n = 0;
        while (n < text.n && text.p[n] > ' ')
            n++;
        word_write(slice_first(text, n), out);
        buf_append_slice(out, slice_first(slice_from(text, n), 1));
        text = slice_from(text, n + 1);
    }
}
