/* When it is full, whoever holds most gives way to whoever holds less. */
#include "node/core/runtime/budget.h"

#include "base/task.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { ALL = 100000, STEP = 100 };

static unsigned revoked;

static void on_revoke(struct budget_claim *c)
{
    assert_true(c->revoked);
    revoked++;
}

static uint64_t take_all(struct budget *b, struct budget_claim *c)
{
    uint64_t got = 0;
    while (budget_take(b, c, STEP))
        got += STEP;
    return got;
}

static void one_alone(void **state)
{
    struct budget *b = budget_new(ALL);
    struct budget_claim c, second;

    (void)state;
    budget_join(b, &c, 1, on_revoke);
    budget_join(b, &second, 1, on_revoke);
    assert_int_equal(take_all(b, &c), ALL);
    assert_false(budget_take(b, &second, 1)); /* his own */
    assert_int_equal(budget_used(b), ALL);
    budget_shrink(b, &c, ALL / 2);
    assert_int_equal(take_all(b, &second), ALL / 2);
    budget_leave(b, &c);
    budget_leave(b, &second);
    assert_int_equal(budget_used(b), 0);
    assert_true(!c.revoked && !second.revoked);
    budget_free(&b);
}

/* Each takes all that it gets and holds on to it; whoever comes next gets a part all the same, and never more is used than there
 * is. */
static void many(void **state)
{
    enum { N = 100 };
    struct budget *b = budget_new(ALL);
    struct budget_claim c[N];

    (void)state;
    revoked = 0;
    for (unsigned i = 0; i < N; i++) {
        budget_join(b, &c[i], i + 1, on_revoke);
        assert_true(budget_has(b, i + 1, STEP));
        assert_true(take_all(b, &c[i]) >= ALL / N / 4);
        assert_true(budget_used(b) <= ALL);
    }
    assert_true(revoked > 0);
    unsigned seen = 0;
    for (unsigned i = 0; i < N; i++) {
        seen += c[i].revoked;
        assert_true(!c[i].revoked || !budget_take(b, &c[i], 1));
        budget_leave(b, &c[i]);
    }
    assert_int_equal(seen, revoked);
    assert_int_equal(budget_used(b), 0);
    budget_free(&b);
}

/* What is being written stays, and so does a relay's mail, which is everybody's. */
static void kept(void **state)
{
    struct budget *b = budget_new(ALL);
    struct budget_claim written, relayed, c;

    (void)state;
    revoked = 0;
    budget_join(b, &written, 1, on_revoke);
    budget_join(b, &relayed, 0, on_revoke);
    budget_join(b, &c, 2, on_revoke);
    assert_true(budget_take(b, &written, ALL / 2) && budget_take(b, &relayed, ALL / 2));
    budget_keep(b, &written);
    assert_false(budget_take(b, &c, 1) || budget_has(b, 3, 1));
    assert_int_equal(revoked, 0);
    budget_leave(b, &relayed);
    assert_true(budget_take(b, &c, 1));
    budget_leave(b, &written);
    budget_leave(b, &c);
    budget_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_alone), cmocka_unit_test(many), cmocka_unit_test(kept)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
