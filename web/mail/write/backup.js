// Open drafts in the browser's local storage, so that they outlast a reload or a crash while the cluster cannot be reached. Of a draft
// that is saved on the server, only the id is kept. A Web Lock marks those that are open in some tab.

import { session } from "../../lib/api.js";
import { setPreference } from "../preferences.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {{draft?: Draft, at?: number, emailId?: string}} Entry at: when the draft was written, in ms */

/** @returns {string} */
function prefix() {
  return `mail/${session().address}/drafts/`;
}

/** @returns {string[]} */
function keys() {
  try {
    return Object.keys(localStorage).filter(key => key.startsWith(prefix()));
  } catch { // the browser denies storage
    return [];
  }
}

/** @param {string} key */
function forget(key) {
  localStorage.removeItem(key);
  if (keys().length === 0)
    setPreference("unfinished", false);
}

export class Backup {
  /**
   * @param {string} key
   * @param {() => void} release its lock
   */
  constructor(key, release) {
    this.key = key;
    this.release = release;
  }

  /**
   * @param {string} key
   * @returns {Promise<Backup | null>} null if a composer has it
   */
  static claim(key) {
    return new Promise(resolve => navigator.locks.request(key, { ifAvailable: true }, lock =>
      lock ? new Promise(release => resolve(new Backup(key, () => release(null)))) : resolve(null)).catch(() => resolve(new Backup(key, () => {}))));
  }

  static async create() {
    return /** @type {Backup} */ (await Backup.claim(prefix() + crypto.randomUUID()));
  }

  /** @returns {Promise<Backup[]>} those that a closed page has left */
  static async abandoned() {
    return (await Promise.all(keys().map(Backup.claim))).filter(backup => backup !== null);
  }

  static removeAll() {
    keys().forEach(forget);
  }

  /** @returns {Entry} */
  read() {
    return JSON.parse(localStorage.getItem(this.key) ?? "{}");
  }

  /**
   * @param {Entry} entry
   * @returns {boolean} false if the browser denies storage, or has no room
   */
  write(entry) {
    try {
      const isNew = localStorage.getItem(this.key) === null;
      localStorage.setItem(this.key, JSON.stringify(entry));
      if (isNew)
        setPreference("unfinished", true);
      return true;
    } catch {
      return false;
    }
  }

  remove() {
    this.release();
    keys().filter(key => key === this.key).forEach(forget);
  }
}
