#include "node/admin/preview/stop_verdict.h"

#include "node/core/cluster/disruption.h"

#include <stdio.h>

/* The help of ok-to-stop explains them. The code of STOP_LOCK is the lock's kind. */
static const char *const codes[STOP_RISKS] = {[STOP_QUORUM] = "quorum",
                                              [STOP_ZONES] = "zones",
                                              [STOP_CLIENTS] = "clients",
                                              [STOP_BODIES] = "bodies",
                                              [STOP_BALANCER] = "balancer"};

/* A repack takes nothing away, and a maintenance turn is its holder's right to stop. */
static bool is_at_risk(const struct disruption *lock, const struct member_status *m)
{
    return disruption_is_busy(lock) &&
           (lock->kind != DISRUPTION_MAINTENANCE || json_get_u64(lock->held, "id") != m->id);
}

bool stop_verdict_add(struct admin_call *c, struct stop_risks *risks_r)
{
    DISRUPTION(lock);
    const struct member_status *m = stop_member_find(&c->status, admin_arg_string(&c->request, "name"));
    if (!m)
        return false;
    *risks_r = stop_risks_now(c->host->services, &c->status, m);
    if (disruption_read(c->host->services, &lock) == 0 && is_at_risk(&lock, m))
        (void)snprintf(risks_r->texts[STOP_LOCK], sizeof risks_r->texts[0],
                       "Another node may stop too, because %.200s; see mailctl cluster lock status", lock.why.text);
    bool is_ok = stop_risks_first(risks_r) == NULL;
    json_t *result = admin_result(c);
    json_object_update_new(result, json_pack("{s:s, s:b, s:[]}", "name", m->name, "ok_to_stop", is_ok, "risks"));
    admin_note(result, json_sprintf(is_ok ? "It is safe to stop %s." : "WARNING: it is not safe to stop %s.", m->name));
    for (unsigned i = 0; i < STOP_RISKS; i++) {
        const char *text = risks_r->texts[i];
        if (!text[0])
            continue;
        const char *code = i == STOP_LOCK ? json_get_text(lock.held, "kind") : codes[i];
        json_array_append_new(json_object_get(result, "risks"), json_pack("{s:s, s:s}", "code", code, "text", text));
        admin_note(result, json_sprintf("%s.", text));
    }
    return true;
}
