// Fetches the occurrences of a time range or a search. An event that the browser cannot expand is expanded by the server.

import { t } from "../../lib/i18n.js";
import { davXml } from "../dav/client.js";
import { queryEvents } from "../dav/items.js";
import { discover, getPrincipal } from "../dav/principals.js";
import { textOf as xmlText, x } from "../dav/xml.js";
import { isTransient } from "../jmap.js";
import { isInvitation, parse } from "./model/edit.js";
import { findOccurrence, idOf, isCanceled, isPrivate, isSeries, masterOf, occurrencesIn, overridesById, periodOf, personOf, seriesStart, timeOf } from "./model/event.js";
import { children, properties, property, textOf } from "./model/icalendar.js";
import { Unsupported } from "./model/rule.js";
import { DAY, formatUtc, overlaps, rangeOf } from "./model/time.js";
import { viewerZone } from "./options.js";

/** @import {Collection} from "../dav/collections.js" */
/** @import {Item} from "../dav/items.js" */
/** @import {Owner} from "./model/edit.js" */
/** @import {Occurrence} from "./model/event.js" */
/** @import {Component} from "./model/icalendar.js" */
/** @import {Range} from "./model/time.js" */
/** @typedef {Occurrence & {collection: Collection, owner: Owner, item: Item, calendar: Component}} Entry calendar: the parsed item */
/** @typedef {{entries: Entry[], odd: {collection: Collection, item: Item, isTemporary?: boolean}[]}} Found odd: events that are shown in part or not at all */

const PER_EVENT_MAX = 200;
const BUSY_MS_MAX = 50; // before the page gets a turn
const EXPAND_MS_MAX = 4000; // the other events wait for it
const SEARCHED = ["SUMMARY", "LOCATION", "DESCRIPTION", "ATTENDEE"];

/** @type {Map<string, Owner>} */
const owners = new Map();

/** @param {Collection} collection */
export const holdsEvents = ({ components }) => components.length === 0 || components.includes("VEVENT");
/** @param {Component} event The server calls it "Busy" if the user may see only its times */
export const titleOf = event => textOf(event, "SUMMARY") === "Busy" ? t("Busy") : textOf(event, "SUMMARY").slice(0, 300) || (isPrivate(event) ? t("Private") : t("(no title)"));
/** @param {Entry} entry Of another's private event, the server shows only the times */
export const isWritable = ({ collection, event }) => collection.canWrite && (collection.isOwn || !isPrivate(event));
/** @param {Pick<Entry, "event" | "owner">} entry */
export const ownAnswer = ({ event, owner }) => properties(event, "ATTENDEE").map(personOf).find(({ address }) => owner.addresses.includes(address))?.status;
/** @param {Entry} entry */
export const isAnswerable = entry => Boolean(isWritable(entry) && ownAnswer(entry) && isInvitation(entry.event, entry.owner) && !isCanceled(entry.event));
/** @param {Range} range is widened, because the server may place dates in another zone */
const limitsOf = ({ from, to }) => ({ start: formatUtc(from - DAY), end: formatUtc(to + DAY) });

/**
 * @param {Collection} collection
 * @returns {Promise<Owner>}
 */
export async function ownerOf({ owner, isOwn }) {
  const found = isOwn ? await discover() : owners.get(owner) ?? await getPrincipal(owner);
  owners.set(owner, found);
  return found;
}

/**
 * @param {Omit<Entry, keyof Occurrence>} source
 * @param {Range} range
 * @returns {Promise<Occurrence[]>} without ids if the series' zone is unknown, so that it can be edited only as a whole
 */
async function expandOnServer({ collection, item, calendar }, range) {
  const [start, overrides, master] = [seriesStart(calendar), overridesById(calendar), masterOf(calendar)];
  const body = x("C:calendar-multiget", {}, x("D:prop", {}, x("C:calendar-data", {}, x("C:expand", limitsOf(range)))), x("D:href", {}, item.href));
  const expanded = parse(xmlText(await davXml("REPORT", collection.href, { body, signal: AbortSignal.timeout(EXPAND_MS_MAX) }), "C:calendar-data"));
  if (children(expanded, "VEVENT").some(isSeries))
    throw new Unsupported();
  return children(expanded, "VEVENT").map(instance => {
    const period = periodOf(expanded, instance);
    if (start.zone?.isUnknown || !master || !isSeries(master))
      return { period, event: instance };
    const id = idOf(timeOf(expanded, property(instance, "RECURRENCE-ID") ?? property(instance, "DTSTART")), start);
    return { id, period, event: overrides.get(id) ?? master };
  }).filter(({ period }) => overlaps(rangeOf(period, viewerZone()), range));
}

/**
 * @param {Collection} collection
 * @param {Item[]} items
 * @param {(source: Omit<Entry, keyof Occurrence>) => Occurrence[] | Promise<Occurrence[]>} occurrences
 * @returns {Promise<Found>}
 */
async function collect(collection, items, occurrences) {
  /** @type {Found} */
  const found = { entries: [], odd: [] };
  const owner = await ownerOf(collection);
  const pending = [];
  let since = performance.now();
  for (const item of items) {
    pending.push((async () => {
      const source = { collection, owner, item, calendar: parse(item.text) };
      const all = await occurrences(source);
      found.entries.push(...all.slice(0, PER_EVENT_MAX).map(occurrence => ({ ...source, ...occurrence })));
      if (all.length > PER_EVENT_MAX)
        found.odd.push({ collection, item });
    })().catch(error => found.odd.push({ collection, item, isTemporary: isTransient(error) || error.name === "TimeoutError" })));
    if (performance.now() - since > BUSY_MS_MAX)
      since = await new Promise(resolve => setTimeout(() => resolve(performance.now())));
  }
  await Promise.all(pending);
  return found;
}

/**
 * @param {Collection} collection
 * @param {Item[]} items
 * @param {Range} range of instants
 */
export function entriesOf(collection, items, range) {
  const zone = viewerZone();
  return collect(collection, items, source => {
    try {
      return occurrencesIn(source.calendar, range, zone);
    } catch {
      return expandOnServer(source, range);
    }
  });
}

/**
 * @param {Collection} collection
 * @param {Range} range of instants
 */
export async function loadEntries(collection, range) {
  return entriesOf(collection, await queryEvents(collection, [x("C:time-range", limitsOf(range))]), range);
}

/** @param {Component} calendar of a series */
function nextOccurrence(calendar) {
  const within = (/** @type {number} */ days) => occurrencesIn(calendar, { from: Date.now(), to: Date.now() + days * DAY }, viewerZone()).find(({ event }) => isSeries(event));
  try {
    return within(7) ?? within(366);
  } catch {
    return undefined;
  }
}

/**
 * @param {Collection} collection
 * @param {string} text all its words must occur
 * @returns {Promise<Found>} of a series, the next occurrence or else the first
 */
export async function searchEntries(collection, text) {
  const words = text.split(/\s+/).sort((a, b) => b.length - a.length);
  const match = () => x("C:text-match", {}, words[0]);
  const filters = [...SEARCHED.map(name => x("C:prop-filter", { name }, match())), x("C:prop-filter", { name: "ATTENDEE" }, x("C:param-filter", { name: "CN" }, match()))];
  const lists = await Promise.all(filters.map(filter => queryEvents(collection, [filter])));
  const matches = (/** @type {Component} */ event) => {
    const all = [...SEARCHED.map(name => textOf(event, name)), ...properties(event, "ATTENDEE").map(({ value, parameters }) => [value, parameters.CN])].join().toLowerCase();
    return words.every(word => all.includes(word.toLowerCase()));
  };
  return collect(collection, [...new Map(lists.flat().map(item => [item.href, item])).values()], ({ calendar }) => {
    const first = findOccurrence(calendar);
    if (first && matches(first.event))
      return [isSeries(first.event) && nextOccurrence(calendar) || first];
    return [...overridesById(calendar)].filter(([, event]) => matches(event)).map(([id, event]) => ({ id, event, period: periodOf(calendar, event) }));
  });
}
