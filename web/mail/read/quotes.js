// Folds the quotation at the end of a reply, which the conversation shows already.

import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";

const QUOTE = "blockquote[type=cite], blockquote.gmail_quote, div.yahoo_quoted, #divRplyFwdMsg";
const LENGTH_MIN = 200;

/**
 * A reply that continues below the quotation is left alone. The fold is a <details>, which needs no script.
 * @param {HTMLElement} body
 */
export function foldQuote(body) {
  const quote = body.querySelector(QUOTE);
  if (!quote)
    return;
  const [before, after] = [body.ownerDocument.createRange(), body.ownerDocument.createRange()];
  /** @type {Node[]} */
  const folded = [quote];
  // Outlook marks only the header of the quoted message, and the rest follows it.
  for (let next = quote.id === "divRplyFwdMsg" ? quote.nextSibling : null; next; next = next.nextSibling)
    folded.push(next);
  before.selectNodeContents(body);
  before.setEndBefore(quote);
  after.selectNodeContents(body);
  after.setStartAfter(folded[folded.length - 1]);
  const rest = after.toString().trim();
  if (!before.toString().trim() || (rest && !/^--\s/.test(rest)) || folded.map(node => node.textContent).join("").length < LENGTH_MIN)
    return;
  const details = h("details", { class: "quote-fold" }, h("summary", {}, t("Quoted text")));
  quote.before(details);
  folded.forEach(node => details.append(node));
}
