// The editor's chart of who is busy on the event's day, and the next times at which all are free.

import { button, row } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { locale, t } from "../../lib/i18n.js";
import { iconButton } from "../icons.js";
import { busyTimes } from "./free_busy.js";
import { DAY, HOUR, WEEK, midnight, overlaps, partsOf, rangeOf, startingAt, timeOfDay, toInstant, toWall } from "./model/time.js";
import { viewerZone } from "./options.js";
import { CLOCK, formatter } from "./words.js";

/** @import {Busy} from "./free_busy.js" */
/** @import {Person} from "./model/event.js" */
/** @import {Range} from "./model/time.js" */

const STEP = HOUR / 2;
const WORKDAY = { from: 9 * HOUR, to: 18 * HOUR };
const SUGGESTIONS = 3;

/** @param {Person[]} people */
const namesOf = people => new Intl.ListFormat(locale()).format(people.map(({ name, address }) => name || address));

export class Availability {
  heading = h("h3");
  chart = h("div", { class: "busy-chart", "aria-hidden": "true" });
  verdict = h("p", { role: "status", tabindex: -1 });
  offers = row();
  /** @type {Map<string, Promise<Map<string, Busy[]>>>} */
  answers = new Map();
  /** @type {Map<string, Busy[]>} */
  busy = new Map();
  asked = 0;

  /**
   * @param {import("./period_field.js").PeriodField} period
   * @param {string[]} booked the addresses for whom the event itself counts as busy
   */
  constructor(period, booked) {
    const step = (/** @type {number} */ days) => () => this.moveTo(period.value.start.wall + days * DAY);
    this.period = period;
    this.own = { booked, ...this.range() };
    this.element = h("section", { class: "availability", hidden: true },
      h("div", {}, this.heading, iconButton("left", t("Previous day"), step(-1)), iconButton("right", t("Next day"), step(1))), this.chart, this.verdict, this.offers);
  }

  zone = () => this.period.value.start.zone ?? viewerZone();
  range = () => rangeOf(this.period.value, viewerZone());
  /** @param {number} wall */
  moveTo = wall => this.period.set(startingAt(this.period.value, wall));

  /**
   * @param {Person} person
   * @returns {Busy[] | undefined} apart from this event; nothing if that is unknown
   */
  timesOf({ address }) {
    const { booked, from, to } = this.own;
    return this.busy.get(address)?.flatMap(time => !time.isAway && booked.includes(address) && time.from <= from && time.to >= to ? [{ ...time, to: from }, { ...time, from: to }] : time)
      .filter(time => time.from < time.to);
  }

  /** @type {(person: Person, range?: Range) => boolean | undefined} */
  isBusy = (person, range = this.range()) => this.timesOf(person)?.some(time => overlaps(range, time));

  /**
   * @param {Person[]} people the organizer and the guests
   * @param {Promise<boolean>} isRestFree what the chart does not show: the rooms on all dates, and further guests
   */
  async update(people, isRestFree) {
    const [asked, day] = [++this.asked, midnight(this.period.value.start.wall)];
    const addresses = [...new Set(people.map(({ address }) => address))].sort();
    const range = { from: day - DAY, to: Math.max(day + WEEK, midnight(this.period.value.end.wall)) + 2 * DAY };
    const key = JSON.stringify([addresses, range]);
    this.element.hidden = people.length < 2;
    this.element.ariaBusy = "true";
    if (addresses.length > 1 && !this.answers.has(key))
      this.answers.set(key, busyTimes(addresses, range));
    const [busy, isClear] = await Promise.all([this.answers.get(key)?.catch(() => void this.answers.delete(key)), isRestFree]);
    if (asked !== this.asked)
      return;
    this.busy = busy ?? new Map();
    this.element.ariaBusy = null;
    fill(this.heading, formatter({ weekday: "long", month: "short", day: "numeric" }).format(day));
    this.drawChart(people, day);
    this.drawVerdict(people, isClear);
  }

  /**
   * @param {Person[]} people
   * @param {number} day
   */
  drawChart(people, day) {
    const { start } = this.period.value;
    const isByDay = start.wall >= day + 8 * HOUR && toWall(this.range().to, this.zone()) <= day + 20 * HOUR;
    const [first, length] = isByDay ? [day + 8 * HOUR, 12 * HOUR] : [day, DAY];
    const percent = (/** @type {number} */ ms) => Math.min(Math.max((toWall(ms, this.zone()) - first) / length, 0), 1) * 100;
    /** @type {(range: Range, kind: string) => HTMLElement} */
    const bar = ({ from, to }, kind) => h("i", { class: kind, style: `left:${percent(from)}%;right:${100 - percent(to)}%` });
    const onclick = (/** @type {MouseEvent & {target: HTMLElement}} */ { offsetX, target }) =>
      start.isDate || this.moveTo(first + Math.floor(offsetX / target.offsetWidth * length / STEP) * STEP);
    fill(this.chart, h("span"), h("p", {}, [0, 1, 2, 3].map(i => h("span", {}, formatter({ hour: "numeric" }).format(first + i * length / 4)))),
      people.map(person => [h("bdi", {}, person.name || person.address), h("div", { class: !this.timesOf(person) && "unknown", onclick },
        this.timesOf(person)?.filter(time => percent(time.from) < percent(time.to)).map(time => bar(time, "busy")), bar(this.range(), "chosen"))]));
  }

  /**
   * @param {Person[]} people
   * @param {boolean} isRestFree
   */
  drawVerdict(people, isRestFree) {
    const [busy, unknown] = [true, undefined].map(state => people.filter(person => this.isBusy(person) === state));
    const times = busy.length > 0 ? this.freeTimes(people.filter(({ isOptional }) => !isOptional)) : [];
    const { away, here } = Object.groupBy(busy, person => this.timesOf(person)?.some(time => time.isAway && overlaps(this.range(), time)) ? "away" : "here");
    fill(this.verdict, [away && t("Out of office: {names}.", { names: namesOf(away) }), here && t("Busy at this time: {names}.", { names: namesOf(here) }),
      unknown.length > 0 && t("No information about {names}.", { names: namesOf(unknown) })].filter(Boolean).join(" ") || isRestFree && t("Everyone is free at this time."));
    this.verdict.className = busy.length > 0 ? "clash" : "muted";
    fill(this.offers, times.length > 0 && t("Next free:"), times.map(wall => button(formatter({ weekday: "short", ...CLOCK }).format(wall), () => {
      this.verdict.focus();
      this.moveTo(wall);
    }, { small: true })));
  }

  /**
   * @param {Person[]} people
   * @returns {number[]} wall times in the working hours of the next days
   */
  freeTimes(people) {
    const [{ start }, { from, to }, found] = [this.period.value, this.range(), /** @type {number[]} */ ([])];
    for (let wall = Math.floor(start.wall / STEP + 1) * STEP; wall < midnight(start.wall) + WEEK && found.length < SUGGESTIONS; wall += STEP) {
      if (partsOf(wall).weekday % 6 === 0 || timeOfDay(wall) < WORKDAY.from || timeOfDay(wall) + to - from > WORKDAY.to)
        continue;
      const ms = toInstant(wall, this.zone());
      if (!people.some(person => this.isBusy(person, { from: ms, to: ms + to - from })))
        found.push(wall);
    }
    return found;
  }
}
