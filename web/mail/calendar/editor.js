// The dialog that creates or changes an event. It stays open, with the user's input, until the server has the change.

import { Problem } from "../../lib/api.js";
import { button, errorNotice, notice, row, whileBusy } from "../../lib/components.js";
import { dialog } from "../../lib/dialogs.js";
import { fill, h } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { t } from "../../lib/i18n.js";
import { davProblem } from "../dav/client.js";
import { getItem } from "../dav/items.js";
import { protectInput } from "../unsaved.js";
import { create, currentFields, update } from "./actions.js";
import { Availability } from "./availability.js";
import { ownerOf } from "./entries.js";
import { GuestsField } from "./guests_field.js";
import { comingSlots } from "./model/booking.js";
import { changeEvent, createEvent, isInvitation, parse } from "./model/edit.js";
import { changedFields } from "./model/fields.js";
import { UTC, ianaZone, parseWall, wallIn } from "./model/time.js";
import { defaultReminders, viewerZone } from "./options.js";
import { PeriodField } from "./period_field.js";
import { placeBeside } from "./popover.js";
import { RemindersField } from "./reminders_field.js";
import { RepeatField } from "./repeat_field.js";
import { askScope } from "./scope.js";
import { describePeriod } from "./words.js";

/** @import {Collection} from "../dav/collections.js" */
/** @import {Entry} from "./entries.js" */
/** @import {Fields, Person} from "./model/event.js" */

/** @param {Person[]} guests */
const roomNames = guests => guests.filter(({ isRoom }) => isRoom).map(({ name }) => name).join(", ");

/**
 * @param {Fields["period"]} period
 * @returns {Fields["period"]} in the user's zone if it is in UTC, or in a zone that only its own event defines
 */
function inFamiliarZone(period) {
  const times = [period.start, period.end];
  const [start, end] = times.map(time => ({ ...time, wall: wallIn(time, viewerZone()), zone: viewerZone() }));
  return times.some(({ zone }) => zone && !zone.isUnknown && (zone === UTC || !ianaZone(zone.id))) ? { start, end } : period;
}

class Editor {
  uid = crypto.randomUUID();
  errors = h("div", { class: "form-error" });
  /** It leaves the focus alone: a guest who is still being typed would join the list, and push it from under the pointer. */
  submit = h("button", { type: "submit", class: "primary", onmousedown: event => event.preventDefault() }, t("Save"));

  /**
   * @param {Fields} fields
   * @param {Collection[]} collections the first is chosen
   * @param {import("./model/edit.js").Owner} owner
   * @param {Entry} [entry]
   */
  constructor(fields, collections, owner, entry) {
    const booked = entry && !fields.isFree ? [owner, ...fields.guests].filter(({ status }) => status !== "DECLINED").map(({ address }) => address) : [];
    this.entry = entry;
    this.collections = collections;
    this.isGuest = Boolean(entry && isInvitation(entry.event, owner));
    this.title = field({ name: "title", label: t("Title#event"), value: fields.title, keepEmpty: true });
    this.location = field({ name: "location", label: t("Location"), value: fields.location.replaceAll("\n", ", "), keepEmpty: true });
    this.description = field({ name: "description", type: "textarea", label: t("Description"), value: fields.description, keepEmpty: true });
    this.calendar = field({ name: "calendar", type: "select", label: t("Calendar"), options: collections.map(({ name }, i) => [String(i), name]) });
    this.isFree = field({ name: "free", type: "checkbox", label: t("Show me as free"), value: fields.isFree });
    this.isPrivate = field({ name: "private", type: "checkbox", label: t("Private"), value: fields.isPrivate });
    /** @type {PeriodField} */
    this.period = new PeriodField(fields.period, old => this.periodChanged(old));
    this.repeat = new RepeatField(fields.rule, entry?.id ?? fields.period.start.wall, () => this.guests.check());
    this.reminders = new RemindersField(fields.reminders, () => this.period.value.start.isDate);
    /** @type {GuestsField} */
    this.guests = new GuestsField(fields.guests, owner, new Availability(this.period, booked), horizon => this.slots(horizon), old => this.guestsChanged(old));
    this.calendar.control.addEventListener("change", async () => {
      this.offerPrivacy();
      this.guests.owner = await ownerOf(this.collection()).catch(() => owner);
      this.guests.check();
    });
    this.offerPrivacy();
    this.initial = this.read();
    this.labelSubmit();
  }

  collection = () => this.collections[Number(this.calendar.control.value)];

  /** Only a calendar's owner can store a private event. */
  offerPrivacy() {
    this.isPrivate.element.hidden = !this.collection().isOwn && !this.isPrivate.read();
  }

  /** @param {Fields["period"]} old */
  periodChanged(old) {
    const { wall, isDate } = this.period.value.start;
    this.repeat.follow(wall);
    this.guests.check();
    if (isDate !== old.start.isDate)
      this.reminders.set(this.entry ? this.reminders.value : isDate ? [] : defaultReminders());
  }

  /** @param {Person[]} old */
  guestsChanged(old) {
    if (this.location.read() === roomNames(old))
      this.location.control.value = roomNames(this.guests.value);
    this.labelSubmit();
  }

  labelSubmit() {
    fill(this.submit, !this.isGuest && this.guests.value.length + this.initial.guests.length > 0 ? t("Save and send") : t("Save"));
  }

  /** @returns {Fields} */
  read() {
    return {
      title: this.title.read(), location: this.location.read(), description: this.description.read().trim(), isFree: this.isFree.read(), isPrivate: this.isPrivate.read(),
      period: this.period.value, rule: this.repeat.value, reminders: this.reminders.value, guests: this.guests.value,
    };
  }

  changes = () => changedFields(this.initial, { ...this.read(), ...!this.repeat.isChosen && { rule: this.initial.rule } });
  isMoved = () => this.collection() !== this.collections[0];
  isChanged = () => this.isMoved() || Object.keys(this.changes()).length > 0;

  /** @param {number} horizon for the occurrences, as they are if the changes are saved for the whole series, and as they are stored */
  slots(horizon) {
    const { entry, guests: { owner } } = this;
    const { period, rule } = this.changes();
    const text = entry ? changeEvent(entry.item.text, { ...entry, scope: "all" }, currentFields(entry), { ...period && { period }, ...rule && { rule } }) :
      createEvent(this.uid, this.read(), owner);
    const wanted = comingSlots(parse(text), viewerZone(), Date.now(), horizon);
    return { wanted, stored: !entry ? [] : text === entry.item.text ? wanted : comingSlots(entry.calendar, viewerZone(), Date.now(), horizon) };
  }

  /** @returns {Promise<boolean>} false if the user has canceled */
  async save() {
    this.guests.commit();
    const { entry } = this;
    if ((!entry || this.repeat.isChosen) && parseWall(this.repeat.value.UNTIL ?? "") < this.period.value.start.wall)
      throw new Problem(400, "invalid", t("The repetition ends before the event starts."));
    if (!entry)
      await create(this.collection(), this.read(), this.uid);
    if (!entry || !this.isChanged())
      return true;
    const changes = this.changes();
    if (changes.rule && entry.id === undefined) // the rule is meant in the zone that is shown
      changes.period = this.period.value;
    const scope = await askScope(entry, { title: t("Change event"), submit: t("Save"), isForSeries: this.isMoved() || "rule" in changes || "isPrivate" in changes });
    await (scope && update(entry, scope, changes, this.collection(), this.uid).catch(error => this.catchUp(entry, error)));
    return Boolean(scope);
  }

  /**
   * After a conflict, the next attempt applies to the newest version. After a deletion, it creates an event.
   * @param {Entry} entry
   * @param {unknown} error is thrown again
   */
  async catchUp(entry, error) {
    if (error instanceof Problem && error.status === 404 && !this.isGuest) {
      this.entry = undefined;
      this.repeat.value = {}; // the rest of a series may still exist
      this.period.set(inFamiliarZone(this.period.value));
      throw new Problem(404, "deleted", t("This event was just deleted or moved elsewhere. Save again to add it as a new event."));
    }
    const item = error instanceof Problem && error.code === "conflict" && await getItem(entry.item.href);
    if (item) {
      this.entry = { ...entry, item, calendar: parse(item.text) };
      error.hint = t("Save again to apply your changes to the new version, or cancel to look at it.");
    }
    throw error;
  }

  /** @param {() => void} close */
  allFields(close) {
    const options = [h("div", { class: "field-pair" }, this.calendar.element, this.reminders.element), row(this.isFree.element, !this.isGuest && this.isPrivate.element)];
    return [
      ...this.isGuest ? [notice("neutral", t("Only the organizer can change the time, the text and the guests.")), ...options] : [h("div", { class: "event-columns" },
        h("div", { class: "stack" }, this.title.element, this.period.element, this.repeat.element, this.location.element, options),
        h("div", { class: "stack" }, this.guests.element, this.description.element))],
      h("div", { class: "stack event-buttons" }, this.errors, row(this.submit, button(t("Cancel"), close), h("span", { class: "room-alert" }, t("A room will decline.")))),
    ];
  }

  /** @param {() => void} close */
  titleOnly(close) {
    const expand = () => {
      const form = /** @type {HTMLFormElement} */ (this.submit.form);
      form.closest("dialog")?.classList.remove("event-details");
      fill(form, this.allFields(close));
      this.title.control.focus();
    };
    return [this.title.element, h("p", { class: "muted" }, describePeriod(this.period.value), this.collections.length > 1 && ` · ${this.collection().name}`),
      this.errors, row(this.submit, button(t("More options"), expand), button(t("Cancel"), close))];
  }

  /**
   * @param {() => void} close
   * @param {HTMLElement[]} content
   */
  form(close, content) {
    /** @type {HTMLFormElement} */
    const element = h("form", { class: "stack event-form",
      onkeydown(event) {
        if (event.key === "Enter" && (event.ctrlKey || event.metaKey))
          element.requestSubmit();
        if (event.key === "ArrowDown" && ["room", "reminders"].includes(event.target.name) && event.target.showPicker) { // it would add the first choice
          event.preventDefault();
          event.target.showPicker();
        }
      },
      onsubmit: event => {
        event.preventDefault();
        fill(this.errors);
        whileBusy(this.submit, async () => await this.save() && close()).catch(error => fill(this.errors, errorNotice(error)));
      } }, content);
    return element;
  }

  /** @param {() => Element | null} [anchor] beside which only the title is asked for, at first */
  open(anchor) {
    const closed = dialog(this.entry ? t("Edit event") : t("New event"), close => this.form(close, anchor ? this.titleOnly(close) : this.allFields(close)));
    const element = /** @type {HTMLDialogElement} */ (this.submit.closest("dialog"));
    protectInput(element, this.isChanged);
    element.addEventListener("pointerdown", event => event.target === element && element.matches(".event-details") && !this.isChanged() && element.close());
    if (anchor)
      placeBeside(element, anchor());
    return closed;
  }
}

/**
 * @param {Partial<Fields> & Pick<Fields, "period">} fields
 * @param {Collection[]} collections the first writable one is chosen
 * @param {() => Element | null} [anchor] the selection in the grid
 */
export async function newEvent(fields, collections, anchor) {
  const writable = [...new Set(collections)].filter(({ canWrite }) => canWrite);
  const { isDate } = fields.period.start;
  if (writable.length === 0)
    throw davProblem(403);
  const defaults = { title: "", location: "", description: "", rule: {}, guests: [], reminders: isDate ? [] : defaultReminders(), isFree: isDate, isPrivate: false };
  await new Editor({ ...defaults, ...fields }, writable, await ownerOf(writable[0])).open(anchor);
}

/**
 * @param {Entry} entry
 * @param {Collection[]} collections
 */
export function duplicateEvent(entry, collections) {
  return newEvent({ ...currentFields(entry), period: inFamiliarZone(entry.period), rule: {}, guests: [] },
    [...collections.filter(({ href }) => href === entry.collection.href), ...collections]);
}

/**
 * @param {Entry} entry
 * @param {Collection[]} collections
 */
export function editEvent(entry, collections) {
  const others = collections.filter(({ href, owner, canWrite }) => canWrite && owner === entry.collection.owner && href !== entry.collection.href);
  const fields = currentFields(entry);
  if (fields.period.start.zone === UTC && entry.id === undefined && !fields.rule.FREQ) // as many programs write single events
    fields.period = inFamiliarZone(fields.period);
  return new Editor(fields, [entry.collection, ...others], entry.owner, entry).open();
}
