// An event's joining link and attachments. Anybody may have written them, so each link shows its host.

import { button, row } from "../../lib/components.js";
import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { save } from "../../lib/save.js";
import { attachmentsOf, joinLink } from "./model/event.js";

/** @import {Component} from "./model/icalendar.js" */

/** @param {string} href */
const external = href => ({ href, title: href, target: "_blank", rel: "noopener noreferrer" });

/** @param {Component} event */
export function joinButton(event) {
  const url = joinLink(event);
  return url && row(h("a", { ...external(url), class: "button primary join" }, t("Join")), h("span", { class: "muted" }, new URL(url).host));
}

/** @param {Component} event */
export function attachmentLinks(event) {
  const bytesOf = (/** @type {string} */ base64) => new Blob([Uint8Array.from(atob(base64), c => c.charCodeAt(0))], { type: "application/octet-stream" });
  const links = attachmentsOf(event).map(({ name, url, base64 = "" }) => h("p", {}, url ?
    [h("a", external(url.href), h("bdi", {}, name || t("Attachment"))), " ", h("span", { class: "muted" }, url.host)] :
    button(name || t("Attachment"), () => save(bytesOf(base64), name || "attachment"), { small: true })));
  return links.length > 0 && links;
}
