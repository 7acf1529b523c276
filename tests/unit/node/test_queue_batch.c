/* What follows from a host's replies: the kind of refusal, the next transaction or host, the backoff. */
#include "node/transport/outbound/queue/deliver/backoff.h"
#include "node/transport/outbound/queue/deliver/rcpt_batch.h"
#include "node/transport/outbound/queue/deliver/refusal.h"
#include "node/transport/outbound/queue/deliver/rejections.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

/* The outcome that the SMTP client makes of a reply to RCPT. "": the connection was lost. */
static struct smtp_outcome reply(const char *line)
{
    struct smtp_outcome o = {.kind = SMTP_DEFERRED, .code = (int)strtol(line, NULL, 10), .enhanced = "4.0.0"};
    snprintf(o.text, sizeof o.text, "%s", line[0] ? line + 4 : "lost");
    if (o.code / 100 == 2)
        o.kind = SMTP_DELIVERED;
    else if (o.code / 100 == 5 && !(o.code == 552 && o.text[0] != '5'))
        o.kind = SMTP_FAILED;
    o.enhanced[0] = "245"[o.kind];
    return o;
}

static void test_classify(void **state)
{
    static const struct {
        const char *line;
        enum refusal kind;
    } table[] = {
        {"250 2.0.0 SPF passed, no rate limit", REFUSAL_PLAIN},
        {"", REFUSAL_PLAIN},
        {"451 4.7.1 Greylisted", REFUSAL_PLAIN},
        {"550 5.1.1 <spf@example.com>: no such user", REFUSAL_PLAIN},
        {"554 5.7.1 Message rejected as spam", REFUSAL_PLAIN},
        {"452 4.2.2 Mailbox full", REFUSAL_PLAIN},
        {"552 5.2.2 Mailbox full", REFUSAL_PLAIN},
        {"552 5.3.4 Message too large", REFUSAL_PLAIN},
        {"450 4.2.1 The user's rate limit is exceeded", REFUSAL_PLAIN},
        {"452 4.5.3 Error", REFUSAL_TOO_MANY},
        {"451 4.5.3; second line", REFUSAL_TOO_MANY},
        {"550 5.5.3", REFUSAL_TOO_MANY},
        {"552 Too many recipients", REFUSAL_TOO_MANY},
        {"452 no more", REFUSAL_MAYBE_TOO_MANY},
        {"552 no more", REFUSAL_MAYBE_TOO_MANY},
        {"421 4.7.28 later", REFUSAL_THROTTLE},
        {"450 4.7.28 later", REFUSAL_THROTTLE},
        {"451 4.7.650 later", REFUSAL_THROTTLE},
        {"421 Slow down", REFUSAL_THROTTLE},
        {"421 4.7.280 later", REFUSAL_BUSY},
        {"421 4.3.2 Shutting down", REFUSAL_BUSY},
        {"450 4.7.1 Sender rate limit exceeded", REFUSAL_BUSY},
        {"530 5.7.0 Must issue a STARTTLS command first", REFUSAL_SESSION},
        {"550 5.7.25 no", REFUSAL_SOURCE},
        {"550 5.7.1 does not meet IPv6 sending guidelines", REFUSAL_SOURCE},
        {"554 5.7.1 Client host [192.0.2.1] blocked using bl.example", REFUSAL_SOURCE},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct smtp_outcome o = reply(table[i].line);
        if (refusal_classify(&o) != table[i].kind)
            fail_msg("%s: kind %d", table[i].line, refusal_classify(&o));
    }
}

/* The providers' wording, shortened. "; " is where a reply continues on its next line. */
static void test_provider_codes(void **state)
{
    static const struct {
        const char *line;
        enum refusal kind;
    } table[] = {
        /* Gmail */
        {"421 4.3.0 Temporary System Problem. Try again later", REFUSAL_BUSY},
        {"421 4.4.5 Server busy, try again later.", REFUSAL_BUSY},
        {"421 4.7.0 Connection expired, try reconnecting.", REFUSAL_BUSY},
        {"421 4.7.0 This message is suspicious due to the nature of the; content or the links", REFUSAL_MESSAGE},
        {"421 4.7.0 very low reputation of the sending; domain. Mail has been rate limited", REFUSAL_SENDER},
        {"421 4.7.0 very low reputation of the sending IP address. Mail has been rate limited", REFUSAL_THROTTLE},
        {"421 4.7.0 Our system has detected an unusual; rate of unsolicited mail", REFUSAL_THROTTLE},
        {"421 4.7.23 The sending IP address doesn't have a PTR record. Mail has been rate limited", REFUSAL_BUSY},
        {"451 4.7.24 The SPF record of the sending domain has suspicious entries", REFUSAL_SENDER},
        {"421 4.7.26 This mail has been rate limited because it is unauthenticated.", REFUSAL_MESSAGE},
        {"421 4.7.27 Your email has been rate limited because SPF authentication didn't pass", REFUSAL_MESSAGE},
        {"421 4.7.28 unusual rate of mail originating from your IP address", REFUSAL_THROTTLE},
        {"421 4.7.28 unusual rate of mail originating from your IP Netblock", REFUSAL_THROTTLE},
        {"421 4.7.28 unusual rate of mail originating from your DKIM; domain [example.org 15]", REFUSAL_SENDER},
        {"421 4.7.28 unusual rate of mail originating from your SPF domain [example.org 15]", REFUSAL_SENDER},
        {"421 4.7.28 unusual rate of mail containing one of your; URL domains", REFUSAL_MESSAGE},
        {"421 4.7.28 exceeded its quota for sending messages with the same Message-ID:", REFUSAL_MESSAGE},
        {"421 4.7.29 Your email has been rate limited because this message wasn't sent over TLS", REFUSAL_THROTTLE},
        {"421 4.7.30 Your email has been rate limited because DKIM authentication didn't pass", REFUSAL_MESSAGE},
        {"421 4.7.32 Your email has been rate limited because the From: header isn't aligned", REFUSAL_MESSAGE},
        {"421 4.7.40 Your email has been rate limited because there is no DMARC record", REFUSAL_MESSAGE},
        {"450 4.2.1 The user you are trying to contact is receiving mail too quickly.", REFUSAL_PLAIN},
        {"550 5.7.26 This mail has been blocked because the sender is unauthenticated.", REFUSAL_SOURCE},
        /* Microsoft */
        {"450 4.7.26 Access denied, a message sent over IPv6 must pass either SPF or DKIM", REFUSAL_MESSAGE},
        {"451 4.7.500 Server busy. Please try again later from [192.0.2.2]. (AS761)", REFUSAL_THROTTLE},
        {"451 4.7.651 The mail server has been temporarily rate limited due to IP reputation.", REFUSAL_THROTTLE},
        {"451 4.7.652 The mail server has exceeded the maximum number of connections.", REFUSAL_CONNECTIONS},
        {"451 4.7.700 PFA agent busy, please try again.", REFUSAL_PLAIN},
        {"451 4.7.850 Access denied, please try again later", REFUSAL_THROTTLE},
        {"432 4.3.2 Concurrent connections limit exceeded.", REFUSAL_CONNECTIONS},
        {"432 4.3.2 STOREDRV.ClientSubmit; sender thread limit exceeded", REFUSAL_CONNECTIONS},
        {"432 4.3.2 STOREDRV.Deliver; recipient thread limit exceeded", REFUSAL_PLAIN},
        /* Yahoo */
        {"421 4.7.0 [TSS04] Messages from 192.0.2.25 temporarily deferred", REFUSAL_THROTTLE},
        {"421 4.7.1 [TS03] All messages from 192.0.2.25 will be permanently deferred", REFUSAL_THROTTLE},
        {"421 Max message per connection reached, closing transmission channel", REFUSAL_BUSY},
        {"451 Message temporarily deferred due to unresolvable RFC.5321 from domain.", REFUSAL_PLAIN},
        /* Postfix and Exim */
        {"421 4.7.0 mx.example Error: too many connections from 192.0.2.1", REFUSAL_CONNECTIONS},
        {"421 Too many concurrent SMTP connections from this IP address", REFUSAL_CONNECTIONS},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct smtp_outcome o = reply(table[i].line);
        if (refusal_classify(&o) != table[i].kind)
            fail_msg("%s: kind %d", table[i].line, refusal_classify(&o));
    }
}

/* ---- transactions ---- */

struct rig {
    struct attempt a;
    struct rcpt_batch b;
};

static void host(struct rig *r, const char *name)
{
    r->a.host = name;
    rcpt_batch_host(&r->b);
}

static void rig_open(struct rig *r, size_t recipients)
{
    attempt_init(&r->a, NULL, 1, 1, 1);
    r->a.mail.n = recipients;
    r->a.mail.recipients = arena_alloc(&r->a.arena, recipients * sizeof *r->a.mail.recipients);
    rcpt_batch_init(&r->b, &r->a);
    host(r, "mx1");
}

/* A transaction of `expected` recipients: the first n get the reply `first`, the others `rest`. */
static enum rcpt_batch_step transact(struct rig *r, size_t expected, size_t n, const char *first, const char *rest,
                                     bool reused)
{
    struct smtp_client_mail *m = rcpt_batch_next(&r->b);
    assert_int_equal(m->n, expected);
    for (size_t i = 0; i < m->n; i++) {
        m->recipients[i].outcome = reply(i < n ? first : rest);
        m->recipients[i].at_rcpt = m->recipients[i].outcome.code >= 400;
    }
    int last = m->recipients[m->n - 1].outcome.code;
    return rcpt_batch_answered(&r->b, last != 0 && last != 421, reused);
}

static void expect(const struct rig *r, size_t from, size_t to, enum smtp_outcome_kind kind, int code, const char *name)
{
    for (size_t i = from; i < to; i++) {
        const struct smtp_outcome *o = &r->a.mail.recipients[i].outcome;
        assert_int_equal(o->kind, kind);
        assert_int_equal(o->enhanced[0], "245"[kind]);
        assert_int_equal(o->code, code);
        assert_string_equal(attempt_hop(&r->a, i).host, name);
    }
}

static void finish(struct rig *r, const char *why)
{
    struct smtp_outcome o = reply(why);
    rcpt_batch_finish(&r->b, &o);
}

static void test_recipient_limit(void **state)
{
    static const char *const replies[] = {"452 4.5.3 no", "452 no", "552 no", "550 5.5.3 no"};
    (void)state;
    for (size_t i = 0; i < sizeof replies / sizeof replies[0]; i++) {
        struct rig r;
        rig_open(&r, 150);
        assert_int_equal(transact(&r, BATCH_MAX, 60, "250 ok", replies[i], false), BATCH_MORE);
        assert_int_equal(transact(&r, 60, 0, NULL, "250 ok", true), BATCH_MORE);
        assert_int_equal(transact(&r, 30, 0, NULL, "250 ok", true), BATCH_DONE);
        expect(&r, 0, 150, SMTP_DELIVERED, 250, "mx1");
        attempt_close(&r.a);
    }
}

static void test_limit_without_progress(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, 3); /* a limit for each connection */
    assert_int_equal(transact(&r, 3, 2, "250 ok", "452 4.5.3 no", false), BATCH_MORE);
    assert_int_equal(transact(&r, 1, 0, NULL, "452 4.5.3 no", true), BATCH_RECONNECT);
    assert_int_equal(transact(&r, 1, 0, NULL, "452 4.5.3 no", true), BATCH_NEXT_HOST); /* only once */
    expect(&r, 2, 3, SMTP_DEFERRED, 452, "mx1");
    attempt_close(&r.a);
    rig_open(&r, 1);
    assert_int_equal(transact(&r, 1, 0, NULL, "552 mailbox full", false), BATCH_DONE);
    expect(&r, 0, 1, SMTP_FAILED, 552, "mx1");
    attempt_close(&r.a);
}

static void test_session_limit(void **state)
{
    static const struct {
        const char *line;
        bool at_rcpt, elsewhere;
    } table[] = {{"452 4.4.5 no more", true, true},
                 {"451 Mails per session limit", true, true},
                 {"554 5.7.0 Too many messages in this connection", true, true},
                 {"451 4.3.0 later", false, true},
                 {"451 4.7.1 Greylisted", false, false},
                 {"452 4.2.2 Mailbox full", false, false},
                 {"421 4.7.28 later", false, false},
                 {"432 Concurrent session limit exceeded", false, false},
                 {"554 5.7.1 spam", false, false}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        const struct smtp_outcome o = reply(table[i].line);
        if (refusal_may_end_session(&o, true) != table[i].at_rcpt ||
            refusal_may_end_session(&o, false) != table[i].elsewhere)
            fail_msg("%s", table[i].line);
    }
}

/* One recipient is unknown, and the final dot gets a 452: the message is not sent to this host again. */
static void test_message_deferred(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, BATCH_MAX);
    struct smtp_client_mail *m = rcpt_batch_next(&r.b);
    for (size_t i = 0; i < m->n; i++) {
        m->recipients[i].outcome = reply(i == 0 ? "550 5.1.1 no" : "452 4.3.1 Insufficient system storage");
        m->recipients[i].at_rcpt = i == 0;
    }
    assert_int_equal(rcpt_batch_answered(&r.b, true, false), BATCH_NEXT_HOST);
    expect(&r, 0, 1, SMTP_FAILED, 550, "mx1");
    expect(&r, 1, BATCH_MAX, SMTP_DEFERRED, 452, "mx1");
    attempt_close(&r.a);
}

static void test_next_host(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, 4);
    assert_int_equal(transact(&r, 4, 1, "250 ok", "451 later", false), BATCH_NEXT_HOST);
    host(&r, "mx2");
    assert_int_equal(transact(&r, 3, 1, "550 5.1.1 no", "", false), BATCH_NEXT_HOST);
    host(&r, "mx3");
    finish(&r, "");
    expect(&r, 0, 1, SMTP_DELIVERED, 250, "mx1");
    expect(&r, 1, 2, SMTP_FAILED, 550, "mx2");
    expect(&r, 2, 4, SMTP_DEFERRED, 451, "mx1");
    attempt_close(&r.a);
}

/* Recipients that were never offered must not keep their initial outcome, which reads as delivered. */
static void test_not_offered(void **state)
{
    static const struct {
        const char *line;
        enum rcpt_batch_step step;
        int code;
    } table[] = {
        {"", BATCH_NEXT_HOST, 0}, {"421 closing", BATCH_NEXT_HOST, 421}, {"450 4.7.28 no", BATCH_THROTTLED, 450}};
    struct rig r;
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        rig_open(&r, 250);
        assert_int_equal(transact(&r, BATCH_MAX, 0, NULL, "250 ok", false), BATCH_MORE);
        assert_int_equal(transact(&r, BATCH_MAX, 0, NULL, table[i].line, false), table[i].step);
        expect(&r, 0, 100, SMTP_DELIVERED, 250, "mx1");
        expect(&r, 100, 250, SMTP_DEFERRED, table[i].code, "mx1");
        attempt_close(&r.a);
    }
    rig_open(&r, 250);
    assert_int_equal(transact(&r, BATCH_MAX, 0, NULL, "250 ok", false), BATCH_MORE);
    finish(&r, "");
    expect(&r, 0, 100, SMTP_DELIVERED, 250, "mx1");
    expect(&r, 100, 250, SMTP_DEFERRED, 0, "mx1");
    attempt_close(&r.a);
}

/* After the final dot the message may have arrived: no other host gets it in this attempt. */
static void test_unsure(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, 1);
    struct smtp_outcome *o = &rcpt_batch_next(&r.b)->recipients[0].outcome;
    *o = reply("");
    o->unsure = true;
    assert_int_equal(rcpt_batch_answered(&r.b, false, true), BATCH_DONE);
    expect(&r, 0, 1, SMTP_DEFERRED, 0, "mx1");
    attempt_close(&r.a);
}

static void test_source_refused(void **state)
{
    static const struct {
        const char *why; /* the other family failed */
        enum smtp_outcome_kind kind;
        int code;
        const char *host;
    } table[] = {{"", SMTP_FAILED, 550, "mx1"}, {"421 busy", SMTP_DEFERRED, 421, "mx2"}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct rig r;
        rig_open(&r, 1);
        assert_int_equal(transact(&r, 1, 0, NULL, "550 5.7.25 no PTR", false), BATCH_NEXT_HOST);
        assert_true(r.b.source_refused);
        host(&r, "mx2");
        finish(&r, table[i].why);
        expect(&r, 0, 1, table[i].kind, table[i].code, table[i].host);
        attempt_close(&r.a);
    }
}

/* ---- backoff ---- */

static void test_backoff(void **state)
{
    static struct backoffs b;
    static const int64_t pauses[] = {15000, 30000, 60000, 120000, 240000, 240000};
    struct smtp_outcome throttle = reply("421 4.7.28 later"), busy = reply("421 later"), grey = reply("451 later"), o;
    uint64_t key = backoff_key("example.com", 0, NULL);
    int64_t now = 1000;
    (void)state;
    for (size_t i = 0; i < sizeof pauses / sizeof pauses[0]; now += pauses[i++]) {
        assert_false(backoff_is_paused(&b, key, now, &o));
        assert_int_equal(backoff_refused(&b, key, &throttle, now), pauses[i]);
        assert_int_equal(backoff_refused(&b, key, &throttle, now + 1), 0); /* these two were under way */
        backoff_delivered(&b, key, now + 1);
        assert_true(backoff_is_paused(&b, key, now + pauses[i] - 1, &o));
        assert_string_equal(o.text, "4.7.28 later (destination not retried yet)");
        assert_false(backoff_is_paused(&b, backoff_key("example.com", 0, "192.0.2.1"), now, &o));
    }
    backoff_delivered(&b, key, now);
    for (int i = 1; i < BACKOFF_BUSY; i++) {
        assert_int_equal(backoff_refused(&b, key, &busy, now), 0);
        assert_int_equal(backoff_refused(&b, key, &grey, now), 0);
        assert_false(backoff_is_paused(&b, key, now, &o));
    }
    assert_int_equal(backoff_refused(&b, key, &busy, now), BACKOFF_FIRST_MS);
}

static void test_refusal_of_sender(void **state)
{
    static const struct {
        const char *line;
        bool at_rcpt, elsewhere;
    } cases[] = {
        {"554 5.7.1 Your address is in a blocklist", true, true},
        {"550 5.7.26 Unauthenticated email is not accepted", true, true},
        {"550 5.7.606 Access denied, banned sending IP [192.0.2.1]", true, true},
        {"550 5.7.23 <a@b>: Recipient address rejected: SPF fail", true, true},
        {"550 5.1.8 <a@b>: Domain not found", true, true},
        {"550 5.1.0 <a@b> sender rejected", true, true},
        {"550 DKIM signature is invalid", true, true},
        {"554 5.7.1 Relay access denied", true, true},
        {"530 5.7.0 Authentication required", true, true},
        {"450 4.7.25 Client host rejected: cannot find your reverse hostname", true, true},
        {"554 No SMTP service here", false, true},
        {"550 rejected", false, true},
        {"550 5.1.1 <spf@b>: User unknown in relay recipient table", false, false},
        {"550 5.1.10 Recipient is not listed", false, false},
        {"550 5.4.1 Recipient address rejected: Access denied", false, false},
        {"550 5.7.1 No such user", false, false},
        {"552 5.2.2 Mailbox is full", false, false},
        {"552 5.3.4 Message too big", false, false},
        {"552 Message size exceeds fixed limit", false, false},
        {"554 5.6.0 Invalid content", false, false},
        {"550 5.5.3 Too many recipients", false, false},
        {"535 5.7.8 Bad credentials", false, false},
        {"451 4.7.1 Greylisted", false, false},
        {"250 2.0.0 SPF passed", false, false},
        {"", false, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct smtp_outcome o = reply(cases[i].line);
        if (refusal_is_of_sender(&o, true) != cases[i].at_rcpt || refusal_is_of_sender(&o, false) != cases[i].elsewhere)
            fail_msg("%s", cases[i].line);
    }
}

/* Domain n has the server 100 + n. */
static bool reject(struct rejections *r, uint64_t sender, uint64_t first, uint64_t last)
{
    const struct smtp_outcome o = reply("554 5.7.1 <pat@far.example>: list\xc3\xa9");
    for (uint64_t domain = first; domain <= last; domain++)
        rejections_add(r, (struct rejection){domain, 100 + domain, sender, 0}, &o);
    return rejections_are_general(r);
}

static bool take(struct rejections *r, uint64_t domain, uint64_t server)
{
    rejections_accepted(r, (struct rejection){.domain = domain, .server = server});
    return rejections_are_general(r);
}

static void test_rejections(void **state)
{
    struct rejections r = {0};
    (void)state;
    assert_false(reject(&r, 1, 1, 90)); /* one sender */
    assert_true(reject(&r, 2, 1, 5));
    assert_string_equal(r.reply, "554 5.7.1 list??");
    assert_false(take(&r, 2, 0));
    for (uint64_t sender = 1; sender < 50; sender++) /* few domains */
        assert_false(reject(&r, sender, 1, 4));
    assert_true(reject(&r, 50, 5, 5));
    assert_false(take(&r, 0, 105));

    for (uint64_t i = 1; i <= 5; i++) { /* half of the servers use the blocklist */
        take(&r, 50 + i, 0);
        assert_int_equal(reject(&r, i, i, i), i == 5);
    }
    assert_true(take(&r, 61, 0) && take(&r, 62, 0));
    assert_false(take(&r, 63, 0));

    for (uint64_t i = 1; i <= 50; i++) { /* a spammer, and a rare rejection of other mail */
        assert_false(reject(&r, 100, 1, 20) || reject(&r, i, 30 + i, 30 + i));
        for (int k = 0; k < 5; k++)
            take(&r, 99, 0);
    }
    assert_true(reject(&r, 1, 1, 3) || reject(&r, 2, 4, 5));
    rejections_expire(&r, 23LL * 3600 * 1000);
    assert_true(rejections_are_general(&r));
    rejections_expire(&r, 24LL * 3600 * 1000);
    assert_false(rejections_are_general(&r));
}

static void test_providers(void **state)
{
    static struct providers p;
    const struct provider *worst;
    const struct smtp_outcome o = reply("550 5.7.1 blocked");
    const char *name = provider_name(SLICE_LITERAL("a.example"), "a-example.mx.big.example", "192.0.2.1:25");
    (void)state;
    for (uint64_t i = 0; i < 90; i++) { /* one sender; then several, to one domain; then to many */
        assert_int_equal(providers_judge(&p, 0, &worst), i <= 31   ? PROVIDER_ACCEPTS
                                                         : i <= 63 ? PROVIDER_REJECTS
                                                                   : PROVIDER_BLOCKS);
        providers_rejected(&p, 1, name, (struct rejection){.domain = i > 30 && i < 62 ? 1 : i, .sender = i > 30}, &o);
        providers_accepted(&p, 1, "other.example");
        providers_accepted(&p, 2, name);
    }
    assert_string_equal(worst->name, "mx.big.example");
    providers_accepted(&p, 1, name);
    assert_int_equal(providers_judge(&p, 0, &worst), PROVIDER_ACCEPTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_classify),          cmocka_unit_test(test_provider_codes),
        cmocka_unit_test(test_recipient_limit),   cmocka_unit_test(test_limit_without_progress),
        cmocka_unit_test(test_message_deferred),  cmocka_unit_test(test_next_host),
        cmocka_unit_test(test_not_offered),       cmocka_unit_test(test_unsure),
        cmocka_unit_test(test_source_refused),    cmocka_unit_test(test_backoff),
        cmocka_unit_test(test_refusal_of_sender), cmocka_unit_test(test_rejections),
        cmocka_unit_test(test_session_limit),     cmocka_unit_test(test_providers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
