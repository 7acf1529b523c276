/* The operator's confirmation of a clock jump. Main loop. */
#include "node/admin/admin.h"
#include "node/core/cluster/setting.h"

#include <inttypes.h>
#include <stdio.h>

enum { LOOK_MS = 100, LOOKS_MAX = 150 };

static void acceptance_await(struct admin_call *c)
{
    struct replication *r = c->host->services->replication;
    if (replication_clock_jump_ms(r) == 0)
        admin_ok(c, json_pack("{s:I}", "time_ms", (json_int_t)replication_clock_ms(r)));
    else if (c->tries++ < LOOKS_MAX)
        admin_later(c, LOOK_MS, acceptance_await);
    else
        admin_fail(c, ERR_TIMEOUT, "see: mailctl status",
                   "the leader has not accepted the time: the clocks may have jumped again");
}

static void confirmation_committed(struct admin_call *c)
{
    json_decref(c->answer);
    c->answer = NULL;
    acceptance_await(c);
}

/* The setting names the time, so that it confirms no later jump. */
static void confirmation_propose(struct admin_call *c)
{
    struct replication *r = c->host->services->replication;
    struct setting_command confirm;
    char median[24];
    if (replication_clock_jump_ms(r) == 0) {
        acceptance_await(c);
        return;
    }
    (void)snprintf(median, sizeof median, "%" PRId64, replication_median_ms(r));
    setting_command(&confirm, CLOCK_CONFIRMED_SETTING, slice_str(median));
    c->finish = confirmation_committed;
    admin_propose(c, &confirm.command, "time", "see: mailctl status");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(clock_confirm, 56, confirmation_propose,
    .name = "cluster confirm-time",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .summary = "Confirm that the clocks are right after a jump",
    .about = "When the nodes' clocks jump, or all nodes were off for more than a day, `mailctl status` reports it, and "
             "the cluster does not count the skipped time. If the clocks are wrong, correct them instead of running "
             "this command.\n\n"
             "After the confirmation, whatever is due by the clocks happens at once and cannot be undone: leavers are "
             "removed, users who were removed earlier are erased, retained mail and old audit records are deleted, "
             "scheduled mail is sent, and expired mail in the queue bounces if its next attempt fails. "
             "Without a jump, the command changes nothing.",
    .manual = "runbooks/clock-jump.md",
    .examples = "mailctl cluster confirm-time --preview\n"
                "mailctl cluster confirm-time\n",
    .destroys = "the retained mail and the records that are due by the clocks",
    .confirm = "Trust the clocks?",
    .preview = PREVIEW(clock_jump),
    .columns = {{"time_ms", "TIME", ADMIN_MOMENT}},
    .route = {"POST", "/cluster/confirm-time", "{time_ms:int}"},
    .access = {.flags = RULE_SENSITIVE})
