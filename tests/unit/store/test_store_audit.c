/* The replicated audit log: appending, the chain, retention and limits. */
#include "store/apply/audit_state.h"
#include "tests/unit/store/support_state.h"

enum { STEP = 4 };

static ProtobufCBinaryData data(const char *s)
{
    return (ProtobufCBinaryData){strlen(s), (uint8_t *)text(s)};
}

static Merlion__AuditEvent event(const struct fx *f, uint64_t id, const char *command)
{
    Merlion__AuditEvent e = MERLION__AUDIT_EVENT__INIT;
    e.id = id;
    e.time_ms = f->time_ms;
    e.who = data("ann");
    e.command = data(command);
    e.outcome = data(AUDIT_DONE);
    return e;
}

static int append(struct fx *f, Merlion__AuditEvent e)
{
    Merlion__AuditAppend m = MERLION__AUDIT_APPEND__INIT;
    m.events = (Merlion__AuditEvent *[]){&e};
    m.n_events = 1;
    COMMAND(c, audit_append, AUDIT_APPEND, m);
    return fx_run(f, &c);
}

static int domain_add(struct fx *f)
{
    Merlion__AuditEvent e = event(f, 1, "domain add");
    Merlion__DomainAdd m = MERLION__DOMAIN_ADD__INIT;
    m.name = text("x.org");
    COMMAND(c, domain_add, DOMAIN_ADD, m);
    c.audit = &e;
    return fx_run(f, &c);
}

static void log_open(struct fx *f, uint32_t format)
{
    fx_open_steps(f, STEP);
    fx_format(f, format);
}

static int chain_check(struct fx *f, struct audit_check *check_r)
{
    struct store_view *v;
    int rc;
    *check_r = (struct audit_check){0};
    assert_int_equal(store_view_open(f->s, &v), 0);
    while ((rc = store_audit_check(v, check_r, 3)) == ERR_BUSY) {
    }
    store_view_close(&v);
    return rc;
}

static void expect_range(struct fx *f, uint64_t first, uint64_t next)
{
    struct audit_check check;
    assert_int_equal(chain_check(f, &check), 0);
    assert_int_equal(check.first, first);
    assert_int_equal(check.next, next);
}

/* The record's texts stay valid until the next call. */
static struct audit_record record_get(struct fx *f, uint64_t seq)
{
    struct store_view *v;
    struct audit_record r;
    struct buf b = {0};
    assert_int_equal(store_view_open(f->s, &v), 0);
    assert_int_equal(store_audit_get(v, seq, &r), 0);
    record_audit_write(&b, &r);
    store_view_close(&v);
    struct slice bytes = buf_slice(&b);
    ENSURE(bytes.p && bytes.n <= sizeof f->text);
    memcpy(f->text, bytes.p, bytes.n);
    assert_true(record_audit_read(slice_make(f->text, buf_len(&b)), seq, &r));
    buf_close(&b);
    return r;
}

static unsigned days_pass(struct fx *f, uint32_t days)
{
    f->time_ms += days_ms(days);
    return fx_upkeep(f);
}

static void nothing_before_its_format(void **state)
{
    struct fx f;
    (void)state;
    log_open(&f, STORE_FORMAT_AUDIT - 1);
    assert_int_equal(domain_add(&f), 0);
    assert_int_equal(append(&f, event(&f, 2, "login")), ERR_VERSION);
    assert_int_equal(fx_setting(&f, AUDIT_SETTING, "1", false), 0);
    assert_int_equal(fx_records(&f, TABLE_AUDIT) + fx_records(&f, TABLE_AUDIT_ID), 0);
    fx_close(&f);
}

static void a_command_is_recorded_once_with_its_outcome(void **state)
{
    struct fx f;
    (void)state;
    log_open(&f, STORE_FORMAT_AUDIT);
    assert_int_equal(domain_add(&f), 0);
    f.seq--;
    assert_int_equal(domain_add(&f), 0);
    assert_int_equal(append(&f, event(&f, 1, "domain add")), 0);
    expect_range(&f, 1, 2);
    assert_int_equal(domain_add(&f), ERR_EXISTS);
    expect_range(&f, 1, 3);
    assert_true(slice_eq(record_get(&f, 1).outcome, SLICE_LITERAL(AUDIT_DONE)));
    assert_true(slice_eq(record_get(&f, 2).outcome, slice_str(f.result->text)));
    days_pass(&f, AUDIT_DAYS_DEFAULT);
    expect_range(&f, 3, 3);
    fx_close(&f);
}

/* Pruning took such a record for corruption, and so stopped every node. */
static void a_refusal_that_quotes_a_long_value_stays_readable(void **state)
{
    static char member[2 * AUDIT_TEXT_MAX];
    struct fx f;
    (void)state;
    log_open(&f, STORE_FORMAT_AUDIT);
    assert_int_equal(fx_domain(&f, "x.org", NULL), 0);
    assert_true(fx_user(&f, "a@x.org", 0));
    memset(member, 'x', sizeof member - 1);
    Merlion__AuditEvent e = event(&f, 1, "share add");
    Merlion__Share m = MERLION__SHARE__INIT;
    m.address = text("a@x.org");
    m.members = (char *[]){member};
    m.n_members = 1;
    m.rights = STORE_RIGHT_LOOKUP;
    COMMAND(c, share, SHARE, m);
    c.audit = &e;
    assert_int_equal(fx_run(&f, &c), ERR_NOTFOUND);
    expect_range(&f, 1, 2);
    days_pass(&f, AUDIT_DAYS_DEFAULT);
    expect_range(&f, 2, 2);
    fx_close(&f);
}

static void pruning_takes_steps_and_leaves_a_chain(void **state)
{
    struct fx f;
    (void)state;
    log_open(&f, STORE_FORMAT_AUDIT);
    Merlion__AuditEvent oldest = event(&f, 1, "old");
    for (uint64_t id = 1; id <= (uint64_t)3 * STEP; id++)
        append(&f, event(&f, id, "old"));
    assert_int_equal(days_pass(&f, AUDIT_DAYS_DEFAULT - 1), 0);
    append(&f, event(&f, 100, "new"));
    assert_int_equal(days_pass(&f, 1), 3);
    append(&f, oldest);
    expect_range(&f, 3 * STEP + 1, 3 * STEP + 2);
    fx_close(&f);
}

static void a_shorter_period_does_not_reach_back(void **state)
{
    struct fx f;
    (void)state;
    log_open(&f, STORE_FORMAT_AUDIT);
    append(&f, event(&f, 1, "kept for a year, then for two"));
    fx_setting(&f, AUDIT_SETTING, "730", false);
    fx_setting(&f, AUDIT_SETTING, "10", false);
    fx_setting(&f, AUDIT_SETTING, "0", false);
    append(&f, event(&f, 2, "not recorded"));
    fx_setting(&f, AUDIT_SETTING, "2", false);
    days_pass(&f, 729);
    append(&f, event(&f, 3, "kept for two days"));
    expect_range(&f, 1, 3);
    days_pass(&f, 1);
    expect_range(&f, 2, 3);
    days_pass(&f, 1);
    expect_range(&f, 3, 3);
    fx_close(&f);
}

static void minor_records_have_a_daily_limit(void **state)
{
    static char large[AUDIT_TEXT_MAX];
    enum { FITTING = AUDIT_MINOR_DAILY_MAX / AUDIT_TEXT_MAX + 1 };
    struct fx f;
    (void)state;
    log_open(&f, STORE_FORMAT_AUDIT);
    memset(large, 'x', sizeof large - 200);
    Merlion__AuditEvent denial = event(&f, 0, large);
    denial.minor = true;
    for (denial.id = 1; denial.id < (uint64_t)2 * FITTING; denial.id++)
        append(&f, denial);
    expect_range(&f, 1, FITTING + 2);
    assert_true(slice_eq(record_get(&f, FITTING + 1).command, SLICE_LITERAL("audit limit")));
    append(&f, event(&f, 1000, "a change"));
    days_pass(&f, 1);
    append(&f, denial);
    expect_range(&f, 1, FITTING + 4);
    fx_close(&f);
}

enum tampering { ALTERED, REHASHED, REMOVED, TAMPERINGS };

static void tamper(struct fx *f, uint64_t seq, enum tampering how)
{
    struct key k;
    struct audit_record r = record_get(f, seq);
    r.who = SLICE_LITERAL("bob");
    if (how == REHASHED)
        r.hash = audit_record_hash(&r);
    assert_int_equal(store_batch_begin(f->s), 0);
    assert_int_equal(store_apply_nothing(f->s, ++f->index, 1), 0);
    struct buf *b = batch_value(f->s);
    record_audit_write(b, &r);
    if (how == REMOVED)
        batch_del(f->s, TABLE_AUDIT, key_u64(&k, seq));
    else
        batch_put(f->s, TABLE_AUDIT, key_u64(&k, seq), buf_slice(b));
    assert_int_equal(store_batch_commit(f->s), 0);
}

static void tampering_is_found(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3 * TAMPERINGS; i++) {
        struct fx f;
        struct audit_check check;
        struct sum128 digest;
        uint64_t seq = 1 + i / TAMPERINGS;
        log_open(&f, STORE_FORMAT_AUDIT);
        for (uint64_t id = 1; id <= 3; id++)
            append(&f, event(&f, id, "user lock"));
        tamper(&f, seq, i % TAMPERINGS);
        assert_int_equal(chain_check(&f, &check), ERR_CORRUPT);
        assert_int_equal(check.next, seq + (i % TAMPERINGS == REHASHED));
        assert_int_equal(store_scrub(f.s, &digest), ERR_CORRUPT);
        fx_discard(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_before_its_format),
        cmocka_unit_test(a_command_is_recorded_once_with_its_outcome),
        cmocka_unit_test(a_refusal_that_quotes_a_long_value_stays_readable),
        cmocka_unit_test(pruning_takes_steps_and_leaves_a_chain),
        cmocka_unit_test(a_shorter_period_does_not_reach_back),
        cmocka_unit_test(minor_records_have_a_daily_limit),
        cmocka_unit_test(tampering_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
