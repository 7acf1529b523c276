// Swiping a row of the list with a finger: to the right archives it, to the left deletes it.

import { showError } from "../lib/components.js";

const START_PX = 16;
const COMMIT_SHARE = 0.35; // of the row's width

/**
 * The row's `touch-action` leaves vertical movement to the browser, which cancels the pointer when it scrolls.
 * @param {HTMLElement} element
 * @param {() => import("./toolbar.js").Command[]} commands of the row
 */
export function acceptSwipes(element, commands) {
  /** @type {PointerEvent | undefined} */
  let start;
  /** @type {import("./toolbar.js").Command | undefined} */
  let command;
  /** @param {number} distance */
  function show(distance) {
    command = distance ? commands().find(({ icon }) => icon === (distance > 0 ? "archive" : "trash")) : undefined;
    element.style.translate = command ? `${distance}px` : "";
    Object.assign(element.dataset, { swipe: command?.icon ?? "", label: command?.label ?? "" });
    element.classList.toggle("armed", Math.abs(distance) > element.offsetWidth * COMMIT_SHARE);
  }
  /** @param {PointerEvent} event */
  function move({ pointerId, clientX, clientY }) {
    if (pointerId !== start?.pointerId)
      return;
    const [across, down] = [clientX - start.clientX, clientY - start.clientY];
    if (command || Math.abs(across) > Math.max(START_PX, 2 * Math.abs(down)))
      show(across);
  }
  /** @param {PointerEvent} event */
  function end({ pointerId, type }) {
    if (pointerId !== start?.pointerId)
      return;
    const chosen = type === "pointerup" && element.classList.contains("armed") ? command : undefined;
    start = undefined;
    show(0);
    (async () => chosen?.run())().catch(showError);
  }
  element.addEventListener("pointerdown", event => { start = event.pointerType === "touch" && event.isPrimary ? event : start; });
  element.addEventListener("pointermove", move);
  element.addEventListener("pointerup", end);
  element.addEventListener("pointercancel", end);
}
