// The user's operations on a calendar object, from its text to its new text. They can be applied again to a newer version.

import { fieldsOf, findOccurrence, masterOf, organizerOf, personOf, seriesStart } from "./event.js";
import { changedFields, resetAnswers, setDetails, setGuests, setPeriod, setRule } from "./fields.js";
import { children, component, escapeText, linesOf, makeProperty, parseCalendar, properties, serialize, setProperties, setValue, textOf, withParameters } from "./icalendar.js";
import { Unsupported, explicit, firstMatch } from "./rule.js";
import { beginAt, detach, endBefore, exclude, isEmpty, reschedule } from "./series.js";
import { formatUtc, startingAt } from "./time.js";
import { defineZones } from "./vtimezone.js";

/** @import {Fields, Person} from "./event.js" */
/** @import {Component, Property} from "./icalendar.js" */
/** @typedef {"one" | "following" | "all"} Scope */
/** @typedef {Person & {addresses: string[]}} Owner of the calendar */
/** @typedef {{id?: number, scope: Scope, owner: Owner}} Target id: of an occurrence */
/** @typedef {"ACCEPTED" | "TENTATIVE" | "DECLINED"} Answer */

/** Another device has changed the same thing. */
export class Conflict extends Error {}

/** @param {Component} calendar */
const eventsOf = calendar => children(calendar, "VEVENT");
/** @param {Component} event */
const sequenceOf = event => Number(textOf(event, "SEQUENCE")) || 0;
/** @param {Component} event */
const timesOf = event => ["DTSTART", "DTEND", "DURATION"].flatMap(name => properties(event, name).map(({ value, parameters }) => [value, parameters.TZID])).join();
/** @param {Component} event */
const timingOf = event => timesOf(event) + textOf(event, "RRULE");

/** @param {string} text */
export function parse(text) {
  const calendar = parseCalendar(text);
  if (!calendar)
    throw new Unsupported();
  return calendar;
}

/** @type {(event: Component, owner: Owner) => boolean} whether somebody else organizes it */
export const isInvitation = (event, owner) => !owner.addresses.includes(organizerOf(event)?.address ?? owner.address);

/**
 * @param {string} text
 * @param {number | undefined} id
 */
function open(text, id) {
  const calendar = parse(text);
  const occurrence = findOccurrence(calendar, id);
  if (!occurrence)
    throw new Conflict();
  return { calendar, occurrence, master: masterOf(calendar) };
}

/**
 * @param {Component} calendar
 * @param {Component[]} changed
 * @param {number} [sequence] for a change of times
 */
function finish(calendar, changed, sequence) {
  for (const event of changed) {
    for (const name of ["DTSTAMP", "LAST-MODIFIED"])
      setValue(event, name, formatUtc(Date.now()));
    if (sequence)
      setValue(event, "SEQUENCE", String(sequence));
  }
  defineZones(calendar);
  return serialize(calendar);
}

/** @type {(calendar: Component, owner: Owner) => number} zero if the owner may not raise it */
const nextSequence = (calendar, owner) => eventsOf(calendar).some(event => isInvitation(event, owner)) ? 0 : Math.max(...eventsOf(calendar).map(sequenceOf)) + 1;

/**
 * @param {string} text
 * @returns {string} equal for versions that differ only in what scheduling changes: answers, delivery status and stamps
 */
export function fingerprint(text) {
  return text && eventsOf(parse(text)).map(event => [...event.components.flatMap(linesOf), ...event.properties.map(({ name, value, parameters, line }) =>
    /^(DTSTAMP|LAST-MODIFIED|SEQUENCE|X-MERLION-.*)$/.test(name) ? "" : /^(ATTENDEE|ORGANIZER)$/.test(name) ? name + value + parameters.ROLE : line)].sort().join("")).sort().join();
}

/**
 * @param {string} uid
 * @param {Fields} fields
 * @param {Owner} owner
 */
export function createEvent(uid, fields, owner) {
  const event = component("VEVENT", [makeProperty("UID", uid)]);
  const { period, rule } = fields;
  setPeriod(event, rule.FREQ ? startingAt(period, firstMatch(explicit(rule, period.start.wall), period.start.wall)) : period);
  setRule(event, rule, period.start);
  setDetails(event, fields);
  setGuests(event, [], fields.guests, owner);
  return finish(component("VCALENDAR", [makeProperty("VERSION", "2.0"), makeProperty("PRODID", "-//Merlion//Webmail//EN")], [event]), [event]);
}

/**
 * @param {string} text
 * @param {Target} target one occurrence or all
 * @param {Fields} seen what the user saw
 * @param {Partial<Fields>} changes
 * @throws {Conflict | Unsupported}
 */
export function changeEvent(text, { id, scope, owner }, seen, changes) {
  const { calendar, occurrence, master } = open(text, id);
  const current = fieldsOf(calendar, occurrence);
  const [theirs, ours] = [changedFields(seen, current), changedFields(current, changes)];
  if (Object.keys(ours).some(name => name !== "guests" && name in theirs))
    throw new Conflict();
  if (Object.keys(ours).length === 0)
    return text;
  if (master && ours.rule && !ours.rule.FREQ && occurrence.event !== master) // only this occurrence stays, with its own details
    Object.assign(master, { properties: occurrence.event.properties.filter(({ name }) => name !== "RECURRENCE-ID"), components: [...occurrence.event.components] });
  const events = scope === "one" ? [detach(calendar, occurrence)] : eventsOf(calendar);
  const times = events.map(timesOf); // for a new rule, the server works out whose answers stay
  const detailsOf = (/** @type {Component} */ event) => fieldsOf(component("", []), { ...occurrence, event });
  const usual = detailsOf(master ?? occurrence.event);
  for (const event of events) {
    const own = event === occurrence.event ? {} : changedFields(usual, detailsOf(event));
    setDetails(event, Object.fromEntries(Object.entries(ours).filter(([name]) => !(name in own))));
    if (ours.guests)
      setGuests(event, seen.guests, ours.guests, owner);
  }
  for (const event of ours.guests ? eventsOf(calendar).filter(other => !organizerOf(other)) : []) // RFC 6638, section 3.2.4.2
    setProperties(event, "ORGANIZER", properties(events[0], "ORGANIZER"));
  if (master && events.includes(master) && (ours.period || ours.rule))
    reschedule(calendar, master, occurrence, ours);
  else if (ours.period)
    setPeriod(scope === "one" ? events[0] : occurrence.event, ours.period);
  events.filter((event, i) => timesOf(event) !== times[i]).forEach(resetAnswers);
  return finish(calendar, events, ours.period || ours.rule ? nextSequence(calendar, owner) : 0);
}

/**
 * @param {string} text
 * @param {Target} target
 * @param {string} uid
 * @param {Fields} seen
 * @param {Partial<Fields>} changes
 * @returns {string} a new series of the occurrence and those that follow, with the changes. `deleteEvent` ends the old one
 */
export function splitEvent(text, target, uid, seen, changes) {
  const { calendar, occurrence, master } = open(text, target.id);
  if (!master || target.id === undefined || (changes.rule && changedFields(seen, fieldsOf(calendar, occurrence)).rule))
    throw new Conflict();
  beginAt(calendar, master, target.id, uid);
  eventsOf(calendar).forEach(resetAnswers);
  const { rule } = fieldsOf(calendar, occurrence);
  const rest = changes.rule?.COUNT && changes.rule.COUNT === seen.rule.COUNT ? { ...changes, rule: { ...changes.rule, COUNT: rule.COUNT } } : changes;
  return changeEvent(serialize(calendar), { ...target, scope: "all" }, { ...seen, rule }, rest);
}

/**
 * @param {string} text
 * @param {Target} target
 * @returns {string} empty if nothing is left
 */
export function deleteEvent(text, { id, scope, owner }) {
  const calendar = parse(text);
  if (id === undefined || scope === "all" || (scope === "following" && id <= seriesStart(calendar).wall))
    return "";
  const [master, occurrence, sequence] = [masterOf(calendar), findOccurrence(calendar, id), nextSequence(calendar, owner)];
  if (master && scope === "following")
    endBefore(calendar, master, id);
  else if (occurrence)
    exclude(calendar, occurrence);
  else
    return text;
  return isEmpty(calendar) ? "" : finish(calendar, master ? [master] : [], sequence);
}

/**
 * @param {string} text
 * @param {Target} target
 * @param {Answer} answer
 * @param {string} [note] for the organizer
 * @returns {string} unchanged if the owner has already given this answer
 */
export function answerEvent(text, { id, scope, owner }, answer, note = "") {
  const { calendar, occurrence } = scope === "one" ? open(text, id) : { calendar: parse(text) };
  const differs = (/** @type {Person} */ { address, status }) => owner.addresses.includes(address) && status !== answer;
  const events = (occurrence ? [detach(calendar, occurrence)] : eventsOf(calendar)).filter(event => properties(event, "ATTENDEE").map(personOf).some(differs));
  for (const event of events) {
    setProperties(event, "ATTENDEE", properties(event, "ATTENDEE").map(line => differs(personOf(line)) ? withParameters(line, { PARTSTAT: answer, RSVP: "" }) : line));
    setValue(event, "COMMENT", escapeText(note));
  }
  return events.length > 0 ? finish(calendar, events) : text;
}

/**
 * A deletion cannot carry a note, so this comes before it.
 * @param {string} text
 * @param {Target} target one occurrence or all
 * @param {string} note for the guests or, if the owner is one, for the organizer
 */
export function cancelEvent(text, target, note) {
  const { calendar, occurrence } = target.scope === "one" ? open(text, target.id) : { calendar: parse(text) };
  const events = occurrence ? [detach(calendar, occurrence)] : eventsOf(calendar);
  if (isInvitation(events[0], target.owner))
    return answerEvent(text, target, "DECLINED", note);
  for (const event of events) {
    setValue(event, "STATUS", "CANCELLED");
    setValue(event, "COMMENT", escapeText(note));
  }
  return finish(calendar, events);
}

/**
 * An undo is a new version for the guests. Their latest answers stay where the time is the same.
 * @param {string} text the earlier version
 * @param {string} current empty if it has been deleted
 * @param {Owner} owner
 */
export function restoreEvent(text, current, owner) {
  const [calendar, latest] = [parse(text), parse(current || text)];
  const sequence = nextSequence(latest, owner);
  const keyOf = (/** @type {Property} */ { value, parameters }) => value + parameters.ROLE;
  const byTiming = new Map(current ? eventsOf(latest).map(event => [timingOf(event), properties(event, "ATTENDEE")]) : []);
  for (const event of eventsOf(calendar)) {
    if (sequence)
      resetAnswers(event);
    const answers = new Map(byTiming.get(timingOf(event))?.map(line => [keyOf(line), line]));
    setProperties(event, "ATTENDEE", properties(event, "ATTENDEE").map(line => answers.get(keyOf(line)) ?? line));
  }
  return finish(calendar, eventsOf(calendar), sequence && sequence + Number(!current)); // a cancellation has used a number
}
