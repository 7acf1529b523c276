/* The list of the API's routes and endpoints as a whole, and the grouping of problems in the health data. */
#include "node/identity/access/access.h"
#include "node/admin/api/targets.h"
#include "protocol/admin/route_schema.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void reached_add(void *arg, const struct api_target *t)
{
    const char *verb = t->verb ? t->verb->name : t->endpoint->needs;
    if (verb) {
        assert_non_null(admin_verb_find(verb));
        json_object_set_new(arg, verb, json_true());
    }
}

static void every_verb_is_reached_or_local(void **state)
{
    (void)state;
    json_t *reached = json_object();
    api_targets_each(NULL, reached_add, reached);
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++)
        if (access_is_local_only(v) == (json_object_get(reached, v->name) != NULL))
            fail_msg("%s needs either a route, or to be local only", v->name);
    json_decref(reached);
}

static bool is_parameter(struct slice segment)
{
    return segment.n > 0 && segment.p[0] == '{';
}

static bool paths_overlap(struct slice a, struct slice b)
{
    while (a.n > 0 && b.n > 0) {
        struct slice x = slice_first(a, slice_find(a, '/')), y = slice_first(b, slice_find(b, '/'));
        if (!slice_eq(x, y) && !is_parameter(x) && !is_parameter(y))
            return false;
        a = slice_from(a, x.n + 1);
        b = slice_from(b, y.n + 1);
    }
    return a.n == b.n;
}

static void pair_check(void *arg, const struct api_target *b)
{
    const struct api_target *a = arg;
    bool same_method = strcmp(a->method, b->method) == 0, same_path = strcmp(a->path, b->path) == 0;
    if ((strcmp(a->name, b->name) == 0) != (same_method && same_path))
        fail_msg("%s and %s share only their name, or only their route", a->name, b->name);
    if (!same_path && paths_overlap(slice_str(a->path), slice_str(b->path)))
        fail_msg("a request can match both %s and %s", a->path, b->path);
}

static void target_check(void *arg, const struct api_target *t)
{
    struct api_target copy = *t;
    const char *schemas[] = {t->endpoint ? t->endpoint->request_schema : NULL,
                             t->endpoint ? t->endpoint->response_schema : NULL};
    (void)arg;
    api_targets_each(NULL, pair_check, &copy);
    if (t->endpoint && t->endpoint->anonymous) /* a larger body is read only for an account */
        assert_int_equal(t->endpoint->body_max, 0);
    for (size_t i = 0; i < 2; i++) {
        json_t *schema = route_schema_load(schemas[i] ? schemas[i] : "{}");
        if (!schema)
            fail_msg("%s has a malformed schema", t->name);
        json_decref(schema);
    }
}

static void targets_are_distinct(void **state)
{
    (void)state;
    api_targets_each(NULL, target_check, NULL);
}

static void body_limits(void **state)
{
    (void)state;
    assert_int_equal(api_body_max("POST", SLICE_LITERAL("/api/v1/users")), ADMIN_LINE_MAX);
    assert_true(api_body_max("POST", SLICE_LITERAL("/api/v1/apply")) > ADMIN_LINE_MAX);
    assert_true(api_body_max("GET", SLICE_LITERAL("/api/v1/apply")) < ADMIN_LINE_MAX);
    assert_true(api_body_max("POST", SLICE_LITERAL("/api/v1/session")) < ADMIN_LINE_MAX);
    assert_true(api_body_max("POST", SLICE_LITERAL("/api")) < ADMIN_LINE_MAX);
}

static void operations_of_a_user(void **state)
{
    (void)state;
    static const struct principal user = {.role = ROLE_USER, .account = 1};
    json_t *operations = api_operations_of(&user);
    assert_string_equal(json_string_value(json_object_get(json_object_get(operations, "user vacation show"), "path")),
                        "/api/v1/users/{address}/vacation");
    assert_non_null(json_object_get(operations, "sieve write"));
    assert_null(json_object_get(operations, "user add"));
    assert_null(json_object_get(operations, "health events"));
    json_decref(operations);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_verb_is_reached_or_local),
        cmocka_unit_test(targets_are_distinct),
        cmocka_unit_test(body_limits),
        cmocka_unit_test(operations_of_a_user),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
