// Leaves a mailing list by its List-Unsubscribe field: in one click through the server (RFC 8058), by mail, or on the list's page.

import { Problem } from "../../lib/api.js";
import { button, errorNotice, row, whileBusy } from "../../lib/components.js";
import { dialog } from "../../lib/dialogs.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { displayName } from "../format.js";
import { call } from "../jmap.js";
import { notify } from "../toasts.js";
import { safeLink } from "./sanitize.js";
import { ownAddress } from "./sender.js";

/** @typedef {import("./content.js").Message} Message */
/** @typedef {{explanation: string, control: HTMLElement}} Offer */

/**
 * @param {URL | undefined} url
 * @returns {{address: string, subject: string, text: string} | null} only its first recipient: a stranger wrote the URL
 */
function mailOf(url) {
  const query = new URLSearchParams(url?.search.replaceAll("+", "%2B"));
  const address = new URLSearchParams(`to=${url?.pathname.replaceAll("+", "%2B")}`).get("to")?.split(",")[0] ?? "";
  return /^\S+@\S+$/.test(address) ? { address, subject: query.get("subject") || "unsubscribe", text: query.get("body") || "unsubscribe" } : null;
}

/**
 * @param {Message} message
 * @param {NonNullable<ReturnType<typeof mailOf>>} mail
 */
async function sendRequest({ content }, { address, subject, text }) {
  const subscriber = [...content.to ?? [], ...content.cc ?? []].map(({ email }) => ownAddress(email)).find(Boolean);
  await (await import("../write/send.js")).sendMessage({
    ...subscriber && { from: [{ email: subscriber }] },
    to: [{ email: address }],
    subject,
    bodyValues: { text: { value: text } },
    textBody: [{ partId: "text", type: "text/plain" }],
  });
}

/**
 * @param {Message} message
 * @param {(action: () => Promise<unknown>, done: string) => HTMLElement} confirm makes the button
 * @param {() => void} close
 * @returns {Offer[]} best first
 */
function offersOf(message, confirm, close) {
  const { accountId, content } = message;
  const urls = (content["header:List-Unsubscribe:asURLs"] ?? []).filter(safeLink).map(url => new URL(url));
  const [page, mail] = [urls.find(url => url.protocol.startsWith("http")), mailOf(urls.find(url => url.protocol === "mailto:"))];
  const secure = urls.find(url => url.protocol === "https:");
  const isOneClick = content["header:List-Unsubscribe-Post"] !== null;
  return [
    secure && isOneClick && {
      explanation: t("The mail server asks {host} to remove you from this list.", { host: secure.hostname }),
      control: confirm(() => call("Email/unsubscribe", { accountId, id: content.id ?? "" }), t("Unsubscribed")),
    },
    mail && {
      explanation: t("This sends a message in your name to {address}, with the subject “{subject}” and the text “{text}”.", mail),
      control: confirm(() => sendRequest(message, mail), t("The request to unsubscribe was sent")),
    },
    page && {
      explanation: t("You can unsubscribe on the list’s page at {host}.", { host: page.hostname }),
      control: h("a", { class: "button primary", href: page.href, target: "_blank", rel: "noopener noreferrer", onclick: close }, t("Open the page")),
    },
  ].flatMap(offer => offer || []);
}

/** @param {Message} message */
export function unsubscribe(message) {
  return dialog(t("Unsubscribe from {name}?", { name: displayName(message.content.from?.[0] ?? {}) }), close => {
    const area = h("div", { class: "stack" });
    const offers = offersOf(message, (action, done) => {
      const control = h("button", { type: "button", class: "primary" }, t("Unsubscribe"));
      control.addEventListener("click", () => whileBusy(control, () => action().then(() => {
        close();
        notify(done);
      }, showNext)));
      return control;
    }, close);
    /** @param {unknown} [error] of the previous offer */
    function showNext(error) {
      const offer = offers.shift();
      const isRefused = error instanceof Problem && ["forbidden", "notOneClick", "unsubscribeFailed"].includes(error.code);
      const cancel = button(t("Cancel"), close);
      fill(area, Boolean(error) && errorNotice(isRefused ? new Problem(400, error.code, t("Unsubscribing in one click did not work.")) : error),
        h("p", {}, offer?.explanation ?? t("The list offers no other way to unsubscribe.")), row(offer?.control, cancel));
      cancel.focus();
    }
    showNext();
    return area;
  });
}
