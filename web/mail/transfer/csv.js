// Contacts in the CSV of Outlook, and in both of Google's forms.

import { Problem } from "../../lib/api.js";
import { t } from "../../lib/i18n.js";
import { cardOf, dateLine, dateOf, partsOf, plainValue, typeOf } from "../contacts/vcard.js";
import { escapeText, named, valueOf } from "../dav/lines.js";

/** @typedef {import("../dav/lines.js").Line} Line */

/** The headings of each component of a property. The first is Outlook's. */
const SINGLE = {
  N: ["Last Name|Family Name|Surname|姓|姓氏|성", "First Name|Given Name|名|名字|이름", "Middle Name|Additional Name|中间名|中間名", "Title|Name Prefix|英文称谓", "Suffix|Name Suffix"],
  FN: ["Name|Display Name|Full Name|姓名|氏名"],
  NICKNAME: ["Nickname"],
  ORG: ["Company|Organization|Organization Name|Organization 1 - Name|单位|公司|会社名|회사", "Department|Organization Department|Organization 1 - Department|部门|部門|部署|부서"],
  TITLE: ["Job Title|Organization Title|Organization 1 - Title|职务|職稱|役職|직함"],
};
const LISTS = {
  EMAIL: /^(primary|secondary|work|home)?email\d*(address|value)?$|^(电子邮件|電子郵件|電子メール|전자메일)\d?(地址|アドレス|주소)?$/,
  TEL: /^phone\d+value$|(phone|fax|pager|mobile|电话|传真|電話|傳真|전화|팩스|휴대폰)(number|번호)?\d?$/,
  URL: /^(personal)?web(page|site)\d*(value)?$/,
};
const TYPES = { FAX: /fax|传真|傳真|팩스/, PAGER: /pager/, CELL: /mobile|cell|移动|行動|携帯|휴대/, WORK: /work|business|company|商务|商務|会社|근무/,
  HOME: /home|住宅|住家|自宅|집/ };
const ADDRESS = ["Address PO Box|PO Box", "Street 2|Extended Address", "Street", "City", "State|Region", "Postal Code", "Country/Region|Country"];
const IGNORED = /^(email|phone|address|website|organization)\d*(type|label|displayname|formatted)$|^(gender|priority|private|sensitivity|initials|fileas|photo)$/;
const PHONES = { "Mobile Phone": "cell", "Business Phone": "work", "Business Phone 2": "work", "Home Phone": "home", "Home Phone 2": "home",
  "Business Fax": "fax", "Pager": "pager", "Other Phone": "" };
const LOCAL_DATE = /^(\d\d?)([/.-])(\d\d?)\2(\d{4})\b/;
const MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const HEADER_ROWS_MAX = 20;

const keyOf = (/** @type {string} */ heading) => heading.toLowerCase().replace(/[^\p{L}\d|]/gu, "");
const KNOWN = Object.values(SINGLE).flat().flatMap(headings => keyOf(headings).split("|"));

/**
 * @param {string} text
 * @param {string} separator
 * @returns {string[][]}
 */
function parseRows(text, separator) {
  /** @type {string[][]} */
  const rows = [[]];
  for (const [, quoted, plain, end] of text.matchAll(new RegExp(`(?: *"([^"]*(?:""[^"]*)*)" *|([^${separator}\\n]*))([${separator}\\n]|$)`, "g"))) {
    rows[rows.length - 1].push((quoted?.replaceAll("\"\"", "\"") ?? plain).replaceAll("\u200b", "").replaceAll("\u00a0", " ").trim()
      .replace(/^'(?=[-=+@])|^="(.*)"$/, "$1"));
    if (end !== separator)
      rows.push([]);
  }
  return rows.filter(cells => cells.some(Boolean));
}

/**
 * @param {string} text
 * @returns {{separator: string, at: number, score: number} | undefined} the row with the most known headings. score: their number
 */
export function findHeader(text) {
  const score = (/** @type {string[]} */ cells) =>
    cells.map(keyOf).filter(key => KNOWN.includes(key) || (key.length < 20 && Object.values(LISTS).some(pattern => pattern.test(key)))).length;
  return [...",;\t|"].flatMap(separator => parseRows(text.slice(0, 50000), separator).slice(0, HEADER_ROWS_MAX)
    .map((cells, at) => ({ separator, at, score: cells.some(cell => cell.includes("@")) ? 0 : score(cells) }))).sort((a, b) => b.score - a.score)[0];
}

/**
 * @param {string} text
 * @returns {string[][]} from the header on
 */
function findTable(text) {
  const best = findHeader(text);
  if (!best?.score)
    throw new Problem(400, "invalid", t("This is neither a vCard file nor a CSV file with headings such as “First Name” and “E-mail Address”."));
  return parseRows(text, best.separator).slice(best.at);
}

/**
 * @param {string} text
 * @param {string | undefined} order
 * @returns {string} as dateOf. Empty also if the century would be a guess
 */
function readDate(text, order) {
  const month = MONTHS.findIndex(name => text.toLowerCase().includes(name)) + 1;
  const numeric = month ? `${/\d{4}/.exec(text)}-${month}-${/\b\d\d?(?!\d)/.exec(text)}` : text.replace(LOCAL_DATE, order === "dmy" ? "$4-$3-$1" : "$4-$1-$3");
  return /^(\d{4}|--)/.test(numeric) ? dateOf(numeric.replace(/[/.]/g, "-").replace(/\b\d\b/g, "0$&").split(" ")[0]) : "";
}

/** @param {string} label */
function typeParams(label) {
  return Object.entries(TYPES).filter(([, pattern]) => pattern.test(label.toLowerCase())).map(([type]) => `TYPE=${type}`);
}

/**
 * @param {{key: string, heading: string, text: string}[]} cells those that are not empty
 * @param {string | undefined} dateOrder
 * @returns {Line[]} What has no property of its own goes into the note
 */
function readRow(cells, dateOrder) {
  const rest = new Set(cells);
  /** @type {Line[]} */
  const lines = [];
  function take(headings = "", prefix = "") {
    const keys = keyOf(headings).split("|").map(key => prefix + key);
    return cells.find(other => keys.includes(other.key) && rest.delete(other))?.text ?? "";
  }
  const add = (/** @type {string} */ name, /** @type {string[]} */ parts, label = "") =>
    parts.some(Boolean) && lines.push({ name, params: typeParams(label), value: name === "URL" ? parts[0].replace(/\s/g, " ") : parts.map(escapeText).join(";") });
  const several = (/** @type {string} */ text) => text.split(":::").map(part => part.trim());
  for (const [name, components] of Object.entries(SINGLE))
    add(name, components.map(headings => take(headings)));
  for (const cell of rest) {
    const { key, text } = cell;
    const name = Object.entries(LISTS).find(([, pattern]) => pattern.test(key))?.[0];
    const place = /^(address\d+|business|home|other|)(street|city|postalcode|country|formatted)/.exec(key)?.[1];
    const date = key === "birthday" && readDate(text, dateOrder);
    if (name && (name !== "EMAIL" || text.includes("@"))) { // Exchange exports X.500 names as addresses
      const label = take("label|type", key.replace(/value$/, "")) + key;
      several(take(key)).forEach(value => add(name, [value], label));
    } else if (place !== undefined) {
      const [parts, label] = [ADDRESS.map(headings => several(take(headings, place))), take("label|type", place) + place];
      const formatted = take("formatted", place);
      if (!parts.flat().some(Boolean))
        parts[2] = several(formatted);
      for (let i = 0; parts.some(values => i < values.length); i++)
        add("ADR", parts.map(values => values[i] ?? ""), label);
    } else if (date && rest.delete(cell)) {
      lines.push(dateLine("BDAY", date, "3.0"));
    }
  }
  const groups = [...take("Categories|类别|類別").split(";"), ...several(take("Labels|Group Membership"))].map(name => name.trim()).filter(name => name && !name.startsWith("* "));
  if (groups.length > 0)
    lines.push({ name: "CATEGORIES", value: groups.map(escapeText).join() });
  const notes = [take("Notes|Note|附注|記事|メモ|메모"), ...[...rest].filter(({ key }) => !IGNORED.test(key)).map(({ heading, text }) => heading ? `${heading}: ${text}` : text)];
  add("NOTE", [notes.filter(Boolean).join("\n")]);
  return cardOf(lines);
}

/**
 * @param {string} text
 * @param {string} [dateOrder] "dmy" or "mdy", for a file that does not show it
 * @returns {{cards: import("./read.js").Entry[], ambiguousDate?: string}}
 */
export function readCsv(text, dateOrder) {
  const [headings, ...rows] = findTable(text);
  const keys = headings.map(heading => ["生日", "誕生日", "생일"].includes(heading) ? "birthday" : keyOf(heading));
  const dates = rows.map(cells => LOCAL_DATE.exec(cells[keys.indexOf("birthday")] ?? "")).filter(match => match !== null);
  const shown = dates.some(match => Number(match[3]) > 12) ? "mdy" : dates.some(match => Number(match[1]) > 12 || match[2] === ".") ? "dmy" : undefined;
  return {
    ambiguousDate: shown ? undefined : dates.find(match => Number(match[1]) !== Number(match[3]))?.[0],
    cards: rows.filter(cells => cells.join() !== headings.join() && (cells.length > 1 || !/^(#|```)/.test(cells[0]))).map(cells => ({
      lines: readRow(cells.map((cell, i) => ({ key: keys[i] ?? "", heading: headings[i] ?? "", text: cell })).filter(cell => !/^(0\W0\W0+)?$/.test(cell.text)), shown ?? dateOrder),
      problem: cells.slice(headings.length).some(Boolean) ? t("Its row has more cells than there are headings.") :
        cells.some((cell, i) => /\dE\+\d/i.test(cell) && LISTS.TEL.test(keys[i])) ? t("A spreadsheet has rounded its phone number.") : undefined,
    })),
  };
}

/**
 * @param {Line[]} lines
 * @param {string[]} groups
 * @returns {Record<string, string>} by Outlook's headings, which Google reads too. Values for which they have no room go into the notes
 */
export function csvRow(lines, groups) {
  const rest = new Set(named(lines, "EMAIL", "TEL", "URL", "ADR"));
  const take = (/** @type {string} */ name, type = "") => [...rest].find(line => line.name === name && (!type || typeOf(line) === type) && rest.delete(line));
  const text = (/** @type {Line | undefined} */ line) => line ? plainValue(line) : "";
  const spread = (/** @type {string[]} */ components, /** @type {Line | undefined} */ line, prefix = "") =>
    components.map((headings, i) => [prefix + headings.split("|")[0], components.length > 1 ? partsOf(line)[i] ?? "" : text(line)]);
  return Object.fromEntries([
    ...Object.entries(SINGLE).flatMap(([name, components]) => spread(components, named(lines, name)[0])),
    ...["", "2 ", "3 "].map(number => [`E-mail ${number}Address`, text(take("EMAIL"))]),
    ...Object.entries(PHONES).map(([heading, type]) => [heading, text(take("TEL", type))]),
    ...[["Business ", "work"], ["Home ", "home"], ["Other ", ""]].flatMap(([prefix, type]) => spread(ADDRESS, take("ADR", type), prefix)),
    ["Web Page", text(take("URL"))],
    ["Birthday", dateOf(valueOf(lines, "BDAY")).replace(/^\d\d-/, "--$&")],
    ["Categories", groups.join(";")],
    ["Notes", [valueOf(lines, "NOTE"), ...[...rest].map(line => partsOf(line).filter(Boolean).join(", "))].filter(Boolean).join("\n")],
  ]);
}
