/* Which writes wait for their account's turn, and how much a user may save. */
#include "tests/unit/store/support_state.h"

#include "node/mailbox/mailstore/intake.h"
#include "node/mailbox/mailstore/pace.h"
#include "node/core/cluster/debts.h"
#include "protocol/backend_mailbox.h"

enum { MB = 1 << 20 };

struct bench {
    struct fx f;
    struct services services;
};

static int bench_open(void **state)
{
    struct bench *b = *state = mem_zalloc(sizeof *b);
    fx_open(&b->f);
    fx_domain(&b->f, "x.org", NULL);
    b->services.store = b->f.s;
    b->services.limits = debts_new(LIMITS_MS);
    return 0;
}

static int bench_close(void **state)
{
    struct bench *b = *state;
    debts_free(&b->services.limits);
    fx_close(&b->f);
    mem_free(b);
    return 0;
}

static bool is_large(struct bench *b, enum write_kind kind, uint64_t mailbox, uint32_t messages)
{
    struct uid_set uids = {.ranges = &(struct uid_range){1, messages}, .n = 1};
    struct pace p;
    pace_init(&p, &b->services, &(struct write){.kind = kind, .mailbox = mailbox, .uids = &uids});
    return p.large;
}

/* Though the write names none of them. */
static void keywords_that_messages_have_count(void **state)
{
    static const enum write_kind kinds[] = {WRITE_STORE, WRITE_COPY, WRITE_EXPUNGE};
    struct bench *b = *state;
    uint64_t a = fx_user(&b->f, "a@x.org", 0), plain = fx_mailbox(&b->f, a, "INBOX"),
             marked = fx_mailbox(&b->f, a, "Sent");
    assert_int_equal(fx_append(&b->f, marked, 1, 8, 0, NULL), 0);
    assert_int_equal(fx_keywords(&b->f, marked, "1:8", 64), 0);
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        assert_false(is_large(b, kinds[i], plain, 8));
        assert_true(is_large(b, kinds[i], plain, 9));
        assert_int_equal(is_large(b, kinds[i], marked, 1), kinds[i] == WRITE_COPY);
        assert_true(is_large(b, kinds[i], marked, 2));
    }
}

static struct pace copy_pace(struct bench *b, uint64_t mailbox, uint32_t first, uint32_t last)
{
    struct uid_set uids = {.ranges = &(struct uid_range){first, last}, .n = 1};
    struct pace p;
    pace_init(&p, &b->services, &(struct write){.kind = WRITE_COPY, .mailbox = mailbox, .uids = &uids});
    return p;
}

static void a_small_copy_counts_its_own_keywords(void **state)
{
    struct bench *b = *state;
    fx_format(&b->f, STORE_FORMAT_WIDE);
    uint64_t inbox = fx_mailbox(&b->f, fx_user(&b->f, "a@x.org", 0), "INBOX");
    assert_int_equal(fx_append(&b->f, inbox, 1, 20, 0, NULL), 0);
    assert_int_equal(fx_keywords(&b->f, inbox, "1", KEYWORDS_MAX), 0);
    struct pace heavy = copy_pace(b, inbox, 1, 1), light = copy_pace(b, inbox, 2, 3);
    assert_true(heavy.large && !heavy.gathers);
    assert_false(light.large || light.gathers);
    assert_int_equal(light.leaves, 8);
    assert_true(copy_pace(b, inbox, 1, 2).gathers && copy_pace(b, inbox, 1, 20).gathers);
}

static bool adding_is_large(struct bench *b, uint64_t mailbox, uint32_t messages, uint32_t flags)
{
    struct uid_set uids = {.ranges = &(struct uid_range){1, messages}, .n = 1};
    struct write w = {.kind = WRITE_STORE, .mailbox = mailbox, .uids = &uids, .mode = STORE_ADD, .flags = flags};
    struct pace p;
    pace_init(&p, &b->services, &w);
    return p.large;
}

static void what_fetch_marks_as_seen_is_small(void **state)
{
    struct bench *b = *state;
    uint64_t inbox = fx_mailbox(&b->f, fx_user(&b->f, "a@x.org", 0), "INBOX");
    assert_int_equal(fx_append(&b->f, inbox, 1, 20, 0, "tag"), 0);
    assert_false(adding_is_large(b, inbox, SEEN_BATCH_MAX, FLAG_SEEN));
    assert_true(adding_is_large(b, inbox, SEEN_BATCH_MAX + 1, FLAG_SEEN));
    assert_true(adding_is_large(b, inbox, SEEN_BATCH_MAX, FLAG_SEEN | FLAG_DELETED));
}

static unsigned megabytes_saved(struct bench *b, uint64_t account, uint64_t mailbox)
{
    unsigned n = 0;
    while (n < 2000 && intake_take(&b->services, account, mailbox, 10 * MB))
        n += 10;
    return n;
}

/* In a mailbox without a quota, and in one that is not there, his own counts. */
static void a_user_saves_twice_the_quota(void **state)
{
    struct bench *b = *state;
    uint64_t bound = fx_user(&b->f, "bound@x.org", 100 * MB), other = fx_user(&b->f, "other@x.org", 100 * MB);
    uint64_t unbound = fx_user(&b->f, "unbound@x.org", 0), inbox = fx_mailbox(&b->f, unbound, "INBOX");
    unsigned most = 2 * 100 + INTAKE_BESIDE / MB;
    assert_int_equal(megabytes_saved(b, unbound, inbox), 2000);
    assert_in_range(megabytes_saved(b, bound, inbox), most - 20, most + 20);
    assert_int_equal(megabytes_saved(b, bound, fx_mailbox(&b->f, bound, "INBOX")) / 20, 0);
    assert_in_range(megabytes_saved(b, other, 12345), most - 20, most + 20);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, bench_open, bench_close)
int main(void)
{
    const struct CMUnitTest tests[] = {TEST(keywords_that_messages_have_count),
                                       TEST(a_small_copy_counts_its_own_keywords),
                                       TEST(what_fetch_marks_as_seen_is_small), TEST(a_user_saves_twice_the_quota)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
