/* The operator's confirmation of a clock jump. Main loop. */
#include "node/admin/steps.h"
#include "node/core/cluster/setting.h"

#include <inttypes.h>
#include <stdio.h>

enum { LOOK_MS = 100, LOOKS_MAX = 150 };

/* The setting names the time, so that it confirms no later jump. False: the call has ended. */
static bool confirmation_commit(struct admin_call *c)
{
    struct setting_command confirm;
    char median[24];
    (void)snprintf(median, sizeof median, "%" PRId64, replication_median_ms(c->host->services->replication));
    setting_command(&confirm, CLOCK_CONFIRMED_SETTING, slice_str(median));
    return admin_commit(c, &confirm.command, "time", "see: mailctl status");
}

ADMIN_COROUTINE(clock_confirm)
{
    const struct services *s = c->host->services;
    if (replication_clock_jump_ms(s->replication) != 0 && !confirmation_commit(c))
        return;
    for (unsigned looks = 0; replication_clock_jump_ms(s->replication) != 0; looks++)
        if (looks == LOOKS_MAX || admin_sleep(c, LOOK_MS)) {
            admin_fail(c, ERR_TIMEOUT, "see: mailctl status",
                       "the leader has not accepted the time: the clocks may have jumped again");
            return;
        }
    admin_ok(c, json_pack("{s:I}", "time_ms", (json_int_t)admin_now_ms(c)));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(clock_confirm, 56, clock_confirm,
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
