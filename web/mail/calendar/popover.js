// Turns a dialog into a small panel beside an event.

const MARGIN = 12;

/**
 * @param {HTMLElement} element an open dialog
 * @param {Element | null} anchor
 */
export function placeBeside(element, anchor) {
  element.classList.add("event-details");
  const { left = 0, right = Infinity, top = 0 } = anchor?.getBoundingClientRect() ?? {};
  const x = [right + MARGIN, left - MARGIN - element.offsetWidth].find(at => at > MARGIN && at + element.offsetWidth + MARGIN < innerWidth);
  if (x) // by its lower edge, so that an error message does not push the buttons out of sight
    element.style.setProperty("--beside", `auto auto ${Math.max(MARGIN, innerHeight - Math.max(top, MARGIN) - element.offsetHeight)}px ${x}px`);
}
