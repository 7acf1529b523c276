// The addresses that the user may send as, and their signatures.

import { session } from "../../lib/api.js";
import { comparable } from "../../lib/idn.js";
import { on } from "../events.js";
import { call, jmapSession, ownAccount } from "../jmap.js";
import { sanitizeFragment } from "../read/sanitize.js";
import { bodyElement, elementToText, textToElement } from "./convert.js";

const PROPERTIES = /** @type {const} */ (["name", "email", "replyTo", "bcc", "textSignature", "htmlSignature", "mayDelete", "isShared"]);

/** @type {Jmap.Identity[] | undefined} */
let cached;

on("push", ({ types }) => {
  if (types.includes("Identity"))
    cached = undefined;
});

/**
 * @param {{fresh?: boolean}} [options]
 * @returns {Promise<Jmap.Identity[]>} the user's own first
 */
export async function identities({ fresh } = {}) {
  if (fresh || !cached) {
    const { list } = await call("Identity/get", { properties: PROPERTIES });
    cached = list.filter(({ email }) => !email.startsWith("*@"));
  }
  return cached;
}

/**
 * A list's address is an identity of each member, but an answer to it goes to all of them.
 * @param {Jmap.Identity[]} all
 * @param {string} accountId in which the user is working
 * @returns {Jmap.Identity[]} those that may be chosen without asking: first that of a shared account, then the user's personal ones
 */
export function identitiesIn(all, accountId) {
  const is = (/** @type {Jmap.Identity} */ { email }, /** @type {string} */ address) => comparable(email) === comparable(address);
  return [
    ...accountId === ownAccount() ? [] : all.filter(identity => is(identity, jmapSession().accounts[accountId].name)),
    ...all.filter(identity => identity.isShared === false || is(identity, session().address)),
  ];
}

/**
 * @param {Jmap.Identity[]} all
 * @param {Jmap.Address[]} wanted in the order of preference
 * @returns {Jmap.Identity} the first if none matches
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
 * @param {Jmap.Identity} identity
 * @returns {HTMLElement | null}
 */
export function signatureElement({ htmlSignature, textSignature }) {
  if (htmlSignature)
    return bodyElement("div", sanitizeFragment(htmlSignature, () => null));
  return textSignature ? textToElement(textSignature) : null;
}

/**
 * @param {Jmap.Identity} identity
 * @returns {string} with the separator of RFC 3676 section 4.3; empty if there is no signature
 */
export function signatureText(identity) {
  const text = identity.textSignature || elementToText(signatureElement(identity) ?? bodyElement("div"));
  return text && `-- \n${text.replace(/^-- ?\r?\n/, "")}`;
}
