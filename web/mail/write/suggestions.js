// Address completion from the user's contacts and correspondents, and from the users and lists of their domain (Principal, RFC 9670).

import { comparable } from "../../lib/idn.js";
import { books, contactsOf, groupAddresses, refresh } from "../contacts/store.js";
import { searchable } from "../contacts/vcard.js";
import { on } from "../events.js";
import { jmapSession, ownAccount, request, resultOf } from "../jmap.js";
import { mailboxByRole } from "../mailboxes.js";
import { distinct, isValid } from "./addresses.js";

/** @typedef {Jmap.Address & {members?: Jmap.Address[]}} Suggestion A group has members, and an identifier as its `email` */
/** @typedef {{address: Suggestion, text: string, score: number, isStranger?: boolean}} Entry */

const CONTACTS_FRESH_MS = 30000;
const RECENT_EMAILS = 300;
const SUGGESTIONS_MAX = 8;
const WORDS_MAX = 6;
// Anyone can put a name into the inbox, so its senders come last. Any colleague can share an address book.
const WEIGHTS = { sent: 1000, contact: 750, directory: 500, shared: 250, inbox: 1 };

/** @type {Map<string, Entry>} */
const known = new Map();
/** @type {Promise<unknown> | undefined} */
let recent;
/** @type {Map<string, Entry> | undefined} */
let contacts;
/** @type {Promise<unknown> | undefined} */
let refreshed;

const folded = (/** @type {string} */ text) => searchable(comparable(text));

on("contacts", () => { contacts = undefined; });

/** @returns {Map<string, Entry>} */
function contactEntries() {
  const entries = new Map();
  for (const book of books().filter(({ isDirectory }) => !isDirectory)) {
    const people = contactsOf([book]).flatMap(({ name, emails }) => emails.map(email => ({ name: name === email ? null : name, email }))).filter(isValid);
    const groups = book.groups.map(group =>
      ({ name: book.isOwn ? group.name : `${group.name} – ${book.name}`, email: book.href + group.id, members: distinct(groupAddresses(group)) }));
    for (const address of [...people, ...groups.filter(({ members }) => members.length > 0)]) {
      const [key, text] = [comparable(address.email), folded(`${address.name ?? ""} ${"members" in address ? "" : address.email}`)];
      entries.set(key, entries.get(key) ?? { address, text, score: book.isOwn ? WEIGHTS.contact : WEIGHTS.shared });
    }
  }
  return entries;
}

/** Completion works without contacts, as when DAV is switched off. */
function loadContacts() {
  return refreshed ??= refresh().catch(() => {}).then(() => setTimeout(() => { refreshed = undefined; }, CONTACTS_FRESH_MS));
}

/**
 * @param {Jmap.Address[]} addresses
 * @param {keyof typeof WEIGHTS} origin
 * @param {boolean} [counts] each occurrence raises the rank
 */
export function learn(addresses, origin, counts = true) {
  for (const { name, email } of addresses.filter(address => address.email && isValid(address))) {
    const old = known.get(comparable(email));
    const weight = WEIGHTS[origin];
    const address = old && (origin === "inbox" || (old.address.name && origin !== "directory")) ? old.address : { name: name || null, email };
    const score = Math.max((old?.score ?? 0) + (counts ? weight : 0), weight);
    known.set(comparable(email), { address, score, isStranger: origin === "inbox" && (old?.isStranger ?? true), text: folded(`${address.name ?? ""} ${email}`) });
  }
}

/**
 * @param {"sent" | "inbox"} role
 * @param {number} limit
 * @param {Partial<Jmap.EmailCondition>} filter
 * @param {AbortSignal} [signal]
 * @returns {Promise<Jmap.Address[]>} the recipients of the latest sent Emails, or the senders of the latest received ones
 */
async function correspondents(role, limit, filter, signal) {
  const inMailbox = mailboxByRole(ownAccount(), role)?.id;
  /** @type {Jmap.AddressField[]} */
  const properties = role === "sent" ? ["to", "cc", "bcc"] : ["from"];
  if (!inMailbox)
    return [];
  const [, { list }] = await request([
    ["Email/query", { filter: { inMailbox, ...filter }, limit }],
    ["Email/get", { "#ids": resultOf(0, "Email/query", "/ids"), properties }],
  ], { signal });
  return list.flatMap(email => properties.flatMap(name => email[name] ?? []));
}

/**
 * @param {string} text
 * @param {AbortSignal} [signal]
 * @returns {Promise<Jmap.Address[]>}
 */
async function colleagues(text, signal) {
  const accountId = jmapSession().primaryAccounts["urn:ietf:params:jmap:principals"];
  if (!accountId)
    return [];
  const [, { list }] = await request([
    ["Principal/query", { accountId, filter: { operator: "AND", conditions: text.split(/\s+/, WORDS_MAX).map(word => ({ text: word })) }, limit: SUGGESTIONS_MAX }],
    ["Principal/get", { accountId, "#ids": resultOf(0, "Principal/query", "/ids"), properties: ["name", "email"] }],
  ], { signal });
  return list.map(({ name, email }) => ({ name: name === email ? null : name, email }));
}

/** @returns {Promise<unknown>} resolves when the recent correspondents are known, or cannot be fetched now */
export function loadRecent() {
  return recent ??= Promise.all([correspondents("sent", RECENT_EMAILS, {}), correspondents("inbox", RECENT_EMAILS, {})]).then(([sent, received]) => {
    learn(sent, "sent");
    learn(received, "inbox");
  }, () => { recent = undefined; });
}

/**
 * @param {string} typed
 * @param {Jmap.Address[]} excluded
 * @param {boolean} withStrangers also those who have only written to the user. Enter must not choose one before the colleagues are known
 * @returns {Suggestion[]} the best of what is known. Those in which a word begins with the text come first
 */
export function suggest(typed, excluded, withStrangers) {
  const words = folded(typed).split(/\s+/).filter(Boolean);
  const begins = (/** @type {string} */ text) => Number(` ${text}`.includes(` ${words[0]}`));
  const saved = contacts ??= contactEntries();
  const found = (words.length ? [...saved, ...known] : []).filter(([, { text }]) => words.every(word => text.includes(word))).map(([key, entry]) => {
    const own = saved.get(key)?.score === WEIGHTS.contact && saved.get(key);
    return own ? { ...entry, address: own.address, score: own.score + (known.get(key)?.score ?? 0), isStranger: false } : entry;
  }).filter(({ isStranger }) => withStrangers || !isStranger);
  found.sort((a, b) => Number(a.isStranger ?? false) - Number(b.isStranger ?? false) || begins(b.text) - begins(a.text) || b.score - a.score);
  return distinct(found.map(({ address }) => address), excluded).slice(0, SUGGESTIONS_MAX);
}

/**
 * Asks the server for further matches. Older mail is searched only if nothing else matches, because that reads all of Sent.
 * @param {string} typed
 * @param {AbortSignal} signal
 * @param {(withStrangers: boolean) => void} onMore `suggest` may now know more
 */
export async function search(typed, signal, onMore) {
  let hasColleagues = false;
  const update = () => onMore(hasColleagues);
  loadContacts().then(update);
  const directory = colleagues(typed, signal).then(found => learn(found, "directory", false)).finally(() => { hasColleagues = true; });
  await Promise.allSettled([loadRecent().then(update), directory.finally(update)]);
  if (suggest(typed, [], true).length > 0 || typed.length < 2 || typed.includes("@"))
    return;
  learn(await correspondents("sent", SUGGESTIONS_MAX, { to: typed }, signal).catch(() => []), "sent", false);
  update();
}
