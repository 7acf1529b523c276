#include "node/admin/preview/stop_verdict.h"

#include "node/operations/drill/record.h"

#include <stdio.h>

static bool has_running_drill(const struct admin_call *c)
{
    struct store_view *v;
    if (store_view_open(c->host->services->store, &v))
        return false;
    json_t *run = drill_record_read(v, NULL, NULL);
    const bool is_running = drill_is_running(run);
    json_decref(run);
    store_view_close(&v);
    return is_running;
}

bool stop_verdict_add(struct admin_call *c, struct stop_risks *risks_r)
{
    static const char *const codes[STOP_RISKS] = {"quorum", "zones", "clients", "bodies", "balancer", "drill"};
    const struct member_status *m = stop_member_find(&c->status, admin_arg_string(&c->request, "name"));
    if (!m)
        return false;
    *risks_r = stop_risks_now(c->host->services, &c->status, m);
    if (has_running_drill(c))
        (void)snprintf(risks_r->texts[STOP_DRILL], sizeof risks_r->texts[0],
                       "A failover drill may take another node away; wait for it, or run mailctl cluster drill cancel");
    bool is_ok = stop_risks_first(risks_r) == NULL;
    json_t *result = admin_result(c);
    json_object_update_new(result, json_pack("{s:s, s:b, s:[]}", "name", m->name, "ok_to_stop", is_ok, "risks"));
    admin_note(result, json_sprintf(is_ok ? "It is safe to stop %s." : "WARNING: it is not safe to stop %s.", m->name));
    for (unsigned i = 0; i < STOP_RISKS; i++) {
        const char *text = risks_r->texts[i];
        if (!text[0])
            continue;
        json_array_append_new(json_object_get(result, "risks"),
                              json_pack("{s:s, s:s}", "code", codes[i], "text", text));
        admin_note(result, json_sprintf("%s.", text));
    }
    return true;
}
