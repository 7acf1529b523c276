// Arranges a day's overlapping events so that each title can be read. Those that start together share the width, and a later one
// lies indented over the earlier ones, below their titles.

import { MINUTE } from "./time.js";

/** @import {Range} from "./time.js" */
/** @typedef {{indent: number, column: number, columns: number, order: number}} Place */

const TITLE_HEIGHT = 30 * MINUTE;

/**
 * @template {Range} T
 * @param {T[]} ranges
 * @returns {Map<T, Place>}
 */
export function arrangeDay(ranges) {
  /** @type {T[][]} */
  const rows = [];
  let previous = -Infinity;
  for (const range of ranges.toSorted((a, b) => a.from - b.from || b.to - a.to)) {
    if (range.from - previous >= TITLE_HEIGHT)
      rows.push([]);
    rows[rows.length - 1].push(range);
    previous = range.from;
  }
  /** @type {Map<T, Place>} */
  const places = new Map();
  for (const row of rows) {
    const indent = Math.max(0, ...[...places].map(([{ to }, place]) => to > row[0].from ? place.indent + 1 : 0));
    const ends = row.map(() => -Infinity);
    const columns = row.map(({ from, to }) => {
      const column = ends.findIndex(end => end <= from);
      ends[column] = Math.max(to, from + TITLE_HEIGHT);
      return column;
    });
    row.forEach((range, i) => places.set(range, { indent, column: columns[i], columns: Math.max(...columns) + 1, order: places.size }));
  }
  return places;
}
