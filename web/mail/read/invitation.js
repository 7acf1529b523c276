// The card for a message's calendar part: an invitation, an update, a cancellation, a reply or a plain event.

import { Problem } from "../../lib/api.js";
import { badge, button, errorNotice, notice, row, whileBusy } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { ownAnswer, titleOf } from "../calendar/entries.js";
import { Conflict, isInvitation, parse } from "../calendar/model/edit.js";
import { guestsOf, isCanceled, organizerOf } from "../calendar/model/event.js";
import { children, property, textOf } from "../calendar/model/icalendar.js";
import { cancels, counterparts, mainEvent, methodOf, standingOf, versionOf } from "../calendar/model/invitation.js";
import { recordReply, replyStanding } from "../calendar/model/reply.js";
import { Unsupported } from "../calendar/model/rule.js";
import { isoDate, wallIn } from "../calendar/model/time.js";
import { noteField } from "../calendar/note_field.js";
import { viewerZone } from "../calendar/options.js";
import { updateItem } from "../dav/items.js";
import { icon } from "../icons.js";
import { ownAccount } from "../jmap.js";
import { notify } from "../toasts.js";
import { isolated } from "./header.js";
import { authorityOf, isColleague, isVerifiedAs, lookUp, storeAnswer, storeUpdate } from "./invitation_copy.js";
import { dayOverview, invitationFacts, upcomingPeriod } from "./invitation_facts.js";
import { ANSWERS, STATUSES, answererOf, earlierVersion, mailAnswer, mailedAnswer, readInvitation } from "./invitation_mail.js";
import { verdictOf } from "./sender.js";

/** @import {Answer} from "../calendar/model/edit.js" */
/** @import {Version} from "../calendar/model/invitation.js" */
/** @import {Invitation, Lookup} from "./invitation_copy.js" */
/** @typedef {ReturnType<Card["state"]>} State */

const FILES_MAX = 5;

/** @param {Invitation} invitation */
const isPlain = ({ mail, event }) => ["", "PUBLISH"].includes(methodOf(mail)) || (methodOf(mail) === "REQUEST" && !organizerOf(event));

/**
 * @template T
 * @param {() => T} read
 * @returns {T | undefined} nothing if a time is missing or malformed
 */
function ifReadable(read) {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof Unsupported))
      throw error;
    return undefined;
  }
}

class Card {
  /** @type {Lookup | undefined} without it, answers go by mail */
  lookup;
  /** @type {Awaited<ReturnType<typeof answererOf>>} */
  answerer;
  /** @type {Version | undefined} */
  earlier;
  summary = h("div", { class: "stack" });
  controls = h("div", { class: "stack" });
  note = noteField();
  day = h("div", {});
  element = h("div", { class: "invitation", role: "group", "aria-label": t("Invitation"), tabindex: -1 }, this.summary, this.controls, this.day);

  /** @param {Invitation & {text: string}} invitation */
  constructor(invitation) {
    const { mail, event } = this.invitation = invitation;
    this.method = isPlain(invitation) ? "PUBLISH" : methodOf(mail);
    this.version = ifReadable(() => versionOf(mail, event));
    this.mailed = mailedAnswer(invitation);
    this.more = new Set(children(mail, "VEVENT").map(other => textOf(other, "UID"))).size - 1;
    this.drawSummary(this.state());
    whileBusy(this.day, () => Promise.all([this.load(), this.loadChanges()]));
  }

  async load() {
    try {
      const usesCalendar = this.invitation.message.accountId === ownAccount() || this.method === "PUBLISH";
      [this.answerer, this.lookup] = await Promise.all([answererOf(this.invitation), usesCalendar ? lookUp(this.invitation) : undefined]);
      const state = this.state();
      this.drawSummary(state);
      this.drawControls(state);
      const version = state.isLive && this.method !== "REPLY" && !this.more && state.shown;
      fill(this.day, this.lookup && version && !version.period.start.zone?.isUnknown && await dayOverview(this.lookup.calendars, version));
    } catch (error) {
      fill(this.day, errorNotice(error, button(t("Try again"), () => this.load(), { small: true })));
    }
  }

  async loadChanges() {
    this.earlier = this.method === "REQUEST" ? await earlierVersion(this.invitation).catch(() => undefined) : undefined; // the card is complete without it
    if (this.earlier)
      this.drawSummary(this.state());
  }

  state() {
    const { message, mail, event } = this.invitation;
    const copy = this.lookup?.item && parse(this.lookup.item.text);
    const standing = copy && ["REQUEST", "CANCEL"].includes(this.method) ?
      ifReadable(() => standingOf(mail, copy, message.content.senderVerdict?.result === "local")) ?? "foreign" : undefined;
    const stored = copy && standing !== "foreign" ? ifReadable(() => counterparts(mail, copy)(event)) : undefined;
    const authority = authorityOf(this.invitation, copy);
    const isRefused = standing === "foreign" || (standing === "newer" && authority === "none");
    const isOff = Boolean(stored && standing !== "newer" ? isCanceled(stored.event) : !isRefused && cancels(mail, event));
    return { standing, stored, authority, isOff, isLive: !isOff && !isRefused && standing !== "outdated",
      shown: standing === "current" && stored || this.version, hasFailed: copy && organizerOf(mainEvent(copy))?.isUnreachable };
  }

  /** @param {State} state */
  report({ stored }) {
    const [guest] = guestsOf(this.invitation.event);
    const [name, status] = [guest?.name || guest?.address, STATUSES.find(candidate => candidate === guest?.status)];
    if (this.method === "COUNTER" || this.method === "DECLINECOUNTER")
      return h("p", { class: "strong" }, this.method === "COUNTER" ? t("The sender proposes a change.") : t("The organizer has declined your proposal."));
    return this.method === "REPLY" && status && [h("p", { class: "strong" }, isolated(t(ANSWERS[status].report, { name }))),
      stored && replyStanding(this.invitation.mail, stored.event) !== "recorded" && h("p", { class: "muted" }, t("Your calendar does not show this answer."))];
  }

  /**
   * The server lets an organizer answer for an outsider, but not for a colleague.
   * @param {State} state
   * @returns {{reason: string, offer?: string | false} | undefined} for a reply that the organizer's copy lacks
   */
  replyOffer({ stored, isOff }) {
    const { message, mail, event } = this.invitation;
    const [guest] = guestsOf(event);
    if (this.method !== "REPLY" || !stored || isOff || !this.lookup || isInvitation(stored.event, this.lookup.owner) || !STATUSES.some(status => status === guest?.status))
      return undefined;
    const [{ address }, isPlausible] = [guest, verdictOf(message) !== "forged" && /^[^\s@]+@[^\s@]+$/.test(guest.address)];
    return {
      recorded: undefined,
      outdated: { reason: t("This answer is for an earlier version of the event, or there is a later answer.") },
      uninvited: { reason: t("{address} is not a guest, and gets no updates. The invitation may have been forwarded.", { address }), offer: isPlausible && t("Add as a guest") },
      missing: isColleague(address) ? { reason: t("{address} must answer in their own calendar.", { address }) } : { offer: isPlausible && t("Record this answer"),
        reason: isVerifiedAs(message, address) ? "" : t("This answer is unverified: anybody could have sent it in the name of {address}.", { address }) },
    }[replyStanding(mail, stored.event)];
  }

  /** @param {State} state */
  drawSummary(state) {
    const { standing, stored, shown, isOff, isLive } = state;
    const event = shown?.event ?? this.invitation.event;
    const proposedOver = this.method === "COUNTER" && shown && stored && { ...shown, period: stored.period }; // a proposal may omit the rest
    const earlier = proposedOver || (!isLive ? undefined : standing === "newer" ? stored : this.earlier);
    fill(this.summary,
      row(icon("calendar"), h("h3", {}, isolated(titleOf(event))), isOff ? badge(t("Canceled#event"), "danger") : standing === "outdated" && badge(t("Outdated"), "warning"),
        this.method === "REPLY" && !isVerifiedAs(this.invitation.message, guestsOf(this.invitation.event)[0]?.address ?? "") && badge(t("Unverified"), "warning"),
        property(this.invitation.event, "RECURRENCE-ID") && badge(t("One occurrence")), this.more > 0 && badge(t("and {count} more", { count: this.more }))),
      this.report(state), invitationFacts(event, { version: shown, earlier, canJoin: isLive, listsGuests: this.method !== "REPLY", mailed: this.invitation.event }));
  }

  /** @param {State} state */
  warning({ standing, authority, isOff, hasFailed }) {
    if (standing === "foreign")
      return t("This message does not match the event in your calendar that has its identifier. It may be forged, and cannot change that event.");
    if (standing === "outdated")
      return !isOff && t("Your calendar has a newer version of this event.");
    if (standing !== "newer")
      return standing && hasFailed && !isOff && t("Your answer is in your calendar, but could not be sent. Choose it again to retry.");
    return {
      verified: t("Your calendar does not have this change yet."),
      unverified: t("The sender could not be verified. Update your calendar only if you expect this change."),
      none: t("This message is not verified as the organizer's, so it cannot change or cancel the event in your calendar."),
    }[authority];
  }

  /** @param {State} state */
  drawControls(state) {
    const [{ lookup, invitation, mailed }, { standing, stored, authority, isLive }, reply] = [this, state, this.replyOffer(state)];
    const [item, warning] = [lookup?.item, reply?.reason ?? this.warning(state)];
    const chosen = lookup && stored ? ownAnswer({ ...stored, owner: lookup.owner }) : mailed;
    const canAnswer = this.method === "REQUEST" && this.answerer && isLive && standing !== "newer";
    const canImport = this.method === "PUBLISH" || (this.method === "REQUEST" && !this.answerer);
    const action = (/** @type {string} */ label, /** @type {() => unknown} */ run) => button(label, () => this.act(run));
    const actions = [
      canAnswer && h("div", { class: "row answers", role: "group", "aria-label": t("Your answer") }, STATUSES.map(status =>
        Object.assign(action(t(ANSWERS[status].action), () => (item || status !== chosen) && this.answer(status)), { ariaPressed: String(status === chosen) }))),
      lookup && item && standing === "newer" && authority !== "none" && this.answerer && action(t("Update calendar"), () => storeUpdate(invitation, lookup.owner, item)),
      lookup && !item && canAnswer && this.version && mailed && action(t("Add to calendar"), () => storeAnswer(invitation, lookup, mailed, { isSent: true })),
      lookup && item && reply?.offer && action(reply.offer, () => updateItem(item, text => recordReply(text, invitation.mail, lookup.owner))),
      lookup && (!item || this.more > 0) && canImport && action(t("Add to calendar"), async () =>
        (await import("../transfer/import.js")).importDialog(lookup.calendars[0], new File([invitation.text], "event.ics"))),
      stored && h("a", { href: `#/calendar/day/${isoDate(wallIn(upcomingPeriod(stored).start, viewerZone()))}` }, t("Show in calendar")),
    ];
    const focused = this.controls.contains(document.activeElement) && document.activeElement?.textContent;
    fill(this.controls, warning && notice("warning", warning), actions.some(Boolean) && row(actions), canAnswer && this.note.element);
    if (focused)
      ([...this.controls.querySelectorAll("button")].find(other => other.textContent === focused) ?? this.element).focus({ preventScroll: true });
  }

  /** @param {() => unknown} action */
  act(action) {
    return whileBusy(this.controls, async () => {
      try {
        await action();
      } catch (error) {
        if (!(error instanceof Conflict))
          throw error;
        notify(t("The event has changed in the meantime. Nothing was saved."));
      }
      await this.load();
    });
  }

  /** @param {Answer} status */
  async answer(status) {
    const { invitation, lookup, answerer } = this;
    const note = this.note.read();
    const item = lookup && await storeAnswer(invitation, lookup, status, { note }).catch(error => {
      const isUnstorable = error instanceof Unsupported || /^(valid|supported|max|same)-/.test(error instanceof Problem ? error.code : "");
      return isUnstorable && !lookup.item ? undefined : Promise.reject(error); // after other errors, the server may have sent the reply
    });
    this.note = noteField();
    if (item) {
      const delivery = property(mainEvent(parse(item.text)), "ORGANIZER")?.parameters["SCHEDULE-STATUS"] ?? "";
      notify(/^1\.[12]/.test(delivery) ? t("Your answer was sent to the organizer") : t("Your answer was saved"));
    } else if (answerer) {
      await mailAnswer(invitation, answerer, status, note);
      this.mailed = status;
      notify(lookup ? t("Your answer was sent, but the calendar cannot store this event") : t("Your answer was sent to the organizer"));
    }
  }
}

/**
 * @param {Invitation["message"]} message
 * @param {Jmap.BodyPart[]} parts
 * @returns {Promise<HTMLElement[]>} one for each event: an invitation is often attached a second time
 */
export async function invitationCards(message, parts) {
  const all = (await Promise.all(parts.slice(0, FILES_MAX).map(part => readInvitation(message, part)))).flatMap(invitation => invitation ?? []);
  return [...Map.groupBy(all, ({ event, text }) => textOf(event, "UID") || text).values()].map(([first]) => new Card(first).element);
}
