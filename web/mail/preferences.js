// The user's choices for webmail, kept in this browser.

import { session } from "../lib/api.js";
import { emit } from "./events.js";

/** These apply before the login too. */
const OF_BROWSER = ["language", "theme"];

/**
 * @param {string} name
 * @returns {string}
 */
function keyOf(name) {
  return OF_BROWSER.includes(name) ? `mail/${name}` : `mail/${session().address}/${name}`;
}

/**
 * @template T
 * @param {string} name
 * @param {T} fallback
 * @returns {T}
 */
export function preference(name, fallback) {
  try {
    return JSON.parse(localStorage.getItem(keyOf(name)) ?? "null") ?? fallback;
  } catch { // the browser denies storage
    return fallback;
  }
}

/**
 * @param {string} name
 * @param {unknown} value
 */
export function setPreference(name, value) {
  localStorage.setItem(keyOf(name), JSON.stringify(value));
  emit("preferences", name);
}
