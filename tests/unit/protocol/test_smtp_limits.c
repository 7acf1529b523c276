/* What SMTP answers at its limits, and when it cannot know. */
#include "tests/unit/protocol/support_client.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void begin(struct client *c)
{
    client_init(c);
    fake_backend_account(c->fb, "ann@example.org", "secret");
    fake_backend_domain(c->fb, "example.org");
    client_attach(c, smtp_session_new(&c->host, &c->fb->backend, &c->peer, &session_limits_default, SMTP_RELAY));
    client_say(c, "EHLO c.example\r\nMAIL FROM:<joe@else.example>\r\n");
    client_take(c);
}

static char *list_add(struct client *c, unsigned number, uint64_t first, unsigned n)
{
    static char line[60];
    char name[40];
    uint64_t *ids = mem_alloc(n * sizeof *ids);
    for (unsigned i = 0; i < n; i++)
        ids[i] = first + i;
    snprintf(name, sizeof name, "list%u@example.org", number);
    snprintf(line, sizeof line, "RCPT TO:<%s>\r\n", name);
    fake_backend_address(c->fb, name, RECIPIENT_LOCAL, ids, n);
    mem_free(ids);
    return line;
}

/* Lists of any size, together up to what a message may go to; a long one is looked through off the loop. */
static void accounts_of_aliases(void **state)
{
    struct client c;
    enum { LIST = 30 * 1000 };

    (void)state;
    begin(&c);
    client_expect(&c, list_add(&c, 0, 1, RECIPIENT_ACCOUNTS_MAX), "250 2.1.5 Ok\r\n");
    assert_int_equal(c.fb->calls[FAKE_LIST], 0);
    for (unsigned i = 1; i <= 3; i++)
        client_expect(&c, list_add(&c, i, i * LIST, LIST), "250 2.1.5 Ok\r\n");
    assert_int_equal(c.fb->calls[FAKE_LIST], 3);
    client_expect(&c, list_add(&c, 4, 4 * LIST, LIST), "452 4.5.3 Too many recipients, send the rest separately\r\n");
    client_expect(&c, list_add(&c, 5, 1, MESSAGE_ACCOUNTS_MAX + 1),
                  "451 4.2.4 <list5@example.org>: List expands to more than 100000 local or 1000 remote recipients, "
                  "its owner must split it\r\n");
    c.fb->fail_status[FAKE_LIST] = ERR_UNAVAILABLE;
    c.fb->fail_n[FAKE_LIST] = 1;
    client_expect(&c, list_add(&c, 6, 1, 2000),
                  "451 4.3.0 <list6@example.org>: Temporary lookup failure, try again later\r\n");
    client_expect(&c, "RCPT TO:<ann@example.org>\r\n", "250 2.1.5 Ok\r\n"); /* one more still fits */
    client_close(&c);
}

/* The client goes away while its list is looked through. */
static void gone_amid_a_list(void **state)
{
    struct client c;

    (void)state;
    begin(&c);
    c.fb->held[FAKE_LIST] = true;
    client_say(&c, list_add(&c, 1, 1, 5000));
    assert_int_equal(c.fb->calls[FAKE_LIST], 1);
    c.hold = true;
    c.fb->held[FAKE_LIST] = false;
    client_close(&c);
}

/* Not knowing is never a reason to send mail back. */
static void recipient_that_cannot_be_told(void **state)
{
    struct client c;

    (void)state;
    begin(&c);
    fake_backend_address(c.fb, "who@example.org", RECIPIENT_UNSURE, NULL, 0);
    fake_backend_address(c.fb, "all@example.org", RECIPIENT_MANY, NULL, 0);
    client_expect(&c, "RCPT TO:<all@example.org>\r\n",
                  "451 4.2.4 <all@example.org>: List expands to more than 100000 local or 1000 remote recipients, its "
                  "owner must split it\r\n");
    client_expect(&c, "RCPT TO:<who@example.org>\r\n",
                  "451 4.3.0 <who@example.org>: Temporary lookup failure, try again later\r\n");
    c.fb->fail_status[FAKE_SYNC] = ERR_UNAVAILABLE;
    c.fb->fail_n[FAKE_SYNC] = 1;
    client_expect(&c, "RCPT TO:<new@example.org>\r\n",
                  "451 4.3.0 <new@example.org>: Temporary lookup failure, try again later\r\n");
    client_expect(&c, "RCPT TO:<new@example.org>\r\n",
                  "550 5.1.1 <new@example.org>: Recipient address rejected: User unknown\r\n");
    client_close(&c);
}

/* Who guesses names is cut off; what is only too much for now is no guess, and LMTP's clients only pass on. */
static void refused_recipients(void **state)
{
    struct client c;

    (void)state;
    begin(&c);
    fake_backend_address(c.fb, "full@example.org", RECIPIENT_OVERQUOTA, NULL, 0);
    for (unsigned i = 0; i < 20; i++) {
        client_expect(&c, "RCPT TO:<full@example.org>\r\n", "452 4.2.2 …");
        client_expect(&c, i % 2 ? "RCPT TO:<x@else.example>\r\n" : "RCPT TO:<who@example.org>\r\n", "550 5.…");
    }
    client_expect(&c, "RCPT TO:<ann@example.org>\r\n", "250 2.1.5 Ok\r\n");
    client_expect(&c, "RCPT TO:<who@example.org>\r\nNOOP\r\n",
                  "550 5.1.1 <who@example.org>: Recipient address rejected: User unknown\r\n"
                  "421 4.7.0 mx.example.org Too many rejected recipients, closing connection\r\n");
    assert_true(c.session->closing);
    client_close(&c);

    client_init(&c);
    fake_backend_domain(c.fb, "example.org");
    client_attach(&c, smtp_session_new(&c.host, &c.fb->backend, &c.peer, &session_limits_default, SMTP_LMTP));
    client_say(&c, "LHLO c.example\r\nMAIL FROM:<joe@else.example>\r\n");
    client_take(&c);
    for (unsigned i = 0; i < 50; i++)
        client_expect(&c, "RCPT TO:<who@example.org>\r\n", "550 5.1.1 …");
    client_expect(&c, "NOOP\r\n", "250 2.0.0 Ok\r\n");
    client_close(&c);
}

/* Aliases that lead elsewhere, likewise. */
static void targets_of_aliases(void **state)
{
    struct client c;
    char name[40], line[60];

    (void)state;
    begin(&c);
    for (unsigned i = 0; i < 4; i++)
        for (unsigned k = 0; k < 300; k++) {
            snprintf(name, sizeof name, "list%u@example.org", i);
            snprintf(line, sizeof line, "u%u@%u.example", k, i);
            fake_backend_forward(c.fb, name, line);
        }
    for (unsigned i = 0; i < 4; i++) {
        snprintf(line, sizeof line, "RCPT TO:<list%u@example.org>\r\n", i);
        client_expect(&c, line,
                      i < 3 ? "250 2.1.5 Ok\r\n" : "452 4.5.3 Too many recipients, send the rest separately\r\n");
    }
    client_expect(&c, "RCPT TO:<ann@example.org>\r\n", "250 2.1.5 Ok\r\n");
    client_close(&c);
}

#define TEN(text) text text text text text text text text text text
#define HOPS TEN(TEN("Received: x\r\n"))

/* The backend hears of each refusal as the client did. */
static void refusals_are_told(void **state)
{
    static const struct {
        const char *say, *told;
    } cases[] = {
        {"RCPT TO:<ann@example.org>\r\n", ""},
        {"RCPT TO:<no@example.org>\r\nRCPT TO:<x@else.example>\r\n",
         "s1.1 <joe@else.example> no@example.org: 550 5.1.1 <no@example.org>: Recipient address rejected: User "
         "unknown\n"
         "s1.1 <joe@else.example> x@else.example: 550 5.7.1 <x@else.example>: Relay access denied: domain is not "
         "hosted here\n"},
        {"RCPT TO:<ann@example.org>\r\nDATA\r\n" HOPS HOPS "\r\n.\r\n",
         "s1.1 <joe@else.example> ann@example.org: 554 5.4.6 Too many hops, mail loop detected\n"},
        {"RSET\r\nMAIL FROM:<eve@else.example> SIZE=99999999999\r\n",
         "s1 <eve@else.example>: 552 5.3.4 Message size exceeds the limit of 67108864 bytes\n"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct client c;
        begin(&c);
        client_say(&c, cases[i].say);
        buf_append_byte(&c.fb->told, 0);
        assert_string_equal(buf_slice(&c.fb->told).p, cases[i].told);
        client_close(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(accounts_of_aliases),
                                       cmocka_unit_test(gone_amid_a_list),
                                       cmocka_unit_test(recipient_that_cannot_be_told),
                                       cmocka_unit_test(refused_recipients),
                                       cmocka_unit_test(targets_of_aliases),
                                       cmocka_unit_test(refusals_are_told)};
    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
