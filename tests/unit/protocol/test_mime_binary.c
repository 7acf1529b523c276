/* Conversion of binary MIME parts: the exact output for input that is split anywhere, and the limits. */
#include "protocol/mime/binary.h"

#include "protocol/mime/summary.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define S(text)                                                                                                        \
    {                                                                                                                  \
        (const uint8_t *)(text), sizeof(text) - 1                                                                      \
    }
#define CTE(name) "Content-Transfer-Encoding: " name "\r\n"
#define BINARY CTE("binary")
#define BASE64 CTE("base64")
#define VERSION "MIME-Version: 1.0\r\n"
#define MULTIPART(subtype, boundary) "Content-Type: multipart/" subtype "; boundary=" boundary "\r\n"
#define MIXED VERSION MULTIPART("mixed", "b") "\r\n"
#define RFC822 "Content-Type: message/rfc822\r\n"
#define ONE_PART(part) MIXED "--b\r\n" part "\r\n--b--\r\n"
#define SIGNED(part) MULTIPART("signed", "s") "\r\n--s\r\n" part "\r\n--s--"
#define X19 "xxxxxxxxxxxxxxxxxxx"
#define X57 X19 X19 X19
#define X57_BASE64 "eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4"

enum { NUL = MIME_BYTES_NUL, BARE = MIME_BYTES_BARE, EIGHT = MIME_BYTES_8BIT };

static const struct row {
    const char *what;
    struct slice in, out; /* out is empty: unchanged */
    unsigned remaining;
    bool incomplete;
} rows[] = {
    {.what = "empty"},
    {"plain", S("A: b\r\n\r\ntext \xe4\r\n"), .remaining = EIGHT},
    {"single part", S(VERSION BINARY "A: b\r\n\r\n\0\xff\n"), .out = S(VERSION BASE64 "A: b\r\n\r\nAP8K\r\n")},
    {"no MIME fields", S("A: b\r\n\r\n\0"), .out = S("A: b\r\n" VERSION BASE64 "\r\nAA==\r\n")},
    {"no header fields", S("\r\n\0"), .out = S(VERSION BASE64 "\r\nAA==\r\n")},
    {"only a header", S("A: \0\r\n" BINARY), .remaining = NUL},
    {"CR at the end", S(VERSION "\r\nx\r"), .out = S(VERSION BASE64 "\r\neA0=\r\n")},
    {"labeled, clean", S(ONE_PART(BINARY "\r\nx")), .out = S(ONE_PART(BASE64 "\r\neA=="))},
    {"empty body", S(ONE_PART(BINARY "\r\n")), .out = S(ONE_PART(BASE64 "\r\n"))},
    {"no body", S(ONE_PART(BINARY)), .out = S(ONE_PART(BASE64))},
    {"one full line", S(ONE_PART(BINARY "\r\n" X57)), .out = S(ONE_PART(BASE64 "\r\n" X57_BASE64))},
    {"two lines", S(ONE_PART(BINARY "\r\n" X57 "x")), .out = S(ONE_PART(BASE64 "\r\n" X57_BASE64 "\r\neA=="))},
    {"folded and repeated label",
     S(ONE_PART("content-transfer-encoding:\r\n BINARY (c)\r\nA: b\r\n" CTE("7bit") "\r\nx")),
     .out = S(ONE_PART(BASE64 "A: b\r\n\r\neA=="))},
    {"wrong label", S(ONE_PART(CTE("8bit") "\r\n\0\xff")), .out = S(ONE_PART(BASE64 "\r\nAP8="))},
    {"unknown label", S(ONE_PART(CTE("8-bit") "\r\n\0")), .out = S(ONE_PART(BASE64 "\r\nAA=="))},
    {"bare LF", S(ONE_PART("\r\n\n")), .out = S(ONE_PART(BASE64 "\r\nCg=="))},
    {"data ends with CR", S(ONE_PART("\r\n\r")), .out = S(ONE_PART(BASE64 "\r\nDQ=="))},
    {"data ends with CRLF", S(ONE_PART(BINARY "\r\n\r\n")), .out = S(ONE_PART(BASE64 "\r\nDQo="))},
    {"quoted-printable",
     S(ONE_PART(CTE("quoted-printable") "\r\n=41=\r\n\0\r\n--b\r\n" CTE("quoted-printable") "\r\n\0=4")),
     .out = S(ONE_PART(BASE64 "\r\nQQA=\r\n--b\r\n" BASE64 "\r\nAD00"))},
    {"base64 is not encoded twice", S(ONE_PART(BASE64 "\r\neA\n\0==")), .remaining = NUL | BARE},
    {"boundary after bare LF", S(ONE_PART(BINARY "\r\n\n--b\r\n")), .out = S(ONE_PART(BASE64 "\r\nCi0tYg0K"))},
    {"boundary before bare LF", S(ONE_PART(BINARY "\r\n--b\nx")), .out = S(ONE_PART(BASE64 "\r\nLS1iCng="))},
    {"boundary as a prefix", S(ONE_PART(BINARY "\r\n--bx\r\n--b--x")),
     .out = S(ONE_PART(BASE64 "\r\nLS1ieA0KLS1iLS14"))},
    {"padded delimiters", S(MIXED "--b \t\r\n" BINARY "\r\nx\r\n--b-- "),
     .out = S(MIXED "--b \t\r\n" BASE64 "\r\neA==\r\n--b-- ")},
    {"no close delimiter", S(MIXED "--b\r\n" BINARY "\r\n\0\r\n--"),
     .out = S(MIXED "--b\r\n" BASE64 "\r\nAA0KLS0=\r\n")},
    {"preamble and epilogue", S(MIXED "\0\r\n--b\r\n" BINARY "\r\nx\r\n--b--\r\n--b\r\n\r\n\n"),
     S(MIXED "\0\r\n--b\r\n" BASE64 "\r\neA==\r\n--b--\r\n--b\r\n\r\n\n"), .remaining = NUL | BARE},
    {"nested, inner one not closed",
     S(ONE_PART(MULTIPART("related", "bb") BINARY "\r\n--bb\r\n" BINARY "\r\n\0\r\n--b\r\n\r\n--bb\r\n\xe4")),
     S(ONE_PART(MULTIPART("related", "bb") CTE("8bit") "\r\n--bb\r\n" BASE64 "\r\nAA==\r\n--b\r\n\r\n--bb\r\n\xe4")),
     .remaining = EIGHT},
    {"attached message", S(ONE_PART(RFC822 BINARY "\r\n" BINARY "\r\n\0")),
     .out = S(ONE_PART(RFC822 CTE("8bit") "\r\n" BASE64 VERSION "\r\nAA=="))},
    {"digest", S(MULTIPART("digest", "d") "\r\n--d\r\n\r\n" VERSION BINARY "\r\n\0\r\n--d--"),
     .out = S(MULTIPART("digest", "d") "\r\n--d\r\n\r\n" VERSION BASE64 "\r\nAA==\r\n--d--")},
    {"only containers are labeled", .in = S(ONE_PART(RFC822 BINARY "\r\n\r\nx"))},
    {"other message types",
     S(ONE_PART("Content-Type: message/delivery-status\r\n" BINARY "\r\nx\r\n--b\r\n" BINARY "\r\nx")),
     .out = S(ONE_PART("Content-Type: message/delivery-status\r\n" CTE("8bit") "\r\nx\r\n--b\r\n" BASE64 "\r\neA=="))},
    {"signed, clean", S(ONE_PART(SIGNED(RFC822 BINARY "\r\n" BINARY "\r\nx") "\r\n--b\r\n" BINARY "\r\nx")),
     .out = S(ONE_PART(SIGNED(RFC822 BINARY "\r\n" BINARY "\r\nx") "\r\n--b\r\n" BASE64 "\r\neA=="))},
    {"signed, binary", S(SIGNED(BINARY "\r\n\0")), .out = S(SIGNED(BASE64 "\r\nAA=="))},
    {"LF line ends", S("Content-Type: multipart/mixed; boundary=b\n\n--b\n\na\nb\n--b\n\n\0\r\n--b--\n"),
     S("Content-Type: multipart/mixed; boundary=b\n\n--b\n\na\nb\n--b\n" BASE64 "\nAA0=\n--b--\n"), .remaining = BARE},
    {"multipart without parts", S(MIXED "--c\r\n\r\n\0"), .remaining = NUL, .incomplete = true},
};

/* Both passes get `first` bytes, then `step` at a time. Returns the plan without its edits. */
static struct mime_binary_plan convert(struct slice in, size_t first, size_t step, struct buf *out)
{
    struct mime_binary_scanner *s = mime_binary_scanner_new(MIME_BYTES_BINARY);

    mime_binary_scanner_feed(s, slice_first(in, first));
    for (size_t at = first; at < in.n; at += step)
        mime_binary_scanner_feed(s, slice_first(slice_from(in, at), step));
    struct mime_binary_plan plan = *mime_binary_scanner_end(s);
    if (plan.n > 0) {
        struct mime_binary_encoder *e = mime_binary_encoder_new(&plan, 0, plan.header_n);
        mime_binary_encoder_feed(e, slice_first(in, first), out);
        for (size_t at = first; at < in.n; at += step)
            mime_binary_encoder_feed(e, slice_first(slice_from(in, at), step), out);
        mime_binary_encoder_free(&e);
    }
    mime_binary_scanner_free(&s);
    plan.edits = NULL;
    return plan;
}

static void row_check(const struct row *r, size_t first, size_t step)
{
    struct buf out = {0};
    struct mime_binary_plan plan = convert(r->in, first, step, &out);
    bool same = out.base ? slice_eq(buf_slice(&out), r->out) : r->out.n == 0;

    if (!same || plan.remaining != r->remaining || plan.incomplete != r->incomplete)
        fail_msg("%s, split at %zu then every %zu: remaining %u, incomplete %d\n%.*s", r->what, first, step,
                 plan.remaining, plan.incomplete, (int)buf_len(&out), (const char *)buf_slice(&out).p);
    buf_close(&out);
}

static void every_split(void **state)
{
    (void)state;
    for (const struct row *r = rows; r < rows + sizeof rows / sizeof *rows; r++)
        for (size_t n = 0; n <= r->in.n; n++) {
            row_check(r, n, r->in.n);
            row_check(r, 0, n + 1);
        }
}

/* As in a journal report, or after a filter has changed the header. */
static void header_changed_after_scan(void **state)
{
    struct slice header = SLICE_LITERAL("Received: x\r\n" BINARY MIXED);
    struct mime_binary_scanner *s = mime_binary_scanner_new(MIME_BYTES_BINARY);
    struct buf out = {0};

    (void)state;
    mime_binary_scanner_feed(s, SLICE_LITERAL(BINARY ONE_PART("\r\n\0")));
    struct mime_binary_encoder *e = mime_binary_encoder_new(mime_binary_scanner_end(s), 6, header.n);
    mime_binary_scanner_free(&s);
    mime_binary_encoder_feed(e, SLICE_LITERAL("beforeReceived: x\r\n" BINARY ONE_PART("\r\n\0") "after"), &out);
    struct slice wanted = SLICE_LITERAL("beforeReceived: x\r\n" CTE("8bit") ONE_PART(BASE64 "\r\nAA==") "after");
    assert_int_equal(buf_len(&out), wanted.n);
    assert_memory_equal(buf_slice(&out).p, wanted.p, wanted.n);
    mime_binary_encoder_free(&e);
    buf_close(&out);
}

/* The message is `head`, `unit` so many times, and `tail`. */
static struct mime_binary_plan plan_of(const char *head, struct slice unit, size_t times, struct slice tail)
{
    struct buf in = {0}, out = {0};

    buf_append_str(&in, head);
    while (times-- > 0)
        buf_append_slice(&in, unit);
    buf_append_slice(&in, tail);
    struct mime_binary_plan plan = convert(buf_slice(&in), 0, 1000, &out);
    assert_int_equal(plan.n > 0 && !memchr(buf_slice(&out).p, 0, buf_len(&out)), !(plan.remaining & NUL));
    buf_close(&in);
    buf_close(&out);
    return plan;
}

static void limits(void **state)
{
    struct slice leaf = SLICE_LITERAL("\r\n\0"), none = {0};

    (void)state;
    for (size_t over = 0; over < 2; over++) {
        assert_int_equal(plan_of("", SLICE_LITERAL(RFC822 "\r\n"), MIME_DEPTH_MAX - 1 + over, leaf).incomplete, over);
        assert_int_equal(
            plan_of("", SLICE_LITERAL(RFC822 "\r\n"), MIME_DEPTH_MAX - 2 + over, SLICE_LITERAL(ONE_PART("\r\n\0")))
                .incomplete,
            over);
        assert_int_equal(
            plan_of(MIXED, SLICE_LITERAL("--b\r\n\r\n\0\r\n"), MIME_BINARY_EDITS_MAX + over, none).incomplete, over);
        assert_int_equal(
            plan_of("A:", SLICE_LITERAL("x"), MIME_BINARY_HEADER_MAX - 6 + over, SLICE_LITERAL("\r\n\r\n\0"))
                .incomplete,
            over);
        assert_int_equal(
            plan_of(MIXED "--b", SLICE_LITERAL(" "), MIME_BINARY_PADDING_MAX + over, SLICE_LITERAL("\r\n\r\n\0"))
                .incomplete,
            over);
    }
}

/* There is no look-ahead limit. */
static void nul_after_much_text(void **state)
{
    (void)state;
    assert_int_equal(plan_of(MIXED "--b\r\n\r\n", SLICE_LITERAL(X57 "\r\n"), 100000, SLICE_LITERAL("\0")).n, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_split), cmocka_unit_test(header_changed_after_scan),
                                       cmocka_unit_test(limits), cmocka_unit_test(nul_after_much_text)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
