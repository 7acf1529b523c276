// Loads the reader and the composer after the first list, and the other sections on demand.

import { Problem } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";

/** @type {Map<string, Promise<unknown>>} */
const styles = new Map();

/**
 * @param {string} path below /assets/
 * @returns {Promise<unknown>}
 */
export function loadStyle(path) {
  const loading = styles.get(path) ?? new Promise(resolve => {
    const link = h("link", { rel: "stylesheet", href: `/assets/${path}`, onload: resolve, onerror() {
      styles.delete(path);
      link.remove();
      resolve(null);
    } });
    document.head.append(link);
  });
  styles.set(path, loading);
  return loading;
}

/**
 * A browser does not try a failed import again.
 * @template T
 * @param {Promise<T>} module
 * @param {string} style
 * @returns {Promise<T>}
 */
async function loadPart(module, style) {
  try {
    return (await Promise.all([module, loadStyle(style)]))[0];
  } catch (error) {
    console.warn(error);
    throw new Problem(400, "not-loaded", t("A part of the page could not be loaded. Reload the page."));
  }
}

export function reader() {
  return loadPart(import("./read/reader.js"), "mail/read/read.css");
}

export function composer() {
  return loadPart(import("./write/composer.js"), "mail/write/write.css");
}

/**
 * @param {"calendar" | "contacts" | "settings"} name
 * @returns {Promise<{open: (frame: import("./frame.js").Frame, signal: AbortSignal) => Promise<import("./frame.js").View>}>}
 */
export function section(name) {
  if (name === "settings")
    return loadPart(import("./settings.js"), "account/account.css");
  return loadPart(import(`./${name}/${name}.js`), `mail/${name}/${name}.css`);
}

/** @param {import("./write/composer.js").Request} [request] */
export async function compose(request = {}) {
  await (await composer()).compose(request);
}
