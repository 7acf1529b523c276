// The calendar's copy of a mailed invitation, and who may change it. The server sends the reply when an answer is stored (RFC 6638).

import { Problem } from "../../lib/api.js";
import { comparable } from "../../lib/idn.js";
import { holdsEvents } from "../calendar/entries.js";
import { Conflict, parse } from "../calendar/model/edit.js";
import { guestsOf, organizerOf } from "../calendar/model/event.js";
import { children, properties, textOf } from "../calendar/model/icalendar.js";
import { UNVERIFIED_STAMP, VERIFIED_STAMP, answerMail, applyMail, mainEvent } from "../calendar/model/invitation.js";
import { DAY, formatUtc, parseWall } from "../calendar/model/time.js";
import { listCollections } from "../dav/collections.js";
import { newHref, putItem, queryEvents, updateItem } from "../dav/items.js";
import { discover, isDavAvailable } from "../dav/principals.js";
import { x } from "../dav/xml.js";
import { domainOf, isOwnDomain, signersOf, verdictOf } from "./sender.js";

/** @import {Answer, Owner} from "../calendar/model/edit.js" */
/** @import {Component} from "../calendar/model/icalendar.js" */
/** @import {Collection} from "../dav/collections.js" */
/** @import {Item} from "../dav/items.js" */
/** @typedef {{message: import("./content.js").Message, mail: Component, event: Component}} Invitation mail: its calendar part. event: the one that is shown */
/** @typedef {{calendars: Collection[], owner: Owner, item?: Item}} Lookup calendars: the user's own, the default first */

const NO_REPLY = { "Scheduling-Enabled": "F" };

/** @param {Invitation["message"]} message */
const senderOf = ({ content: { from } }) => from?.length === 1 ? comparable(from[0].email) : "";

/**
 * A query without a time range reads the whole calendar, so it is the second choice.
 * @param {Collection[]} calendars
 * @param {Component} event
 */
async function findItem(calendars, event) {
  const [uid, start] = [textOf(event, "UID"), parseWall(textOf(event, "DTSTART"))];
  /** @param {boolean} isNear */
  async function search(isNear) {
    const lists = await Promise.all(calendars.map(calendar => queryEvents(calendar, [
      ...isNear ? [x("C:time-range", { start: formatUtc(start - DAY), end: formatUtc(start + DAY) })] : [],
      x("C:prop-filter", { name: "UID" }, x("C:text-match", { collation: "i;octet" }, uid))])));
    return lists.flat().find(({ text }) => textOf(mainEvent(parse(text)), "UID") === uid);
  }
  return /^\P{Cc}+$/u.test(uid) ? start > 0 && await search(true) || search(false) : undefined;
}

/**
 * @param {Invitation} invitation
 * @returns {Promise<Lookup | undefined>} nothing if this login has no calendars. An outage is thrown
 */
export async function lookUp({ event }) {
  if (!await isDavAvailable())
    return undefined;
  const self = await discover();
  const calendars = (await listCollections("calendar")).filter(calendar => calendar.isOwn && holdsEvents(calendar));
  const own = self.addresses.map(comparable);
  const spellings = guestsOf(event).map(({ address }) => address).filter(address => own.includes(comparable(address.replace(/\+[^@]*/, ""))));
  return { calendars, owner: { ...self, addresses: [...self.addresses, ...spellings] }, item: await findItem(calendars, event) };
}

/** @param {string} address */
export const isColleague = address => isOwnDomain(domainOf(comparable(address)));

/** @type {(message: Invitation["message"], address: string) => boolean} */
export function isVerifiedAs(message, address) {
  const sender = senderOf(message);
  return verdictOf(message) !== "forged" && sender === comparable(address) &&
    (isColleague(sender) ? message.content.senderVerdict?.result === "local" : verdictOf(message) === "verified" || signersOf(message).includes(domainOf(sender)));
}

/**
 * Unverified mail never replaces what a verified sender or a colleague has put into the calendar.
 * @param {Invitation} invitation
 * @param {Component} [copy]
 * @returns {"verified" | "unverified" | "none"} the sender's right to change the copy
 */
export function authorityOf({ message, event }, copy) {
  const [sender, organizer] = [senderOf(message), comparable(organizerOf(event)?.address ?? "")];
  const stamps = (/** @type {string} */ name) => copy ? children(copy, "VEVENT").flatMap(stored => properties(stored, name)) : [];
  if (verdictOf(message) === "forged" || !sender)
    return "none";
  if (isVerifiedAs(message, organizer))
    return "verified";
  const hasSentCopy = stamps(UNVERIFIED_STAMP).some(({ parameters }) => parameters["X-FROM"] === sender); // such as an assistant or a booking service
  return stamps(VERIFIED_STAMP).length === 0 && (hasSentCopy || (sender === organizer && !isColleague(organizer))) ? "unverified" : "none";
}

/** @type {(text: string, invitation: Invitation, owner: Owner) => string} */
const apply = (text, invitation, owner) => applyMail(text, invitation.mail, owner, authorityOf(invitation) === "verified" ? undefined : senderOf(invitation.message));

/**
 * @param {Invitation} invitation
 * @param {Owner} owner
 * @param {Item} item
 */
export function storeUpdate(invitation, owner, item) {
  return updateItem(item, text => {
    if (authorityOf(invitation, parse(text)) === "none")
      throw new Conflict();
    return apply(text, invitation, owner);
  }, NO_REPLY);
}

/**
 * @param {Invitation} invitation
 * @param {Lookup} lookup
 * @param {Answer} answer
 * @param {{note?: string, isSent?: boolean}} options isSent: the organizer has this answer already
 * @returns {Promise<Item>}
 */
export async function storeAnswer(invitation, { calendars, owner }, answer, { note, isSent }) {
  const change = (/** @type {string} */ text) => answerMail(text, invitation.mail, owner, answer, note);
  let item = await findItem(calendars, invitation.event);
  if (!item) {
    const text = change(apply("", invitation, owner));
    try {
      return await putItem({ href: newHref(calendars[0]), text }, isSent ? NO_REPLY : {});
    } catch (error) { // the server, another device or an earlier attempt may have stored it
      item = error instanceof Problem && [403, 409, 412].includes(error.status) ? await findItem(calendars, invitation.event) : undefined;
      if (!item)
        throw error;
    }
  }
  return updateItem(item, change);
}
