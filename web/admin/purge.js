// Search in many accounts, and purge what was found. #/search/TIME searches for the phishing report of that time.

import { Problem, call, can } from "../lib/api.js";
import { button, card, empty, loaded, notesOf, notice, page, stack, table } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { count, time } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { messageButtons } from "./junk.js";
import { periodField } from "./periods.js";
import { twoLines } from "./shared.js";

/** @typedef {Api.Row<"phishing list", "reports">} Report */

const ROWS_MAX = 200;

/**
 * @param {Api.Remarks} result
 * @returns {HTMLElement | false} its notes, without those that are about mailctl's options and commands
 */
function warningsOf(result) {
  return notesOf({ notes: result.notes?.filter(note => !/ --\w/.test(note)) });
}

/**
 * @param {Api.Args<"mail purge">} criteria
 * @param {HTMLElement} results
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
async function purge(criteria, results, signal) {
  const preview = await call("mail purge", { ...criteria, dry_run: true }, { onProgress() {}, signal }).catch(error => {
    if (!(criteria.events && error instanceof Problem && error.code === "version"))
      throw error;
  });
  if (!preview) // the upgrade is not finalized; the notes will say that events stay
    return purge({ ...criteria, events: false }, results, signal);
  const progress = h("p", { class: "help", role: "status" });
  /** @type {Api.Result<"mail purge"> | undefined} */
  const result = await confirmAction({
    title: `Purge ${count(preview.messages, "message")}?`,
    description: [h("p", {}, `They are removed from the mailboxes of ${count(preview.users, "user")}, and retained like other deleted mail.`), warningsOf(preview), progress],
    submit: "Purge",
    action: () => call("mail purge", criteria, { onProgress: ({ bodies }) => fill(progress, `${count(bodies ?? 0, "message")} so far…`) }),
  });
  if (!result)
    return;
  const undo = async () => {
    const undone = await call("undelete matching", { ...criteria, since: undefined, purge: result.purge }, { onProgress() {} });
    fill(results, notice("good", h("p", { role: "status" }, `Restored ${count(undone.restored, "message")}.`)), warningsOf(undone));
  };
  fill(results, warningsOf(result), notice("good", h("p", { role: "status" }, `Purged ${count(result.purged, "message")}.`),
    result.purge && can("undelete matching") && button("Undo", undo, { small: true })));
}

/** @type {import("../lib/shell.js").Screen} */
export const purgeScreen = {
  id: "search",
  title: "Search and purge",
  needs: "mail search",
  render([reportTime], signal) {
    const results = stack(empty("Find a message in every mailbox", "For example, phishing mail that must be removed."));
    const search = async (/** @type {FormValues} */ { scope, ...values }) => {
      const criteria = { ...values, ...(scope?.includes("@") ? { user: [scope] } : { domain: scope }) };
      const result = await call("mail search", { ...criteria, limit: ROWS_MAX }, { onProgress() {}, signal });
      const found = result.mail.length;
      const selective = values.from || values.subject || values.text || values.message_id;
      const title = found >= ROWS_MAX || result.after ? `The first ${count(found, "message")}` : count(found, "message");
      const actions = selective && can("mail purge") && button("Purge all matches", () => purge({ ...criteria, broad: true, events: true }, results, signal), { kind: "danger" });
      fill(results, warningsOf(result), found === 0 ? empty("No message matches") : card({ title, actions }, table("Matching messages", [
        { title: "User", cell: item => twoLines(item.user, item.mailbox) },
        { title: "Received", cell: item => time(item.received_ms) },
        { title: "Message", cell: item => twoLines(item.subject, item.from) },
        { title: "Actions", kind: "actions", cell: messageButtons },
      ], result.mail)));
    };
    const criteriaForm = (/** @type {Report | undefined} */ report) => form({
      inline: true,
      fields: [
        { name: "from", label: "From", type: "email", placeholder: "Address or @domain", value: report?.from },
        { name: "subject", label: "Subject contains", value: report?.subject },
        { name: "text", label: "Text contains" },
        { name: "message_id", label: "Message-ID", type: "email", value: report?.from && report.subject ? undefined : report?.message_id },
        { name: "scope", label: "User or domain", type: "email", placeholder: "All" },
        periodField("Received", report ? "" : "7d"),
      ],
      submit: "Search",
      onSubmit: search,
    });
    const formArea = h("div", {}, criteriaForm(undefined));
    const find = (/** @type {Report} */ report) => fill(formArea, criteriaForm(report)).querySelector("form")?.requestSubmit();
    async function reportList() {
      const result = await call("phishing list", {}, { signal });
      const linked = result.reports.find(report => String(report.reported_ms) === reportTime);
      if (linked)
        find(linked);
      return stack(reportTime && !linked && notice("warning", "This report is no longer listed, or is not from one of your domains."), warningsOf(result),
        result.reports.length > 0 && card({ title: "Reported as phishing" }, table("Reported messages", [
          { title: "Reported", cell: report => twoLines(time(report.reported_ms), report.user) },
          { title: "Message", cell: report => twoLines(report.subject, report.from) },
          { title: "Actions", kind: "actions", cell: report => button("Find copies", () => find(report), { small: true, label: `Find copies of ${report.subject}` }) },
        ], result.reports.sort((a, b) => b.reported_ms - a.reported_ms))));
    }
    return page({ title: "Search and purge", description: "A message must match all criteria. Each search is recorded in the audit log." },
      card({}, formArea), results, loaded(reportList));
  },
};
