// The XML of WebDAV (RFC 4918). Names are written with the prefixes of NAMESPACES, such as "D:href", whichever the server uses.

/** @type {Record<string, string>} */
const NAMESPACES = {
  D: "DAV:",
  C: "urn:ietf:params:xml:ns:caldav",
  CR: "urn:ietf:params:xml:ns:carddav",
  CS: "http://calendarserver.org/ns/",
  A: "http://apple.com/ns/ical/",
  M: "https://merlion.invalid/dav",
};
const factory = document.implementation.createDocument(null, null);

/**
 * @param {string} name
 * @param {Record<string, string>} [attributes]
 * @param {...(Element | Element[] | string | false | undefined)} content
 * @returns {Element}
 */
export function x(name, attributes = {}, ...content) {
  const element = factory.createElementNS(NAMESPACES[name.split(":")[0]], name);
  for (const [key, value] of Object.entries(attributes))
    element.setAttribute(key, value);
  for (const child of content.flat())
    element.append(child || "");
  return element;
}

/** @param {string[]} names */
export function prop(names) {
  return x("D:prop", {}, names.map(name => x(name)));
}

/**
 * @param {Element | undefined} parent
 * @param {string} name
 * @returns {Element[]} descendants
 */
export function findAll(parent, name) {
  const [prefix, local] = name.split(":");
  return [...parent?.getElementsByTagNameNS(NAMESPACES[prefix], local) ?? []];
}

/**
 * @param {Element | undefined} parent
 * @param {...string} path each name is of a descendant of the one before
 * @returns {Element | undefined}
 */
export function find(parent, ...path) {
  return path.reduce((element, name) => findAll(element, name)[0], parent);
}

/**
 * @param {Element | undefined} parent
 * @param {...string} path
 */
export function textOf(parent, ...path) {
  return find(parent, ...path)?.textContent ?? "";
}

/**
 * @param {Element | undefined} parent
 * @param {string} name of a property
 */
export function hrefsOf(parent, name) {
  return findAll(find(parent, name), "D:href").map(element => textOf(element));
}

/** @param {Element} element a response or a propstat */
export function statusOf(element) {
  return Number([...element.children].find(child => child.localName === "status")?.textContent?.split(" ")[1] ?? 200);
}
