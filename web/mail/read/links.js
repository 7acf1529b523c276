// What a click on a link in a message does.

import { showError } from "../../lib/components.js";
import { confirmAction } from "../../lib/dialogs.js";
import { h, literal } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { compose } from "../parts.js";

/** Without a scheme, "report.pdf" and "Node.js" must not pass for hosts. */
const SHOWN_ADDRESS = /^(https?:\/\/|www\.)\S+$|^[^\s/]+\.((com|net|org|gov|edu|biz|info|co)(\.[a-z]{2})?|sg|my|cn|hk)(\/\S*)?$/i;

/**
 * @param {string} url
 * @returns {boolean}
 */
export function isMailto(url) {
  return /^mailto:/i.test(url);
}

/** @param {Event} event a click on a mailto: link */
export function openMailto(event) {
  event.preventDefault();
  document.querySelectorAll("dialog").forEach(preview => preview.close());
  compose({ mailto: /** @type {HTMLAnchorElement} */ (event.currentTarget).href }).catch(showError);
}

/**
 * @param {string} url
 * @returns {string} with a dot before it; the domain of a mailto: link
 */
function hostOf(url) {
  try {
    return `.${new URL(isMailto(url) ? `https://${url.split("?")[0].split("@").at(-1)}` : url).hostname.replace(/^www\./, "")}`;
  } catch {
    return "";
  }
}

/**
 * @param {string} shown the text of a link
 * @param {string} url
 * @returns {boolean} whether the text is an address on another site
 */
export function isMisleading(shown, url) {
  const text = shown.normalize("NFKC").replace(/\p{Default_Ignorable_Code_Point}/gu, "").replace(/^[\s<([]+|[\s>)\].,]+$/g, "");
  const claimed = SHOWN_ADDRESS.test(text) ? hostOf(/^https?:/i.test(text) ? text : `https://${text}`) : "";
  return claimed !== "" && hostOf(url) !== "" && !hostOf(url).endsWith(claimed) && !claimed.endsWith(hostOf(url));
}

/** @param {Event} event a click on a link, with any button */
function confirmIfMisleading(event) {
  const { href, innerText } = /** @type {HTMLAnchorElement} */ (event.currentTarget);
  if (/** @type {MouseEvent} */ (event).button === 2 || !isMisleading(innerText.slice(0, 2000), href))
    return;
  event.preventDefault();
  event.stopImmediatePropagation();
  confirmAction({
    title: t("This link leads somewhere else"),
    description: h("p", {}, literal(t("It shows {shown}, but leads to {host}.", { shown: innerText.trim().slice(0, 100), host: hostOf(href).slice(1) }))),
    submit: t("Open anyway"),
    action: () => isMailto(href) ? compose({ mailto: href }) : window.open(href, "_blank", "noopener,noreferrer"),
  });
}

/**
 * Makes links open in a new tab that has no way back, and show where they lead.
 * @param {Element} body sanitized
 */
export function prepareLinks(body) {
  for (const link of body.querySelectorAll("a[href]:not([href^='#'])")) {
    const url = link.getAttribute("href") ?? "";
    Object.assign(link, { target: "_blank", rel: "noopener noreferrer", title: url });
    for (const inner of link.querySelectorAll("[title]"))
      inner.removeAttribute("title");
    link.addEventListener("click", confirmIfMisleading);
    link.addEventListener("auxclick", confirmIfMisleading);
    if (isMailto(url))
      link.addEventListener("click", openMailto);
  }
}
