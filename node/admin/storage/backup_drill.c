/* mailctl backup drill. */
#include "node/admin/storage/backup_flow.h"
#include "node/transfer/backup/drill.h"

static void drill_work(struct flow *f)
{
    const struct drill_order o = {.destination = f->destination, .scratch = f->scratch, .point = flow_arg(f, "point")};
    f->status = drill_run(f->services, &o, &f->place, &f->job, &f->answer, &f->e);
    if (f->status == ERR_NOSPACE)
        f->hint = "free some disk space, or run the drill on another node";
}

static void drill(struct admin_call *c)
{
    flow_begin(c, drill_work, NULL);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* Result: {point, passed, messages, bytes, lost, salvaged, restore_ms, losses_file, notes}. */
ADMIN_OPERATION(backup_drill, 1275, drill,
    .name = "backup drill",
    .barrier = BARRIER_IF_POSSIBLE,
    .fails_unless = "passed",
    .looks = true,
    .summary = "Prove that a backup can be restored",
    .about = "Restores a restore point's metadata into a temporary directory, and reads and checks every message without "
             "keeping it. That includes cold mail to which the point only refers. The drill sends no mail, and writes to "
             "no backup and no bucket. The node needs free space for the metadata, and twice `disk_reserve_mb`.\n\n"
             "LOST counts the message bodies that a restore would lose; `drill-losses.csv` in the node's data directory lists "
             "their messages. SALVAGED counts those that are damaged in the backup, but intact elsewhere. MIN RESTORE TIME is "
             "the time that reading everything and restoring the metadata took. A restore also writes the messages to "
             "disk: if the backup is on a fast disk or network, expect three to five times as long.\n\n"
             "The exit status is 1 if anything is lost or damaged. `mailctl status` shows the outcome, unless --point is "
             "given. To run drills regularly, set `backup.drill_days`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup drill\nmailctl backup drill /var/lib/merlion-backup --point 20261218T030000Z\n",
    .args = {{"folder", ADMIN_PATH, .positional = true,
              .help = "the backup directory (default: the backup bucket, or else this node's last directory)"},
             BACKUP_POINT},
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"passed", "PASSED", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"bytes", "READ", ADMIN_BYTES},
                {"lost", "LOST", ADMIN_NUMBER},
                {"salvaged", "SALVAGED", ADMIN_NUMBER},
                {"restore_ms", "MIN RESTORE TIME", ADMIN_DURATION}},
    .access = {.flags = RULE_LOCAL})
