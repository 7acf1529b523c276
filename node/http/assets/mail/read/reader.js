// Shows a conversation or a single message.

import { Problem } from "../../lib/api.js";
import { button, empty, errorNotice, showError, spinner } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { email, remember, thread } from "../cache.js";
import { on } from "../events.js";
import { icon } from "../icons.js";
import { call } from "../jmap.js";
import { compose } from "../parts.js";
import { bindKeys } from "../shortcuts.js";
import { loadMessage, prefetch } from "./content.js";
import { Conversation } from "./conversation.js";
import { isolated } from "./header.js";

/**
 * @typedef {object} Target
 * @property {string} accountId
 * @property {string} emailId the Email of the list's row
 * @property {boolean} conversation whether to show its whole thread
 * @property {string} [mailboxId] of the list; none in a search
 */
/** @typedef {"reply" | "replyAll" | "forward"} Mode */

/**
 * Puts the Email and its Thread into the cache. Its content is fetched by the same request.
 * @param {Target} target
 */
async function fetchTarget({ accountId, emailId, conversation }) {
  const lacksThread = () => conversation && !thread(accountId, email(accountId, emailId)?.threadId);
  prefetch(accountId, [emailId], lacksThread());
  if (email(accountId, emailId) && !lacksThread())
    return;
  const { content } = await loadMessage(accountId, emailId);
  if (lacksThread())
    remember(accountId, { threads: (await call("Thread/get", { accountId, ids: [content.threadId] })).list });
}

/**
 * @param {Target} target
 * @param {Conversation} conversation
 * @param {AbortSignal} signal
 * @returns {HTMLElement} the buttons that answer the latest message. The keys answer the one that has the focus
 */
function controls({ accountId, emailId }, conversation, signal) {
  const focused = () => conversation.cards.findIndex(({ card }) => card.element.contains(document.activeElement));
  const latest = () => conversation.cards.findLast(({ id, card }) => card.isOpen() && !email(accountId, id)?.keywords.$draft)?.id ?? emailId;
  const answer = (/** @type {Mode} */ mode) => compose({ mode, accountId, emailId: conversation.cards[focused()]?.id ?? latest() });
  /** @param {number} by */
  function step(by) {
    const at = focused() < 0 ? conversation.cards.findIndex(({ id }) => id === latest()) : focused();
    const next = conversation.cards[at + by]?.card;
    next?.setOpen(true);
    next?.element.focus({ preventScroll: true });
    next?.element.scrollIntoView();
  }
  function toggleAll() {
    const isOpen = conversation.cards.some(({ card }) => !card.isOpen());
    prefetch(accountId, conversation.cards.map(({ id }) => id));
    conversation.cards.forEach(({ card }, i, all) => card.setOpen(isOpen || i === all.length - 1));
  }
  bindKeys({ r: () => answer("reply"), a: () => answer("replyAll"), f: () => answer("forward"), n: () => step(1), p: () => step(-1), ";": toggleAll }, signal);
  /** @type {[Mode, string][]} */
  const modes = [["reply", t("Reply")], ["replyAll", t("Reply all")], ["forward", t("Forward")]];
  const buttons = modes.map(([mode, label]) => h("button", { type: "button", onclick: () => answer(mode).catch(showError) }, icon(mode), label));
  return h("div", { class: "row reader-actions" }, buttons, h("button", { type: "button", class: "toggle-all", onclick: toggleAll }, t("Expand or collapse all")));
}

/**
 * @param {Target} target
 * @param {AbortSignal} signal aborts when the user leaves it
 * @returns {HTMLElement}
 */
export function showMessages(target, signal) {
  const { accountId, emailId } = target;
  const subject = () => isolated(email(accountId, emailId)?.subject?.trim() || t("(no subject)"));
  const heading = h("h2", { tabindex: -1 }, email(accountId, emailId) && subject());
  const area = h("div");
  async function load() {
    fill(area, spinner(t("Loading…"))).ariaBusy = "true";
    try {
      await fetchTarget(target);
      signal.throwIfAborted();
      const conversation = new Conversation(target, signal);
      fill(heading, subject());
      fill(area, conversation.element, controls(target, conversation, signal));
      await conversation.sync();
      on("emails", () => conversation.sync().catch(error => signal.aborted || showError(error)), signal);
      const first = conversation.cards.find(({ card }) => card.isOpen())?.card.element;
      if (first && first.getBoundingClientRect().top > innerHeight / 2)
        first.scrollIntoView();
    } catch (error) {
      const isGone = error instanceof Problem && error.code === "notFound";
      if (!signal.aborted)
        fill(area, isGone ? empty(t("This message no longer exists.")) : errorNotice(error, button(t("Try again"), load, { small: true })));
    }
    area.ariaBusy = null;
  }
  load();
  return h("div", { class: "reader" }, heading, area);
}
