// The choice of a period, which several screens share.

/**
 * @param {string} label
 * @param {string} value an age that operations take as `since`, or "" for no limit
 * @returns {import("../lib/forms.js").Field}
 */
export function periodField(label, value) {
  return {
    name: "since", label, type: "select", value,
    options: [["1h", "In the last hour"], ["1d", "In the last day"], ["7d", "In the last 7 days"], ["30d", "In the last 30 days"], ["", "At any time"]],
  };
}
