// Invitations as mail (iMIP, RFC 6047): their earlier versions, and answers where there is no calendar to send them.

import { session } from "../../lib/api.js";
import { showError } from "../../lib/components.js";
import { t } from "../../lib/i18n.js";
import { comparable } from "../../lib/idn.js";
import { email, updateEmails } from "../cache.js";
import { children, parseCalendar, properties, property, textOf } from "../calendar/model/icalendar.js";
import { compareRevisions, counterparts, mainEvent, methodOf } from "../calendar/model/invitation.js";
import { displayName } from "../format.js";
import { call, download, ownAccount } from "../jmap.js";
import { identities, identitiesIn } from "../write/identities.js";
import { isCalendar } from "./attachments.js";
import { decodeText } from "./charset.js";
import { loadMessage, prefetch } from "./content.js";
import { personOf, replyTo } from "./itip.js";
import { verdictOf } from "./sender.js";

/** @import {Text} from "../../lib/i18n.js" */
/** @import {Answer} from "../calendar/model/edit.js" */
/** @import {Invitation} from "./invitation_copy.js" */

const VERSIONS_MAX = 10;
const UID_UNFOLDED = 60; // characters that fit on its first line
/** @type {Record<Answer, {action: Text, subject: Text, report: Text}>} */
export const ANSWERS = {
  ACCEPTED: { action: "Accept", subject: "Accepted: {title}", report: "{name} has accepted." },
  TENTATIVE: { action: "Maybe", subject: "Tentative: {title}", report: "{name} may attend." },
  DECLINED: { action: "Decline", subject: "Declined: {title}", report: "{name} has declined." },
};
export const STATUSES = /** @type {Answer[]} */ (Object.keys(ANSWERS));

/** @param {Answer} status */
const keyword = status => `invitation-${status.toLowerCase()}`;
/** @param {Invitation} invitation */
export const mailedAnswer = ({ message: { accountId, content } }) => STATUSES.find(status => email(accountId, content.id ?? "")?.keywords[keyword(status)]);

/**
 * @param {Invitation["message"]} message
 * @param {Jmap.BodyPart} part
 * @returns {Promise<Invitation & {text: string} | undefined>} nothing if the part has no event
 */
export async function readInvitation(message, part) {
  const text = decodeText(await (await download(message.accountId, { blobId: part.blobId })).arrayBuffer(), part.charset);
  const mail = parseCalendar(text);
  return mail && children(mail, "VEVENT").length > 0 ? { message, mail, text, event: mainEvent(mail) } : undefined;
}

/**
 * The calendar has usually been updated at delivery, and phones empty the scheduling inbox, so only mail has the earlier version.
 * @param {Invitation} invitation
 */
export async function earlierVersion({ message: { accountId, content }, mail, event }) {
  const [uid, from] = [textOf(event, "UID"), content.from?.[0]?.email];
  if (!uid || !from || !content.id)
    return undefined;
  const { ids } = await call("Email/query", { accountId, filter: { from, body: uid.slice(0, UID_UNFOLDED) },
    sort: [{ property: "receivedAt", isAscending: false }], limit: VERSIONS_MAX });
  const others = ids.filter(id => id !== content.id);
  prefetch(accountId, others);
  const versions = await Promise.all(others.map(async id => {
    const message = await loadMessage(accountId, id);
    const part = message.content.from?.[0]?.email === from && verdictOf(message) !== "forged" && message.content.attachments.find(isCalendar);
    const other = part && await readInvitation(message, part);
    const version = other && methodOf(other.mail) === "REQUEST" && textOf(other.event, "UID") === uid && counterparts(mail, other.mail)(event);
    return version && compareRevisions(event, version.event) > 0 ? [version] : [];
  }));
  return versions.flat().sort((a, b) => compareRevisions(b.event, a.event)).at(0);
}

/**
 * @param {Invitation} invitation
 * @returns {Promise<ReturnType<typeof personOf> | undefined>} as whom the user answers, which is never a list
 */
export async function answererOf({ message: { accountId, content }, event }) {
  const own = identitiesIn(await identities().catch(() => []), accountId);
  const isOwn = (/** @type {string} */ address) => [session().address, ...own.map(identity => identity.email)].map(comparable).includes(comparable(address));
  const organizer = personOf(property(event, "ORGANIZER")).email;
  if (!content.id || !textOf(event, "UID") || !/^\S+@\S+$/.test(organizer) || isOwn(organizer))
    return undefined;
  const named = properties(event, "ATTENDEE").map(personOf).find(person => isOwn(person.email));
  return named ?? (accountId === ownAccount() ? { name: session().name, email: session().address } : undefined);
}

/**
 * The answer is remembered as a keyword of the invitation, so every browser shows it.
 * @param {Invitation} invitation
 * @param {ReturnType<typeof personOf>} attendee
 * @param {Answer} status
 * @param {string} note
 */
export async function mailAnswer({ message: { accountId, content }, mail, event }, attendee, status, note) {
  await (await import("../write/send.js")).sendMessage({
    from: [{ name: session().name, email: attendee.email }],
    to: [personOf(property(event, "ORGANIZER"))],
    subject: t(ANSWERS[status].subject, { title: textOf(event, "SUMMARY") }),
    inReplyTo: content.messageId,
    references: content.messageId,
    bodyValues: { text: { value: `${t(ANSWERS[status].report, { name: displayName(attendee) })}\n\n${note}`.trim() }, reply: { value: replyTo(mail, event, attendee, status, note) } },
    bodyStructure: { type: "multipart/alternative", subParts: [
      { partId: "text", type: "text/plain" },
      { partId: "reply", "header:Content-Type": " text/calendar; charset=utf-8; method=REPLY" },
    ] },
  });
  updateEmails(accountId, { [content.id ?? ""]: Object.fromEntries(STATUSES.map(other => [`keywords/${keyword(other)}`, other === status || null])) }).catch(showError);
}
