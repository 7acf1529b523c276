/* What sessions answer while a request or a message is blocked (base/crash.h). The scenario `crashes` has real crashes. */
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"
#include "tests/unit/protocol/support_imap_client.h"
#include "tests/unit/protocol/support_smtp.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define DEFERRED "451 4.3.0 " CRASH_REFUSAL "\r\n"

static void block(const struct crash_context *c, enum crash_scope first, enum crash_scope last)
{
    struct number_map keys = {0};
    for (enum crash_scope scope = first; scope <= last; scope++)
        if (crash_key(c, scope))
            (void)number_map_add(&keys, crash_key(c, scope), 0);
    crash_blocks_set(&keys);
}

static void command_block(struct session *s, const char *command, const char *sender)
{
    session_enter(s);
    struct crash_context c = crash_context;
    c.request.command = command;
    crash_text(c.request.sender, sizeof c.request.sender, sender);
    block(&c, CRASH_COMMAND, CRASH_COMMAND);
}

static void test_blocked_mail_is_consumed(void **state)
{
    (void)state;
    struct fixture f;
    smtp_begin(&f, SMTP_LMTP);
    command_block(f.c.session, "DATA", "a@b.c");
    client_expect(&f.c, ENVELOPE "RCPT TO:<bob@example.org>\r\nDATA\r\nQUIT\r\n.\r\n",
                  OK_MAIL OK_RCPT OK_RCPT GO DEFERRED DEFERRED);
    client_expect(&f.c, ENVELOPE "BDAT 6 LAST\r\nQUIT\r\n", OK_MAIL OK_RCPT DEFERRED);
    assert_int_equal(inbox_count(&f, f.ann), 0);
    client_say(&f.c, "MAIL FROM:<other@b.c>\r\nRCPT TO:<ann@example.org>\r\nBDAT 6 LAST\r\ntext\r\n");
    assert_int_equal(inbox_count(&f, f.ann), 1);
    client_take(&f.c);
    command_block(f.c.session, "RCPT", "");
    client_expect(&f.c, ENVELOPE, OK_MAIL DEFERRED);
    smtp_end(&f);
}

static void test_pop3_and_managesieve(void **state)
{
    (void)state;
    struct client c;
    client_init(&c);
    client_attach(&c, pop3_session_new(&c.host, &c.fb->backend, &c.peer, &session_limits_default));
    client_say(&c, "USER ann\r\nPASS secret\r\n");
    assert_string_equal(c.session->request.command, "PASS");
    assert_int_equal(c.session->request.fingerprint, 0); /* it would give the password away */
    client_take(&c);
    command_block(c.session, "CAPA", "");
    client_expect(&c, "CAPA\r\n", "-ERR [SYS/TEMP] " CRASH_REFUSAL "\r\n");
    client_close(&c);

    client_init(&c);
    client_attach(&c, managesieve_session_new(&c.host, &c.fb->backend, &c.peer, &session_limits_default));
    client_take(&c);
    command_block(c.session, "NOOP", "");
    client_expect(&c, "NOOP\r\n", "NO (TRYLATER) \"" CRASH_REFUSAL "\"\r\n");
    client_close(&c);
}

static bool answers(struct imap_client *c, const char *command, const char *part)
{
    imap_client_forget(c);
    imap_client_send(c, slice_str(command));
    return imap_client_saw(c, part);
}

static void test_imap(void **state)
{
    (void)state;
    static const char text[] = "Subject: real\r\nContent-Transfer-Encoding: base64\r\n\r\ndGV4dA==\r\n";
    struct fake_backend *fb = fake_backend_new();
    struct imap_client c;
    struct message_info m;
    uint64_t ann = fake_backend_account(fb, "ann@example.org", "secret"), box = fake_backend_find(fb, ann, "INBOX");
    uint32_t uid = fake_backend_message(fb, box, slice_str(text), 0, 0);
    struct backend_view *v = fb->backend.mailbox->view_open(&fb->backend, ann);
    assert_int_equal(v->ops->message_get(v, box, uid, &m), 0);
    v->ops->close(v);
    const struct crash_context message = {.message.content = m.email_id};
    imap_client_login(&c, fb, "ann@example.org", "secret");
    assert_true(answers(&c, "a SELECT INBOX\r\n", "a OK"));

    block(&message, CRASH_CONTENT, CRASH_CONTENT);
    assert_true(answers(&c, "a FETCH 1 BODY.PEEK[1]\r\n", "dGV4dA=="));
    assert_true(answers(&c, "a FETCH 1 BINARY.PEEK[1]\r\n", "(UID 1)\r\na NO [UNAVAILABLE]"));
    block(&message, CRASH_CONTENT, CRASH_STRUCTURE);
    assert_true(answers(&c, "a FETCH 1 FULL\r\n", "message.eml") && !imap_client_saw(&c, "real"));
    assert_true(answers(&c, "a FETCH 1 BODY.PEEK[HEADER]\r\n", "(UID 1)\r\na NO [UNAVAILABLE]"));
    assert_true(answers(&c, "a FETCH 1 BODY[]\r\n", text));
    assert_true(answers(&c, "a STORE 1 FLAGS \\Deleted\r\nb EXPUNGE\r\n", "1 EXPUNGE"));
    assert_int_equal(mime_summary_check(mime_opaque_empty()), 0);

    command_block(c.s, "APPEND", "");
    assert_true(answers(&c, "a APPEND INBOX {10+}\r\nb LOGOUT\r\n\r\nc NOOP\r\n", CRASH_REFUSAL "\r\nc OK"));
    assert_int_equal(fake_backend_count(fb, box), 0);
    imap_client_close(&c);
    fake_backend_free(&fb);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blocked_mail_is_consumed),
        cmocka_unit_test(test_pop3_and_managesieve),
        cmocka_unit_test(test_imap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
