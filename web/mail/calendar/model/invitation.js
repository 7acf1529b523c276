// Compares a mailed invitation (iTIP, RFC 5546) with the calendar's copy, and applies one that the server has not.

import { Conflict, answerEvent, parse } from "./edit.js";
import { findOccurrence, idOf, isCanceled, joinLink, masterOf, organizerOf, overridesById, periodOf, personOf, ruleOf, seriesStart, timeOf } from "./event.js";
import { children, component, makeProperty, properties, property, serialize, setProperties, setValue, textOf, withParameters } from "./icalendar.js";
import { formatRule } from "./rule.js";
import { detach } from "./series.js";
import { formatUtc, rangeOf } from "./time.js";

/** @import {Answer, Owner} from "./edit.js" */
/** @import {Component} from "./icalendar.js" */
/** @typedef {import("./event.js").Occurrence & {calendar: Component}} Version of a series or of one occurrence */
/** @typedef {"current" | "outdated" | "newer" | "foreign"} Standing foreign: the copy has another organizer, or none */

// The DTSTAMP of the last mail that was applied. The server writes the first too.
export const VERIFIED_STAMP = "X-MERLION-DTSTAMP";
export const UNVERIFIED_STAMP = "X-MERLION-UNVERIFIED-DTSTAMP";
const NO_SCHEDULING = { "SCHEDULE-AGENT": "", "SCHEDULE-STATUS": "", "SCHEDULE-FORCE-SEND": "" };

/** @param {Component} calendar */
const eventsOf = calendar => children(calendar, "VEVENT");
/** @param {Component} event */
const sequenceOf = event => Number(textOf(event, "SEQUENCE")) || 0;
/** @param {Component} calendar */
export const mainEvent = calendar => masterOf(calendar) ?? eventsOf(calendar)[0];
/** @param {Component} mail */
export const methodOf = mail => textOf(mail, "METHOD").toUpperCase();
/** @type {(mail: Component, event: Component) => boolean} */
export const cancels = (mail, event) => methodOf(mail) === "CANCEL" || isCanceled(event);
/** @type {(calendar: Component, event: Component) => Version} */
export const versionOf = (calendar, event) => ({ calendar, event, period: periodOf(calendar, event) });
/** @type {(event: Component, owner: Owner) => import("./icalendar.js").Property | undefined} */
const ownLine = (event, owner) => properties(event, "ATTENDEE").find(line => owner.addresses.includes(personOf(line).address));
/** @type {(a: Component, b: Component, stamp?: string) => number} positive if event `a` is the later revision (section 2.1.5) */
export const compareRevisions = (a, b, stamp = textOf(b, "DTSTAMP")) => sequenceOf(a) - sequenceOf(b) || textOf(a, "DTSTAMP").localeCompare(stamp);

/**
 * @param {Component} mail
 * @param {Component} calendar
 * @returns {(event: Component) => Version | undefined} finds the calendar's version of one of the mail's events
 */
export function counterparts(mail, calendar) {
  const [overrides, start] = [overridesById(calendar), seriesStart(calendar)];
  const series = { ...calendar, components: calendar.components.filter(child => !property(child, "RECURRENCE-ID")) };
  return event => {
    const source = property(event, "RECURRENCE-ID");
    const id = source && idOf(timeOf(mail, source), start);
    const override = overrides.get(id ?? NaN);
    const found = override ? versionOf(calendar, override) : findOccurrence(series, id);
    return found && { ...found, id, calendar };
  };
}

/** @param {Version} version */
function aspectsOf({ calendar, event, period, id }) {
  const text = (/** @type {string} */ name) => textOf(event, name).replace(/\s+/g, " ");
  return {
    title: text("SUMMARY"), location: text("LOCATION"), description: text("DESCRIPTION"), link: joinLink(event),
    time: JSON.stringify([rangeOf(period), period.start.isDate]),
    rule: id === undefined && !property(event, "RECURRENCE-ID") ? formatRule(ruleOf(calendar)).split(";").sort().join() : "",
  };
}

/**
 * @param {Version} a
 * @param {Version} b
 */
export function differences(a, b) {
  const [first, second] = [a, b].map(aspectsOf);
  return /** @type {(keyof typeof first)[]} */ (Object.keys(first)).filter(name => first[name] !== second[name]);
}

/** @type {(old: Version, given: Version) => boolean} whether earlier answers and overrides are void */
const isRescheduled = (old, given) => isCanceled(old.event) || differences(old, given).some(name => name === "time" || name === "rule");

/**
 * @param {Component} mail
 * @param {Component} copy
 * @param {boolean} [isColleague] a colleague's changes reach the copy before their mail does, and leave no stamp
 * @returns {(event: Component) => Standing}
 */
function standings(mail, copy, isColleague) {
  const [find, master, organizer] = [counterparts(mail, copy), masterOf(copy), organizerOf(mainEvent(copy))];
  return event => {
    if (!organizer || organizerOf(event)?.address !== organizer.address)
      return "foreign";
    const [old, isCancel] = [find(event), cancels(mail, event)];
    if (isCancel && (old ? isCanceled(old.event) : property(event, "RECURRENCE-ID") || eventsOf(copy).every(isCanceled)))
      return "current";
    if (!old)
      return master && sequenceOf(event) <= sequenceOf(master) ? "outdated" : "newer";
    const isSame = !isCancel && !isCanceled(old.event) && differences(old, versionOf(mail, event)).length === 0;
    if (isSame)
      return sequenceOf(event) > sequenceOf(old.event) ? "newer" : "current";
    const stamp = textOf(old.event, VERIFIED_STAMP) || textOf(old.event, UNVERIFIED_STAMP) || (isColleague ? "99991231T000000Z" : undefined);
    const order = compareRevisions(event, old.event, stamp) || Number(isCancel) - Number(isCanceled(old.event));
    return order > 0 ? "newer" : order < 0 ? "outdated" : "current";
  };
}

/**
 * @param {Component} mail a REQUEST or CANCEL
 * @param {Component} copy
 * @param {boolean} [isColleague]
 * @returns {Standing}
 */
export function standingOf(mail, copy, isColleague) {
  const judge = standings(mail, copy, isColleague);
  const [main, all] = [judge(mainEvent(mail)), eventsOf(mail).map(judge)];
  return all.includes("foreign") ? "foreign" : main === "current" && all.includes("newer") ? "newer" : main;
}

/**
 * A member of an invited list answers under their own address. That comes first, where the server looks for the answer.
 * @param {Component} event
 * @param {Owner} owner
 */
function addAttendee(event, owner) {
  if (!ownLine(event, owner))
    setProperties(event, "ATTENDEE", [makeProperty("ATTENDEE", `mailto:${owner.address}`, { CN: owner.name }), ...properties(event, "ATTENDEE")]);
}

/**
 * The sender can neither set alarms, nor answer for the user, nor steer the server's scheduling.
 * @param {Version} given
 * @param {Version | undefined} old
 * @param {Owner} owner
 */
function adopt(given, old, owner) {
  const event = component("VEVENT", given.event.properties.filter(({ name }) => name && !name.startsWith("X-MERLION-")), old?.event.components);
  const PARTSTAT = old && !isRescheduled(old, given) && ownLine(old.event, owner)?.parameters.PARTSTAT || "NEEDS-ACTION";
  addAttendee(event, owner);
  event.properties = event.properties.map(line => !/^(ORGANIZER|ATTENDEE)$/.test(line.name) ? line :
    withParameters(line, { ...NO_SCHEDULING, ...owner.addresses.includes(personOf(line).address) && { PARTSTAT } }));
  for (const name of ["CLASS", "CATEGORIES", "COLOR", "X-MERLION-NO-REMINDER"]) {
    if (old && !/^(PUBLIC)?$/i.test(textOf(old.event, name)))
      setProperties(event, name, properties(old.event, name));
  }
  return event;
}

/**
 * @param {string} text the copy; empty if there is none
 * @param {Component} mail whose sender is entitled to the change
 * @param {Owner} owner
 * @param {string} [sender] unless it is verified as the organizer
 * @returns {string} with those of the mail's events that are newer
 */
export function applyMail(text, mail, owner, sender) {
  const copy = text ? parse(text) : component("VCALENDAR", [makeProperty("VERSION", "2.0"), makeProperty("PRODID", "-//Merlion//Webmail//EN")]);
  const [find, judge, master] = [counterparts(mail, copy), text && standings(mail, copy), masterOf(mail)];
  const replacesAll = master && (!judge || judge(master) === "newer");
  const newer = eventsOf(mail).filter(event => !judge || judge(event) === "newer" || (replacesAll && judge(event) === "current"))
    .sort((a, b) => Number(b === master) - Number(a === master));
  for (const event of newer) {
    const old = find(event);
    let changed;
    if (methodOf(mail) === "CANCEL") {
      changed = event === master ? eventsOf(copy) : old ? [detach(copy, old)] : [];
      changed.forEach(target => setValue(target, "STATUS", "CANCELLED"));
    } else {
      const given = versionOf(mail, event);
      const endsOverrides = old && event === master && isRescheduled(old, given);
      const replaced = endsOverrides ? eventsOf(copy) : old && (event === master || property(old.event, "RECURRENCE-ID")) ? [old.event] : [];
      changed = [adopt(given, old, owner)];
      copy.components = [...copy.components.filter(child => !replaced.includes(child)), ...changed];
    }
    for (const target of changed) {
      setValue(target, "SEQUENCE", String(Math.max(sequenceOf(event), sequenceOf(target))));
      setValue(target, sender === undefined ? VERIFIED_STAMP : UNVERIFIED_STAMP, textOf(event, "DTSTAMP") || formatUtc(0), { "X-FROM": sender });
    }
  }
  const zones = new Set(children(copy, "VTIMEZONE").map(zone => textOf(zone, "TZID")));
  copy.components.unshift(...children(mail, "VTIMEZONE").filter(zone => !zones.has(textOf(zone, "TZID"))));
  return newer.length > 0 ? serialize(copy) : text;
}

/**
 * @param {string} text the copy. The mail only selects its occurrences
 * @param {Component} mail
 * @param {Owner} owner
 * @param {Answer} answer
 * @param {string} [note]
 * @returns {string} unchanged if this answer has been sent, so that a repetition sends no second reply
 * @throws {Conflict} if the copy is no longer what the mail describes
 */
export function answerMail(text, mail, owner, answer, note) {
  const copy = parse(text);
  if (standingOf(mail, copy) !== "current")
    throw new Conflict();
  const find = counterparts(mail, copy);
  const events = masterOf(mail) ? eventsOf(copy) : eventsOf(mail).flatMap(event => find(event) ?? []).map(found => detach(copy, found));
  const hasFailed = organizerOf(mainEvent(copy))?.isUnreachable;
  events.forEach(event => addAttendee(event, owner));
  const before = serialize(component("VCALENDAR", [], events));
  const after = answerEvent(before, { scope: "all", owner }, answer, note);
  if (after === before && !hasFailed)
    return text;
  eventsOf(parse(after)).forEach((answered, i) => Object.assign(events[i], answered));
  for (const event of eventsOf(copy))
    setProperties(event, "ORGANIZER", properties(event, "ORGANIZER").map(line => withParameters(line, { ...NO_SCHEDULING, ...hasFailed && { "SCHEDULE-FORCE-SEND": "REPLY" } })));
  return serialize(copy);
}
