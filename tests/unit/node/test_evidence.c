/* The record of what became of an account's mail, and the rules that stop a sender. */
#include "node/transport/outbound/evidence.h"
#include "node/transport/outbound/queue/deliver/refusal.h"
#include "store/sending_stop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

constexpr int64_t HOUR = INT64_C(3600) * 1000;
constexpr int64_t DAY = 24 * HOUR;
constexpr int64_t START = 20000 * DAY + HOUR / 2;
static const struct evidence_limits defaults = {.unknown = 50, .complaints = 5};

static struct buf record;
static int64_t now_ms, since_ms;
static char reason[EVIDENCE_REASON_SIZE];

[[nodiscard]] static int reset(void **)
{
    buf_close(&record);
    now_ms = START;
    since_ms = 0;
    return 0;
}

static struct evidence stored(void)
{
    return evidence_decode(buf_slice(&record), since_ms, now_ms);
}

static void merge(struct evidence_news news)
{
    struct buf next = {};
    const struct evidence e = stored();
    evidence_merge(&e, &news, &next);
    buf_close(&record);
    record = next;
}

static bool is_convicted(void)
{
    const struct evidence e = stored();
    return evidence_convicts(&e, defaults, reason);
}

static void fail_for(unsigned first, unsigned n, const char *domain)
{
    struct buf list = {};
    char address[64];
    for (unsigned i = first; i < first + n; i++) {
        snprintf(address, sizeof address, "gone%u@%s", i, domain);
        evidence_unknown_append(&list, slice_str(address));
    }
    merge((struct evidence_news){.failed = n, .unknown = buf_slice(&list)});
    buf_close(&list);
}

static void deliver(unsigned n)
{
    merge((struct evidence_news){.delivered = n, .others = n});
}

static void complain(unsigned first, unsigned n, int64_t submitted_ms)
{
    struct buf list = {};
    char address[64];
    for (unsigned i = first; i < first + n; i++) {
        snprintf(address, sizeof address, "reader%u@far.example", i);
        evidence_complaint_append(&list, slice_str(address), submitted_ms);
    }
    merge((struct evidence_news){.complaints = buf_slice(&list)});
    buf_close(&list);
}

static void only_different_recipients_count(void **)
{
    fail_for(0, 49, "far.example");
    fail_for(0, 49, "FAR.example");
    assert_false(is_convicted());
    fail_for(49, 1, "far.example");
    assert_true(is_convicted());
    assert_string_equal(reason, "50 of its last 50 recipients do not exist");
    const struct evidence e = stored();
    assert_false(evidence_convicts(&e, (struct evidence_limits){}, reason));
}

static void most_must_fail(void **)
{
    deliver(80);
    fail_for(0, 80, "far.example");
    assert_false(is_convicted());
    fail_for(80, 1, "far.example");
    assert_true(is_convicted());
}

static void a_long_newsletter_passes_and_hides_no_thief_for_long(void **)
{
    unsigned n = 0;
    for (; n < 10000; n += 100, now_ms += HOUR / 10) {
        deliver(900);
        fail_for(n, 100, "far.example");
        assert_false(is_convicted());
    }
    assert_true(buf_len(&record) < 1000);
    for (n = 0; !is_convicted(); n += 10)
        fail_for(n, 10, "other.example");
    assert_true(n <= 520);
}

static void replies_fade(void **)
{
    fail_for(0, 40, "far.example");
    now_ms += HOUR - 1; /* past the full hour of the clock */
    assert_int_equal(stored().unknown.n, 40 * EVIDENCE_UNKNOWN_BYTES);
    now_ms += 1;
    fail_for(40, 29, "far.example");
    assert_false(is_convicted());
    now_ms += 6 * HOUR;
    assert_int_equal(stored().unknown.n, 0);
    assert_int_equal(stored().days[0].failed, 69);
    now_ms += 6 * DAY;
    assert_int_equal(stored().days[6].failed, 69);
    now_ms += DAY;
    assert_int_equal(stored().days[6].failed, 0);
}

static void complaints_need_a_number_and_a_share(void **)
{
    complain(0, 4, now_ms);
    complain(0, 4, now_ms);
    complain(4, 1, now_ms - 7 * DAY);
    assert_false(is_convicted());
    assert_int_equal(stored().days[0].complaints, 4);
    complain(4, 1, now_ms);
    assert_true(is_convicted());
    deliver(3000);
    now_ms += 2 * DAY;
    complain(5, 25, START);
    for (int day = 0; day < 8; day++) { /* the complaints end together with the deliveries */
        const struct evidence e = evidence_decode(buf_slice(&record), 0, now_ms + day * DAY);
        assert_false(evidence_convicts(&e, defaults, reason));
    }
    complain(30, 1, START);
    assert_true(is_convicted());
    assert_string_equal(reason, "31 recipients reported its mail as spam within 7 days");
}

static void a_stop_discards_older_evidence(void **)
{
    fail_for(0, 60, "far.example");
    complain(0, 5, now_ms);
    since_ms = now_ms += 1000;
    assert_false(is_convicted());
    complain(5, 20, START);
    fail_for(60, 49, "far.example");
    assert_false(is_convicted());
    assert_int_equal(stored().days[0].complaints, 25);
    complain(25, 5, since_ms + 1);
    assert_true(is_convicted());
}

static void stored_bytes(void **)
{
    static const uint8_t head[] = {1,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   /* halved_ms */ 0x01,
                                   0x5c,
                                   0x26,
                                   0x05,
                                   0,
                                   0,
                                   0,
                                   0,
                                   /* others */ 3,
                                   0,
                                   0,
                                   0,
                                   /* two lists */ 0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   /* day */ 1,
                                   0,
                                   0,
                                   0,
                                   3,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0,
                                   0};
    struct stop_mark mark;
    now_ms = DAY + 1;
    deliver(3);
    assert_int_equal(buf_len(&record), sizeof head + 72);
    assert_memory_equal(buf_slice(&record).p, head, sizeof head);
    for (size_t n = 0; n < buf_len(&record); n++)
        assert_int_equal(evidence_decode(slice_first(buf_slice(&record), n), 0, now_ms).others, 0);
    buf_clear(&record);
    stop_mark_encode(&(struct stop_mark){.claimed_ms = 258, .reason = SLICE_LITERAL("why")}, &record);
    assert_true(slice_eq(buf_slice(&record), SLICE_LITERAL("\1\2\1\0\0\0\0\0\0why")));
    assert_true(stop_mark_decode(SLICE_LITERAL(STOP_MARK_PREFIX "17"), buf_slice(&record), &mark));
    assert_true(mark.account == 17 && mark.claimed_ms == 258 && slice_eq(mark.reason, SLICE_LITERAL("why")));
    assert_false(stop_mark_decode(SLICE_LITERAL(STOP_MARK_PREFIX "17"), slice_first(buf_slice(&record), 8), &mark));
}

static void replies_that_mean_an_unknown_recipient(void **)
{
    static const struct {
        const char *text;
        int code;
        bool is_unknown;
    } cases[] = {
        {"5.1.1 The email account that you tried to reach does not exist.", 550, true},
        {"5.1.1 <a@b.example>: Recipient address rejected: User unknown in virtual mailbox table", 550, true},
        {"5.1.10 RESOLVER.ADR.RecipientNotFound", 550, true},
        {"5.2.1 The email account that you tried to reach is disabled.", 550, true},
        {"5.4.1 Recipient address rejected: Access denied.", 550, true},
        {"5.5.0 Requested action not taken: mailbox unavailable", 550, true},
        {"No such user here", 550, true},
        {"4.1.1 Recipient address rejected: unverified address", 450, false},
        {"5.2.2 Recipient address rejected: try later", 552, false},
        {"mailbox full", 550, false},
        {"5.7.1 <a@b.example>: Recipient address rejected: Access denied", 554, false},
        {"5.7.606 Access denied, banned sending IP", 550, false},
        {"5.1.1 your IP is on a blocklist", 550, false},
        {"5.1.8 Sender address rejected: domain does not exist", 550, false},
        {"Requested action not taken: mailbox unavailable; reject due to policy restrictions", 550, false},
        {"Administrative prohibition", 550, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct smtp_outcome o = {.kind = cases[i].code < 500 ? SMTP_DEFERRED : SMTP_FAILED, .code = cases[i].code};
        snprintf(o.text, sizeof o.text, "%s", cases[i].text);
        if (refusal_is_unknown_recipient(&o) != cases[i].is_unknown)
            fail_msg("%s", cases[i].text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_different_recipients_count, reset, reset),
        cmocka_unit_test_setup_teardown(most_must_fail, reset, reset),
        cmocka_unit_test_setup_teardown(a_long_newsletter_passes_and_hides_no_thief_for_long, reset, reset),
        cmocka_unit_test_setup_teardown(replies_fade, reset, reset),
        cmocka_unit_test_setup_teardown(complaints_need_a_number_and_a_share, reset, reset),
        cmocka_unit_test_setup_teardown(a_stop_discards_older_evidence, reset, reset),
        cmocka_unit_test_setup_teardown(stored_bytes, reset, reset),
        cmocka_unit_test(replies_that_mean_an_unknown_recipient),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
