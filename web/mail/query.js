// The messages or conversations of a folder or a search. Only a window around the visible rows is held, and any change fetches that
// window again, so the work does not grow with the mailbox and no state has to survive a failover.

import { SUMMARY, email, omittedCount, readCurrent, remember, thread } from "./cache.js";
import { call, getEmails, request, resultOf } from "./jmap.js";
import { showsSnoozes, sortOf } from "./order.js";
import { SAMPLING } from "./threads.js";

/**
 * @typedef {object} Source
 * @property {string} accountId
 * @property {Jmap.Filter} filter
 * @property {string} [mailboxId] the only mailbox that it lists
 * @property {string[]} [excluded] mailboxes that it does not list
 * @property {boolean} [isSearch]
 * @property {{text: string, filter: Jmap.Filter}} [partial] the search that also matches inside words, if this one does not
 * @property {boolean} [collapsed] a row is a conversation
 * @property {import("./order.js").Order} [order]
 */
/** @typedef {Jmap.EmailWith<"snooze"> & {size?: number}} Detail what only some lists show */
/**
 * @typedef {object} Row
 * @property {string} key the same while a conversation grows
 * @property {Jmap.Summary} email the newest of `emails`
 * @property {Jmap.Summary[]} emails those that the source lists, oldest first. Actions apply to these
 * @property {Jmap.Summary[]} thread with those in other mailboxes
 * @property {number} omitted further Emails of a long thread, of which `emails` and `thread` are samples
 * @property {Jmap.Snippet} [snippet]
 * @property {Detail} [detail]
 */

const MARGIN = 30; // rows that are fetched on each side of the visible ones
const RESERVE = 8; // with fewer of them left, the window moves
const RANGE_PAGE = 250;

export class Query {
  /** The position of the window. */
  start = 0;
  /** @type {string[]} */
  ids = [];
  /** @type {Map<string, Jmap.Snippet>} */
  snippets = new Map();
  /** @type {Map<string, Detail>} */
  details = new Map();
  /** @type {number | undefined} Counting a search would read all its mail, so until its end is seen, this is a lower bound */
  total;
  isTotalExact = false;

  /**
   * @param {Source} source
   * @param {AbortSignal} signal
   */
  constructor(source, signal) {
    this.source = source;
    this.signal = signal;
  }

  /**
   * @param {number} position
   * @param {number} limit
   * @returns {Promise<{ids: string[], total?: number, snippets: Jmap.Snippet[], details: Detail[]}>} and the Emails are in the cache
   */
  async fetch(position, limit) {
    const { accountId, filter, isSearch, collapsed = false } = this.source;
    /** @type {(keyof Detail)[][]} */
    const details = [showsSnoozes(this.source) ? ["snooze"] : [], this.source.order?.property === "size" ? ["size"] : []];
    const found = resultOf(0, "Email/query", "/ids");
    /** @type {Jmap.Call<"Thread/get" | "SearchSnippet/get">[]} */
    const further = [];
    if (collapsed)
      further.push(["Thread/get", { accountId, "#ids": resultOf(1, "Email/get", "/list/*/threadId"), ...SAMPLING }]);
    else if (isSearch)
      further.push(["SearchSnippet/get", { accountId, filter, "#emailIds": found }]);
    const result = await readCurrent(async () => {
      const [{ ids, total }, { list }, more] = await request([
        ["Email/query", { accountId, filter, sort: sortOf(this.source), position, limit, collapseThreads: collapsed, calculateTotal: !isSearch }],
        ["Email/get", { accountId, "#ids": found, properties: [...SUMMARY, ...details.flat()] }],
        ...further,
      ], { signal: this.signal });
      const threads = collapsed ? /** @type {Jmap.Thread[]} */ (more.list) : [];
      const others = threads.flatMap(item => item.emailIds).filter(id => !ids.includes(id));
      const emails = [...list, ...await getEmails(accountId, others, SUMMARY, this.signal)];
      return { ids, total, emails, threads, details: list, snippets: isSearch ? /** @type {Jmap.Snippet[]} */ (more.list) : [] };
    });
    remember(accountId, result);
    return result;
  }

  /**
   * Moves the window to rows.
   * @param {number} first
   * @param {number} last
   * @returns {Promise<void>}
   */
  async load(first, last) {
    const start = Math.max(0, first - MARGIN);
    const limit = last + 1 + (this.source.isSearch && start === 0 ? 2 * RESERVE : MARGIN) - start;
    const { ids, total, snippets, details } = await this.fetch(start, limit);
    if (ids.length === 0 && this.total === undefined && this.source.partial) { // not later, when the user has moved the last result away
      Object.assign(this.source, { filter: this.source.partial.filter, partial: undefined });
      return this.load(first, last);
    }
    const isPastEnd = ids.length === 0 && start > 0;
    this.start = start;
    this.ids = ids;
    this.details = new Map(details.map(item => [item.id, item]));
    this.snippets = new Map(snippets.map(item => [item.emailId, item]));
    this.isTotalExact = total !== undefined || (ids.length < limit && !isPastEnd);
    this.total = total ?? (ids.length < limit ? start + ids.length : Math.max(this.total ?? 0, start + limit));
  }

  /**
   * @param {number} first
   * @param {number} last
   * @returns {boolean} whether the window has these rows, and some around them
   */
  covers(first, last) {
    const end = this.start + this.ids.length;
    return this.start <= Math.max(0, first - RESERVE) && (last + RESERVE < end || (this.isTotalExact && end >= Number(this.total)));
  }

  /**
   * @param {string} id
   * @returns {Row | undefined} undefined if a change has taken it out of the list
   */
  rowOf(id) {
    const { accountId, mailboxId, excluded = [], collapsed } = this.source;
    const threadId = email(accountId, id)?.threadId ?? "";
    const all = (collapsed && thread(accountId, threadId) || [id]).flatMap(member => email(accountId, member) ?? []);
    const emails = all.filter(item => mailboxId ? item.mailboxIds[mailboxId] : Object.keys(item.mailboxIds).some(place => !excluded.includes(place)));
    const newest = emails.at(-1);
    const omitted = collapsed ? omittedCount(accountId, threadId) : 0;
    return newest && { key: collapsed ? threadId : id, email: newest, emails, thread: all, omitted, snippet: this.snippets.get(id), detail: this.details.get(id) };
  }

  /** @returns {{start: number, rows: Row[], total: number}} the window, with the changes that are under way */
  view() {
    const rows = this.ids.flatMap(id => this.rowOf(id) ?? []);
    return { start: this.start, rows, total: Math.max(0, (this.total ?? 0) - this.ids.length + rows.length) };
  }

  /**
   * @param {number} first
   * @param {number} last
   * @returns {Promise<Row[]>} also those outside the window
   */
  async range(first, last) {
    const { start, rows } = this.view();
    if (first >= start && last < start + rows.length)
      return rows.slice(first - start, last + 1 - start);
    const ids = [];
    for (let position = first; position <= last; position += RANGE_PAGE)
      ids.push(...(await this.fetch(position, Math.min(RANGE_PAGE, last + 1 - position))).ids);
    return ids.flatMap(id => this.rowOf(id) ?? []);
  }
}

/**
 * @param {string} accountId
 * @param {Jmap.Filter} filter
 * @returns {Promise<string[]>} all Emails that match
 */
export async function allIds(accountId, filter) {
  /** @type {string[]} */
  let all = [];
  for (;;) {
    const { ids, limit } = await call("Email/query", { accountId, filter, position: all.length });
    all = all.concat(ids);
    if (!limit || ids.length < limit)
      return [...new Set(all)];
  }
}
