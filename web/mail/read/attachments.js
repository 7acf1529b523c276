// The list of a message's attachments. The server sends each as a download that cannot run in the application's origin.

import { button, showError, whileBusy } from "../../lib/components.js";
import { confirmAction } from "../../lib/dialogs.js";
import { h, literal } from "../../lib/dom.js";
import { bytes } from "../../lib/format.js";
import { t } from "../../lib/i18n.js";
import { icon } from "../icons.js";
import { download, downloadUrl } from "../jmap.js";
import { RASTER_IMAGE } from "../kinds.js";

/** @typedef {"image" | "svg" | "pdf" | "audio" | "video" | "html" | "message" | "text"} Kind */

const CALENDAR_BYTES_MAX = 1024 * 1024;
const THUMBNAIL_BYTES_MAX = 1024 * 1024;
/** @type {[Kind, RegExp, RegExp][]} by media type; for application/octet-stream, by name */
const KINDS = [
  ["svg", /^image\/svg\+xml$/, /\.svg$/i],
  ["image", RASTER_IMAGE, /\.(png|gif|jpe?g|webp|avif|bmp)$/i],
  ["pdf", /^application\/pdf$/, /\.pdf$/i],
  ["audio", /^audio\/(mpeg|mp3|mp4|aac|ogg|flac|webm|(x-)?(wav|m4a))$/, /\.(mp3|m4a|wav|ogg)$/i],
  ["video", /^video\/(mp4|webm|ogg|quicktime)$/, /\.(mp4|webm)$/i],
  ["html", /^text\/html$/, /\.html?$/i],
  ["message", /^message\/(rfc822|global|news)$/, /\.eml$/i],
  ["text", /^(text|message)\/|^application\/(json|xml|ics|pgp-(keys|signature)|x-(patch|diff|sh))$/, /\.(txt|log|csv|md|json|patch|diff)$/i],
];
/** What runs code when it is opened, and the disk images that carry such files past the checks of Windows. It ignores dots at the end. */
const PROGRAM = /\.(exe|com|scr|pif|cpl|bat|cmd|ps1|vb[es]?|jse?|ws[fh]|hta|ms[cipt]|msix|appx|lnk|url|scf|reg|chm|jar|xll|iso|img|vhdx?|dmg|pkg|command|apk|desktop|appimage)[.\s]*$/i;
/** @type {Record<string, string>} */
const EXTENSIONS = { "rfc822": "eml", "calendar": "ics", "pgp-signature": "asc", "pkcs7-signature": "p7s", "pkcs7-mime": "p7m", "svg+xml": "svg" };

/**
 * @param {Jmap.File} part
 * @returns {Kind | undefined} how it is previewed
 */
export function kindOf({ type, name }) {
  const kind = KINDS.find(([, types, names]) => type === "application/octet-stream" ? names.test(name ?? "") : types.test(type))?.[0];
  return kind === "pdf" && !navigator.pdfViewerEnabled ? undefined : kind;
}

/** @param {Jmap.File} part */
export function isCalendar({ type, name, size }) {
  return (["text/calendar", "application/ics"].includes(type) || /\.ics$/i.test(name ?? "")) && size <= CALENDAR_BYTES_MAX;
}

/**
 * @param {Jmap.File} part
 * @returns {string} without the control characters that make "gpj.exe" read as "exe.jpg"
 */
export function fileName({ name, type }) {
  const subtype = type.split("/")[1] ?? "";
  const extension = Object.entries(EXTENSIONS).find(([key]) => subtype.endsWith(key))?.[1] ?? (/^[a-z\d]{1,4}$/.test(subtype) ? subtype : /^(text|message)\//.test(type) ? "txt" : "bin");
  const stem = type === "message/rfc822" ? t("Attached message") : type.startsWith("message/") ? subtype : t("Attachment");
  return name?.replaceAll("\t", " ").replace(/[\p{Cc}\p{Bidi_Control}]/gu, "").trim().toWellFormed().slice(-200) || `${stem}.${extension}`;
}

/**
 * @param {import("./content.js").Message} message
 * @returns {Jmap.File} its source, like a part
 */
export function messageFile({ content }) {
  return { blobId: content.blobId, size: content.size, type: "message/rfc822", name: `${content.subject?.slice(0, 80).trim() || t("(no subject)")}.eml` };
}

/**
 * @param {string} name
 * @param {() => unknown} action
 */
function confirmProgram(name, action) {
  return confirmAction({
    title: t("This file is a program"),
    description: h("p", {}, literal(t("{name} can take over your computer. Download it only if you asked the sender for it.", { name }))),
    submit: t("Download anyway"),
    action,
  });
}

/**
 * @param {string} accountId
 * @param {Jmap.File} part
 * @param {import("../../lib/dom.js").Content} content
 * @param {import("../../lib/dom.js").Attributes} [attributes]
 * @returns {HTMLAnchorElement}
 */
export function downloadLink(accountId, part, content, attributes = {}) {
  const target = { href: downloadUrl(accountId, { blobId: part.blobId, name: fileName(part) }), download: true };
  const link = h("a", { ...target, ...attributes }, content);
  for (const type of PROGRAM.test(fileName(part)) ? ["click", "auxclick"] : []) {
    link.addEventListener(type, event => {
      event.preventDefault();
      confirmProgram(fileName(part), () => h("a", target).click());
    });
  }
  return link;
}

/**
 * @param {string} accountId
 * @param {Jmap.File} part
 * @returns {HTMLElement}
 */
function attachment(accountId, part) {
  const [name, kind, size] = [fileName(part), kindOf(part), bytes(part.size)];
  const symbol = icon(kind === "message" ? "unread" : kind === "image" ? "image" : "drafts");
  const picture = RASTER_IMAGE.test(part.type) && part.size <= THUMBNAIL_BYTES_MAX
    ? h("img", { src: downloadUrl(accountId, { blobId: part.blobId, name: part.name, type: part.type }), alt: "", loading: "lazy" })
    : symbol;
  picture.addEventListener("error", () => picture.replaceWith(symbol));
  const face = [h("span", { class: "attachment-picture" }, picture), h("span", { class: "attachment-name" }, literal(name)), " ",
    h("span", { class: "help" }, size)];
  const label = t("Download {name}", { name });
  if (!kind)
    return h("li", {}, downloadLink(accountId, part, face, { class: "attachment-face", "aria-label": `${label} ${size}`, title: label }));
  const preview = async () => (await import("./preview.js")).preview(accountId, part, kind);
  const opener = h("button", { type: "button", class: "attachment-face", "aria-label": `${t("Preview {name}", { name })} ${size}`, title: name }, face);
  opener.addEventListener("click", () => whileBusy(opener, preview).catch(showError));
  return h("li", {}, opener, downloadLink(accountId, part, icon("download"), { class: "attachment-download", "aria-label": label, title: label }));
}

/**
 * @param {string} accountId
 * @param {Jmap.File[]} parts
 * @returns {HTMLElement}
 */
export function attachmentList(accountId, parts) {
  return h("ul", { class: "attachments", "aria-label": t("Attachments") }, parts.map(part => attachment(accountId, part)));
}

/**
 * @param {import("./content.js").Message} message
 * @param {import("./layout.js").Layout["attachments"]} parts
 * @returns {HTMLElement} a button that saves them as one ZIP archive, or nothing if one cannot be downloaded
 */
export function downloadAll(message, parts) {
  const program = parts.map(fileName).find(name => PROGRAM.test(name));
  async function saveAll() {
    const [{ zip }, { save }] = await Promise.all([import("./zip.js"), import("../../lib/save.js")]);
    const files = [];
    for (const part of parts)
      files.push({ name: fileName(part), blob: await download(message.accountId, { blobId: part.blobId }) });
    save(await zip(files), fileName(messageFile(message)).replace(/eml$/, "zip"));
  }
  return h("div", {}, button(t("Download all"), () => program ? confirmProgram(program, saveAll) : saveAll(), { small: true }));
}
