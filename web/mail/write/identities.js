// The addresses that the user may send as, and their signatures.

import { comparable } from "../../lib/idn.js";
import { on } from "../events.js";
import { call } from "../jmap.js";
import { sanitizeFragment } from "../read/sanitize.js";
import { bodyElement, elementToText, textToElement } from "./convert.js";

/** @typedef {import("./addresses.js").Address} Address */
/**
 * @typedef {object} Identity
 * @property {string} id
 * @property {string} name
 * @property {string} email
 * @property {Address[] | null} replyTo
 * @property {Address[] | null} bcc
 * @property {string} textSignature
 * @property {string} htmlSignature
 * @property {boolean} mayDelete
 */

/** @type {Identity[] | undefined} */
let cached;

on("push", ({ types }) => {
  if (types.includes("Identity"))
    cached = undefined;
});

/**
 * @param {{fresh?: boolean}} [options]
 * @returns {Promise<Identity[]>} the user's own first
 */
export async function identities({ fresh } = {}) {
  if (fresh || !cached)
    cached = /** @type {Identity[]} */ ((await call("Identity/get", {})).list).filter(({ email }) => !email.startsWith("*@"));
  return cached;
}

/**
 * @param {Identity[]} all
 * @param {{name?: string | null, email: string}[]} wanted in the order of preference
 * @returns {Identity} the user's own if none matches
 */
export function chooseIdentity(all, wanted) {
  for (const { name, email } of wanted) {
    const matching = all.filter(identity => comparable(identity.email) === comparable(email));
    if (matching.length > 0)
      return matching.find(identity => identity.name === name) ?? matching[0];
  }
  return all[0];
}

/**
 * The sanitizer must be prepared.
 * @param {Identity} identity
 * @returns {HTMLElement | null}
 */
export function signatureElement({ htmlSignature, textSignature }) {
  if (htmlSignature)
    return bodyElement("div", sanitizeFragment(htmlSignature, () => null));
  return textSignature ? textToElement(textSignature) : null;
}

/**
 * @param {Identity} identity
 * @returns {string} with the separator of RFC 3676 section 4.3; empty if there is no signature
 */
export function signatureText(identity) {
  const text = identity.textSignature || elementToText(signatureElement(identity) ?? bodyElement("div"));
  return text && `-- \n${text.replace(/^-- ?\r?\n/, "")}`;
}
