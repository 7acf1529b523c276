#include "protocol/csv/text_encoding.h"

#include "base/text.h"
#include "base/utf8.h"

#include <iconv.h>

enum { SAMPLE_SIZE = 1024, DOS_END_OF_FILE = 0x1a };

static struct slice contents(const struct buf *text)
{
    return slice_make(text->base ? text->base + text->start : (const uint8_t *)"", buf_len(text));
}

/* The number of the line that follows `before`. Lines end with LF, CRLF or CR. */
static unsigned line_after(struct slice before)
{
    unsigned line = 1;
    for (size_t i = 0; i < before.n; i++)
        line += before.p[i] == '\r' || (before.p[i] == '\n' && (i == 0 || before.p[i - 1] != '\r'));
    return line;
}

static const char *binary_format(struct slice text)
{
    const struct {
        struct slice magic;
        const char *problem;
    } formats[] = {
        {SLICE_LITERAL("PK\3\4"), "this is a workbook (.xlsx, .ods) or a ZIP archive: save the sheet as CSV"},
        {SLICE_LITERAL("\xd0\xcf\x11\xe0"), "this is an Excel workbook (.xls): save the sheet as CSV"},
        {SLICE_LITERAL("\x1f\x8b"), "the file is compressed with gzip: decompress it first"},
        {SLICE_LITERAL("{\\rtf"), "this is an RTF document: save it as plain text"},
    };
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++)
        if (slice_starts(text, formats[i].magic))
            return formats[i].problem;
    return NULL;
}

/* The iconv name of a wide encoding, or NULL. Without a byte order mark, the ASCII characters of UTF-16 show as zero
 * bytes at only the odd or only the even offsets. */
static const char *wide_encoding(struct slice text)
{
    if (slice_starts(text, SLICE_LITERAL("\xff\xfe\0\0")))
        return "UTF-32LE";
    if (slice_starts(text, SLICE_LITERAL("\0\0\xfe\xff")))
        return "UTF-32BE";
    if (slice_starts(text, SLICE_LITERAL("\xff\xfe")))
        return "UTF-16LE";
    if (slice_starts(text, SLICE_LITERAL("\xfe\xff")))
        return "UTF-16BE";
    struct slice sample = slice_first(text, SAMPLE_SIZE);
    size_t zeros[2] = {0, 0};
    for (size_t i = 0; i < sample.n; i++)
        zeros[i % 2] += sample.p[i] == 0;
    if (zeros[1] > sample.n / 8 && zeros[1] > 8 * zeros[0])
        return "UTF-16LE";
    return zeros[0] > sample.n / 8 && zeros[0] > 8 * zeros[1] ? "UTF-16BE" : NULL;
}

static int convert(struct buf *text, const char *encoding, struct err_detail *e)
{
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return err_set(e, ERR_INVALID, "cannot convert %s on this system: save the text as UTF-8", encoding);
    struct buf utf8 = {0};
    size_t in_left = buf_len(text), capacity = in_left / 2 * 3 + 1, out_left = capacity;
    char *in = (char *)text->base + text->start, *out = (char *)buf_reserve(&utf8, capacity);
    bool converted = iconv(converter, &in, &in_left, &out, &out_left) != (size_t)-1;

    iconv_close(converter);
    buf_commit(&utf8, capacity - out_left);
    buf_wipe(text);
    *text = utf8;
    return converted ? 0 : err_set(e, ERR_INVALID, "line %u is not valid %s", line_after(contents(text)), encoding);
}

int text_decode(struct buf *text, struct err_detail *e)
{
    const struct slice bom = SLICE_LITERAL("\xef\xbb\xbf");
    const char *problem = binary_format(contents(text)), *encoding = wide_encoding(contents(text));

    if (problem)
        return err_set(e, ERR_INVALID, "%s", problem);
    if (encoding && convert(text, encoding, e) != 0)
        return ERR_INVALID;
    while (slice_starts(contents(text), bom))
        buf_consume(text, bom.n);
    struct slice all = contents(text);
    size_t nul = slice_find(all, 0);
    if (nul < all.n)
        return err_set(e, ERR_INVALID, "line %u contains a NUL byte: this is not text",
                       line_after(slice_first(all, nul)));
    if (all.n > 0 && all.p[all.n - 1] == DOS_END_OF_FILE)
        buf_truncate(text, all.n - 1);
    return 0;
}

int text_utf8_check(struct slice text, struct err_detail *e)
{
    int32_t code;
    for (size_t i = 0; i < text.n;) {
        int n = utf8_step(text.p + i, text.n - i, &code);
        if (n <= 0)
            return err_set(e, ERR_INVALID, "line %u is not valid UTF-8 (byte 0x%02X): save the file as UTF-8",
                           line_after(slice_first(text, i)), text.p[i]);
        i += (size_t)n;
    }
    return 0;
}
