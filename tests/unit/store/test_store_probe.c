/* The probe's account: when it is created, that nothing lists it, and that it does not grow. */
#include "tests/unit/store/support_state.h"

#include "base/probe_account.h"
#include "store/tables/schema.h"

static const uint64_t probe = PROBE_ACCOUNT;

static void created_once_from_its_format(void **state)
{
    (void)state;
    for (uint32_t format = STORE_FORMAT_PROBE - 1; format <= STORE_FORMAT_PROBE; format++) {
        struct fx f;
        fx_open(&f);
        fx_format(&f, format);
        assert_int_equal(fx_setting(&f, "probe", "no", false), 0);
        assert_int_equal(fx_records(&f, TABLE_ACCOUNT), 0);
        assert_int_equal(fx_setting(&f, "probe", "yes", false), 0);
        assert_int_equal(fx_setting(&f, "probe", "yes", false), 0);
        assert_int_equal(fx_records(&f, TABLE_MAILBOX), format == STORE_FORMAT_PROBE);
        fx_close(&f);
    }
}

static void probe_open(struct fx *f)
{
    fx_open_steps(f, STORE_STEP);
    fx_format(f, STORE_FORMAT_PROBE);
    assert_int_equal(fx_setting(f, "probe", "yes", false), 0);
}

static void unlisted(void **state)
{
    struct fx f;
    struct store_view *v;
    struct store_stats stats;
    uint64_t found;
    unsigned n;
    (void)state;
    probe_open(&f);
    assert_int_equal(fx_deliver(&f, 1, &probe, 1), 0);
    store_stats(f.s, &stats);
    assert_int_equal(stats.accounts | stats.mailboxes | stats.messages, 0);
    store_arrivals(f.s, &stats.messages, &stats.body_bytes);
    assert_int_equal(stats.messages, 0);
    assert_int_equal(fx_records(&f, TABLE_ADDRESS), 0);

    /* A user of the same address is somebody else. */
    assert_int_equal(fx_domain(&f, strchr(PROBE_ADDRESS, '@') + 1, NULL), 0);
    uint64_t namesake = fx_user(&f, PROBE_ADDRESS, 0);
    assert_int_equal(namesake, 1);
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_int_equal(store_account_next(v, namesake), 0);
    assert_int_equal(store_resolve(v, SLICE_LITERAL(PROBE_ADDRESS), &found, 1, &n, NULL), RESOLVE_LOCAL);
    assert_int_equal(found, namesake);
    store_view_close(&v);
    fx_close(&f);
}

static void bounded(void **state)
{
    struct fx f;
    (void)state;
    probe_open(&f);
    fx_keep_days(&f, 30);
    for (unsigned i = 0; i < 4 * PROBE_MESSAGES_MAX; i++) {
        assert_int_equal(fx_deliver(&f, i, &probe, 1), 0);
        if (i == 2 * PROBE_MESSAGES_MAX) /* as after a restore: UIDs jump */
            fx_uidnext(&f, fx_mailbox(&f, probe, "INBOX"), 1 << 20);
    }
    fx_upkeep(&f);
    assert_int_equal(fx_records(&f, TABLE_MESSAGE), PROBE_MESSAGES_MAX);
    assert_int_equal(fx_records(&f, TABLE_CONTENT), PROBE_MESSAGES_MAX);
    assert_int_equal(fx_records(&f, TABLE_KEPT), 0);
    assert_int_equal(fx_records(&f, TABLE_EXPUNGED), 0);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(created_once_from_its_format), cmocka_unit_test(unlisted),
                                       cmocka_unit_test(bounded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
