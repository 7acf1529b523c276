// When people and rooms are busy (RFC 6638, section 5).

import { davXml } from "../dav/client.js";
import { discover } from "../dav/principals.js";
import { findAll, textOf } from "../dav/xml.js";
import { parse } from "./model/edit.js";
import { parseDuration } from "./model/event.js";
import { children, component, makeProperty, properties, serialize } from "./model/icalendar.js";
import { formatUtc, parseWall } from "./model/time.js";

/** @import {Range} from "./model/time.js" */
/** @typedef {Range & {isAway?: boolean}} Busy */

const ADDRESSES_AT_ONCE = 100;

/**
 * @param {string} text
 * @returns {Busy[]}
 */
function busyIn(text) {
  return children(parse(text), "VFREEBUSY").flatMap(reply => properties(reply, "FREEBUSY")).filter(({ parameters }) => parameters.FBTYPE !== "FREE")
    .flatMap(({ value, parameters }) => value.split(",").map(period => {
      const [start, end = ""] = period.split("/");
      const { days, exact } = parseDuration(end);
      return { from: parseWall(start), to: parseWall(end) || parseWall(start) + days + exact, isAway: parameters.FBTYPE === "BUSY-UNAVAILABLE" };
    }));
}

/**
 * @param {string[]} addresses
 * @param {Range} range
 * @returns {Promise<Map<string, Busy[]>>} by address, without those of whom the server tells nothing
 */
export async function busyTimes(addresses, { from, to }) {
  const { address, outbox } = await discover();
  const found = new Map();
  const head = Object.entries({ UID: crypto.randomUUID(), DTSTAMP: formatUtc(Date.now()), DTSTART: formatUtc(from), DTEND: formatUtc(to), ORGANIZER: `mailto:${address}` });
  const lines = (/** @type {string[][]} */ pairs) => pairs.map(([name, value]) => makeProperty(name, value));
  for (let at = 0; at < addresses.length; at += ADDRESSES_AT_ONCE) {
    const request = component("VFREEBUSY", lines([...head, ...addresses.slice(at, at + ADDRESSES_AT_ONCE).map(other => ["ATTENDEE", `mailto:${other}`])]));
    const body = serialize(component("VCALENDAR", lines([["VERSION", "2.0"], ["PRODID", "-//Merlion//Webmail//EN"], ["METHOD", "REQUEST"]]), [request]));
    const root = await davXml("POST", outbox, { body, headers: { "Content-Type": "text/calendar; charset=utf-8" } });
    for (const response of findAll(root, "C:response").filter(other => textOf(other, "C:request-status").startsWith("2")))
      found.set(textOf(response, "C:recipient").trim().toLowerCase().replace("mailto:", ""), busyIn(textOf(response, "C:calendar-data")));
  }
  return found;
}
