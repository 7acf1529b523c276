// Translation. As with gettext, the English text is the key into the catalogue. Until setLanguage is called, text is English.

/** @typedef {keyof typeof import("./catalogue.js").CHINESE} Text */

/** @type {Record<string, string>} */
let translations = {};
let current = "en";

/**
 * @param {unknown} [choice] the user's. Without one, the browser's languages decide
 * @returns {"en" | "zh-Hans"}
 */
export function languageFor(choice) {
  return [String(choice), ...navigator.languages].find(tag => /^(en|zh)\b/.test(tag))?.startsWith("zh") ? "zh-Hans" : "en";
}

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
 * As `t`, for a sentence that has elements such as links in it.
 * @param {Text} text
 * @param {Record<string, string | number | Node>} values
 * @returns {(string | Node)[]}
 */
export function tNodes(text, values) {
  const [one, many = one] = (translations[text] ?? text.replace(/#\w+$/, "")).split("|");
  return (values.count === 1 ? one : many).split(/\{(\w+)\}/)
    .map((part, i) => i % 2 ? values[part] : part).map(part => typeof part === "number" ? part.toLocaleString(current) : part);
}

/**
 * @param {Text} text "{name}" is replaced by a value. "one|many" is chosen by the value `count`. A suffix such as "#folder" tells
 *   homonyms apart, and is not shown
 * @param {Record<string, string | number>} [values]
 * @returns {string}
 */
export function t(text, values = {}) {
  return tNodes(text, values).join("");
}
