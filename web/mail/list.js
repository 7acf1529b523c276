// The virtual message list (the grid pattern of WAI-ARIA): elements exist only for the rows in sight. It has a cursor and a selection.

import { showError } from "../lib/components.js";
import { arrange, h, uniqueId } from "../lib/dom.js";
import { t } from "../lib/i18n.js";
import { markFlagged } from "./actions.js";
import { email, settled } from "./cache.js";
import { startDrag } from "./drag.js";
import { on } from "./events.js";
import { coalesced } from "./live.js";
import { reader } from "./parts.js";
import { Query, allIds } from "./query.js";
import { drawRow } from "./row.js";
import { acceptSwipes } from "./swipe.js";
import { selectedIds } from "./threads.js";
import { commandsFor } from "./toolbar.js";

/** @typedef {import("./query.js").Row} Row */

const ROW_REM = 4.75; // as in mail.css
const OVERSCAN = 4;
const PREFETCH_MS = 100;
const HEIGHT_MAX = 15e6; // Firefox lays out nothing taller than 17 million pixels, so a longer list scrolls faster

export class MessageList {
  /** @type {Set<string>} ids of Emails */
  selected = new Set();
  /** The position of the row that the keys act on. */
  cursor = 0;
  /** The position where a range begins. */
  anchor = 0;
  /** @type {string | undefined} the key of that row. Outside the window, its position does not follow mail that comes or goes */
  anchorKey;
  /** @type {string | undefined} the Email that is being read */
  openId;
  /** @type {unknown} of the last load */
  error;
  /** @type {ReturnType<Query["view"]>} */
  view = { start: 0, rows: [], total: 0 };
  /** @type {Map<string, HTMLElement>} by the row's key */
  elements = new Map();
  isStale = true;
  prefetchTimer = 0;
  rowHeight = ROW_REM * parseFloat(getComputedStyle(document.documentElement).fontSize);
  /** As of the last scrolling or resizing. Asking the element would lay the page out again at each change. */
  viewport = { top: 0, height: 0, windowHeight: innerHeight };
  body = h("div", { role: "rowgroup" });

  /**
   * @param {import("./query.js").Source} source
   * @param {{open: (row: Row) => unknown, changed: () => void}} listener
   * @param {AbortSignal} signal
   */
  constructor(source, listener, signal) {
    this.source = source;
    this.listener = listener;
    this.signal = signal;
    this.query = new Query(source, signal);
    this.fetch = coalesced(() => this.load(), 50);
    this.element = h("div", { class: "message-list", role: "grid", tabindex: 0, "aria-label": t("Messages"), "aria-multiselectable": "true",
      onscroll: () => this.follow(), onkeydown: event => this.onKey(event) }, this.body);
    const observer = new ResizeObserver(() => this.follow());
    observer.observe(this.element);
    signal.addEventListener("abort", () => observer.disconnect());
    on("emails", () => this.update(), signal);
    // Each batch of a long change causes an event, but the rows show all of that change already.
    on("push", ({ accountId, types }) => accountId === source.accountId && types.includes("Email") && settled().then(() => this.refresh()), signal);
    this.refresh();
  }

  measure() {
    this.viewport = { top: this.element.scrollTop, height: this.element.clientHeight, windowHeight: innerHeight };
  }

  follow() {
    this.measure();
    this.draw();
  }

  refresh() {
    this.isStale = true;
    this.fetch();
  }

  async load() {
    const [first, last] = this.visible();
    if (this.signal.aborted || (!this.isStale && this.query.covers(first, last)))
      return;
    this.isStale = false;
    this.error = await this.query.load(first, last).catch(error => error);
    this.update();
  }

  /** Shows the query's present rows. The cursor, and a list that is scrolled, stay with their rows when others come or go. */
  update() {
    if (this.signal.aborted)
      return;
    const [before, offset] = [this.view, this.offset()];
    this.view = this.query.view();
    const isWhole = this.query.isTotalExact && this.view.rows.length === this.view.total && !this.view.rows.some(row => row.omitted);
    if (isWhole) // mail that has left the list is not selected
      this.selected = new Set(this.view.rows.flatMap(row => this.selection(row).ids).filter(id => this.selected.has(id)));
    const moved = (/** @type {number} */ position) => {
      const index = this.view.rows.findIndex(row => row.key === before.rows[position - before.start]?.key);
      return index < 0 ? position : this.view.start + index;
    };
    const top = Math.floor(offset / this.rowHeight);
    this.cursor = Math.max(0, Math.min(moved(this.cursor), this.view.total - 1));
    this.anchor = moved(this.anchor);
    if (before.total === 0)
      this.setOpen(this.openId);
    this.body.style.height = `${Math.min(this.view.total * this.rowHeight, HEIGHT_MAX)}px`;
    if (offset > 0 && moved(top) !== top)
      this.scrollTo(offset + (moved(top) - top) * this.rowHeight);
    this.draw();
    this.listener.changed();
  }

  /** @returns {number} pixels of rows for each pixel of scrolling */
  scale() {
    const { height } = this.viewport;
    return Math.max(1, (this.view.total * this.rowHeight - height) / (HEIGHT_MAX - height));
  }

  /** @returns {number} pixels of rows above the visible ones */
  offset() {
    return Math.max(0, this.viewport.top) * this.scale();
  }

  /** @param {number} offset */
  scrollTo(offset) {
    this.element.scrollTop = offset / this.scale();
    this.measure();
  }

  /** @returns {[number, number]} the positions of the first and the last row in sight */
  visible() {
    return [Math.floor(this.offset() / this.rowHeight), Math.floor((this.offset() + this.viewport.windowHeight) / this.rowHeight)];
  }

  /**
   * @param {number} position
   * @returns {Row | undefined}
   */
  rowAt(position) {
    return this.view.rows[position - this.view.start];
  }

  /**
   * @param {Row} row
   * @returns {boolean}
   */
  isSelected(row) {
    return row.emails.some(item => this.selected.has(item.id));
  }

  /**
   * @param {Row} [row]
   * @returns {import("./actions.js").Selection} the row's Emails, or else the selected ones
   */
  selection(row) {
    const { accountId, mailboxId } = this.source;
    return { accountId, mailboxId, ids: row ? row.emails.map(item => item.id) : [...this.selected], sampleOf: row?.omitted ? row.key : undefined };
  }

  /**
   * @param {Row | undefined} row
   * @returns {boolean} whether it has the Email that is being read
   */
  isOpen(row) {
    const { accountId, collapsed } = this.source;
    return Boolean(row && this.openId && row.key === (collapsed ? email(accountId, this.openId)?.threadId : this.openId));
  }

  draw() {
    const [first, last] = this.visible();
    const shift = this.viewport.top * (1 - this.scale());
    const previous = this.elements;
    this.elements = new Map();
    this.element.removeAttribute("aria-activedescendant");
    for (let position = Math.max(0, first - OVERSCAN); position <= Math.min(last + OVERSCAN, this.view.total - 1); position++) {
      const row = this.rowAt(position);
      const key = row?.key ?? String(position);
      const element = previous.get(key) ?? (row ? this.makeRow() : h("div", { class: "row-placeholder", role: "row" },
        h("span", { role: "gridcell", class: "visually-hidden" }, t("Loading…"))));
      this.elements.set(key, element);
      element.ariaRowIndex = String(position + 1);
      element.style.top = `${position * this.rowHeight + shift}px`;
      if (!row)
        continue;
      drawRow(element, this.source, row, this.isSelected(row));
      element.ariaCurrent = this.isOpen(row) ? "true" : null;
      if (element.classList.toggle("cursor", position === this.cursor))
        this.element.setAttribute("aria-activedescendant", element.id);
    }
    this.element.ariaRowCount = String(this.query.isTotalExact ? this.view.total : -1);
    arrange(this.body, [...this.elements.values()]);
    if (!this.error && !this.query.covers(first, last))
      this.fetch();
  }

  /** @returns {HTMLElement} */
  makeRow() {
    const position = () => Number(element.ariaRowIndex) - 1;
    const element = h("div", { class: "message-row", role: "row", id: uniqueId(), draggable: "true" });
    element.addEventListener("click", event => this.onClick(event, position()).catch(showError));
    element.addEventListener("pointerenter", () => this.prefetch(position()));
    acceptSwipes(element, () => {
      const row = element.isConnected && this.selected.size === 0 && this.rowAt(position());
      return row ? commandsFor(this.selection(row), () => {}) : [];
    });
    element.addEventListener("dragstart", event => {
      const row = /** @type {Row} */ (this.rowAt(position()));
      startDrag(event, this.selection(this.isSelected(row) ? undefined : row), () => this.select([]));
    });
    return element;
  }

  /**
   * @param {MouseEvent} event
   * @param {number} position
   */
  async onClick(event, position) {
    const target = /** @type {Element} */ (event.target);
    const row = /** @type {Row} */ (this.rowAt(position));
    this.cursor = position;
    this.element.focus({ preventScroll: true });
    if (target.closest(".flag")) {
      const isFlagged = row.emails.some(item => item.keywords.$flagged);
      await markFlagged({ ...this.selection(row), ...!isFlagged && { ids: [row.email.id], sampleOf: undefined } }, !isFlagged);
    } else if (event.shiftKey) {
      await this.selectRange();
    } else if (target.closest(".pick") || event.ctrlKey || event.metaKey) {
      await this.toggle();
    } else {
      await this.openCursor();
    }
  }

  /** @param {KeyboardEvent} event */
  onKey(event) {
    const page = Math.floor(this.viewport.height / this.rowHeight);
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -Infinity, End: Infinity }[event.key];
    const isSelectAll = event.key === "a" && (event.ctrlKey || event.metaKey);
    if (event.altKey || (step === undefined && !isSelectAll && event.key !== " " && event.key !== "Enter"))
      return;
    event.preventDefault();
    if (step !== undefined && event.shiftKey && this.selected.size === 0)
      this.setAnchor();
    if (step !== undefined)
      this.moveCursor(step);
    const action = async () => isSelectAll ? this.selectAll() : event.key === "Enter" ? this.openCursor() :
      event.shiftKey ? this.selectRange() : event.key === " " && this.toggle();
    action().catch(showError);
  }

  /** @param {number} step */
  moveCursor(step) {
    this.cursor = Math.max(0, Math.min(this.cursor + step, this.view.total - 1));
    const top = this.cursor * this.rowHeight;
    this.scrollTo(Math.min(top, Math.max(this.offset(), top + this.rowHeight - this.viewport.height)));
    this.draw();
  }

  /** @param {string | undefined} id of the Email that is being read. The cursor goes to its row */
  setOpen(id) {
    this.openId = id;
    const index = this.view.rows.findIndex(row => this.isOpen(row));
    if (index >= 0)
      this.cursor = this.view.start + index;
    this.draw();
  }

  /** @returns {boolean} false if the open mail has left the list, as when it is read in a search for unread mail */
  isCursorOpen() {
    return this.isOpen(this.rowAt(this.cursor));
  }

  /** @returns {Row | undefined} the cursor's row, where a range now begins */
  setAnchor() {
    const row = this.rowAt(this.anchor = this.cursor);
    this.anchorKey = row?.key;
    return row;
  }

  openCursor() {
    const row = this.setAnchor();
    this.prefetch(this.cursor + 1);
    return row && this.listener.open(row);
  }

  /** @param {number} position of the row that is likely to be opened next. Its mail is fetched unless another takes its place soon */
  prefetch(position) {
    const row = this.rowAt(position);
    clearTimeout(this.prefetchTimer);
    if (row)
      this.prefetchTimer = window.setTimeout(() => reader().then(part => part.prefetch(this.source.accountId, [row.email.id]), () => {}), PREFETCH_MS);
  }

  /** @param {string[]} ids */
  select(ids) {
    this.selected = new Set(ids);
    this.update();
  }

  /** Selects or deselects the cursor's row. */
  async toggle() {
    const row = this.setAnchor();
    if (!row)
      return;
    const ids = new Set(await selectedIds(this.selection(row)));
    this.select(this.isSelected(row) ? [...this.selected].filter(id => !ids.has(id)) : [...this.selected, ...ids]);
  }

  async selectRange() {
    const { anchor, anchorKey, cursor } = this;
    const found = await this.query.range(Math.min(anchor, cursor), Math.max(anchor, cursor));
    const at = found.findIndex(row => row.key === anchorKey);
    const rows = at < 0 ? found : anchor < cursor ? found.slice(at) : found.slice(0, at + 1);
    const ids = [];
    for (const row of rows)
      ids.push(await selectedIds(this.selection(row)));
    this.select([...this.selected, ...ids.flat()]);
  }

  /** Mail that arrives afterwards is not selected. */
  async selectAll() {
    this.select(await allIds(this.source.accountId, this.source.filter));
  }
}
