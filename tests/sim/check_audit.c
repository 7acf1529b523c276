/* The audit log in the model (plan.audit). The retention period is a year or 0, so nothing that was recorded may ever expire. */
#include "tests/sim/check_model.h"

#include "base/err.h"
#include "store/audit.h"

#include <limits.h>

static struct expected {
    uint64_t id;
    bool refused;
} * records;
static size_t record_n;
static bool is_off;

static void record_add(uint64_t id, bool refused)
{
    records = mem_realloc(records, (record_n + 1) * sizeof *records);
    records[record_n++] = (struct expected){id, refused};
}

static bool has_id(uint64_t id)
{
    for (size_t i = 0; i < record_n; i++)
        if (records[i].id == id)
            return true;
    return false;
}

void model_audit_run(const Merlion__Command *c, const Merlion__Result *r)
{
    bool active = check_format() >= STORE_FORMAT_AUDIT;
    bool was_off = is_off;
    if (c->op_case == MERLION__COMMAND__OP_SETTINGS && r->status == 0 &&
        strcmp(c->settings->set[0]->name, AUDIT_SETTING) == 0)
        is_off = c->settings->set[0]->value.len > 0;
    if (c->op_case == MERLION__COMMAND__OP_AUDIT_APPEND) {
        model_expect(&(struct run){c, r, 0}, active ? 0 : ERR_VERSION, "audit records");
        for (size_t i = 0; active && !is_off && i < c->audit_append->n_events; i++)
            if (!has_id(c->audit_append->events[i]->id))
                record_add(c->audit_append->events[i]->id, false);
    }
    if (c->audit && active && !(was_off && is_off))
        record_add(c->audit->id, r->status != 0);
}

void check_audit_same(struct store_view *v)
{
    struct audit_check check = {0};
    struct audit_record r;
    unsigned host = sim_host_index(sim_host_now());
    if (store_audit_check(v, &check, UINT_MAX) != 0 || check.first != 1 || check.next != record_n + 1)
        sim_fail(&sim_counts.lost,
                 "host %u: the audit log is intact from %llu to before %llu, and should have %zu records", host,
                 (unsigned long long)check.first, (unsigned long long)check.next, record_n);
    for (size_t i = 0; i < record_n; i++)
        if (store_audit_get(v, i + 1, &r) != 0 || r.id != records[i].id ||
            slice_eq(r.outcome, SLICE_LITERAL(AUDIT_DONE)) == records[i].refused)
            sim_fail(&sim_counts.lost, "host %u: audit record %zu is not that of the log", host, i + 1);
}
