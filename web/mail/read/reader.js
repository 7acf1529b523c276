// Shows a conversation or a single message.

import { empty, errorNotice, showError } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { email } from "../cache.js";
import { on } from "../events.js";
import { icon } from "../icons.js";
import { compose } from "../parts.js";
import { bindKeys } from "../shortcuts.js";
import { prefetch } from "./content.js";
import { Conversation } from "./conversation.js";
import { isolated } from "./header.js";
import { prepareFrame } from "./sandbox.js";
import { prepareSanitizer } from "./sanitize.js";

export { prefetch } from "./content.js";

/** Loads the frames that the first HTML message needs. */
export function prepare() {
  prepareSanitizer().catch(() => {}); // a message that needs it tries again
  prepareFrame();
}

/**
 * @typedef {object} Target
 * @property {string} accountId
 * @property {string} emailId the Email of the list's row
 * @property {boolean} conversation whether to show its whole thread
 * @property {string} [mailboxId] of the list; none in a search
 */
/** @typedef {"reply" | "replyAll" | "forward"} Mode */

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
 * @param {Target} target its Email and Thread are in the cache
 * @param {AbortSignal} signal aborts when the user leaves it
 * @returns {HTMLElement}
 */
export function showMessages(target, signal) {
  prepareSanitizer().catch(() => {}); // while the message is fetched; one that needs it tries again
  const conversation = new Conversation(target, signal);
  on("emails", () => conversation.sync().catch(error => signal.aborted || showError(error)), signal);
  const gone = h("div", { class: "reader-gone" });
  conversation.load().then(() => {
    fill(gone, empty(t("This message no longer exists."))); // shown only while there is no card
    const first = conversation.cards.find(({ card }) => card.isOpen())?.card.element;
    if (first?.previousSibling && first.getBoundingClientRect().top > innerHeight / 2)
      first.scrollIntoView();
  }, error => signal.aborted || fill(gone, errorNotice(error)));
  const heading = h("h2", { tabindex: -1 });
  function showSubject() { // an Email that is opened by its link is not cached yet
    const summary = email(target.accountId, target.emailId);
    if (summary && !heading.firstChild)
      heading.append(isolated(summary.subject?.trim() || t("(no subject)")));
  }
  showSubject();
  on("emails", showSubject, signal);
  return h("div", { class: "reader" }, heading,
    conversation.element, gone, controls(target, conversation, signal));
}
