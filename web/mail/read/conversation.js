// The cards of a conversation, which follow the cache. Of a long one, only some are listed until the reader asks for more.

import { button, showError } from "../../lib/components.js";
import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { email, markOpened, readCurrent, remember, SUMMARY, thread } from "../cache.js";
import { call, getEmails } from "../jmap.js";
import { mailbox } from "../mailboxes.js";
import { messageCard } from "./card.js";
import { prefetch } from "./content.js";

/** @typedef {import("../../lib/api.js").Data} Data */

const PAGE = 50;
const LATEST_LISTED = 5;

export class Conversation {
  element = h("div", { class: "cards" });
  /** @type {Map<string, import("./card.js").Card>} */
  #cards = new Map();
  /** @type {Set<string>} Emails that have a card, once their summary is there */
  #listed = new Set();
  /** @type {Set<string>} Emails for which it has been decided whether they are listed and open */
  #known = new Set();
  /** @type {Set<string>} */
  #toMarkRead = new Set();
  #order = "";
  #threadId = "";
  #hasThread = false;
  #target;
  #signal;

  /**
   * @param {import("./reader.js").Target} target
   * @param {AbortSignal} signal
   */
  constructor(target, signal) {
    this.#target = target;
    this.#signal = signal;
  }

  /** @returns {{id: string, card: import("./card.js").Card}[]} oldest first */
  get cards() {
    return this.#ids().flatMap(id => {
      const card = this.#cards.get(id);
      return card ? [{ id, card }] : [];
    });
  }

  /**
   * @param {string} id
   * @returns {Data | undefined}
   */
  #summary(id) {
    return email(this.#target.accountId, id);
  }

  /**
   * @param {Data} summary
   * @returns {Data[]}
   */
  #mailboxesOf(summary) {
    return Object.keys(summary.mailboxIds).flatMap(id => mailbox(this.#target.accountId, id) ?? []);
  }

  /** @returns {string[]} the thread, without what is in Trash or Junk, unless the reader came from there */
  #ids() {
    const { accountId, emailId, conversation, mailboxId } = this.#target;
    this.#threadId ||= this.#summary(emailId)?.threadId;
    const isDiscarded = (/** @type {Data} */ item) => ["trash", "junk"].includes(item.role) && item.id !== mailboxId;
    return ((conversation && thread(accountId, this.#threadId)) || [emailId]).filter(id => {
      const summary = this.#summary(id);
      const places = summary ? this.#mailboxesOf(summary) : [];
      return id === emailId || places.length === 0 || !places.every(isDiscarded);
    });
  }

  /** @param {string[]} ids */
  async #fetchSummaries(ids) {
    const { accountId } = this.#target;
    const missing = ids.filter(id => !this.#summary(id));
    if (missing.length > 0)
      remember(accountId, { emails: await readCurrent(() => getEmails(accountId, missing, SUMMARY, this.#signal)) });
  }

  /** Fetches what the list has not put into the cache, as when a message is opened by its link, and shows the conversation. */
  async load() {
    const { accountId, emailId, conversation } = this.#target;
    prefetch(accountId, [emailId]);
    await this.sync();
    const threadId = this.#summary(emailId)?.threadId;
    if (conversation && threadId && !thread(accountId, threadId))
      remember(accountId, { threads: (await call("Thread/get", { accountId, ids: [threadId] }, { signal: this.#signal })).list });
  }

  /** Lists the latest Emails, and opens the one that was asked for, unread ones, and those that arrive meanwhile. */
  async sync() {
    const { accountId, emailId } = this.#target;
    const fresh = [...new Set([emailId, ...this.#ids().slice(-PAGE)])].filter(id => !this.#known.has(id));
    const hasArrived = this.#hasThread;
    this.#hasThread = Boolean(thread(accountId, this.#threadId));
    fresh.forEach(id => this.#known.add(id));
    this.#listed.add(emailId);
    this.#draw();
    if (fresh.includes(emailId))
      this.#cards.get(emailId)?.setOpen(true);
    await this.#fetchSummaries(fresh);
    const ids = this.#ids();
    const isDraft = (/** @type {string} */ id) => this.#summary(id)?.keywords.$draft;
    const opened = fresh.filter(id => ids.includes(id) && (id === emailId || (!isDraft(id) && (hasArrived || !this.#summary(id)?.keywords.$seen))));
    for (const id of [...opened, ...ids.slice(ids.length > LATEST_LISTED + 2 ? -LATEST_LISTED : 0)])
      this.#listed.add(id);
    this.#draw();
    prefetch(accountId, opened);
    opened.forEach(id => this.#cards.get(id)?.setOpen(true));
  }

  /**
   * @param {string[]} ids a run of Emails that are not listed
   * @returns {HTMLElement}
   */
  #gap(ids) {
    const more = ids.slice(-PAGE);
    return h("div", { class: "cards-gap" }, button(t("{count} more message|{count} more messages", { count: ids.length }), async () => {
      await this.#fetchSummaries(more);
      more.forEach(id => this.#listed.add(id));
      this.#draw();
      this.#cards.get(more[0])?.element.focus();
    }, { small: true }));
  }

  /** A card is never moved, because its frames would load again. */
  #draw() {
    const ids = this.#ids().filter(id => this.#summary(id) || !this.#listed.has(id));
    const order = ids.map(id => this.#listed.has(id) ? id : "").join();
    if (order !== this.#order) {
      this.#order = order;
      this.element.querySelectorAll(":scope > .cards-gap").forEach(gap => gap.remove());
      for (const [id, card] of this.#cards)
        if (!ids.includes(id) && this.#cards.delete(id))
          card.element.remove();
      this.#insert(ids);
    }
    this.#cards.forEach(card => card.update());
  }

  /** @param {string[]} ids */
  #insert(ids) {
    /** @type {Element | undefined} */
    let previous;
    const place = (/** @type {Element} */ element) => {
      if (!element.parentNode)
        this.element.insertBefore(element, previous ? previous.nextSibling : this.element.firstChild);
      previous = element;
    };
    let start = 0;
    ids.forEach((id, i) => {
      if (!this.#listed.has(id))
        return;
      if (start < i)
        place(this.#gap(ids.slice(start, i)));
      start = i + 1;
      const card = this.#cards.get(id) ?? messageCard(this.#target.accountId, this.#summary(id) ?? {}, { isFirst: i === 0, onShown: () => this.#markRead(id) });
      this.#cards.set(id, card);
      place(card.element);
    });
    if (start < ids.length)
      place(this.#gap(ids.slice(start)));
  }

  /**
   * Messages that appear together are marked with one request.
   * @param {string} id
   */
  #markRead(id) {
    const summary = this.#summary(id);
    if (!summary || summary.keywords.$seen || this.#signal.aborted || this.#mailboxesOf(summary).some(item => item.myRights?.maySetSeen === false))
      return;
    if (this.#toMarkRead.add(id).size > 1)
      return;
    setTimeout(() => {
      markOpened(this.#target.accountId, [...this.#toMarkRead]).catch(showError);
      this.#toMarkRead.clear();
    });
  }
}
