/* The macros for loops and for ownership. */
#include "base/json.h"
#include "base/list.h"
#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct number {
    size_t value;
    struct list link;
};

static void list_items_may_be_freed(void **)
{
    struct list head;
    list_init(&head);
    for (size_t i = 1; i <= 3; i++) {
        struct number *n = mem_alloc(sizeof *n);
        n->value = i;
        list_append(&head, &n->link);
    }
    size_t digits = 0;
    for (int round = 0; round < 2; round++) /* the second one finds the list empty */
        LIST_EACH_OF(struct number, n, &head, link) {
            digits = digits * 10 + n->value;
            list_remove(&n->link);
            mem_free(n);
        }
    assert_int_equal(digits, 123);
}

static void json_loops_continue_and_break(void **)
{
    json_auto_t *array = json_parse(slice_str("[1, null, 2, 0, 3]"), 0);
    json_auto_t *object = json_parse(slice_str("{\"a\": 1, \"b\": null, \"c\": 2, \"d\": 0, \"e\": 3}"), 0);
    AUTO_BUF seen = {};
    JSON_EACH(item, array) {
        if (json_is_null(item))
            continue;
        if (json_integer_value(item) == 0)
            break;
        buf_append_u64(&seen, (uint64_t)json_integer_value(item));
    }
    JSON_EACH_MEMBER(key, value, object) {
        if (json_is_null(value))
            continue;
        if (json_integer_value(value) == 0)
            break;
        buf_append_str(&seen, key);
    }
    assert_string_equal(buf_terminate(&seen), "12ac");
    assert_true(json_array_has(array, json_null()));
    assert_false(json_array_has(array, json_true()));
}

static void json_loops_skip_other_types(void **)
{
    json_t *const others[] = {json_parse(slice_str(""), 0), json_true()};
    size_t n = 0;
    for (size_t i = 0; i < 2; i++) {
        JSON_EACH(item, others[i])
            n++;
        JSON_EACH_MEMBER(key, value, others[i])
            n++;
    }
    assert_int_equal(n, 0);
}

static size_t next(size_t *at)
{
    return (*at)++;
}

static void taking_a_pointer_evaluates_it_once(void **)
{
    const char *texts[] = {"a", "b"};
    size_t at = 0;
    const char *taken = PTR_TAKE(texts[next(&at)]);
    assert_string_equal(taken, "a");
    assert_null(texts[0]);
    assert_int_equal(at, 1);
}

static void each_variable_of_a_declaration_is_released(void **)
{
    json_auto_t *shared = json_array();
    {
        json_auto_t *a = json_incref(shared), *b = json_incref(shared);
        assert_ptr_equal(a, b);
        assert_int_equal(shared->refcount, 3);
    }
    assert_int_equal(shared->refcount, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(list_items_may_be_freed), cmocka_unit_test(json_loops_continue_and_break),
        cmocka_unit_test(json_loops_skip_other_types), cmocka_unit_test(taking_a_pointer_evaluates_it_once),
        cmocka_unit_test(each_variable_of_a_declaration_is_released)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
