// Threads of any length. Of a long one only a sample is held: the newest Emails, and one of each kind (mailbox, read, flagged, draft).
// That decides what its row shows and which commands apply. The other Emails are listed when they are read or changed.

import { settled } from "./cache.js";
import { call } from "./jmap.js";

/** @type {{sample: number, properties: (keyof Jmap.Thread)[]}} arguments of Thread/get */
export const SAMPLING = { sample: 20, properties: ["emailIds", "totalEmails"] };

/**
 * @param {string} accountId
 * @param {string} threadId
 * @param {{inMailbox?: string, inMailboxOtherThan?: string[]}} filter empty unless the thread is sampled
 * @param {AbortSignal} [signal]
 * @returns {Promise<string[]>} the ids of all its Emails that match, oldest first
 */
export async function threadMembers(accountId, threadId, filter, signal) {
  return (await call("Thread/get", { accountId, ids: [threadId], ...filter }, { signal })).list[0]?.emailIds ?? [];
}

/**
 * @param {import("./actions.js").Selection} selection
 * @returns {Promise<string[]>} its ids, with those that a sample stands for, but without mail that has arrived since
 */
export async function selectedIds({ accountId, mailboxId, ids, sampleOf }) {
  if (!sampleOf)
    return ids;
  await settled();
  const members = await threadMembers(accountId, sampleOf, { inMailbox: mailboxId });
  return [...new Set([...members.slice(0, members.findLastIndex(id => ids.includes(id)) + 1), ...ids])];
}
