// Turns a stranger's HTML into elements that run no script and load only the images that the caller permits. DOMPurify filters elements
// and attributes; this module then filters URLs and CSS. The result is never serialized and parsed again.

import createPurifier from "../../npm/purify.js";
import { RASTER_IMAGE } from "../kinds.js";
import { sandboxedFrame } from "./sandbox.js";
import { cleanDeclarations, cleanStyleSheet, PROPERTIES } from "./sanitize_css.js";

/** @typedef {import("./sanitize_css.js").ImageUrl} ImageUrl */

const TAGS = ("a abbr acronym address article aside b bdi bdo big blockquote br caption center cite code col colgroup dd del details dfn div dl dt em " +
  "figcaption figure font footer h1 h2 h3 h4 h5 h6 header hr i img ins kbd li main mark nav nobr ol p pre q rp rt ruby s samp section small span " +
  "strike strong sub summary sup table tbody td tfoot th thead time tr tt u ul var wbr").split(" ");
const ATTRIBUTES = ("align alt bgcolor border cellpadding cellspacing clear color colspan data-blocked-src dir face height href hspace lang noshade " +
  "nowrap open reversed rowspan scope size span src start style title type valign value vspace width").split(" ");
const MESSAGE_ATTRIBUTES = [...ATTRIBUTES, "background", "class", "hidden", "id", "link", "name", "text"];

/** @type {ReturnType<typeof createPurifier>} */
let purifier;
/** @type {Promise<void> | undefined} */
let prepared;

/**
 * Must have resolved before anything is sanitized. It can be called again after a failure.
 * HTML is parsed in a hidden sandboxed frame, so not even the unfiltered document belongs to the application's window.
 * @returns {Promise<void>}
 */
export function prepareSanitizer() {
  prepared ??= new Promise((resolve, reject) => {
    const frame = sandboxedFrame({ title: "" }, view => {
      const created = view && createPurifier(/** @type {any} */ (view));
      if (created?.isSupported) {
        purifier = created;
        return resolve();
      }
      frame.remove();
      prepared = undefined;
      reject(new TypeError("cannot load the message frame"));
    });
    frame.hidden = true;
    document.head.append(frame);
  });
  return prepared;
}

/**
 * @param {string} address
 * @returns {string | null} the URL, if it is absolute and following it runs nothing
 */
export function safeLink(address) {
  const url = URL.canParse(address) ? new URL(address) : null;
  return url && ["https:", "http:", "mailto:", "tel:"].includes(url.protocol) ? url.href : null;
}

/** @param {Element} link */
function cleanLink(link) {
  const address = link.getAttribute("href") ?? "";
  const url = link.localName === "a" && (address.startsWith("#") ? address : safeLink(address));
  if (url)
    link.setAttribute("href", url);
  else
    link.removeAttribute("href");
}

/**
 * @param {Element} element
 * @param {ImageUrl} imageUrl
 */
function cleanImages(element, imageUrl) {
  const source = element.localName === "img" && (element.getAttribute("src") ?? element.getAttribute("data-blocked-src"));
  const background = element.getAttribute("background");
  for (const name of ["src", "data-blocked-src", "background"])
    element.removeAttribute(name);
  const sourceUrl = source && imageUrl(source);
  if (sourceUrl)
    element.setAttribute("src", sourceUrl);
  else if (source && /^(https?:|cid:)/i.test(source))
    element.setAttribute("data-blocked-src", source);
  const backgroundUrl = background && imageUrl(background);
  if (backgroundUrl)
    element.setAttribute("background", backgroundUrl);
}

/**
 * @param {ImageUrl} imageUrl
 * @returns {ImageUrl} that also permits images whose bytes are in their address
 */
function withEmbedded(imageUrl) {
  return address => RASTER_IMAGE.test(/^data:([^;,]*)[;,]/i.exec(address)?.[1].toLowerCase() ?? "") ? address : imageUrl(address.trim());
}

/**
 * @param {string} html
 * @param {string[]} attributes
 * @param {RegExp} properties
 * @param {ImageUrl} imageUrl
 * @returns {HTMLElement} the body, in a document that loads nothing
 */
function cleanBody(html, attributes, properties, imageUrl) {
  const root = /** @type {HTMLElement} */ (purifier.sanitize(html, {
    ALLOWED_TAGS: TAGS,
    ALLOWED_ATTR: attributes,
    ALLOW_ARIA_ATTR: false,
    ALLOW_DATA_ATTR: false,
    ADD_URI_SAFE_ATTR: ["data-blocked-src", "src"], // cleanImages decides, and permits the editor's blob: URLs
    WHOLE_DOCUMENT: true,
    RETURN_DOM: true,
  }));
  const body = root?.querySelector("body") ?? document.createElement("body"); // a frameset has none
  for (const element of [body, ...body.querySelectorAll("*")]) {
    cleanLink(element);
    cleanImages(element, imageUrl);
    if (element.localName !== "a")
      element.removeAttribute("name");
    if (element.hasAttribute("style") && !cleanDeclarations(/** @type {HTMLElement} */ (element).style, properties, imageUrl))
      element.removeAttribute("style");
  }
  return body;
}

/**
 * For showing a message in a sandboxed frame.
 * @param {string} html
 * @param {ImageUrl} imageUrl is asked for each image that is not embedded in its address. If it gives null, an <img> has no `src`,
 *   and keeps the address in `data-blocked-src`
 * @returns {{body: HTMLElement, styleSheets: string[]}}
 */
export function sanitizeMessage(html, imageUrl) {
  const permitted = withEmbedded(imageUrl);
  /** @type {string[]} */
  const sheets = [];
  purifier.addHook("beforeSanitizeElements", (/** @type {Node} */ node) => {
    if (node.nodeName !== "STYLE")
      return;
    const media = /** @type {Element} */ (node).getAttribute("media");
    sheets.push(media ? `@media ${media} { ${node.textContent} }` : node.textContent ?? "");
  });
  try {
    const body = cleanBody(html, MESSAGE_ATTRIBUTES, PROPERTIES.message, permitted);
    return { body, styleSheets: sheets.map(text => cleanStyleSheet(text, permitted)) };
  } finally {
    purifier.removeAllHooks();
  }
}

/**
 * For HTML that is quoted in the editor or pasted into it. Only inline formatting is kept: no style sheets, classes or ids.
 * @param {string} html
 * @param {ImageUrl} imageUrl as for sanitizeMessage
 * @returns {DocumentFragment} of a document that loads nothing
 */
export function sanitizeFragment(html, imageUrl) {
  const body = cleanBody(html, ATTRIBUTES, PROPERTIES.editor, withEmbedded(imageUrl));
  const fragment = body.ownerDocument.createDocumentFragment();
  while (body.firstChild)
    fragment.append(body.firstChild);
  return fragment;
}
