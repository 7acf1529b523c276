// Replaces a winmail.dat or an opaque S/MIME signature by the parts inside it, which the server's Email/parse extracts.

import { call, download } from "../jmap.js";

/**
 * @typedef {object} Body the properties of an Email that this changes
 * @property {Jmap.BodyPart[]} htmlBody
 * @property {Jmap.BodyPart[]} [textBody]
 * @property {Jmap.BodyPart[]} attachments
 * @property {Jmap.Email["bodyValues"]} bodyValues
 * @property {boolean} [isSigned] some of it came out of a signature, which nobody has verified
 */

const WRAPPERS_MAX = 4;
const WAIT_MS = 20000;
const RTF_BYTES_MAX = 8 * 1024 * 1024;
const TEXT_MAX = 1024 * 1024;

/** @param {Jmap.BodyPart} part */
function isTnef({ type, name }) {
  return /^application\/(vnd\.)?ms-tnef$/.test(type) || /^win(mail)?\.dat$/i.test(name ?? "");
}

/** @param {Jmap.BodyPart} part A signed file, such as contract.pdf.p7m, is no wrapper: its signature is what the recipient wants */
function isWrapper(part) {
  return isTnef(part) || (part.name ? /^smime\.p7m$/i.test(part.name) : part.type.endsWith("pkcs7-mime"));
}

/**
 * @param {Body} body
 * @returns {string[]} without markup, and without the link and image addresses that Outlook puts into plain text
 */
function wordsOf({ htmlBody, bodyValues }) {
  return htmlBody.flatMap(({ partId }) => bodyValues[partId]?.value.replace(/<[^<>]*>|\[cid:[^[\]]*\]/g, " ").match(/[\p{L}\p{N}]+/gu) ?? []);
}

/**
 * Outlook repeats the text outside the wrapper. That copy is dropped unless it says more, such as a gateway's warning.
 * @param {Body} outer
 * @param {Jmap.BodyPart} wrapper
 * @param {Body} inner
 * @returns {Body}
 */
function merge(outer, wrapper, inner) {
  const idOf = (/** @type {string} */ partId) => `${wrapper.partId}/${partId}`;
  const moved = (/** @type {Jmap.BodyPart[]} */ parts = []) => parts.map(part => ({ ...part, partId: idOf(part.partId) }));
  const words = new Set(wordsOf(inner));
  const isRepeated = isTnef(wrapper) && words.size > 0 && wordsOf(outer).every(word => words.has(word));
  const kept = (/** @type {Jmap.BodyPart[]} */ parts = []) => parts.filter(part => !isRepeated || part.type !== "text/plain");
  return {
    htmlBody: [...kept(outer.htmlBody), ...moved(inner.htmlBody)],
    textBody: [...kept(outer.textBody), ...moved(inner.textBody)],
    attachments: outer.attachments.flatMap(part => part === wrapper ? moved(inner.attachments) : [part]),
    bodyValues: { ...outer.bodyValues, ...Object.fromEntries(Object.entries(inner.bodyValues).map(([partId, value]) => [idOf(partId), value])) },
    isSigned: outer.isSigned || !isTnef(wrapper),
  };
}

/**
 * The server leaves the RTF of a winmail.dat as the file message.rtf, because blob ids name ranges of its conversion. If that is
 * the only text, it becomes the body. The file stays for its formatting, unless the body is its HTML.
 * @template {Body} T
 * @param {string} accountId
 * @param {T} body
 * @returns {Promise<T>} the same object if nothing has changed
 */
async function withRtfText(accountId, body) {
  const [file, ...others] = body.attachments;
  if (file?.name !== "message.rtf" || file.size > RTF_BYTES_MAX || body.htmlBody.some(part => part.type === "text/html") || wordsOf(body).length > 0)
    return body;
  const text = await Promise.all([import("./rtf.js"), download(accountId, file, AbortSignal.timeout(WAIT_MS))])
    .then(async ([{ readRtf }, blob]) => readRtf(new Uint8Array(await blob.arrayBuffer()), TEXT_MAX)).catch(() => undefined);
  if (!text?.value)
    return body;
  const part = { ...file, "partId": `${file.partId}/text`, "type": text.isHtml ? "text/html" : "text/plain", "name": null, "disposition": null, "header:Content-Type": null };
  const parts = [part, ...body.htmlBody.filter(other => other.type !== "text/plain")];
  return { ...body, htmlBody: parts, textBody: parts, bodyValues: { [part.partId]: text }, attachments: text.isHtml && !text.isTruncated ? others : body.attachments };
}

/**
 * Never rejects: a wrapper that cannot be opened, or that has neither text nor files, stays an attachment.
 * @template {Body} T
 * @param {string} accountId
 * @param {T} stored
 * @param {Omit<Jmap.Args<"Email/parse">, "blobIds" | "properties">} options the arguments with which its body was fetched
 * @returns {Promise<T & {isSigned?: boolean}>} the same object if nothing was unwrapped
 */
export async function unwrapped(accountId, stored, options) {
  let email = await withRtfText(accountId, stored); // it may be attached to the message in a winmail.dat
  const properties = /** @type {const} */ (["htmlBody", "textBody", "attachments", "bodyValues"]);
  const tried = new Set();
  while (tried.size < WRAPPERS_MAX) {
    const wrapper = email.attachments.find(part => isWrapper(part) && !tried.has(part));
    if (!wrapper)
      break;
    tried.add(wrapper);
    const inner = await call("Email/parse", { accountId, blobIds: [wrapper.blobId], properties, ...options }, { signal: AbortSignal.timeout(WAIT_MS) })
      .then(({ parsed }) => parsed?.[wrapper.blobId], () => undefined);
    if (inner && (!isTnef(wrapper) || inner.attachments.length + inner.htmlBody.length > 1 || wordsOf(inner).length > 0))
      email = { ...email, ...merge(email, wrapper, await withRtfText(accountId, inner)) };
  }
  return email;
}
