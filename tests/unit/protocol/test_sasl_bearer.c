/* OAUTHBEARER and XOAUTH2: the parsers, and each dialogue in IMAP, POP3, submission and ManageSieve against the fake backend. */
#include "protocol/sasl/bearer.h"
#include "protocol/sasl/sasl.h"
#include "tests/unit/protocol/support_client.h"

#include "base/base64.h"
#include "base/err.h"
#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

struct parse_case {
    const char *message;
    const char *user, *token; /* NULL: malformed */
};

static void parse_check(const struct parse_case *c, bool xoauth2)
{
    struct buf message = {0};
    struct sasl_bearer b;
    buf_append_str(&message, c->message);
    int rv = xoauth2 ? sasl_xoauth2_parse(buf_slice(&message), &b)
                     : sasl_oauthbearer_parse(message.base, buf_len(&message), &b);
    if (c->user ? rv != 0 || !slice_eq(b.user, slice_str(c->user)) || !slice_eq(b.token, slice_str(c->token))
                : rv != ERR_INVALID)
        fail_msg("%s", c->message);
    buf_close(&message);
}

static void oauthbearer_messages(void **state)
{
    static const struct parse_case cases[] = {
        {"n,a=user@example.com,\1host=server.example.com\1port=143\1auth=Bearer vF9dft4qmT==\1\1", "user@example.com",
         "vF9dft4qmT=="},
        {"n,a=user@example.com,\1host=server.example.com\1port=143\1auth=\1\1", "user@example.com", ""},
        {"n,,\1auth=bearer  t\1\1", "", "t"},
        {"y,a=,\1auth=BEARER t\1", "", "t"},
        {"n,a=a=2Cb=3D2C=c=,\1auth=Bearer t\1\1", "a,b=2C=c=", "t"},
        {.message = ""},
        {.message = "\1"},
        {.message = "n,,"},
        {.message = "n,,auth=Bearer t\1\1"},
        {.message = "p=tls-unique,,\1auth=Bearer t\1\1"},
        {.message = "n,u,\1auth=Bearer t\1\1"},
        {.message = "n,a=u\r\n,\1auth=Bearer t\1\1"},
        {.message = "n,,\1host=h\1\1"},
        {.message = "n,,\1auth=Basic t\1\1"},
        {.message = "n,,\1auth=Bearer t\1auth=Bearer u\1\1"},
        {.message = "n,,\1auth=Bearer t u\1\1"},
        {.message = "n,,\1auth=Bearer t\r\n\1\1"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        parse_check(&cases[i], false);
}

static void xoauth2_messages(void **state)
{
    static const struct parse_case cases[] = {
        {"user=a=2C@x.test\1auth=Bearer ya29.v-_~+/=\1\1", "a=2C@x.test", "ya29.v-_~+/="},
        {"auth=bearer t\1user=\1\1", "", "t"},
        {.message = ""},
        {.message = "auth=Bearer t\1\1"},
        {.message = "user=u\1\1"},
        {.message = "user=u\1user=v\1auth=Bearer t\1\1"},
        {.message = "user=u\1auth=t\1\1"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        parse_check(&cases[i], true);
}

/* ---- sessions ---- */

static struct session *submission_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                      const struct session_limits *limits)
{
    return smtp_session_new(h, b, peer, limits, SMTP_SUBMISSION);
}

static const struct protocol {
    struct session *(*session_new)(struct session_host *, struct backend *, const struct session_peer *,
                                   const struct session_limits *);
    const char *capability_command, *offer;
    const char *command;
    const char *quote; /* around each argument, challenge and response */
    const char *challenge_prefix;
    const char *accepted, *denied, *temporary, *unknown, *needs_tls; /* how the replies start */
} protocols[] = {
    {imap_session_new, "a CAPABILITY\r\n", " AUTH=PLAIN AUTH=LOGIN AUTH=OAUTHBEARER AUTH=XOAUTH2\r\n", "a AUTHENTICATE",
     "", "+ ", "a OK …", "a NO [AUTHENTICATIONFAILED] …", "a NO [UNAVAILABLE] …", "a NO [CANNOT] …",
     "a NO [PRIVACYREQUIRED] …"},
    {pop3_session_new, "CAPA\r\n", "\nSASL PLAIN LOGIN OAUTHBEARER XOAUTH2\r\n", "AUTH", "", "+ ", "+OK …",
     "-ERR [AUTH] …", "-ERR [SYS/TEMP] …", "-ERR Unsupported …", "-ERR [SYS/PERM] …"},
    {submission_new, "EHLO client.test\r\n", "250-AUTH PLAIN LOGIN OAUTHBEARER XOAUTH2\r\n", "AUTH", "", "334 ",
     "235 …", "535 5.7.8 …", "454 4.7.0 …", "504 …", "538 …"},
    {managesieve_session_new, "CAPABILITY\r\n", "\"SASL\" \"PLAIN LOGIN OAUTHBEARER XOAUTH2\"\r\n", "AUTHENTICATE",
     "\"", "", "OK …", "NO \"Authentication failed\"…", "NO (TRYLATER) …", "NO \"Unsupported …",
     "NO (ENCRYPT-NEEDED) …"},
};

static const struct mechanism {
    const char *name;
    const char *before_user, *before_token;
    const char *error, *dummy;
} mechanisms[] = {
    {"OAUTHBEARER", "n,a=", ",\1host=mx.example.org\1auth=Bearer ", "{\"status\":\"invalid_token\"}", "AQ=="},
    {"XOAUTH2", "user=", "\1auth=Bearer ", "{\"status\":\"401\",\"schemes\":\"bearer\"}", ""},
};

struct fixture {
    struct client c;
    const struct protocol *protocol;
    const struct mechanism *mechanism;
    bool initial; /* the token is sent as an initial response */
};

/* Returns the capabilities. */
static const char *connect_with(struct fixture *f, const char *token, bool needs_tls)
{
    client_init(&f->c);
    f->c.peer.tls_available = needs_tls;
    f->c.fb->token = token;
    f->c.fb->token_account = fake_backend_account(f->c.fb, "u@x.test", "pw");
    fake_backend_account(f->c.fb, "v@x.test", "pw");
    client_attach(&f->c, f->protocol->session_new(&f->c.host, &f->c.fb->backend, &f->c.peer, &session_limits_default));
    client_say(&f->c, f->protocol->capability_command);
    return client_take(&f->c);
}

static void line_send(struct fixture *f, struct slice text)
{
    struct buf line = {0};
    buf_printf(&line, "%s%.*s%s\r\n", f->protocol->quote, (int)text.n, (const char *)text.p, f->protocol->quote);
    client_send(&f->c, line.base, buf_len(&line));
    buf_close(&line);
}

static void challenge_expect(struct fixture *f, const char *text)
{
    struct buf line = {0};
    buf_printf(&line, "%s%s", f->protocol->challenge_prefix, f->protocol->quote);
    base64_encode(slice_str(text), &line);
    buf_printf(&line, "%s\r\n%c", f->protocol->quote, 0);
    assert_string_equal(client_take(&f->c), (const char *)line.base);
    buf_close(&line);
}

static void command_send(struct fixture *f, const char *end)
{
    const struct protocol *p = f->protocol;
    char command[64];
    snprintf(command, sizeof command, "%s %s%s%s%s", p->command, p->quote, f->mechanism->name, p->quote, end);
    client_say(&f->c, command);
}

static void token_send(struct fixture *f, const char *user, const char *token)
{
    struct buf message = {0};
    struct buf encoded = {0};
    command_send(f, f->initial ? " " : "\r\n");
    if (!f->initial)
        challenge_expect(f, "");
    buf_printf(&message, "%s%s%s%s\1\1", f->mechanism->before_user, user, f->mechanism->before_token, token);
    base64_encode(buf_slice(&message), &encoded);
    line_send(f, buf_slice(&encoded));
    buf_close(&message);
    buf_close(&encoded);
}

static void denial_expect(struct fixture *f)
{
    challenge_expect(f, f->mechanism->error);
    line_send(f, slice_str(f->mechanism->dummy));
    client_expect(&f->c, "", f->protocol->denied);
    assert_string_equal(f->c.session->user, "");
}

static void login_expect(struct fixture *f)
{
    client_expect(&f->c, "", f->protocol->accepted);
    assert_string_equal(f->c.session->user, "u@x.test");
}

static void offered_with_a_provider(struct fixture *f)
{
    assert_non_null(strstr(connect_with(f, "t", false), f->protocol->offer));
    token_send(f, "u@x.test", "t");
    login_expect(f);
}

static void not_offered_without_a_provider(struct fixture *f)
{
    assert_null(strstr(connect_with(f, NULL, false), "OAUTH"));
    command_send(f, "\r\n");
    client_expect(&f->c, "", f->protocol->unknown);
}

static void not_offered_before_tls(struct fixture *f)
{
    assert_null(strstr(connect_with(f, "t", true), "OAUTH"));
    command_send(f, "\r\n");
    client_expect(&f->c, "", f->protocol->needs_tls);
}

static void user_name_is_optional(struct fixture *f)
{
    connect_with(f, "t", false);
    token_send(f, "", "t");
    login_expect(f);
}

static void denied_token_gets_the_error_challenge(struct fixture *f)
{
    connect_with(f, "t", false);
    token_send(f, "u@x.test", "pw"); /* a password is not a token */
    denial_expect(f);
    token_send(f, "v@x.test", "t");
    denial_expect(f);
    token_send(f, "u@x.test", "t");
    login_expect(f);
}

static void empty_token_does_not_reach_the_backend(struct fixture *f)
{
    connect_with(f, "t", false);
    token_send(f, "u@x.test", "");
    denial_expect(f);
    assert_int_equal(f->c.fb->calls[FAKE_AUTH], 0);
}

static void outage_is_temporary(struct fixture *f)
{
    connect_with(f, "t", false);
    f->c.fb->fail_status[FAKE_AUTH] = ERR_UNAVAILABLE;
    f->c.fb->fail_n[FAKE_AUTH] = 1;
    token_send(f, "u@x.test", "t");
    client_expect(&f->c, "", f->protocol->temporary);
    token_send(f, "u@x.test", "t");
    login_expect(f);
}

static void canceled_tries_count(struct fixture *f)
{
    connect_with(f, "t", false);
    for (unsigned i = 1; i < session_limits_default.auth_tries_max; i++) {
        token_send(f, "u@x.test", "wrong");
        challenge_expect(f, f->mechanism->error);
        line_send(f, SLICE_LITERAL("*"));
        client_take(&f->c);
        assert_false(f->c.session->closing);
    }
    token_send(f, "u@x.test", "wrong");
    assert_true(f->c.session->closing);
}

static void largest_token_fits(struct fixture *f)
{
    static char token[SASL_TOKEN_MAX + 2];
    memset(token, 'x', SASL_TOKEN_MAX + 1);
    connect_with(f, token + 1, false);
    f->c.step = 1400;
    token_send(f, "u@x.test", token);
    client_take(&f->c);
    assert_int_equal(f->c.fb->calls[FAKE_AUTH], 0);
    token_send(f, "u@x.test", token + 1);
    login_expect(f);
}

static void client_leaves_during_the_check(struct fixture *f)
{
    connect_with(f, "t", false);
    f->c.hold = true;
    token_send(f, "u@x.test", "wrong");
    assert_int_equal(f->c.session->pending, 1);
}

struct dialogue {
    void (*run)(struct fixture *f);
};

static void in_every_variant(void **state)
{
    const struct dialogue *dialogue = *state;
    for (size_t p = 0; p < COUNT(protocols); p++)
        for (size_t m = 0; m < COUNT(mechanisms); m++)
            for (int initial = 0; initial < 2; initial++) {
                struct fixture f = {.protocol = &protocols[p], .mechanism = &mechanisms[m], .initial = initial};
                dialogue->run(&f);
                client_close(&f.c);
            }
}

#define DIALOGUE(function)                                                                                             \
    {                                                                                                                  \
        .name = #function, .test_func = in_every_variant, .initial_state = &(struct dialogue)                          \
        {                                                                                                              \
            function                                                                                                   \
        }                                                                                                              \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(oauthbearer_messages),
        cmocka_unit_test(xoauth2_messages),
        DIALOGUE(offered_with_a_provider),
        DIALOGUE(not_offered_without_a_provider),
        DIALOGUE(not_offered_before_tls),
        DIALOGUE(user_name_is_optional),
        DIALOGUE(denied_token_gets_the_error_challenge),
        DIALOGUE(empty_token_does_not_reach_the_backend),
        DIALOGUE(outage_is_temporary),
        DIALOGUE(canceled_tries_count),
        DIALOGUE(largest_token_fits),
        DIALOGUE(client_leaves_during_the_check),
    };
    log_set_level(LOG_ERROR + 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
