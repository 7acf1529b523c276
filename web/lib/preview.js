// Previews: what an operation would destroy, and whom it would lock out.

import { preview } from "./api.js";
import { loaded, notice } from "./components.js";
import { h } from "./dom.js";
import { bytes, count, number } from "./format.js";

/**
 * @param {Api.Row<"preview", "effects">} effect
 * @param {boolean} complete
 * @returns {HTMLElement}
 */
function effectNotice({ title, unit, count: affected, names, messages, bytes: size }, complete) {
  const more = affected > names.length ? ` and ${number(affected - names.length)} more` : "";
  const amounts = [messages && `${count(messages, "message")} (${bytes(size)})`, affected && `${number(affected)} ${unit}: ${names.join(", ")}${more}`];
  const text = amounts.filter(Boolean).join(" of ");
  return notice("warning", h("p", {}, h("strong", {}, `${title}.`)), text && h("p", {}, complete ? text : `At least ${text}`));
}

/**
 * @param {Api.Result<"preview">} result
 * @returns {HTMLElement[]} empty if there is nothing to warn of
 */
export function effectNotices({ effects, complete, irreversible }) {
  const notices = effects.map(effect => effectNotice(effect, complete));
  if (irreversible && notices.length > 0)
    notices.push(h("p", {}, irreversible));
  return complete ? notices : [...notices, notice("warning", "There is too much to count: more mail and more users may be affected.")];
}

/**
 * @param {Api.Operation} operation
 * @param {object} args
 * @returns {HTMLElement} an area that loads the preview
 */
export function previewArea(operation, args) {
  return loaded(async () => {
    const result = await preview(operation, args);
    return result.refusal ? notice("danger", `This would be refused: ${result.refusal}.`) : effectNotices(result);
  });
}
