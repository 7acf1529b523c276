// Compares a mailed REPLY (RFC 5546, section 3.2.3) with the organizer's copy, and records one that the server has not.

import { Conflict, parse } from "./edit.js";
import { guestsOf, masterOf, personOf } from "./event.js";
import { setGuests } from "./fields.js";
import { children, properties, serialize, setProperties, textOf, withParameters } from "./icalendar.js";
import { VERIFIED_STAMP, counterparts, mainEvent } from "./invitation.js";
import { detach } from "./series.js";

/** @import {Component} from "./icalendar.js" */

/** @type {(event: Component, address: string) => import("./icalendar.js").Property | undefined} */
const lineOf = (event, address) => properties(event, "ATTENDEE").find(line => personOf(line).address === address);

/**
 * @param {Component} mail
 * @param {Component} stored the organizer's version of the mail's main event
 * @returns {"recorded" | "uninvited" | "outdated" | "missing"} uninvited: as after a forwarded invitation
 */
export function replyStanding(mail, stored) {
  const reply = mainEvent(mail);
  const [guest] = guestsOf(reply);
  const line = lineOf(stored, guest.address);
  if (!line || personOf(line).status === guest.status)
    return line ? "recorded" : "uninvited";
  const sent = Number(textOf(stored, "X-MERLION-SEQUENCE") || textOf(stored, "SEQUENCE"));
  return Number(textOf(reply, "SEQUENCE")) < sent || textOf(reply, "DTSTAMP") < (line.parameters[VERIFIED_STAMP] ?? "") ? "outdated" : "missing";
}

/**
 * Adds the one who answers, if necessary. An answer to the series also holds for the occurrences that had the same answer as the series.
 * @param {string} text the organizer's copy
 * @param {Component} mail
 * @param {import("./edit.js").Owner} owner
 * @returns {string} unchanged if it has the answer
 * @throws {Conflict}
 */
export function recordReply(text, mail, owner) {
  const [copy, reply] = [parse(text), mainEvent(mail)];
  const [[guest], found] = [guestsOf(reply), counterparts(mail, copy)(reply)];
  if (!found)
    throw new Conflict();
  const answerIn = (/** @type {Component} */ event) => guestsOf(event).find(({ address }) => address === guest.address)?.status;
  const events = masterOf(mail) ? children(copy, "VEVENT").filter(event => answerIn(event) === answerIn(found.event)) : [detach(copy, found)];
  if (answerIn(found.event) === guest.status)
    return text;
  for (const event of events) {
    setGuests(event, [], [{ address: guest.address, name: guest.name }], owner);
    const own = replyStanding(mail, event) === "missing" && lineOf(event, guest.address);
    setProperties(event, "ATTENDEE", properties(event, "ATTENDEE").map(line => line === own ? withParameters(line, { PARTSTAT: guest.status, RSVP: "" }) : line));
  }
  return serialize(copy);
}
