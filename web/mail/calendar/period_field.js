// The editor's start, end and time zone.

import { fill, h } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { t } from "../../lib/i18n.js";
import { DAY, HOUR, ianaZone, instantOf, isoDate, midnight, startingAt, timeOfDay, wallIn } from "./model/time.js";
import { viewerZone } from "./options.js";
import { CLOCK, describePeriod, formatter, zoneName } from "./words.js";

/** @import {Period, Time} from "./model/time.js" */

/** @type {(...first: string[]) => [string, string][]} */
export const zoneOptions = (...first) => [...new Set([...first, "UTC", ...Intl.supportedValuesOf("timeZone")])].map(id => [id, zoneName(id) || t("Local time everywhere")]);
/** @param {string} label */
export const dateInput = label => h("input", { type: "date", "aria-label": label, required: true, min: "1000-01-01", max: "9998-12-31" });

/** @param {HTMLInputElement} input */
function relabel({ type, value, valueAsNumber, parentElement }) {
  parentElement?.setAttribute("data-text", value && formatter(type === "date" ? { dateStyle: "medium" } : CLOCK).format(valueAsNumber));
}

/** @param {HTMLInputElement} input A browser shows a date or time in its own language, so a label covers it unless it is being edited */
export const localized = input => h("div", { class: "localized", onchange: () => relabel(input) }, input);

/**
 * @param {HTMLInputElement} input a localized one
 * @param {number} wall
 */
export function setInput(input, wall) {
  input.value = input.type === "date" ? isoDate(wall) : new Date(wall).toISOString().slice(11, 16);
  relabel(input);
}

export class PeriodField {
  dates = [t("Start date"), t("End date")].map(dateInput);
  times = [t("Start time"), t("End time")].map(label => h("input", { type: "time", "aria-label": label, required: true }));
  note = h("p", { class: "help" });

  /**
   * @param {Period} period
   * @param {(old: Period) => void} onChange
   */
  constructor(period, onChange) {
    const at = (/** @type {number} */ hour) => ({ wall: hour * HOUR, isDate: false, zone: viewerZone() });
    this.value = period;
    this.onChange = onChange;
    /** Has the times of day and the zones for when "All day" is cleared. */
    this.timed = period.start.isDate ? { start: at(9), end: at(10) } : period;
    const ownZone = this.timed.start.zone;
    const allDay = field({ name: "allDay", type: "checkbox", label: t("All day"), value: period.start.isDate });
    allDay.control.addEventListener("change", () => this.setAllDay(allDay.read()));
    /** @type {HTMLSelectElement} */
    this.zone = h("select", { "aria-label": t("Time zone"), onchange: () => {
      const zone = this.zone.selectedIndex ? ianaZone(this.zone.value) : ownZone;
      this.set({ start: { ...this.value.start, zone }, end: { ...this.value.end, wall: this.shownWalls()[1], zone } });
    } }, zoneOptions(ownZone?.id ?? "", viewerZone().id).map(([value, text]) => h("option", { value }, text)));
    this.element = h("div", { class: "period-field" }, [t("Start"), t("End")].map((label, i) =>
      h("div", { onchange: event => this.typed(i, event.target) }, h("span", {}, label), localized(this.dates[i]), localized(this.times[i]))), h("div", {}, allDay.element, this.zone), this.note);
    this.draw();
  }

  shownWalls() {
    const { start, end } = this.value;
    return [start.wall, start.isDate ? end.wall - DAY : wallIn(end, start.zone)];
  }

  /**
   * @param {number} i 0 for the start, which takes the end along
   * @param {HTMLInputElement} input
   */
  typed(i, input) {
    const { start, end } = this.value;
    const wall = this.dates[i].valueAsNumber + (start.isDate ? i * DAY : this.times[i].valueAsNumber);
    if (!Number.isNaN(wall) && !this.dates[i].validity.rangeUnderflow && !this.dates[i].validity.rangeOverflow)
      this.set(i ? { start, end: { ...end, wall: wallIn({ ...start, wall }, end.zone) } } : startingAt(this.value, wall), input);
  }

  /** @param {boolean} isDate */
  setAllDay(isDate) {
    const [from, to] = this.shownWalls();
    const [first, last] = [from, isDate ? Math.max(from, to - 1) : to].map(midnight); // an end at midnight belongs to the day before
    const on = (/** @type {Time} */ time, /** @type {number} */ day) => ({ ...time, wall: day + timeOfDay(time.wall) });
    if (isDate)
      this.timed = this.value;
    this.set(isDate ? { start: { wall: first, isDate }, end: { wall: last + DAY, isDate } } : { start: on(this.timed.start, first), end: on(this.timed.end, timeOfDay(this.timed.end.wall) ? last : last + DAY) });
  }

  /**
   * @param {Period} period
   * @param {HTMLInputElement} [typing] is left alone
   */
  set(period, typing) {
    const old = this.value;
    this.value = period;
    this.draw(typing);
    this.onChange(old);
  }

  /** @param {HTMLInputElement} [typing] */
  draw(typing) {
    const { start, end } = this.value;
    this.shownWalls().forEach((wall, i) => {
      for (const input of [this.dates[i], this.times[i]].filter(other => other !== typing))
        setInput(input, wall);
      this.zone.hidden = this.times[i].hidden = start.isDate;
    });
    const error = instantOf(end) < instantOf(start) + Number(start.isDate) ? t("The end is before the start.") : "";
    this.dates[1].setCustomValidity(error);
    fill(this.note, error || (!start.zone?.isUnknown && wallIn(start, viewerZone()) !== start.wall && t("In your time zone: {time}", { time: describePeriod(this.value) })));
  }
}
