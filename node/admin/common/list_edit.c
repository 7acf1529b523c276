/* Edits of list-valued options. Main loop. */
#include "node/admin/common/list_edit.h"

#include "base/json.h"

static size_t position(const json_t *list, const char *entry)
{
    size_t at = 0;
    while (at < json_array_size(list) && !slice_ieq(json_slice_at(list, at), slice_str(entry)))
        at++;
    return at;
}

bool list_edit(struct admin_call *c, json_t *list, const json_t *given, bool add, const char *what)
{
    for (size_t i = 0; i < json_array_size(given); i++) {
        json_t *entry = json_array_get(given, i);
        size_t at = position(list, json_string_value(entry));
        if (add && at == json_array_size(list)) {
            json_array_append(list, entry);
        } else if (!add && json_array_remove(list, at) != 0 && position(given, json_string_value(entry)) == i) {
            return admin_refuse(c, ERR_NOTFOUND, NULL, "%s is not among %s", json_string_value(entry), what);
        }
    }
    return true;
}
