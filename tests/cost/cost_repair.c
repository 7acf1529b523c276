/* Message repair. Each input is fed whole, which shows work that is not linear, and in portions, which shows memory that is kept. */
#include "protocol/smtp/content.h"
#include "tests/cost/cost.h"

enum { FIRST = 8000, SOME = 64000, MANY = 512000, PORTION = 16 * 1024 };

/* DATA, BDAT, and APPEND or import. */
static void repair(struct slice in, size_t portion)
{
    struct smtp_content data = {0}, chunks = {0};
    struct mime_binary_scanner *scanner = mime_binary_scanner_new(0);
    struct mime_repair stored;
    struct buf out = {0};
    bool end;

    smtp_content_begin(&data, SIZE_MAX, false);
    smtp_content_begin(&chunks, SIZE_MAX, false);
    mime_repair_init(&stored, 0, scanner);
    for (; in.n > 0; in = slice_from(in, portion)) {
        smtp_content_data(&data, slice_first(in, portion), &end);
        smtp_content_chunk(&chunks, slice_first(in, portion));
        mime_repair_feed(&stored, slice_first(in, portion), &out);
        buf_clear(&data.body);
        buf_clear(&chunks.body);
        buf_clear(&out);
    }
    smtp_content_chunk_end(&chunks);
    mime_repair_end(&stored, &out);
    smtp_content_close(&data);
    smtp_content_close(&chunks);
    mime_repair_close(&stored);
    mime_binary_scanner_free(&scanner);
    buf_close(&out);
}

static void whole(struct slice in, unsigned n)
{
    (void)n;
    repair(in, SIZE_MAX);
}

static void in_portions(struct slice in, unsigned n)
{
    (void)n;
    repair(in, PORTION);
}

#define HEADER "A: b\r\n\r\n"
#define LF_BINARY "Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Transfer-Encoding: binary\n\n"
SHAPE_REPEAT(bare_lf, HEADER, "\n", "")
SHAPE_REPEAT(bare_cr, HEADER, "\r", "")
SHAPE_REPEAT(false_ends, HEADER, "\n.", "")
SHAPE_REPEAT(fields, "", "A: b\n", "")
SHAPE_REPEAT(long_name, "", "x", ": b\r\n")
SHAPE_REPEAT(strays, "A: b\r\n", "x\n", "")
SHAPE_REPEAT(binary_lines, LF_BINARY, "\n-", "")
SHAPE_REPEAT(binary_line, LF_BINARY "--b", " ", "")

static void nuls(unsigned n, struct buf *out)
{
    buf_append_str(out, HEADER);
    for (unsigned i = 0; i < n; i++)
        buf_append_byte(out, i % 2 ? 'x' : 0);
}

const struct shape shapes_repair[] = {
    {"repair: bare LF", FIRST, SOME, bare_lf, whole},
    {"repair: bare CR", FIRST, SOME, bare_cr, whole},
    {"repair: NUL", FIRST, SOME, nuls, whole},
    {"repair: false ends", FIRST, SOME, false_ends, whole},
    {"repair: fields", FIRST, SOME, fields, whole},
    {"repair: stray lines", FIRST, SOME, strays, whole},
    {"repair: binary part with LF", FIRST, SOME, binary_lines, whole},
    {0},
};

const struct shape shapes_streamed[] = {
    {"repair, streamed: bare LF", MANY / 2, MANY, bare_lf, in_portions},
    {"repair, streamed: bare CR", MANY / 2, MANY, bare_cr, in_portions},
    {"repair, streamed: NUL", MANY / 2, MANY, nuls, in_portions},
    {"repair, streamed: long name", MANY / 2, MANY, long_name, in_portions},
    {"repair, streamed: stray lines", MANY / 4, MANY / 2, strays, in_portions},
    {"repair, streamed: long delimiter", MANY / 2, MANY, binary_line, in_portions},
    {0},
};
