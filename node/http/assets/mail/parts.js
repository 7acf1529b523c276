// Loads the reader and the composer when they are first needed.

import { h } from "../lib/dom.js";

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

export async function reader() {
  return (await Promise.all([import("./read/reader.js"), loadStyle("mail/read/read.css")]))[0];
}

export async function composer() {
  return (await Promise.all([import("./write/composer.js"), loadStyle("mail/write/write.css")]))[0];
}

/** @param {import("./write/composer.js").Request} [request] */
export async function compose(request = {}) {
  await (await composer()).compose(request);
}
