/* mailctl cluster lock, and the steps of lock.h. */
#include "node/admin/cluster/lock.h"

#include "node/operations/drill/record.h"

bool lock_read(struct admin_call *c, struct disruption *lock)
{
    if (c->has_ended || !admin_sync(c) || !admin_needs_member(c))
        return false;
    const int rc = disruption_read(c->host->services, lock);
    if (rc)
        admin_fail(c, rc, "see: mailctl status", "cannot read the store: %s", err_text(rc));
    return rc == 0;
}

bool lock_is_available(struct admin_call *c, const struct disruption *lock)
{
    if (disruption_is_busy(lock))
        admin_fail(c, ERR_CONFLICT, "see: mailctl cluster lock status", "%s", lock->why.text);
    return !disruption_is_busy(lock);
}

bool lock_commit(struct admin_call *c, struct disruption *lock, enum disruption_kind kind, json_t *record)
{
    struct setting_command set;
    disruption_command(lock, kind, record, kind == DISRUPTION_DRILL ? drill_ending : nullptr, &set);
    c->finish = admin_wake;
    admin_propose_or_retry(c, &set.command, "state", admin_wake);
    json_auto_t *answer = admin_wait(c) ? c->answer : nullptr;
    c->finish = nullptr;
    c->answer = nullptr;
    return answer != nullptr;
}

json_t *lock_cancel(struct admin_call *c, enum disruption_kind kind)
{
    DISRUPTION(lock);
    json_t *data = admin_own(c, json_object());
    while (lock_read(c, &lock) && lock.kind && (!kind || lock.kind == kind)) {
        json_t *run = admin_own(c, disruption_record(&lock, lock.kind));
        if (run)
            disruption_end(run, "canceled", json_sprintf("canceled by %s", c->principal.name), lock.now_ms);
        if (!lock_commit(c, &lock, lock.kind, run))
            continue;
        if (!kind)
            json_object_set(data, "canceled", json_object_get(lock.held, "kind"));
        if (lock.kind == DISRUPTION_MAINTENANCE)
            admin_note(data,
                       json_sprintf("%s had the turn. It stays drained until a restart, or mailctl node undrain there.",
                                    json_get_text(lock.held, "name")));
        break;
    }
    return c->has_ended ? nullptr : data;
}

ADMIN_COROUTINE(status)
{
    DISRUPTION(lock);
    if (lock_read(c, &lock))
        admin_ok(c,
                 json_pack("{s:O?, s:O?, s:O?, s:O?}", "kind", json_object_get(lock.held, "kind"), "holder",
                           json_object_get(lock.held, "name"), "started_ms", json_object_get(lock.held, "started_ms"),
                           "deadline_ms", json_object_get(lock.held, "deadline_ms")));
}

ADMIN_COROUTINE(cancel)
{
    json_t *data = lock_cancel(c, DISRUPTION_NONE);
    if (data && json_object_update_missing_new(data, json_pack("{s:n}", "canceled")) == 0)
        admin_ok(c, json_incref(data));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(cluster_lock_status, 59, status,
    .name = "cluster lock status",
    .looks = true,
    .summary = "Show which restart, drill, maintenance or repack is running",
    .about = "Only one of them runs at a time, because each takes the cluster's disruption lock. KIND is `restart`, `drill`, "
             "`maintenance` or `repack`, and empty if the lock is free. HOLDER is the node that took it.\n\n"
             "At the deadline, a restart or drill that has not reached its next step fails, and a repack loses the lock. A "
             "maintenance turn stays, and raises the problem `maintenance-overdue`. A repack gives way to the other kinds.",
    .manual = "guide/failover.md",
    .examples = "mailctl cluster lock status\n",
    .columns = {{"kind", "KIND", ADMIN_TEXT}, {"holder", "HOLDER", ADMIN_TEXT}, {"started_ms", "SINCE", ADMIN_MOMENT},
                {"deadline_ms", "DEADLINE", ADMIN_MOMENT}},
    .route = {"GET", "/cluster/lock", "{kind:string|null, holder:string|null, started_ms:int|null, deadline_ms:int|null}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(cluster_lock_cancel, 59, cancel,
    .name = "cluster lock cancel",
    .zones = ZONE_NEED_ONE,
    .summary = "Cancel the running restart, drill, maintenance or repack",
    .about = "This frees the disruption lock. A node that is restarting, or away for a drill, returns by itself. A node in "
             "maintenance stays drained, and its work is not stopped. A repack stops, and begins again after its rest.",
    .manual = "guide/failover.md",
    .examples = "mailctl cluster lock cancel\n",
    .columns = {{"canceled", "CANCELED", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/cluster/lock/cancel", "{canceled:string|null}"},
    .access = {ADMINISTRATORS_ONLY})
