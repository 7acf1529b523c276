#include "protocol/mime/charset.h"

#include "base/err.h"
#include "base/utf8.h"

#include <errno.h>
#include <strings.h>

/* Bytes for one call. AddressSanitizer checks them all again after each invalid one. */
enum { ICONV_PIECE_MAX = 1024 };

const struct charset_delegate *charset_delegate;

static int charset_open_with(struct charset *c, struct slice name, const struct charset_delegate *d)
{
    char known[CHARSET_NAME_MAX];
    enum charset_kind kind = charset_label_find(name, known);
    *c = (struct charset){.is_utf8 = kind == CHARSET_UTF8 || kind == CHARSET_ASCII,
                          .is_ascii = kind == CHARSET_ASCII,
                          .is_jis = kind == CHARSET_JIS};
    if (kind == CHARSET_UNKNOWN)
        return ERR_NOTFOUND;
    c->is_cp1252 = !c->is_utf8 && strcmp(known, "CP1252") == 0;
    if (c->is_utf8 || c->is_cp1252)
        return 0;
    c->is_cp949 = strcasecmp(known, "CP949") == 0 || strcasecmp(known, "UHC") == 0;
    bool is_listed = charset_name_is_listed(known);
    c->may_combine = !is_listed || strcmp(known, "CP1255") == 0 || strcmp(known, "CP1258") == 0;
    c->is_delegated = d != NULL;
    if (d) {
        c->stream = d->open(slice_trim(name), is_listed);
        return c->stream ? 0 : ERR_NOTFOUND;
    }
    c->iconv = iconv_open("UTF-8", known);
    return c->iconv == (iconv_t)-1 ? ERR_NOTFOUND : 0; /* NOLINT(performance-no-int-to-ptr) iconv's own error value */
}

int charset_open(struct charset *c, struct slice name)
{
    return charset_open_with(c, name, charset_delegate);
}

int charset_open_local(struct charset *c, struct slice name)
{
    return charset_open_with(c, name, NULL);
}

/* byte is above 0x7f. From 0xa0 on, windows-1252 equals Unicode. False: it is undefined. */
static bool windows_1252_append(uint8_t byte, struct buf *out)
{
    static const char *const low[32] = {"€", NULL, "‚",  "ƒ", "„",  "…",  "†", "‡",  "ˆ", "‰", "Š",
                                        "‹", "Œ",  NULL, "Ž", NULL, NULL, "‘", "’",  "“", "”", "•",
                                        "–", "—",  "˜",  "™", "š",  "›",  "œ", NULL, "ž", "Ÿ"};
    if (byte >= 0xa0) {
        buf_append_byte(out, (uint8_t)(0xc0 | byte >> 6));
        buf_append_byte(out, (uint8_t)(0x80 | (byte & 0x3f)));
    } else if (low[byte & 0x1f]) {
        buf_append_str(out, low[byte & 0x1f]);
    } else {
        utf8_append_replacement(out);
        return false;
    }
    return true;
}

/* ISO-8859-1 is too common to be left to the delegate. */
static size_t windows_1252_clean(struct charset *c, struct slice in, struct buf *out)
{
    size_t run = 0;
    for (size_t at = 0; at < in.n; at++) {
        if (in.p[at] < 0x80)
            continue;
        buf_append(out, in.p + run, at - run);
        c->had_errors |= !windows_1252_append(in.p[at], out);
        run = at + 1;
    }
    buf_append(out, in.p + run, in.n - run);
    return in.n;
}

/* Copies valid runs, replaces the rest; returns how much of in was used (all but an incomplete end). */
static size_t utf8_clean(struct charset *c, struct slice in, struct buf *out)
{
    size_t run = 0, at = 0;
    while (at < in.n) {
        int32_t code;
        if (in.n - at >= 8 && !(get_le64(in.p + at) & 0x8080808080808080U)) {
            at += 8;
            continue;
        }
        int step = utf8_step(in.p + at, in.n - at, &code);
        if (step > 0) {
            at += (size_t)step;
            continue;
        }
        if (step == UTF8_INCOMPLETE)
            break;
        buf_append(out, in.p + run, at - run);
        c->had_errors = true;
        if (c->is_ascii)
            windows_1252_append(in.p[at], out);
        else
            utf8_append_replacement(out);
        run = ++at;
    }
    buf_append(out, in.p + run, at - run);
    return at;
}

/* iconv should stop before an invalid sequence, but glibc's CP949 converter stops after A2 E8. */
static bool has_skipped_error(const struct charset *c, struct slice used)
{
    return c->is_cp949 && used.p && used.n >= 2 && used.p[used.n - 2] == 0xa2 && used.p[used.n - 1] == 0xe8;
}

static size_t iconv_clean(struct charset *c, struct slice in, struct buf *out)
{
    struct slice rest = in;
    while (rest.n > 0) {
        struct slice piece = slice_first(rest, ICONV_PIECE_MAX);
        char *from = (char *)(uintptr_t)piece.p; /* iconv does not write there */
        size_t left = piece.n, room = left * 4 + 64, n = room;
        char *to = (char *)buf_reserve(out, room);
        int error = iconv(c->iconv, &from, &left, &to, &n) == (size_t)-1 ? errno : 0;
        bool is_incomplete = error == EINVAL && left < 16;
        buf_commit(out, room - n);
        rest = slice_from(rest, piece.n - left);
        if (is_incomplete && left == rest.n)
            break;
        if (error == 0 || error == E2BIG || is_incomplete)
            continue;
        c->had_errors = true;
        utf8_append_replacement(out);
        if (left > 0 && !has_skipped_error(c, slice_first(piece, piece.n - left)))
            rest = slice_from(rest, 1);
    }
    return in.n - rest.n;
}

static size_t clean(struct charset *c, struct slice in, struct buf *out)
{
    return c->is_utf8     ? utf8_clean(c, in, out)
           : c->is_cp1252 ? windows_1252_clean(c, in, out)
                          : iconv_clean(c, in, out);
}

void charset_feed(struct charset *c, struct slice in, struct buf *out)
{
    if (in.n == 0)
        return;
    if (c->stream) {
        c->had_errors |= !charset_delegate->feed(c->stream, in, out);
        return;
    }
    if (buf_len(&c->in) == 0 && !c->is_jis) {
        buf_append_slice(&c->in, slice_from(in, clean(c, in, out)));
        return;
    }
    if (c->is_jis)
        jis_feed(&c->jis, in, &c->in);
    else
        buf_append_slice(&c->in, in);
    buf_consume(&c->in, clean(c, buf_slice(&c->in), out));
}

void charset_end(struct charset *c, struct buf *out)
{
    struct slice rest = buf_slice(&c->in);
    for (size_t i = 0; c->is_ascii && i < rest.n; i++)
        windows_1252_append(rest.p[i], out);
    if ((rest.n > 0 && !c->is_ascii) || c->jis.first)
        utf8_append_replacement(out);
    c->had_errors |= rest.n > 0 || c->jis.first;
    c->jis = (struct jis){0};
    buf_clear(&c->in);
    if (c->stream)
        c->had_errors |= !charset_delegate->end(c->stream, out);
    if (!c->iconv)
        return;
    size_t room = 64, n = room;
    char *to = (char *)buf_reserve(out, room);
    iconv(c->iconv, NULL, NULL, &to, &n);
    buf_commit(out, room - n);
    iconv(c->iconv, NULL, NULL, NULL, NULL);
}

bool charset_is_pending(const struct charset *c)
{
    return buf_len(&c->in) > 0 || c->jis.first || c->may_combine;
}

void charset_close(struct charset *c)
{
    if (c->stream)
        charset_delegate->close(c->stream);
    if (c->iconv)
        iconv_close(c->iconv);
    c->stream = NULL;
    c->iconv = NULL;
    buf_close(&c->in);
}
