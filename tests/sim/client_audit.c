/* A session's audit records (plan.audit): attached to any command, or sent alone, whatever the active format is. */
#include "tests/sim/client.h"

#include "store/audit.h"

enum { SHARED_IDS = 40 };
static const uint64_t SHARED_ID_BASE = (uint64_t)1 << 60;

void client_audit_event(Merlion__AuditEvent *e, uint64_t id)
{
    merlion__audit_event__init(e);
    e->id = id;
    e->time_ms = model.time_ms;
    e->outcome = (ProtobufCBinaryData){sizeof AUDIT_DONE - 1, (uint8_t *)AUDIT_DONE};
}

/* Sessions draw from the same few ids, as a node does that uploads its notes again. */
static void events_append(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__AuditAppend op = MERLION__AUDIT_APPEND__INIT;
    Merlion__AuditEvent events[2];
    client_audit_event(&events[0], SHARED_ID_BASE + sim_below(SHARED_IDS));
    client_audit_event(&events[1], SHARED_ID_BASE + sim_below(SHARED_IDS));
    op.events = (Merlion__AuditEvent *[]){&events[0], &events[1]};
    op.n_events = 2;
    command.op_case = MERLION__COMMAND__OP_AUDIT_APPEND;
    command.audit_append = &op;
    client_propose(c, &command, NULL);
}

static void retention_set(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Settings op = MERLION__SETTINGS__INIT;
    Merlion__Setting setting = MERLION__SETTING__INIT;
    setting.name = AUDIT_SETTING;
    setting.value = (ProtobufCBinaryData){sim_chance(300000), (uint8_t *)"0"};
    op.set = (Merlion__Setting *[]){&setting};
    op.n_set = 1;
    command.op_case = MERLION__COMMAND__OP_SETTINGS;
    command.settings = &op;
    client_propose(c, &command, NULL);
}

void client_audit(struct client *c)
{
    if (sim_chance(700000))
        events_append(c);
    else
        retention_set(c);
}
