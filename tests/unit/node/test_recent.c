#include "node/core/runtime/recent.h"

#include "base/buf.h"

#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KIB = 1024 };

static struct body_hash hash_of(uint8_t n)
{
    return (struct body_hash){{n}};
}

enum { OTHER = 1 }; /* another part */

static void put(struct recent *r, uint8_t n, uint64_t what, size_t size)
{
    struct bytes *b = bytes_new(size);
    struct body_hash h = hash_of(n);
    memset(b->p, n, size);
    recent_put(r, &h, RECENT_PART, what, b);
    bytes_unref(&b);
}

static bool has(struct recent *r, uint8_t n, uint64_t what)
{
    struct body_hash h = hash_of(n);
    uint64_t from;
    struct bytes *b = recent_get(r, &h, RECENT_PART, what, &from);
    bool found = b != NULL;
    if (found)
        assert_true(b->p[0] == n && b->p[b->n - 1] == n);
    bytes_unref(&b);
    return found;
}

static void least_recently_used_goes_first(void **state)
{
    (void)state;
    struct recent *r = recent_new(1000 * KIB);
    put(r, 1, OTHER, 300 * KIB);
    put(r, 1, 77, 300 * KIB);
    put(r, 2, 77, 300 * KIB);
    assert_true(has(r, 1, OTHER) && has(r, 1, 77) && has(r, 2, 77));
    assert_false(has(r, 2, OTHER));
    assert_true(has(r, 1, OTHER));
    put(r, 3, 77, 300 * KIB);
    assert_false(has(r, 1, 77));
    assert_true(has(r, 1, OTHER) && has(r, 2, 77) && has(r, 3, 77));
    put(r, 4, 77, 1000 * KIB);
    assert_false(has(r, 1, OTHER) || has(r, 2, 77) || has(r, 3, 77));
    assert_true(has(r, 4, 77));
    recent_free(&r);
    assert_null(r);
}

static void neither_small_nor_too_large(void **state)
{
    (void)state;
    struct recent *r = recent_new(1000 * KIB);
    put(r, 1, 0, 300 * KIB);
    put(r, 3, 0, 1001 * KIB);
    assert_true(has(r, 1, 0));
    assert_false(has(r, 3, 0));
    struct body_hash h = hash_of(2);
    struct bytes *few = bytes_new(100 * KIB);
    uint64_t from;
    recent_put(r, &h, RECENT_OCTETS, 0, few);
    assert_null(recent_get(r, &h, RECENT_OCTETS, 0, &from));
    bytes_unref(&few);
    for (unsigned i = 0; i < 10; i++) /* marks are short and dear: they are kept, but not many */
        put(r, 4, i, 100);
    assert_true(has(r, 4, 9) && !has(r, 4, 0));
    recent_free(&r);
}

/* Who has a reference keeps it; the same again changes nothing. */
static void forgotten_while_in_use(void **state)
{
    (void)state;
    struct recent *r = recent_new(600 * KIB);
    struct body_hash h = hash_of(1);
    put(r, 1, 0, 600 * KIB);
    uint64_t from;
    struct bytes *b = recent_get(r, &h, RECENT_PART, 0, &from);
    put(r, 1, 0, 600 * KIB);
    put(r, 2, 0, 600 * KIB);
    assert_false(has(r, 1, 0));
    recent_free(&r);
    assert_int_equal(b->p[600 * KIB - 1], 1);
    bytes_unref(&b);
}

/* Of octets any piece will do that has the first one wanted. */
static void octets_by_range(void **state)
{
    (void)state;
    static const uint64_t asked[] = {0, 999, 1000, 1000 + 200 * KIB - 1, 1000 + 200 * KIB};
    struct recent *r = recent_new(1000 * KIB);
    struct body_hash h = hash_of(1);
    struct bytes *b = bytes_new(200 * KIB);
    recent_put(r, &h, RECENT_OCTETS, 1000, b);
    for (size_t i = 0; i < sizeof asked / sizeof *asked; i++) {
        uint64_t from = 0;
        struct bytes *got = recent_get(r, &h, RECENT_OCTETS, asked[i], &from);
        assert_ptr_equal(got, i == 2 || i == 3 ? b : NULL);
        assert_int_equal(from, got ? 1000 : 0);
        bytes_unref(&got);
    }
    assert_false(has(r, 1, 1000));
    bytes_unref(&b);
    recent_free(&r);
}

/* More than there are buckets; however small, they are bounded. */
static void the_last_order_of_each_name(void **state)
{
    (void)state;
    enum { KEPT = 10000 };
    struct recent *r = recent_new((size_t)KEPT * KIB);
    uint64_t from;
    for (unsigned i = 0; i < 4 * KEPT; i++) {
        struct body_hash h = {{0}};
        struct bytes *b = bytes_new(1 + i % 2);
        put_le32(h.b, i / 2);
        recent_put(r, &h, RECENT_ORDER, 0, b);
        bytes_unref(&b);
    }
    for (unsigned i = 0; i < 2 * KEPT; i++) {
        struct body_hash h = {{0}};
        put_le32(h.b, i);
        struct bytes *b = recent_get(r, &h, RECENT_ORDER, 0, &from);
        assert_int_equal(bytes_slice(b).n, i < KEPT ? 0 : 2);
        bytes_unref(&b);
    }
    recent_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(least_recently_used_goes_first), cmocka_unit_test(neither_small_nor_too_large),
        cmocka_unit_test(forgotten_while_in_use),         cmocka_unit_test(octets_by_range),
        cmocka_unit_test(the_last_order_of_each_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
