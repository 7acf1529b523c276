// Works out what a room will answer, by the rules of the server's node/groupware/scheduling/rooms.c.

import { guestsOf, isCanceled, occurrencesIn, seriesStart } from "./event.js";
import { DAY, MINUTE, instantOf, rangeOf } from "./time.js";

/** @import {Component} from "./icalendar.js" */
/** @import {Range, Zone} from "./time.js" */
/** @typedef {{booking: string, capacity: number, maxMinutes: number}} Policy booking: auto, manual or closed. Zero: not stated */
/** @typedef {Range & {event: Component}} Slot */
/** @typedef {{answer: "free" | "manual" | "unknown" | "closed" | "long" | "taken", clashes: Range[]}} Forecast */

export const HORIZON = 5 * 366 * DAY;

/**
 * @param {Component} calendar
 * @param {Zone} viewer
 * @param {number} now
 * @param {number} [horizon]
 * @returns {Slot[]} the occurrences that decide about a room, in order
 * @throws {import("./rule.js").Unsupported}
 */
export function comingSlots(calendar, viewer, now, horizon = HORIZON) {
  const range = { from: now, to: Math.max(now, instantOf(seriesStart(calendar), viewer)) + horizon };
  return occurrencesIn(calendar, range, viewer).filter(({ event }) => !isCanceled(event))
    .map(({ event, period }) => ({ event, ...rangeOf(period, viewer) })).sort((a, b) => a.from - b.from);
}

/** @type {(slots: Slot[], address: string) => Slot[]} those for which a room is invited and has not declined */
export const heldBy = (slots, address) => slots.filter(({ event }) => guestsOf(event).some(guest => guest.address === address && guest.status !== "DECLINED"));

/**
 * @param {Range[]} wanted in order
 * @param {Range[]} times that do not overlap each other
 * @returns {number[]} how much of each wanted range they cover
 */
function coverage(wanted, times) {
  const sorted = times.toSorted((a, b) => a.from - b.from);
  let first = 0;
  return wanted.map(({ from, to }) => {
    let sum = 0;
    while (sorted[first]?.to <= from)
      first++;
    for (let i = first; sorted[i]?.from < to; i++)
      sum += Math.min(to, sorted[i].to) - Math.max(from, sorted[i].from);
    return sum;
  });
}

/**
 * @param {Policy} policy
 * @param {Range[]} wanted in order
 * @param {Range[] | undefined} busy the room's busy times, if they are known
 * @param {Range[]} held those of them that belong to this meeting
 * @returns {Forecast}
 */
export function forecast({ booking, maxMinutes }, wanted, busy, held) {
  const [taken, own] = [coverage(wanted, busy ?? []), coverage(wanted, held)];
  const clashes = wanted.filter((_range, i) => taken[i] > own[i]);
  const stays = new Set(held.map(({ from, to }) => `${from} ${to}`));
  const isNew = wanted.some(({ from, to }) => !stays.has(`${from} ${to}`));
  if (booking === "closed" && isNew)
    return { answer: "closed", clashes };
  if (maxMinutes && wanted.some(({ from, to }) => to - from > maxMinutes * MINUTE))
    return { answer: "long", clashes };
  return { answer: clashes.length > 0 ? "taken" : !busy ? "unknown" : booking === "manual" && isNew ? "manual" : "free", clashes };
}
