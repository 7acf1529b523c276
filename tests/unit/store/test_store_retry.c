#include "tests/unit/store/support_state.h"

#include "store/apply/state.h"

/* Mail that comes again because its answer was lost. */

struct mail {
    struct fx f;
    uint64_t a, b;
};

static void start(struct mail *m)
{
    fx_open(&m->f);
    fx_format(&m->f, store_format_newest);
    assert_int_equal(fx_domain(&m->f, "x.org", NULL), 0);
    m->a = fx_user(&m->f, "a@x.org", 0);
    m->b = fx_user(&m->f, "b@x.org", 0);
}

struct delivery {
    unsigned body, fingerprint; /* 0: none */
    const uint64_t *accounts;
    size_t n;
    const char *elsewhere[2]; /* addresses at y.org */
    bool again;
    uint64_t again_of;
    unsigned told; /* 0: nothing */
    uint64_t journal;
    bool required;
};

static void fingerprint_fill(uint8_t out[16], unsigned n)
{
    memset(out, 0, 16);
    out[0] = (uint8_t)n;
}

static int deliver(struct mail *m, const struct delivery *in)
{
    struct fx_body b;
    uint8_t fingerprint[16], told[16];
    char y[] = "y.org", none[] = "";
    Merlion__Deliver d = MERLION__DELIVER__INIT;
    Merlion__Enqueue q = MERLION__ENQUEUE__INIT;
    Merlion__QueueLeg leg = MERLION__QUEUE_LEG__INIT, *legs[] = {&leg};
    Merlion__QueueRecipient r[2], *recipients[] = {&r[0], &r[1]};
    Merlion__Command c = MERLION__COMMAND__INIT;
    ProtobufCBinaryData list = {sizeof told, told};
    fx_body(&b, in->body);
    d.body = &b.body;
    d.sender = none;
    d.accounts = (uint64_t *)(uintptr_t)in->accounts;
    d.n_accounts = in->n;
    d.again = in->again;
    d.again_of = in->again_of;
    if (in->fingerprint) {
        fingerprint_fill(fingerprint, in->fingerprint);
        d.fingerprint = (ProtobufCBinaryData){sizeof fingerprint, fingerprint};
    }
    for (; leg.n_recipients < 2 && in->elsewhere[leg.n_recipients]; leg.n_recipients++) {
        merlion__queue_recipient__init(&r[leg.n_recipients]);
        r[leg.n_recipients].address = (char *)(uintptr_t)in->elsewhere[leg.n_recipients];
    }
    leg.destination = y;
    leg.recipients = recipients;
    q.legs = legs;
    q.n_legs = 1;
    q.expires_ms = m->f.time_ms + 1000000;
    d.enqueue = leg.n_recipients ? &q : NULL;
    struct fx_body report_body;
    Merlion__Deliver report = MERLION__DELIVER__INIT;
    uint64_t journal = in->journal;
    fx_body(&report_body, 1000 + in->body);
    report.body = &report_body.body;
    report.sender = none;
    report.accounts = &journal;
    report.n_accounts = 1;
    report.required = in->required;
    d.journal = journal ? &report : NULL;
    fingerprint_fill(told, in->told);
    c.told = &list;
    c.n_told = in->told != 0;
    c.op_case = MERLION__COMMAND__OP_DELIVER;
    c.deliver = &d;
    return fx_run(&m->f, &c);
}

static unsigned inbox(struct mail *m, uint64_t account)
{
    return fx_info(&m->f, fx_mailbox(&m->f, account, "INBOX")).exists;
}

/* One report a mail, however many get it, whatever comes again; and it counts for the journal alone. */
static void test_journal(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    uint64_t journal = fx_user(&m.f, "journal@x.org", 0), both[] = {m.a, m.b};
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = both, .n = 2, .journal = journal};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, journal), 1);
    d.again = true;
    d.body = 2;
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, m.a), 1);
    assert_int_equal(inbox(&m, journal), 1);
    d = (struct delivery){.body = 3, .fingerprint = 8, .elsewhere = {"u@y.org"}, .journal = journal};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, journal), 2);
    assert_int_equal(fx_used(&m.f, m.a), 101);
    assert_int_equal(fx_used(&m.f, journal), 101 + 103);
    fx_close(&m.f);
}

/* The journal was full or gone when the command came to its turn. */
static void test_required(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    uint64_t full = fx_user(&m.f, "full@x.org", 0), gone = 999;
    fx_uidnext(&m.f, fx_mailbox(&m.f, full, "INBOX"), UINT32_MAX - 1);
    struct delivery d = {.body = 1, .accounts = &m.a, .n = 1, .journal = full, .required = true};
    assert_int_equal(deliver(&m, &d), ERR_NOSPACE);
    d.journal = gone;
    assert_int_equal(deliver(&m, &d), ERR_NOSPACE);
    assert_int_equal(inbox(&m, m.a), 0);
    d.required = false;
    assert_int_equal(deliver(&m, &d), 0);
    d = (struct delivery){.body = 2, .accounts = &m.a, .n = 1, .journal = m.b, .required = true};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, m.a), 2);
    assert_int_equal(inbox(&m, m.b), 1);
    fx_close(&m.f);
}

static void test_retry(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.a, .n = 1};
    assert_int_equal(deliver(&m, &d), 0);
    /* Another node's header before it: another body. It may be a retry, or a second mail: that shows in a moment. */
    d.body = 2;
    assert_int_equal(deliver(&m, &d), ERR_CONFLICT);
    d.again = true;
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(m.f.result->account_status[0], 0);
    assert_int_equal(inbox(&m, m.a), 1);
    fx_reopen(&m.f);
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, m.a), 1);
    fx_close(&m.f);
}

/* Two equal mails that were both answered stay two. */
static void test_answered(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.a, .n = 1};
    assert_int_equal(deliver(&m, &d), 0);
    d.told = 7;
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, m.a), 2);
    d.told = 0;
    d.fingerprint = 8; /* from another sender, say */
    assert_int_equal(deliver(&m, &d), 0);
    d.fingerprint = 0;
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, m.a), 5);
    fx_close(&m.f);
}

/* Three come at once. The two that have waited for the first one's answer are no retries of each other. */
static void test_three_equal(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.a, .n = 1};
    assert_int_equal(deliver(&m, &d), 0);
    for (unsigned stored = 1; stored < 3; stored++) {
        assert_int_equal(deliver(&m, &d), ERR_CONFLICT);
        d.again = true;
        d.again_of = m.f.result->id;
        m.f.time_ms += 2000;
        d.told = 7;
        assert_int_equal(deliver(&m, &d), 0);
        d.told = 0;
        assert_int_equal(inbox(&m, m.a), stored + 1);
    }
    fx_close(&m.f);
}

/* The answer that was lost said no: the retry must not hear that it is there. */
static void test_refused(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    fx_uidnext(&m.f, fx_mailbox(&m.f, m.a, "INBOX"), UINT32_MAX - 1);
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.a, .n = 1};
    for (int i = 0; i < 2; i++, d.again = true) {
        assert_int_equal(deliver(&m, &d), 0);
        assert_int_equal(m.f.result->account_status[0], ERR_QUOTA);
    }
    fx_close(&m.f);
}

/* Somebody has filled the table by leaving before each answer: a retry is known all the same. */
static void test_crowded(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    m.f.s->recent_max = 20;
    struct delivery d = {.accounts = &m.b, .n = 1};
    for (d.fingerprint = 200; d.fingerprint > 100; d.fingerprint--)
        assert_int_equal(deliver(&m, &d), 0);
    d = (struct delivery){.fingerprint = 7, .accounts = &m.a, .n = 1};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(deliver(&m, &d), ERR_CONFLICT);
    assert_int_equal(fx_records(&m.f, TABLE_RECENT), 20);
    fx_close(&m.f);
}

/* A retry may have other recipients: each gets it once. */
static void test_recipients(void **state)
{
    struct mail m;
    struct store_stats st;
    (void)state;
    start(&m);
    uint64_t both[] = {m.a, m.b};
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.a, .n = 1, .elsewhere = {"p@y.org"}};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(m.f.result->id, 1);
    d = (struct delivery){.body = 2, .fingerprint = 7, .accounts = &m.b, .n = 1}; /* nobody who has it: at once */
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, m.b), 1);
    d = (struct delivery){
        .body = 3, .fingerprint = 7, .accounts = both, .n = 2, .elsewhere = {"p@y.org", "q@y.org"}, .again = true};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(m.f.result->id, 2); /* for q alone */
    assert_int_equal(inbox(&m, m.a), 1);
    assert_int_equal(inbox(&m, m.b), 1);
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(m.f.result->id, 0);
    store_stats(m.f.s, &st);
    assert_int_equal(st.bodies, 3);
    fx_close(&m.f);
}

/* After an hour it is another mail; and what is that old makes room. */
static void test_forgotten(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct delivery d = {.accounts = &m.a, .n = 1};
    for (d.fingerprint = 1; d.fingerprint <= 100; d.fingerprint++)
        assert_int_equal(deliver(&m, &d), 0);
    m.f.time_ms += 3600 * 1000;
    for (d.fingerprint = 1; d.fingerprint <= 100; d.fingerprint += 2)
        assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(inbox(&m, m.a), 150);
    assert_true(fx_records(&m.f, TABLE_RECENT) <= 51);
    fx_close(&m.f);
}

/* A message repeated every 25 minutes is stored again once the first one's hour is over. */
static void test_window_not_extended(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.a, .n = 1, .again = true};
    for (unsigned i = 0; i < 4; i++, m.f.time_ms += (int64_t)25 * 60 * 1000) {
        assert_int_equal(deliver(&m, &d), 0);
        assert_int_equal(inbox(&m, m.a), i < 3 ? 1 : 2);
    }
    fx_close(&m.f);
}

/* One lost answer accounts for one retry: a second waiter has to wait for that retry's answer. */
static void test_two_waiters(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.a, .n = 1};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(deliver(&m, &d), ERR_CONFLICT);
    d.again = true;
    d.again_of = m.f.result->id;
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(deliver(&m, &d), ERR_CONFLICT);
    fx_close(&m.f);
}

static size_t targets_n(struct mail *m)
{
    uint8_t fingerprint[16];
    struct slice v;
    struct recent_record r;
    fingerprint_fill(fingerprint, 7);
    assert_int_equal(store_batch_begin(m->f.s), 0);
    assert_true(batch_get(m->f.s, TABLE_RECENT, slice_make(fingerprint, sizeof fingerprint), &v));
    assert_true(record_recent_read(v, &r));
    size_t n = r.targets.n / 8;
    store_batch_abort(m->f.s);
    return n;
}

/* Who sends the same again and again, and leaves before each answer, makes nothing grow. */
static void test_over_and_over(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    uint64_t both[] = {m.a, m.b};
    struct delivery d = {.body = 1, .fingerprint = 7, .accounts = &m.b, .n = 1, .elsewhere = {"u@y.org"}};
    assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(targets_n(&m), 2);
    d.again = true;
    d.accounts = both;
    d.n = 2;
    for (int i = 0; i < 5; i++)
        assert_int_equal(deliver(&m, &d), 0);
    assert_int_equal(targets_n(&m), 3);
    assert_true(inbox(&m, m.a) == 1 && inbox(&m, m.b) == 1);
    fx_close(&m.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_required),
        cmocka_unit_test(test_journal),
        cmocka_unit_test(test_retry),
        cmocka_unit_test(test_answered),
        cmocka_unit_test(test_recipients),
        cmocka_unit_test(test_forgotten),
        cmocka_unit_test(test_over_and_over),
        cmocka_unit_test(test_three_equal),
        cmocka_unit_test(test_crowded),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_window_not_extended),
        cmocka_unit_test(test_two_waiters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
