// Reads a calendar object: one event, or a series with the components that override some of its occurrences.

import ICAL from "../../../npm/ical.js";
import { children, properties, property, textOf } from "./icalendar.js";
import { Unsupported, expand, parseRule } from "./rule.js";
import { DAY, UTC, formatWall, instantOf, midnight, overlaps, parseWall, rangeOf, startingAt, timeOfDay, toWall, wallIn } from "./time.js";
import { zoneOf } from "./vtimezone.js";

/** @import {Component, Property} from "./icalendar.js" */
/** @import {Period, Range, Time, Zone} from "./time.js" */
/** @typedef {{event: Component, period: Period, id?: number}} Occurrence id: in a series, its original start as a wall time in the series' zone */
/** @typedef {{address: string, name: string, isRoom?: boolean, isOptional?: boolean, status?: string, isUnreachable?: boolean}} Person status: PARTSTAT */
/**
 * What the user sees and edits.
 * @typedef {object} Fields
 * @property {string} title
 * @property {string} location
 * @property {string} description
 * @property {Period} period
 * @property {import("./rule.js").Rule} rule
 * @property {number[]} reminders milliseconds before the start
 * @property {Person[]} guests the attendees other than the organizer
 * @property {boolean} isFree
 * @property {boolean} isPrivate
 */

const DURATION_MAX = 36500 * DAY;
const ALARMS_MAX = 20;
const ATTACHMENTS_MAX = 25;
const OCCURRENCES_MAX = 2000;
const CALLS = [/^https:\/\/teams\.(microsoft|live)\.com\/(l\/meetup-join|meet)\//, /^https:\/\/([\w-]+\.)?(zoom\.(us|com)\/(j|w|my)\/|webex\.com\/(meet\/|[\w-]+\/j\.php))/,
  /^https:\/\/meet\.google\.com\/\w+-/, /^https:\/\/meet(ing)?\.[\w.-]+\/./];

/** @param {Component} calendar */
export const masterOf = calendar => children(calendar, "VEVENT").find(event => !property(event, "RECURRENCE-ID"));
/** @param {Component} calendar */
export const overridesOf = calendar => children(calendar, "VEVENT").filter(event => property(event, "RECURRENCE-ID"));
/** @param {Component} event */
export const isSeries = event => Boolean(property(event, "RRULE") ?? property(event, "RDATE"));
/** @param {Component} event */
export const isPrivate = event => !/^(PUBLIC)?$/i.test(textOf(event, "CLASS"));
/** @param {Component} event */
export const isCanceled = event => textOf(event, "STATUS").toUpperCase() === "CANCELLED";

/**
 * @param {Component} calendar
 * @param {Property | undefined} source
 * @param {string} [value] one of its several
 * @returns {Time}
 * @throws {Unsupported} if it is malformed
 */
export function timeOf(calendar, source, value = source?.value ?? "") {
  const [wall, isDate, id] = [parseWall(value), !/T/i.test(value), source?.parameters.TZID];
  if (Number.isNaN(wall))
    throw new Unsupported();
  return { wall, isDate, zone: /Z/i.test(value) ? UTC : id && !isDate ? zoneOf(calendar, id) : undefined };
}

/**
 * @param {string} value
 * @returns {{days: number, exact: number}} both in milliseconds: a day is not always 24 hours. Zero if it is malformed
 */
export function parseDuration(value) {
  try {
    const duration = ICAL.Duration.fromString(value.toUpperCase());
    const [total, days] = [duration.toSeconds() * 1000, (duration.weeks * 7 + duration.days) * (duration.isNegative ? -DAY : DAY)];
    if (Math.abs(total) + Math.abs(days) < DURATION_MAX)
      return { days, exact: total - days };
  } catch { /* malformed */ }
  return { days: 0, exact: 0 };
}

/**
 * @param {Component} calendar
 * @param {Component} event
 * @returns {Period}
 */
export function periodOf(calendar, event) {
  const start = timeOf(calendar, property(event, "DTSTART") ?? property(event, "RECURRENCE-ID"));
  function byDuration() {
    const { days, exact } = parseDuration(textOf(event, "DURATION"));
    return { ...start, wall: toWall(instantOf({ ...start, wall: start.wall + days }) + exact, start.zone ?? UTC) };
  }
  const end = parseWall(textOf(event, "DTEND")) ? timeOf(calendar, property(event, "DTEND")) : byDuration();
  if (start.isDate)
    return { start, end: { ...start, wall: Math.max(midnight(end.wall), start.wall + DAY) } };
  return { start, end: wallIn(end, start.zone) < start.wall ? start : { ...start, wall: end.wall, zone: start.zone && (end.zone ?? start.zone) } };
}

/**
 * Clients write exceptions in other zones than the series', and mix dates with times.
 * @param {Time} time
 * @param {Time} start of the series
 * @returns {number} the id of the occurrence that it means
 */
export function idOf(time, start) {
  const wall = wallIn(time, start.zone);
  const usual = midnight(wall) + timeOfDay(start.wall);
  return usual === wall || time.isDate || start.isDate || instantOf({ ...start, wall: usual }) === instantOf(time) ? usual : wall;
}

/** @param {Component} calendar */
export function seriesStart(calendar) {
  const master = masterOf(calendar);
  return master ? periodOf(calendar, master).start : { wall: 0, isDate: false, zone: UTC };
}

/**
 * @param {Component} calendar
 * @returns {Map<number, Component>} by id
 */
export function overridesById(calendar) {
  const start = seriesStart(calendar);
  return new Map(overridesOf(calendar).map(event => [idOf(timeOf(calendar, property(event, "RECURRENCE-ID")), start), event]));
}

/**
 * @param {Component} calendar
 * @returns {import("./rule.js").Rule}
 */
export function ruleOf(calendar) {
  const master = masterOf(calendar);
  const rule = parseRule(master ? textOf(master, "RRULE") : "");
  if (!parseWall(rule.UNTIL ?? ""))
    return { ...rule, UNTIL: undefined };
  const until = timeOf(calendar, undefined, rule.UNTIL);
  return { ...rule, UNTIL: formatWall(until.isDate ? until.wall + DAY - 1000 : wallIn(until, seriesStart(calendar).zone)) };
}

/**
 * @param {Component} calendar
 * @param {Component} master
 * @param {Range} range of wall times
 * @returns {number[]} including the ids of overridden occurrences
 */
export function idsIn(calendar, master, range) {
  const start = seriesStart(calendar);
  const isNear = (/** @type {number} */ wall) => wall > range.from - 2 * DAY && wall < range.to + 2 * DAY;
  const listed = (/** @type {string} */ name) => limited(properties(master, name)
    .flatMap(source => source.value.split(",").filter(value => isNear(parseWall(value))).map(value => ({ source, value }))))
    .map(({ source, value }) => idOf(timeOf(calendar, source, value), start));
  if (property(master, "EXRULE") || properties(master, "RRULE").length > 1 || properties(master, "RDATE").some(({ value }) => value.includes("/")))
    throw new Unsupported();
  const excluded = new Set(listed("EXDATE"));
  return [...new Set([...expand(ruleOf(calendar), start.wall, range), ...listed("RDATE")])].filter(id => id >= range.from && id < range.to && !excluded.has(id));
}

/**
 * @template T
 * @param {T[]} list
 */
function limited(list) {
  if (list.length > OCCURRENCES_MAX)
    throw new Unsupported();
  return list;
}

/**
 * @param {Component} calendar
 * @param {Range} range of instants
 * @param {Zone} viewer for times without a zone
 * @returns {Occurrence[]}
 * @throws {Unsupported}
 */
export function occurrencesIn(calendar, range, viewer) {
  const isRanged = limited(overridesOf(calendar)).some(event => property(event, "RECURRENCE-ID")?.parameters.RANGE);
  const [master, overrides] = [masterOf(calendar), overridesById(calendar)];
  /** @type {Occurrence[]} */
  const found = [...overrides].map(([id, event]) => ({ id, event, period: periodOf(calendar, event) }));
  if (master) {
    const period = periodOf(calendar, master);
    const walls = { from: range.from - (period.end.wall - period.start.wall) - 2 * DAY, to: range.to + DAY };
    for (const id of (isSeries(master) ? idsIn(calendar, master, walls) : [period.start.wall]).filter(other => !overrides.has(other)))
      found.push(isSeries(master) ? { id, event: master, period: startingAt(period, id) } : { event: master, period });
  }
  const shown = found.filter(({ period }) => period.start.wall < range.to + DAY && period.end.wall > range.from - DAY && overlaps(rangeOf(period, viewer), range));
  if (isRanged || found.some(({ period }) => period.start.zone?.isUnknown || period.end.zone?.isUnknown))
    throw new Unsupported();
  return shown;
}

/**
 * @param {Component} calendar
 * @param {number} [id] without it, the event or the start of the series
 * @returns {Occurrence | undefined}
 */
export function findOccurrence(calendar, id) {
  const [master, override] = [masterOf(calendar), id === undefined ? undefined : overridesById(calendar).get(id)];
  const event = override ?? master;
  if (!event || override || id === undefined)
    return event && { id, event, period: periodOf(calendar, event) };
  try {
    if (idsIn(calendar, event, { from: id, to: id + 1 }).length === 0)
      return undefined;
  } catch (error) {
    if (!(error instanceof Unsupported)) // otherwise the id is from the server
      throw error;
  }
  return { id, event, period: startingAt(periodOf(calendar, event), id) };
}

/**
 * @param {Property} source an ORGANIZER or ATTENDEE
 * @returns {Person}
 */
export function personOf({ value, parameters }) {
  return {
    address: (/^mailto:/i.test(value) ? value.slice(7) : parameters.EMAIL ?? value).trim().toLowerCase(),
    name: parameters.CN ?? "",
    isRoom: /^(ROOM|RESOURCE)$/i.test(parameters.CUTYPE),
    isOptional: /^OPT-/i.test(parameters.ROLE),
    status: parameters.PARTSTAT?.toUpperCase() ?? "NEEDS-ACTION",
    isUnreachable: /^[35]/.test(parameters["SCHEDULE-STATUS"]),
  };
}

/** @param {Component} event */
export const organizerOf = event => properties(event, "ORGANIZER").map(personOf).at(0);

/** @param {Component} event */
export function guestsOf(event) {
  const organizer = organizerOf(event);
  return properties(event, "ATTENDEE").map(personOf).filter(({ address }) => address !== organizer?.address);
}

/**
 * @param {Component} event
 * @returns {{alarm: Component, anchor: "from" | "to" | number, before: number}[]} those that a device shows. anchor: the start, the end or an instant
 */
export function alarmsOf(event) {
  return children(event, "VALARM").slice(0, ALARMS_MAX).filter(alarm => /^(DISPLAY|AUDIO)$/i.test(textOf(alarm, "ACTION"))).map(alarm => {
    const { days, exact } = parseDuration(textOf(alarm, "TRIGGER"));
    const isAtEnd = property(alarm, "TRIGGER")?.parameters.RELATED?.toUpperCase() === "END";
    return { alarm, anchor: parseWall(textOf(alarm, "TRIGGER")) || (isAtEnd ? "to" : "from"), before: 0 - days - exact };
  });
}

/**
 * @param {Component} calendar
 * @param {Occurrence} occurrence
 * @returns {Fields}
 */
export function fieldsOf(calendar, { event, period }) {
  return {
    title: textOf(event, "SUMMARY"), location: textOf(event, "LOCATION"), description: textOf(event, "DESCRIPTION"),
    period, rule: ruleOf(calendar), guests: guestsOf(event),
    reminders: alarmsOf(event).filter(({ anchor }) => anchor === "from").map(({ before }) => before),
    isFree: textOf(event, "TRANSP").toUpperCase() === "TRANSPARENT",
    isPrivate: isPrivate(event),
  };
}

/**
 * @param {Component} event
 * @returns {string | undefined} the HTTPS URL of its video call. Anybody may have written it, so show its host
 */
export function joinLink(event) {
  const declared = ["CONFERENCE", "X-GOOGLE-CONFERENCE", "X-MICROSOFT-SKYPETEAMSMEETINGURL"].flatMap(name => properties(event, name)).map(({ value }) => value.trim());
  const mentioned = ["LOCATION", "URL", "DESCRIPTION"].flatMap(name => textOf(event, name).match(/https:\/\/[!#-&*-;=?-Z_a-z~]{0,2000}[\w/=-]/g) ?? [])
    .map(url => url.replaceAll("&amp;", "&"));
  return [...declared, ...CALLS.flatMap(pattern => mentioned.filter(url => pattern.test(url)))].find(url => /^https:\/\/[^\s/\\@]+(\/\S*)?$/i.test(url) && URL.canParse(url));
}

/**
 * @param {Component} event
 * @returns {{name: string, url?: URL, base64?: string}[]} links to the web, and files that the event contains
 */
export function attachmentsOf(event) {
  return properties(event, "ATTACH").slice(0, ATTACHMENTS_MAX).map(({ value, parameters }) => {
    const url = /^https?:\/\/[^\s/\\@]+(\/|$)/i.test(value) && URL.canParse(value) ? new URL(value) : undefined;
    const name = parameters.FILENAME ?? parameters["X-FILENAME"] ?? parameters["X-APPLE-FILENAME"] ?? url?.pathname.split("/").at(-1) ?? "";
    return { name: name.slice(0, 200), url, base64: /^BASE64$/i.test(parameters.ENCODING) ? value : undefined };
  }).filter(({ url, base64 }) => url ?? base64);
}
