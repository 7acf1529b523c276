// What a click on a link in a message does.

import { showError } from "../../lib/components.js";
import { compose } from "../parts.js";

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
 * Makes links open in a new tab that has no way back, and show where they lead.
 * @param {Element} body sanitized
 */
export function prepareLinks(body) {
  for (const link of body.querySelectorAll("a[href]:not([href^='#'])")) {
    const url = link.getAttribute("href") ?? "";
    Object.assign(link, { target: "_blank", rel: "noopener noreferrer", title: url });
    for (const inner of link.querySelectorAll("[title]"))
      inner.removeAttribute("title");
    if (isMailto(url))
      link.addEventListener("click", openMailto);
  }
}
