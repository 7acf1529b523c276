// The confirmation of an action, with a button that undoes it.

import { button, showError } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";

const SHOWN_MS = 10000;

/** @type {(() => unknown) | undefined} */
let lastUndo;

/** Undoes the latest action whose toast is still shown. */
export function undoLast() {
  return lastUndo?.();
}

/**
 * @param {import("../lib/dom.js").Content} text
 * @param {{undo?: () => unknown, ms?: number}} [options] A toast with its own `ms` stays that long; others give way to the next
 * @returns {() => void} removes the toast
 */
export function notify(text, { undo, ms } = {}) {
  const area = /** @type {HTMLElement} */ (document.getElementById("toasts"));
  const run = undo && (() => {
    remove();
    return (async () => undo())().catch(showError);
  });
  const item = h("div", { class: ms ? "toast timed" : "toast" }, h("span", {}, text), run && button(t("Undo"), run, { small: true }));
  function remove() {
    item.remove();
    if (lastUndo === run)
      lastUndo = undefined;
  }
  for (const old of area.querySelectorAll(".toast:not(.timed)"))
    old.remove();
  area.append(item);
  lastUndo = run;
  function expire() {
    if (!ms && item.matches(":hover, :focus-within"))
      setTimeout(expire, SHOWN_MS);
    else
      remove();
  }
  setTimeout(expire, ms ?? SHOWN_MS);
  return remove;
}
