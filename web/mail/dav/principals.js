// The user's own principal (RFC 5397), and the search for colleagues and rooms (RFC 3744).

import { Problem } from "../../lib/api.js";
import { t } from "../../lib/i18n.js";
import { davXml, propfind } from "./client.js";
import { findAll, hrefsOf, prop, textOf, x } from "./xml.js";

/** @typedef {{href: string, name: string, address: string, addresses: string[], isRoom: boolean, policy: import("../calendar/model/booking.js").Policy}} Principal addresses are in lower case, without "mailto:" */
/** @typedef {Principal & {homes: {calendar: string, addressbook: string}, inbox: string, outbox: string}} Self */

const PROPERTIES = ["D:displayname", "C:calendar-user-address-set", "C:calendar-user-type", "M:room"];
const PLACES = ["C:calendar-home-set", "CR:addressbook-home-set", "C:schedule-inbox-URL", "C:schedule-outbox-URL"];

/** @type {Promise<Self> | undefined} */
let discovery;

/**
 * @param {Element} response
 * @returns {Principal}
 */
function principalOf(response) {
  const addresses = hrefsOf(response, "C:calendar-user-address-set").filter(uri => /^mailto:/i.test(uri)).map(uri => uri.slice(7).toLowerCase());
  const [address = ""] = addresses;
  const isRoom = ["ROOM", "RESOURCE"].includes(textOf(response, "C:calendar-user-type"));
  const policy = { booking: textOf(response, "M:booking"), capacity: Number(textOf(response, "M:capacity")), maxMinutes: Number(textOf(response, "M:max-minutes")) };
  return { href: textOf(response, "D:href"), name: textOf(response, "D:displayname") || address, address, addresses, isRoom, policy };
}

/** @returns {Promise<Self>} */
async function findSelf() {
  const [root] = await propfind("/dav/", ["D:current-user-principal"]);
  const [response] = await propfind(hrefsOf(root, "D:current-user-principal")[0], [...PROPERTIES, ...PLACES]);
  const [calendar, addressbook, inbox, outbox] = PLACES.map(name => hrefsOf(response, name)[0]);
  return { ...principalOf(response), homes: { calendar, addressbook }, inbox, outbox };
}

/** @returns {Promise<Self>} from memory after the first success */
export function discover() {
  return discovery ??= findSelf().catch(error => {
    discovery = undefined;
    throw [403, 404, 405, 501].includes(error.status) ?
      new Problem(403, "disabled", t("Calendars and contacts are not available for this login. Ask your administrator.")) : error;
  });
}

/** @returns {Promise<boolean>} false if DAV is switched off. An outage is thrown */
export function isDavAvailable() {
  return discover().then(() => true, error => error.code === "disabled" ? false : Promise.reject(error));
}

/** @param {string} href */
export async function getPrincipal(href) {
  return principalOf((await propfind(href, PROPERTIES))[0]);
}

/**
 * @param {string[]} names of properties, of which one must contain the text
 * @param {string} text
 * @param {AbortSignal} [signal]
 */
async function search(names, text, signal) {
  const body = x("D:principal-property-search", { test: "anyof" },
    names.map(name => x("D:property-search", {}, prop([name]), x("D:match", {}, text))), prop(PROPERTIES));
  const root = await davXml("REPORT", "/dav/principals/", { body, headers: { Depth: "0" }, signal });
  return findAll(root, "D:response").map(principalOf).filter(principal => principal.address);
}

/**
 * @param {string} text a part of a name or an address
 * @param {AbortSignal} [signal]
 * @returns {Promise<Principal[]>} people and rooms
 */
export function searchPrincipals(text, signal) {
  return search(["D:displayname", "C:calendar-user-address-set"], text, signal);
}

export function listRooms() {
  return search(["C:calendar-user-type"], "ROOM");
}
