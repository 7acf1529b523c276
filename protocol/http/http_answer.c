#include "protocol/http/http_answer.h"

#include "base/hash.h"

static bool wrong(struct http_answer *a)
{
    a->state = HTTP_ANSWER_WRONG;
    return false;
}

/* "HTTP/1.1 200 OK" */
static bool status_line(struct http_answer *a, struct slice line)
{
    uint64_t status;
    if (!slice_istarts(line, SLICE_LITERAL("HTTP/1.")) || line.n < 12 || line.p[8] != ' ' ||
        slice_u64(slice_make(line.p + 9, 3), 999, &status) || status < 100)
        return wrong(a);
    a->status = (int)status;
    a->chunked = a->has_length = false;
    buf_clear(&a->fields);
    a->state = HTTP_ANSWER_FIELDS;
    return true;
}

static void fields_end(struct http_answer *a)
{
    if (a->status < 200) /* the answer itself follows */
        a->state = HTTP_ANSWER_STATUS;
    else if (a->status == 204 || a->status == 304 || (a->has_length && !a->chunked && a->left == 0))
        a->state = HTTP_ANSWER_WHOLE;
    else
        a->state = a->chunked ? HTTP_ANSWER_CHUNK : a->has_length ? HTTP_ANSWER_DATA : HTTP_ANSWER_REST;
}

static bool field_line(struct http_answer *a, struct slice line)
{
    size_t colon = slice_find(line, ':');
    struct slice name = slice_first(line, colon), value = slice_trim(slice_from(line, colon + 1));
    if (line.n == 0) {
        fields_end(a);
        return true;
    }
    if (a->keeps_fields) {
        buf_append_slice(&a->fields, line);
        buf_append_byte(&a->fields, '\n');
    }
    if (slice_ieq(name, SLICE_LITERAL("Transfer-Encoding"))) {
        a->chunked = true;
        return slice_ieq(value, SLICE_LITERAL("chunked")) || wrong(a); /* we asked for nothing else */
    }
    if (slice_ieq(name, SLICE_LITERAL("Content-Encoding")) && !slice_ieq(value, SLICE_LITERAL("identity")))
        return wrong(a);
    if (slice_ieq(name, SLICE_LITERAL("Content-Length"))) {
        if (a->has_length || slice_u64(value, a->body_max, &a->left))
            return wrong(a);
        a->has_length = true;
    }
    return true;
}

/* "1a2b;extension" */
static bool chunk_line(struct http_answer *a, struct slice line)
{
    struct slice digits = slice_trim(slice_first(line, slice_find(line, ';')));
    a->left = 0;
    if (digits.n == 0 || digits.n > 8)
        return wrong(a);
    for (size_t i = 0; i < digits.n; i++) {
        int v = hex_value(digits.p[i]);
        if (v < 0)
            return wrong(a);
        a->left = a->left << 4 | (uint64_t)v;
    }
    a->state = a->left ? HTTP_ANSWER_DATA : HTTP_ANSWER_TRAILER;
    return true;
}

static bool line_do(struct http_answer *a, struct slice line)
{
    switch (a->state) {
    case HTTP_ANSWER_STATUS:
        return status_line(a, line);
    case HTTP_ANSWER_FIELDS:
        return field_line(a, line);
    case HTTP_ANSWER_CHUNK:
        return chunk_line(a, line);
    case HTTP_ANSWER_DATA_END:
        a->state = HTTP_ANSWER_CHUNK;
        return line.n == 0 || wrong(a);
    default:
        if (line.n == 0)
            a->state = HTTP_ANSWER_WHOLE;
        return true;
    }
}

/* 0: there is no whole line yet. */
static size_t line_feed(struct http_answer *a, struct slice in)
{
    size_t n = slice_find(in, '\n') + 1;
    if (a->lines + (n > in.n ? in.n : n) > HTTP_ANSWER_HEAD_MAX)
        wrong(a);
    if (n > in.n || a->state == HTTP_ANSWER_WRONG)
        return 0;
    struct slice line = slice_first(in, n - 1);
    if (line.n && line.p[line.n - 1] == '\r')
        line.n--;
    a->lines += n;
    line_do(a, line);
    return n;
}

static size_t body_feed(struct http_answer *a, struct slice in)
{
    bool rest = a->state == HTTP_ANSWER_REST;
    struct slice part = rest || in.n < a->left ? in : slice_first(in, (size_t)a->left);
    if ((rest ? part.n : a->left) > a->body_max - buf_len(&a->body)) {
        wrong(a);
        return 0;
    }
    buf_append_slice(&a->body, part);
    a->left -= rest ? 0 : part.n;
    if (!rest && a->left == 0)
        a->state = a->chunked ? HTTP_ANSWER_DATA_END : HTTP_ANSWER_WHOLE;
    return part.n;
}

size_t http_answer_feed(struct http_answer *a, struct slice in)
{
    size_t used = 0;
    while (used < in.n && a->state < HTTP_ANSWER_WHOLE) {
        struct slice rest = slice_from(in, used);
        bool is_body = a->state == HTTP_ANSWER_DATA || a->state == HTTP_ANSWER_REST;
        size_t n = is_body ? body_feed(a, rest) : line_feed(a, rest);
        if (n == 0)
            break;
        used += n;
    }
    return used;
}

void http_answer_end(struct http_answer *a)
{
    if (a->state != HTTP_ANSWER_WHOLE)
        a->state = a->state == HTTP_ANSWER_REST ? HTTP_ANSWER_WHOLE : HTTP_ANSWER_WRONG;
}

struct slice http_answer_field(const struct http_answer *a, const char *name)
{
    struct slice rest = buf_slice(&a->fields);
    while (rest.n) {
        struct slice line = slice_first(rest, slice_find(rest, '\n'));
        size_t colon = slice_find(line, ':');
        rest = slice_from(rest, line.n + 1);
        if (slice_ieq(slice_first(line, colon), slice_str(name)))
            return slice_trim(slice_from(line, colon + 1));
    }
    return (struct slice){0};
}
