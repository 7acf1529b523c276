// What the self-service screens share.

import { Problem, session } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";
import { href } from "../lib/shell.js";

/** @type {Record<string, string>} */
const PROTOCOL_NAMES = { imap: t("Reading mail (IMAP)"), pop3: t("Downloading mail (POP3)"), submission: t("Sending mail (SMTP)"),
  managesieve: t("Editing filters"), sieve: t("Editing filters"), web: t("Web sign-in") };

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
  return mailbox.replace(/^INBOX(?=\/|$)/, t("Inbox"));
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
