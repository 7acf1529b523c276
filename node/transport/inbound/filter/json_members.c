#include "node/transport/inbound/filter/json_members.h"

#include "base/utf8.h"

#include <ctype.h>
#include <stdlib.h>

/* ---- extraction ---- */

/* Returns whether the byte belongs to a string, including its quotes. */
static bool string_step(struct json_members *j, uint8_t c)
{
    bool was_in_string = j->in_string;

    if (j->escaped)
        j->escaped = false;
    else if (c == '"')
        j->in_string = !j->in_string;
    else if (c == '\\')
        j->escaped = j->in_string;
    return was_in_string || j->in_string;
}

static void value_begin(struct json_members *j, const char *const names[JSON_MEMBERS_MAX])
{
    j->state = JSON_IN_VALUE;
    j->target = 0;
    for (unsigned i = 0; i < JSON_MEMBERS_MAX; i++)
        if (!j->members[i].found && slice_eq(slice_make(j->name, j->name_n), slice_str(names[i]))) {
            j->members[i].found = true;
            j->target = i + 1;
        }
    j->name_n = 0;
}

static void name_step(struct json_members *j, const char *const names[JSON_MEMBERS_MAX], uint8_t c)
{
    if (string_step(j, c)) {
        if (c != '"' && j->name_n < sizeof j->name)
            j->name[j->name_n++] = c;
    } else if (c == ':') {
        value_begin(j, names);
    } else if (c == '}') {
        j->state = JSON_COMPLETE;
    } else if (c > ' ') {
        j->state = JSON_MALFORMED;
    }
}

static void value_copy(struct json_members *j, uint8_t c)
{
    struct buf *text = &j->members[j->target - 1].text;

    buf_append_byte(text, c);
    if (buf_len(text) > JSON_MEMBER_MAX) {
        buf_close(text);
        j->target = 0;
    }
}

static void value_step(struct json_members *j, uint8_t c)
{
    if (!string_step(j, c)) {
        bool closes = c == '}' || c == ']';
        if (j->depth == 0 && (closes || c == ',')) {
            j->state = c == ',' ? JSON_IN_NAME : c == '}' ? JSON_COMPLETE : JSON_MALFORMED;
            return;
        }
        j->depth += c == '{' || c == '[';
        j->depth -= closes;
    }
    if (j->target)
        value_copy(j, c);
}

void json_members_feed(struct json_members *j, const char *const names[JSON_MEMBERS_MAX], struct slice in)
{
    for (size_t i = 0; i < in.n && j->state < JSON_COMPLETE; i++) {
        uint8_t c = in.p[i];
        if (j->state == JSON_IN_VALUE)
            value_step(j, c);
        else if (j->state == JSON_IN_NAME)
            name_step(j, names, c);
        else if (c > ' ')
            j->state = c == '{' ? JSON_IN_NAME : JSON_MALFORMED;
    }
}

void json_members_close(struct json_members *j)
{
    for (unsigned i = 0; i < JSON_MEMBERS_MAX; i++)
        buf_close(&j->members[i].text);
}

/* ---- repair of what jansson rejects ---- */

enum { UNIT_N = 6, HIGH_SURROGATE = 0xd800, LOW_SURROGATE = 0xdc00, SURROGATE_MASK = 0xfc00 };

/* The UTF-16 code unit of a leading \uXXXX, or 0. */
static unsigned long unit_read(struct slice s)
{
    char digits[5] = "";

    if (s.n < UNIT_N || s.p[0] != '\\' || s.p[1] != 'u')
        return 0;
    for (size_t i = 0; i < 4; i++) {
        if (!isxdigit(s.p[2 + i]))
            return 0;
        digits[i] = (char)s.p[2 + i];
    }
    return strtoul(digits, NULL, 16);
}

/* Returns the length of the leading escape. */
static size_t escape_read(struct slice s, bool *valid_r)
{
    unsigned long unit = unit_read(s);

    if ((unit & SURROGATE_MASK) == HIGH_SURROGATE) {
        *valid_r = (unit_read(slice_from(s, UNIT_N)) & SURROGATE_MASK) == LOW_SURROGATE;
        return *valid_r ? 2 * UNIT_N : UNIT_N;
    }
    if (unit != 0 || slice_istarts(s, SLICE_LITERAL("\\u0000"))) {
        *valid_r = unit != 0 && (unit & SURROGATE_MASK) != LOW_SURROGATE;
        return UNIT_N;
    }
    *valid_r = s.n > 1 && s.p[1] != 0 && strchr("\"\\/bfnrt", s.p[1]);
    return *valid_r ? 2 : 1;
}

static size_t character_read(struct slice s, bool *valid_r)
{
    int32_t code;
    int n = utf8_step(s.p, s.n, &code);

    *valid_r = n > 0;
    return n > 0 ? (size_t)n : 1;
}

json_t *json_members_parse(const struct json_members *j, unsigned i)
{
    struct slice rest = buf_slice(&j->members[i].text);
    AUTO_BUF text = {};

    if (!rest.p)
        return NULL;
    while (rest.n > 0) {
        bool valid;
        size_t n = rest.p[0] == '\\' ? escape_read(rest, &valid) : character_read(rest, &valid);
        if (rest.p[0] < ' ')
            buf_append_byte(&text, ' ');
        else if (valid)
            buf_append(&text, rest.p, n);
        else
            buf_append_byte(&text, '?');
        rest = slice_from(rest, n);
    }
    return json_loadb((const char *)buf_slice(&text).p, buf_len(&text), JSON_DECODE_ANY, NULL);
}
