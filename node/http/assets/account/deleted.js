// Restoring the user's own deleted mail.

import { call, reword } from "../lib/api.js";
import { button, card, empty, loaded, page, row, searchBox, stack, table, toast } from "../lib/components.js";
import { formDialog } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { count, number, time } from "../lib/format.js";
import { comparable } from "../lib/idn.js";
import { folderName, me } from "./common.js";

/** @typedef {import("../lib/api.js").Data} Data */

const FETCHED_MAX = 2000; // the most that the server lists
const SHOWN_MAX = 100;

/** @param {Data} criteria */
async function restore(criteria) {
  const full = "Your mailbox is too full to restore everything. Make room, then try again.";
  /** @type {Data[]} */
  const folders = (await call("undelete", { user: me(), ...criteria }, { onProgress() {} }).catch(reword({ quota: full, messages: full }))).mail;
  const total = folders.reduce((sum, folder) => sum + folder.messages, 0);
  const place = criteria.to ?? (folders.length === 1 && folderName(folders[0].mailbox));
  toast(total ? `Restored ${count(total, "message")}${place ? ` to the folder “${place}”` : ""}.` : "No messages were restored.");
}

/**
 * Messages have no id of their own, and a Message-ID may be missing or repeated.
 * @param {Data} item
 * @returns {Data} the narrowest criteria that select it
 */
function criteriaOf(item) {
  const [since, until] = [0, 1000].map(ms => new Date(item.deleted_ms + ms).toISOString().slice(0, 19));
  return { mailbox: item.mailbox, message: item.message_id || undefined, since, until };
}

/** @returns {Promise<boolean>} */
function restoreMany() {
  return formDialog({
    title: "Restore many messages",
    fields: [
      { name: "since", label: "Deleted", type: "select", options: [["1h", "In the last hour"], ["1d", "In the last 24 hours"], ["7d", "In the last 7 days"], ["", "At any time"]] },
      { name: "to", label: "Into folder", value: "Restored", help: "Leave empty to put each message back where it was." },
    ],
    submit: "Restore",
    onSubmit: restore,
  });
}

/**
 * @param {Data[]} items
 * @param {string} query
 * @param {() => Promise<void>} reload
 * @returns {HTMLElement}
 */
function results(items, query, reload) {
  const found = items.filter(item => comparable(`${item.from}\n${item.subject}\n${item.mailbox}`).includes(comparable(query)));
  const subject = (/** @type {Data} */ item) => item.subject || "(no subject)";
  return stack(table("Deleted mail", [
    { title: "Subject", cell: subject },
    { title: "From", cell: item => item.from },
    { title: "Folder", cell: item => folderName(item.mailbox) },
    { title: "Deleted", kind: "nowrap", cell: item => time(item.deleted_ms) },
    { title: "Actions", kind: "actions", cell: item => button("Restore", () => restore(criteriaOf(item)).then(reload), { small: true, label: `Restore ${subject(item)}` }) },
  ], found.slice(0, SHOWN_MAX), empty("No deleted mail matches your search")),
  found.length > SHOWN_MAX && h("p", { class: "help" }, `The latest ${SHOWN_MAX} are shown. Search to find others.`));
}

/** @type {import("../lib/shell.js").Screen} */
export const deletedScreen = {
  id: "deleted",
  title: "Deleted mail",
  render() {
    let query = "";
    return page({ title: "Deleted mail", description: "Get back mail that is no longer in your trash. It returns to the folder that it was deleted from." },
      loaded(async reload => {
        const [{ mail, matched }, user] = await Promise.all([call("undelete list", { user: me(), limit: FETCHED_MAX }), call("user show", { address: me() })]);
        const days = parseInt(user.retention, 10);
        const retention = days ? `Deleted mail can be restored for ${count(days, "day")}.` : "Your organization does not keep deleted mail.";
        if (matched === 0)
          return card({}, empty("There is no deleted mail to restore", retention));
        const list = stack(results(mail, query, reload));
        const search = searchBox("Search by subject, sender or folder", text => fill(list, results(mail, query = text, reload)));
        search.querySelector("input")?.setAttribute("value", query);
        return card({ title: count(matched, "deleted message"), description: days > 0 && retention, actions: button("Restore many", async () => await restoreMany() && reload()) },
          row(search), list,
          matched > mail.length && h("p", { class: "help" }, `The search covers the latest ${number(mail.length)}. “Restore many” also reaches older ones.`));
      }));
  },
};
