// The times of an iCalendar event as instants. A "wall time" is a local date and time, in milliseconds as if it were UTC.

import { children, property, ruleOf, textOf } from "./icalendar.js";

/** @typedef {import("./icalendar.js").Component} Component */
/**
 * @typedef {object} Time
 * @property {number} ms since the epoch; a wall time unless `kind` is "instant"
 * @property {"instant" | "date" | "floating"} kind
 * @property {string} [zone] of a floating time: the name of its time zone, if it has one that is not known
 */

const DAY_MS = 86400000;
export const WEEKDAYS = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];

/**
 * @param {string} value a DATE or DATE-TIME
 * @returns {number} NaN if it is malformed
 */
export function wallTime(value) {
  const [year, month, ...rest] = /^(\d{4})(\d\d)(\d\d)(?:T(\d\d)(\d\d)(\d\d)Z?)?$/i.exec(value.trim())?.slice(1).map(n => Number(n ?? 0)) ?? [NaN];
  return Date.UTC(year, month - 1, ...rest);
}

/**
 * @param {string} value such as "+0530"
 * @returns {number} milliseconds; NaN if it is malformed
 */
function parseOffset(value) {
  const match = /^([+-])(\d\d):?(\d\d)/.exec(value);
  return match ? Number(`${match[1]}1`) * (Number(match[2]) * 60 + Number(match[3])) * 60000 : NaN;
}

/**
 * @param {number} wall
 * @param {string} timeZone
 * @returns {number} the instant, by the browser's rules for that IANA name; NaN if it has none
 */
function byBrowser(wall, timeZone) {
  try {
    const format = new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
    const offsetAt = (/** @type {number} */ ms) => parseOffset(format.format(ms).split("GMT")[1]) || 0;
    // Section 3.3.5: a time that occurs twice or not at all has the offset from before the change.
    const [before, after] = [offsetAt(wall - DAY_MS), offsetAt(wall + DAY_MS)];
    return wall - (offsetAt(wall - before) !== before && offsetAt(wall - after) === after ? after : before);
  } catch {
    return NaN;
  }
}

/**
 * @param {Component} observance a STANDARD or DAYLIGHT
 * @param {number} wall
 * @returns {number} the wall time at which it last began, up to `wall`; -Infinity if it has not
 */
function lastOnset(observance, wall) {
  const start = wallTime(textOf(observance, "DTSTART"));
  const dates = observance.properties.filter(({ name }) => name === "RDATE").flatMap(({ value }) => value.split(",").map(wallTime));
  const rule = ruleOf(observance);
  const day = /^([+-]?\d)?(\w\w)$/.exec(rule.BYDAY ?? "");
  if (rule.FREQ === "YEARLY" && day) {
    const year = new Date(Math.min(wall, wallTime(rule.UNTIL ?? "") || wall)).getUTCFullYear();
    const [month, nth] = [Number(rule.BYMONTH) - 1, Number(day[1] ?? 1)];
    for (const y of [year - 1, year]) {
      const week = nth < 0 ? Date.UTC(y, month + 1, 1 + 7 * nth) : Date.UTC(y, month, parseInt(rule.BYMONTHDAY ?? "1") + 7 * (nth - 1));
      dates.push(week + (WEEKDAYS.indexOf(day[2]) - new Date(week).getUTCDay() + 7) % 7 * DAY_MS + (start % DAY_MS + DAY_MS) % DAY_MS);
    }
  }
  return [start, ...dates].filter(onset => onset >= start && onset <= wall).reduce((a, b) => Math.max(a, b), -Infinity);
}

/**
 * For names that only the invitation defines, such as Outlook's "W. Europe Standard Time".
 * @param {number} wall
 * @param {Component | undefined} zone a VTIMEZONE
 * @returns {number} the instant; NaN if the definition does not cover it
 */
function byDefinition(wall, zone) {
  const [latest] = (zone?.components ?? []).map(observance => ({ observance, onset: lastOnset(observance, wall) }))
    .filter(({ onset }) => onset > -Infinity).sort((a, b) => b.onset - a.onset);
  return latest ? wall - parseOffset(textOf(latest.observance, "TZOFFSETTO")) : NaN;
}

/**
 * @param {Component} calendar
 * @param {Component} event
 * @param {string} name
 * @returns {Time | null}
 */
function timeOf(calendar, event, name) {
  const value = textOf(event, name);
  const wall = wallTime(value);
  const zone = property(event, name)?.parameters.TZID;
  if (Number.isNaN(wall))
    return null;
  if (value.length === 8)
    return { ms: wall, kind: "date" };
  if (/Z$/i.test(value))
    return { ms: wall, kind: "instant" };
  const ms = zone && (byBrowser(wall, zone) || byDefinition(wall, children(calendar, "VTIMEZONE").find(z => textOf(z, "TZID") === zone)));
  return ms ? { ms, kind: "instant" } : { ms: wall, kind: "floating", zone };
}

/**
 * @param {string} value a DURATION (section 3.3.6)
 * @returns {number} milliseconds; 0 if it is malformed
 */
function parseDuration(value) {
  const match = /^\+?P(?:(\d{1,4})W)?(?:(\d{1,4})D)?(?:T(?:(\d{1,6})H)?(?:(\d{1,8})M)?(?:(\d{1,9})S)?)?$/i.exec(value);
  return [7 * DAY_MS, DAY_MS, 3600000, 60000, 1000].reduce((sum, unit, i) => sum + unit * Number(match?.[i + 1] ?? 0), 0);
}

/**
 * @param {Component} calendar
 * @param {Component} event
 * @returns {(Time & {endMs: number}) | null} endMs: for whole days, the last of them
 */
export function periodOf(calendar, event) {
  const start = timeOf(calendar, event, "DTSTART");
  if (!start)
    return null;
  const end = timeOf(calendar, event, "DTEND");
  const endMs = end?.kind === start.kind ? end.ms : start.ms + parseDuration(textOf(event, "DURATION"));
  return { ...start, endMs: Math.max(start.ms, start.kind === "date" ? endMs - DAY_MS : endMs) };
}
