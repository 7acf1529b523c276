/* mailctl node turn: takes, returns, shows and cancels the maintenance turn, which is a kind of the disruption lock
 * (node/core/cluster/disruption.h): the right to take one node's machine away, which merlion-maintain(8) holds during its work and
 * across a reboot. The lock's `state` is that of the member before its drain. Main loop. */
#include "base/clock.h"
#include "node/admin/cluster/lock.h"
#include "node/core/cluster/problems.h"
#include "node/core/cluster/stop_risks.h"
#include "node/core/runtime/installed.h"
#include "node/operations/readiness/readiness.h"

enum { POLL_MS = 250, DRAIN_MS = 20000, SETTLE_MS = 10000, EXPECT_MINUTES = 30, MINUTES_MAX = 10080 };

static bool has_turn(const struct disruption *lock)
{
    return lock->kind == DISRUPTION_MAINTENANCE && lock->is_own;
}

/* turn: NULL if it is free. */
static json_t *turn_describe(const json_t *turn, bool is_own)
{
    return json_pack("{s:O?, s:b, s:O?, s:O?}", "holder", json_object_get(turn, "name"), "self", is_own, "started_ms",
                     json_object_get(turn, "started_ms"), "deadline_ms", json_object_get(turn, "deadline_ms"));
}

ADMIN_COROUTINE(turn_status)
{
    DISRUPTION(lock);
    if (lock_read(c, &lock))
        admin_ok(c, turn_describe(lock.kind == DISRUPTION_MAINTENANCE ? lock.held : NULL, has_turn(&lock)));
}

/* Asks all members. NULL: the call has failed. */
static const struct member_status *self_get(struct admin_call *c)
{
    if (!admin_status_view(c))
        return NULL;
    const struct member_status *self = stop_member_find(&c->status, NULL);
    if (!self)
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "this node is joining or stopping");
    return self;
}

/* ---- taking ---- */

static json_t *config_try(const struct admin_call *c)
{
    struct err_detail said;
    return installed_run("--check-config", c->host->config->path, &said) ? json_string(said.text) : json_null();
}

/* Work in the turn usually ends in a restart, often without anybody watching. */
static bool can_start_again(struct admin_call *c)
{
    const char *why = json_string_value(admin_scan(c, config_try));
    if (!admin_view(c))
        return false;
    const struct node_configs all = readiness_configs(c->host->readiness);
    if (!why && all.n > 0 && all.nodes[0].file[0] && all.nodes[0].file_code == CONDITION_CONFIG_INVALID)
        why = all.nodes[0].file;
    if (why)
        admin_fail(c, ERR_CONFLICT, "correct that first", "this node might not come back: %s", why);
    return !why;
}

static bool is_safe(struct admin_call *c, const struct member_status *self)
{
    const struct stop_risks risks = stop_risks_now(c->host->services, &c->status, self);
    const char *risk = maintenance_risks_first(&risks);
    if (!risk || (risks.others_available && admin_arg_bool(&c->request, "allow_outage")))
        return true;
    return admin_refuse(c, ERR_CONFLICT,
                        risks.others_available ? "if this lasts, accept it with --allow-outage" : "see: mailctl status",
                        "it is not safe to stop %s. %s", self->name, risk);
}

/* Long transfers go on, and a stop of maild waits for them. A node may have nobody to hand the leadership to. */
static bool drain_await(struct admin_call *c)
{
    c->host->drain(c->host->node);
    for (const int64_t end_ms = clock_steady_ms() + DRAIN_MS; clock_steady_ms() < end_ms; admin_sleep(c, POLL_MS)) {
        const struct member_status *self = self_get(c);
        if (!self || ((!self->leader || c->status.n == 1) && self->load.connections == 0))
            return self != NULL;
    }
    return true;
}

ADMIN_COROUTINE(turn_take)
{
    const uint64_t minutes =
        admin_arg_given(&c->request, "expect") ? admin_arg_size(&c->request, "expect") : EXPECT_MINUTES;
    DISRUPTION(lock);
    if (minutes > MINUTES_MAX)
        admin_fail(c, ERR_INVALID, NULL, "--expect may be at most 7 days");
    while (lock_read(c, &lock) && (has_turn(&lock) || (lock_is_available(c, &lock) && can_start_again(c)))) {
        const struct member_status *self = self_get(c);
        if (!self || !is_safe(c, self))
            return;
        const json_int_t now_ms = admin_now_ms(c);
        json_t *turn = admin_own(
            c, has_turn(&lock) ? json_copy(lock.held)
                               : json_pack("{s:s, s:I}", "state", problems_member_state(self), "started_ms", now_ms));
        json_object_set_new(turn, "deadline_ms", json_integer(now_ms + (json_int_t)minutes * 60000));
        if (lock_commit(c, &lock, DISRUPTION_MAINTENANCE, turn) && drain_await(c))
            admin_ok(c, turn_describe(turn, true));
    }
}

/* ---- returning ---- */

/* A node that had a fault before its turn need not be better after it. The pause lets load balancers and self-tests notice it. */
static bool health_await(struct admin_call *c, const char *before)
{
    for (const int64_t end_ms = clock_steady_ms() + SETTLE_MS; clock_steady_ms() < end_ms;
         admin_sleep(c, 4 * POLL_MS)) {
        const struct member_status *self = self_get(c);
        if (!self)
            return false;
        const char *state = problems_member_state(self);
        if (strcmp(state, "ok") != 0 && strcmp(state, before) != 0)
            return admin_refuse(c, ERR_CONFLICT, "see: mailctl status", "%s is not healthy yet: %s", self->name, state);
    }
    return true;
}

ADMIN_COROUTINE(turn_return)
{
    DISRUPTION(lock);
    while (lock_read(c, &lock) && has_turn(&lock)) {
        if (!json_member_is(lock.held, "state", "draining"))
            c->host->undrain(c->host->node);
        if (health_await(c, json_get_text(lock.held, "state")) && lock_commit(c, &lock, DISRUPTION_MAINTENANCE, NULL))
            admin_ok(c, turn_describe(NULL, false));
    }
    turn_status_steps(c);
}

ADMIN_COROUTINE(turn_cancel)
{
    json_t *data = lock_cancel(c, DISRUPTION_MAINTENANCE);
    if (data && json_object_update_new(data, turn_describe(NULL, false)) == 0)
        admin_ok(c, json_incref(data));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define TURN_RESULT \
    .manual = "guide/failover.md", \
    .columns = {{"holder", "HOLDER", ADMIN_TEXT}, {"started_ms", "SINCE", ADMIN_MOMENT}, {"deadline_ms", "EXPECTED BY", ADMIN_MOMENT}}, \
    .access = {.flags = RULE_LOCAL}

ADMIN_OPERATION(node_turn_status, 1630, turn_status,
    .name = "node turn status",
    .looks = true,
    .summary = "Show which node has the maintenance turn",
    .about = "One node at a time has the turn, while `merlion-maintain` works on its machine. With --json, `self` says whether "
             "it is this one.",
    .examples = "mailctl node turn status\n",
    TURN_RESULT)

ADMIN_OPERATION(node_turn_take, 1631, turn_take,
    .name = "node turn take",
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .summary = "Take the maintenance turn, and drain this node",
    .about = "This is the first step of `merlion-maintain`, which also waits for the turn and moves the shared address. It exits "
             "with 5 while another node has the turn, while it is not safe to stop this one, and while its `maild.conf` or a "
             "certificate file would spoil a restart. With voters in two zones, a zone's only voter gets the turn, although "
             "mail is deferred while it is stopped.",
    .examples = "mailctl node turn take --expect 2h\n",
    .args = {{"expect", ADMIN_COUNT, .unit_s = 60, .help = "minutes until the problem maintenance-overdue is reported (default: 30)"},
             {"allow_outage", ADMIN_BOOL,
              .help = "also if the cluster cannot do without this node, such as the only one, once all others are available"}},
    TURN_RESULT)

ADMIN_OPERATION(node_turn_return, 1632, turn_return,
    .name = "node turn return",
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .summary = "Undrain this node, and give up its maintenance turn",
    .about = "This is the last step of `merlion-maintain`. The node must be `ok` for 10 seconds, or in the state that it had before. "
             "Otherwise it keeps the turn, and the exit status is 5. On a node without the turn, it does nothing.",
    .examples = "mailctl node turn return\n",
    TURN_RESULT)

ADMIN_OPERATION(node_turn_cancel, 1633, turn_cancel,
    .name = "node turn cancel",
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .summary = "Take the maintenance turn away from its holder",
    .about = "For a node that will not return soon. It stays drained, and its work is not stopped. Other nodes still get the turn "
             "only when it is safe to stop them.",
    .examples = "mailctl node turn cancel\n",
    TURN_RESULT)
