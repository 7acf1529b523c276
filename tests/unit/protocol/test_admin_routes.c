/* The table of REST routes, the notation of results, and the way of arguments from a client's request to an operation. */
#include "protocol/admin/codec.h"
#include "protocol/admin/route_args.h"
#include "protocol/admin/route_schema.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdlib.h>

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

/* Takes `got`. expected: JSON with ' in place of ". */
static void assert_json(json_t *got, const char *expected)
{
    json_t *want = route_schema_load(expected);
    assert_non_null(want);
    if (!json_equal(got, want))
        fail_msg("expected %s, but got %s", expected, got ? json_dumps(got, JSON_COMPACT) : "nothing");
    json_decref(want);
    json_decref(got);
}

static void notation(void **state)
{
    (void)state;
    static const char *const valid[][2] = {
        {"any", "{}"},
        {"[int|null]", "{'type':'array', 'items':{'type':['integer', 'null']}}"},
        {"{}", "{'type':'object', 'properties':{}}"},
        {"{a, b?:bool, *:number}", "{'type':'object', 'required':['a'], 'additionalProperties':{'type':'number'},"
                                   " 'properties':{'a':{'type':'string'}, 'b':{'type':'boolean'}}}"},
        {"null|[string]|int", "{'type':['null', 'array', 'integer'], 'items':{'type':'string'}}"}};
    static const char *const malformed[] = {"",     "text", "{a",   "{a,}",     "{:int}", "{a:}",
                                            "[int", "[]",   "int|", "any|null", "int]"};
    for (size_t i = 0; i < COUNT(valid); i++)
        assert_json(route_schema_parse(valid[i][0]), valid[i][1]);
    for (size_t i = 0; i < COUNT(malformed); i++)
        assert_null(route_schema_parse(malformed[i]));
}

static void routes_fit_their_verbs(void **state)
{
    (void)state;
    for (const struct admin_verb *verb = admin_verbs; verb < admin_verbs + admin_verb_n; verb++) {
        const struct admin_route *r = &verb->route;
        if (!r->method)
            continue;
        json_t *schema = route_schema_parse(r->response);
        size_t parameters = 0;
        if (!json_object_get(schema, "properties")) {
            fail_msg("%s: its result is not an object", verb->name);
            return;
        }
        json_decref(schema);
        assert_ptr_equal(admin_route_find(verb->name), r);
        for (const char *at = r->path; *at; at++)
            parameters += *at == '{';
        for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++) {
            bool in_path = admin_path_has_parameter(r->path, a->name);
            bool in_url = in_path || !admin_method_has_body(r->method);
            parameters -= in_path;
            const bool is_required = a->required || strcmp(verb->name, "backup restore") == 0; /* with a source */
            if (in_path && (!is_required || a->type != ADMIN_STRING))
                fail_msg("%s: %s cannot be in a path", verb->name, a->name);
            if (in_url && (admin_is_secret(a->type) || a->unaudited))
                fail_msg("%s: %s must not be in a URL", verb->name, a->name);
            if (a->required && !admin_route_accepts(verb, a))
                fail_msg("%s: %s cannot be given", verb->name, a->name);
        }
        assert_int_equal(parameters, 0);
    }
}

static void get_changes_nothing(void **state)
{
    (void)state;
    /* They are audited because they show what people write, but change nothing. */
    static const char *const audited[] = {"trace", "undelete list", "domain reports", "user access messages"};
    for (const struct admin_verb *verb = admin_verbs; verb < admin_verbs + admin_verb_n; verb++) {
        const struct admin_route *r = &verb->route;
        if (!r->method)
            continue;
        bool looks = verb->looks;
        for (size_t i = 0; i < COUNT(audited); i++)
            looks |= strcmp(verb->name, audited[i]) == 0;
        if (looks != (strcmp(r->method, "GET") == 0))
            fail_msg("%s has the method %s", verb->name, r->method);
    }
}

/* The API must not read a node's files or re-create a user, and must not ignore what only mailctl can do. */
static void local_arguments_have_no_route(void **state)
{
    static const char *const cases[][2] = {{"backup restore", "folder"},
                                           {"backup restore", "into_new_account"},
                                           {"backup restore", "retained_domain"},
                                           {"backup restore", "as_of"},
                                           {"backup list", "folder"},
                                           {"backup set", "key_to"},
                                           {"backup set", "every"}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct admin_verb *verb = admin_verb_find(cases[i][0]);
        assert_false(admin_route_accepts(verb, admin_verb_arg(verb, cases[i][1])));
    }
}

/* The handler looks the user up by the stored form of the address. */
static void restores_convert_the_user(void **state)
{
    (void)state;
    assert_true(admin_verb_arg(admin_verb_find("backup restore"), "user")->idn);
}

static void paths(void **state)
{
    (void)state;
    static const char *const others[] = {"",
                                         "/",
                                         "/users",
                                         "/users/a",
                                         "/users//name",
                                         "/users/a/name/",
                                         "/users/a/name/b",
                                         "//users/a/name",
                                         "users/a/name",
                                         "/Users/a/name",
                                         "/users/a/b/name"};
    assert_true(route_path_matches("/users/{address}/name", SLICE_LITERAL("/users/a%2Fb/name")));
    for (size_t i = 0; i < COUNT(others); i++)
        assert_false(route_path_matches("/users/{address}/name", slice_str(others[i])));
}

/* As the dispatcher does it. NULL: refused. */
static json_t *decoded(const struct admin_verb *verb, struct slice target, struct slice body, struct err_detail *e)
{
    const struct admin_route *route = &verb->route;
    struct slice path = slice_first(target, slice_find(target, '?'));
    bool from_query = !admin_method_has_body(route->method);
    json_t *args = json_object();
    assert_true(route_path_matches(route->path, path));
    if ((from_query ? route_form_decode(slice_from(target, path.n + 1), true, args, e)
                    : route_json_decode(body, args, e)) == 0 &&
        route_path_decode(route->path, path, args, e) == 0 && route_args_convert(verb, from_query, args, e) == 0)
        return args;
    json_decref(args);
    return NULL;
}

static void arguments(void **state)
{
    (void)state;
    static const struct {
        const char *verb, *target, *body, *args, *error;
    } rows[] = {
        {"user show", "/users/a+b%40c%2f%C3%A9", .args = "{'address':'a+b@c/\xc3\xa9'}"},
        {"user show", "/users/a%00", .error = "address: must be percent-encoded UTF-8"},
        {"user show", "/users/a%4", .error = "address: must be percent-encoded UTF-8"},
        {"user show", "/users/a?address=b", .error = "address: the path already gives another value"},
        {"user list", "/users?limit=5&&after=a+b%2B&", .args = "{'limit':5, 'after':'a b+'}"},
        {"user list", "/users?limit=-1", .error = "limit: must be a number"},
        {"user list", "/users?limit=9223372036854775808", .error = "limit: must be a number"},
        {"user list", "/users?limit=1&limit=2", .error = "limit: must be given only once"},
        {"user list", "/users?domain", .error = "domain: must not be empty"},
        {"user list", "/users?%ff=1", .error = "parameters must be percent-encoded UTF-8"},
        {"node remove", "/members/n?force=1&compromised=false",
         .args = "{'name':'n', 'force':true, 'compromised':false}"},
        {"node remove", "/members/n?force=maybe", .error = "force: must be true or false"},
        {"alias remove", "/aliases/a?targets=b", .args = "{'address':'a', 'targets':['b']}"},
        {"alias remove", "/aliases/a?targets=b&targets=c&targets=d",
         .args = "{'address':'a', 'targets':['b', 'c', 'd']}"},
        {"alias remove", "/aliases/a?targets=", .error = "targets: must be a list of strings"},
        {"user quota", "/users/a/quota", "{\"quota\":\"1K\",\"messages\":7}",
         .args = "{'address':'a', 'quota':1024, 'messages':'7'}"},
        {"user lock", "/users/a/lock", "{\"only_sending\":\"true\"}", .error = "only_sending: must be true or false"},
        {"user lock", "/users/a/lock", "7", .error = "the body must be a JSON object"},
        {"user passwd", "/users/a/password", "{\"password\":hidden}",
         .error = "the body is not valid JSON: line 1, column 18: invalid token"},
        {"oidc set", "/oidc-providers/d", "{\"ca\":\"\"}", .args = "{'domain':'d', 'ca_file':''}"},
        {"oidc set", "/oidc-providers/d", "{\"ca_file\":\"x\"}", .error = "unknown parameter: ca_file"},
        {"expire run", "/mail/expire", "{\"step\":\"timer\"}", .error = "unknown parameter: step"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct err_detail e = {{0}};
        json_t *args = decoded(admin_verb_find(rows[i].verb), slice_str(rows[i].target), slice_str(rows[i].body), &e);
        assert_string_equal(e.text, rows[i].error ? rows[i].error : "");
        if (rows[i].args)
            assert_json(args, rows[i].args);
    }
}

static void long_query(void **state)
{
    (void)state;
    struct buf query = {0};
    json_t *args = json_object();
    for (int i = 0; i < ROUTE_FIELDS_MAX; i++)
        buf_append_str(&query, "a=1&");
    assert_int_equal(route_form_decode(buf_slice(&query), true, args, NULL), 0);
    assert_int_equal(json_array_size(json_object_get(args, "a")), ROUTE_FIELDS_MAX);
    buf_append_str(&query, "a=1");
    assert_int_equal(route_form_decode(buf_slice(&query), true, args, NULL), ERR_INVALID);
    json_decref(args);
    buf_close(&query);
}

static json_t *sample(const struct admin_arg *a)
{
    static const char text[] = "a/b?c&d=e+f %25\xc3\xa9#";
    if (a->choices)
        return json_stringn(a->choices, strcspn(a->choices, " "));
    return a->type == ADMIN_LIST                             ? json_pack("[s, s]", text, "x")
           : a->type == ADMIN_BOOL                           ? json_true()
           : a->type == ADMIN_SIZE || a->type == ADMIN_COUNT ? json_integer(INT64_MAX)
                                                             : json_string(text);
}

static void every_argument_arrives(void **state)
{
    (void)state;
    for (const struct admin_verb *verb = admin_verbs; verb < admin_verbs + admin_verb_n; verb++) {
        const struct admin_route *r = &verb->route;
        if (!r->method)
            continue;
        json_t *sent = json_object(), *body;
        struct buf target = {0};
        struct err_detail e = {{0}};
        for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++)
            if (admin_route_accepts(verb, a))
                json_object_set_new(sent, a->name, sample(a));
        assert_int_equal(admin_route_request(verb, r, sent, &target, &body, &e), 0);
        char *text = body ? json_dumps(body, 0) : NULL;
        json_t *got = decoded(verb, slice_from(buf_slice(&target), strlen(ADMIN_ROUTE_PREFIX)), slice_str(text), &e);
        if (!json_equal(got, sent))
            fail_msg("%s: the arguments differ. %s", verb->name, e.text);
        free(text);
        json_decref(got);
        json_decref(sent);
        json_decref(body);
        buf_close(&target);
    }
}

static void files_of_the_client(void **state)
{
    (void)state;
    const struct admin_verb *set = admin_verb_find("oidc set"), *show = admin_verb_find("user show");
    json_t *args = route_schema_load("{'domain':'d', 'ca_file':'', 'client_secret_file':'f', 'client_secret':'s'}"),
           *body;
    struct buf target = {0};
    assert_int_equal(admin_route_request(set, &set->route, args, &target, &body, NULL), 0);
    assert_json(body, "{'ca':'', 'client_secret':'s'}");
    assert_int_equal(admin_route_request(show, &show->route, args, &target, &body, NULL), ERR_INVALID);
    assert_null(body);
    json_decref(args);
    buf_close(&target);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(notation),
        cmocka_unit_test(routes_fit_their_verbs),
        cmocka_unit_test(get_changes_nothing),
        cmocka_unit_test(restores_convert_the_user),
        cmocka_unit_test(local_arguments_have_no_route),
        cmocka_unit_test(paths),
        cmocka_unit_test(arguments),
        cmocka_unit_test(long_query),
        cmocka_unit_test(every_argument_arrives),
        cmocka_unit_test(files_of_the_client),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
