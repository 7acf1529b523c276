/* The ManageSieve session against the fake backend. */
#include "tests/unit/protocol/support_client.h"
#include "tests/unit/protocol/support_fake_scripts.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define CREDENTIALS "AHVAeC50ZXN0AHB3" /* u@x.test, pw */
#define LOGIN "AUTHENTICATE \"PLAIN\" \"" CREDENTIALS "\"\r\n"
#define PUT "PUTSCRIPT \"a\" {5+}\r\nkeep;\r\n"
#define DONE "OK \"Completed\"\r\n"

struct fixture {
    struct client c;
    struct fake_scripts scripts;
};

static void start(struct fixture *f, bool tls_available)
{
    *f = (struct fixture){0};
    client_init(&f->c);
    f->c.peer.tls_available = tls_available;
    fake_backend_account(f->c.fb, "u@x.test", "pw");
    fake_scripts_attach(&f->scripts, &f->c.fb->backend);
    client_attach(&f->c, managesieve_session_new(&f->c.host, &f->c.fb->backend, &f->c.peer, &session_limits_default));
}

static void start_logged_in(struct fixture *f)
{
    start(f, false);
    client_take(&f->c);
    client_expect(&f->c, LOGIN, "OK \"Logged in\"\r\n");
}

static void stop(struct fixture *f)
{
    assert_null(f->c.fb->memory);
    client_close(&f->c);
    fake_scripts_close(&f->scripts);
}

static void blanks_send(struct fixture *f, size_t n)
{
    struct buf blanks = {0};
    memset(buf_reserve(&blanks, n), ' ', n);
    client_send(&f->c, blanks.base, n);
    buf_close(&blanks);
}

static void starttls(void **state)
{
    struct fixture f;
    (void)state;
    start(&f, true);
    assert_non_null(strstr(client_take(&f.c), "\"SASL\" \"\"\r\n\"STARTTLS\"\r\n"));
    client_expect(&f.c, LOGIN, "NO (ENCRYPT-NEEDED) …");
    client_expect(&f.c, "STARTTLS\r\n" LOGIN, "OK \"Begin TLS negotiation now\"\r\n");
    client_tls(&f.c);
    const char *capabilities = client_take(&f.c);
    assert_non_null(strstr(capabilities, "\"SASL\" \"PLAIN LOGIN\"\r\n"));
    assert_null(strstr(capabilities, "STARTTLS"));
    assert_int_equal(f.c.fb->calls[FAKE_AUTH], 0);
    client_expect(&f.c, "STARTTLS\r\n", "NO \"TLS is already active\"\r\n");
    client_say(&f.c, LOGIN "CAPABILITY\r\n");
    assert_non_null(strstr(client_take(&f.c), "\"OWNER\" \"u@x.test\"\r\n"));
    stop(&f);
}

static const char *const dialogue[][2] = {
    {"LISTSCRIPTS\r\n", "NO \"Not authenticated\"\r\n"},
    {"AUTHENTICATE \"X\"\r\n", "NO \"Unsupported authentication mechanism…"},
    {"AUTHENTICATE \"PLAIN\"\r\n\"*\"\r\n", "\"\"\r\nNO \"Authentication aborted by client\"\r\n"},
    {"AUTHENTICATE \"PLAIN\"\r\n\r\n", "\"\"\r\nNO \"Invalid SASL response\"\r\n"},
    {"AUTHENTICATE \"PLAIN\"\r\n{16+}\r\n" CREDENTIALS "\r\n", "\"\"\r\nOK \"Logged in\"\r\n"},
    {"UNAUTHENTICATE\r\nGETSCRIPT \"a\"\r\n", "OK \"Unauthenticate completed\"\r\nNO \"Not authenticated\"\r\n"},
    {"authenticate \"login\"\r\n\"dUB4LnRlc3Q=\"\r\n\"cHc=\"\r\n",
     "\"VXNlcm5hbWU6\"\r\n\"UGFzc3dvcmQ6\"\r\nOK \"Logged in\"\r\n"},
    {LOGIN, "NO \"Already authenticated\"\r\n"},
    {"noop\n", "OK \"NOOP completed\"\r\n"},
    {"NOOP \"a\\\\\\\"{1}\"\r\n", "OK (TAG \"a\\\\\\\"{1}\") …"},
    {"NOOP {2}\r\n\r\n\r\n", "OK (TAG {2}\r\n\r\n) …"},
    {"NOOP {0+}\r\n\r\n", "OK (TAG \"\") …"},
    {"NOOP \"a\r\n", "NO \"Missing closing quote\"\r\n"},
    {"NOOP \"\\n\"\r\n", "NO \"Invalid escape sequence in a quoted string\"\r\n"},
    {"NOOP a b\r\n", "NO \"Too many arguments\"\r\n"},
    {"NONESUCH a b c {8+}\r\nLOGOUT\r\n\r\n", "NO \"Too many arguments\"\r\n"},
    {"PUTSCRIPT \"a {8+}\r\nLOGOUT\r\n\r\n", "NO \"Missing closing quote\"\r\n"},
    {"PUTSCRIPT \"a\"\r\n", "NO \"Missing argument\"\r\n"},
    {"GETSCRIPT \"\xff\"\r\n", "NO \"Invalid script name\"\r\n"},
    {"HAVESPACE \"a\" -1\r\n", "NO \"The size must be a number\"\r\n"},
    {"HAVESPACE \"a\" 1048577\r\n", "NO (QUOTA/MAXSIZE) \"Refused\"\r\n"},
    {"HAVESPACE \"a\" 1048576\r\n", "OK …"},
    {"PUTSCRIPT {3+}\r\nu\xcc\x88 {10}\r\n# \r\nkeep;\n\r\n", DONE},
    {"GETSCRIPT \"ü\"\r\n", "{10}\r\n# \r\nkeep;\n\r\nOK …"},
    {"PUTSCRIPT \"ü\" {8+}\r\nkeep;\nx;\r\n", "NO {…"},
    {PUT, "NO (QUOTA/MAXSCRIPTS) …"},
    {"CHECKSCRIPT \"redirect \\\"denied@x.test\\\";\"\r\n", "OK (WARNINGS) {28}\r\nline 1: warning: forbidden\r\n\r\n"},
    {"SETACTIVE \"ü\"\r\nRENAMESCRIPT \"ü\" \"\\\"\"\r\nLISTSCRIPTS\r\n", DONE DONE "\"\\\"\" ACTIVE\r\nOK …"},
    {"GETSCRIPT \"\\\"\"\r\n", "{10}\r\n…"},
    {"RENAMESCRIPT \"\\\"\" \"\\\"\"\r\n", "NO (ALREADYEXISTS) …"},
    {"DELETESCRIPT \"\\\"\"\r\n", "NO (ACTIVE) …"},
    {"SETACTIVE \"\"\r\nDELETESCRIPT \"\\\"\"\r\nGETSCRIPT \"\\\"\"\r\n", DONE DONE "NO (NONEXISTENT) …"},
    {"LOGOUT\r\nNOOP\r\n", "OK \"Logout completed\"\r\n"},
};

static void dialogue_in_any_portions(void **state)
{
    struct fixture f;
    (void)state;
    for (size_t step = 0; step < 40; step++) {
        start(&f, false);
        client_take(&f.c);
        f.c.step = step;
        f.c.hasty = step % 2;
        for (size_t i = 0; i < sizeof dialogue / sizeof dialogue[0]; i++)
            client_expect(&f.c, dialogue[i][0], dialogue[i][1]);
        assert_true(f.c.session->closing);
        stop(&f);
    }
}

static void name_with_nul(void **state)
{
    static const char command[] = "DELETESCRIPT {3+}\r\na\0b\r\n";
    struct fixture f;
    (void)state;
    start_logged_in(&f);
    client_send(&f.c, command, sizeof command - 1);
    assert_string_equal(client_take(&f.c), "NO \"Invalid script name\"\r\n");
    stop(&f);
}

static void limits_before_login(void **state)
{
    struct fixture f;
    (void)state;
    start(&f, false);
    client_take(&f.c);
    client_expect(&f.c, "PUTSCRIPT \"a\" {30000+}\r\n", "BYE \"Literal too large\"\r\n");
    stop(&f);

    start(&f, false);
    client_take(&f.c);
    blanks_send(&f, 30000);
    client_expect(&f.c, "\r\n", "BYE \"Line too long\"\r\n");
    stop(&f);

    start(&f, false);
    client_take(&f.c);
    for (unsigned i = 1; i <= session_limits_default.auth_tries_max; i++)
        client_expect(&f.c, "AUTHENTICATE \"PLAIN\" \"AHVAeC50ZXN0AHB4\"\r\n",
                      i < session_limits_default.auth_tries_max ? "NO \"Authentication failed\"\r\n" : "BYE …");
    stop(&f);

    start(&f, false);
    client_take(&f.c);
    for (unsigned i = 0; i < session_limits_default.bad_commands_max; i++)
        client_expect(&f.c, "X\r\n", "NO \"Unknown command\"\r\n");
    client_expect(&f.c, "\r\n", "BYE …");
    stop(&f);
}

static void large_literals(void **state)
{
    static const struct {
        const char *command;
        size_t size;
        uint64_t memory_max;
        const char *reply;
    } cases[] = {
        {"PUTSCRIPT \"a\"", 1 << 20, 0, DONE},
        {"CHECKSCRIPT", 1 << 20, 0, "OK …"},
        {"PUTSCRIPT \"a\"", (1 << 20) + 1, 1, "NO (QUOTA/MAXSIZE) …"},
        {"PUTSCRIPT \"a\"", 1 << 20, 1, "NO (TRYLATER) …"},
        {"GETSCRIPT", 30000, 0, "NO \"Literal too large\"\r\n"},
    };
    struct fixture f;
    char line[64];
    (void)state;
    start_logged_in(&f);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        f.c.fb->memory_max = cases[i].memory_max;
        snprintf(line, sizeof line, "%s {%zu+}\r\n", cases[i].command, cases[i].size);
        client_say(&f.c, line);
        blanks_send(&f, cases[i].size);
        client_expect(&f.c, "\r\n", cases[i].reply);
    }
    client_say(&f.c, "CHECKSCRIPT {30005+}\r\nkeep;");
    fake_backend_revoke(f.c.fb);
    blanks_send(&f, 30000);
    client_expect(&f.c, "\r\n", "NO (TRYLATER) …");
    client_expect(&f.c, "CHECKSCRIPT {99999999999999999999999+}\r\n", "BYE (QUOTA/MAXSIZE) …");
    stop(&f);
}

static void backend_failures(void **state)
{
    struct fixture f;
    (void)state;
    start_logged_in(&f);
    f.c.fb->fail_status[FAKE_SYNC] = ERR_UNAVAILABLE;
    f.c.fb->fail_n[FAKE_SYNC] = 2;
    client_expect(&f.c, "LISTSCRIPTS\r\n", "NO (TRYLATER) …");
    client_expect(&f.c, "GETSCRIPT \"a\"\r\n", "NO (TRYLATER) …");
    f.scripts.write_status = ERR_NOSPACE;
    client_expect(&f.c, PUT, "NO (TRYLATER) …");
    f.scripts.write_status = ERR_TIMEOUT;
    client_expect(&f.c, PUT, "BYE (TRYLATER) …");
    stop(&f);
}

static void drain_and_timeout(void **state)
{
    struct fixture f;
    (void)state;
    start_logged_in(&f);
    client_say(&f.c, "PUTSCRIPT \"a\" {5+}\r\nke");
    f.c.session->ops->shutdown(f.c.session);
    client_expect(&f.c, "ep;\r\nNOOP\r\n", DONE "BYE (TRYLATER) \"Server shutting down, please reconnect\"\r\n");
    stop(&f);

    start_logged_in(&f);
    assert_true(f.c.session->ops->idle_timeout_ms(f.c.session) >= (int64_t)30 * 60 * 1000);
    f.c.session->ops->timed_out(f.c.session);
    client_expect(&f.c, "", "BYE \"Disconnected for inactivity\"\r\n");
    stop(&f);

    start(&f, true);
    f.c.stuck = true;
    client_say(&f.c, "STARTTLS\r\n");
    f.c.session->ops->timed_out(f.c.session);
    assert_true(f.c.session->closing && !f.c.session->starttls);
    stop(&f);
}

/* During the read barrier, the compilation and the write. */
static void disconnect_during_upload(void **state)
{
    struct fixture f;
    (void)state;
    for (int steps = 0; steps < 3; steps++) {
        start_logged_in(&f);
        f.c.hold = true;
        client_say(&f.c, PUT);
        for (int i = 0; i < steps; i++) {
            assert_true(fake_backend_run_one(f.c.fb));
            client_pump(&f.c);
        }
        assert_int_equal(f.c.session->pending, 1);
        stop(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(starttls),          cmocka_unit_test(dialogue_in_any_portions),
        cmocka_unit_test(name_with_nul),     cmocka_unit_test(limits_before_login),
        cmocka_unit_test(large_literals),    cmocka_unit_test(backend_failures),
        cmocka_unit_test(drain_and_timeout), cmocka_unit_test(disconnect_during_upload),
    };
    log_set_level(LOG_ERROR + 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
