// Events as a list by day: the agenda, the results of a search, and the printed page.

import { badge, empty } from "../../lib/components.js";
import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { DAY, HOUR, midnight, overlaps } from "./model/time.js";
import { wallNow } from "./options.js";
import { CLOCK, formatter } from "./words.js";

/** @import {Block} from "./sources.js" */
/** @typedef {(block: Block, element: HTMLElement) => void} Open */

const RESULTS_MAX = 200;
const PRINTED_HOURS = { first: 7, count: 12 }; // each is a row of a printed week

/**
 * @param {Block} block
 * @param {number} day
 */
function timeOn({ from, to }, day) {
  const clock = formatter(CLOCK);
  if (to >= day + DAY)
    return from <= day ? t("All day") : `${clock.format(from)} –`;
  return from < day ? `– ${clock.format(to)}` : clock.formatRange(from, to);
}

/**
 * @param {number} day
 * @param {Block[]} blocks
 * @param {Open} [open]
 */
function daySection(day, blocks, open) {
  const rowOf = (/** @type {Block} */ { from }) => open ? 0 : Math.min(Math.max(Math.floor((from - day) / HOUR) - PRINTED_HOURS.first, 0), PRINTED_HOURS.count - 1);
  return h("section", { class: day === midnight(wallNow()) && "today" },
    h("h2", {}, formatter({ weekday: "short", year: open && "numeric", month: "short", day: "numeric" }).format(day)),
    [...Map.groupBy(blocks.sort((a, b) => a.from - b.from), rowOf)].map(([row, group]) => h("ul", { style: `--row:${row + 2}` }, group.map(block => h("li", {},
      h("button", { type: "button", class: block.look, value: block.key, style: `--color:${block.source.color}`, title: block.source.name, onclick: event => open?.(block, event.currentTarget) },
        h("time", {}, timeOn(block, day)), h("span", {}, h("b", {}, h("bdi", {}, block.title)), " ", block.remark && badge(block.remark), h("small", {}, block.place))))))));
}

/**
 * @param {Block[]} blocks
 * @param {import("./model/time.js").Range} range
 * @param {Open} [open] without it, the days are the cells of a printed grid
 */
export function agenda(blocks, { from, to }, open) {
  const sections = Array.from({ length: (to - from) / DAY }, (_none, i) => from + i * DAY).flatMap(day => {
    const found = blocks.filter(block => overlaps(block, { from: day, to: day + DAY }));
    return found.length > 0 || !open ? daySection(day, found, open) : [];
  });
  return sections.length > 0 ? sections : [empty(t("No events"))];
}

/**
 * @param {Block[]} blocks
 * @param {Open} open
 * @returns {HTMLElement[]} the coming ones, and then the past ones from the latest
 */
export function searchResults(blocks, open) {
  const today = midnight(wallNow());
  const nearest = blocks.toSorted((a, b) => Math.abs(a.from - today) - Math.abs(b.from - today)).slice(0, RESULTS_MAX);
  const days = [...Map.groupBy(nearest, ({ from }) => midnight(from))].sort(([a], [b]) => Number(a < today) - Number(b < today));
  const count = blocks.length > RESULTS_MAX ? t("The {count} results closest to today", { count: RESULTS_MAX }) : t("1 event|{count} events", { count: blocks.length });
  return days.length > 0 ? [h("p", { class: "muted" }, count), ...days.map(([day, found]) => daySection(day, found, open))] : [empty(t("No events"))];
}
