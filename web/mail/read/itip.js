// The answer to an invitation: an iTIP REPLY (RFC 5546 section 3.2.3).

import { children, escapeText, fold, linesOf } from "../calendar/model/icalendar.js";

/** @typedef {import("../calendar/model/icalendar.js").Component} Component */

const COPIED = ["UID", "SEQUENCE", "RECURRENCE-ID", "ORGANIZER", "DTSTART", "DTEND", "DURATION", "SUMMARY"];

/**
 * @param {import("../calendar/model/icalendar.js").Property | undefined} property an ORGANIZER or ATTENDEE
 * @returns {{name?: string, email: string}}
 */
export function personOf(property) {
  return { name: property?.parameters.CN, email: property?.value.trim().replace(/^mailto:/i, "") ?? "" };
}

/**
 * @param {Component} calendar
 * @param {Component} event
 * @param {{name?: string, email: string}} attendee
 * @param {"ACCEPTED" | "TENTATIVE" | "DECLINED"} status
 * @param {string} note
 * @returns {string}
 */
export function replyTo(calendar, event, { name, email }, status, note) {
  return [
    "BEGIN:VCALENDAR", "PRODID:-//Merlion//Webmail//EN", "VERSION:2.0", "METHOD:REPLY",
    ...children(calendar, "VTIMEZONE").flatMap(linesOf),
    "BEGIN:VEVENT",
    ...event.properties.filter(property => COPIED.includes(property.name)).map(({ line }) => line),
    `DTSTAMP:${new Date().toISOString().replace(/[-:]|\.\d+/g, "")}`,
    `ATTENDEE;PARTSTAT=${status}${name ? `;CN="${name.replace(/["\p{Cc}]/gu, "")}"` : ""}:mailto:${email}`,
    ...note ? [`COMMENT:${escapeText(note)}`] : [],
    "END:VEVENT", "END:VCALENDAR",
  ].map(fold).join("");
}
