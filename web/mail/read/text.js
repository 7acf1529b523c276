// Shows plain text, with links and quotation levels. It becomes text nodes, and is never parsed as HTML.

import { h, literal } from "../../lib/dom.js";
import { isMailto, openMailto } from "./links.js";
import { safeLink } from "./sanitize.js";

const QUOTE_DEPTH_MAX = 10;
const RUNS_MAX = 2000; // further quotations keep their marks
const LINKS_MAX = 2000;
// Only ASCII, because Chinese text follows a URL without a space. Each repetition is bounded or at the end, so matching is linear.
const LINK = /\b(?:https?:\/\/|www\.(?=\w)|mailto:)[!#-;=?-~]+|(?<![\w.+-])[\w.+-]{1,64}@[\w-]{1,63}(?:\.[\w-]{1,63}){1,8}/gi;

/**
 * @param {string} match
 * @returns {string} without the punctuation of the sentence around it
 */
function trimLink(match) {
  const punctuation = `.,;:!?'*${match.includes("(") ? "" : ")"}${match.includes("[") ? "" : "]"}`;
  let end = match.length;
  while (punctuation.includes(match[end - 1]))
    end--;
  return match.slice(0, end);
}

/**
 * @param {string} text
 * @returns {DocumentFragment}
 */
export function linkify(text) {
  const result = new DocumentFragment();
  let [end, count] = [0, 0];
  for (const { 0: match, index } of text.matchAll(LINK)) {
    const shown = trimLink(match);
    const href = safeLink(/^(https?|mailto):/i.test(shown) ? shown : /^www\./i.test(shown) ? `https://${shown}` : `mailto:${shown}`);
    if (!href)
      continue;
    if (++count > LINKS_MAX)
      break;
    result.append(text.slice(end, index), h("a", { href, target: "_blank", rel: "noopener noreferrer", onclick: isMailto(href) && openMailto }, literal(shown)));
    end = index + shown.length;
  }
  result.append(text.slice(end));
  return result;
}

/**
 * @param {string} text
 * @param {string} contentType its format=flowed and delsp=yes (RFC 3676) join lines
 * @returns {{depth: number, lines: string[]}[]} runs of lines with the same quotation level, without their marks
 */
function runsOf(text, contentType) {
  const isFlowed = /;\s*format="?flowed/i.test(contentType);
  const deletesSpace = /;\s*delsp="?yes/i.test(contentType);
  /** @type {{depth: number, lines: string[]}[]} */
  const runs = [];
  let continues = false;
  for (const line of text.trimEnd().split(/\r\n?|\n/)) {
    const marks = (runs.length < RUNS_MAX && (isFlowed ? /^>* ?/ : /^(?!>From )(?:> ?){1,10}/).exec(line)?.[0]) || "";
    const depth = Math.min(marks.split(">").length - 1, QUOTE_DEPTH_MAX);
    const rest = line.slice(marks.length);
    if (runs.at(-1)?.depth !== depth)
      runs.push({ depth, lines: [] });
    const { lines } = runs[runs.length - 1];
    const isSoft = isFlowed && rest.endsWith(" ") && rest !== "-- ";
    lines.push((continues && rest !== "-- " ? lines.pop() ?? "" : "") + (isSoft && deletesSpace ? rest.slice(0, -1) : rest));
    continues = isSoft;
  }
  return runs;
}

/**
 * @param {string} text
 * @param {string} contentType the part's header field
 * @returns {HTMLElement}
 */
export function textBody(text, contentType) {
  const isTabular = /^(@@ -\d|diff -|[+|]?[-=]{3,}[+|])|\S {4,}\S.{0,80} {4}\S/m.test(text.slice(0, 20000));
  /** @type {HTMLElement[]} */
  const levels = [h("div", { class: isTabular ? "text-body fixed" : "text-body" })];
  for (const { depth, lines } of runsOf(text, contentType)) {
    levels.splice(depth + 1);
    while (levels.length <= depth)
      levels.push(levels[levels.length - 1].appendChild(h("blockquote", { type: "cite" })));
    levels[depth].append(h("div", { dir: "auto" }, linkify(`${lines.join("\n")}\n`)));
  }
  return levels[0];
}
