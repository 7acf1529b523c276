// Loads and saves the user's filters without ever replacing or deactivating a script that was made elsewhere.

import { Problem, call } from "../lib/api.js";
import { t } from "../lib/i18n.js";
import { me } from "./common.js";
import { generate, recognize } from "./filter_script.js";

/** @typedef {import("./filter_script.js").Rule} Rule */
/**
 * @typedef {object} Filters
 * @property {string} name of our script; an unused name if there is none
 * @property {boolean} stored whether our script exists
 * @property {Rule[]} rules
 * @property {string | null} active the name of the script that runs
 * @property {string[]} others the names of the scripts that were made elsewhere
 */

const NAME = "account-filters";

/**
 * @param {string} name
 * @returns {Promise<string>}
 */
export async function scriptText(name) {
  return (await call("sieve read", { owner: me(), name })).text ?? "";
}

/** @returns {Promise<Filters>} */
export async function loadFilters() {
  /** @type {{name: string, role: string}[]} */
  const scripts = (await call("sieve list", { owner: me() })).scripts;
  const names = scripts.map(script => script.name);
  const active = scripts.find(script => script.role === "active")?.name ?? null;
  const candidates = names.filter(name => name.startsWith(NAME)).sort((a, b) => Number(b === active) - Number(a === active));
  for (const name of candidates) {
    const rules = recognize(await scriptText(name));
    if (rules)
      return { name, stored: true, rules, active, others: names.filter(other => other !== name) };
  }
  let name = NAME;
  for (let i = 2; names.includes(name); i++)
    name = `${NAME}-${i}`;
  return { name, stored: false, rules: [], active, others: names };
}

/**
 * @param {Filters} shown
 * @returns {import("../lib/api.js").CallOptions} for a change that is valid only while the scripts are as the user sees them
 */
function ifUnchanged(shown) {
  return {
    async precondition() {
      if (JSON.stringify(await loadFilters()) !== JSON.stringify(shown))
        throw new Problem(409, "conflict", t("Your filters were changed in another window or app, so nothing was saved."), t("Reload this page to see them."));
    },
  };
}

/**
 * A replaced script keeps its role, and `if_absent` takes neither the name nor the role from another script.
 * @param {Filters} shown
 * @param {Rule[]} rules
 * @returns {Promise<unknown>}
 */
export function saveRules(shown, rules) {
  const script = { owner: me(), name: shown.name };
  if (rules.length === 0)
    return call("sieve delete", { ...script, force: true }, ifUnchanged(shown));
  return call("sieve write", { ...script, text: generate(rules), ...(!shown.stored && { activate: true, if_absent: true }) }, ifUnchanged(shown));
}

/**
 * Only for the user's explicit choice.
 * @param {Filters} shown
 * @param {string | null} name null: no script runs
 * @returns {Promise<unknown>}
 */
export function activate(shown, name) {
  return call(name ? "sieve activate" : "sieve deactivate", { owner: me(), name }, ifUnchanged(shown));
}
