/* EmailBodyValue objects (RFC 8621 section 4.1.4): text parts as UTF-8. Pure. */
#include "base/split.h"
#include "base/utf8.h"
#include "protocol/jmap/message_internal.h"
#include "protocol/mime/readable.h"

#include <stdio.h>

enum { DECODE_STEP = 16 * 1024 }; /* decoding ends within so many bytes of the truncation */

struct value {
    struct jmap_reader *reader;
    struct readable decoder;
    struct buf text;
    size_t max;
};

/* Replaces CRLF with LF, also if the CR came before. */
static void lines_append(struct buf *out, struct slice text)
{
    while (text.n > 0) {
        size_t n = slice_find(text, '\n');
        buf_append_slice(out, slice_first(text, n));
        if (n == text.n)
            return;
        struct slice before = buf_slice(out);
        if (before.n > 0 && before.p[before.n - 1] == '\r')
            buf_truncate(out, before.n - 1);
        buf_append_byte(out, '\n');
        text = slice_from(text, n + 1);
    }
}

static bool piece_decode(void *arg, struct slice piece)
{
    struct value *v = arg;
    for (; piece.n > 0; piece = slice_from(piece, DECODE_STEP)) {
        struct slice text = readable_feed(&v->decoder, slice_first(piece, DECODE_STEP), READABLE_MORE);
        lines_append(&v->text, text);
        if (!jmap_reader_count(v->reader, text.n) || buf_len(&v->text) > v->max)
            return false;
    }
    return true;
}

static bool begins_tag(struct slice html, size_t at)
{
    uint8_t next = at + 1 < html.n ? html.p[at + 1] : '/', letter = next | 0x20;
    return html.p[at] == '<' && (next == '/' || next == '!' || next == '?' || (letter >= 'a' && letter <= 'z'));
}

/* Without a tag that is still open at the end. A quote begins an attribute's value only after "=". */
static struct slice whole_tags(struct slice html)
{
    size_t open = html.n;
    uint8_t quote = 0, last = 0;
    for (size_t i = 0; i < html.n; i++) {
        uint8_t c = html.p[i];
        if (open == html.n)
            open = begins_tag(html, i) ? i : html.n;
        else if (quote)
            quote = c == quote ? 0 : quote;
        else if (c == '>')
            open = html.n;
        else if (last == '=' && (c == '"' || c == '\''))
            quote = c;
        last = c > ' ' ? c : last;
    }
    return slice_first(html, open);
}

static bool encoding_is_known(struct slice encoding)
{
    return split_has(SLICE_LITERAL("7bit 8bit binary base64 quoted-printable"), ' ', encoding);
}

static json_t *value_json(struct jmap_reader *r, const struct jmap_part *p)
{
    struct value v = {.reader = r, .max = r->m->options->value_max ? r->m->options->value_max : SIZE_MAX};
    readable_init_source(&v.decoder, &p->mime);
    jmap_reader_read(r, p->mime.body_at, p->mime.body_n, piece_decode, &v);
    if (buf_len(&v.text) <= v.max)
        lines_append(&v.text, readable_feed(&v.decoder, slice_make(NULL, 0), READABLE_LAST));
    bool has_problem = v.decoder.charset.had_errors || !encoding_is_known(p->mime.encoding);
    json_t *text = r->failed ? json_string("") : jmap_text(buf_slice(&v.text)); /* it grows where NUL is replaced */
    readable_close(&v.decoder);
    buf_close(&v.text);

    bool is_truncated = json_string_length(text) > v.max;
    if (is_truncated) {
        struct slice kept = utf8_cut(json_slice(text), v.max);
        kept = jmap_part_is(p, "text", "html") ? whole_tags(kept) : kept;
        json_string_setn_nocheck(text, (const char *)kept.p, kept.n);
    }
    return json_pack("{s:o, s:b, s:b}", "value", text, "isEncodingProblem", has_problem, "isTruncated", is_truncated);
}

json_t *jmap_body_values_json(struct jmap_reader *r)
{
    const struct jmap_parts *parts = jmap_reader_parts(r);
    json_t *values = json_object();
    for (const struct jmap_part *p = parts->at; p < parts->at + parts->n && !r->failed; p++) {
        char id[16];
        if (!(p->lists & r->m->options->value_lists) || !jmap_part_is(p, "text", NULL))
            continue;
        snprintf(id, sizeof id, "%u", p->number);
        json_object_set_new_nocheck(values, id, value_json(r, p));
    }
    return values;
}
