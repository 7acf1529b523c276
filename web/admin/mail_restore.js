// Restores a user's folders from a backup.

import { call } from "../lib/api.js";
import { button, empty, loaded, notice, row } from "../lib/components.js";
import { dialog } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { bytes, count, number, time } from "../lib/format.js";
import { field, form } from "../lib/forms.js";
import { consoleNotes } from "./shared.js";

/**
 * @param {Api.Row<"backup list", "points">} point its name is a time such as 20261218T030000Z
 * @returns {[string, string]}
 */
function pointOption({ point, damaged }) {
  const ms = Date.parse(point.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, "$1-$2-$3T$4:$5:$6Z"));
  return [point, `${Number.isNaN(ms) ? point : time(ms, true)}${damaged ? " (damaged)" : ""}`];
}

/**
 * @param {Api.Result<"backup restore">} result
 * @returns {import("../lib/dom.js").Content}
 */
function outcome(result) {
  const { restored, present } = result;
  return [
    notice(restored + present > 0 ? "good" : "warning", `Restored ${count(restored, "message")}.`,
      present > 0 && ` Already there: ${number(present)}.`),
    consoleNotes(result),
  ];
}

/**
 * @param {Api.Args<"backup restore">} args the user and the source
 * @param {AbortSignal} signal
 * @param {() => void} close
 * @returns {Promise<import("../lib/dom.js").Content>}
 */
async function restoreForm(args, signal, close) {
  const { points } = await call("backup list", { source: args.source });
  const status = h("div", { class: "stack", role: "status" });
  const onProgress = (/** @type {Api.Progress} */ { what = "restoring", bodies, bytes: size = 0 }) => fill(status, h("progress", { "aria-label": "Restore" }),
    h("p", { class: "help" }, `${what[0].toUpperCase()}${what.slice(1)}: ${bodies ? `${count(bodies, "message")}, ` : ""}${bytes(size)}`));
  if (points.length === 0)
    return [empty("This backup has no restore point yet"), row(button("Close", close))];
  return [form({
    fields: [
      { name: "point", label: "Restore point", type: "select", options: points.map(pointOption).reverse() },
      { name: "mailbox", label: "Folder", placeholder: "All folders", help: "Its name at that time, such as Projects/2026. Its subfolders are included." },
      { name: "to", label: "Into folder", help: "Leave empty to return the mail to where it was." },
    ],
    submit: "Restore",
    actions: button("Close", close),
    async onSubmit(values) {
      onProgress({ what: "starting", bytes: 0 });
      try {
        fill(status, outcome(await call("backup restore", { ...args, ...values }, { onProgress, signal })));
        status.scrollIntoView({ block: "nearest" });
      } catch (error) {
        fill(status);
        if (!signal.aborted)
          throw error;
      }
    },
  }), status];
}

/**
 * Closing the dialog stops the restore.
 * @param {string} user
 */
export async function restoreMail(user) {
  const sources = (await call("backup sources")).sources;
  const readable = sources.filter(item => item.readable);
  const elsewhere = sources.filter(item => !item.readable).map(item => `${item.source} on ${item.node}`);
  const stopped = new AbortController();
  await dialog(`Restore mail of ${user}`, close => {
    const hint = elsewhere.length > 0 && h("p", { class: "help" }, `Missing, or readable only on another node: ${elsewhere.join(", ")}.`);
    if (readable.length === 0)
      return [empty("This node can read no backup"), hint, row(button("Close", close))];
    const source = field({ name: "source", label: "Backup", type: "select",
      options: readable.map(item => [item.source, item.node ? `${item.source} on ${item.node}` : "The backup bucket"]) });
    const area = loaded(() => restoreForm({ user, source: source.read() }, stopped.signal, close));
    source.control.addEventListener("change", area.reload);
    return [h("p", {}, "Missing mail is added, and nothing is overwritten. Closing this dialog stops the restore."), source.element, hint, area];
  });
  stopped.abort();
}
