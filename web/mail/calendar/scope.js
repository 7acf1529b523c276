// Asks which occurrences of a series an action is for.

import { formDialog } from "../../lib/dialogs.js";
import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { isInvitation } from "./model/edit.js";
import { masterOf, seriesStart } from "./model/event.js";

/** @import {Scope} from "./model/edit.js" */

/**
 * @param {import("./entries.js").Entry} entry
 * @param {{title: string, submit: string, note?: string | false, isForSeries?: boolean, message?: HTMLElement}} question note: with it, even a single event needs a
 *   confirmation. message: a field for a note to the others, which the end of a series cannot have
 * @returns {Promise<Scope | undefined>} nothing if the user cancels
 */
export async function askScope({ id, calendar, event, owner }, { title, submit, note, isForSeries, message }) {
  const labels = { one: t("This event"), following: t("This and following events"), all: t("All events") };
  const offered = { one: !isForSeries, following: masterOf(calendar) && !isInvitation(event, owner) && Number(id) > seriesStart(calendar).wall, all: true };
  /** @type {Scope[]} */
  const scopes = id === undefined ? ["all"] : /** @type {const} */ (["one", "following", "all"]).filter(scope => offered[scope]);
  let [chosen] = scopes;
  /** @param {Scope} scope */
  function choose(scope) {
    chosen = scope;
    message?.toggleAttribute("hidden", scope === "following");
  }
  const choices = scopes.length > 1 && h("div", { role: "radiogroup", "aria-label": title, class: "scopes",
    onkeydown: key => key.key === "Enter" && (key.preventDefault(), key.target.closest("dialog").querySelector("form").requestSubmit()) },
  scopes.map(scope => h("label", {}, h("input", { type: "radio", name: "scope", checked: scope === chosen, onchange: () => choose(scope) }), labels[scope])));
  return choices || note ? formDialog({ title, submit, description: [choices, note && h("p", { class: "muted" }, note), message], fields: [], onSubmit: () => chosen }) : chosen;
}
