// The day, week and month views, drawn by FullCalendar. It gets wall times as UTC, and so knows nothing of time zones.

import { showError } from "../../lib/components.js";
import { h } from "../../lib/dom.js";
import { locale, t } from "../../lib/i18n.js";
import { Calendar } from "../../npm/fullcalendar.js";
import { icon } from "../icons.js";
import { isWritable } from "./entries.js";
import { isInvitation } from "./model/edit.js";
import { seriesStart } from "./model/event.js";
import { arrangeDay } from "./model/layout.js";
import { DAY, HOUR, midnight, overlaps, partsOf } from "./model/time.js";
import { firstWeekday, wallNow } from "./options.js";
import { CLOCK, describePeriod, formatter } from "./words.js";

/** @import {CalendarOptions, DayCellInfo, DayHeaderInfo, EventApi, EventDisplayInfo, SlotHeaderInfo} from "../../npm/fullcalendar.js" */
/** @import {Range} from "./model/time.js" */
/** @import {Block, Source} from "./sources.js" */
/**
 * @typedef {object} Handlers
 * @property {(block: Block, element: HTMLElement) => void} open
 * @property {(range: Range, isDate: boolean, source: Source | undefined, anchor: () => Element | null) => Promise<unknown>} create
 * @property {(block: Block, range: Range, isDate: boolean) => Promise<unknown>} move
 * @property {(day: number) => void} showDay
 */

/** @type {Record<string, string>} */
const VIEWS = { day: "timeGridDay", week: "timeGridWeek", month: "dayGridMonth" };
const STACK_MAX = 5;

/** @type {(...names: (string | false | undefined)[]) => string} */
const classes = (...names) => names.filter(Boolean).join(" ");
/** @type {(event: EventApi) => Block | undefined} none for a selection */
const blockOf = event => event.extendedProps.block;
/** @param {Block} block */
const isMovable = ({ entry }) => Boolean(entry && isWritable(entry) && !isInvitation(entry.event, entry.owner) && !seriesStart(entry.calendar).zone?.isUnknown);
/** @param {Block} block */
const describe = ({ from, to, isDate = false, place, remark, source, others = [] }) =>
  [describePeriod({ start: { wall: from, isDate }, end: { wall: to, isDate } }), place, remark, source.name, ...others.map(({ name }) => name)].filter(Boolean).join(", ");

/** @type {CalendarOptions} */
const THEME = {
  dayHeaderClass: ({ isToday }) => classes("grid-head", isToday && "today"),
  dayHeaderAlign: "center",
  dayHeaderDividerClass: "grid-rule",
  allDayDividerClass: "grid-rule",
  allDayHeaderInnerClass: "grid-label",
  slotHeaderInnerClass: ({ time }) => classes("grid-label", time?.milliseconds && "hour"),
  slotHeaderClass: "grid-axis",
  slotHeaderDividerClass: "grid-edge",
  slotLaneClass: ({ isMinor }) => classes("grid-cell", isMinor && "minor"),
  dayLaneClass: "grid-cell",
  dayLaneInnerClass: "grid-lane",
  dayRowClass: "grid-cell",
  dayCellClass: ({ isToday, isOther }) => classes("grid-cell", isToday && "today", isOther && "other"),
  dayCellTopClass: "grid-top",
  dayCellTopInnerClass: "day-number",
  eventInnerClass: "event-text",
  eventAfterClass: ({ isEndResizable }) => isEndResizable ? "resizer" : "",
  columnEventClass: ({ isShort }) => classes("upright", isShort && "short"),
  rowEventClass: "flat",
  listItemEventClass: "flat dotted",
  eventClass: ({ event, isSelected }) => classes("event", blockOf(event) ? blockOf(event)?.look : "draft", isSelected && "selected"),
  eventColor: "var(--accent)",
  moreLinkClass: "grid-more",
  popoverClass: "grid-popover",
  popoverCloseClass: "icon-button",
  popoverCloseContent: () => ({ domNodes: [icon("close")] }),
  highlightClass: "grid-selection",
  nowIndicatorLineClass: "grid-now",
  slotMinHeight: 15,
  eventMinHeight: 20,
  eventShortHeight: 36,
};

/** @param {EventDisplayInfo} info */
function eventContent({ event, view, isStart }) {
  const [block, from] = [blockOf(event), Number(event.start)];
  const to = Number(event.end ?? from);
  const time = view.type === VIEWS.month || midnight(from) !== midnight(to) ? formatter(CLOCK).format(from) : formatter(CLOCK).formatRange(from, to);
  const isRoomless = block?.look === "roomless";
  return { domNodes: [h("b", { dir: "auto" }, isRoomless && icon("warning"), event.title || t("(no title)")), h("span", { class: "visually-hidden" }, block && describe(block)),
    h("time", { "aria-hidden": "true" }, !event.allDay && isStart && time), h("small", { "aria-hidden": "true" }, isRoomless ? block.remark : block?.place),
    h("i", { class: "dots" }, block?.others?.map(({ color }) => h("i", { style: `background:${color}` })))] };
}

export class Grid {
  element = h("div", { class: "calendar-grid" });
  /** @type {Block[]} */
  blocks = [];
  /** @type {Source[]} Side by side, each takes the place of a day from `day` on. */
  columns = [];
  day = 0;
  /** @type {Map<number, Map<Block, import("./model/layout.js").Place>>} by day, once it is drawn */
  places = new Map();
  /** @type {Source[]} In a week, each colleague's busy times are a narrow strip beside the events. */
  strips = [];
  isWeek = false;
  /** Clicks, and drags that are under way or being saved. New data waits for them. */
  holds = 0;
  isStale = false;
  /** The key of the block that last had the focus. */
  focused = "";

  /** @param {Handlers} handlers */
  constructor(handlers) {
    this.handlers = handlers;
    this.calendar = new Calendar(this.element.appendChild(h("div")), { ...THEME, ...this.layout(), ...this.behavior() });
    this.element.addEventListener("pointerdown", event => event.button === 0 && this.holdWhilePressed());
  }

  /** @returns {CalendarOptions} */
  layout() {
    return {
      timeZone: "UTC", locale: locale(), now: wallNow, firstDay: firstWeekday(), height: "100%", initialView: VIEWS.week, fixedWeekCount: false,
      scrollTime: "07:40", scrollTimeReset: false, slotEventOverlap: false, dayMaxEvents: 3, views: { dayGrid: { dayMaxEvents: true } },
      allDayText: t("All day"), closeHint: t("Close"), navLinkHint: "$0", moreLinkText: count => t("{count} more", { count }), moreLinkHint: count => t("{count} more", { count }),
      slotDuration: "00:15", slotHeaderInterval: "01:00", // with a snapDuration instead, a drag to the side can change the time
      slotHeaderContent: (/** @type {SlotHeaderInfo} */ { date }) => formatter({ hour: "numeric" }).format(date),
      dayCellTopContent: (/** @type {DayCellInfo} */ { date, view, inPopover }) => view.type === VIEWS.month && !inPopover && String(partsOf(Number(date)).day),
      eventContent,
      events: (_range, give) => give(this.blocks.map(block => this.inputOf(block))),
    };
  }

  /** @returns {CalendarOptions} */
  behavior() {
    const select = (/** @type {number} */ start, allDay = false) => this.calendar.select({ start, end: start + (allDay ? DAY : HOUR), allDay });
    const [hold, release] = [() => this.hold(1), () => setTimeout(() => this.hold(-1))];
    return {
      selectable: true, selectMirror: true, selectMinDistance: 5, unselectAuto: false, longPressDelay: 400, forceEventDuration: true,
      navLinkDayClick: date => this.handlers.showDay(Number(date)),
      dateClick: ({ date, allDay }) => select(Number(date) - Number(date) % (HOUR / 2), allDay),
      dayLaneDidMount({ el, date }) {
        el.tabIndex = 0;
        el.addEventListener("keydown", event => event.key === "Enter" && event.target === el && (event.preventDefault(), select(Number(date) + 9 * HOUR)));
      },
      select: ({ start, end, allDay }) => {
        const source = this.columns[(midnight(Number(start)) - this.day) / DAY];
        if (!document.querySelector("dialog[open]"))
          this.handlers.create(this.realRange(start, end, source), allDay, source, () => this.element.querySelector(".draft, .grid-selection"))
            .catch(showError).then(() => this.calendar.unselect());
      },
      eventAllow: ({ start }, event) => this.columns.length === 0 || midnight(Number(start)) === midnight(Number(event?.start)),
      eventClick: ({ event, el }) => blockOf(event) && this.handlers.open(event.extendedProps.block, el),
      eventDidMount: ({ event, el, isMirror }) => isMirror || this.mounted(event.extendedProps.block, el),
      eventDragStart: hold, eventResizeStart: hold, eventDragStop: release, eventResizeStop: release,
      eventChange: async ({ event }) => {
        const { block } = event.extendedProps;
        hold();
        this.isStale = true;
        await this.handlers.move(block, this.realRange(event.start, event.end, block.source), event.allDay).catch(showError);
        release();
      },
    };
  }

  /** @param {Source | undefined} source */
  shiftOf = source => Math.max(this.columns.findIndex(({ key }) => key === source?.key), 0) * DAY;
  /** @type {(start: Date | null, end: Date | null, source?: Source) => Range} */
  realRange = (start, end, source) => ({ from: Number(start) - this.shiftOf(source), to: Number(end) - this.shiftOf(source) });

  /** @param {Block} block */
  inputOf(block) {
    const [from, to] = this.columns.length > 0 ? [Math.max(block.from, this.day), Math.min(block.to, this.day + DAY)] : [block.from, block.to];
    const shift = this.shiftOf(block.source);
    return { title: block.title, start: from + shift, end: Math.max(to, from + 1) + shift, allDay: Boolean(block.isDate), color: block.source.color,
      editable: isMovable(block) && to - from === block.to - block.from, interactive: true, extendedProps: { block } };
  }

  /**
   * @param {Block} block
   * @param {HTMLElement} element
   */
  mounted(block, element) {
    element.title = `${block.title}\n${describe(block)}`;
    if (element.matches(".upright") && this.columns.length === 0)
      this.place(block, /** @type {HTMLElement} */ (element.parentElement));
    element.addEventListener("focus", () => { this.focused = block.key; });
    if (this.focused === block.key)
      requestAnimationFrame(() => document.activeElement === document.body && element.focus({ preventScroll: true }));
  }

  /**
   * FullCalendar would give each of several overlapping events only a narrow column.
   * @param {Block} block
   * @param {HTMLElement} box that FullCalendar positions
   */
  place(block, box) {
    const day = Date.parse(box.closest("[data-date]")?.getAttribute("data-date") ?? "");
    const places = this.places.get(day) ??
      arrangeDay(this.blocks.filter(other => !other.isDate && !this.strips.includes(other.source) && overlaps(other, { from: day, to: day + DAY })));
    this.places.set(day, places);
    box.classList.add(places.has(block) ? "placed" : "strip");
    for (const [name, value] of Object.entries({ strips: this.strips.length || 1, ...places.get(block) ?? { column: this.strips.indexOf(block.source) } }))
      box.style.setProperty(`--${name}`, String(value));
  }

  /** @param {DayHeaderInfo} info */
  heading({ date, view, inPopover, text }) {
    const [source, weekday] = [this.columns[(Number(date) - this.day) / DAY], formatter({ weekday: "short" }).format(date)];
    if (source)
      return h("span", { class: "column-name", style: `--color:${source.color}` }, source.name);
    return h("span", {}, inPopover ? text : [weekday, " ", view.type !== VIEWS.month && h("b", { class: "day-number" }, partsOf(Number(date)).day)]);
  }

  /**
   * @param {string} view
   * @param {number} day
   * @param {Source[]} columns
   */
  show(view, day, columns) {
    const { calendar } = this;
    const [days, isWeek] = [view === "workweek" ? 5 : columns.length, view.endsWith("week")];
    if (columns.length + this.columns.length > 0 || isWeek !== this.isWeek)
      this.setBlocks([]);
    Object.assign(this, { day, columns, isWeek });
    calendar.batchRendering(() => {
      calendar.setOption("dayHeaderContent", (/** @type {DayHeaderInfo} */ info) => ({ domNodes: [this.heading(info)] }));
      calendar.setOption("nowIndicator", columns.length === 0);
      calendar.setOption("navLinks", columns.length === 0);
      calendar.changeView(days ? "timeGrid" : VIEWS[view] ?? VIEWS.day, days ? { start: day, end: day + days * DAY } : day);
    });
    calendar.render();
    for (const link of this.element.querySelectorAll(".grid-head [role=link]")) // voice control needs the visible text as its name
      link.ariaLabel = null;
  }

  /** @param {number} change */
  hold(change) {
    this.holds += change;
    if (this.holds === 0 && this.isStale) {
      this.isStale = false;
      this.places.clear();
      this.strips = this.isWeek ? [...new Set(this.blocks.flatMap(({ entry, source }) => entry ? [] : source))] : [];
      this.calendar.setOption("eventMaxStack", STACK_MAX + this.strips.length);
      this.calendar.refetchEvents();
    }
  }

  holdWhilePressed() {
    const pressed = new AbortController();
    this.hold(1);
    pressed.signal.addEventListener("abort", () => setTimeout(() => this.hold(-1)));
    for (const name of ["pointerup", "pointercancel", "pointermove"])
      window.addEventListener(name, event => /** @type {PointerEvent} */ (event).buttons || pressed.abort(), pressed);
  }

  /** @param {Block[]} blocks */
  setBlocks(blocks) {
    this.blocks = blocks;
    this.isStale = true;
    this.hold(0);
  }
}
