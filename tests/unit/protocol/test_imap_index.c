/* SEARCH with an index of texts answers as without one, whatever is in it and whatever it lacks, and reads few messages. Random texts
 * in several scripts, random questions; the seed is fixed. */
#include "protocol/mime/grams.h"
#include "protocol/mime/summary.h"
#include "tests/unit/protocol/support_imap_client.h"
#include "tests/unit/support_dice.h"

#include "base/base64.h"
#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { MESSAGES = 120, QUESTIONS = 800, WORDS = 30 };

static const char *const words[] = {
    "invoice",
    "Meeting",
    "the",
    "quarterly",
    "Straße",
    "GRÜSSE",
    "naïve",
    "Łódź",
    "x",
    "hóa đơn",
    "Hoá đơn",
    "tiếng",
    "Việt",
    "会议",
    "会议室",
    "明天",
    "東京都",
    "すし",
    "がっこう",
    "한국어",
    "안녕하세요",
    "Привет",
    "СЧЁТ",
    "Ελλάδα",
    "שלום",
    "مرحبا",
    "สวัสดี",
    "ﬁnance",
    "１２３",
    "🙂🙃",
    "a&b",
    "<b>",
    "re-use",
    "2026-12",
    "o'clock",
    "𠮷野家",
    "\xff\xfe",
    "Ⅷ",
    "kontoauszug",
    "会",
    "zzz",
    "ab",
    "e\xcc\x81t\xc3\xa9",
};

static uint64_t seed = 7;
static struct fake_backend *fb;
static uint64_t inbox;
static struct buf entries[MESSAGES]; /* of the index, by UID - 1 */
static struct buf attached_texts[MESSAGES], attached_bits[MESSAGES];
static struct slice bodies[MESSAGES];
static struct body_hash hashes[MESSAGES];

static const char *word(void)
{
    return words[dice(&seed, sizeof words / sizeof *words)];
}

static void text_make(struct buf *out, unsigned n)
{
    static const char *const between[] = {" ", "", "\r\n", ", ", "  "};
    for (unsigned i = 0; i < n; i++) {
        buf_append_str(out, word());
        buf_append_str(out, between[dice(&seed, 5)]);
    }
}

static void part_make(struct buf *out)
{
    struct buf text = {0};
    text_make(&text, 1 + (unsigned)dice(&seed, WORDS));
    bool html = dice(&seed, 3) == 0, packed = dice(&seed, 2);
    buf_printf(out, "Content-Type: text/%s; charset=utf-8\r\n%s\r\n", html ? "html" : "plain",
               packed ? "Content-Transfer-Encoding: base64\r\n" : "");
    if (packed)
        base64_encode(buf_slice(&text), out);
    else
        buf_append_slice(out, buf_slice(&text));
    buf_append_str(out, "\r\n");
    buf_close(&text);
}

static void message_make(struct buf *out, unsigned i)
{
    struct buf subject = {0};
    text_make(&subject, 2);
    buf_printf(out, "Subject: =?utf-8?B?");
    base64_encode(buf_slice(&subject), out);
    buf_printf(out, "?=\r\nX-Note: %s%u\r\n", word(), i);
    buf_close(&subject);
    if (dice(&seed, 2)) {
        part_make(out);
        return;
    }
    buf_printf(out, "Content-Type: multipart/mixed; boundary=b\r\n\r\n");
    for (uint64_t n = dice(&seed, 3) + 1; n > 0; n--) {
        buf_append_str(out, "--b\r\n");
        part_make(out);
    }
    buf_printf(out, "--b\r\nContent-Type: application/pdf; name=\"%s.pdf\"\r\n\r\n%s\r\n", "kontoauszug", word());
    buf_printf(out, "--b\r\nContent-Type: message/rfc822\r\n\r\nSubject: %s\r\n", "naïve Meeting");
    part_make(out);
    buf_append_str(out, "--b--\r\n");
}

/* In pieces of many lengths. */
static void index_add(unsigned i, struct slice message)
{
    struct grams_scan g;
    struct buf summary = {0};
    struct body_hash hash = body_hash_of(message);
    uint64_t at, end;
    mime_summary_build(message, &summary);
    grams_scan_begin(&g, message.n, buf_slice(&summary));
    while (grams_scan_next(&g, 1 + dice(&seed, 2000)))
        if (text_scan_wants(g.scan, &at, &end))
            text_scan_give(g.scan, at, slice_first(slice_from(message, (size_t)at), 1 + dice(&seed, 500)));
    grams_scan_write(&g, i + 1, &hash, &entries[i]);
    grams_scan_close(&g);
    buf_close(&summary);
}

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    fb = fake_backend_new();
    inbox = fake_backend_find(fb, fake_backend_account(fb, "bob@example.org", "secret"), "INBOX");
    for (unsigned i = 0; i < MESSAGES; i++) {
        struct buf message = {0};
        message_make(&message, i);
        fake_backend_message(fb, inbox, buf_slice(&message), 0, 0);
        bodies[i] = fake_backend_body(fb, inbox, i + 1);
        hashes[i] = body_hash_of(bodies[i]);
        index_add(i, bodies[i]);
        if (memmem(bodies[i].p, bodies[i].n, "application/pdf", 15) && dice(&seed, 4)) {
            text_make(&attached_texts[i], 1 + (unsigned)dice(&seed, WORDS));
            buf_printf(&attached_texts[i], " attachment%u", i);
            grams_text_write(buf_slice(&attached_texts[i]), &attached_bits[i]);
        }
        buf_close(&message);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (unsigned i = 0; i < MESSAGES; i++)
        buf_close(&entries[i]), buf_close(&attached_texts[i]), buf_close(&attached_bits[i]);
    fake_backend_free(&fb);
    return 0;
}

/* ---- the index, as a backend gives it ---- */

static unsigned lacking; /* of 8 messages so many are not in it */

static struct bytes *texts(struct backend *b, uint64_t mailbox, uint32_t uid, struct slice *entries_r)
{
    (void)b;
    struct buf block = {0};
    uint32_t from = uid > 3 ? uid - (uint32_t)dice(&seed, 3) : uid;
    assert_int_equal(mailbox, inbox);
    for (uint32_t i = from; i <= MESSAGES && (i <= uid || buf_len(&block) < 9000); i++)
        if (i * 2654435761U >> 29 >= lacking)
            buf_append_slice(&block, buf_slice(&entries[i - 1]));
    struct bytes *all = buf_len(&block) ? bytes_copy(buf_slice(&block)) : NULL;
    buf_close(&block);
    *entries_r = bytes_slice(all);
    return all;
}

static unsigned read; /* calls */

/* Some bodies are on the node, and come in pieces. */
static struct bytes *body_here(struct backend *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                               struct slice *octets_r)
{
    (void)b;
    for (unsigned i = 0; i < MESSAGES; i++) {
        if (!body_hash_eq(hash, &hashes[i]))
            continue;
        read++;
        if (i % 4 == 0)
            break;
        assert_true(count > 0 && from + count <= bodies[i].n);
        struct bytes *all = bytes_copy(slice_first(slice_from(bodies[i], (size_t)from), 1 + dice(&seed, 3000)));
        *octets_r = bytes_slice(all);
        return all;
    }
    return NULL;
}

static struct bytes *attached(struct backend *b, const struct body_hash *hash, struct slice *bits_r,
                              struct slice *text_r)
{
    (void)b;
    for (unsigned i = 0; i < MESSAGES; i++) {
        if (!body_hash_eq(hash, &hashes[i]) || buf_len(&attached_texts[i]) == 0)
            continue;
        *bits_r = buf_slice(&attached_bits[i]);
        struct bytes *text = bytes_copy(buf_slice(&attached_texts[i]));
        *text_r = bytes_slice(text);
        return text;
    }
    return NULL;
}

/* ---- questions ---- */

static bool is_inside(uint8_t c)
{
    return (c & 0xc0) == 0x80;
}

/* Some characters out of a word, two words, or a message; ASCII in any case. */
static void needle_make(struct buf *out)
{
    struct buf from = {0};
    if (dice(&seed, 3) == 0)
        buf_append_slice(&from, bodies[dice(&seed, MESSAGES)]);
    else
        text_make(&from, 1 + (unsigned)dice(&seed, 2));
    struct slice s = buf_slice(&from);
    size_t at = dice(&seed, s.n), n = 1 + dice(&seed, 20);
    while (at > 0 && is_inside(s.p[at]))
        at--;
    for (; at < s.n && (n > 0 || is_inside(s.p[at])); at++, n -= n > 0) {
        uint8_t c = s.p[at];
        if (c == '\r' || c == '\n' || c == 0)
            break;
        buf_append_byte(out, c >= 'a' && c <= 'z' && dice(&seed, 4) == 0 ? (uint8_t)(c - 32) : c);
    }
    buf_close(&from);
}

static void key_make(struct buf *out, unsigned depth)
{
    static const char *const kinds[] = {"BODY", "TEXT", "HEADER Subject", "HEADER X-Note", "BODY", "TEXT", "SUBJECT"};
    uint64_t kind = dice(&seed, depth ? 10 : 7);
    if (kind >= 7) {
        buf_append_str(out, kind == 7 ? "NOT " : kind == 8 ? "OR " : "(UID 20:* ");
        key_make(out, depth - 1);
        if (kind == 8) {
            buf_append_byte(out, ' ');
            key_make(out, depth - 1);
        }
        buf_append_str(out, kind == 9 ? ")" : "");
        return;
    }
    struct buf needle = {0};
    needle_make(&needle);
    buf_printf(out, "%s {%zu+}\r\n", kinds[kind], buf_len(&needle));
    buf_append_slice(out, buf_slice(&needle));
    buf_close(&needle);
}

/* The answer without the index, and with it. */
static void ask(struct imap_client *c, struct slice question, struct buf answers[2])
{
    for (int i = 0; i < 2; i++) {
        fb->mailbox_ops.attached = attached;
        fb->mailbox_ops.texts = i ? texts : NULL;
        fb->mailbox_ops.body_here = body_here;
        imap_client_send(c, question);
        buf_append_slice(&answers[i], buf_slice(&c->seen));
        imap_client_forget(c);
    }
}

static void compare(struct imap_client *c, struct slice question)
{
    struct buf answers[2] = {{0}, {0}};
    ask(c, question, answers);
    if (!slice_eq(buf_slice(&answers[0]), buf_slice(&answers[1])))
        fail_msg("%.*s%.*s%.*s", (int)question.n, (const char *)question.p, (int)buf_len(&answers[0]),
                 (const char *)buf_slice(&answers[0]).p, (int)buf_len(&answers[1]),
                 (const char *)buf_slice(&answers[1]).p);
    buf_close(&answers[0]);
    buf_close(&answers[1]);
}

static void open_box(struct imap_client *c)
{
    imap_client_login(c, fb, "bob@example.org", "secret");
    imap_client_send(c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(c);
}

static void test_equal(void **state)
{
    struct imap_client c;
    (void)state;
    open_box(&c);
    for (unsigned i = 0; i < QUESTIONS; i++) {
        struct buf question = {0};
        lacking = i % 3 ? (unsigned)dice(&seed, 8) : 0;
        fb->backend.attached = i % 2;
        buf_append_str(&question, "a UID SEARCH CHARSET UTF-8 ");
        key_make(&question, 2);
        buf_append_str(&question, "\r\n");
        compare(&c, buf_slice(&question));
        buf_close(&question);
    }
    fb->backend.attached = false;
    imap_client_close(&c);
}

/* How often bodies are read for it; the answer is as wanted. */
static unsigned bodies_read(const char *question, const char *answer)
{
    struct imap_client c;
    lacking = 0;
    fb->mailbox_ops.texts = texts;
    fb->mailbox_ops.body_here = body_here;
    open_box(&c);
    read = 0;
    imap_client_talk(&c, question, answer);
    imap_client_close(&c);
    return read;
}

/* What stands in an attachment alone is found there, and bodies are not read for it; a search that does not ask for texts of attachments finds
 * nothing. */
static void test_attachments(void **state)
{
    unsigned n = 0;
    (void)state;
    for (unsigned i = 0; i < MESSAGES; i++) {
        char question[100], answer[100];
        if (buf_len(&attached_texts[i]) == 0)
            continue;
        n++;
        snprintf(question, sizeof question, "a SEARCH %s attachment%u BODY {%zu+}\r\n", i % 2 ? "BODY" : "TEXT", i,
                 strlen("ttachment"));
        snprintf(question + strlen(question), sizeof question - strlen(question), "ttachment\r\n");
        snprintf(answer, sizeof answer, "* SEARCH %u\r\na OK SEARCH completed\r\n", i + 1);
        fb->backend.attached = true;
        bool ambiguous = i < 12; /* attachment1 is in attachment10 */
        if (!ambiguous)
            assert_in_range(bodies_read(question, answer), 0, 2);
        fb->backend.attached = false;
        if (!ambiguous)
            bodies_read(question, "* SEARCH\r\na OK SEARCH completed\r\n");
    }
    assert_true(n > MESSAGES / 10);
}

/* What nobody wrote is found nowhere without reading anything; of two characters only where they are signs. */
static void test_reads_little(void **state)
{
    (void)state;
#define NONE "* SEARCH\r\na OK SEARCH completed\r\n"
    assert_in_range(bodies_read("a SEARCH BODY refrigerator\r\n", NONE), 0, 2);
    assert_in_range(bodies_read("a SEARCH TEXT refrigerator\r\n", NONE), 0, 2);
    assert_in_range(bodies_read("a SEARCH HEADER Subject refrigerator\r\n", NONE), 0, 2);
    assert_in_range(bodies_read("a SEARCH OR SUBJECT refrigerator BODY refrigerator\r\n", NONE), 0, 2);
    assert_in_range(bodies_read("a SEARCH BODY {6+}\r\n冰箱\r\n", NONE), 0, 2);
    assert_in_range(bodies_read("a SEARCH BODY {3+}\r\n冰\r\n", NONE), 0, MESSAGES / 2);
    assert_in_range(bodies_read("a SEARCH BODY qj\r\n", NONE), MESSAGES, 100 * MESSAGES);
}

/* A number in the index that is another message's by now tells nothing. */
static void test_another_message(void **state)
{
    struct imap_client c;
    struct buf first = entries[0];
    (void)state;
    lacking = 0;
    entries[0] = (struct buf){0};
    index_add(0, slice_str("Subject: empty\r\n\r\n"));
    open_box(&c);
    compare(&c, slice_str("a SEARCH TEXT X-Note\r\n"));
    imap_client_close(&c);
    buf_close(&entries[0]);
    entries[0] = first;
}

/* ---- entries ---- */

/* These octets lie on disk: others want another GRAMS_VERSION. */
static void test_golden(void **state)
{
    static const char message[] = "Subject: =?utf-8?Q?H=C3=B3a?=\r\n"
                                  "Content-Type: text/html; charset=iso-8859-1\r\n\r\n<p>Gr\xfc\xdf\x65 &amp; B\x61r";
    struct buf saved = entries[0];
    (void)state;
    entries[0] = (struct buf){0};
    index_add(0, slice_str(message));
    char text[200] = "";
    struct slice e = buf_slice(&entries[0]);
    assert_in_range(e.n, GRAMS_ENTRY_HEAD, sizeof text / 2 - 1);
    hex_encode(slice_from(e, 8), text);
    assert_string_equal(text, "0100000005000100401004d10e043387aa08c1100e2a8040102027080110822ba83301a20d1258a002468022"
                              "012a84408151a88123904884");
    buf_close(&entries[0]);
    entries[0] = saved;
}

/* Any octets give entries that lie within them. */
static void test_damaged(void **state)
{
    (void)state;
    unsigned found = 0;
    for (unsigned i = 0; i < 20000; i++) {
        uint8_t b[64];
        size_t n = dice(&seed, sizeof b);
        for (size_t k = 0; k < n; k++)
            b[k] = (uint8_t)(dice(&seed, 3) ? 0 : dice(&seed, 256));
        struct slice in = slice_make(b, n);
        struct grams_entry e;
        for (; grams_entry_read(&in, &e); found++)
            assert_true(e.rest.n == 0 || (e.rest.p >= b && e.rest.p + e.rest.n <= b + n));
    }
    assert_true(found > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_equal),  cmocka_unit_test(test_reads_little), cmocka_unit_test(test_another_message),
        cmocka_unit_test(test_golden), cmocka_unit_test(test_damaged),      cmocka_unit_test(test_attachments),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
