#include "protocol/admin/size.h"

#include "base/err.h"
#include "protocol/admin/invisible.h"

#include <string.h>

static const char units[] = "KMGT";

enum { GROUP_DIGITS = 3, FRACTION_SCALE = 1000000 };

struct number {
    uint64_t whole;
    uint64_t fraction; /* in units of 1 / FRACTION_SCALE */
};

static struct slice digits_take(struct slice *text)
{
    return slice_take(text, slice_span(*text, ASCII_DIGITS));
}

/* What may separate thousands at the start of the text: a comma, a point, an apostrophe or a space. */
static struct slice separator_of(struct slice text)
{
    static const char *const separators[] = {",", ".", "'", " ", "\u00a0", "\u202f", "\u2019"};
    for (size_t i = 0; i < sizeof separators / sizeof separators[0]; i++)
        if (slice_istarts(text, slice_str(separators[i])))
            return slice_str(separators[i]);
    return slice_first(text, 0);
}

static bool starts_with_point(struct slice text)
{
    return text.n > 0 && (text.p[0] == '.' || text.p[0] == ',');
}

/* Appends groups of three digits to the number, and returns how many there were. */
static unsigned groups_take(struct slice *text, struct slice separator, uint64_t *whole)
{
    unsigned n = 0;
    for (; separator.n > 0 && slice_istarts(*text, separator) && *whole < INT64_MAX / 1000; n++) {
        struct slice rest = slice_from(*text, separator.n), digits = digits_take(&rest);
        uint64_t group;
        if (digits.n != GROUP_DIGITS || slice_u64(digits, 999, &group) != 0)
            break;
        *whole = *whole * 1000 + group;
        *text = rest;
    }
    return n;
}

static int number_take(struct slice *text, struct number *n)
{
    struct slice digits = digits_take(text), separator = separator_of(*text);
    if (slice_u64(digits, INT64_MAX, &n->whole) != 0)
        return ERR_INVALID;
    unsigned groups = digits.n <= GROUP_DIGITS && n->whole > 0 ? groups_take(text, separator, &n->whole) : 0;
    if (!starts_with_point(*text))
        return groups == 1 && starts_with_point(separator) ? ERR_CONFLICT : 0;
    if (groups > 0 && text->p[0] == separator.p[0])
        return ERR_INVALID;
    *text = slice_from(*text, 1);
    digits = digits_take(text);
    uint64_t scale = FRACTION_SCALE / 10;
    for (size_t i = 0; i < digits.n; i++, scale /= 10)
        n->fraction += scale ? scale * (uint64_t)(digits.p[i] - '0') : n->fraction == 0 && digits.p[i] != '0';
    return digits.n > 0 ? 0 : ERR_INVALID;
}

static int unit_parse(struct slice text, unsigned *shift_r)
{
    static const char *const suffixes[] = {"", "B", "Byte", "Bytes", "iB", "o"};
    const char *unit = text.n > 0 ? strchr(units, text.p[0] & ~0x20) : NULL;
    size_t n = sizeof suffixes / sizeof suffixes[0] - (unit ? 0 : 2); /* the last two need a prefix */

    *shift_r = unit ? 10 * (unsigned)(unit - units + 1) : 0;
    for (size_t i = 0; i < n; i++)
        if (slice_ieq(slice_from(text, unit ? 1 : 0), slice_str(suffixes[i])))
            return 0;
    return ERR_INVALID;
}

int size_parse(const char *text, uint64_t *n_r)
{
    struct slice rest = invisible_trim(slice_str(text));
    struct number n = {0};
    unsigned shift;
    int rc = number_take(&rest, &n);

    if (unit_parse(invisible_trim(rest), &shift) != 0 || n.whole > (uint64_t)INT64_MAX >> shift ||
        (shift == 0 && n.fraction > 0))
        return ERR_INVALID;
    *n_r = (n.whole << shift) + ((n.fraction << shift) + FRACTION_SCALE - 1) / FRACTION_SCALE;
    return *n_r > INT64_MAX ? ERR_INVALID : rc;
}

void size_write(uint64_t n, struct buf *out)
{
    size_t unit = 0;

    while (n > 0 && n % 1024 == 0 && unit < sizeof(units) - 1) {
        n /= 1024;
        unit++;
    }
    buf_append_u64(out, n);
    if (unit > 0)
        buf_append_byte(out, (uint8_t)units[unit - 1]);
}
