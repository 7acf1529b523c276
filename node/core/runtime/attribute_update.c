#include "node/core/runtime/attribute_update.h"

#include "base/clock.h"
#include "node/core/runtime/local_attributes.h"
#include "store/attribute_value.h"

enum { BARRIER_WAIT_MS = 10 * 1000 };

static void round_start(struct attribute_update *u);

static void finish(struct attribute_update *u, enum attribute_update_outcome outcome, int status)
{
    arena_close(&u->arena);
    u->done(u, outcome, status);
}

static void written(struct attribute_update *u, int status)
{
    if (status == 0)
        finish(u, ATTRIBUTE_UPDATE_DECIDED, u->decision);
    else if (status != ERR_CONFLICT)
        finish(u, ATTRIBUTE_UPDATE_FAILED, status);
    else if (u->rounds < u->rounds_max)
        round_start(u);
    else
        finish(u, ATTRIBUTE_UPDATE_CONTENDED, ERR_BUSY);
}

static void proposed(struct proposal *p, int status, const Merlion__Result *)
{
    written(container_of(p, struct attribute_update, proposal), status);
}

static void local_write(struct attribute_update *u)
{
    const ProtobufCBinaryData *value = &u->command.attributes_set->changes[0]->value;
    written(u, local_attribute_replace(u->owner.account, u->name, u->before, slice_make(value->data, value->len)));
}

static void round_decide(struct attribute_update *u)
{
    struct store_view *v;
    int rc = store_view_open(u->services->store, &v);
    if (rc) {
        finish(u, ATTRIBUTE_UPDATE_UNREADABLE, rc);
        return;
    }
    u->before = arena_copy(&u->arena, u->is_local ? local_attribute_get(v, &u->arena, u->owner.account, u->name)
                                                  : attribute_value(v, u->owner, u->name));
    u->command = (Merlion__Command)MERLION__COMMAND__INIT;
    u->decision = u->decide(u, v, u->before);
    store_view_close(&v);
    u->command.term = u->term;
    if (u->command.op_case == MERLION__COMMAND__OP__NOT_SET)
        finish(u, ATTRIBUTE_UPDATE_DECIDED, u->decision);
    else if (u->is_local)
        local_write(u);
    else
        proposal_send(&u->proposal, u->services->replication, u->home, &u->command, 0, proposed);
}

static void synced(struct task *t)
{
    struct attribute_update *u = container_of(t, struct attribute_update, barrier.task);
    if (u->barrier.status || !u->services->replication)
        finish(u, ATTRIBUTE_UPDATE_NO_QUORUM, ERR_UNAVAILABLE);
    else
        round_decide(u);
}

static void round_start(struct attribute_update *u)
{
    u->rounds++;
    arena_reset(&u->arena);
    if (u->synced && !u->is_local) {
        u->barrier = (struct read_barrier){
            .task.run = synced, .home = u->home, .deadline_ms = clock_steady_ms() + BARRIER_WAIT_MS};
        replication_read(u->services->replication, &u->barrier);
    } else if (u->services->replication) {
        round_decide(u);
    } else {
        finish(u, ATTRIBUTE_UPDATE_NO_QUORUM, ERR_UNAVAILABLE);
    }
}

void attribute_update_start(struct attribute_update *u)
{
    u->rounds = 0;
    u->arena = (struct arena){0};
    round_start(u);
}

Merlion__AttributesSet *attribute_update_overwrite(struct attribute_update *u, struct slice value)
{
    Merlion__AttributesSet *set = attributes_command(&u->arena, &u->command);
    attributes_command_add(&u->arena, set, u->owner, slice_str(u->name), value);
    return set;
}

Merlion__AttributesSet *attribute_update_write(struct attribute_update *u, struct slice value)
{
    Merlion__AttributesSet *set = attribute_update_overwrite(u, value);
    attribute_change_expect(&u->arena, set->changes[0], u->before);
    return set;
}
