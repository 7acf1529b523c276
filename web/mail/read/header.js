// A message's header: who wrote to whom, and whether that can be believed.

import { badge, facts, notice } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { readable } from "../../lib/idn.js";
import { displayName, fullDate } from "../format.js";
import { icon } from "../icons.js";
import { warningNotice, warningOf } from "./impersonation.js";
import { openMailto } from "./links.js";
import { domainOf, isOutside, isPersonal, signersOf, verdictOf } from "./sender.js";

/** @typedef {import("../../lib/dom.js").Content} Content */
/** @typedef {import("./content.js").Message} Message */

const NAMES_MAX = 6;
const AVATAR_HUES = 8;

/**
 * @param {string | null | undefined} text
 * @returns {HTMLElement} that cannot reverse the text around it
 */
export function isolated(text) {
  return h("bdi", {}, text?.replaceAll("\t", " ").replace(/[\p{Cc}\p{Bidi_Control}]/gu, ""));
}

/**
 * @param {Partial<Jmap.Address>} [address]
 * @returns {HTMLElement}
 */
export function avatar(address = {}) {
  const hue = [...address.email?.toLowerCase() ?? ""].reduce((sum, c) => (sum * 31 + c.charCodeAt(0)) % 997, 0) % AVATAR_HUES;
  const element = h("span", { class: "avatar", "aria-hidden": "true" }, /[\p{L}\p{N}]/u.exec(displayName(address))?.[0].toUpperCase() ?? "?");
  element.style.setProperty("--hue", String(20 + hue * 360 / AVATAR_HUES));
  return element;
}

/**
 * The address is always shown, because anybody can choose any name.
 * @param {Jmap.Address[] | null} addresses
 * @returns {HTMLElement | false}
 */
export function addressList(addresses) {
  const link = (/** @type {string} */ email) =>
    h("a", { class: "address", href: `mailto:${encodeURIComponent(email.toWellFormed()).replace("%40", "@")}`, onclick: openMailto }, isolated(email));
  return Boolean(addresses?.length) && h("span", { class: "addresses" }, addresses?.map(({ name, email }, i) =>
    [i > 0 && ", ", name && name !== email && h("span", { class: "name" }, isolated(name), " "), email && link(email)]));
}

/**
 * @param {Message} message
 * @param {[string, Content][]} [more]
 * @returns {HTMLElement}
 */
export function headerFacts({ content }, more = []) {
  const unlessFrom = (/** @type {Jmap.Address[] | null} */ list) => Boolean(list?.some(({ email }) => email !== content.from?.[0]?.email)) && addressList(list);
  return facts([
    [t("From"), addressList(content.from)],
    [t("Sent by"), unlessFrom(content.sender)],
    [t("Reply to"), unlessFrom(content.replyTo)],
    [t("To"), addressList(content.to)],
    [t("Cc"), addressList(content.cc)],
    [t("Bcc"), addressList(content.bcc)],
    [t("Date"), content.sentAt && fullDate(content.sentAt)],
    [t("Subject"), content.subject && isolated(content.subject)],
    ...more,
  ]);
}

/**
 * @param {Message} message
 * @returns {string}
 */
function verdictText(message) {
  const domain = domainOf(message.content.from?.[0]?.email);
  return {
    verified: `${t("The message comes from {domain}.", { domain })} ${t("That says nothing about the sender’s name.")}`,
    forged: t("It claims to come from {domain}, but that domain does not confirm it (DMARC).", { domain }),
    unverified: t("The sender’s domain offers no way to verify it (DMARC)."),
    unknown: t("The sender was not checked."),
  }[verdictOf(message)];
}

/**
 * @param {Message} message
 * @param {boolean} isNameClear it is known that there is no warning of an impostor
 * @returns {Content} the marks beside the sender
 */
function senderMarks(message, isNameClear) {
  const verdict = verdictOf(message);
  return [
    verdict === "verified" && isNameClear && h("span", { class: "verified", role: "img", "aria-label": t("Verified sender"), title: verdictText(message) },
      icon("shield"), isOutside(message) && isolated(readable(domainOf(message.content.from?.[0]?.email)))),
    isOutside(message) && badge(t("External")),
    verdict === "unverified" && Object.assign(badge(t("Unverified"), "warning"), { title: verdictText(message) }),
  ];
}

/**
 * @param {Message} message
 * @returns {HTMLElement | false}
 */
function forgeryWarning(message) {
  return verdictOf(message) === "forged" && notice("danger", h("p", { class: "strong" }, t("The sender may be forged")),
    h("p", {}, verdictText(message), " ", t("Be careful with its links, attachments and requests.")));
}

/**
 * The text does not wait for the check of the display name, but the shield does.
 * @param {Message} message
 * @param {HTMLElement} marks beside the sender
 * @param {HTMLElement} area gets the warnings at its top
 */
export async function showSenderChecks(message, marks, area) {
  fill(marks, senderMarks(message, false)).ariaBusy = "true";
  area.querySelectorAll(":scope > .notice.sender-check").forEach(old => old.remove());
  const show = (/** @type {HTMLElement} */ element) => area.prepend(Object.assign(element, { className: `${element.className} sender-check` }));
  const forgery = forgeryWarning(message);
  if (forgery)
    show(forgery);
  const warning = await warningOf(message).catch(() => undefined);
  fill(marks, senderMarks(message, warning === null)).ariaBusy = null;
  if (warning)
    show(warningNotice(message, warning, () => showSenderChecks(message, marks, area)));
}

/**
 * @param {Message} message
 * @returns {HTMLElement} the recipients in one line, which unfolds to the whole header
 */
export function recipients(message) {
  const all = /** @type {const} */ (["to", "cc", "bcc"]).flatMap(field => message.content[field] ?? []);
  const names = all.slice(0, NAMES_MAX).map(address => isPersonal(address.email) ? t("me") : displayName(address)).join(", ");
  const line = all.length > 0 ? t("to {names}", { names: all.length > NAMES_MAX ? `${names}…` : names }) : t("Details");
  const details = h("details", { class: "recipients" }, h("summary", {}, isolated(line), icon("down")));
  details.addEventListener("toggle", () => details.append(headerFacts(message,
    [[t("Sender check"), verdictText(message)], [t("Signed by"), signersOf(message).join(", ")]])), { once: true });
  return details;
}
