/* "PATH?QUERY", a line feed and a body, as a request to each route that matches: arguments that are accepted keep their verb's table,
 * and a client's request for them gives the same arguments again. */
#include "protocol/admin/route_args.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static json_t *decoded(const struct admin_verb *verb, struct slice target, struct slice body)
{
    struct slice path = slice_first(target, slice_find(target, '?'));
    struct err_detail e;
    if (!verb->route.method || !route_path_matches(verb->route.path, path))
        return NULL;
    bool from_query = !admin_method_has_body(verb->route.method);
    json_t *args = json_object();
    int rc = from_query ? route_form_decode(slice_from(target, path.n + 1), true, args, &e)
                        : route_json_decode(body, args, &e);
    if (rc == 0)
        rc = route_path_decode(verb->route.path, path, args, &e);
    if (rc == 0)
        rc = route_args_convert(verb, from_query, args, &e);
    ENSURE(rc == 0 || rc == ERR_INVALID);
    if (rc)
        json_decref(args);
    return rc ? NULL : args;
}

static void round_trip(const struct admin_verb *verb, json_t *args)
{
    struct buf target = {0};
    json_t *body;
    ENSURE(admin_args_check(verb, args, NULL) == 0);
    ENSURE(admin_route_request(verb, &verb->route, args, &target, &body, NULL) == 0);
    char *text = body ? json_dumps(body, 0) : NULL;
    json_t *again = decoded(verb, slice_from(buf_slice(&target), strlen(ADMIN_ROUTE_PREFIX)), slice_str(text));
    ENSURE(json_equal(args, again));
    json_decref(again);
    json_decref(body);
    free(text);
    buf_close(&target);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n), target = slice_first(in, slice_find(in, '\n'));
    for (size_t i = 0; i < admin_verb_n; i++) {
        json_t *args = decoded(&admin_verbs[i], target, slice_from(in, target.n + 1));
        if (args)
            round_trip(&admin_verbs[i], args);
        json_decref(args);
    }
    return 0;
}
