#include "store/safe_defaults.h"
#include "tests/unit/store/support_queue.h"

/* The queue's life: what each command does to it. */

static void test_enqueue(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    unsigned referenced = q.f.referenced;
    struct qx_enqueue e = {.legs = "a.org:p@a.org,q@a.org b.org:r@b.org", .body = 7, .local = 1, .sender = "u@x.org"};
    assert_int_equal(qx_enqueue(&q, &e), 0);
    assert_int_equal(q.f.result->id, 1);
    assert_int_equal(q.f.result->n_grants, 0);
    assert_int_equal(q.f.result->account_status[0], 0);
    assert_int_equal(q.f.referenced, referenced + 1);
    assert_int_equal(q.f.queue, 1);
    assert_string_equal(qx_text(&q), "1 1a.org=W0+0(p@a.org q@a.org) 2b.org=W0+0(r@b.org)");
    assert_string_equal(qx_due(&q, INT64_MAX), "a.org@0 b.org@0");
    assert_string_equal(qx_due(&q, q.start_ms - 1), "");

    struct store_view *v;
    struct store_queue_item i;
    struct store_content c;
    assert_int_equal(store_view_open(q.f.s, &v), 0);
    assert_int_equal(store_queue_item(v, 1, &i), 0);
    assert_true(slice_eq(i.sender, slice_str("u@x.org")) && i.legs == 2 && i.size == 107 && !i.held);
    assert_int_equal(i.received_ms, q.start_ms);
    /* The item and the message in the mailbox refer to one body. */
    assert_int_equal(store_content_get(v, &i.hash, &c), 0);
    assert_int_equal(c.refs, 2);
    assert_int_equal(store_queue_item(v, 2, &i), ERR_NOTFOUND);
    struct store_queue_leg l;
    assert_int_equal(store_queue_leg(v, 1, 3, &l), ERR_NOTFOUND);
    store_view_close(&v);
    struct store_queue_totals t = qx_totals(&q);
    assert_true(t.items == 1 && t.recipients == 3 && t.bytes == 107 && t.waiting == 2 && t.leased + t.held == 0);
    assert_int_equal(t.oldest_ms, q.start_ms);
    /* For an account that is not there any more the rest goes on. */
    e.local = 99;
    assert_int_equal(qx_enqueue(&q, &e), 0);
    assert_int_equal(q.f.result->account_status[0], ERR_NOTFOUND);
    assert_int_equal(q.f.result->id, 2);
    qx_close(&q);
}

static void test_enqueue_leased(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p b.org:r", .node = 3, .boot = 7, .lease_ms = 500};
    assert_int_equal(qx_enqueue(&q, &e), 0);
    assert_string_equal(qx_grants(&q), "1.1.1 1.2.1");
    assert_string_equal(qx_text(&q), "1 1a.org=L1:3.7(p) 2b.org=L1:3.7(r)");
    assert_string_equal(qx_due(&q, INT64_MAX), "");
    assert_int_equal(q.f.queue, 0);
    /* Delivered at once: nothing is left, not even the body. */
    assert_int_equal(qx_outcome(&q, 3, 7, 1, 1, 1, "d", 0), 0);
    assert_int_equal(q.f.freed, 0);
    assert_int_equal(qx_outcome(&q, 3, 7, 1, 2, 1, "d", 0), 0);
    assert_int_equal(q.f.freed, 1);
    assert_int_equal(q.f.queue, 0);
    assert_string_equal(qx_text(&q), "");
    assert_int_equal(qx_totals(&q).items, 0);
    /* A lease that is over begins as none. */
    e.lease_ms = 0;
    assert_int_equal(qx_enqueue(&q, &e), 0);
    assert_string_equal(qx_text(&q), "2 1a.org=W0+0(p) 2b.org=W0+0(r)");
    qx_close(&q);
}

static int stop(struct qx *q, bool locked, bool keep_mail, bool keep_login)
{
    Merlion__UserSet m = MERLION__USER_SET__INIT;
    m.address = text("u@x.org");
    m.has_locked = true;
    m.locked = locked;
    m.keep_mail = keep_mail;
    m.keep_login = keep_login;
    COMMAND(c, user_set, USER_SET, m);
    return fx_run(&q->f, &c);
}

/* Mail of a user who may not send any more is held when its turn comes, and stays so until somebody looked at it. */
static void test_stopped(void **state)
{
    struct qx q;
    const uint64_t items[] = {1, 2, 3};
    (void)state;
    qx_open(&q);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(qx_enqueue(&q, &(struct qx_enqueue){.legs = "a.org:p b.org:r", .account = i < 2}), 0);
    assert_int_equal(stop(&q, true, false, true), 0);
    assert_int_equal(qx_lease(&q, 3, 7, "a.org:2", 0), 0);
    assert_string_equal(qx_grants(&q), "");
    assert_string_equal(qx_text(&q), "1h 1a.org=H0+0(p) 2b.org=H0+0(r) | 2h 1a.org=H0+0(p) 2b.org=H0+0(r) | "
                                     "3 1a.org=W0+0(p) 2b.org=W0+0(r)");
    assert_int_equal(qx_lease(&q, 3, 7, "a.org:2 b.org:2", 0), 0);
    assert_string_equal(qx_grants(&q), "3.1.1 3.2.1"); /* nobody's */
    assert_int_equal(stop(&q, false, false, false), 0);
    assert_int_equal(qx_lease(&q, 3, 7, "a.org:2", 0), 0);
    assert_string_equal(qx_grants(&q), "");
    assert_int_equal(qx_control(&q, RELEASE, items, 3), 2);
    assert_int_equal(stop(&q, true, false, false), 0); /* before format 8, the strictest lock lets it go */
    assert_int_equal(qx_lease(&q, 3, 7, "a.org:1", 0), 0);
    assert_string_equal(qx_grants(&q), "1.1.1");
    fx_format(&q.f, STORE_FORMAT_SAFE_DEFAULTS);
    assert_int_equal(qx_lease(&q, 3, 7, "a.org:1", 0), 0);
    assert_string_equal(qx_grants(&q), "");
    assert_int_equal(stop(&q, true, true, false), 0);
    assert_int_equal(qx_lease(&q, 3, 7, "a.org:2 b.org:2", 0), 0);
    assert_string_equal(qx_grants(&q), "");
    qx_close(&q);
}

static void test_enqueue_refused(void **state)
{
    char name[300], many[6100] = "a.org:";
    memset(name, 'n', sizeof name - 1);
    name[sizeof name - 1] = 0;
    for (unsigned i = 0; i < 1001; i++)
        strcat(many, "r@b,");
    const struct {
        struct qx_enqueue e;
        int rc;
    } table[] = {
        {{.legs = "a.org:"}, ERR_INVALID},
        {{.legs = ":p"}, ERR_INVALID},
        {{.legs = "a.org:p b.org:q a.org:r"}, ERR_INVALID},
        {{.legs = "a.org:p\nq"}, ERR_INVALID},
        {{.legs = "a.org:p", .destination = name}, ERR_INVALID},
        {{.legs = "a.org:p", .notify = 16}, ERR_INVALID},
        {{.legs = "a.org:p", .notify = QUEUE_NOTIFY_NEVER | QUEUE_NOTIFY_DELAY}, ERR_INVALID},
        {{.legs = "a.org:p", .flags = 256}, ERR_INVALID},
        {{.legs = "a.org:p", .skip = 1000}, ERR_INVALID},
        {{.legs = "a.org:p", .sender = "a\rb"}, ERR_INVALID},
        {{.legs = "a.org:p", .account = 99}, ERR_NOTFOUND},
        {{.legs = many}, ERR_TOOBIG},
        {{.legs = NULL}, ERR_INVALID},
    };
    struct qx q;
    (void)state;
    qx_open(&q);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct qx_enqueue e = table[i].e;
        e.local = e.legs ? 1 : 0;
        assert_int_equal(qx_enqueue(&q, &e), table[i].rc);
        assert_string_equal(qx_text(&q), "");
        assert_int_equal(fx_used(&q.f, 1), 0);
    }
    assert_int_equal(q.f.referenced, 0);
    qx_close(&q);
}

static void test_rate(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    q.f.time_ms = q.start_ms = q.start_ms / 3600000 * 3600000;
    assert_int_equal(fx_setting(&q.f, "queue.rate", "5", false), 0);
    struct qx_enqueue three = {.legs = "a.org:p,q b.org:r", .account = 1, .local = 1},
                      two = {.legs = "a.org:p,q", .account = 1};
    assert_int_equal(qx_enqueue(&q, &three), 0);
    uint64_t used = fx_used(&q.f, 1);
    assert_int_equal(qx_enqueue(&q, &three), ERR_BUSY);
    assert_string_equal(q.f.result->text, "too many recipients in an hour");
    assert_int_equal(fx_used(&q.f, 1), used);
    assert_int_equal(qx_enqueue(&q, &two), 0);
    assert_int_equal(qx_enqueue(&q, &two), ERR_BUSY);
    /* Nobody's mail is not counted, and the next hour is another one. */
    two.account = 0;
    assert_int_equal(qx_enqueue(&q, &two), 0);
    two.account = 1;
    q.f.time_ms += 3600000 - 1;
    assert_int_equal(qx_enqueue(&q, &two), ERR_BUSY);
    q.f.time_ms++;
    assert_int_equal(qx_enqueue(&q, &two), 0);
    assert_int_equal(qx_enqueue(&q, &two), 0);
    assert_int_equal(qx_enqueue(&q, &two), ERR_BUSY);
    assert_int_equal(fx_setting(&q.f, "queue.rate", "0", false), 0);
    assert_int_equal(qx_enqueue(&q, &two), 0);
    assert_int_equal(fx_setting(&q.f, "queue.rate", "many", false), 0); /* unreadable: the default */
    assert_int_equal(qx_enqueue(&q, &two), 0);
    qx_close(&q);
}

static void test_lease(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p b.org:r"};
    for (int i = 0; i < 3; i++, q.f.time_ms += 10)
        qx_enqueue(&q, &e);
    assert_int_equal(qx_lease(&q, 1, 5, "a.org:2 c.org:9", 0), 0);
    assert_string_equal(qx_grants(&q), "1.1.1 2.1.1");
    assert_string_equal(qx_due(&q, INT64_MAX), "b.org@0 a.org@20");
    assert_string_equal(qx_due_from(&q, 0, "b.org"), "b.org@0 a.org@20");
    assert_string_equal(qx_due_from(&q, 0, "b.org.uk"), "a.org@20");
    assert_string_equal(qx_due_from(&q, 20, "b"), "");
    /* At most two at once, over all nodes. */
    assert_int_equal(qx_lease(&q, 2, 6, "a.org:9 b.org:9", 2), 0);
    assert_string_equal(qx_grants(&q), "1.2.1 2.2.1");
    assert_string_equal(qx_text(&q), "1 1a.org=L1:1.5(p) 2b.org=L1:2.6(r) | 2 1a.org=L1:1.5(p) 2b.org=L1:2.6(r) | "
                                     "3 1a.org=W0+20(p) 2b.org=W0+20(r)");
    assert_int_equal(qx_outcome(&q, 1, 5, 1, 1, 1, "t", 500), 0);
    /* What is not due yet is not leased. */
    assert_int_equal(qx_lease(&q, 2, 6, "a.org:9", 0), 0);
    assert_string_equal(qx_grants(&q), "3.1.1");
    assert_int_equal(qx_lease(&q, 2, 6, "a.org:9", 0), 0);
    assert_string_equal(qx_grants(&q), "");
    q.f.time_ms += 500;
    assert_int_equal(qx_lease(&q, 2, 6, "a.org:9", 0), 0);
    assert_string_equal(qx_grants(&q), "1.1.2");
    assert_int_equal(qx_lease(&q, 2, 6, ":9", 0), ERR_INVALID);
    assert_int_equal(qx_lease(&q, 0, 6, "a.org:9", 0), ERR_INVALID);
    assert_int_equal(qx_lease(&q, 2, 6, "", 0), ERR_INVALID);
    /* The proposer's clock is behind: its lease would be over. */
    q.f.time_ms -= 5000;
    assert_int_equal(qx_lease(&q, 2, 6, "b.org:9", 0), ERR_STALE);
    qx_close(&q);
}

static void test_outcome_mixed(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p1,p2,p3,p4 b.org:r", .node = 1, .boot = 5, .lease_ms = 900};
    qx_enqueue(&q, &e);
    struct qx_outcome o = {.item = 1, .leg = 1, .attempt = 1, .how = "dtft", .after_ms = 300, .warned = true};
    assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), 0);
    assert_int_equal(q.f.result->account_status[0], 0);
    assert_string_equal(qx_text(&q), "1 1a.org=W1+300!(p2 p4) 2b.org=L1:1.5(r)");
    assert_int_equal(qx_totals(&q).recipients, 3);
    assert_int_equal(q.f.queue, 1);
    /* Given back: counts as no attempt. */
    assert_int_equal(qx_outcome(&q, 1, 5, 1, 2, 1, "-", 7), 0);
    assert_string_equal(qx_text(&q), "1 1a.org=W1+300!(p2 p4) 2b.org=W0+7(r)");
    q.f.time_ms += 300;
    assert_int_equal(qx_lease(&q, 2, 1, "a.org:1 b.org:1", 0), 0);
    assert_string_equal(qx_grants(&q), "1.1.2 1.2.1");
    assert_int_equal(qx_outcome(&q, 2, 1, 1, 1, 2, "fd", 0), 0);
    assert_string_equal(qx_text(&q), "1 2b.org=L1:2.1(r)");
    assert_int_equal(qx_outcome(&q, 2, 1, 1, 2, 1, "f", 0), 0);
    assert_string_equal(qx_text(&q), "");
    assert_int_equal(q.f.freed, 1);
    qx_close(&q);
}

/* The holder's clock is a day ahead, and the leader corrected the command's time: the wait stays what it is. */
static void test_outcome_clock(void **state)
{
    (void)state;
    static const int64_t ahead[] = {86400000, 0, -86400000};
    static const char *const want[] = {"1 1a.org=W1+300(p)", "1 1a.org=W1+300(p)", "1 1a.org=W1+-86399700(p)"};
    for (size_t i = 0; i < sizeof ahead / sizeof *ahead; i++) {
        struct qx q;
        struct qx_enqueue e = {.legs = "a.org:p", .node = 1, .boot = 5, .lease_ms = 900};
        qx_open(&q);
        assert_int_equal(qx_enqueue(&q, &e), 0);
        struct qx_outcome o = {.item = 1, .leg = 1, .attempt = 1, .how = "t", .after_ms = 300, .ahead_ms = ahead[i]};
        assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), 0);
        assert_string_equal(qx_text(&q), want[i]);
        qx_close(&q);
    }
}

static void test_outcome_stale(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p,q", .node = 1, .boot = 5, .lease_ms = 900},
                      notice = {.legs = "n.org:x", .body = 9};
    qx_enqueue(&q, &e);
    const struct {
        uint64_t node, boot, item;
        uint32_t leg, attempt;
        const char *how;
        int rc;
    } table[] = {
        {2, 5, 1, 1, 1, "dd", ERR_STALE},    {1, 4, 1, 1, 1, "dd", ERR_STALE},  {1, 5, 2, 1, 1, "dd", ERR_STALE},
        {1, 5, 1, 2, 1, "dd", ERR_STALE},    {1, 5, 1, 1, 2, "dd", ERR_STALE},  {1, 5, 1, 1, 0, "dd", ERR_STALE},
        {1, 5, 1, 1, 1, "ddd", ERR_INVALID}, {1, 5, 1, 1, 1, "d", ERR_INVALID}, {1, 5, 1, 1, 1, "", ERR_INVALID},
    };
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct qx_outcome o = {.item = table[i].item,
                               .leg = table[i].leg,
                               .attempt = table[i].attempt,
                               .how = table[i].how,
                               .notice = {&notice}};
        assert_int_equal(qx_outcomes(&q, table[i].node, table[i].boot, &o, 1), 0);
        assert_int_equal(q.f.result->account_status[0], table[i].rc);
        assert_string_equal(qx_text(&q), "1 1a.org=L1:1.5(p q)");
    }
    /* Twice in one command: the second is stale, and its notice is not sent. */
    struct qx_outcome twice[2] = {{.item = 1, .leg = 1, .attempt = 1, .how = "df", .notice = {&notice}},
                                  {.item = 1, .leg = 1, .attempt = 1, .how = "df", .notice = {&notice}}};
    assert_int_equal(qx_outcomes(&q, 1, 5, twice, 2), 0);
    assert_int_equal(q.f.result->account_status[0], 0);
    assert_int_equal(q.f.result->account_status[1], ERR_STALE);
    assert_string_equal(qx_text(&q), "2 1n.org=W0+0(x)");
    qx_close(&q);
}

static void test_outcome_repeat(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p"};
    qx_enqueue(&q, &e);
    qx_lease(&q, 1, 5, "a.org:1", 0);
    qx_outcome(&q, 1, 5, 1, 1, 1, "-", 0);
    assert_int_equal(qx_lease(&q, 1, 5, "a.org:1", 0), 0);
    struct sum128 before = fx_digest(&q.f);
    /* The same request again: granted already, and not twice. */
    q.f.seq--;
    assert_int_equal(qx_lease(&q, 1, 5, "a.org:1", 0), 0);
    assert_string_equal(qx_grants(&q), "1.1.1");
    struct sum128 after = fx_digest(&q.f);
    assert_true(before.lo == after.lo && before.hi == after.hi);
    qx_close(&q);
}

static void test_notices(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p,q", .node = 1, .boot = 5, .lease_ms = 900, .body = 3};
    struct qx_enqueue home = {.local = 1, .body = 8};
    struct qx_enqueue away = {.legs = "n.org:x", .body = 9, .flags = QUEUE_NOTICE, .node = 1, .boot = 5, .lease_ms = 9};
    qx_enqueue(&q, &e);
    struct qx_outcome o = {.item = 1, .leg = 1, .attempt = 1, .how = "ff", .notice = {&home, &away}};
    unsigned referenced = q.f.referenced;
    assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), 0);
    assert_string_equal(qx_grants(&q), "2.1.1");
    assert_int_equal(q.f.referenced, referenced + 2);
    assert_int_equal(q.f.freed, 1);
    assert_int_equal(fx_used(&q.f, 1), 108);
    assert_string_equal(qx_text(&q), "2 1n.org=L1:1.5(x)");
    /* A bad notice, or two that disagree about one body: the whole command is refused. */
    struct qx_enqueue bad = {.legs = "n.org:x", .account = 1};
    o = (struct qx_outcome){.item = 2, .leg = 1, .attempt = 1, .how = "f", .notice = {&home, &bad}};
    assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), ERR_INVALID);
    struct qx_enqueue nowhere = {.body = 4};
    o.notice[1] = &nowhere;
    assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), ERR_INVALID);
    assert_string_equal(qx_text(&q), "2 1n.org=L1:1.5(x)");
    /* The notice about a message has the message itself as its body: it stays. */
    struct qx_enqueue same = {.legs = "m.org:y", .body = 9};
    o = (struct qx_outcome){.item = 2, .leg = 1, .attempt = 1, .how = "d", .notice = {&same}};
    assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), 0);
    assert_int_equal(q.f.freed, 1);
    assert_string_equal(qx_text(&q), "3 1m.org=W0+0(y)");
    /* Notices bring bodies: a command that comes later than they are kept for it is refused. */
    qx_lease(&q, 1, 5, "m.org:1", 0);
    o = (struct qx_outcome){.item = 3, .leg = 1, .attempt = 1, .how = "d", .notice = {&same}};
    fx_kept_until_ms = q.f.time_ms;
    assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), ERR_STALE);
    fx_kept_until_ms = INT64_MAX;
    assert_int_equal(qx_outcome(&q, 1, 5, 3, 1, 1, "d", 0), 0);
    qx_close(&q);
}

/* A failed recipient leaves the queue only with a stored notice, or when none is required. */
static void test_failure_needs_notice(void **state)
{
    static const struct qx_enqueue stored = {.local = 1, .body = 8}, nowhere = {.local = 99, .body = 9};
    static const struct {
        uint32_t format, flags, notify;
        uint64_t account;
        const struct qx_enqueue *notice[2];
        bool stays;
    } cases[] = {
        {3, .stays = true},
        {3, .notice = {&stored}},
        {3, .notice = {&nowhere}, .stays = true},
        {3, .notice = {&stored, &nowhere}, .stays = true},
        {3, .notify = QUEUE_NOTIFY_NEVER, .stays = true}, /* a forward */
        {3, .notify = QUEUE_NOTIFY_NEVER, .flags = QUEUE_NOTICE, .stays = true},
        {3, .notify = QUEUE_NOTIFY_NEVER, .flags = QUEUE_REPORT},
        {3, .account = 1, .stays = true},
        {3, .account = 1, .notify = QUEUE_NOTIFY_NEVER},
        {3, .account = 1, .notify = QUEUE_NOTIFY_DELAY},
        {2, .stays = false},
        {2, .notice = {&nowhere}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct qx q;
        qx_open(&q);
        fx_format(&q.f, cases[i].format);
        struct qx_enqueue e = {
            .legs = "a.org:p,q", .account = cases[i].account, .flags = cases[i].flags, .notify = cases[i].notify};
        assert_int_equal(qx_enqueue(&q, &e), 0);
        qx_lease(&q, 1, 5, "a.org:1", 0);
        struct qx_outcome o = {
            .item = 1, .leg = 1, .attempt = 1, .how = "df", .notice = {cases[i].notice[0], cases[i].notice[1]}};
        assert_int_equal(qx_outcomes(&q, 1, 5, &o, 1), 0);
        assert_int_equal(qx_totals(&q).recipients, cases[i].stays);
        assert_int_equal(qx_totals(&q).unreported, cases[i].stays);
        if (cases[i].stays) {
            assert_non_null(strstr(qx_text(&q), "(q)"));
            assert_int_equal(qx_control(&q, CANCEL, &o.item, 1), 1);
            assert_int_equal(qx_totals(&q).unreported, 0);
        }
        qx_close(&q);
    }
}

static bool alias_length(void *arg, unsigned place, const struct store_queue_recipient *r)
{
    (void)place;
    *(size_t *)arg = r->alias.n;
    return false;
}

static void test_alias_needs_format_3(void **state)
{
    (void)state;
    for (uint32_t format = 2; format <= 3; format++) {
        struct qx q;
        struct store_view *v;
        size_t length = 99;
        qx_open(&q);
        fx_format(&q.f, format);
        assert_int_equal(qx_enqueue(&q, &(struct qx_enqueue){.legs = "a.org:p", .alias = "s@x.org"}), 0);
        assert_int_equal(store_view_open(q.f.s, &v), 0);
        store_queue_recipient_each(v, 1, 1, alias_length, &length);
        store_view_close(&v);
        assert_int_equal(length, format == 3 ? 7 : 0);
        assert_int_equal(qx_enqueue(&q, &(struct qx_enqueue){.legs = "a.org:p", .alias = "s\n@x.org"}),
                         format == 3 ? ERR_INVALID : 0);
        qx_close(&q);
    }
}

/* Copies for the journal that do not get through are counted until they do, or an operator drops them. */
static void test_late(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue report = {.legs = "a.org:p b.org:r", .flags = QUEUE_NOTICE | QUEUE_JOURNAL};
    struct qx_enqueue mail = {.legs = "a.org:q"};
    qx_enqueue(&q, &report);
    qx_enqueue(&q, &mail);
    for (uint32_t attempt = 1; attempt <= 2; attempt++) { /* counted once */
        qx_lease(&q, 1, 5, "a.org:2 b.org:1", 0);
        struct qx_outcome o[] = {{.item = 1, .leg = 1, .attempt = attempt, .how = "t", .warned = true},
                                 {.item = 1, .leg = 2, .attempt = attempt, .how = "t", .warned = attempt == 2},
                                 {.item = 2, .leg = 1, .attempt = attempt, .how = "t", .warned = true}};
        assert_int_equal(qx_outcomes(&q, 1, 5, o, 3), 0);
        assert_int_equal(qx_totals(&q).late, attempt);
        fx_scrub(&q.f);
    }
    qx_lease(&q, 1, 5, "a.org:1", 0);
    assert_int_equal(qx_outcome(&q, 1, 5, 1, 1, 3, "d", 0), 0);
    assert_int_equal(qx_totals(&q).late, 1);
    uint64_t item = 1;
    assert_int_equal(qx_control(&q, CANCEL, &item, 1), 1);
    assert_int_equal(qx_totals(&q).late, 0);
    assert_string_equal(qx_text(&q), "2 1a.org=W2+0!(q)");
    qx_close(&q);
}

struct history {
    struct buf b;
    struct store_view *v;
};

static bool reply_add(void *arg, const struct store_queue_reply *r)
{
    struct history *h = arg;
    buf_printf(&h->b, " %u:%.*s:", r->kind, (int)r->text.n, (const char *)r->text.p);
    for (size_t i = 0; i < r->recipients.n; i++)
        buf_append_byte(&h->b, r->recipients.p[i] ? r->recipients.p[i] : '+');
    return true;
}

static bool attempt_add(void *arg, const struct store_queue_attempt *a)
{
    struct history *h = arg;
    buf_printf(&h->b, "%s%u@%llu", buf_len(&h->b) ? " | " : "", a->attempt, (unsigned long long)a->node);
    if (a->attempt < 2)
        store_queue_reply_each(h->v, 1, 1, a->attempt, reply_add, h);
    return true;
}

static void test_history(void **state)
{
    struct qx q;
    struct history h = {0};
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p,q,r"};
    qx_enqueue(&q, &e);
    for (uint32_t attempt = 1; attempt <= 13; attempt++) {
        qx_lease(&q, 4, 1, "a.org:1", 0);
        assert_int_equal(qx_outcome(&q, 4, 1, 1, 1, attempt, attempt == 1 ? "dtt" : "tt", 0), 0);
        fx_scrub(&q.f);
    }
    assert_int_equal(store_view_open(q.f.s, &h.v), 0);
    store_queue_attempt_each(h.v, 1, 1, attempt_add, &h);
    buf_append_byte(&h.b, 0);
    assert_string_equal((const char *)buf_slice(&h.b).p,
                        "1@4 0:250 ok:p 1:450 4.2.1 later:q 1:450 4.2.1 later:r | 5@4 | 6@4 | 7@4 | 8@4 | 9@4 | 10@4 | "
                        "11@4 | 12@4 | 13@4");
    store_view_close(&h.v);
    buf_close(&h.b);
    qx_lease(&q, 4, 1, "a.org:1", 0);
    assert_int_equal(qx_outcome(&q, 4, 1, 1, 1, 14, "dd", 0), 0);
    assert_string_equal(qx_text(&q), "");
    qx_close(&q);
}

static void test_void(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    struct qx_enqueue e = {.legs = "a.org:p", .node = 1, .boot = 5, .lease_ms = 100};
    for (int i = 0; i < 3; i++)
        qx_enqueue(&q, &e);
    e.boot = 6;
    e.lease_ms = 900;
    qx_enqueue(&q, &e);
    e.node = 2;
    qx_enqueue(&q, &e);
    assert_string_equal(qx_text(&q), "1 1a.org=L1:1.5(p) | 2 1a.org=L1:1.5(p) | 3 1a.org=L1:1.5(p) | "
                                     "4 1a.org=L1:1.6(p) | 5 1a.org=L1:2.6(p)");
    assert_int_equal(qx_void(&q, 1, 5, 0), 0); /* none of a lower boot */
    assert_int_equal(q.f.queue, 0);
    assert_int_equal(qx_void(&q, 3, 0, 0), 0);
    assert_int_equal(qx_void(&q, 0, 0, 0), 0); /* none ran out */
    assert_int_equal(qx_void(&q, 0, 7, 0), -1);
    q.f.time_ms += 50;
    assert_int_equal(qx_void(&q, 1, 6, 2), 2);
    assert_int_equal(q.f.queue, 1);
    assert_string_equal(qx_text(&q), "1 1a.org=W1+50(p) | 2 1a.org=W1+50(p) | 3 1a.org=L1:1.5(p) | "
                                     "4 1a.org=L1:1.6(p) | 5 1a.org=L1:2.6(p)");
    /* An outcome that comes after all changes nothing: the leg may be another's by now. */
    assert_int_equal(qx_outcome(&q, 1, 5, 1, 1, 1, "d", 0), ERR_STALE);
    q.f.time_ms += 51;
    assert_int_equal(qx_void(&q, 0, 0, 0), 1);
    assert_int_equal(qx_void(&q, 1, 0, 0), 1);
    assert_string_equal(qx_text(&q), "1 1a.org=W1+50(p) | 2 1a.org=W1+50(p) | 3 1a.org=W1+101(p) | "
                                     "4 1a.org=W1+101(p) | 5 1a.org=L1:2.6(p)");
    qx_close(&q);
}

static bool walk_item(void *arg, const struct store_queue_item *i)
{
    buf_printf(arg, " %llu", (unsigned long long)i->id);
    return i->id % 2 != 0;
}

static void walk_leg(void *arg, const struct store_queue_leg *l)
{
    buf_printf(arg, "(%llu.%u)", (unsigned long long)l->item, l->leg);
}

static void test_walk(void **state)
{
    struct qx q;
    struct buf text = {0};
    struct store_view *v;
    (void)state;
    qx_open(&q);
    for (unsigned i = 0; i < 6; i++)
        qx_enqueue(&q, &(struct qx_enqueue){.legs = i % 3 ? "a.org:p" : "a.org:p b.org:q c.org:r"});
    qx_lease(&q, 1, 5, "b.org:1", 0);
    assert_int_equal(qx_outcome(&q, 1, 5, 1, 2, 1, "d", 0), 0);
    assert_int_equal(qx_control(&q, CANCEL, (uint64_t[]){5}, 1), 1);
    assert_int_equal(store_view_open(q.f.s, &v), 0);
    store_queue_walk(v, walk_item, walk_leg, &text);
    store_view_close(&v);
    assert_true(slice_eq(buf_slice(&text), slice_str(" 1(1.1)(1.3) 2 3(3.1) 4 6")));
    buf_close(&text);
    qx_close(&q);
}

static void test_control(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    uint64_t items[] = {1, 2, 77};
    struct qx_enqueue e = {.legs = "a.org:p b.org:q"};
    qx_enqueue(&q, &e);
    qx_enqueue(&q, &e);
    qx_lease(&q, 1, 5, "a.org:1", 0);
    assert_int_equal(qx_control(&q, HOLD, items, 3), 2);
    assert_int_equal(qx_control(&q, HOLD, items, 3), 0);
    assert_string_equal(qx_text(&q), "1h 1a.org=L1:1.5(p) 2b.org=H0+0(q) | 2h 1a.org=H0+0(p) 2b.org=H0+0(q)");
    assert_string_equal(qx_due(&q, INT64_MAX), "");
    /* Held while it was out: its outcome finds the hold. */
    assert_int_equal(qx_outcome(&q, 1, 5, 1, 1, 1, "t", 30), 0);
    assert_string_equal(qx_text(&q), "1h 1a.org=H1+30(p) 2b.org=H0+0(q) | 2h 1a.org=H0+0(p) 2b.org=H0+0(q)");
    assert_int_equal(qx_control(&q, RETRY, items, 2), 0);
    assert_int_equal(qx_control(&q, RELEASE, items, 1), 1);
    assert_int_equal(qx_control(&q, RELEASE, items, 1), 0);
    assert_string_equal(qx_text(&q), "1 1a.org=W1+30(p) 2b.org=W0+0(q) | 2h 1a.org=H0+0(p) 2b.org=H0+0(q)");
    unsigned told = q.f.queue;
    assert_int_equal(q.f.retries, 0);
    assert_int_equal(qx_control(&q, RETRY, items, 2), 1);
    assert_int_equal(q.f.queue, told + 1);
    assert_int_equal(q.f.retries, 1);
    assert_int_equal(qx_control(&q, RETRY, items, 2), 0);
    assert_string_equal(qx_text(&q), "1 1a.org=W1+0(p) 2b.org=W0+0(q) | 2h 1a.org=H0+0(p) 2b.org=H0+0(q)");
    assert_int_equal(qx_control(&q, CANCEL, items + 1, 2), 1);
    assert_string_equal(qx_text(&q), "1 1a.org=W1+0(p) 2b.org=W0+0(q)");
    assert_int_equal(qx_control(&q, 7, items, 1), -1);
    uint64_t many[1001] = {0};
    assert_int_equal(qx_control(&q, HOLD, many, 1001), -1);
    assert_int_equal(q.f.result->status, ERR_TOOBIG);
    qx_close(&q);
}

static void test_cancel_leased(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    uint64_t items[] = {1, 2, 3};
    struct qx_enqueue e = {.legs = "a.org:p,q b.org:r", .node = 1, .boot = 5, .lease_ms = 100};
    for (int i = 0; i < 3; i++)
        qx_enqueue(&q, &e);
    qx_outcome(&q, 1, 5, 1, 2, 1, "t", 30);
    assert_int_equal(qx_control(&q, CANCEL, items, 3), 3);
    assert_int_equal(qx_control(&q, CANCEL, items, 3), 0);
    assert_int_equal(qx_control(&q, HOLD, items, 3), 0);
    assert_string_equal(qx_text(&q), "1c 1a.org=L1:1.5(p q) | 2c 1a.org=L1:1.5(p q) 2b.org=L1:1.5(r) | "
                                     "3c 1a.org=L1:1.5(p q) 2b.org=L1:1.5(r)");
    /* What was deferred is not tried again; what was given back or lost with its node neither. */
    assert_int_equal(qx_outcome(&q, 1, 5, 1, 1, 1, "dt", 30), 0);
    assert_int_equal(qx_outcome(&q, 1, 5, 2, 2, 1, "-", 30), 0);
    assert_string_equal(qx_text(&q), "2c 1a.org=L1:1.5(p q) | 3c 1a.org=L1:1.5(p q) 2b.org=L1:1.5(r)");
    assert_int_equal(qx_void(&q, 1, 0, 0), 3);
    assert_string_equal(qx_text(&q), "");
    assert_int_equal(q.f.freed, 1);
    qx_close(&q);
}

static void test_relayed_needs_format_3(void **state)
{
    (void)state;
    for (uint32_t format = 2; format <= 3; format++) {
        struct qx q;
        struct qx_enqueue e = {.legs = "a.org:p", .flags = QUEUE_RELAYED};
        qx_open(&q);
        fx_format(&q.f, format);
        assert_int_equal(qx_enqueue(&q, &e), format == 3 ? 0 : ERR_INVALID);
        qx_close(&q);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_enqueue),
        cmocka_unit_test(test_enqueue_leased),
        cmocka_unit_test(test_stopped),
        cmocka_unit_test(test_enqueue_refused),
        cmocka_unit_test(test_rate),
        cmocka_unit_test(test_lease),
        cmocka_unit_test(test_outcome_mixed),
        cmocka_unit_test(test_outcome_clock),
        cmocka_unit_test(test_outcome_stale),
        cmocka_unit_test(test_outcome_repeat),
        cmocka_unit_test(test_notices),
        cmocka_unit_test(test_history),
        cmocka_unit_test(test_void),
        cmocka_unit_test(test_walk),
        cmocka_unit_test(test_control),
        cmocka_unit_test(test_cancel_leased),
        cmocka_unit_test(test_late),
        cmocka_unit_test(test_failure_needs_notice),
        cmocka_unit_test(test_alias_needs_format_3),
        cmocka_unit_test(test_relayed_needs_format_3),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
