// What the screens for users, domains and access have in common.

import { Problem, call, can, session } from "../lib/api.js";
import { badge, button, card, facts, isForCommandLine, loaded, meter, notesOf, toast } from "../lib/components.js";
import { confirmAction, formDialog, inform } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { bytes } from "../lib/format.js";
import { readable } from "../lib/idn.js";
import { href } from "../lib/shell.js";

/** @typedef {import("../lib/dom.js").Content} Content */
/** @typedef {import("../lib/components.js").Tone} Tone */
/** @typedef {() => unknown} Reload */

/** The roles and their titles, from the least to the most powerful. */
export const ROLES = { "auditor": "Auditor", "helpdesk": "Helpdesk", "domain-administrator": "Domain administrator", "administrator": "Administrator" };

/** @type {Record<string, string>} */
export const PROTOCOLS = { imap: "IMAP", pop3: "POP3", submission: "Submission (SMTP)", managesieve: "ManageSieve", jmap: "JMAP", dav: "CalDAV and CardDAV" };
/** @type {Record<string, string>} */
const SWITCHES = { ...PROTOCOLS, webmail: "Webmail" };

/**
 * Like `can`, for an operation that lower roles may run only to look, or only on their own account.
 * @param {Api.Operation} operation
 * @param {keyof typeof ROLES} lowestRole
 * @returns {boolean}
 */
export function canAs(operation, lowestRole) {
  const order = Object.keys(ROLES);
  return can(operation) && order.indexOf(session().role) >= order.indexOf(lowestRole);
}

/**
 * All pages of a list.
 * @template {Api.Operation} Name
 * @template {keyof Api.Result<Name>} Key
 * @param {Name} operation
 * @param {Key} key the member of the result that has the rows
 * @param {Api.Args<Name>} [args]
 * @returns {Promise<Api.Row<Name, Key>[]>}
 */
export async function allRows(operation, key, args) {
  const rows = [];
  /** @type {unknown} */
  let after;
  do {
    const result = await call(operation, Object.assign({ after }, args));
    rows.push(.../** @type {Api.Row<Name, Key>[]} */ (result[key]));
    after = "after" in result && result.after;
  } while (after);
  return rows;
}

/** @returns {Promise<string[]>} the domains that the session may see, without domain aliases */
export async function domainNames() {
  return (await allRows("domain list", "domains")).filter(domain => !domain.alias_of).map(domain => domain.name);
}

/**
 * @template T
 * @param {Promise<T>} result
 * @returns {Promise<T | null>} null if there is no such object
 */
export function orMissing(result) {
  return result.catch(error => {
    if (error instanceof Problem && error.code === "notfound")
      return null;
    throw error;
  });
}

/**
 * A list of domains, whose choice is kept in the URL as #/SCREEN/DOMAIN. It stays hidden while there is nothing to choose.
 * @param {string} screen
 * @param {string | undefined} current
 * @param {(domain: string | undefined) => void} onChange
 * @returns {HTMLElement}
 */
export function domainFilter(screen, current, onChange) {
  const select = h("select", { "class": "filter", "aria-label": "Domain", "hidden": true });
  select.addEventListener("change", () => {
    history.replaceState(null, "", href(screen, select.value)); // navigating would take the focus from the list
    onChange(select.value || undefined);
  });
  domainNames().then(names => {
    select.append(new Option("All domains", ""), ...names.map(name => new Option(readable(name), name, false, name === current)));
    select.hidden = names.length < 2 && !current;
  }, () => {}); // the list below the filter reports the failure
  return select;
}

/**
 * @param {Api.Remarks} result
 * @returns {HTMLElement | false} its notes, without those that explain mailctl
 */
export function consoleNotes(result) {
  return notesOf({ ...result, notes: result.notes?.filter(note => note && !isForCommandLine(note)) });
}

/**
 * Confirms a change: in a dialog if the server has notes about it, otherwise briefly.
 * @param {Api.Remarks | undefined} result undefined if the user canceled
 * @param {string} done
 * @param {Reload} then
 */
export async function report(result, done, then) {
  if (!result)
    return;
  const notes = consoleNotes(result);
  if (notes)
    await inform(result.incomplete ? "Partly done" : done, notesOf({ notes: result.incomplete }), notes);
  else
    toast(done);
  await then();
}

/**
 * Runs a form in a dialog, and reports its result.
 * @param {Parameters<typeof formDialog>[0] & {done: string}} options
 * @param {Reload} then
 */
export async function edit({ done, ...options }, then) {
  await report(await formDialog(options), done, then);
}

/**
 * Asks before a destructive action, and reports its result.
 * @param {Parameters<typeof confirmAction>[0] & {done: string}} options
 * @param {Reload} then
 */
export async function destroy({ done, ...options }, then) {
  await report(await confirmAction(options), done, then);
}

/**
 * @param {Record<string, [string, Tone]>} states the text and tone of each state
 * @param {string} state
 * @returns {HTMLElement}
 */
export function stateBadge(states, state) {
  const [text, tone] = states[state] ?? [state, "neutral"];
  return badge(text, tone);
}

/**
 * @param {string} owner
 * @param {{used: number, quota: number}} usage with `used` and `quota` in bytes
 * @returns {HTMLElement}
 */
export function storage(owner, { used, quota }) {
  return h("div", { class: "storage" }, quota ? `${bytes(used)} of ${bytes(quota)}` : bytes(used), quota > 0 && meter(`Storage of ${owner}`, used, quota));
}

/**
 * @param {Content} text
 * @returns {HTMLElement}
 */
export function muted(text) {
  return h("span", { class: "muted" }, text);
}

/**
 * A table cell of two lines.
 * @param {Content} main
 * @param {Content} detail
 * @returns {Content}
 */
export function twoLines(main, detail) {
  return [h("div", {}, main), detail ? h("div", { class: "help" }, detail) : null];
}

/**
 * The protocols of a user or a domain.
 * @param {"user protocols" | "domain protocols"} operation
 * @param {{address: string} | {name: string}} owner the argument that names the user or domain
 * @param {boolean} editable
 * @returns {HTMLElement}
 */
export function protocolsCard(operation, owner, editable) {
  const level = operation.split(" ")[0];
  /** @type {[string, string][]} */
  const options = [["default", level === "user" ? "As in the domain" : "Default (on)"], ["on", "On"], ["off", "Off"]];
  const area = loaded(async () => {
    const protocols = (await call(operation, owner)).protocols;
    return facts(protocols.map(({ protocol, state, set_by }) => [SWITCHES[protocol], [
      state === "on" ? badge("On", "good") : badge("Off"),
      level === "user" && set_by === "domain" && muted(" for the whole domain"),
      set_by in PROTOCOLS && muted(` as ${PROTOCOLS[set_by]}`),
    ]]));
  });
  async function change() {
    const protocols = (await call(operation, owner)).protocols;
    await edit({
      title: "Protocols",
      description: "Turning a protocol off closes the sessions that use it.",
      fields: protocols.map(({ protocol, state, set_by }) =>
        ({ name: protocol, label: SWITCHES[protocol], type: "select", options, value: set_by === level ? state : "default" })),
      submit: "Save",
      onSubmit: values => call(operation, { ...owner, ...values }),
      done: "Saved the protocols.",
    }, area.reload);
  }
  return card({ title: "Protocols", actions: editable && button("Change", change, { small: true, label: "Change protocols" }) }, area);
}

/**
 * The networks from which a user, or the users of a domain, may log in.
 * @param {"user networks" | "domain networks"} operation
 * @param {{address: string} | {name: string}} owner the argument that names the user or domain
 * @param {boolean} editable
 * @returns {HTMLElement}
 */
export function networksCard(operation, owner, editable) {
  /** @type {Record<string, string>} */
  const labels = { ...PROTOCOLS, all: "All logins", web: "Webmail, self-service and console" };
  const area = loaded(async () => {
    const [all, ...others] = (await call(operation, owner)).protocols;
    return facts([all, ...others.filter(row => row.networks.join() !== all.networks.join())].map(({ protocol, networks, set_by }, i, rows) => [
      i === 0 && rows.length > 1 ? "By default" : labels[protocol],
      [{ any: "From anywhere", none: "From nowhere" }[networks[0]] ?? networks.join(", "), "address" in owner && set_by === "domain" && muted(" for the whole domain")],
    ]));
  });
  async function change() {
    const rows = (await call(operation, owner)).protocols;
    await edit({
      title: "Allowed networks",
      description: "Enter addresses and networks such as 192.0.2.0/24, or \"any\" or \"none\". A protocol's list overrides the first one, and a user's lists " +
        "override the domain's. A login from elsewhere is refused like a wrong password.",
      fields: rows.map(({ protocol, own }) => ({ name: protocol, label: labels[protocol], value: own.join(", ") })),
      submit: "Save",
      onSubmit: values => call(operation, { ...owner, ...Object.fromEntries(rows.map(({ protocol }) => [protocol, [values[protocol] || "default"]])) }),
      done: "Saved the networks.",
    }, area.reload);
  }
  return card({ title: "Allowed networks", actions: editable && button("Change", change, { small: true, label: "Change allowed networks" }) }, area);
}

/**
 * A card of actions with consequences, each with an explanation. There is none if the session may take no action.
 * @param {string} title
 * @param {([string, HTMLElement] | false)[]} actions
 * @returns {HTMLElement | false}
 */
export function actionsCard(title, actions) {
  return actions.some(Boolean) && card({ title }, actions.map(action => action && h("div", { class: "action" }, muted(action[0]), action[1])));
}
