// The editor's recurrence rule: the common ones in a list, and a dialog for the others.

import { formDialog } from "../../lib/dialogs.js";
import { fill, h } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { t } from "../../lib/i18n.js";
import { WEEKDAYS, explicit, formatRule, isByMonth, isInLastWeek, isUsual, moveRule, parseRule } from "./model/rule.js";
import { DAY, formatWall, isoDate, monthStart, monthsBetween, parseWall, partsOf } from "./model/time.js";
import { firstWeekday } from "./options.js";
import { dateInput, localized, setInput } from "./period_field.js";
import { describeDays, describeRule, weekdayName } from "./words.js";

/** @import {Rule} from "./model/rule.js" */

/**
 * @param {string} FREQ monthly or yearly
 * @param {number} start
 * @returns {Rule[]} the ways to name that day
 */
function monthPatterns(FREQ, start) {
  const { month, day, weekday } = partsOf(start);
  const others = [day <= 28 && { BYDAY: Math.ceil(day / 7) + WEEKDAYS[weekday] }, isInLastWeek(start) && { BYDAY: `-1${WEEKDAYS[weekday]}` },
    monthsBetween(start, start + DAY) > 0 && { BYMONTHDAY: "-1" }];
  return [{ FREQ }, ...others.flatMap(parts => parts ? { FREQ, ...parts, ...FREQ === "YEARLY" && { BYMONTH: String(month) } } : [])];
}

/**
 * @param {Rule} rule
 * @param {number} start
 * @returns {HTMLOptionElement[]} the rule's own first
 */
function patternOptions({ FREQ = "", BYDAY, BYMONTHDAY, BYMONTH, BYSETPOS }, start) {
  const rules = [{ FREQ, BYDAY, BYMONTHDAY, BYMONTH, BYSETPOS }, ...monthPatterns(FREQ, start)];
  return [...new Map(rules.map(rule => [describeDays(explicit(rule, start)), formatRule(rule)]))].map(([text, value]) => h("option", { value }, text));
}

/**
 * @param {Rule} rule a usual one
 * @param {number} start
 * @returns {Promise<Rule | undefined>}
 */
function askRule(rule, start) {
  const number = (/** @type {string} */ label, /** @type {string} */ value) => h("input", { type: "number", "aria-label": label, min: 1, max: 999, required: true, value });
  /** @type {(label: string, chosen: string | undefined, options: Record<string, string>) => HTMLSelectElement} */
  const select = (label, chosen, options) => h("select", { "aria-label": label }, Object.entries(options).map(([value, text]) => h("option", { value, selected: value === chosen }, text)));
  const [interval, count, until] = [number(t("Repeat every"), rule.INTERVAL ?? "1"), number(t("Number of events"), rule.COUNT ?? "10"), dateInput(t("Last date"))];
  const unit = select(t("Unit"), rule.FREQ === "DAILY" && rule.BYDAY ? "WEEKLY" : rule.FREQ, { DAILY: t("days"), WEEKLY: t("weeks"), MONTHLY: t("months"), YEARLY: t("years") });
  const ends = select(t("Ends"), rule.COUNT ? "count" : rule.UNTIL && "until", { never: t("Never#ends"), until: t("On a date"), count: t("After a number of events") });
  const boxes = WEEKDAYS.map((_name, i) => (i + firstWeekday()) % 7).map(i =>
    h("input", { type: "checkbox", value: i, "aria-label": weekdayName(i), checked: (rule.BYDAY ?? WEEKDAYS[partsOf(start).weekday]).includes(WEEKDAYS[i]) }));
  const weekdays = h("div", { class: "weekday-choices", role: "group", "aria-label": t("Repeat on") }, boxes.map(box => h("label", {}, weekdayName(Number(box.value), "short"), box)));
  const [pattern, summary] = [select(t("Repeat on"), "", {}), h("p", { class: "muted", role: "status" })];
  const read = () => parseRule(formatRule({
    FREQ: unit.value, INTERVAL: interval.valueAsNumber > 1 ? String(interval.valueAsNumber) : "", ...!pattern.hidden && parseRule(pattern.value),
    ...!weekdays.hidden && { BYDAY: boxes.filter(box => box.checked).map(box => WEEKDAYS[Number(box.value)]).join(), WKST: rule.WKST },
    COUNT: count.hidden ? "" : String(count.valueAsNumber), UNTIL: until.hidden || !until.value ? "" : formatWall(until.valueAsNumber + DAY - 1000),
  }));
  function draw() {
    [weekdays.hidden, pattern.hidden, count.hidden, until.hidden] = [unit.value !== "WEEKLY", !isByMonth({ FREQ: unit.value }), ends.value !== "count", ends.value !== "until"];
    [count.disabled, until.disabled] = [count.hidden, until.hidden];
    if (!pattern.hidden && parseRule(pattern.value).FREQ !== unit.value)
      fill(pattern, patternOptions(unit.value === rule.FREQ ? rule : { FREQ: unit.value }, start));
    fill(summary, describeRule(read(), start));
  }
  until.min = isoDate(start);
  draw();
  const done = formDialog({ title: t("Custom repeat"), submit: t("Done"), fields: [], onSubmit: read });
  document.body.lastElementChild?.querySelector("form")?.prepend(h("div", { class: "stack repeat-form", oninput: draw },
    h("p", {}, h("span", {}, t("Repeat every")), interval, unit), weekdays, pattern, h("p", {}, h("span", {}, t("Ends")), ends, count, localized(until)), summary));
  setInput(until, parseWall(rule.UNTIL ?? "") || monthStart(start, 4) - DAY);
  interval.focus();
  return done;
}

export class RepeatField {
  /** Whether the rule has changed other than by following the start. */
  isChosen = false;

  /**
   * @param {Rule} rule
   * @param {number} start
   * @param {() => void} onChoose
   */
  constructor(rule, start, onChoose) {
    const { element, control } = field({ name: "repeat", type: "select", label: t("Repeat") });
    this.element = element;
    this.control = control;
    this.value = rule;
    this.start = start;
    control.addEventListener("change", async () => {
      const chosen = control.value === "custom" ? await askRule(isUsual(this.value) ? this.value : { FREQ: "WEEKLY" }, this.start) : parseRule(control.value);
      this.isChosen ||= Boolean(chosen);
      this.value = chosen ?? this.value;
      this.draw();
      onChoose();
    });
    this.draw();
  }

  /** @param {number} start */
  follow(start) {
    if (!this.isChosen || !this.value.BYDAY?.includes(","))
      this.value = moveRule(this.value, this.start, start);
    this.start = start;
    this.draw();
  }

  draw() {
    const rules = [{}, { FREQ: "DAILY" }, { FREQ: "WEEKLY", BYDAY: "MO,TU,WE,TH,FR" }, { FREQ: "WEEKLY" }, { FREQ: "WEEKLY", INTERVAL: "2" },
      ...monthPatterns("MONTHLY", this.start), { FREQ: "YEARLY" }, this.value];
    const byText = new Map(rules.map(rule => [describeRule(rule, this.start) || t("Does not repeat"), rule]));
    fill(this.control, [...byText].map(([text, rule]) => h("option", { value: formatRule(rule) }, text)), h("option", { value: "custom" }, t("Custom…")));
    this.control.value = formatRule(this.value);
  }
}
