// Builds elements. Strings always become text nodes, so nothing that a user wrote is ever parsed as markup.
import { readable } from "./idn.js";

// Their text is copied or submitted, so domain names in it keep their A-labels.
const LITERAL_TAGS = ["code", "pre", "textarea"];

/** @typedef {Node | string | number | null | undefined | false} Leaf */
/** @typedef {Leaf | Leaf[] | (Leaf | Leaf[])[]} Content */
/**
 * Attributes by name. `true` sets an empty attribute; `false`, `null` and `undefined` set none; a function under "onclick" and the
 * like becomes an event listener.
 * @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Attributes
 */

/**
 * Replaces the children of an element. Domain names are shown with U-labels.
 * @template {Element} T
 * @param {T} element
 * @param {...Content} content
 * @returns {T}
 */
export function fill(element, ...content) {
  const leaves = /** @type {Leaf[]} */ (content.flat(3)).filter(leaf => leaf !== null && leaf !== undefined && leaf !== false);
  const isLiteral = LITERAL_TAGS.includes(element.localName);
  element.replaceChildren(...leaves.map(leaf => leaf instanceof Node ? leaf : isLiteral ? String(leaf) : readable(String(leaf))));
  return element;
}

/**
 * Like `fill`, but children that stay in order are not taken out, so they keep the focus and a click or drag that has begun.
 * @param {Element} element
 * @param {Element[]} children
 */
export function arrange(element, children) {
  const kept = new Set(children);
  for (const child of [...element.children].filter(item => !kept.has(item)))
    child.remove();
  let next = element.firstElementChild;
  for (const child of children) {
    if (child === next)
      next = next.nextElementSibling;
    else
      element.insertBefore(child, next);
  }
}

/**
 * @param {Element} element
 * @param {Attributes} attributes
 */
function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function")
      element.addEventListener(name.slice(2), value);
    else if (value !== false && value !== null && value !== undefined)
      element.setAttribute(name, value === true ? "" : String(value));
  }
}

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Content} content
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, attributes = {}, ...content) {
  const element = document.createElement(tag);
  setAttributes(element, attributes);
  return fill(element, ...content);
}

/**
 * @param {string} tag
 * @param {Attributes} [attributes]
 * @param {...Content} content
 * @returns {SVGElement}
 */
export function svg(tag, attributes = {}, ...content) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  setAttributes(element, attributes);
  return fill(element, ...content);
}

/**
 * @param {string} text
 * @returns {Text} that is shown as it is spelled, with A-labels
 */
export function literal(text) {
  return document.createTextNode(text);
}

let lastId = 0;

/** @returns {string} an id that no other element has */
export function uniqueId() {
  return `id${++lastId}`;
}

/**
 * Text from the server, in which backticks mark commands and literal values.
 * @param {string} text
 * @returns {Leaf[]}
 */
export function withCode(text) {
  return text.split("`").map((part, i) => i % 2 ? h("code", {}, part) : part);
}
