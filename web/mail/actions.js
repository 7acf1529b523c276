// Moving, deleting and marking mail. Whatever can be undone is done at once and offers its undo; the rest asks first.

import { Problem, call as operation, session } from "../lib/api.js";
import { showError } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";
import { email, movePatch, remember, settled, updateEmails } from "./cache.js";
import { fullDate } from "./format.js";
import { batches, call, checkSet, getEmails, jmapSession, ownAccount, problemOf, retrying } from "./jmap.js";
import { ensureMailbox, ensureSnoozedMailbox, mailbox, mailboxByRole, mailboxName, snoozedMailboxId } from "./mailboxes.js";
import { searchSources } from "./sources.js";
import { selectedIds } from "./threads.js";
import { notify } from "./toasts.js";

/** @typedef {Jmap.EmailWith<"threadId" | "mailboxIds" | "keywords" | "snooze">} Item */
/**
 * @typedef {object} Selection
 * @property {string} accountId
 * @property {string[]} ids of Emails
 * @property {string} [mailboxId] in which they were chosen. Their copies in other mailboxes stay
 * @property {string} [sampleOf] a long thread: `ids` stand for all its Emails in the mailbox, which selectedIds lists
 */

const PARTIAL_SHOWN_MS = 60000;
const MANY = 500; // more take long enough that success is reported only afterwards
const CACHED_MAX = 30; // more may reach beyond the list's window, outside which the cache is not kept current
const DESTROY_ATTEMPTS = 10;

/**
 * @param {Selection} selection
 * @returns {Promise<Item[]>} its Emails, with at least their threads, mailboxes and keywords, and the snoozes of those that wait
 */
async function emailsOf({ accountId, ids }) {
  const cached = ids.slice(0, CACHED_MAX).flatMap(id => email(accountId, id) ?? []);
  const snoozedId = snoozedMailboxId(accountId) ?? "";
  if (cached.length === ids.length && !cached.some(item => item.mailboxIds[snoozedId]))
    return cached;
  await settled();
  return getEmails(accountId, ids, ["threadId", "mailboxIds", "keywords", ...snoozedId ? /** @type {const} */ (["snooze"]) : []]);
}

/**
 * @param {Selection} selection
 * @param {(item: Item, index: number, all: Item[]) => Jmap.EmailPatch} patchOf
 * @param {(count: number) => string} describe
 * @param {string} [whyLeft] is said if some of the Emails get no patch
 * @returns {Promise<() => unknown>} its undo
 */
async function change(selection, patchOf, describe, whyLeft) {
  const { accountId } = selection;
  const ids = await selectedIds(selection);
  const isLong = ids.length > MANY;
  const text = t("Changing {count} messages…", { count: ids.length });
  const progress = h("progress", { max: ids.length, "aria-label": text });
  let dismiss = isLong ? notify([text, progress], { ms: 3600000 }) : undefined;
  /** @type {Record<string, Jmap.EmailPatch>[]} */
  const [patches, inverse] = [{}, {}];
  function confirm() {
    const count = Object.keys(patches).length;
    const note = whyLeft && count < ids.length ? ` ${whyLeft}` : "";
    return count > 0 ? notify(describe(count) + note, { undo: () => updateEmails(accountId, inverse) }) : notify(t("Nothing was changed.") + note);
  }
  try {
    const [emails, snoozedId] = [await emailsOf({ accountId, ids }), snoozedMailboxId(accountId)];
    for (const [index, item] of emails.entries()) {
      for (const [path, value] of Object.entries(patchOf(item, index, emails))) {
        const [property, key] = /** @type {["keywords" | "mailboxIds", string]} */ (path.split("/"));
        Object.assign(patches[item.id] ??= {}, { [path]: value });
        if (item.snooze && item.snooze.mailboxId === snoozedId && key === snoozedId) // leaving the folder ends the snooze
          (inverse[item.id] ??= {}).snooze = item.snooze;
        if (key && Boolean(item[property][key]) !== Boolean(value))
          (inverse[item.id] ??= {})[/** @type {Jmap.PatchPath} */ (path)] = value ? null : true;
      }
    }
    dismiss ??= confirm();
    await updateEmails(accountId, patches, count => { progress.value += count; });
  } catch (error) {
    dismiss?.();
    if (progress.value > 0)
      notify(t("Only some of the messages were changed."), { undo: () => updateEmails(accountId, inverse), ms: PARTIAL_SHOWN_MS });
    throw error;
  }
  if (isLong) {
    dismiss();
    confirm();
  }
  return () => updateEmails(accountId, inverse);
}

/**
 * Moves into and out of Junk also set the keywords by which other clients know junk.
 * @param {Selection} selection
 * @param {string} targetId
 */
export async function move(selection, targetId) {
  const { accountId, mailboxId } = selection;
  const target = mailbox(accountId, targetId);
  if (!target)
    throw problemOf({ type: "notFound" });
  const junkId = mailboxByRole(accountId, "junk")?.id ?? "";
  const whyLeft = target.role === "archive" ? t("Mail outside the inbox stays in its folder.") : t("Sent mail and drafts stay in their folders.");
  /** @type {string[][] | undefined} */
  let found;
  return change(selection, (item, index, all) => {
    const sources = mailboxId ? [mailboxId] :
      (found ??= searchSources(all.map(({ mailboxIds }) => ({ mailboxIds })), target.role, id => mailbox(accountId, id)?.role))[index];
    if (!sources.some(id => item.mailboxIds[id])) // it is not meant, or another client has moved it
      return {};
    const isJunk = targetId === junkId;
    const isVerdict = target.myRights.maySetKeywords && (isJunk || (sources.includes(junkId) && target.role !== "trash"));
    return {
      ...Object.fromEntries(sources.map(id => [`mailboxIds/${id}`, null])),
      [`mailboxIds/${targetId}`]: true,
      ...isVerdict && { "keywords/$junk": isJunk || null, "keywords/$notjunk": !isJunk || null },
    };
  }, count => t("Moved to {folder}.|Moved {count} messages to {folder}.", { count, folder: mailboxName(target) }), mailboxId ? undefined : whyLeft);
}

/**
 * @param {Selection} selection of search results, only those in the inbox or snoozed already
 * @param {Date} date when the server returns them to the inbox
 */
export async function snooze(selection, date) {
  const mailboxId = await ensureSnoozedMailbox(selection.accountId);
  const sourceId = selection.mailboxId ?? mailboxByRole(selection.accountId, "inbox")?.id ?? "";
  /** @type {Jmap.EmailPatch} */
  const patch = { ...movePatch(sourceId, mailboxId), snooze: { until: date.toISOString().replace(/\.\d+/, ""), mailboxId } };
  await change(selection, item => item.mailboxIds[sourceId] || item.mailboxIds[mailboxId] ? patch : {},
    count => t("Snoozed until {time}.|Snoozed {count} messages until {time}.", { count, time: fullDate(date) }),
    selection.mailboxId ? undefined : t("Mail outside the inbox stays in its folder."));
}

/**
 * @param {Selection} selection
 * @param {"inbox" | "archive" | "junk" | "trash"} role
 */
export async function moveToRole(selection, role) {
  if (selection.accountId !== ownAccount() && !mailboxByRole(selection.accountId, role))
    throw new Problem(403, "forbidden", t("The folder for this action is not shared with you."));
  return move(selection, await ensureMailbox(selection.accountId, role));
}

/**
 * @param {string} accountId
 * @param {string} id of an Email, which also moves to Junk
 */
export async function reportPhishing(accountId, id) {
  const report = { user: session().address, id, shared: accountId === ownAccount() ? undefined : jmapSession().accounts[accountId].name };
  const { listed, events } = await operation("phishing report", report);
  const moveBack = await moveToRole({ accountId, ids: [id] }, "junk").catch(showError);
  const outcome = listed ? t("Reported to your administrators.") : t("You have made too many reports today. Tell your administrators yourself.");
  notify(events > 0 ? `${outcome} ${t("Its event was removed from your calendar.")}` : outcome,
    { undo: () => Promise.all([moveBack?.(), events > 0 && operation("phishing report", { ...report, undo: true })]) });
}

/**
 * @param {Selection} selection
 * @param {boolean} seen
 */
export function markSeen(selection, seen) {
  return change(selection, () => ({ "keywords/$seen": seen || null }), count => seen ?
    t("Marked as read.|Marked {count} messages as read.", { count }) : t("Marked as unread.|Marked {count} messages as unread.", { count }));
}

/**
 * @param {Selection} selection
 * @param {boolean} flagged
 */
export function markFlagged(selection, flagged) {
  return change(selection, () => ({ "keywords/$flagged": flagged || null }), count => flagged ?
    t("Flagged.|Flagged {count} messages.", { count }) : t("Flag removed.|Removed the flag from {count} messages.", { count }));
}

/**
 * Destroying an Email takes it out of all mailboxes, so one that is also elsewhere is only removed from this one. `ifInState` protects
 * one that another client moves meanwhile.
 * @param {string} accountId
 * @param {string} mailboxId
 * @param {string[]} ids one batch
 */
async function expunge(accountId, mailboxId, ids) {
  for (let attempt = 1; ; attempt++) {
    const { state, list } = await call("Email/get", { accountId, ids, properties: ["mailboxIds"] });
    const { here = [], elsewhere = [] } = Object.groupBy(list.filter(item => item.mailboxIds[mailboxId]),
      item => Object.keys(item.mailboxIds).length > 1 ? "elsewhere" : "here");
    const update = Object.fromEntries(elsewhere.map(item => [item.id, { [`mailboxIds/${mailboxId}`]: null }]));
    try {
      const { destroyed } = checkSet(await call("Email/set", { accountId, ifInState: state, update, destroy: here.map(item => item.id) }));
      return remember(accountId, { destroyed: destroyed ?? [] });
    } catch (error) {
      if (!(error instanceof Problem) || error.code !== "stateMismatch" || attempt === DESTROY_ATTEMPTS)
        throw error;
    }
  }
}

/**
 * @param {Selection & {mailboxId: string}} selection
 * @returns {Promise<boolean>} whether the user agreed
 */
export async function deleteForever(selection) {
  const { accountId, mailboxId } = selection;
  const ids = await selectedIds(selection);
  if (ids.length === 0) {
    notify(t("This folder is empty"));
    return false;
  }
  return Boolean(await confirmAction({
    title: t("Delete this message permanently?|Delete {count} messages permanently?", { count: ids.length }),
    description: accountId === ownAccount() && t("If your organization keeps deleted mail, you can restore it for a while under Settings, Deleted mail."),
    submit: t("Delete"),
    async action() {
      await settled();
      for (const batch of batches(ids))
        await retrying(() => expunge(accountId, mailboxId, batch));
      notify(t("Deleted.|Deleted {count} messages.", { count: ids.length }));
    },
  }));
}
