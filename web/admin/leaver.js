// The leaver action: its dialog, and the card on a leaver's page.

import { call, can } from "../lib/api.js";
import { badge, button, card, facts, notice, row } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { downloadMail } from "./mail_download.js";
import { referencesSummary } from "./references.js";
import { edit, muted } from "./shared.js";

/** @typedef {import("./shared.js").Reload} Reload */

/** @type {Record<string, string>} */
const DELETION_WAITS = {
  "hold": "The deletion waits until the legal hold is released.",
  "export": "The deletion waits for a complete export of the mail.",
  "confirmation": "The deletion waits until you confirm that the downloaded archive is saved.",
  "new-mail": "The deletion waits for another export, because mail has arrived or moved since the last one began. Refuse new mail first.",
  "directory": "The deletion waits until the user's directory entry is disabled or removed.",
  "restore": "The account was restored after its deletion was due. To delete it, choose a new date.",
};

/**
 * @param {string | undefined} day the value of a date field
 * @returns {string} the end of that day in the browser's time zone, as a time in UTC; or "never"
 */
export function endOfDay(day) {
  return day ? `${new Date(`${day}T23:59:59`).toISOString().slice(0, 19)}Z` : "never";
}

/**
 * @param {number | null | undefined} ms
 * @returns {string | undefined} the value for a date field
 */
function dayOf(ms) {
  return ms ? new Date(ms - new Date(ms).getTimezoneOffset() * 60000).toISOString().slice(0, 10) : undefined;
}

/**
 * Makes the user a leaver, or changes what was ordered. A date is sent only if it was changed.
 * @param {Api.User} user
 * @param {Reload} reload
 */
export function leave({ address, leaver }, reload) {
  const unchanged = leaver && "Empty: unchanged.";
  const days = { until: dayOf(leaver?.until_ms), delete_after: dayOf(leaver?.delete_ms) };
  return edit({
    title: leaver ? `Change the offboarding of ${address}` : `Offboard ${address}`,
    description: !leaver && [
      "All access ends at once, and the user leaves their lists. Their own forward, reply and filters stop. You can undo this until the account is deleted.",
      can("user references") && h("details", {}, h("summary", {}, "Lists, shares and rights"), referencesSummary(address)),
    ],
    fields: [
      { name: "hand_to", label: "Hand the mailbox to", type: "email", help: unchanged || "A colleague, who sees it next to their own until the deletion. To keep it for good, use Make shared instead." },
      { name: "hand_meetings_to", label: "Hand future meetings to", type: "email", help: "A colleague, who becomes their organizer. Private meetings are canceled. This cannot be undone." },
      { name: "cancel_meetings", label: "Cancel future meetings", type: "checkbox" },
      { name: "forward", label: "Forward new mail to", type: "email", help: unchanged || "The mailbox keeps a copy." },
      { name: "reply", label: "Automatic reply", type: "textarea", help: unchanged },
      { name: "until", label: "Last day of forward and reply", type: "date", value: days.until, help: "Empty: as long as the account exists." },
      { name: "delete_after", label: "Delete the account after", type: "date", value: days.delete_after, help: "Empty: never. A legal hold delays the deletion." },
      { name: "export", label: "Do not delete before the mail is exported", type: "checkbox", value: leaver?.export },
      { name: "delete_handed", label: "Delete handed-over mail without an export", type: "checkbox", value: leaver?.delete_handed },
    ],
    submit: leaver ? "Save" : "Offboard",
    kind: leaver ? "primary" : "danger", // a change gets the question of its preview
    onSubmit: values => call("user leave", {
      ...values,
      address,
      forward: values.forward && [values.forward],
      until: values.until === days.until ? undefined : endOfDay(values.until),
      delete_after: values.delete_after === days.delete_after ? undefined : endOfDay(values.delete_after),
      no_export: !values.export,
    }).then(result => ({ ...result, notes: result.warnings })), // the card shows what the other notes say
    done: leaver ? "Saved the offboarding." : `Offboarded ${address}.`,
  }, reload);
}

/**
 * @param {string} address
 * @param {Reload} reload
 */
function reinstate(address, reload) {
  return edit({
    title: `Reinstate ${address}?`,
    description: "This cancels the deletion and the handover. The user gets back their lists, forward, reply and filters, and logs in as before.",
    fields: [],
    submit: "Reinstate",
    onSubmit: () => call("user reinstate", { address }),
    done: `Reinstated ${address}.`,
  }, reload);
}

/**
 * @param {Api.Leaver} user
 * @param {Reload} reload
 * @returns {import("../lib/dom.js").Content} the state of the export, and what to do next
 */
function exportState({ address, leaver, state }, reload) {
  if (leaver.exported_ms)
    return [badge("Complete", "good"), " ", time(leaver.exported_ms)];
  const download = async () => await downloadMail(address) && reload();
  const confirm = () => edit({
    title: "Is the archive saved?",
    description: `Check that the download of ${time(leaver.downloaded_ms)} is stored safely and opens. After the deletion, it may be the only copy.`,
    fields: [],
    submit: "It is saved",
    onSubmit: () => call("user leave", { address, export_saved: true }).then(() => ({})),
    done: "The export is complete.",
  }, reload);
  const refuse = () => edit({
    title: `Refuse new mail for ${address}?`,
    description: "It bounces to its senders, so the forward and the automatic reply end too. An export then stays complete.",
    fields: [],
    submit: "Refuse mail",
    kind: "danger",
    onSubmit: () => call("user lock", { address, refuse_mail: true }),
    done: "New mail is refused.",
  }, reload);
  return row(badge(leaver.downloaded_ms ? "Not confirmed" : "Needed", "warning"),
    leaver.downloaded_ms && can("user leave") && button("Confirm the download", confirm, { small: true }),
    state !== "locked" && can("user lock") && button("Refuse new mail", refuse, { small: true }),
    can("user download") && button("Download the mail", download, { small: true }));
}

/**
 * @param {Api.Leaver} user
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
export function leaverCard(user, reload) {
  const { address, leaver } = user;
  const until = () => leaver.until_ms ? muted(` until ${time(leaver.until_ms)}`) : "";
  const actions = [
    can("user leave") && button("Change offboarding", () => leave(user, reload), { small: true }),
    can("user reinstate") && button("Reinstate user", () => reinstate(address, reload), { small: true }),
  ];
  return card({ title: "Leaver", description: "This user has left, and cannot log in." },
    leaver.state !== "left" && notice("neutral", "A change is in progress. The cluster completes it by itself."),
    leaver.deletion_waits_for && notice("warning", DELETION_WAITS[leaver.deletion_waits_for]),
    facts([
      ["Left", time(leaver.since_ms)],
      ["Mailbox handed to", leaver.handed_to.join(", ") || muted("Nobody")],
      ["Forward", leaver.forwards && user.forward ? [user.forward.join(", "), until()] : muted("None")],
      ["Automatic reply", leaver.replies ? ["On", until()] : muted("None")],
      ["Taken off lists", leaver.lists.join(", ") || muted("None")],
      Boolean(leaver.export || leaver.exported_ms) && ["Export", exportState(user, reload)],
      ["Deleted after", time(leaver.delete_ms) || muted("Not scheduled")],
    ]), actions.some(Boolean) && row(actions));
}
