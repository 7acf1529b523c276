// Restoring the user's own deleted mail.

import { call, reword } from "../lib/api.js";
import { button, card, empty, loaded, page, row, searchBox, stack, table, toast } from "../lib/components.js";
import { formDialog } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { t } from "../lib/i18n.js";
import { comparable } from "../lib/idn.js";
import { folderName, me } from "./common.js";

const FETCHED_MAX = 2000; // the most that the server lists
const SHOWN_MAX = 100;

/** @param {Api.Args<"undelete">} criteria */
async function restore(criteria) {
  const full = t("Your mailbox is too full to restore everything. Make room, then try again.");
  const folders = (await call("undelete", { user: me(), only: "mail", ...criteria }, { onProgress() {} }).catch(reword({ quota: full, messages: full }))).mail;
  const total = folders.reduce((sum, folder) => sum + folder.messages, 0);
  const place = criteria.to ?? (folders.length === 1 && folderName(folders[0].mailbox));
  toast(!total ? t("No messages were restored.") : !place ? t("Restored {count} message.|Restored {count} messages.", { count: total }) :
    t("Restored {count} message to the folder “{place}”.|Restored {count} messages to the folder “{place}”.", { count: total, place }));
}

/**
 * Messages have no id of their own, and a Message-ID may be missing or repeated.
 * @param {Api.Row<"undelete list", "mail">} item
 * @returns {Api.Args<"undelete">} the narrowest criteria that select it
 */
function criteriaOf(item) {
  const [since, until] = [0, 1000].map(ms => `${new Date(item.deleted_ms + ms).toISOString().slice(0, 19)}Z`);
  return { mailbox: item.mailbox, message: item.message_id || undefined, since, until, discarded: item.reason !== "deleted" };
}

/** @returns {Promise<boolean>} */
function restoreMany() {
  return formDialog({
    title: t("Restore many messages"),
    fields: [
      { name: "since", label: t("Deleted#when"), type: "select", options: [["1h", t("In the last hour")], ["1d", t("In the last 24 hours")], ["7d", t("In the last 7 days")], ["", t("At any time")]] },
      { name: "to", label: t("Into folder"), value: t("Restored"), help: t("Leave empty to put each message back where it was.") },
    ],
    submit: t("Restore"),
    onSubmit: restore,
  });
}

/**
 * @param {Api.Row<"undelete list", "mail">[]} items
 * @param {string} query
 * @param {() => Promise<void>} reload
 * @returns {HTMLElement}
 */
function results(items, query, reload) {
  const found = items.filter(item => comparable(`${item.from}\n${item.subject}\n${item.mailbox}`).includes(comparable(query)));
  const subject = (/** @type {Api.Row<"undelete list", "mail">} */ item) => item.subject || t("(no subject)");
  return stack(table(t("Deleted mail"), [
    { title: t("Subject"), cell: subject },
    { title: t("From"), cell: item => item.from },
    { title: t("Folder"), cell: item => item.reason === "deleted" ? folderName(item.mailbox) : item.reason === "blocked" ? t("Blocked sender") : t("Discarded by a filter") },
    { title: t("Deleted#when"), kind: "nowrap", cell: item => time(item.deleted_ms) },
    { title: t("Actions"), kind: "actions", cell: item => button(t("Restore"), () => restore(criteriaOf(item)).then(reload), { small: true, label: t("Restore {subject}", { subject: subject(item) }) }) },
  ], found.slice(0, SHOWN_MAX), empty(t("No deleted mail matches your search"))),
  found.length > SHOWN_MAX && h("p", { class: "help" }, t("The latest {count} are shown. Search to find others.", { count: SHOWN_MAX })));
}

/** @type {import("../lib/shell.js").Screen} */
export const deletedScreen = {
  id: "deleted",
  title: t("Deleted mail"),
  render() {
    let query = "";
    return page({ title: t("Deleted mail"), description: t("Get back mail that is no longer in your trash. It returns to the folder that it was deleted from.") },
      loaded(async reload => {
        // Discarded mail is fetched apart and listed last, so that a flood of it hides nothing.
        const listed = (/** @type {boolean} */ discarded) => call("undelete list", { user: me(), only: "mail", limit: FETCHED_MAX, discarded });
        const [deleted, discarded, user] = await Promise.all([listed(false), listed(true), call("user show", { address: me() })]);
        const mail = [...deleted.mail, ...discarded.mail], matched = deleted.matched + discarded.matched;
        const days = parseInt(user.retention, 10);
        const retention = days ? t("Deleted mail can be restored for {count} day.|Deleted mail can be restored for {count} days.", { count: days }) :
          t("Your organization does not keep deleted mail.");
        if (matched === 0)
          return card({}, empty(t("There is no deleted mail to restore"), retention));
        const list = stack(results(mail, query, reload));
        const search = searchBox(t("Search by subject, sender or folder"), text => fill(list, results(mail, query = text, reload)));
        search.querySelector("input")?.setAttribute("value", query);
        return card({ title: t("{count} deleted message|{count} deleted messages", { count: matched }), description: days > 0 && retention,
          actions: button(t("Restore many"), async () => await restoreMany() && reload()) },
          row(search), list,
          deleted.matched > deleted.shown && h("p", { class: "help" }, t("The search covers the latest {count}. “Restore many” also reaches older ones.", { count: deleted.shown })));
      }));
  },
};
