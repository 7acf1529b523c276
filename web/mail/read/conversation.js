// The cards of a conversation, which follow the cache. Of a long one, only some are listed until the reader asks for more.

import { button, showError } from "../../lib/components.js";
import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { email, markOpened, omittedCount, readCurrent, remember, SUMMARY, thread } from "../cache.js";
import { on } from "../events.js";
import { call, getEmails, readOnlySince } from "../jmap.js";
import { coalesced } from "../live.js";
import { mailbox, mailboxes } from "../mailboxes.js";
import { SAMPLING, threadMembers } from "../threads.js";
import { messageCard } from "./card.js";
import { prefetch } from "./content.js";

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
  /** @type {string[] | undefined} the thread. Of a long one, the cache has only a sample */
  #members;
  /** The length and the newest Email of a long thread, when its members were last asked for. */
  #version = "";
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
    const refresh = coalesced(() => this.#fetchSummaries([...this.#listed]), 200);
    on("push", ({ accountId, types }) => this.#version && accountId === target.accountId && types.includes("Email") && refresh(), signal);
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
   * @returns {Jmap.Summary | undefined}
   */
  #summary(id) {
    return email(this.#target.accountId, id);
  }

  /**
   * @param {Jmap.Summary} summary
   * @returns {Jmap.Mailbox[]}
   */
  #mailboxesOf(summary) {
    return Object.keys(summary.mailboxIds).flatMap(id => mailbox(this.#target.accountId, id) ?? []);
  }

  /**
   * @param {Jmap.Mailbox} place
   * @returns {boolean} whether it is Trash or Junk, and the reader did not come from there
   */
  #isDiscarded({ id, role }) {
    return (role === "trash" || role === "junk") && id !== this.#target.mailboxId;
  }

  /** @returns {string[] | undefined} the cached thread, unless it predates the Email that was asked for */
  #cachedThread() {
    const { accountId, emailId, conversation } = this.#target;
    this.#threadId ||= this.#summary(emailId)?.threadId ?? "";
    const cached = conversation ? thread(accountId, this.#threadId) : undefined;
    return this.#hasThread || cached?.includes(emailId) || omittedCount(accountId, this.#threadId) > 0 ? cached : undefined;
  }

  /** @returns {Promise<void> | undefined} a promise if the thread is long and has changed, so that its members are fetched */
  #followThread() {
    const { accountId, emailId } = this.#target;
    const cached = this.#cachedThread();
    const omitted = omittedCount(accountId, this.#threadId);
    const before = this.#version;
    const version = this.#version = cached && omitted > 0 ? `${cached.length + omitted} ${cached.at(-1)}` : "";
    if (!version)
      this.#members = cached;
    if (!version || version === before)
      return undefined;
    const hidden = mailboxes(accountId).filter(item => this.#isDiscarded(item) && !this.#summary(emailId)?.mailboxIds[item.id]);
    return threadMembers(accountId, this.#threadId, { inMailboxOtherThan: hidden.map(item => item.id) }, this.#signal).then(ids => {
      if (version === this.#version)
        this.#members = ids;
    });
  }

  /** @returns {string[]} the thread, without what is discarded */
  #ids() {
    const { emailId } = this.#target;
    return (this.#members ?? [emailId]).filter(id => {
      const summary = this.#summary(id);
      const places = summary ? this.#mailboxesOf(summary) : [];
      return id === emailId || places.length === 0 || !places.every(item => this.#isDiscarded(item));
    });
  }

  /** @param {string[]} ids */
  async #fetchSummaries(ids) {
    const { accountId } = this.#target;
    const missing = ids.filter(id => this.#version || !this.#summary(id)); // nothing else keeps a long thread current
    if (missing.length > 0)
      remember(accountId, { emails: await readCurrent(() => getEmails(accountId, missing, SUMMARY, this.#signal)) });
  }

  /** Fetches what the list has not put into the cache, as when a message is opened by its link, and shows the conversation. */
  async load() {
    const { accountId, emailId, conversation } = this.#target;
    prefetch(accountId, [emailId]);
    await this.sync();
    const threadId = this.#summary(emailId)?.threadId;
    if (!conversation || !threadId || this.#cachedThread())
      return;
    const { list: threads } = await call("Thread/get", { accountId, ids: [threadId], ...SAMPLING }, { signal: this.#signal });
    await this.#fetchSummaries(threads[0]?.emailIds ?? []);
    remember(accountId, { threads });
  }

  /** Lists the latest Emails, and opens the one that was asked for, unread ones, and those that arrive meanwhile. */
  async sync() {
    const { accountId, emailId } = this.#target;
    const fetching = this.#followThread();
    if (fetching)
      await fetching;
    const fresh = [...new Set([emailId, ...this.#members?.slice(-PAGE) ?? []])].filter(id => !this.#known.has(id));
    const hasArrived = this.#hasThread;
    this.#hasThread = Boolean(this.#members);
    fresh.forEach(id => this.#known.add(id));
    this.#listed.add(emailId);
    this.#draw();
    await this.#fetchSummaries(fresh);
    const ids = this.#ids();
    const isDraft = (/** @type {string} */ id) => this.#summary(id)?.keywords.$draft;
    const opened = fresh.filter(id => ids.includes(id) && (id === emailId || (!isDraft(id) && (hasArrived || !this.#summary(id)?.keywords.$seen))));
    const latest = ids.slice(ids.length > LATEST_LISTED + 2 ? -LATEST_LISTED : 0);
    for (const id of [...opened, ...latest.filter(other => this.#known.has(other))])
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
    this.#cards.forEach((card, id) => card.update(id === ids[0]));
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
      const card = this.#cards.get(id) ?? messageCard(this.#target.accountId, /** @type {Jmap.Summary} */ (this.#summary(id)), { onShown: () => this.#markRead(id) });
      place(card.element);
      if (id === this.#target.emailId && !this.#cards.has(id))
        card.setOpen(true);
      this.#cards.set(id, card);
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
    if (!summary || summary.keywords.$seen || this.#signal.aborted || readOnlySince() || this.#mailboxesOf(summary).some(item => item.myRights?.maySetSeen === false))
      return;
    if (this.#toMarkRead.add(id).size > 1)
      return;
    setTimeout(() => {
      markOpened(this.#target.accountId, [...this.#toMarkRead]).catch(showError);
      this.#toMarkRead.clear();
    });
  }
}
