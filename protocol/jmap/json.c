/* The JSON values of JMAP. Pure. */
#include "protocol/jmap/json.h"

#include "base/civil.h"
#include "base/err.h"
#include "base/json.h"
#include "base/utc.h"
#include "base/utf8.h"

enum { VALUE_BYTES = 64, MEMBER_BYTES = 80, CONTAINER_BYTES = 224 }; /* jansson's allocations */

json_t *jmap_text(struct slice text)
{
    if (utf8_valid(text) && slice_find(text, 0) == text.n)
        return json_stringn_nocheck(text.n ? (const char *)text.p : "", text.n);
    struct buf valid = {0};
    while (text.n) {
        int32_t code;
        struct slice character = utf8_take(&text, &code);
        if (code > 0)
            buf_append_slice(&valid, character);
        else
            utf8_append_replacement(&valid);
    }
    return json_of_buf(&valid);
}

json_t *jmap_null_if_empty(json_t *value)
{
    if (json_array_size(value) || json_object_size(value))
        return value;
    json_decref(value);
    return json_null();
}

bool jmap_strings_have(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (slice_eq(json_slice(json_array_get(array, i)), slice_str(text)))
            return true;
    return false;
}

/* ---- dates ---- */

json_t *jmap_utc_date(int64_t ms)
{
    static const int64_t first = -30610224000000, last = 253402300799000; /* the years with four digits */
    char text[UTC_TEXT_SIZE];
    return json_string(utc_text(ms < first ? first : ms > last ? last : ms, UTC_RFC3339, text));
}

static void literal_read(struct reader *r, char c)
{
    if (read_u8(r) != (uint8_t)c)
        r->failed = true;
}

/* after: the character that must follow, or 0. */
static unsigned number_read(struct reader *r, size_t digits, unsigned max, char after)
{
    uint64_t n = 0;
    if (slice_u64(read_exact(r, digits), max, &n) != 0)
        r->failed = true;
    if (after)
        literal_read(r, after);
    return (unsigned)n;
}

static unsigned fraction_read(struct reader *r)
{
    if (r->failed || r->in.n == 0 || r->in.p[0] != '.')
        return 0;
    literal_read(r, '.');
    unsigned ms = 100 * number_read(r, 1, 9, 0);
    for (unsigned unit = 10; !r->failed && r->in.n && r->in.p[0] >= '0' && r->in.p[0] <= '9'; unit /= 10)
        ms += unit * number_read(r, 1, 9, 0);
    return ms;
}

static int32_t zone_read(struct reader *r)
{
    uint8_t sign = read_u8(r);
    if (sign == 'Z')
        return 0;
    r->failed |= sign != '+' && sign != '-';
    unsigned hours = number_read(r, 2, 23, ':');
    int32_t seconds = (int32_t)(hours * 3600 + number_read(r, 2, 59, 0) * 60);
    return sign == '-' ? -seconds : seconds;
}

/* date-time of RFC 3339 section 5.6, with upper-case letters. */
bool jmap_date_parse(struct slice text, int64_t *ms_r, int32_t *zone_r)
{
    struct reader r = {.in = text};
    struct civil_date date = {.year = (int)number_read(&r, 4, 9999, '-')};
    date.month = (int)number_read(&r, 2, 12, '-');
    date.day = (int)number_read(&r, 2, 31, 'T');
    int64_t seconds = 3600 * (int64_t)number_read(&r, 2, 23, ':');
    seconds += 60 * (int64_t)number_read(&r, 2, 59, ':');
    seconds += number_read(&r, 2, 60, 0);
    unsigned ms = fraction_read(&r);
    int32_t zone = zone_read(&r);
    if (r.failed || r.in.n || date.month == 0 || date.day == 0 || date.day > civil_month_length(date.year, date.month))
        return false;
    *ms_r = (civil_day_of_date(date) * 86400 + seconds - zone) * 1000 + ms;
    if (zone_r)
        *zone_r = zone;
    return true;
}

/* ---- pointers ---- */

bool jmap_pointer_next(struct slice *pointer, struct buf *token)
{
    struct slice text = slice_first(*pointer, slice_find(*pointer, '/'));
    *pointer = text.n < pointer->n ? slice_from(*pointer, text.n + 1) : (struct slice){0};
    buf_clear(token);
    (void)buf_reserve(token, text.n + 1); /* jansson finds no key at a null pointer */
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] != '~')
            buf_append_byte(token, text.p[i]);
        else if (++i < text.n && (text.p[i] == '0' || text.p[i] == '1'))
            buf_append_byte(token, text.p[i] == '0' ? '~' : '/');
        else
            return false;
    }
    return true;
}

/* ---- size and text ---- */

size_t jmap_json_size(const json_t *value, size_t max)
{
    if (!json_is_array(value) && !json_is_object(value))
        return VALUE_BYTES + json_string_length(value);
    json_t *container = (json_t *)(uintptr_t)value;
    size_t size = CONTAINER_BYTES;
    for (size_t i = 0; size <= max && i < json_array_size(value); i++)
        size += jmap_json_size(json_array_get(value, i), max - size);
    for (void *at = json_object_iter(container); size <= max && at; at = json_object_iter_next(container, at))
        size += MEMBER_BYTES + json_object_iter_key_len(at) + jmap_json_size(json_object_iter_value(at), max - size);
    return size;
}

static void string_write(struct slice text, struct buf *out)
{
    size_t done = 0;
    buf_append_byte(out, '"');
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c >= ' ' && c != '"' && c != '\\')
            continue;
        buf_append(out, text.p + done, i - done);
        done = i + 1;
        uint8_t letter = c == '\n' ? 'n' : c == '\r' ? 'r' : c == '\t' ? 't' : c;
        if (letter >= ' ')
            buf_append(out, (uint8_t[]){'\\', letter}, 2);
        else
            buf_printf(out, "\\u%04X", c);
    }
    buf_append_slice(out, slice_from(text, done));
    buf_append_byte(out, '"');
}

static void array_write(const json_t *array, struct buf *out)
{
    buf_append_byte(out, '[');
    for (size_t i = 0, n = json_array_size(array); i < n; i++) {
        if (i > 0)
            buf_append_byte(out, ',');
        jmap_json_write(json_array_get(array, i), out);
    }
    buf_append_byte(out, ']');
}

static void object_write(json_t *object, struct buf *out)
{
    buf_append_byte(out, '{');
    for (void *at = json_object_iter(object); at;) {
        string_write(slice_make(json_object_iter_key(at), json_object_iter_key_len(at)), out);
        buf_append_byte(out, ':');
        jmap_json_write(json_object_iter_value(at), out);
        if ((at = json_object_iter_next(object, at)))
            buf_append_byte(out, ',');
    }
    buf_append_byte(out, '}');
}

/* jansson's encoder decodes every character again and hashes every container to find cycles, which is slow. */
void jmap_json_write(const json_t *value, struct buf *out)
{
    if (json_is_string(value))
        string_write(json_slice(value), out);
    else if (json_is_object(value))
        object_write((json_t *)(uintptr_t)value, out);
    else if (json_is_array(value))
        array_write(value, out);
    else if (json_is_boolean(value) || json_is_null(value))
        buf_append_str(out, json_is_null(value) ? "null" : json_is_true(value) ? "true" : "false");
    else if (json_is_integer(value) && json_integer_value(value) >= 0)
        buf_append_u64(out, (uint64_t)json_integer_value(value));
    else
        ENSURE(json_append(out, value, JSON_ENCODE_ANY));
}
