// The user's choices for webmail. The server stores them. A change stays in the browser's local storage until the server has it.

import { session } from "../lib/api.js";
import { showWarning } from "../lib/components.js";
import { languageFor, t } from "../lib/i18n.js";
import { emit, on } from "./events.js";
import { call, isTransient } from "./jmap.js";

/** The browser keeps a copy of these for the sign-in page. */
const BEFORE_LOGIN = ["language", "theme"];
const LOGOUT_WAIT_MS = 2000; // what is not sent by then waits for the next login
const NEVER_SENT = /^(notifications|unfinished|carriedOver|drafts\/.*)$/;

/** @type {Record<string, unknown>} as on the server */
let stored = {};
/** @type {Map<string, string>} what local storage has refused */
const memory = new Map();
/** @type {(name: string) => void} */
let onChange = () => {};

const userPrefix = () => `mail/${session().address}/`;

/** @param {string} key */
function read(key) {
  try {
    return JSON.parse(memory.get(key) ?? localStorage.getItem(key) ?? "");
  } catch { // there is none, or the browser denies storage
    return undefined;
  }
}

/**
 * @param {string} key
 * @param {unknown} [value] without it, the key is removed
 */
function write(key, value) {
  memory.delete(key);
  try {
    localStorage[value === undefined ? "removeItem" : "setItem"](key, JSON.stringify(value));
  } catch {
    if (value !== undefined)
      memory.set(key, JSON.stringify(value));
  }
}

/** @param {string} prefix */
function unsentNames(prefix) {
  const keys = [...memory.keys()];
  try {
    keys.push(...Object.keys(localStorage));
  } catch { /* the browser denies storage */ }
  return [...new Set(keys)].filter(key => key.startsWith(prefix)).map(key => key.slice(prefix.length)).filter(name => !NEVER_SENT.test(name));
}

/** @returns {boolean} whether the language is known before the next login */
export function isLanguageKept() {
  return !memory.has("mail/language");
}

/**
 * @template T
 * @param {string} name
 * @param {T} fallback also replaces a value of another type
 * @returns {T}
 */
export function preference(name, fallback) {
  try {
    const local = read(BEFORE_LOGIN.includes(name) ? `mail/${name}` : userPrefix() + name);
    const value = (local === undefined ? stored[name] : local) ?? fallback;
    return (fallback ?? value)?.constructor === value?.constructor ? value : fallback;
  } catch { // the login has ended
    return fallback;
  }
}

/**
 * @param {string} name
 * @param {unknown} value
 */
export function setPreference(name, value) {
  write(userPrefix() + name, value ?? null);
  if (BEFORE_LOGIN.includes(name))
    write(`mail/${name}`, value);
  emit("preferences", name);
  onChange(name);
}

/**
 * For a preference that the server acts on.
 * @param {string} name
 * @param {unknown} value
 * @returns {Promise<void>} when the server has it
 */
export async function savePreference(name, value) {
  await call("Preferences/set", { values: { [name]: value } }, { idempotent: true });
  stored[name] = value;
}

/**
 * Tells the server in which language to write the user's invitations.
 * @param {boolean} isChosen otherwise it is only this browser's, and does not replace another's
 */
export function publishLanguage(isChosen) {
  const [known, language] = [preference("interfaceLanguage", ""), languageFor(preference("language", "")).slice(0, 2)];
  if (known !== language && (isChosen || !known))
    setPreference("interfaceLanguage", language);
}

/** @type {(a: unknown, b: unknown) => boolean} */
const isSame = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/**
 * What an earlier release has kept in this browser gives way to the server's values, but lists are joined.
 * @param {string} prefix
 */
function carryOver(prefix) {
  if (!read("mail/carriedOver")) // later, the browser's copy is the previous user's choice
    BEFORE_LOGIN.forEach(name => write(prefix + name, read(`mail/${name}`)));
  for (const name of unsentNames(prefix).filter(other => other in stored)) {
    const [ours, theirs] = [read(prefix + name), stored[name]];
    const areLists = Array.isArray(ours) && Array.isArray(theirs);
    write(prefix + name, areLists ? [...theirs, ...ours.filter(item => !theirs.some(other => isSame(item, other)))] : undefined);
  }
  write("mail/carriedOver", true);
  write(`${prefix}carriedOver`, true);
}

/**
 * @param {string} prefix
 * @param {AbortSignal} signal
 */
async function load(prefix, signal) {
  const before = stored;
  stored = (await call("Preferences/get", {}, { signal })).values;
  if (!read(`${prefix}carriedOver`))
    carryOver(prefix);
  BEFORE_LOGIN.forEach(name => write(`mail/${name}`, read(prefix + name) ?? stored[name]));
  for (const name of Object.keys({ ...before, ...stored }).filter(other => !isSame(before[other], stored[other])))
    emit("preferences", name);
}

/**
 * @param {string} prefix
 * @param {string} name
 * @param {AbortSignal} signal
 */
async function save(prefix, name, signal) {
  const value = read(prefix + name);
  if (value === undefined)
    return;
  await call("Preferences/set", { values: { [name]: value } }, { signal, idempotent: true });
  stored[name] = value;
  if (isSame(value, read(prefix + name)))
    write(prefix + name);
}

/**
 * Loads the preferences now and whenever the user returns to the page, and sends changes.
 * @param {AbortSignal} signal
 */
export function followPreferences(signal) {
  const prefix = userPrefix();
  let queue = Promise.resolve();
  /** @param {() => Promise<void>} task runs after the earlier ones, so that no old value overtakes a new one */
  function enqueue(task) {
    const done = queue.then(task);
    queue = done.catch(() => {});
    return done;
  }
  const refresh = () => enqueue(async () => {
    await load(prefix, signal);
    unsentNames(prefix).forEach(name => enqueue(() => save(prefix, name, signal)));
  });
  onChange = name => NEVER_SENT.test(name) || enqueue(() => save(prefix, name, signal)).catch(error =>
    isTransient(error) || signal.aborted || showWarning(t("The server did not store this choice, so it applies only in this browser.")));
  window.addEventListener("focus", refresh, { signal });
  window.addEventListener("storage", event => event.newValue === null && refresh(), { signal }); // another tab has sent a change
  on("connection", isConnected => isConnected && refresh(), signal);
  on("logout", ({ waitUntil }) => waitUntil(Promise.race([queue, new Promise(resolve => setTimeout(resolve, LOGOUT_WAIT_MS))])), signal);
  return refresh();
}
