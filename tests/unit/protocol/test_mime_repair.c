/* Message repair: each case at every split and byte by byte, the bounds, and the path through IMAP. */
#include "protocol/mime/repair.h"
#include "tests/unit/protocol/support_imap_client.h"
#include "tests/unit/support_dice.h"
#include "tests/unit/support_line_ends.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define S(text)                                                                                                        \
    {                                                                                                                  \
        (const uint8_t *)(text), sizeof(text) - 1                                                                      \
    }
#define H "A: b\r\n\r\n"
#define MIXED "Content-Type: multipart/mixed; boundary=b"
#define BINARY "Content-Transfer-Encoding: binary"
#define BASE64 "Content-Transfer-Encoding: base64"
#define PNG "Content-Type: image/png"
#define UTF16 "Content-Type: text/plain; charset=UTF-16"
#define DATA_BYTES "\r\r\n\n--bx\r.\n\0\r"

/* The ways in. */
enum way { DATA = 1, BDAT = 2, BINARYMIME = 4, STORED = 8, LITERAL8 = 16 };
enum {
    TRANSIT = DATA | BDAT | BINARYMIME,
    TEXT = DATA | BDAT | STORED,
    SCANNED = BDAT | BINARYMIME | STORED | LITERAL8,
    ALL = DATA | SCANNED
};

static const struct row {
    const char *what;
    unsigned ways;
    struct slice in, out; /* no out: unchanged */
} rows[] = {
    {"well-formed", ALL, .in = S("A: b\r\n\tc\r\nD :\r\nE: \xe4\x01\r\n\r\n\x1b\t\xff\r\n\r\nFrom x\r\n")},
    {"empty", ALL, .in = S("")},
    {"only a header", ALL, .in = S("A: b\r\n")},
    {"only a body", ALL, .in = S("\r\ntext\r\n")},
    {"bare LF", TEXT, S(H "a\nb\n\n"), S(H "a\r\nb\r\n\r\n")},
    {"LF everywhere", ALL, S("A: b\n c\n\nd\n"), S("A: b\r\n c\r\n\r\nd\r\n")},
    {"CR CR LF everywhere", ALL, S("A: b\r\r\n\r\r\nc\r\r\n"), S(H "c\r\n")},
    {"bare CR", TEXT, S(H "\ra\r\rb\r\r\r\r\n"), S(H " a  b  \r\n")},
    {"CR and NUL in the header", ALL, S("A\0: b\rB: c\0\r\n\r\n"), S("A : b B: c \r\n\r\n")},
    {"NUL in the body", ALL, .in = S(H "\0a\0.\r\n\0\0\r\n")},
    {"NULs before a dot", DATA, S(H "\0\0.\r\n\r\0.\r\n"), S(H "\0\0 .\r\n \0.\r\n")},
    {"NULs before a dot, in base64", TRANSIT, S(BASE64 "\r\n\r\n\0.\r\n"), S(BASE64 "\r\n\r\n\0 .\r\n")},
    {"NULs before a dot, not relayed so", SCANNED, .in = S(H "\0.\r\n")},
    {"no final newline", DATA | BDAT, S(H "a\r"), S(H "a \r\n")},
    {"no final newline in the header", TRANSIT, S("A: b"), S("A: b\r\n")},
    {"no final newline, kept", BINARYMIME | STORED, .in = S(H "a")},

    {"no empty line", ALL, S("A: b\r\nDisk 2: failed\r\n"), S(H "Disk 2: failed\r\n")},
    {"no empty line, paragraphs", ALL, S("A: b\r\none\r\n\r\nB: c\r\n"), S(H "one\r\n\r\nB: c\r\n")},
    {"no empty line, text with colons", ALL, S("A: b\r\none\r\nB: c\r\n"), S(H "one\r\nB: c\r\n")},
    {"no header", TEXT, S("text\n"), S("\r\ntext\r\n")},
    {"one word", STORED, S("text"), S("\r\ntext")},
    {"no name", ALL, S(": b\r\n"), S("\r\n: b\r\n")},
    {"8-bit name", ALL, S("\xe4: b\r\n"), S("\r\n\xe4: b\r\n")},
    {"leading continuation", TRANSIT, S(" x\r\n" H), S("\r\n x\r\n" H)},
    {"stray line", TRANSIT, S("A: b\r\nx\r\nC: d\r\n\r\n"), S(H "x\r\nC: d\r\n\r\n")},
    {"stray line before a field", STORED, .in = S("A: b\r\nx\r\n y\r\nC: d\r\n\r\n")},
    {"stray line before an encoded body", STORED, .in = S(BASE64 "\r\nx\r\n\r\neA==\r\n")},
    {"byte order mark", TRANSIT, S("\xef\xbb\xbf" H), S(H)},
    {"byte order mark, kept", STORED,
     .in = S("\xef\xbb\xbf"
             "C: d\r\n" H)},
    {"almost a byte order mark", TRANSIT, S("\xef\xbb\xbe\r\n"), S("\r\n\xef\xbb\xbe\r\n")},
    {"part of a byte order mark", DATA | BDAT, S("\xef\xbb"), S("\r\n\xef\xbb\r\n")},
    {"mbox separator", ALL, S("From a@b 10:00\n" H), S("X-Mailbox-Line: From a@b 10:00\r\n" H)},
    {"quoted mbox separator", ALL, S(">>From a\r\n" H), S("X-Mailbox-Line: >>From a\r\n" H)},
    {"mbox separator, not first", ALL, S("A: b\r\nFrom a\r\n"), S(H "From a\r\n")},
    {"obsolete From field", ALL, .in = S("From : a@b\r\n\r\n")},

    {"declared binary", BINARYMIME, .in = S(H DATA_BYTES)},
    {"labeled binary", SCANNED, .in = S(BINARY "\r\n\r\n" DATA_BYTES)},
    {"labeled binary by DATA", DATA, S(BINARY "\r\n\r\na\n"), S(BINARY "\r\n\r\na\r\n")},
    {"unlabeled file", SCANNED, .in = S(PNG "\r\n\r\n" DATA_BYTES)},
    {"UTF-16", SCANNED, .in = S(H "a\0\r\0\n\0")},
    {"UTF-16, LF byte before the first NUL", SCANNED, .in = S(UTF16 "\r\n\r\n\xff\xfe\x0a\x4e!\0")},
    {"UTF-16, empty line first", SCANNED, .in = S(UTF16 "\r\n\r\n\xff\xfe\r\0\n\0")},
    {"UTF-16, LF in the header", SCANNED, S(UTF16 "\n\n\xff\xfe\x0a\x4e\r\0"), S(UTF16 "\r\n\r\n\xff\xfe\x0a\x4e\r\0")},
    {"encoded file", ALL, S(PNG "\r\n" BASE64 "\r\n\r\neA\n==\n"), S(PNG "\r\n" BASE64 "\r\n\r\neA\r\n==\r\n")},
    {"text around a binary part", BDAT | STORED,
     S(MIXED "\r\n\r\n--b\n\r\na\n--b\r\n" BINARY "\r\n\r\n" DATA_BYTES "\r\n--b\r\n\r\nb\n--b--\n"),
     S(MIXED "\r\n\r\n--b\r\n\r\na\r\n--b\r\n" BINARY "\r\n\r\n" DATA_BYTES "\r\n--b\r\n\r\nb\r\n--b--\r\n")},
    {"LF everywhere, unlabeled file", TEXT, S(MIXED "\n\n--b\n" PNG "\n\na\nb\n--b--\n"),
     S(MIXED "\r\n\r\n--b\r\n" PNG "\r\n\r\na\r\nb\r\n--b--\r\n")},
    {"LF everywhere, declared file", BINARYMIME | LITERAL8, S(PNG "\n\n" DATA_BYTES), S(PNG "\r\n\r\n" DATA_BYTES)},
    {"LF everywhere, file with NUL", SCANNED, S(MIXED "\n\n--b\n" PNG "\n\n\0\r\x01\n\n--b\n\na\n--b--\n"),
     S(MIXED "\r\n\r\n--b\r\n" PNG "\r\n\r\n\0\r\x01\n\r\n--b\r\n\r\na\r\n--b--\r\n")},
    {"LF everywhere, binary part", SCANNED, S(MIXED "\n\n--b\n" BINARY "\n\n" DATA_BYTES "\n--b \n\na\n--b--\n"),
     S(MIXED "\r\n\r\n--b\r\n" BINARY "\r\n\r\n" DATA_BYTES "\r\n--b \r\n\r\na\r\n--b--\r\n")},
    {"LF everywhere, empty binary part", SCANNED, S(MIXED "\n\n--b\n" BINARY "\n\n--b--\n"),
     S(MIXED "\r\n\r\n--b\r\n" BINARY "\r\n\r\n--b--\r\n")},
    {"LF in the header, CRLF at the delimiter", SCANNED, S(MIXED "\n\n--b\n" BINARY "\n\n\n\r\n--b--\r\n"),
     S(MIXED "\r\n\r\n--b\r\n" BINARY "\r\n\r\n\n\r\n--b--\r\n")},
    {"LF everywhere, delimiter last", SCANNED, S(MIXED "\n\n--b\n" BINARY "\n\na\n--b--"),
     S(MIXED "\r\n\r\n--b\r\n" BINARY "\r\n\r\na\r\n--b--")},
};

/* Feeds `first` bytes, then `step` at a time. The caller closes the result. */
static struct buf repaired(enum way way, struct slice in, size_t first, size_t step)
{
    struct mime_binary_scanner *scanner = way == DATA ? NULL : mime_binary_scanner_new(MIME_BYTES_BINARY);
    struct mime_repair r;
    struct buf out = {0};
    unsigned flags = way == LITERAL8 ? MIME_REPAIR_LITERAL8 : way == STORED ? 0u : MIME_REPAIR_TRANSIT;

    mime_repair_init(&r, flags | (way == BINARYMIME ? MIME_REPAIR_BINARYMIME : 0u), scanner);
    mime_repair_feed(&r, slice_first(in, first), &out);
    for (struct slice left = slice_from(in, first); left.n > 0; left = slice_from(left, step))
        mime_repair_feed(&r, slice_first(left, step), &out);
    mime_repair_end(&r, &out);
    assert_int_equal(r.size, buf_len(&out));
    mime_repair_close(&r);
    mime_binary_scanner_free(&scanner);
    return out;
}

static bool is_same(const struct buf *a, struct slice b)
{
    return slice_cmp(buf_slice(a), b) == 0;
}

static void expect(const struct row *row, enum way way, size_t first, size_t step)
{
    struct buf out = repaired(way, row->in, first, step);

    if (!is_same(&out, row->out.p ? row->out : row->in))
        fail_msg("%s, way %d, split at %zu then every %zu:\n%.*s", row->what, (int)way, first, step, (int)buf_len(&out),
                 (const char *)buf_slice(&out).p);
    buf_close(&out);
}

static void table(void **state)
{
    (void)state;
    for (const struct row *row = rows; row < rows + sizeof rows / sizeof rows[0]; row++) {
        for (unsigned way = DATA; way <= LITERAL8; way *= 2) {
            if (!(row->ways & way))
                continue;
            expect(row, (enum way)way, 0, 1);
            for (size_t first = 0; first <= row->in.n; first++)
                expect(row, (enum way)way, first, SIZE_MAX);
        }
    }
}

/* `before`, n letters and `after` must grow by `added` bytes. */
static void growth_expect(enum way way, const char *before, size_t n, const char *after, size_t added)
{
    struct buf in = {0};

    buf_append_str(&in, before);
    memset(buf_reserve(&in, n), 'x', n);
    buf_commit(&in, n);
    buf_append_str(&in, after);
    for (size_t step = 1; step <= 1 << 20; step <<= 10) {
        struct buf out = repaired(way, buf_slice(&in), 0, step);
        assert_int_equal(buf_len(&out), buf_len(&in) + added);
        buf_close(&out);
    }
    buf_close(&in);
}

static void bounds(void **state)
{
    const size_t held = MIME_REPAIR_HELD_MAX - strlen("\r\nA: b\r\n");

    (void)state;
    growth_expect(DATA, "", MIME_REPAIR_NAME_MAX, ": b\r\n", 0);
    growth_expect(DATA, "", MIME_REPAIR_NAME_MAX + 1, ": b\r\n", 2);
    growth_expect(DATA, "A: ", 100000, "\r\n", 0);
    growth_expect(DATA, H, 100000, "\r\n", 0);
    growth_expect(STORED, "", held, "\r\n" H, 0);
    growth_expect(STORED, "", held + 1, "\r\n" H, 2);
    growth_expect(BDAT, BINARY "\n\n\n--", 5000, "\n", 2);
}

/* Splits change nothing, the output is bounded, and text that was repaired once needs no more. */
static void random_messages(void **state)
{
    static const struct slice words[] = {S("\r"),
                                         S("\n"),
                                         S("\n"),
                                         S("\r\n"),
                                         S("\r\n"),
                                         S("\0"),
                                         S("."),
                                         S(" "),
                                         S("x"),
                                         S("A: b"),
                                         S("From "),
                                         S("--b"),
                                         S("--b--"),
                                         S(MIXED),
                                         S(BINARY),
                                         S(PNG),
                                         S(MIXED "\n\n--b\n" BINARY)};
    uint64_t seed = 1;

    (void)state;
    for (unsigned round = 0; round < 40000; round++) {
        enum way way = (enum way)(1 << round % 5);
        struct buf in = {0};
        for (unsigned n = 1 + round % 23; n > 0; n--)
            buf_append_slice(&in, words[dice(&seed, sizeof words / sizeof words[0])]);
        struct buf whole = repaired(way, buf_slice(&in), SIZE_MAX, 1);
        struct buf split = repaired(way, buf_slice(&in), 0, 1 + round % 3);
        struct buf again = repaired(way, buf_slice(&whole), SIZE_MAX, 1);
        assert_true(is_same(&whole, buf_slice(&split)));
        assert_true(buf_len(&whole) <= 2 * buf_len(&in) + 20);
        assert_true(way != DATA || (!has_bare_line_end(buf_slice(&whole)) && is_same(&whole, buf_slice(&again))));
        buf_close(&in);
        buf_close(&whole);
        buf_close(&split);
        buf_close(&again);
    }
}

static void imap(void **state)
{
    static const struct {
        struct slice command, stored;
    } cases[] = {
        {S("APPEND INBOX {9+}\r\nA: b\nc\0d\r"), S(H "c d ")},
        {S("APPEND INBOX {10+}\r\nA: b\n\nc\0d\n"), S(H "c\0d\r\n")},
        {S("APPEND INBOX UTF8 (~{8+}\r\nA: b\n\nc\n)"), S(H "c\r\n")},
        {S("APPEND INBOX CATENATE (TEXT {5+}\r\nA: b\r TEXT {4+}\r\n\n\nc\n)"), S(H "c\r\n")},
        {S("APPEND INBOX {1+}\r\nx {2+}\r\ny\n"), S("\r\ny\r\n")},
        {S("REPLACE 1 INBOX {7+}\r\nA: b\nc\n"), S(H "c\r\n")},
        {S("APPEND INBOX {39+}\r\n" BINARY "\r\n\r\n\n\r"), S(BINARY "\r\n\r\n\n\r")},
        {S("APPEND INBOX ~{28+}\r\n" PNG "\n\n\rx\n"), S(PNG "\r\n\r\n\rx\n")},
    };
    static const uint32_t uids[] = {1, 2, 3, 4, 6, 7, 8, 9};

    (void)state;
    for (int tight = 0; tight < 2; tight++) {
        struct fake_backend *fb = fake_backend_new();
        uint64_t inbox = fake_backend_find(fb, fake_backend_account(fb, "a@b", "p"), "INBOX");
        struct imap_client c;
        fb->tight = tight;
        imap_client_login(&c, fb, "a@b", "p");
        imap_client_send(&c, SLICE_LITERAL("s SELECT INBOX\r\n"));
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            imap_client_forget(&c);
            imap_client_send(&c, SLICE_LITERAL("a "));
            imap_client_send(&c, cases[i].command);
            imap_client_send(&c, SLICE_LITERAL("\r\n"));
            assert_true(imap_client_saw(&c, "a OK"));
            assert_true(slice_eq(fake_backend_body(fb, inbox, uids[i]), cases[i].stored));
        }
        assert_true(slice_eq(fake_backend_body(fb, inbox, 5), SLICE_LITERAL("\r\nx")));
        imap_client_close(&c);
        fake_backend_free(&fb);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(table), cmocka_unit_test(bounds),
                                       cmocka_unit_test(random_messages), cmocka_unit_test(imap)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
