// Translation. As with gettext, the English text is the key into the catalogue. Until setLanguage is called, text is English.

/** @typedef {keyof typeof import("./catalogue.js").CHINESE} Text */

/** @type {Record<string, string>} */
let translations = {};
let current = "en";

/** @param {"en" | "zh-Hans"} language */
export async function setLanguage(language) {
  translations = language === "en" ? {} : (await import("./catalogue.js")).CHINESE;
  current = document.documentElement.lang = language;
}

/** @returns {string} for Intl: the language of the interface, with the browser's region if it prefers that language */
export function locale() {
  return (current === "en" && navigator.languages.find(tag => /^en\b/.test(tag))) || current;
}

/**
 * @param {Text} text "{name}" is replaced by a value. "one|many" is chosen by the value `count`. A suffix such as "#folder" tells
 *   homonyms apart, and is not shown
 * @param {Record<string, string | number>} [values]
 * @returns {string}
 */
export function t(text, values = {}) {
  const [one, many = one] = (translations[text] ?? text.replace(/#\w+$/, "")).split("|");
  return (values.count === 1 ? one : many).replace(/\{(\w+)\}/g, (_, name) => values[name].toLocaleString(current));
}
