/* mailctl node read-only. It needs no quorum. Main loop. */
#include "node/operations/readiness/read_only.h"

#include "node/admin/admin.h"

static void node_read_only(struct admin_call *c)
{
    struct services *s = c->host->services;
    if (!admin_needs_member(c))
        return;
    if (!c->request.verb->looks)
        read_only_turn_off(s->read_only.control, strcmp(c->request.verb->name, "node read-only off") == 0);
    const char *why_not = read_only_why_not(s->read_only.control);
    admin_ok(c, json_pack("{s:b, s:o, s:s?}", "serving", !why_not, "as_of_ms",
                          why_not ? json_null() : json_integer(s->read_only.as_of_ms), "why_not", why_not));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define READ_ONLY_COLUMNS {{"serving", "SERVING", ADMIN_TEXT}, {"as_of_ms", "AS OF", ADMIN_MOMENT}, {"why_not", "WHY NOT", ADMIN_TEXT}}

ADMIN_OPERATION(node_read_only, 1625, node_read_only,
    .name = "node read-only",
    .looks = true,
    .summary = "Show whether this node lets users read without a quorum",
    .about = "With the setting `quorum_loss.read`, a node that has lost the quorum lets users read the mail that it has. It does "
             "not see what the other nodes change meanwhile, such as a lock or a new password.",
    .manual = "runbooks/quorum-loss.md",
    .examples = "mailctl node read-only\n",
    .columns = READ_ONLY_COLUMNS,
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(node_read_only_off, 1626, node_read_only,
    .name = "node read-only off",
    .zones = ZONE_NEED_NONE,
    .summary = "Stop this node's read-only service, and close its connections",
    .about = "That holds until a lost quorum has returned, or until `mailctl node read-only on`. With a quorum, it applies to "
             "the next loss. Another survivor takes over, so run it on each.",
    .manual = "runbooks/quorum-loss.md",
    .examples = "mailctl node read-only off\n",
    .columns = READ_ONLY_COLUMNS,
    .destroys = NOTHING,
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(node_read_only_on, 1627, node_read_only,
    .name = "node read-only on",
    .zones = ZONE_NEED_NONE,
    .summary = "Undo node read-only off",
    .about = "It does not override the setting `quorum_loss.read`, nor the other conditions.",
    .manual = "runbooks/quorum-loss.md",
    .examples = "mailctl node read-only on\n",
    .columns = READ_ONLY_COLUMNS,
    .destroys = NOTHING,
    .access = {.flags = RULE_LOCAL})
