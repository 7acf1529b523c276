#include "protocol/mime/sort_key.h"

#include "base/utf8.h"

#include <utf8proc.h>

enum { COLLATED_MAX = 32 }; /* code points of one character; 18 is the most (U+FDFA) */

static void character_collate(int32_t code, struct buf *out)
{
    utf8proc_int32_t parts[COLLATED_MAX];
    int boundary = 0;
    utf8proc_ssize_t n = utf8proc_decompose_char(utf8proc_totitle(code), parts, COLLATED_MAX,
                                                 UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT, &boundary);
    for (utf8proc_ssize_t i = 0; i < n && i < COLLATED_MAX; i++)
        buf_commit(out, (size_t)utf8proc_encode_char(parts[i], buf_reserve(out, 4)));
}

static size_t ascii_collate(struct slice text, struct buf *out)
{
    uint8_t *to = buf_reserve(out, text.n);
    size_t n = 0;
    for (; n < text.n && text.p[n] < 0x80; n++)
        to[n] = text.p[n] >= 'a' && text.p[n] <= 'z' ? text.p[n] & 0xdf : text.p[n];
    buf_commit(out, n);
    return n;
}

void sort_key_casemap(struct slice text, struct buf *out)
{
    for (text = slice_from(text, ascii_collate(text, out)); text.n > 0;) {
        int32_t code;
        const struct slice character = utf8_take(&text, &code);
        if (code >= 0)
            character_collate(code, out);
        else
            buf_append_slice(out, character);
        if (text.n > 0 && text.p[0] < 0x80)
            text = slice_from(text, ascii_collate(text, out));
    }
}

void sort_key_text_end(struct buf *key, size_t from)
{
    if (buf_len(key) > from + SORT_KEY_TEXT_MAX)
        buf_truncate(key, from + SORT_KEY_TEXT_MAX);
    buf_append_byte(key, 0);
    uint8_t *text = key->base + key->start;
    for (size_t i = from, end = buf_len(key) - 1; i < end; i++)
        text[i] = text[i] ? text[i] : 1;
}

void sort_key_number(struct buf *key, uint64_t n)
{
    put_be64(buf_reserve(key, sizeof n), n);
    buf_commit(key, sizeof n);
}

void sort_key_time(struct buf *key, int64_t time)
{
    sort_key_number(key, (uint64_t)time + ((uint64_t)1 << 63));
}

void sort_key_reverse(struct buf *key, size_t from)
{
    for (size_t i = key->start + from; i < key->end; i++)
        key->base[i] ^= 0xff;
}
