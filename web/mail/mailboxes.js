// The mailboxes of the user's own and shared accounts.

import { t } from "../lib/i18n.js";
import { emit } from "./events.js";
import { call, checkSet, ownAccount, request, resultOf } from "./jmap.js";

/** The roles in the order of the folder list, with the names under which missing mailboxes are created. */
const ROLES = { inbox: "Inbox", flagged: "Flagged", drafts: "Drafts", sent: "Sent", archive: "Archive", junk: "Junk", trash: "Trash" };
export const TEMPLATES = "Templates";
/** The folder in which snoozed mail waits. The server needs no role for it. */
const SNOOZED = "Snoozed";
const isSnoozed = (/** @type {Partial<Jmap.Mailbox>} */ item) => item.name === SNOOZED && !item.parentId && !item.role;

/** @type {Map<string, Map<string, Jmap.Mailbox>>} */
const accounts = new Map();
/** @type {Map<string, number>} Loads are numbered, so that a late response does not replace a newer one */
const shownLoads = new Map();
let loads = 0;
/** @type {Map<string, string>} the Mailbox state of each account */
const states = new Map();

/**
 * Fetches only what has changed, if the server can tell: 10,000 mailboxes are over 3 MB.
 * @param {string} accountId
 * @returns {Promise<{state: string, list: Jmap.Mailbox[]}>} a later entry replaces an earlier one with its id
 */
async function fetchMailboxes(accountId) {
  const [sinceState, known] = [states.get(accountId), mailboxes(accountId)];
  const [changes, created, updated] = !sinceState ? [] : await request([
    ["Mailbox/changes", { accountId, sinceState }],
    ["Mailbox/get", { accountId, "#ids": resultOf(0, "Mailbox/changes", "/created") }],
    ["Mailbox/get", { accountId, "#ids": resultOf(0, "Mailbox/changes", "/updated") }],
  ]).catch(error => error.code === "cannotCalculateChanges" ? [] : Promise.reject(error));
  if (changes && !changes.hasMoreChanges) {
    const gone = new Set([...changes.destroyed, ...updated.notFound]);
    return { state: changes.newState, list: [...known.filter(item => !gone.has(item.id)), ...created.list, ...updated.list] };
  }
  const { state, list } = await call("Mailbox/get", { accountId });
  return { state, list };
}

/**
 * With one request, loads the accounts that are new and checks the state of the others. A user can have 500.
 * @param {string[]} accountIds
 * @returns {Promise<string[]>} those that have changed, for loadMailboxes
 */
export async function surveyAccounts(accountIds) {
  /** @type {["Mailbox/get", {accountId: string, ids?: string[]}][]} */
  const calls = accountIds.map(accountId => ["Mailbox/get", { accountId, ids: states.has(accountId) ? [] : undefined }]);
  const results = await request(calls);
  for (const [i, accountId] of accountIds.entries()) {
    if (!states.has(accountId)) {
      states.set(accountId, results[i].state);
      accounts.set(accountId, new Map([...results[i].list].map(item => [item.id, item])));
    }
  }
  emit("mailboxes");
  return accountIds.filter((accountId, i) => states.get(accountId) !== results[i].state);
}

/** @param {string} accountId */
export async function loadMailboxes(accountId) {
  const mine = ++loads;
  const { state, list } = await fetchMailboxes(accountId);
  if (mine < (shownLoads.get(accountId) ?? 0))
    return;
  shownLoads.set(accountId, mine);
  states.set(accountId, state);
  accounts.set(accountId, new Map(list.map(item => [item.id, item])));
  emit("mailboxes");
}

/**
 * @param {string} accountId
 * @returns {Jmap.Mailbox[]}
 */
export function mailboxes(accountId) {
  return [...accounts.get(accountId)?.values() ?? []];
}

/**
 * @param {string} accountId
 * @param {string} id
 * @returns {Jmap.Mailbox | undefined}
 */
export function mailbox(accountId, id) {
  return accounts.get(accountId)?.get(id);
}

/**
 * @param {string} accountId
 * @param {string} role
 * @returns {Jmap.Mailbox | undefined}
 */
export function mailboxByRole(accountId, role) {
  return mailboxes(accountId).find(item => item.role === role);
}

/**
 * Makes the change if a mailbox is missing. A refusal does not count if another client has made the mailbox meanwhile.
 * @param {string} accountId
 * @param {() => string | undefined} find
 * @param {Pick<Jmap.Args<"Mailbox/set">, "create" | "update">} change
 * @returns {Promise<string>} the id that `find` gives
 */
export async function findOrSet(accountId, find, change) {
  if (!find()) {
    const result = await call("Mailbox/set", { accountId, ...change }, { idempotent: true });
    await loadMailboxes(accountId);
    if (!find())
      checkSet(result);
  }
  return find() ?? "";
}

/**
 * @param {string} accountId
 * @param {keyof typeof ROLES} role
 * @returns {Promise<string>} the id of the mailbox with the role, which is created if there is none
 */
export function ensureMailbox(accountId, role) {
  const namesake = mailboxes(accountId).find(item => !item.parentId && !item.role && item.name === ROLES[role]);
  const change = namesake ? { update: { [namesake.id]: { role } } } : { create: { new: { name: ROLES[role], role, isSubscribed: true } } };
  return findOrSet(accountId, () => mailboxByRole(accountId, role)?.id, change);
}

/** @param {string} accountId */
export function canSnooze(accountId) {
  return accountId === ownAccount();
}

/**
 * @param {string} accountId
 * @returns {string | undefined}
 */
export function snoozedMailboxId(accountId) {
  return canSnooze(accountId) ? mailboxes(accountId).find(isSnoozed)?.id : undefined;
}

/**
 * Mail that is moved to Snoozed has no time, and would never return.
 * @param {string} accountId
 * @param {Jmap.Mailbox} item
 * @returns {boolean}
 */
export function isMoveTarget(accountId, item) {
  return item.myRights.mayAddItems && !(isSnoozed(item) && canSnooze(accountId));
}

/**
 * @param {string} accountId
 * @returns {Promise<string>} its id
 */
export function ensureSnoozedMailbox(accountId) {
  return findOrSet(accountId, () => snoozedMailboxId(accountId), { create: { new: { name: SNOOZED, isSubscribed: true } } });
}

/**
 * @param {Partial<Jmap.Mailbox> & {name: string}} item
 * @returns {string} its name; for a role, in the user's language
 */
export function mailboxName(item) {
  /** @type {Record<string, import("../lib/i18n.js").Text>} */
  const names = { inbox: "Inbox", flagged: "Flagged", drafts: "Drafts", sent: "Sent", archive: "Archive#folder", junk: "Junk", trash: "Trash" };
  if (item.name === TEMPLATES && !item.parentId && !item.role)
    return t("Templates");
  return item.role && names[item.role] ? t(names[item.role]) : isSnoozed(item) ? t("Snoozed") : item.name;
}

/**
 * @param {Partial<Jmap.Mailbox>} item
 * @returns {import("./icons.js").Icon}
 */
export function mailboxIcon(item) {
  return item.role && item.role in ROLES ? /** @type {keyof typeof ROLES} */ (item.role) : isSnoozed(item) ? "clock" : "folder";
}

/**
 * @param {string} accountId
 * @returns {{item: Jmap.Mailbox, depth: number, path: string}[]} each mailbox before its children; siblings by role, sortOrder and name
 */
export function mailboxTree(accountId) {
  const roles = Object.keys(ROLES);
  const rank = (/** @type {Jmap.Mailbox} */ item) => item.role && item.role in ROLES ? roles.indexOf(item.role) : isSnoozed(item) ? 0.5 : roles.length;
  const { compare } = new Intl.Collator(document.documentElement.lang, { numeric: true });
  const sorted = mailboxes(accountId).sort((a, b) => rank(a) - rank(b) || a.sortOrder - b.sortOrder || compare(a.name, b.name));
  const children = Map.groupBy(sorted, item => mailbox(accountId, item.parentId ?? "")?.id ?? null);
  /** @type {(parent: string | null, depth: number, prefix: string) => {item: Jmap.Mailbox, depth: number, path: string}[]} */
  const below = (parent, depth, prefix) => (children.get(parent) ?? []).flatMap(item => {
    const path = prefix + mailboxName(item);
    return [{ item, depth, path }, ...below(item.id, depth + 1, `${path}/`)];
  });
  return below(null, 0, "");
}
