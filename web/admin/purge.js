// Search in many accounts, and purge what was found. #/search/TIME searches for the phishing report of that time.

import { call, can } from "../lib/api.js";
import { button, card, empty, loaded, notesOf, notice, page, stack, table } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { count, time } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { messageButtons } from "./junk.js";
import { periodField } from "./periods.js";
import { allRows, twoLines } from "./shared.js";

/** @typedef {Api.Row<"phishing list", "reports">} Report */

const ROWS_MAX = 200;
const kindOf = (/** @type {Api.Remarks} */ result) => result.incomplete ? "warning" : "good";

/**
 * @param {Api.Remarks} result
 * @returns {HTMLElement | false} its notes, without those that are about mailctl's options and commands
 */
function warningsOf(result) {
  return notesOf({ notes: [...result.incomplete ?? [], ...result.notes?.filter(note => !/ --\w/.test(note)) ?? []] });
}

/**
 * @param {Api.Args<"mail purge">} criteria
 * @param {AbortSignal} signal
 * @returns {Promise<Api.Result<"mail purge"> | undefined>} undefined if the user cancels
 */
async function purge(criteria, signal) {
  const preview = await call("mail purge", { ...criteria, dry_run: true }, { onProgress() {}, signal });
  const progress = h("p", { class: "help", role: "status" });
  return confirmAction({
    title: `Purge ${count(preview.messages, "message")}?`,
    description: [h("p", {}, `They are removed from the mailboxes of ${count(preview.users, "user")}, and only undoing the purge brings them back.`), warningsOf(preview), progress],
    submit: "Purge",
    action: () => call("mail purge", criteria, { onProgress: ({ bodies }) => fill(progress, `${count(bodies ?? 0, "message")} so far…`) }),
  });
}

/**
 * @param {(criteria: Api.Args<"undelete matching">) => Promise<void>} undo
 * @returns {Promise<HTMLElement | false>}
 */
async function pastPurges(undo) {
  const purges = await allRows("mail purge list", "purges");
  const ask = (/** @type {Api.Row<"mail purge list", "purges">} */ item) => confirmAction({
    title: "Undo this purge?",
    description: `Its messages and events return to their users. It selected: ${item.criteria}`,
    submit: "Restore",
    action: () => undo({ purge: item.purge }),
  });
  return purges.length > 0 && card({ title: "Purges that can be undone" }, table("Past purges", [
    { title: "Purged", cell: item => twoLines(time(item.time_ms), item.who) },
    { title: "Criteria", cell: item => item.criteria },
    { title: "Removed", cell: item => item.messages === undefined ? "Running or interrupted" :
      twoLines(`${count(item.messages, "message")} of ${count(item.users ?? 0, "user")}`, count(item.events ?? 0, "event")) },
    { title: "Actions", kind: "actions", cell: item => button("Undo purge", () => ask(item), { small: true, label: `Undo purge of ${time(item.time_ms)}` }) },
  ], purges));
}

/** @type {import("../lib/shell.js").Screen} */
export const purgeScreen = {
  id: "search",
  title: "Search and purge",
  needs: "mail search",
  render([reportTime], signal) {
    const results = stack(empty("Find a message in every mailbox", "For example, phishing mail that must be removed."));
    /** @returns {Promise<void>} */
    const undo = async (/** @type {Api.Args<"undelete matching">} */ criteria) => {
      const undone = await call("undelete matching", criteria, { onProgress() {} });
      fill(results, notice(kindOf(undone), h("p", { role: "status" }, `Restored ${count(undone.restored, "message")}.`)), warningsOf(undone));
      void past.reload();
    };
    const past = loaded(() => pastPurges(undo));
    const purgeAll = async (/** @type {Api.Args<"mail purge">} */ criteria) => {
      const result = await purge(criteria, signal);
      if (!result)
        return;
      // Until the upgrade is finalized, the ID is a range of the log, which needs the criteria.
      const which = { ...(result.purge?.includes("-") && criteria), since: undefined, purge: result.purge };
      fill(results, warningsOf(result), notice(kindOf(result), h("p", { role: "status" }, `Purged ${count(result.purged, "message")}.`),
        result.purge && button("Undo", () => undo(which), { small: true })));
      void past.reload();
    };
    const search = async (/** @type {FormValues} */ { scope, ...values }) => {
      const criteria = { ...values, ...(scope?.includes("@") ? { user: [scope] } : { domain: scope }) };
      const result = await call("mail search", { ...criteria, limit: ROWS_MAX }, { onProgress() {}, signal });
      const found = result.mail.length;
      const selective = values.from || values.subject || values.text || values.message_id;
      const title = found >= ROWS_MAX || result.after ? `The first ${count(found, "message")}` : count(found, "message");
      const actions = selective && can("mail purge") && button("Purge all matches", () => purgeAll(criteria), { kind: "danger" });
      fill(results, warningsOf(result), card({ title, actions }, table("Matching messages", [
        { title: "User", cell: item => twoLines(item.user, item.held ? `${item.mailbox}: ${item.purge ? "purged" : "deleted"}, retained by legal hold` : item.mailbox) },
        { title: "Received", cell: item => time(item.received_ms) },
        { title: "Message", cell: item => twoLines(item.subject, item.from) },
        { title: "Actions", kind: "actions", cell: messageButtons },
      ], result.mail, empty("No message matches", "A purge also removes the events of invitations that users have deleted."))));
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
      card({}, formArea), results, past, loaded(reportList));
  },
};
