// A control of the settings that is bound to a preference.

import { field } from "../lib/forms.js";
import { preference, setPreference } from "./preferences.js";

/**
 * A field that sets the preference of its name as soon as it changes.
 * @param {import("../lib/forms.js").Field} definition `value` is the default
 * @param {(value: any) => unknown} [then]
 * @returns {HTMLElement}
 */
export function choice(definition, then) {
  const { element, control, read } = field({ ...definition, keepEmpty: true, value: preference(definition.name, definition.value) });
  control.addEventListener("change", () => {
    setPreference(definition.name, read());
    then?.(read());
  });
  return element;
}
