/* The mail that Sieve actions send: refusals, text, addresses, and that no input adds a header field. */
#include "protocol/mime/compose.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/summary.h"
#include "protocol/mime/text.h"
#include "protocol/sieve/compose.h"
#include "protocol/sieve/message.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define S(text) slice_str(text)
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static bool is_alias(void *arg, struct slice address)
{
    (void)arg;
    return slice_ieq(address, S("alias@example.org"));
}

static struct sieve_compose compose_open(struct slice header, const char *from)
{
    return (struct sieve_compose){.message = sieve_message_new(header, header.n, S("")),
                                  .from = S(from),
                                  .to = S("alias@example.org"),
                                  .user = S("u@example.org"),
                                  .host = "mx",
                                  .is_own = is_alias};
}

static void compose_close(struct sieve_compose *c)
{
    struct sieve_message *m = (struct sieve_message *)c->message;
    sieve_message_free(&m);
}

static void assert_has(const struct buf *b, const char *text)
{
    if (!b->base || !memmem(buf_slice(b).p, buf_len(b), text, strlen(text)))
        fail_msg("no \"%s\" in:\n%.*s", text, (int)buf_len(b), (const char *)buf_slice(b).p);
}

static void test_vacation_refusals(void **state)
{
    static const struct {
        const char *from, *header, *refusal;
    } cases[] = {
        {"a@b", "To: U+x@Example.org\r\n", NULL},
        {"a@b", "Cc: x@y, alias@example.org\r\nAuto-Submitted: No (really)\r\n", NULL},
        {"a@b", "Resent-To: listed@x\r\n", NULL},
        {"a@b", "To: team@example.org, ux@example.org, u@example.org.x\r\n", "not addressed"},
        {"", "To: u@example.org\r\n", "no sender"},
        {"alias@example.org", "To: u@example.org\r\n", "from the user"},
        {"SRS0=h=t=example.org=u@b", "To: u@example.org\r\n", "from the user"},
        {"prvs=0123aa11bb=noreply@b.example", "To: u@example.org\r\n", "system"},
        {"dev-bounces+u=x@b", "To: u@example.org\r\n", "system"},
        {"a@b", "To: u@example.org\r\nList-Unsubscribe: <x>\r\n", "mailing list"},
        {"a@b", "To: u@example.org\r\nPrecedence: JUNK\r\n", "bulk"},
        {"a@b", "To: u@example.org\r\nAuto-Submitted: no\r\nAuto-Submitted: auto-replied\r\n", "automatically"},
        {"a@b", "To: u@example.org\r\nContent-Type: multipart/report; a=b\r\n", "automatically"},
    };
    struct slice listed = S("listed@x");
    struct sieve_vacation v = {.addresses = {&listed, 1}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct sieve_compose c = compose_open(S(cases[i].header), cases[i].from);
        const char *refusal = sieve_vacation_refusal(&c, &v);
        if (cases[i].refusal ? !refusal || !strstr(refusal, cases[i].refusal) : refusal != NULL)
            fail_msg("case %zu: %s", i, refusal ? refusal : "not refused");
        c.junk = true;
        assert_non_null(sieve_vacation_refusal(&c, &v));
        compose_close(&c);
    }
}

static void test_reply_comes_from_the_alias_and_gets_no_reply(void **state)
{
    struct buf header = {0};
    struct sieve_vacation v = {.reason = S("grün\n"), .from = S("ceo@example.org")};
    struct sieve_mail mail = {0};
    (void)state;
    for (int i = 0; i < 2 * SIEVE_OWN_LOOKUPS_MAX; i++)
        buf_printf(&header, "To: %d@x\r\n", i);
    buf_append_str(&header, "To: alias@example.org\r\nSubject: =?utf-8?Q?a=0D=0ABcc:_x?=\r\nMessage-ID: <2@b>\r\n"
                            "References: <1@b> <bad id>\r\n");
    struct sieve_compose c = compose_open(buf_slice(&header), "a@b");
    sieve_vacation_write(&c, &v, &mail);
    assert_string_equal(mail.from, "alias@example.org");
    assert_true(mail.null_sender && !mail.utf8);
    assert_has(&mail.text, "To: <a@b>\r\nSubject: Auto: a Bcc: x\r\nIn-Reply-To: <2@b>\r\nReferences: <1@b> <2@b>\r\n");
    assert_has(&mail.text, "quoted-printable\r\n\r\ngr=C3=BCn\r\n");
    struct sieve_compose back = compose_open(buf_slice(&mail.text), "other@example.org");
    back.user = S("a@b");
    assert_string_equal(sieve_vacation_refusal(&back, &v), "the message was sent automatically");
    assert_non_null(sieve_notify_refusal(&back));
    compose_close(&back);
    compose_close(&c);
    buf_close(&mail.text);
    buf_close(&header);
}

static void test_rejection(void **state)
{
    struct sieve_compose c = compose_open(S("Message-ID: <1@b>\r\n"), "a@b");
    struct sieve_mail mail = {0};
    struct buf summary = {0}, reply = {0};
    struct mime_part part;
    (void)state;
    assert_string_equal(sieve_reject_refusal(&c), "the sender is not authenticated");
    c.sender_verified = true;
    assert_null(sieve_reject_refusal(&c));
    sieve_reject_write(&c, S("No.\n--x"), &mail);
    assert_has(&mail.text, "Final-Recipient: rfc822; alias@example.org\r\nOriginal-Message-ID: <1@b>\r\n");
    mime_summary_build(buf_slice(&mail.text), &summary);
    assert_int_equal(mime_part_find(buf_slice(&summary), &(uint32_t){3}, 1, &part), 0);
    assert_true(slice_eq(part.subtype, S("rfc822-headers")));
    sieve_reject_reply_write(S("No.\r\n250 ok\r\n"), 64, &reply);
    sieve_reject_reply_write(S("ü"), 64, &reply);
    assert_has(&reply, "No. 250 okMessage rejected");
    buf_close(&reply);
    buf_close(&summary);
    buf_close(&mail.text);
    compose_close(&c);
}

static void test_redirect_loops(void **state)
{
    struct buf header = {0};
    (void)state;
    sieve_redirect_field_write(S("jö@example.org"), &header);
    for (int hops = 1; hops <= SIEVE_REDIRECT_HOPS_MAX; hops++) {
        struct sieve_compose c = compose_open(buf_slice(&header), "a@b");
        assert_int_equal(sieve_redirect_refusal(&c, S("x@y")) == NULL, hops < SIEVE_REDIRECT_HOPS_MAX);
        assert_non_null(sieve_redirect_refusal(&c, S("U@example.org")));
        c.user = S("jö@example.org");
        assert_non_null(sieve_redirect_refusal(&c, S("x@y")));
        compose_close(&c);
        sieve_redirect_field_write(S("x@y"), &header);
    }
    buf_close(&header);
}

static void test_addresses(void **state)
{
    static const char *const bad[] = {
        "", "a", "a@", "@b", "a@b, c@d", "a@b,", "g: a@b;", "a b@c", "<a@b", "a@b\r\nBcc: c@d", "a@b..c"};
    static const char *const bad_uris[] = {"mailto:a", "mailto:a@b?x=%0Ay", "mailto:a@b?x%3A=y", "mailto:a@b?x=%f",
                                           "mailto:a@b?x=a b"};
    struct arena arena = {0};
    struct sieve_mailbox mailbox;
    struct sieve_notify n = {0};
    (void)state;
    for (size_t i = 0; i < COUNT(bad); i++)
        if (sieve_mailbox_parse(S(bad[i]), &arena, &mailbox))
            fail_msg("accepted %s", bad[i]);
    assert_true(sieve_mailbox_parse(S("\"Doe, Jo\" <Jo@Example.ORG>"), &arena, &mailbox));
    assert_true(slice_eq(mailbox.address, S("Jo@example.org")) && slice_eq(mailbox.name, S("Doe, Jo")));
    for (size_t i = 0; i < COUNT(bad_uris); i++)
        assert_int_equal(sieve_mailto_parse(S(bad_uris[i]), &arena, &n, NULL), ERR_INVALID);
    assert_int_equal(sieve_mailto_parse(S("tel:1"), &arena, &n, NULL), ERR_NOTFOUND);
    assert_int_equal(sieve_mailto_parse(S("mailto:1@b,2@b,3@b,4@b,5@b,6@b,7@b,8@b"), &arena, &n, NULL), 0);
    assert_int_equal(sieve_mailto_parse(S("mailto:1@b,2@b,3@b,4@b,5@b,6@b,7@b,8@b,9@b"), &arena, &n, NULL), ERR_TOOBIG);
    assert_int_equal(
        sieve_mailto_parse(S("MAILTO:a@b?cc=a@b,c@d&From=x@y&Content-Type=x&body=1%0A2&X=y"), &arena, &n, NULL), 0);
    assert_true(n.to.count == 1 && n.cc.count == 1 && n.fields.count == 2 && slice_eq(n.body, S("1\n2")));
    arena_close(&arena);
}

static void assert_one_field(struct slice text, struct header_field *field_r)
{
    size_t at = 0;
    assert_true(header_next(text, &at, field_r));
    assert_int_equal(at, text.n);
    for (size_t n; text.n > 0; text = slice_from(text, n + 2)) {
        n = slice_find(text, '\r');
        assert_int_equal(slice_find(text, '\n'), n + 1);
        assert_true(n <= MIME_LINE_MAX && slice_trim(slice_first(text, n)).n > 0);
    }
}

/* Every sequence of four fragments gives one well-formed field, and a text field decodes to the cleaned text. */
static void test_any_text_is_one_field(void **state)
{
    static char word[1000], blanks[1000];
    const char *const fragments[] = {"\r\n", "\r", "\n\n", " ", "B: c", "ü", "\x80", "=?utf-8?Q?=0A?=", word, blanks};
    (void)state;
    memset(word, 'w', sizeof(word) - 1);
    memset(blanks, ' ', sizeof(blanks) - 1);
    for (unsigned i = 0; i < 10000; i++) {
        struct buf text = {0}, out = {0}, line = {0}, decoded = {0};
        struct header_field field;
        for (unsigned k = i + 10000; k > 1; k /= 10)
            buf_append_str(&text, fragments[k % 10]);
        mime_raw_field_write(S("A"), buf_slice(&text), &out);
        assert_one_field(buf_slice(&out), &field);
        buf_clear(&out);
        mime_mailbox_field_write(S("A"), buf_slice(&text), S("a@b"), &out);
        assert_one_field(buf_slice(&out), &field);
        buf_clear(&out);
        mime_text_field_write(S("A"), buf_slice(&text), &out);
        assert_one_field(buf_slice(&out), &field);
        assert_true(idn_is_ascii(buf_slice(&out)));
        header_unfold(field.value, &line);
        text_decode_words(buf_slice(&line), &decoded);
        buf_clear(&line);
        mime_line_write(buf_slice(&text), SIZE_MAX, &line);
        assert_true(slice_eq(buf_slice(&decoded), buf_slice(&line)));
        buf_close(&text);
        buf_close(&out);
        buf_close(&line);
        buf_close(&decoded);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vacation_refusals), cmocka_unit_test(test_reply_comes_from_the_alias_and_gets_no_reply),
        cmocka_unit_test(test_rejection),         cmocka_unit_test(test_redirect_loops),
        cmocka_unit_test(test_addresses),         cmocka_unit_test(test_any_text_is_one_field),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
