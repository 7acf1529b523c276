// Content lines of vCard and iCalendar (RFC 6350 section 3). Lines that are not edited keep their bytes, which ical.js does not promise.

import { fold } from "../calendar/model/icalendar.js";

/**
 * @typedef {object} Line
 * @property {string} name in upper case. Empty if the line is malformed
 * @property {string} value still escaped
 * @property {string} [group] with its dot, such as "item1."
 * @property {string[]} [params] such as "TYPE=work"
 * @property {string} [raw] as it was read, and is written again
 */

const HEAD = /^([\w-]+\.)?([\w-]+)((?:;(?:"[^"]*"|[^";:])*)*):/;

/**
 * @param {string} text
 * @returns {Line[]}
 */
export function parseLines(text) {
  return text.replace(/\r{0,2}\n|\r/g, "\r\n").split(/\r\n(?![ \t])/).filter(raw => raw.trim()).map(raw => {
    const unfolded = raw.replace(/\r\n[ \t]/g, "");
    const [head = "", group, name = "", params = ""] = HEAD.exec(unfolded) ?? [];
    return { raw, group, name: name.toUpperCase(), params: params.match(/(?:"[^"]*"|[^";])+/g) ?? [], value: unfolded.slice(head.length) };
  });
}

/** @param {Line} line */
export function unfolded({ group = "", name, params = [], value }) {
  return `${[group + name, ...params].join(";")}:${value}`;
}

/** @param {Line[]} lines */
export function formatLines(lines) {
  return lines.map(line => line.raw === undefined ? fold(unfolded(line)) : `${line.raw}\r\n`).join("");
}

/** @param {string} text */
export function escapeText(text) {
  return text.toWellFormed().replace(/[\\;,]/g, "\\$&").replace(/\r\n?|\n/g, "\\n").replace(/[^\P{Cc}\t]/gu, "");
}

export function unescapeText(value = "") {
  return value.replace(/\\([\\;,:"nN])/g, (_, character) => /n/i.test(character) ? "\n" : character);
}

/**
 * @param {string} value
 * @param {";" | ","} [separator]
 * @returns {string[]} still escaped
 */
export function splitValue(value, separator = ";") {
  const parts = [""];
  for (const piece of value.match(/\\.?|[;,]|[^\\;,]+/g) ?? []) {
    if (piece === separator)
      parts.push("");
    else
      parts[parts.length - 1] += piece;
  }
  return parts;
}

/**
 * @param {Line} line
 * @param {string} name in upper case
 * @returns {string} the values of all such parameters, joined by commas
 */
export function paramOf({ params = [] }, name) {
  return params.filter(param => param.toUpperCase().startsWith(`${name}=`)).map(param => param.slice(name.length + 1).replaceAll("\"", "")).join();
}

/**
 * @param {Line[]} lines
 * @param {...string} names
 */
export function named(lines, ...names) {
  return lines.filter(line => names.includes(line.name));
}

/**
 * @param {Line[]} lines
 * @param {...string} names
 * @returns {string} the text of the first such line
 */
export function valueOf(lines, ...names) {
  return unescapeText(named(lines, ...names)[0]?.value).trim();
}
