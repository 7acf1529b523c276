/* Long sections that are made of a message: any range of them is right, and they are never whole in memory. */
#include "protocol/mime/text.h"
#include "tests/unit/protocol/support_imap_client.h"

#include <setjmp.h>
#include <stdarg.h>

#include <malloc.h>

#include <cmocka.h>

enum { LONG = 400 * 1000, HUGE = 6 * 1000 * 1000 };

static const char base64[] = "Content-Transfer-Encoding: base64\r\n\r\n",
                  printable[] = "Content-Transfer-Encoding: quoted-printable\r\n\r\n";

/* Words in an order without a period. */
static void words_add(struct buf *b, const char *const *words, unsigned n, size_t size)
{
    for (uint32_t x = 1; buf_len(b) < size; x = x * 1103515245 + 12345)
        buf_append_str(b, words[(x >> 16) % n]);
}

static void open_with(struct imap_client *c, const struct buf *message)
{
    struct fake_backend *fb = fake_backend_new();
    uint64_t account = fake_backend_account(fb, "bob@example.org", "pw");
    fake_backend_message(fb, fake_backend_find(fb, account, "INBOX"), buf_slice(message), FLAG_SEEN, 0);
    fb->piece_max = 50001;
    imap_client_login(c, fb, "bob@example.org", "pw");
    imap_client_send(c, SLICE_LITERAL("a SELECT INBOX\r\n"));
    imap_client_forget(c);
}

static void close_all(struct imap_client *c)
{
    imap_client_close(c);
    fake_backend_free(&c->fb);
}

static void range_check(struct imap_client *c, const char *item, struct slice whole, size_t from, size_t count)
{
    struct buf b = {0};
    struct slice range = slice_first(slice_from(whole, from), count);
    buf_printf(&b, "b FETCH 1 %s<%zu.%zu>\r\n", item, from, count);
    imap_client_send(c, buf_slice(&b));
    buf_clear(&b);
    buf_printf(&b, "%s{%zu}\r\n", slice_find(range, 0) < range.n ? "~" : "", range.n);
    buf_append_slice(&b, range);
    buf_append_str(&b, ")\r\nb OK FETCH completed\r\n");
    assert_true(slice_eq(slice_from(buf_slice(&c->seen), buf_len(&c->seen) - buf_len(&b)), buf_slice(&b)));
    imap_client_forget(c);
    buf_close(&b);
}

/* Closes both. */
static void ranges_check(struct buf *message, const char *item, struct buf *made)
{
    struct imap_client c;
    struct slice whole = buf_slice(made);
    open_with(&c, message);
    for (unsigned round = 0; round < 3; round++) { /* nothing is remembered; the ranges before are; all is */
        c.fb->forgetful = round == 0;
        bytes_unref(&c.fb->part);
        if (round == 2)
            range_check(&c, item, whole, 0, UINT32_MAX);
        for (size_t from = 0; from < whole.n; from += 39989) {
            c.fb->piece_max = 1000 + from / 3;
            range_check(&c, item, whole, from, 45000);
        }
    }
    for (size_t from = whole.n - 2; from < whole.n + 2; from++)
        range_check(&c, item, whole, from, 1);
    close_all(&c);
    buf_close(message);
    buf_close(made);
}

static void any_range_of_what_is_decoded(void **state)
{
    (void)state;
    static const char *const words[] = {"Q", "UJD", "AAAA", "=", "=\r\n", "\r\n", "=4", "1", " ", "z9", "=00"};
    for (unsigned i = 0; i < 2; i++) {
        struct buf message = {0}, made = {0};
        buf_append_str(&message, i ? printable : base64);
        size_t at = buf_len(&message);
        words_add(&message, words, sizeof words / sizeof *words, LONG);
        buf_append_str(&message, i ? "x=4" : "=QUI"); /* its last octets come of its end */
        (i ? text_decode_quoted_printable : text_decode_base64)(slice_from(buf_slice(&message), at), &made);
        ranges_check(&message, "BINARY[1]", &made);
    }
}

static void any_range_of_fields(void **state)
{
    (void)state;
    static const char *const words[] = {"A: 1\r\n", "a : 2\n",  "Bb:a longer one, as most are\r\n", " folded: on\r\n",
                                        "none\r\n", ": no\r\n", "C: and another one of those\r\n"};
    struct buf message = {0}, made = {0};
    struct header_field f;
    words_add(&message, words, sizeof words / sizeof *words, LONG);
    buf_append_str(&message, "\r\nC: text\r\n");
    for (size_t at = 0; header_next(buf_slice(&message), &at, &f);)
        if (!slice_ieq(f.name, SLICE_LITERAL("A")))
            buf_append_slice(&made, f.line);
    buf_append_str(&made, "\r\n");
    assert_true(buf_len(&made) > 256 * 1024);
    ranges_check(&message, "BODY[HEADER.FIELDS.NOT (A)]", &made);
}

/* Under a sanitizer it says nothing. */
static size_t allocated(void)
{
    struct mallinfo2 m = mallinfo2();
    return m.uordblks + m.hblkhd;
}

static void never_whole_in_memory(void **state)
{
    (void)state;
    static const struct {
        const char *start, *word, *command;
    } rows[] = {
        {base64, "QUJDREVGR0hJSktMQUJDREVGR0hJSktM\r\n", "b FETCH 1 BINARY[1]\r\n"},
        {printable, "                                ", "b FETCH 1 BINARY[1]\r\n"},
        {"X: one field\r\n", " that goes on and on and on\r\n", "b FETCH 1 BODY[HEADER.FIELDS (X)]\r\n"},
        {"X", "-a-name-that-goes-on-and-on-and-on", "b FETCH 1 BODY[HEADER.FIELDS (X)]\r\n"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct imap_client c;
        struct buf message = {0};
        buf_append_str(&message, rows[i].start);
        words_add(&message, &rows[i].word, 1, HUGE);
        open_with(&c, &message);
        size_t before = allocated();
        c.manual = true;
        imap_client_send(&c, slice_str(rows[i].command));
        while (!imap_client_saw(&c, "b OK")) {
            imap_client_forget(&c);
            assert_true(fake_backend_run_one(c.fb));
            imap_client_pump(&c);
            assert_true(allocated() < before + HUGE / 3);
        }
        close_all(&c);
        buf_close(&message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_range_of_what_is_decoded),
        cmocka_unit_test(any_range_of_fields),
        cmocka_unit_test(never_whole_in_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
