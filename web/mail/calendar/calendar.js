// The calendar's screen. Its routes are #/calendar/VIEW/DATE and #/calendar/search/TEXT.

import { session } from "../../lib/api.js";
import { button, errorNotice, notice, row, spinner } from "../../lib/components.js";
import { confirmAction } from "../../lib/dialogs.js";
import { arrange, fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { href } from "../../lib/shell.js";
import { listCollections } from "../dav/collections.js";
import { deleteItem } from "../dav/items.js";
import { emit, on } from "../events.js";
import { createButtons } from "../frame.js";
import { icon, iconButton } from "../icons.js";
import { coalesced } from "../live.js";
import { openMenu } from "../menu.js";
import { loadStyle } from "../parts.js";
import { preference, setPreference } from "../preferences.js";
import { bindKeys } from "../shortcuts.js";
import { currentFields, update } from "./actions.js";
import { agenda, searchResults } from "./agenda.js";
import { showDetails } from "./details.js";
import { newEvent } from "./editor.js";
import { holdsEvents, ownerOf, titleOf } from "./entries.js";
import { Grid } from "./grid.js";
import { children, component, parseCalendar } from "./model/icalendar.js";
import { DAY, HOUR, WEEK, isoDate, midnight, monthStart, parseWall, timeOfDay, wallIn } from "./model/time.js";
import { MonthPicker, weekStart } from "./month_picker.js";
import { BROWSER_ZONE, firstWeekday, viewerZone, wallNow } from "./options.js";
import { askScope } from "./scope.js";
import { sourceList } from "./source_list.js";
import { loadBlocks, mergeMeetings, sourcesOf } from "./sources.js";
import { formatter, zoneName } from "./words.js";

/** @import {Collection} from "../dav/collections.js" */
/** @import {Frame} from "../frame.js" */
/** @import {Period, Range} from "./model/time.js" */
/** @import {Block, Loaded, Source} from "./sources.js" */

const POLL_MS = 10000;
const ODD_SHOWN = 3;
const VIEWS = /** @type {const} */ ([["day", "Day", "d"], ["workweek", "Work week", "x"], ["week", "Week", "w"], ["month", "Month", "m"], ["agenda", "Agenda", "a"], ["columns", "Side by side", "s"]]);

const listCalendars = async () => (await listCollections("calendar")).filter(holdsEvents);

/**
 * @param {string} view
 * @param {number} day
 * @returns {Range}
 */
function rangeOfView(view, day) {
  if (view === "month")
    return { from: weekStart(monthStart(day)), to: weekStart(monthStart(day, 1) - DAY) + WEEK };
  const monday = weekStart(day) + (8 - firstWeekday()) % 7 * DAY;
  if (view === "workweek")
    return { from: monday, to: monday + 5 * DAY };
  return view === "week" ? { from: weekStart(day), to: weekStart(day) + WEEK } : { from: day, to: day + (view === "agenda" ? 4 * WEEK : DAY) };
}

/**
 * @param {Range} range the user's wall times
 * @param {boolean} isDate
 * @param {Period} [old] whose zones it keeps
 * @returns {Period}
 */
function periodFor({ from, to }, isDate, old) {
  const [start, end] = [old?.start, old?.end].map((time, i) => {
    const zone = isDate ? undefined : time && !time.isDate ? time.zone : viewerZone();
    return { wall: wallIn({ wall: Math.floor((i ? to : from) / 1000) * 1000, isDate, zone: viewerZone() }, zone), isDate, zone };
  });
  return { start, end };
}

/**
 * Like `fill`, but the control with the same value keeps the focus.
 * @param {HTMLElement} element
 * @param {HTMLElement[]} content
 */
function refill(element, content) {
  const value = element.querySelector(":focus")?.getAttribute("value");
  fill(element, content);
  if (value)
    /** @type {HTMLElement | null} */ (element.querySelector(`[value="${CSS.escape(value)}"]`))?.focus();
}

/** @param {Loaded["odd"][0]} odd */
function oddNotice({ collection, item }) {
  const nothing = component("", []);
  const name = titleOf(children(parseCalendar(item.text) ?? nothing, "VEVENT")[0] ?? nothing);
  const remove = () => confirmAction({ title: t("Delete event"), description: name, submit: t("Delete"), action: () => deleteItem(item).then(() => emit("calendar")) });
  return notice("warning", row(t("“{name}” cannot be shown in full.", { name }), collection.canWrite && button(t("Delete"), remove, { small: true })));
}

class Screen {
  view = "";
  day = midnight(wallNow());
  search = "";
  /** What the parts were last drawn from. */
  drawn = { list: "", layout: "", results: /** @type {unknown[]} */ ([]) };
  draws = 0;
  title = h("h1", { "aria-live": "polite" });
  zone = h("span", { class: "badge" });
  tabs = VIEWS.map(([view, label]) => h("button", { type: "button", onclick: () => this.choose(view) }, t(label)));
  searchInput = h("input", { type: "search", "aria-label": t("Search events"), placeholder: t("Search"), autocomplete: "off", enterkeyhint: "search" });
  notices = h("div", { class: "calendar-notices" });
  body = h("div", { class: "calendar-body" });
  agenda = h("div", { class: "agenda" });
  /** Printed instead of the grid, which fits only the screen. */
  sheet = h("div", { class: "agenda sheet" });
  list = h("div", { class: "source-list" });
  /** @type {MonthPicker} */
  picker = new MonthPicker(day => href("calendar", this.view, isoDate(day)));
  grid = this.makeGrid();

  /**
   * @param {Frame} frame
   * @param {Collection[]} collections
   * @param {AbortSignal} signal
   */
  constructor(frame, collections, signal) {
    const [create, floating] = createButtons("plus", t("New event"), () => this.createSoon());
    this.collections = collections;
    this.signal = signal;
    frame.fill([create, h("div", { class: "calendar-side" }, this.picker.element, this.list)], h("div", { class: "calendar" }, this.makeBar(frame), this.notices, this.body, this.sheet, floating));
    bindKeys({
      ...Object.fromEntries(VIEWS.map(([view, , key]) => [key, () => this.choose(view)])),
      "c": () => this.createSoon(), "t": () => this.go(this.view, wallNow()), "j": () => this.step(1), "k": () => this.step(-1), "/": () => this.searchInput.focus(),
    }, signal);
    this.follow(signal);
  }

  /** @param {AbortSignal} signal */
  follow(signal) {
    const poll = coalesced(async () => document.hidden || signal.aborted || this.refresh(), 0);
    const timer = setInterval(poll, POLL_MS);
    on("calendar", poll, signal);
    on("connection", isConnected => isConnected && poll(), signal);
    window.addEventListener("focus", poll, { signal });
    window.addEventListener("beforeprint", () => fill(this.sheet, !this.agenda.isConnected && agenda(this.grid.blocks, rangeOfView(this.view, this.day))), { signal });
    document.addEventListener("visibilitychange", poll, { signal });
    on("preferences", name => {
      if (["timeZone", "weekStart", "hourCycle"].includes(name)) {
        this.grid.calendar.destroy();
        [this.grid, this.drawn.layout] = [this.makeGrid(), ""];
      }
      this.draw();
    }, signal);
    signal.addEventListener("abort", () => {
      clearInterval(timer);
      this.grid.calendar.destroy();
    });
  }

  async refresh() {
    this.collections = await listCalendars();
    await this.draw();
  }

  /** @returns {Grid} */
  makeGrid() {
    return new Grid({ open: (...what) => this.open(...what), create: (...what) => this.create(...what), move: (...what) => this.move(...what), showDay: day => this.go("day", day) });
  }

  /** @param {Frame} frame */
  makeBar(frame) {
    const more = iconButton("more", t("More"), anchor => openMenu(anchor, [
      { label: t("Print"), icon: "print", action: () => print() }, { label: t("Calendar settings"), icon: "settings", action: () => location.assign(href("calendar-settings")) }]));
    const search = h("form", { role: "search", onsubmit: event => {
      event.preventDefault();
      location.hash = this.searchInput.value.trim() ? href("calendar", "search", this.searchInput.value.trim()) : this.picker.linkTo(this.day);
    } }, h("label", {}, icon("search"), this.searchInput));
    return h("div", { class: "calendar-bar" }, frame.menuButton, h("div", { class: "title" }, this.title, this.zone),
      h("div", { class: "steps" }, iconButton("left", t("Previous"), () => this.step(-1)), button(t("Today"), () => this.go(this.view, wallNow()), { small: true }),
        iconButton("right", t("Next"), () => this.step(1))),
      h("div", { class: "tools" }, h("div", { class: "views", role: "group", "aria-label": t("Calendar view") }, this.tabs), search, Object.assign(more, { ariaHasPopup: "menu" })));
  }

  /** @type {(view: string, day: number) => void} */
  go(view, day) {
    location.hash = href("calendar", view, isoDate(day));
    this.show(["calendar", view, isoDate(day)]);
  }

  /** Phones and desktops each have their usual view. */
  usualView = () => innerWidth < 700 ? { name: "phoneCalendarView", fallback: "agenda" } : { name: "calendarView", fallback: "week" };

  /** @param {string} view */
  choose(view) {
    this.go(view, this.day);
    setPreference(this.usualView().name, view);
  }

  /** @param {number} by */
  step(by) {
    const { from, to } = rangeOfView(this.view, this.day);
    this.go(this.view, this.view === "month" ? monthStart(this.day, by) : this.day + by * (this.view === "workweek" ? WEEK : to - from));
  }

  /** @param {string[]} path */
  show([, kind, what = ""]) {
    const { name, fallback } = this.usualView();
    this.searchInput.value = this.search = kind === "search" ? what.trim() : "";
    this.view = [kind, this.view, preference(name, fallback)].find(view => VIEWS.some(([known]) => known === view)) ?? fallback;
    this.day = this.search ? this.day : midnight(parseWall(what.replaceAll("-", "")) || wallNow());
    this.draw();
  }

  /** @type {(block: Block, element: HTMLElement) => void} */
  open({ entry }, element) {
    if (entry)
      showDetails(entry, this.collections, element);
  }

  /** @type {(range: Range, isDate: boolean, source?: Source, anchor?: () => Element | null) => Promise<void>} In a colleague's read-only column, they are invited. */
  async create(range, isDate, source, anchor) {
    const shown = [source, ...sourcesOf(this.collections).filter(({ isShown }) => isShown)].flatMap(other => other?.collection ?? []);
    const guests = !source || source.collection?.canWrite ? [] : [source.collection ? await ownerOf(source.collection) : { name: source.name, address: source.key }];
    return newEvent({ period: periodFor(range, isDate), guests }, [...shown, ...this.collections], guests.length > 0 ? undefined : anchor);
  }

  createSoon() {
    const from = this.day + (this.day === midnight(wallNow()) ? Math.ceil(timeOfDay(wallNow()) / HOUR) : 9) * HOUR;
    return this.create({ from, to: from + HOUR }, false);
  }

  /** @type {(block: Block, range: Range, isDate: boolean) => Promise<void>} */
  async move({ entry }, range, isDate) {
    if (!entry)
      return;
    const { period, guests } = currentFields(entry);
    const scope = await askScope(entry, { title: t("Change event"), submit: t("Save"), note: guests.length > 0 && t("The guests will be notified.") });
    if (scope) {
      await update(entry, scope, { period: periodFor(range, isDate, period) });
      await this.refresh();
    }
  }

  /**
   * @param {Range} range
   * @param {Source[]} columns
   */
  drawLayout(range, columns) {
    const { view, day, search } = this;
    const title = search ? t("Search results") : view === "month" ? formatter({ year: "numeric", month: "long" }).format(day) :
      formatter({ year: "numeric", month: "short", day: "numeric" }).formatRange(range.from, range.to - DAY);
    document.title = `${fill(this.title, title).textContent} – ${session().address}`;
    fill(this.zone, zoneName(viewerZone().id)).hidden = viewerZone().id === BROWSER_ZONE;
    this.tabs.forEach((tab, i) => { tab.ariaPressed = String(!search && VIEWS[i][0] === view); });
    this.picker.show(day, view.endsWith("week") ? range : rangeOfView("day", day));
    this.body.ariaBusy = "true";
    this.drawn.results = [undefined];
    if (search || view === "agenda") {
      this.grid.calendar.destroy();
      arrange(this.body, [fill(this.agenda, spinner())]);
    } else {
      arrange(this.body, [this.grid.element]);
      this.grid.show(view, view === "workweek" ? range.from : day, columns);
    }
  }

  /** Draws only what has changed, so that a poll disturbs nobody. */
  async draw() {
    if (this.signal.aborted)
      return;
    const [draw, sources, range] = [++this.draws, sourcesOf(this.collections), rangeOfView(this.view, this.day)];
    const shown = sources.filter(({ isShown }) => isShown);
    const loading = Promise.allSettled(shown.map(source => loadBlocks(source, this.search || range)));
    const list = JSON.stringify(sources, (key, value) => key === "token" ? undefined : value);
    const layout = [this.view, this.day, this.search, midnight(wallNow()), this.view === "columns" && list].join();
    if (list !== this.drawn.list)
      refill(this.list, sourceList(sources));
    if (layout !== this.drawn.layout)
      this.drawLayout(range, this.view === "columns" ? shown : []);
    Object.assign(this.drawn, { list, layout });
    const settled = await loading;
    if (draw === this.draws && !this.signal.aborted)
      this.drawResults(settled, shown, range);
  }

  /**
   * @param {PromiseSettledResult<Loaded>[]} settled
   * @param {Source[]} sources
   * @param {Range} range
   */
  drawResults(settled, sources, range) {
    const results = settled.map(result => result.status === "fulfilled" ? result.value : String(result.reason));
    if (results.length === this.drawn.results.length && results.every((result, i) => result === this.drawn.results[i]))
      return;
    this.drawn.results = results;
    const loaded = results.filter(result => typeof result === "object");
    const all = loaded.flatMap(result => result.blocks);
    const blocks = this.view === "columns" && !this.search ? all : mergeMeetings(all);
    fill(this.notices, settled.map((result, i) => result.status === "rejected" && errorNotice(result.reason, t("“{name}” cannot be shown in full.", { name: sources[i].name }))),
      loaded.flatMap(({ odd }) => odd).slice(0, ODD_SHOWN).map(oddNotice));
    if (this.agenda.isConnected)
      refill(this.agenda, this.search ? searchResults(blocks, this.open.bind(this)) : agenda(blocks, range, this.open.bind(this)));
    this.grid.setBlocks(this.agenda.isConnected ? [] : blocks);
    this.body.ariaBusy = null;
  }
}

/**
 * @param {Frame} frame
 * @param {AbortSignal} signal
 */
export async function open(frame, signal) {
  const [collections] = await Promise.all([listCalendars(), loadStyle("npm/fullcalendar.css"), loadStyle("mail/write/write.css")]);
  signal.throwIfAborted();
  return new Screen(frame, collections, signal);
}
