/* Claims on shared packs, between a cluster and a restored copy of it. The original has data format 3 unless a test raises
 * it, and then does in the bucket what release 0.4.0 does. */
#include "tests/unit/store/support_cold.h"

enum { GRACE_HOURS = 24 };

static struct cold_bucket bucket;
static struct cold_node original, copy;
static struct cold_claim claim;

static void format_raise(struct cold_node *n)
{
    Merlion__FormatRaise m = MERLION__FORMAT_RAISE__INIT;
    m.format = STORE_FORMAT_CLAIM;
    fx_format(&n->f, STORE_FORMAT_CLAIM);
    COMMAND(c, format_raise, FORMAT_RAISE, m);
    assert_int_equal(fx_run(&n->f, &c), 0);
}

static void renew(struct cold_node *n)
{
    struct store_position p;
    assert_int_equal(store_renew(n->f.s, n->f.time_ms / 1000, 1), 0);
    store_position(n->f.s, &p);
    n->f.index = p.index;
}

/* Two packs. The first is empty on the copy, which has not run yet, and the second on the original. */
static int setup(void **state)
{
    (void)state;
    cold_bucket_init(&bucket);
    cold_node_open(&original, &bucket, NULL);
    for (unsigned i = 0; i < 40; i += 20) {
        cold_append(&original, i, i + 20, true);
        assert_int_equal(cold_run(&original), 0);
    }
    cold_node_open(&copy, &bucket, &original);
    renew(&copy);
    format_raise(&copy);
    cold_expunge(&copy, "1:20");
    cold_expunge(&original, "21:40");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cold_node_close(&copy);
    cold_node_close(&original);
    cold_bucket_close(&bucket);
    return 0;
}

/* b may be NULL. */
static void hours_run(unsigned hours, struct cold_node *a, struct cold_node *b)
{
    while (hours--) {
        original.f.time_ms += COLD_HOUR_MS;
        copy.f.time_ms += COLD_HOUR_MS;
        assert_int_equal(cold_run(a), 0);
        assert_int_equal(b ? cold_run(b) : 0, 0);
    }
}

static int claim_run(struct cold_node *n)
{
    return cold_engine_claim(n->engine, (int64_t)GRACE_HOURS * COLD_HOUR_MS, &claim, &n->e);
}

static enum cold_claim_state claim_state(struct cold_node *n)
{
    struct store_view *v;
    assert_int_equal(store_view_open(n->f.s, &v), 0);
    cold_claim_get(v, &claim);
    store_view_close(&v);
    return claim.state;
}

static void copy_claims(void)
{
    hours_run(3, &copy, NULL);
    assert_int_equal(claim_run(&copy), 0);
    assert_int_equal(claim.state, COLD_CLAIM_PENDING);
}

static void a_live_cluster_refuses_the_claim_in_both_directions(void **state)
{
    (void)state;
    format_raise(&original);
    assert_int_equal(claim_run(&copy), ERR_UNAVAILABLE); /* it has not announced itself */
    for (unsigned i = 0; i < 2 * GRACE_HOURS; i++) {
        hours_run(1, &copy, &original);
        assert_int_equal(claim_run(&copy), ERR_CONFLICT);
        assert_int_equal(claim_run(&original), ERR_CONFLICT);
    }
    assert_int_equal(cold_bucket_packs(&bucket), 2);
}

static void a_lineage_after_the_restore_point_is_seen(void **state)
{
    (void)state;
    renew(&original);
    assert_int_equal(cold_run(&original), 0);
    hours_run(4, &copy, &original);
    assert_int_equal(claim_run(&copy), ERR_CONFLICT);
}

static void after_a_disaster_the_claim_succeeds_when_told(void **state)
{
    (void)state;
    assert_int_equal(cold_run(&copy), 0);
    assert_int_equal(claim_run(&copy), ERR_CONFLICT);
    copy.f.time_ms = claim.life_ms + COLD_QUIET_MS - 1;
    assert_int_equal(claim_run(&copy), ERR_CONFLICT);
    copy.f.time_ms++;
    assert_int_equal(claim_run(&copy), 0);
    const int64_t ends_ms = claim.ends_ms;
    assert_int_equal(ends_ms, copy.f.time_ms + (int64_t)GRACE_HOURS * COLD_HOUR_MS);
    hours_run(GRACE_HOURS - 1, &copy, NULL);
    assert_int_equal(claim_run(&copy), 0);
    assert_int_equal(claim.ends_ms, ends_ms);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
    hours_run(2, &copy, NULL);
    assert_int_equal(claim_state(&copy), COLD_CLAIM_COMPLETE);
    assert_int_equal(cold_bucket_packs(&bucket), 1);
    assert_int_equal(cold_check(&copy, 39), 0);
}

static void the_original_claims_after_a_test_restore(void **state)
{
    (void)state;
    hours_run(2, &copy, &original);
    assert_int_equal(claim_run(&original), ERR_VERSION);
    format_raise(&original);
    hours_run(3, &original, NULL);
    assert_int_equal(claim_run(&original), 0);
    hours_run(GRACE_HOURS + 1, &original, NULL);
    assert_int_equal(cold_bucket_packs(&bucket), 1);
    assert_int_equal(cold_check(&original, 0), 0);
}

static void life_in_the_grace_period_cancels_the_claim(void **state)
{
    (void)state;
    copy_claims();
    hours_run(GRACE_HOURS - 2, &copy, NULL);
    hours_run(1, &copy, &original);
    hours_run(2 * GRACE_HOURS, &copy, NULL);
    assert_int_equal(claim_state(&copy), COLD_CLAIM_CANCELED);
    assert_int_equal(cold_check(&original, 0), 0);
    assert_int_equal(claim_run(&copy), 0);
    assert_int_equal(claim.state, COLD_CLAIM_PENDING);
}

static void life_after_the_grace_period_saves_the_remaining_packs(void **state)
{
    (void)state;
    copy_claims();
    hours_run(GRACE_HOURS + 1, &copy, NULL);
    cold_expunge(&copy, "21:40");
    hours_run(2, &copy, NULL);
    copy.policy.delete_ms = (int64_t)100 * COLD_HOUR_MS;
    hours_run(1, &copy, &original); /* the original writes just after a survey */
    copy.policy.delete_ms = 0;
    assert_int_equal(cold_run(&copy), 0);
    assert_int_equal(claim_state(&copy), COLD_CLAIM_CANCELED);
    assert_int_equal(cold_state(&copy).shared_below, 3);
    assert_int_equal(cold_bucket_packs(&bucket), 1);
}

static void an_outage_of_the_bucket_is_no_silence(void **state)
{
    (void)state;
    hours_run(3, &copy, NULL);
    bucket.down = true;
    assert_int_equal(claim_run(&copy), ERR_UNAVAILABLE);
    bucket.down = false;
    assert_int_equal(claim_state(&copy), COLD_CLAIM_NONE);
    copy_claims();
    copy.f.time_ms += (int64_t)2 * GRACE_HOURS * COLD_HOUR_MS;
    hours_run(2, &copy, NULL);
    assert_int_equal(claim_state(&copy), COLD_CLAIM_PENDING);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
    hours_run(2, &copy, NULL);
    assert_int_equal(cold_bucket_packs(&bucket), 1);
}

static void an_outdated_listing_completes_no_claim(void **state)
{
    (void)state;
    format_raise(&original);
    cold_bucket_listing_freeze(&bucket);
    hours_run(4, &copy, &original);
    assert_int_equal(claim_run(&copy), ERR_UNAVAILABLE); /* its own token is not listed */
    assert_int_equal(claim_run(&original), 0);           /* and so the original cannot see it */
    for (unsigned i = 0; i < 2 * GRACE_HOURS; i++) {
        hours_run(1, &copy, NULL);
        assert_int_equal(cold_run(&original), ERR_UNAVAILABLE);
    }
    bucket.listing_frozen = false;
    hours_run(1, &copy, &original);
    assert_int_equal(claim_state(&original), COLD_CLAIM_CANCELED);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
}

static void tiering_needs_no_listing_without_a_claim(void **state)
{
    (void)state;
    bucket.denies_listings = true;
    cold_append(&copy, 40, 60, true);
    hours_run(3, &copy, NULL);
    assert_int_equal(cold_bucket_packs(&bucket), 3);
    assert_int_equal(claim_run(&copy), ERR_DENIED);
}

/* As if a deposed leader completed an earlier claim. */
static void a_late_end_of_sharing_is_undone(void **state)
{
    (void)state;
    copy_claims();
    hours_run(2, &copy, NULL);
    assert_int_equal(cold_configure(&copy, true, false, true), 0);
    assert_int_equal(cold_run(&copy), 0);
    assert_int_equal(claim_state(&copy), COLD_CLAIM_PENDING);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
}

static void a_restore_discards_the_claim(void **state)
{
    (void)state;
    copy_claims();
    renew(&copy);
    assert_int_equal(claim_state(&copy), COLD_CLAIM_NONE);
    hours_run(2 * GRACE_HOURS, &copy, NULL);
    assert_int_equal(claim_state(&copy), COLD_CLAIM_NONE);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_live_cluster_refuses_the_claim_in_both_directions),
        TEST(a_lineage_after_the_restore_point_is_seen),
        TEST(after_a_disaster_the_claim_succeeds_when_told),
        TEST(the_original_claims_after_a_test_restore),
        TEST(life_in_the_grace_period_cancels_the_claim),
        TEST(life_after_the_grace_period_saves_the_remaining_packs),
        TEST(an_outage_of_the_bucket_is_no_silence),
        TEST(an_outdated_listing_completes_no_claim),
        TEST(tiering_needs_no_listing_without_a_claim),
        TEST(a_late_end_of_sharing_is_undone),
        TEST(a_restore_discards_the_claim),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
