/* Prints the declared times and durations of all commands as JSON, for the scenario `arguments`. */
#include "protocol/admin/verbs.h"

#include <jansson.h>

int main(void)
{
    json_t *rows = json_array();
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++)
        for (const struct admin_arg *a = v->args; a < v->args + ADMIN_ARGS_MAX && a->name; a++)
            if (a->time || a->duration)
                json_array_append_new(rows, json_pack("[s, s, b]", v->name, a->name, a->time));
    int rc = json_dumpf(rows, stdout, 0);
    json_decref(rows);
    return rc != 0;
}
