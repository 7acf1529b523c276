// Shows a conversation or a single message.

import { h } from "../../lib/dom.js";
import { email } from "../cache.js";

/**
 * @typedef {object} Target
 * @property {string} accountId
 * @property {string} emailId the Email of the list's row
 * @property {boolean} conversation whether to show its whole thread
 * @property {string} [mailboxId] of the list; none in a search
 */

/**
 * @param {Target} target
 * @param {AbortSignal} signal aborts when the user leaves it
 * @returns {HTMLElement}
 */
export function showMessages({ accountId, emailId }, signal) {
  signal.throwIfAborted();
  return h("article", {}, h("h2", {}, email(accountId, emailId)?.subject));
}
