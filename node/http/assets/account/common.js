// What the self-service screens share.

import { Problem, session } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { href } from "../lib/shell.js";

/** @type {Record<string, string>} */
const PROTOCOL_NAMES = { imap: "Reading mail (IMAP)", pop3: "Downloading mail (POP3)", submission: "Sending mail (SMTP)",
  managesieve: "Editing filters", sieve: "Editing filters", web: "Web sign-in" };

/** @returns {string} the user's own address */
export function me() {
  return session().address;
}

/**
 * @param {string} protocol
 * @returns {string}
 */
export function protocolName(protocol) {
  return PROTOCOL_NAMES[protocol] ?? protocol;
}

/**
 * @param {string} mailbox
 * @returns {string}
 */
export function folderName(mailbox) {
  return mailbox.replace(/^INBOX(?=\/|$)/, "Inbox");
}

/**
 * @param {string} text
 * @param {string} screen
 * @returns {HTMLElement}
 */
export function link(text, screen) {
  return h("a", { href: href(screen) }, text);
}

/**
 * @param {string} text
 * @returns {Problem} an error in the user's input, to throw from a form
 */
export function invalid(text) {
  return new Problem(400, "invalid", text);
}
