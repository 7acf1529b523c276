/* The bounded search for aliases with remote targets. */
#include "store/forwards.h"

#include "tests/unit/store/support_state.h"

/* The number of calls until one finds a forward; 0: none of 100 does. */
static unsigned calls_needed(struct fx *f, struct store_forward_search *search, unsigned steps)
{
    struct store_view *v;
    unsigned calls = 1;

    assert_int_equal(store_view_open(f->s, &v), 0);
    while (calls <= 100 && !store_forward_find(v, search, steps))
        calls++;
    store_view_close(&v);
    return calls <= 100 ? calls : 0;
}

static void search_resumes(void **state)
{
    struct store_forward_search search = {0};
    struct fx f;

    (void)state;
    fx_open(&f);
    assert_int_equal(calls_needed(&f, &search, 1), 0);
    assert_int_equal(fx_domain(&f, "a.org", ""), 0);
    assert_int_equal(fx_domain(&f, "b.org", "ann@a.org"), 0);
    assert_true(fx_user(&f, "ann@a.org", 0) && fx_user(&f, "bob@a.org", 0));
    assert_int_equal(fx_alias(&f, "local@b.org", "ann@a.org", "bob@a.org"), 0);
    assert_int_equal(calls_needed(&f, &search, 1), 0);

    assert_int_equal(fx_alias(&f, "remote@b.org", "ann@a.org", "ann@example.net"), 0);
    search = (struct store_forward_search){0};
    assert_int_equal(calls_needed(&f, &search, 1), 4);
    assert_int_equal(calls_needed(&f, &search, 1), 1);

    assert_int_equal(fx_domain(&f, "example.net", ""), 0);
    assert_int_equal(fx_alias(&f, "a@a.org", "ann@a.org", "ann@example.com"), 0); /* before the position */
    assert_int_equal(calls_needed(&f, &search, 1000), 1);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(search_resumes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
