// The user's choices for webmail, kept in this browser.

import { session } from "../lib/api.js";
import { emit } from "./events.js";

/**
 * @template T
 * @param {string} name
 * @param {T} fallback
 * @returns {T}
 */
export function preference(name, fallback) {
  try {
    return JSON.parse(localStorage.getItem(`mail/${session().address}/${name}`) ?? "null") ?? fallback;
  } catch { // the browser denies storage
    return fallback;
  }
}

/**
 * @param {string} name
 * @param {unknown} value
 */
export function setPreference(name, value) {
  localStorage.setItem(`mail/${session().address}/${name}`, JSON.stringify(value));
  emit("preferences", name);
}
