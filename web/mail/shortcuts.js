// Keyboard shortcuts. They do not apply in fields, in dialogs, or while an input method is composing.

import { showError } from "../lib/components.js";
import { preference } from "./preferences.js";

/** @type {Map<string, () => unknown>} */
const actions = new Map();
/** The last key, if it did nothing. */
let previous = "";

/**
 * @param {Record<string, () => unknown>} bindings by KeyboardEvent.key, or by two of them such as "g i"
 * @param {AbortSignal} [signal] removes them
 */
export function bindKeys(bindings, signal) {
  for (const [keys, action] of Object.entries(bindings)) {
    actions.set(keys, action);
    signal?.addEventListener("abort", () => actions.get(keys) === action && actions.delete(keys));
  }
}

/** @param {KeyboardEvent} event of the page, or of a frame in it */
export function handleKey(event) {
  const target = /** @type {HTMLElement} */ (event.target);
  const isTyping = target.isContentEditable || target.closest?.("input:not([type=checkbox]), textarea, select, dialog, [role=dialog]");
  if (isTyping || event.isComposing || event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || event.key === "Shift")
    return;
  if (!preference("shortcuts", true))
    return;
  const action = actions.get(`${previous} ${event.key}`) ?? actions.get(event.key);
  previous = action ? "" : event.key;
  if (action) {
    event.preventDefault();
    (async () => action())().catch(showError);
  }
}
