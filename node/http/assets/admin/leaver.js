// The leaver action: its dialog, and the card on a leaver's page.

import { call, can } from "../lib/api.js";
import { badge, button, card, facts, notice, row } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { href } from "../lib/shell.js";
import { referencesSummary } from "./references.js";
import { edit, muted } from "./shared.js";

/** @typedef {import("../lib/api.js").Data} Data */
/** @typedef {import("./shared.js").Reload} Reload */

/** @type {Record<string, string>} */
const DELETION_WAITS = {
  hold: "The deletion waits until the legal hold is released.",
  export: "The deletion waits for a complete export of the mail.",
  directory: "The deletion waits until the user's directory entry is disabled or removed.",
  restore: "The account was restored after its deletion was due. To delete it, choose a new date.",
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
 * @param {Data} user the result of "user show"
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
      { name: "hand_to", label: "Hand the mailbox to", type: "email", help: unchanged || "A colleague, who sees it next to their own until the deletion." },
      { name: "forward", label: "Forward new mail to", type: "email", help: unchanged || "The mailbox keeps a copy." },
      { name: "reply", label: "Automatic reply", type: "textarea", help: unchanged },
      { name: "until", label: "Last day of forward and reply", type: "date", value: days.until, help: "Empty: as long as the account exists." },
      { name: "delete_after", label: "Delete the account after", type: "date", value: days.delete_after, help: "Empty: never. A legal hold delays the deletion." },
      { name: "export", label: "Do not delete before the mail is exported", type: "checkbox", value: leaver?.export },
    ],
    submit: leaver ? "Save" : "Offboard",
    kind: "danger",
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
 * @param {Data} user the result of "user show" for a leaver
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
export function leaverCard(user, reload) {
  const { address, leaver } = user;
  const until = () => leaver.until_ms ? muted(` until ${time(leaver.until_ms)}`) : "";
  const exported = leaver.exported_ms ? [badge("Complete", "good"), " ", time(leaver.exported_ms)]
    : [badge("Not yet", "warning"), " ", h("a", { href: href("users", address, "mail") }, "Download the mail")];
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
      (leaver.export || leaver.exported_ms) && ["Export", exported],
      ["Deleted after", time(leaver.delete_ms) || muted("Not scheduled")],
    ]), actions.some(Boolean) && row(actions));
}
