// Splits a file of events or contacts into the items that DAV stores. One damaged item does not affect the others.

import { Problem } from "../../lib/api.js";
import { locale, t } from "../../lib/i18n.js";
import { summarize } from "../contacts/vcard.js";
import { escapeText, named, paramOf, parseLines, unfolded, valueOf } from "../dav/lines.js";
import { findHeader, readCsv } from "./csv.js";

/** @typedef {import("../dav/lines.js").Line} Line */
/** @typedef {{lines: Line[], problem?: string}} Entry */
/** @typedef {Entry & {type: string, uid: string, title: string, detail: string, isUidMade: boolean}} FileItem type: such as "VEVENT" */

const COMPONENTS = ["VCARD", "VEVENT", "VTODO", "VJOURNAL", "VTIMEZONE"];
const HEAD_BYTES = 20000;

const keyword = (/** @type {Line} */ line) => line.value.trim().toUpperCase();
const content = (/** @type {Line[]} */ lines) => lines.filter(({ name }) => !["DTSTAMP", "REV", "PRODID"].includes(name)).map(unfolded).sort().join("\n");

/** @param {string} text */
export async function digest(text) {
  return [...new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text)), 0, 16)].map(byte => byte.toString(16).padStart(2, "0")).join("");
}

/**
 * @param {Uint8Array} bytes
 * @returns {string | undefined} if they are UTF-8, perhaps folded within a character, or UTF-16
 */
function decodeUnicode(bytes) {
  const [first, second] = bytes;
  const charset = first === 255 || second === 0 ? "utf-16le" : first === 254 || first === 0 ? "utf-16be" : "utf-8";
  const joined = new Uint8Array(bytes.length);
  let length = 0;
  for (const byte of bytes) {
    if (byte >> 6 === 2 && joined[length - 2] === 10 && joined[length - 1] <= 32 && charset === "utf-8")
      length -= joined[length - 3] === 13 ? 3 : 2;
    joined[length++] = byte;
  }
  try {
    return new TextDecoder(charset, { fatal: true }).decode(joined.subarray(0, length));
  } catch {
    return undefined;
  }
}

/**
 * @param {Uint8Array} bytes
 * @returns {string | undefined} the encoding in which most headings of a CSV file are known, or else the language's usual one. None for Unicode
 */
export function guessCharset(bytes) {
  const candidates = [locale().startsWith("zh") ? "gb18030" : "windows-1252", "gb18030", "big5", "shift_jis", "euc-kr"];
  if (decodeUnicode(bytes) !== undefined)
    return undefined;
  const scores = candidates.map(charset => findHeader(new TextDecoder(charset).decode(bytes.subarray(0, HEAD_BYTES)).replaceAll("\r", "\n"))?.score ?? 0);
  return candidates[scores.indexOf(Math.max(...scores))];
}

/**
 * @param {Line[]} lines
 * @returns {(Entry & {type: string})[]}
 */
export function componentsOf(lines) {
  /** @type {(Entry & {type: string})[]} */
  const found = [];
  for (const line of lines) {
    if (line.name === "BEGIN" && COMPONENTS.includes(keyword(line)))
      found.push({ type: keyword(line), lines: [], problem: t("It is incomplete.") });
    const last = found.at(-1);
    if (last?.problem)
      last.lines.push(["BEGIN", "END", "VERSION"].includes(line.name) ? { name: line.name, value: keyword(line) } : line);
    if (line.name === "END" && keyword(line) === last?.type)
      last.problem = undefined;
  }
  return found;
}

/** @param {Line[]} lines */
export function calendarOf(lines) {
  return [...parseLines("BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//Merlion//Merlion//EN"), ...lines, { name: "END", value: "VCALENDAR" }];
}

/** @param {Line[]} own an event's or task's lines. The result is that of uid_derive in protocol/interchange/ics_read.c */
async function derivedUid(own) {
  const values = own.filter(({ name }) => !["", "BEGIN", "END", "DTSTAMP", "UID"].includes(name))
    .map(({ params = [], value }) => `${["", ...params].join(";")}${value.replace(/^[ \t]+|(?<![ \t])[ \t]+$/g, "")}\n`);
  return `import-${(await digest(values.join(""))).slice(0, 16)}`;
}

/**
 * @param {Line[]} lines of a component
 * @returns {Promise<{lines: Line[], uid: string, isUidMade: boolean}>} A missing UID is derived from the content, so that each import gives the same
 */
async function withUid(lines) {
  let depth = 0;
  const own = lines.filter(({ name }) => (depth += Number(name === "BEGIN") - Number(name === "END")) === 1); // an alarm has a UID too
  if (valueOf(own, "UID"))
    return { lines, uid: valueOf(own, "UID"), isUidMade: false };
  const [uid, at] = [await (keyword(lines[0]) === "VCARD" ? digest(content(own)) : derivedUid(own)), lines[1]?.name === "VERSION" ? 2 : 1];
  return { lines: lines.filter(line => line.name !== "UID" || line.value.trim()).toSpliced(at, 0, { name: "UID", value: uid }), uid, isUidMade: true };
}

/**
 * @template {Entry} T
 * @param {T[]} entries
 * @param {(entry: T) => string} keyOf
 * @returns {T[]} without copies. An entry that differs from an earlier one with its key has a problem
 */
function withoutCopies(entries, keyOf) {
  return [...Map.groupBy(entries, keyOf).values()].flatMap(([first, ...others]) => [first, ...others
    .filter(({ lines }) => content(lines) !== content(first.lines)).map(entry => ({ ...entry, problem: t("An earlier entry has the same identifier (UID).") }))]);
}

/**
 * @param {string} text
 * @returns {Promise<FileItem[]>} one for each UID, with the zones that it uses, and without METHOD
 */
async function readCalendar(text) {
  if (!/^BEGIN:VCALENDAR/im.test(text) || /^VERSION:1\.0/im.test(text))
    throw new Problem(400, "invalid", t("This is not an iCalendar (.ics) file."));
  const all = componentsOf(parseLines(text));
  const zones = new Map(all.filter(({ type, problem }) => type === "VTIMEZONE" && !problem).map(({ lines }) => [valueOf(lines, "TZID"), lines]));
  const parts = await Promise.all(all.filter(({ type }) => type !== "VTIMEZONE").map(async part => ({ ...part, ...await withUid(part.lines) })));
  const distinct = withoutCopies(parts, ({ uid, lines }) => `${uid} ${valueOf(lines, "RECURRENCE-ID")}`);
  return [...Map.groupBy(distinct, part => part.problem ? part : part.uid).values()].map(series => {
    const lines = series.flatMap(part => part.lines);
    const used = [...new Set(lines.map(line => paramOf(line, "TZID")))].flatMap(id => zones.get(id) ?? []);
    return { ...series[0], lines: calendarOf([...used, ...lines]), title: valueOf(lines, "SUMMARY"),
      detail: valueOf(lines, "DTSTART", "DUE").replace(/^(\d{4})(\d\d)(\d\d).*/, "$1-$2-$3") };
  });
}

/**
 * Android and Outlook write vCard 2.1.
 * @param {Line} line
 * @returns {Line} of version 3
 */
function upgraded({ group, name, value, params = [] }) {
  const has = (/** @type {string} */ encoding) => params.some(param => param.toUpperCase().endsWith(encoding));
  const kept = params.filter(param => !/^(ENCODING=|CHARSET=|BASE64$|QUOTED-PRINTABLE$)/i.test(param)).map(param => param.includes("=") ? param : `TYPE=${param}`);
  if (has("BASE64"))
    return { group, name, params: ["ENCODING=b", ...kept], value: value.replace(/\s/g, "") };
  let text = name === "VERSION" ? "3.0" : value;
  if (has("QUOTED-PRINTABLE")) {
    const charset = paramOf({ name, value, params }, "CHARSET");
    text = value.replace(/[ -~]+/g, run => {
      const bytes = Uint8Array.from(run.match(/=[\da-f]{2}|./gi) ?? [], piece => piece.length > 1 ? parseInt(piece.slice(1), 16) : piece.charCodeAt(0));
      return (!charset && decodeUnicode(bytes)) || new TextDecoder(charset || "windows-1252").decode(bytes);
    });
  }
  return { group, name, params: kept, value: text.replace(["CATEGORIES", "URL"].includes(name) ? /\r\n?|\n/g : /\r\n?|[\n,]|\\(?!;)/g, escapeText) };
}

/**
 * @param {string} text
 * @returns {Entry[]}
 */
function readVcards(text) {
  const joined = text.replace(/^[\w.;=-]*QUOTED-PRINTABLE(?:.*=[ \t]*\n(?!END:VCARD))+/gim, lines => lines.replace(/=[ \t]*\n/g, ""));
  return componentsOf(parseLines(joined)).map(card => {
    try {
      return valueOf(card.lines, "VERSION") === "2.1" ? { ...card, lines: card.lines.map(line => line.name ? upgraded(line) : line) } : card;
    } catch {
      return { ...card, problem: t("Its encoding is not known.") };
    }
  });
}

/**
 * @param {Entry} card
 * @returns {Promise<FileItem>}
 */
async function cardItem({ lines, problem }) {
  const { name, emails, phones } = summarize(lines);
  const missing = [{ name: "FN", value: escapeText(name) }, ...valueOf(lines, "VERSION") === "3.0" ? [{ name: "N", value: ";;;;" }] : []]
    .filter(line => named(lines, line.name).length === 0);
  return { ...await withUid(lines.toSpliced(-1, 0, ...missing)), type: "VCARD", title: name || valueOf(lines, "NOTE").slice(0, 60),
    detail: [emails[0], phones[0]].filter(Boolean).join(", "), problem: problem ?? (name ? undefined : t("It has no name, email address or phone number.")) };
}

/**
 * @param {import("../dav/collections.js").Kind} kind
 * @param {Uint8Array} bytes
 * @param {{charset?: string, dateOrder?: string}} [choices] for a file that does not show them
 * @returns {Promise<{items: FileItem[], ambiguousDate?: string}>}
 */
export async function readFile(kind, bytes, { charset = guessCharset(bytes), dateOrder } = {}) {
  if (["80,75,3", "31,139,8", "208,207,17"].includes(bytes.subarray(0, 3).join())) // ZIP, gzip and Excel 97
    throw new Problem(400, "invalid", t("Unpack this archive first. If it is a spreadsheet, save it as CSV."));
  const text = (decodeUnicode(bytes) ?? new TextDecoder(charset).decode(bytes)).replace(/\r{0,2}\n|\r/g, "\n").replace(/[^\P{Cc}\t\n]|\ufeff/gu, "")
    .replace(/^(END:V\w+)(?=BEGIN:)/gim, "$1\n").replace(/^\s+(?=BEGIN:)/i, "");
  if (kind === "calendar")
    return { items: await readCalendar(text) };
  const { cards, ambiguousDate } = /^BEGIN:VCARD/im.test(text) ? { cards: readVcards(text) } : readCsv(text, dateOrder);
  return { items: withoutCopies(await Promise.all(cards.map(cardItem)), ({ uid }) => uid), ambiguousDate };
}
