// The latest backups and restore drills. They take long and may need a node's file system, so starting one is left to mailctl.

import { call } from "../lib/api.js";
import { badge, card, copyable, empty, facts, loaded, notesOf, notice, page, table } from "../lib/components.js";
import { duration, number, time } from "../lib/format.js";

const DIRECTORY_RUN = "mailctl backup run /var/lib/merlion-backup --keep 14";
const DAY_MS = 24 * 3600 * 1000;
const BACKUP_OVERDUE_MS = 1.5 * DAY_MS;
const DRILL_OVERDUE_MS = 40 * DAY_MS;

/**
 * @param {Api.Result<"backup status">} result
 * @returns {(HTMLElement | false)[]}
 */
function summary({ backups, backup_age_ms: backupAge, drill_age_ms: drillAge, drill_error: drillError, backup_damage: damage }) {
  if (backupAge === null)
    return [backups.length > 0 && notice("danger", "No complete backup is on record.")];
  return [
    notice(backupAge > BACKUP_OVERDUE_MS ? "warning" : "good", `The last complete backup was taken ${duration(backupAge)} ago.`),
    Boolean(damage) && notice("danger", `A backup found damage: ${damage}.`),
    Boolean(drillError) && notice("danger", `The last restore drill failed: ${drillError}.`),
    typeof drillAge === "number"
      ? notice(drillAge > DRILL_OVERDUE_MS || drillError ? "warning" : "good", `A restore drill last passed ${duration(drillAge)} ago.`)
      : notice("warning", "No restore drill has proven this backup yet."),
  ];
}

/**
 * @param {NonNullable<Api.Result<"backup status">["bucket"]>} bucket
 * @returns {HTMLElement}
 */
function bucketCard(bucket) {
  return card({ title: "Backup bucket" }, facts([
    ["Destination", bucket.destination],
    ["State", badge(bucket.state, ["idle", "running"].includes(bucket.state) ? "good" : "danger")],
    ["Next backup", bucket.next_ms ? time(bucket.next_ms) : bucket.state !== "running" && "Not scheduled"],
  ]));
}

/** @type {import("../lib/shell.js").Screen} */
export const backupsScreen = {
  id: "backups",
  title: "Backups",
  needs: "backup status",
  render: () => page({ title: "Backups", description: "The latest backups, verifications and restore drills. To restore a user's folders, open the user's Mail tab." },
    loaded(async () => {
      const result = await call("backup status");
      return [notesOf(result), summary(result), result.bucket && bucketCard(result.bucket), card({}, table("Backups", [
        { title: "Time", kind: "nowrap", cell: run => time(run.time_ms) },
        { title: "Node", kind: "nowrap", cell: run => run.node },
        { title: "Kind", kind: "nowrap", cell: run => run.kind },
        { title: "Outcome", cell: run => [badge(run.outcome, run.outcome === "ok" ? "good" : "danger"), " ", run.error] },
        { title: "Destination", cell: run => run.destination ?? run.folder },
        { title: "Messages", kind: "number", cell: run => typeof run.messages === "number" && number(run.messages) },
      ], result.backups, empty("No backup is on record", "Replication does not protect against the loss of the whole cluster."))),
      card({ title: "Take a backup and prove it", description: "Run these commands on a node. An encrypted backup needs its key file, so keep that outside the cluster." },
        copyable(result.bucket ? "mailctl backup run" : DIRECTORY_RUN + (result.backup_age_ms === null ? " --key-to /root/storage.key" : ""), "backup command"),
        copyable("mailctl backup drill", "drill command"))];
    })),
};
