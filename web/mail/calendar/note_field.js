// An optional note that goes with an answer or a cancellation.

import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";

export function noteField() {
  const input = h("textarea", { "aria-label": t("Note"), rows: 2, maxlength: 1000 });
  /** @type {HTMLDetailsElement} */
  const element = h("details", { class: "note-field", ontoggle: () => element.open && input.focus() }, h("summary", {}, t("Add a note")), input);
  return { element, read: () => element.open && !element.hidden ? input.value.trim() : "" };
}
