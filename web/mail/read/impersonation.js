// The warning of an outside sender who poses as a colleague. The server judges that (senderWarning).

import { button, notice } from "../../lib/components.js";
import { confirmAction } from "../../lib/dialogs.js";
import { h, literal } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { call } from "../jmap.js";
import { preference, savePreference } from "../preferences.js";
import { isOutside, verdictOf } from "./sender.js";

/** @typedef {import("./content.js").Message} Message */
/** @typedef {NonNullable<Jmap.Email["senderWarning"]>} Warning */

const KNOWN_MAX = 500;

/**
 * Is not kept with the message, because names and exceptions change.
 * @param {Message} message
 * @returns {Promise<Warning | null>} rejects if that cannot be told
 */
export async function warningOf(message) {
  const { accountId, content: { id, senderVerdict } } = message;
  if (!id || (senderVerdict?.result === "local" && !isOutside(message)))
    return null;
  return (await call("Email/get", { accountId, ids: [id], properties: ["senderWarning"] })).list[0].senderWarning;
}

/** @returns {string[]} the outside addresses that the user has confirmed */
export function knownSenders() {
  return preference("knownSenders", /** @type {string[]} */ ([]));
}

/**
 * @param {string} address
 * @param {boolean} isKnown
 */
export function setKnown(address, isKnown) {
  const others = knownSenders().filter(other => other !== address);
  return savePreference("knownSenders", isKnown ? [...others.slice(1 - KNOWN_MAX), address] : others);
}

/**
 * @param {Warning} warning
 * @returns {[string, string]} heading and explanation
 */
function textsOf({ reason, address, imitates }) {
  if (reason === "reply-to")
    return [t("Replies go to an outside address"), t("A reply would go to {sender}, not to {colleague}.", { sender: address, colleague: imitates })];
  if (reason === "domain")
    return [t("The sender’s domain resembles yours"), t("This message is from {sender}, not from {colleague}.", { sender: address, colleague: imitates })];
  return [t("An outside sender uses a colleague’s name"), t("This message is from {sender}, not from {colleague}.", { sender: address, colleague: imitates })];
}

/**
 * @param {Message} message
 * @param {Warning} warning
 * @param {() => unknown} onKnown
 * @returns {HTMLElement}
 */
export function warningNotice(message, warning, onKnown) {
  const [heading, text] = textsOf(warning);
  const confirm = () => confirmAction({
    title: t("Trust this address?"),
    description: h("p", {}, literal(t("You will no longer be warned of {sender}. First ask the person by phone or face to face, not by replying.", { sender: warning.address }))),
    submit: t("Trust this address"),
    action: () => setKnown(warning.address, true).then(onKnown),
  });
  return notice("warning", h("p", { class: "strong" }, heading), h("p", {}, h("bdi", {}, literal(text.replace(/[\p{Cc}\p{Bidi_Control}]/gu, ""))), " ", t("Be careful with its links, attachments and requests.")),
    verdictOf(message) !== "forged" && h("div", {}, button(t("I know this address"), confirm, { small: true })));
}
