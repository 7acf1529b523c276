#include "protocol/admin/result.h"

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
