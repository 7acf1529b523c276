/* What follows from a host's replies: the kind of refusal, the next transaction or host, the backoff. */
#include "node/outbound/queue/deliver/backoff.h"
#include "node/outbound/queue/deliver/rcpt_batch.h"
#include "node/outbound/queue/deliver/refusal.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_classify),
        cmocka_unit_test(test_recipient_limit),
        cmocka_unit_test(test_limit_without_progress),
        cmocka_unit_test(test_message_deferred),
        cmocka_unit_test(test_next_host),
        cmocka_unit_test(test_not_offered),
        cmocka_unit_test(test_unsure),
        cmocka_unit_test(test_source_refused),
        cmocka_unit_test(test_backoff),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
