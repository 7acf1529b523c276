// The latest backups and their outcomes. Taking one needs a node's file system, so that is left to mailctl.

import { call } from "../lib/api.js";
import { badge, card, copyable, empty, loaded, notesOf, notice, page, table } from "../lib/components.js";
import { duration, number, time } from "../lib/format.js";

/** @typedef {import("../lib/api.js").Data} Data */

const OVERDUE_MS = 2 * 24 * 3600 * 1000;

/**
 * @param {Data[]} runs the newest first
 * @returns {HTMLElement | false}
 */
function summary(runs) {
  const last = runs.find(run => run.kind === "backup" && run.outcome === "ok");
  if (!last)
    return runs.length > 0 && notice("danger", "No complete backup is on record.");
  const age = Date.now() - last.time_ms;
  return notice(age > OVERDUE_MS ? "warning" : "good", `The last complete backup was taken ${duration(age)} ago, on ${last.node}.`);
}

/** @type {import("../lib/shell.js").Screen} */
export const backupsScreen = {
  id: "backups",
  title: "Backups",
  needs: "backup status",
  render: () => page({ title: "Backups", description: "The latest backups and verifications of all nodes." },
    loaded(async () => {
      const result = await call("backup status");
      return [notesOf(result), summary(result.backups), card({}, table("Backups", [
        { title: "Time", kind: "nowrap", cell: run => time(run.time_ms) },
        { title: "Node", kind: "nowrap", cell: run => run.node },
        { title: "Kind", kind: "nowrap", cell: run => run.kind },
        { title: "Outcome", cell: run => [badge(run.outcome, run.outcome === "ok" ? "good" : "danger"), " ", run.error] },
        { title: "Directory", cell: run => run.folder },
        { title: "Messages", kind: "number", cell: run => typeof run.messages === "number" && number(run.messages) },
      ], result.backups, empty("No backup is on record", "Replication does not protect against the loss of the whole cluster.")))];
    }),
    card({ title: "Take a backup", description: "A backup is written to a directory of a node, so it is started on that node." },
      copyable("mailctl backup /var/lib/merlion-backup --keep 14", "command"))),
};
