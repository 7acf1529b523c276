// A user's deleted mail, and restoring it.

import { call } from "../lib/api.js";
import { button, card, empty, isForCommandLine, loaded, notesOf, page, stack, table, toast } from "../lib/components.js";
import { formDialog } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { bytes, count, number, time } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { periodField } from "./periods.js";
import { canAs } from "./shared.js";

const ROWS_MAX = 200;

/**
 * @param {Api.Result<"undelete">} result
 * @returns {number}
 */
function messagesOf(result) {
  return result.mail.reduce((sum, mailbox) => sum + mailbox.messages, 0);
}

/**
 * @param {Api.Args<"undelete">} criteria
 * @returns {HTMLElement}
 */
function deletedMail(criteria) {
  const notes = stack();
  const list = loaded(async reload => {
    const restore = async (/** @type {Api.Args<"undelete">} */ more) => {
      const result = await call("undelete", { ...criteria, ...more, only: "mail" }, { onProgress() {} });
      toast(`Restored ${count(messagesOf(result), "message")}.`);
      fill(notes, notesOf({ notes: result.notes?.filter(note => !isForCommandLine(note)) }));
      await reload();
    };
    // A role that may restore mail without seeing its subjects gets the totals.
    const detailed = canAs("undelete list", "domain-administrator");
    const result = detailed
      ? await call("undelete list", { ...criteria, only: "mail", limit: ROWS_MAX })
      : await call("undelete", { ...criteria, only: "mail", dry_run: true });
    const total = "matched" in result ? result.matched : messagesOf(result);
    const restoreAll = () => formDialog({
      title: `Restore ${total > 0 ? count(total, "message") : count(result.folders.length, "folder")}?`,
      fields: [{ name: "to", label: "Into folder", help: "Leave empty to return each message to its original folder." }],
      submit: "Restore",
      onSubmit: restore,
    });
    if (total + result.folders.length === 0)
      return empty("No deleted mail matches", "Deleted mail is retained for a limited time. A backup may have older mail.");
    const [noun, action] = criteria.discarded ? ["discarded message", "Restore discarded mail"] : ["deleted message", "Restore all"];
    return card({ title: `${count(total, noun)} of ${criteria.user}`, actions: button(action, restoreAll, { kind: "primary" }) },
      result.folders.length > 0 && h("p", {}, `Deleted folders: ${result.folders.slice(0, ROWS_MAX).join(", ")}`),
      "matched" in result ? table("Deleted mail", [
        { title: "Deleted", cell: item => time(item.deleted_ms) },
        { title: criteria.discarded ? "Reason" : "Folder", cell: item => criteria.discarded ? item.reason : item.mailbox },
        { title: "From", cell: item => item.from },
        { title: "Subject", cell: item => item.subject },
        { title: "Size", kind: "number", cell: item => bytes(item.size) },
        { title: "Actions", kind: "actions", cell: item => item.message_id &&
          button("Restore", () => restore({ message: item.message_id, mailbox: item.mailbox }), { small: true, label: `Restore ${item.subject ?? ""}` }) },
      ], result.mail) : table("Deleted mail", [
        { title: "Folder", cell: item => item.mailbox },
        { title: "Messages", kind: "number", cell: item => number(item.messages) },
      ], result.mail),
      "matched" in result && result.matched > result.shown && h("p", { class: "help" }, `The latest ${number(result.shown)} are shown.`));
  });
  return stack(notes, list);
}

/** @type {import("../lib/shell.js").Screen} */
export const deletedScreen = {
  id: "deleted",
  title: "Deleted mail",
  needs: "undelete",
  shown: () => canAs("undelete", "helpdesk"),
  render([user]) {
    const results = stack(user ? deletedMail({ user, discarded: false }) : empty("Choose a user to see their deleted mail"));
    return page({ title: "Deleted mail", description: "Restored messages return with their flags and dates, and a folder with its subfolders." },
      card({}, form({
        inline: true,
        fields: [{ name: "user", label: "User", type: "email", required: true, value: user }, { name: "mailbox", label: "Folder", placeholder: "All folders" },
          periodField("Deleted", ""), { name: "discarded", label: "Discarded by filters", type: "checkbox" }],
        submit: "Show",
        onSubmit: criteria => fill(results, deletedMail({ ...criteria, discarded: Boolean(criteria.discarded) })),
      })),
      results);
  },
};
