// A user's lists, shares and rights, and all else that refers to the user.

import { call, can } from "../lib/api.js";
import { badge, card, empty, facts, loaded, notice, table } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { count, number, time } from "../lib/format.js";
import { href } from "../lib/shell.js";
import { ROLES, muted } from "./shared.js";

/** @typedef {import("../lib/dom.js").Content} Content */

const NAMES_SHOWN = 5;

/** @type {Record<string, [title: string, screen?: string]>} in the order in which they are shown */
const KINDS = {
  "alias": ["Other address", "aliases"],
  "list": ["Member of", "aliases"],
  "indirect-list": ["Indirect member of", "aliases"],
  "list-sender": ["May send to", "aliases"],
  "list-send-as": ["May send as the list", "aliases"],
  "share-received": ["Has access to", "users"],
  "send-as-received": ["May send as", "users"],
  "share-given": ["Shares mail with", "users"],
  "calendar-group-share": ["Shares a calendar with"],
  "send-as-given": ["Lends the address to", "users"],
  "forward": ["Gets the forwarded mail of", "users"],
  "catch-all": ["Catch-all of", "domains"],
  "role": ["Role"],
  "token": ["Made the API token"],
  "allowed-sender": ["On the allow list of"],
  "blocked-sender": ["On the block list of"],
  "spoofing-exception": ["A spoofing exception of"],
  "script": ["In a Sieve script of"],
  "setting": ["In the setting"],
};

/** @type {Record<string, string>} what becomes of a place that loses its last entry */
const EMPTIED = {
  "alias": "will reject mail",
  "list-sender": "no sender left",
  "catch-all": "will have none",
  "forward": "forwarding ends",
  "setting": "needs a new value",
};

/**
 * @param {Api.Row<"user references", "references">} reference
 * @returns {string}
 */
function nameOf({ kind, name }) {
  return kind === "role" ? ROLES[/** @type {keyof typeof ROLES} */ (name)] ?? name : name;
}

/**
 * @param {Api.Row<"user references", "references">} reference
 * @returns {Content}
 */
function detailOf({ kind, detail }) {
  if (kind === "indirect-list")
    return detail.startsWith("*@") ? "as a user of the domain" : `through ${detail}`;
  if (kind.startsWith("share-"))
    return { all: "full access", read: "read only" }[/** @type {"all" | "read"} */ (detail)] ?? detail;
  return kind === "script" && detail;
}

/**
 * @param {string} address
 * @param {(references: Api.Row<"user references", "references">[], result: Api.Result<"user references">) => Content} show
 * @returns {HTMLElement}
 */
function referencesArea(address, show) {
  return loaded(async () => {
    const result = await call("user references", { address });
    const { references, truncated } = result;
    const order = Object.keys(KINDS);
    references.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
    return [[show(references, result)].flat(2), truncated && notice("warning", `Only the first ${number(references.length)} are shown.`)];
  });
}

/**
 * For the user's page.
 * @param {string} address
 * @returns {HTMLElement | false}
 */
export function referencesCard(address) {
  const title = "Lists, shares and rights";
  /** @type {import("../lib/components.js").Column<Api.Row<"user references", "references">>[]} */
  const columns = [
    { title: "Relation", cell: ({ kind }) => KINDS[kind]?.[0] ?? kind },
    { title: "Name", cell: reference => {
      const screen = KINDS[reference.kind]?.[1];
      const detail = detailOf(reference);
      return [screen ? h("a", { href: href(screen, reference.name) }, reference.name) : nameOf(reference), detail ? muted([" · ", String(detail)]) : null];
    } },
  ];
  return can("user references") &&
    card({ title }, referencesArea(address, references => table(title, columns, references, empty("No lists, shares or rights"))));
}

/**
 * @param {Api.Row<"user references", "references">[]} group references of one kind
 * @returns {Content}
 */
function namesOf(group) {
  const lines = group.map(reference => h("div", {}, nameOf(reference), " ",
    reference.on_removal === "stays" ? badge("stays") : reference.on_removal === "emptied" && EMPTIED[reference.kind] && badge(EMPTIED[reference.kind], "warning")));
  return lines.length > NAMES_SHOWN ? [...lines.slice(0, NAMES_SHOWN), h("details", {}, h("summary", {}, `${number(lines.length - NAMES_SHOWN)} more`), lines.slice(NAMES_SHOWN))] : lines;
}

/**
 * @param {Api.Result<"user references">} result
 * @returns {HTMLElement | false}
 */
function meetingsNotice({ meetings, meeting_count: total }) {
  if (total === null)
    return notice("warning", "The user's meetings cannot be read now.");
  const next = [...meetings].sort((a, b) => a.next_ms - b.next_ms).slice(0, NAMES_SHOWN);
  return total > 0 && notice("warning", h("p", { class: "strong" }, `The user organizes ${count(total, "future meeting")}.`),
    next.map(({ next_ms: ms, recurring, attendees }) => h("div", {}, `${time(ms)}${recurring ? ", recurring" : ""}, ${count(attendees, "attendee")}`)),
    h("p", {}, "After the removal, guests keep them, and nobody can change or cancel them. Offboarding can hand them over or cancel them."));
}

/**
 * For the dialogs that remove a user, now or later.
 * @param {string} address
 * @returns {HTMLElement | false}
 */
export function referencesSummary(address) {
  return can("user references") && referencesArea(address, (references, result) => {
    const meetings = meetingsNotice(result);
    const kinds = [...new Set(references.map(({ kind }) => kind))];
    return kinds.length === 0 ? meetings || muted("Nothing else refers to this user.") : [
      meetings,
      h("p", { class: "strong" }, "These end when the user is removed:"),
      facts(kinds.map(kind => [KINDS[kind]?.[0] ?? kind, namesOf(references.filter(reference => reference.kind === kind))])),
    ];
  });
}
