// Reads and writes iCalendar (RFC 5545), as far as showing and answering an invitation needs it.

/** @typedef {{name: string, parameters: Record<string, string>, value: string, line: string}} Property line: as it was written, unfolded */
/** @typedef {{name: string, properties: Property[], components: Component[]}} Component */

const DEPTH_MAX = 8;
const LINE_BYTES_MAX = 75;

/**
 * Section 3.1.
 * @param {string} line
 * @returns {Property | null}
 */
function parseLine(line) {
  const name = /^[\w-]+/.exec(line)?.[0] ?? "";
  const parameter = /;([\w-]+)=((?:"[^"]*"|[^";:])*)/y;
  /** @type {Record<string, string>} */
  const parameters = Object.create(null);
  let end = parameter.lastIndex = name.length;
  for (let match; (match = parameter.exec(line)); end = parameter.lastIndex)
    parameters[match[1].toUpperCase()] = match[2].replaceAll('"', "");
  return name && line[end] === ":" ? { name: name.toUpperCase(), parameters, value: line.slice(end + 1), line } : null;
}

/**
 * Malformed lines are skipped.
 * @param {string} text
 * @returns {Component | undefined} the first VCALENDAR
 */
export function parseCalendar(text) {
  /** @type {Component[]} */
  const open = [{ name: "", properties: [], components: [] }];
  for (const property of text.replace(/^\ufeff|\r?\n[ \t]/g, "").split(/[\r\n]+/).map(parseLine)) {
    const current = open[open.length - 1];
    if (property?.name === "BEGIN") {
      const component = { name: property.value.trim().toUpperCase(), properties: [], components: [] };
      current.components.push(component);
      if (open.push(component) > DEPTH_MAX)
        return undefined;
    } else if (property?.name === "END" && open.length > 1) {
      open.pop();
    } else if (property) {
      current.properties.push(property);
    }
  }
  return children(open[0], "VCALENDAR")[0];
}

/**
 * @param {Component} component
 * @param {string} name
 * @returns {Component[]}
 */
export function children(component, name) {
  return component.components.filter(child => child.name === name);
}

/**
 * @param {Component} component
 * @param {string} name
 * @returns {Property | undefined}
 */
export function property(component, name) {
  return component.properties.find(candidate => candidate.name === name);
}

/**
 * @param {Component} component
 * @param {string} name
 * @returns {string} the unescaped value (section 3.3.11); empty if the property is missing
 */
export function textOf(component, name) {
  return (property(component, name)?.value ?? "").replace(/\\(.)/g, (_escape, c) => c.toLowerCase() === "n" ? "\n" : c).trim();
}

/**
 * @param {Component} component
 * @returns {Record<string, string | undefined>} the parts of its RRULE (section 3.3.10)
 */
export function ruleOf(component) {
  return Object.fromEntries(textOf(component, "RRULE").toUpperCase().split(";").map(part => part.split("=")));
}

/**
 * @param {Component} component
 * @returns {string[]} its unfolded lines
 */
export function linesOf({ name, properties, components }) {
  return [`BEGIN:${name}`, ...properties.map(({ line }) => line), ...components.flatMap(linesOf), `END:${name}`];
}

/**
 * @param {string} line
 * @returns {string} folded between characters, with its line end
 */
export function fold(line) {
  const encoder = new TextEncoder();
  let folded = "";
  let bytes = 0;
  for (const character of line) {
    const size = encoder.encode(character).length;
    if (bytes + size > LINE_BYTES_MAX) {
      folded += "\r\n ";
      bytes = 1;
    }
    folded += character;
    bytes += size;
  }
  return `${folded}\r\n`;
}
