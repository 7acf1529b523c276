/* Message access for Sieve: fields, edits, parts and the body stream. */
#include "base/err.h"
#include "protocol/mime/summary.h"
#include "protocol/sieve/message.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define S(text) slice_str(text)

static const char multipart[] = "Content-Type: multipart/mixed; boundary=b\r\n\r\npre\r\n--b \r\n"
                                "Content-Type: text/html; charset=iso-8859-1\r\n"
                                "Content-Transfer-Encoding: quoted-printable\r\n\r\n<b>gr=FCn</b>\r\n--b\r\n"
                                "Content-Type: image/png; name*=iso-8859-1''b%E4r.png\r\n"
                                "Content-Transfer-Encoding: base64\r\n\r\nUE5H\r\n--b\r\n"
                                "Content-Type: message/rfc822\r\n\r\nSubject: in\r\n\r\ninner\r\n--b--\r\npost\r\n";

struct fixture {
    struct slice text;
    struct buf summary;
    struct sieve_message *message;
    struct sieve_view *view;
    size_t chunk;
    unsigned reads;
    int status; /* of every other read */
};

static int chunk_read(void *arg, uint64_t at, struct slice *bytes_r)
{
    struct fixture *f = arg;
    assert_true(at < f->text.n);
    *bytes_r = slice_first(slice_from(f->text, (size_t)at), f->chunk);
    return f->reads++ % 2 ? 0 : f->status;
}

static void fixture_open(struct fixture *f, struct slice text, size_t chunk)
{
    *f = (struct fixture){.text = text, .chunk = chunk, .status = ERR_BUSY};
    mime_summary_build(text, &f->summary);
    f->message = sieve_message_new(text, text.n, buf_slice(&f->summary));
    f->view = sieve_view_new(f->message, (struct sieve_reader){chunk_read, f});
}

static void fixture_close(struct fixture *f)
{
    sieve_view_free(&f->view);
    sieve_message_free(&f->message);
    buf_close(&f->summary);
}

static void assert_text(struct slice got, const char *wanted)
{
    char *text = mem_strndup(got);
    assert_string_equal(text, wanted);
    mem_free(text);
}

static struct sieve_fields fields(struct sieve_view *v, uint32_t part, const char *name)
{
    struct sieve_fields result;
    int status;
    while ((status = sieve_view_fields(v, part, S(name), &result)) == ERR_BUSY) {
    }
    assert_int_equal(status, 0);
    return result;
}

/* wanted: the strings, each followed by "|". Frees the stream. */
static void assert_strings(struct sieve_body *b, const char *wanted)
{
    struct buf all = {0};
    struct sieve_piece piece;
    for (int status; (status = sieve_body_next(b, &piece)) == ERR_BUSY || !piece.done;) {
        assert_true(status == 0 || status == ERR_BUSY);
        buf_append_slice(&all, piece.text);
        buf_append_str(&all, piece.last ? "|" : "");
    }
    assert_text(buf_slice(&all), wanted);
    buf_close(&all);
    sieve_body_free(&b);
}

static void test_fields(void **state)
{
    struct fixture f;
    int64_t seconds;
    int zone;
    (void)state;
    fixture_open(&f,
                 S("X: 1\r\nSubject:\r\n =?utf-8?Q?gr=C3=BCn?=\r\n\tb \r\nx: 2\r\nTo: G: \"a b\"@c, d@e;, junk\r\n"
                   "Cc: nobody:;\r\nReceived: by a; 1 Jan 1970 01:00:05 +0100\r\n\r\nY: body\r\n"),
                 100);
    assert_int_equal(fields(f.view, 0, "y").n, 0);
    assert_int_equal(fields(f.view, 0, "X").n, 2);
    assert_text(sieve_field_text(fields(f.view, 0, "X").v[1]), "2");
    assert_text(sieve_field_text(fields(f.view, 0, "SUBJECT").v[0]), "grün b");
    struct sieve_addresses to = sieve_field_addresses(fields(f.view, 0, "to").v[0]);
    assert_int_equal(to.n, 2);
    assert_text(to.v[0].all, "\"a b\"@c");
    assert_text(to.v[0].local, "a b");
    assert_text(to.v[1].domain, "e");
    assert_null(sieve_field_addresses(fields(f.view, 0, "cc").v[0]).v[0].local.p);
    assert_true(sieve_field_date(fields(f.view, 0, "received").v[0], &seconds, &zone));
    assert_int_equal(seconds, 5);
    assert_int_equal(zone, 60);
    fixture_close(&f);
}

static void test_edits_keep_every_earlier_header(void **state)
{
    static const char *const headers[] = {
        "Return-Path: <>\r\nA: 1\r\nReceived: x\r\n", "Return-Path: <>\r\nA: 0 B: c\r\nA: 1\r\nReceived: x\r\n",
        "Return-Path: <>\r\nA: 0 B: c\r\nA: 1\r\nReceived: x\r\na: =?utf-8?B?w7w=?=\r\n",
        "Return-Path: <>\r\nA: 0 B: c\r\nReceived: x\r\na: =?utf-8?B?w7w=?=\r\n",
        "Return-Path: <>\r\nReceived: x\r\na: =?utf-8?B?w7w=?=\r\n"};
    struct fixture f;
    struct buf out = {0};
    (void)state;
    fixture_open(&f, S("Return-Path: <>\r\nA: 1\r\nReceived: x\r\n\r\nbody"), 100);
    assert_int_equal(sieve_view_field_add(f.view, S("A"), S("0\r\n\r\nB: c"), false), 0);
    assert_int_equal(sieve_view_field_add(f.view, S("a"), S("ü"), true), 0);
    struct sieve_fields a = fields(f.view, 0, "A");
    assert_int_equal(a.n, 3);
    assert_text(sieve_field_text(a.v[2]), "ü");
    assert_int_equal(sieve_view_field_delete(f.view, a.v[1]), 0);
    assert_int_equal(sieve_view_field_delete(f.view, a.v[0]), 0);
    assert_int_equal(sieve_view_field_delete(f.view, fields(f.view, 0, "received").v[0]), ERR_DENIED);
    assert_int_equal(sieve_view_field_add(f.view, S("x-sieve-redirected-from"), S("a"), true), ERR_DENIED);
    assert_int_equal(sieve_view_field_add(f.view, S("A:"), S("a"), true), ERR_INVALID);
    assert_int_equal(sieve_view_field_add(f.view, S("A"), S("\xff"), true), ERR_INVALID);
    assert_int_equal(sieve_view_edits(f.view), 4);
    for (uint32_t i = 0; i <= 4; i++) {
        buf_clear(&out);
        sieve_view_header_write(f.view, i, &out);
        assert_text(buf_slice(&out), headers[i]);
    }
    assert_int_equal(sieve_view_size(f.view), buf_len(&out) + f.text.n - sieve_message_header(f.message).n);
    assert_text(sieve_field_text(sieve_message_fields(f.message, S("a")).v[0]), "1");
    for (int i = 2; i <= SIEVE_ADDED_FIELDS_MAX; i++)
        assert_int_equal(sieve_view_field_add(f.view, S("A"), S(""), true),
                         i < SIEVE_ADDED_FIELDS_MAX ? 0 : ERR_TOOBIG);
    buf_close(&out);
    fixture_close(&f);
}

static void test_parts_and_bodies_in_any_chunks(void **state)
{
    (void)state;
    for (size_t chunk = 1; chunk < sizeof(multipart); chunk++) {
        struct fixture f;
        struct slice all = S(""), types[] = {S("IMAGE"), S("text/plain"), S("text/")};
        fixture_open(&f, S(multipart), chunk);
        assert_int_equal(sieve_message_part_end(f.message, 0), 5);
        assert_int_equal(sieve_message_part_end(f.message, 2), 3);
        assert_text(mime_value_param(sieve_field_mime(fields(f.view, 2, "content-type").v[0]), "name"), "bär.png");
        assert_text(sieve_field_text(fields(f.view, 4, "subject").v[0]), "in");
        assert_strings(sieve_body_new(f.view, SIEVE_BODY_TEXT, NULL, 0), "grün|inner|");
        assert_strings(sieve_body_new(f.view, SIEVE_BODY_CONTENT, types, 3), "PNG|inner|");
        assert_strings(sieve_body_new(f.view, SIEVE_BODY_CONTENT, &all, 1),
                       "pre|<b>grün</b>|PNG|Subject: in\r\n|inner|post\r\n|");
        fixture_close(&f);
    }
}

static void test_large_preamble_comes_in_bounded_pieces(void **state)
{
    struct buf text = {0};
    struct fixture f;
    struct sieve_piece piece = {0};
    struct slice type = S("multipart");
    size_t total = 0;
    (void)state;
    buf_append_str(&text, "Content-Type: multipart/mixed; boundary=b\r\n\r\n");
    for (int i = 0; i < 100000; i++)
        buf_append_str(&text, "12345678\r\n");
    buf_append_str(&text, "--b\r\n\r\nx\r\n--b--\r\nend");
    fixture_open(&f, buf_slice(&text), SIZE_MAX);
    f.status = 0;
    struct sieve_body *b = sieve_body_new(f.view, SIEVE_BODY_CONTENT, &type, 1);
    for (; !piece.last; total += piece.text.n) {
        assert_int_equal(sieve_body_next(b, &piece), 0);
        assert_true(piece.read <= SIEVE_BODY_PIECE && piece.text.n <= (size_t)2 * SIEVE_BODY_PIECE);
    }
    assert_int_equal(total, 1000000 - 2);
    assert_strings(b, "end|");
    b = sieve_body_new(f.view, SIEVE_BODY_CONTENT, &type, 1);
    assert_int_equal(sieve_body_next(b, &piece), 0);
    sieve_body_skip(b);
    f.reads = 0;
    f.status = ERR_IO;
    assert_int_equal(sieve_body_next(b, &piece), ERR_IO);
    f.status = 0;
    assert_strings(b, "end|");
    fixture_close(&f);
    buf_close(&text);
}

static void test_long_header_is_cut_between_fields(void **state)
{
    (void)state;
    for (int width = 1; width <= 1000; width += 999) {
        struct buf text = {0};
        struct fixture f;
        while (buf_len(&text) < (size_t)2 * SIEVE_HEADER_MAX)
            buf_printf(&text, "A: %0*d\r\n", width, 0);
        fixture_open(&f, buf_slice(&text), 1);
        size_t line = (size_t)width + 5, n = fields(f.view, 0, "a").n;
        assert_int_equal(n, SIEVE_HEADER_MAX / line);
        assert_int_equal(sieve_message_header(f.message).n, n * line);
        fixture_close(&f);
        buf_close(&text);
    }
}

static void *shared_decode(void *arg)
{
    struct fixture *f = arg;
    struct sieve_view *v = sieve_view_new(f->message, sieve_reader_of(&f->text));
    const struct mime_value *value = sieve_field_mime(fields(v, 2, "content-type").v[0]);
    sieve_view_free(&v);
    return (void *)value;
}

static void test_runs_share_what_is_decoded(void **state)
{
    struct fixture f;
    pthread_t threads[4];
    (void)state;
    fixture_open(&f, S(multipart), 1);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, shared_decode, &f), 0);
    for (size_t i = 0; i < 4; i++) {
        void *value = NULL;
        assert_int_equal(pthread_join(threads[i], &value), 0);
        assert_ptr_equal(value, sieve_field_mime(fields(f.view, 2, "content-type").v[0]));
    }
    assert_int_equal(f.reads, 0);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fields),
        cmocka_unit_test(test_edits_keep_every_earlier_header),
        cmocka_unit_test(test_parts_and_bodies_in_any_chunks),
        cmocka_unit_test(test_large_preamble_comes_in_bounded_pieces),
        cmocka_unit_test(test_long_header_is_cut_between_fields),
        cmocka_unit_test(test_runs_share_what_is_decoded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
