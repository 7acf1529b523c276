// What an invitation says, what it has changed, and the user's other events on its day. All of it is shown only as text.

import { badge, facts } from "../../lib/components.js";
import { h } from "../../lib/dom.js";
import { locale, t } from "../../lib/i18n.js";
import { loadEntries, ownAnswer, titleOf } from "../calendar/entries.js";
import { attachmentLinks, joinButton } from "../calendar/links.js";
import { isCanceled, isSeries, occurrencesIn, ruleOf } from "../calendar/model/event.js";
import { properties, property, textOf } from "../calendar/model/icalendar.js";
import { differences } from "../calendar/model/invitation.js";
import { DAY, instantOf, midnight, overlaps, rangeOf, toInstant, wallIn } from "../calendar/model/time.js";
import { hourCycle, viewerZone } from "../calendar/options.js";
import { CLOCK, describeRule, formatter } from "../calendar/words.js";
import { displayName } from "../format.js";
import { addressList, isolated } from "./header.js";
import { personOf } from "./itip.js";
import { linkify } from "./text.js";

/** @import {Content} from "../../lib/dom.js" */
/** @import {Component} from "../calendar/model/icalendar.js" */
/** @import {Version} from "../calendar/model/invitation.js" */

const GUESTS_MAX = 12;
const DAY_ROWS_MAX = 8;
const TEXT_MAX = 1000;

/** @type {(event: Component, name: string) => string} */
const shortText = (event, name) => textOf(event, name).slice(0, TEXT_MAX);
/** @param {Version} version */
const isWholeSeries = ({ event, id }) => id === undefined && isSeries(event);
/** @param {Version} version */
const repeats = version => isWholeSeries(version) ? describeRule(ruleOf(version.calendar), version.period.start.wall) || t("Repeats by a custom rule") : "";

/** @param {Version} version */
function when({ period: { start, end } }) {
  const text = new Intl.DateTimeFormat(locale(), {
    weekday: "short", year: "numeric", month: "short", day: "numeric", ...!start.isDate && { ...CLOCK, hourCycle: hourCycle() },
    ...start.zone && !start.zone.isUnknown ? { timeZoneName: "short", timeZone: viewerZone().id } : { timeZone: "UTC" },
  }).formatRange(instantOf(start), instantOf(end) - (start.isDate ? DAY : 0));
  return start.zone?.isUnknown ? t("{time} in the time zone “{zone}”", { time: text, zone: start.zone.id }) : text;
}

/**
 * @param {Component} event
 * @param {{version?: Version, earlier?: Version, canJoin: boolean, listsGuests: boolean, mailed: Component}} options version: unless the event has
 *   no time. mailed: the event as the mail has it
 */
export function invitationFacts(event, { version, earlier, canJoin, listsGuests, mailed }) {
  const changed = version && earlier ? differences(earlier, version) : [];
  /** @type {(name: (typeof changed)[number], now: Content, describe?: (old: Version) => string) => Content} */
  const marked = (name, now, describe) => !earlier || !changed.includes(name) ? now : h("div", {}, now, " ", badge(t("Changed#event"), "warning"),
    describe?.(earlier) && h("p", { class: "muted" }, t("Before:"), " ", h("s", {}, isolated(describe(earlier)))));
  const guests = listsGuests ? properties(event, "ATTENDEE").map(attendee => displayName(personOf(attendee))) : [];
  const [organizer, place, comment] = [property(event, "ORGANIZER"), shortText(event, "LOCATION"), shortText(mailed, "COMMENT")];
  return facts([
    [t("Title#event"), marked("title", "", old => titleOf(old.event))],
    [t("When"), marked("time", version && when(version), when)],
    [t("Repeats"), marked("rule", version && repeats(version), repeats)],
    [t("Where"), marked("location", place && (canJoin ? linkify(place) : place), old => shortText(old.event, "LOCATION"))],
    [t("Video call"), marked("link", canJoin && joinButton(event))],
    [t("Organizer"), organizer && addressList([personOf(organizer)])],
    [t("Guests"), guests.length > 0 && isolated(guests.slice(0, GUESTS_MAX).join(", ") + (guests.length > GUESTS_MAX ? "…" : ""))],
    [t("Description"), marked("description", "")],
    [t("Attachments"), canJoin && attachmentLinks(event)],
    [t("Comment"), comment && isolated(comment)],
  ]);
}

/**
 * @param {Version} version
 * @returns {Version["period"]} of a series that has begun, the next occurrence
 */
export function upcomingPeriod(version) {
  try {
    const hasBegun = isWholeSeries(version) && instantOf(version.period.start) < Date.now();
    const next = hasBegun ? occurrencesIn(version.calendar, { from: Date.now(), to: Date.now() + 100 * DAY }, viewerZone()) : [];
    return (next.filter(({ event }) => !isCanceled(event)).sort((a, b) => a.period.start.wall - b.period.start.wall)[0] ?? version).period;
  } catch { // only the server can expand this rule
    return version.period;
  }
}

/**
 * @param {import("../dav/collections.js").Collection[]} calendars
 * @param {Version} version
 * @returns {Promise<Content>}
 */
export async function dayOverview(calendars, version) {
  const [zone, period] = [viewerZone(), upcomingPeriod(version)];
  const day = midnight(wallIn(period.start, zone));
  const found = await Promise.all(calendars.map(calendar => loadEntries(calendar, { from: toInstant(day, zone), to: toInstant(day + DAY, zone) })));
  const others = found.flatMap(({ entries }) => entries)
    .filter(entry => textOf(entry.event, "UID") !== textOf(version.event, "UID") && !isCanceled(entry.event) && ownAnswer(entry) !== "DECLINED")
    .map(entry => ({ ...entry, clashes: overlaps(rangeOf(entry.period, zone), rangeOf(period, zone)) && !/^TRANSPARENT$/i.test(textOf(entry.event, "TRANSP")) }));
  const shown = others.sort((a, b) => Number(b.clashes) - Number(a.clashes)).slice(0, DAY_ROWS_MAX)
    .sort((a, b) => wallIn(a.period.start, zone) - wallIn(b.period.start, zone));
  const remark = found.some(({ odd }) => odd.length > 0) ? t("Some events cannot be shown.") : others.length === 0 ? t("No other events") :
    others.length > shown.length && t("and {count} more", { count: others.length - shown.length });
  return h("div", { class: "invitation-day" },
    h("h4", {}, t("Your calendar on {date}", { date: formatter({ weekday: "short", month: "short", day: "numeric" }).format(day) })),
    shown.length > 0 && h("ul", {}, shown.map(({ event, period: { start, end }, clashes }) => h("li", {},
      h("span", { class: "muted" }, start.isDate ? t("All day") : formatter(CLOCK).formatRange(wallIn(start, zone), wallIn(end, zone))),
      h("span", {}, isolated(titleOf(event)), " ", clashes && badge(t("Overlaps"), "warning"))))),
    remark && h("p", { class: "muted" }, remark));
}
