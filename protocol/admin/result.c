#include "protocol/admin/result.h"

#include "base/buf.h"
#include "base/json.h"
#include "protocol/admin/verbs.h"

void admin_incomplete(json_t *data, json_t *sentence)
{
    if (!json_is_array(json_object_get(data, "incomplete")))
        json_object_set_new(data, "incomplete", json_array());
    json_array_append_new(json_object_get(data, "incomplete"), sentence);
}

bool admin_is_incomplete(const json_t *data)
{
    return json_object_get(data, "incomplete") != nullptr;
}

bool admin_result_judge(const struct admin_verb *verb, json_t *data)
{
    AUTO_BUF counts = {};
    for (struct slice rest = slice_str(verb->fails_if), name; (name = slice_word(&rest)).n > 0;) {
        const json_int_t n = json_integer_value(json_object_getn(data, (const char *)name.p, name.n));
        if (n > 0)
            buf_printf(&counts, "%s %.*s is %lld", buf_len(&counts) ? "," : ":", (int)name.n, (const char *)name.p, n);
    }
    const bool passes = buf_len(&counts) == 0 && !(verb->fails_unless && !json_get_bool(data, verb->fails_unless));
    if (!passes && !verb->looks && !verb->checks && !admin_is_incomplete(data))
        admin_incomplete(data, json_sprintf("The result is incomplete%s.", buf_terminate(&counts)));
    return passes;
}
