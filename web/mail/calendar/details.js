// An event's details, with its guests' answers and the user's own.

import { badge, button, errorNotice, row } from "../../lib/components.js";
import { dialog } from "../../lib/dialogs.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { icon, iconButton } from "../icons.js";
import { compose } from "../parts.js";
import { linkify } from "../read/text.js";
import { notify } from "../toasts.js";
import { answer, remove } from "./actions.js";
import { duplicateEvent, editEvent } from "./editor.js";
import { isAnswerable, isWritable, ownAnswer, titleOf } from "./entries.js";
import { guestLabel, guestStatus } from "./guests_field.js";
import { attachmentLinks, joinButton } from "./links.js";
import { isInvitation } from "./model/edit.js";
import { fieldsOf, guestsOf, isCanceled, isSeries, masterOf, organizerOf, seriesStart } from "./model/event.js";
import { textOf } from "./model/icalendar.js";
import { UTC, wallIn } from "./model/time.js";
import { noteField } from "./note_field.js";
import { viewerZone } from "./options.js";
import { placeBeside } from "./popover.js";
import { askScope } from "./scope.js";
import { describePeriod, describeReminder, describeRule, zoneName } from "./words.js";

/** @import {Content} from "../../lib/dom.js" */
/** @import {Entry} from "./entries.js" */

const TEXT_MAX = 50000;
/** @type {Record<string, string>} */
const ENTITIES = { "&amp;": "&", "&lt;": "<", "&gt;": ">", "&quot;": '"', "&#39;": "'", "&nbsp;": " " };
const PIN = { path: "M12 21s7-6 7-11a7 7 0 0 0-14 0c0 5 7 11 7 11zM12 7.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5z" };
const BELL = { path: "M6 16v-5a6 6 0 0 1 12 0v5l2 2H4zM10 21h4" };
const CAMERA = { path: "M3 6h12v12H3zM15 10l6-3v10l-6-3" };
const COPY = { path: "M9 9h11v11H9zM5 15H4V4h11v1" };

/** @type {(name: Parameters<typeof icon>[0], ...content: Content[]) => HTMLElement} */
const line = (name, ...content) => h("div", { class: "event-line" }, icon(name), h("div", {}, ...content));
/** @param {Content} text */
const aside = text => text && h("p", { class: "muted" }, text);

/** @param {string} text Google Calendar writes HTML into it. The result is still shown only as text */
function withoutTags(text) {
  if (!/<(br ?\/?|\/(a|b|p|ul|ol))>/i.test(text))
    return text;
  return text.replace(/<a [^<>]{0,200}href="([^"<>]*)"[^<>]*>([^<>]*)/gi, (_tag, url, label) => label === url ? url : `${label} ${url} `)
    .replace(/<(br ?\/?|\/p|\/li)>/gi, "\n").replace(/<\/?[a-z-]+( [^<>]*)?>/gi, "").replace(/&#?\w+;/g, entity => ENTITIES[entity] ?? entity);
}

/** @param {Entry} entry */
function guestList({ event }) {
  const [organizer, guests] = [organizerOf(event), guestsOf(event)];
  const count = guests.filter(({ status }) => status === "ACCEPTED").length;
  return guests.length > 0 && line("person", h("p", {}, t("{count} of {total} accepted", { count, total: guests.length })), h("ul", { class: "guests" },
    organizer && h("li", {}, guestLabel(organizer), badge(t("Organizer"))), guests.map(guest => h("li", {}, guestLabel(guest), guestStatus(guest)))));
}

/** @param {Entry} entry */
function facts(entry) {
  const { period, rule, location, description, reminders, isPrivate, isFree } = fieldsOf(entry.calendar, entry);
  const { zone, wall, isDate } = period.start;
  const [join, attachments, comment] = [!isCanceled(entry.event) && joinButton(entry.event), attachmentLinks(entry.event), textOf(entry.event, "COMMENT")];
  return [
    line("clock", h("p", {}, describePeriod(period), " ", isCanceled(entry.event) && badge(t("Canceled"), "danger")),
      aside(zone && zone !== UTC && wallIn(period.start, viewerZone()) !== wall && `${describePeriod(period, zone)} (${zoneName(zone.id)})`),
      aside(describeRule(rule, seriesStart(entry.calendar).wall))),
    join && line(CAMERA, join),
    location && line(PIN, linkify(location.slice(0, TEXT_MAX))),
    comment && line("reply", h("p", { class: "event-notes", dir: "auto" }, comment.slice(0, TEXT_MAX))),
    guestList(entry),
    description && line("drafts", h("p", { class: "event-notes", dir: "auto" }, linkify(withoutTags(description.slice(0, TEXT_MAX))), description.length > TEXT_MAX && "…")),
    attachments && line("attachment", attachments),
    reminders.length > 0 && line(BELL, reminders.map(before => h("p", {}, describeReminder(before, isDate)))),
    line("calendar", [entry.collection.name, isPrivate && t("Private"), isFree && t("Free#time")].filter(Boolean).join(" · ")),
  ];
}

/**
 * @param {Entry} entry
 * @param {() => void} close
 */
function answerButtons(entry, close) {
  const [errors, note] = [h("div", { class: "form-error" }), noteField()];
  const choices = /** @type {const} */ ([["ACCEPTED", t("Accept")], ["TENTATIVE", t("Maybe")], ["DECLINED", t("Decline")]]);
  const whose = !entry.collection.isOwn && h("p", { class: "strong" }, t("You are answering for {name}.", { name: entry.owner.name || entry.owner.address }));
  return h("div", { class: "event-answer stack" }, errors, whose, note.element, row(choices.map(([status, label]) => Object.assign(button(label, async () => {
    const scope = await askScope(entry, { title: t("Answer the invitation"), submit: label });
    await (scope && answer(entry, scope, status, note.read()).then(() => {
      close();
      notify(t("Your answer was saved"));
    }, error => fill(errors, errorNotice(error))));
  }, { kind: ownAnswer(entry) === status ? "primary" : undefined }), { ariaPressed: String(ownAnswer(entry) === status) }))));
}

/** @param {Entry} entry */
async function askToDelete(entry) {
  const isWholeSeries = entry.id === undefined && isSeries(masterOf(entry.calendar) ?? entry.event);
  const told = !isCanceled(entry.event) && guestsOf(entry.event).length > 0 &&
    (isInvitation(entry.event, entry.owner) ? t("The organizer will be told that you decline.") : t("The guests will be notified."));
  const note = [isWholeSeries && t("This deletes the whole series."), told].filter(Boolean).join(" ");
  const message = told && ownAnswer(entry) !== "DECLINED" ? noteField() : undefined;
  const scope = await askScope(entry, { title: t("Delete event"), submit: t("Delete"), note, message: message?.element });
  if (scope)
    await remove(entry, scope, message?.read() ?? "");
}

/** @param {Entry} entry */
function writeToGuests({ event, owner }) {
  const others = [organizerOf(event) ?? owner, ...guestsOf(event)].filter(({ address, isRoom }) => !isRoom && !owner.addresses.includes(address));
  return compose({ mailto: `mailto:${others.map(({ address }) => encodeURIComponent(address))}?subject=${encodeURIComponent(titleOf(event).toWellFormed())}` });
}

/**
 * @param {Entry} entry
 * @param {import("../dav/collections.js").Collection[]} collections
 * @param {HTMLElement} anchor
 */
export function showDetails(entry, collections, anchor) {
  const canWrite = isWritable(entry);
  dialog(titleOf(entry.event), close => {
    /** @type {(name: Parameters<typeof icon>[0], label: string, action?: () => unknown) => HTMLElement} */
    const tool = (name, label, action) => iconButton(name, label, () => {
      close();
      return action?.();
    });
    return [
      h("div", { class: "event-tools" },
        canWrite && tool("edit", t("Edit"), () => editEvent(entry, collections)),
        tool(COPY, t("Duplicate"), () => duplicateEvent(entry, collections)),
        guestsOf(entry.event).length > 0 && tool("unread", t("Write to the guests"), () => writeToGuests(entry)),
        canWrite && tool("trash", t("Delete"), () => askToDelete(entry)),
        tool("close", t("Close"))),
      facts(entry),
      isAnswerable(entry) && answerButtons(entry, close),
    ];
  });
  const element = /** @type {HTMLDialogElement} */ (document.body.lastElementChild);
  element.addEventListener("click", event => event.target === element && element.close());
  placeBeside(element, anchor);
}
