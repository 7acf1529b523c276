// The editor's list of rooms, and what the chosen ones will answer for all coming occurrences.

import { button, notice, row } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { locale, t } from "../../lib/i18n.js";
import { busyTimes } from "./free_busy.js";
import { HORIZON, forecast, heldBy } from "./model/booking.js";
import { DAY, WEEK, midnight, toWall } from "./model/time.js";
import { viewerZone } from "./options.js";
import { formatter } from "./words.js";

/** @import {Principal} from "../dav/principals.js" */
/** @import {Forecast, Slot} from "./model/booking.js" */
/** @import {Person} from "./model/event.js" */
/** @typedef {Principal & Forecast} Room */

const CHECKED_MAX = 50;
const DATES_SHOWN = 5;
const OFFERS = 3;

/** @param {Room} room */
const labelOf = ({ name, policy: { capacity, booking } }) =>
  [name, capacity && t("1 seat|{count} seats", { count: capacity }), booking === "manual" && t("needs approval")].filter(Boolean).join(" · ");
/** @param {Room} room */
const isFree = ({ answer }) => answer === "free" || answer === "manual";
/** @param {Room} room */
const declines = room => !isFree(room) && room.answer !== "unknown";

/** @param {Room} room */
function explain({ name, policy, answer, clashes }) {
  const dates = clashes.slice(0, DATES_SHOWN).map(({ from }) => formatter({ dateStyle: "medium" }).format(toWall(from, viewerZone())));
  const more = clashes.length > DATES_SHOWN ? [t("{count} more", { count: clashes.length - DATES_SHOWN })] : [];
  return {
    free: t("{name} is free.", { name }),
    manual: t("{name} is free, but the booking needs approval.", { name }),
    unknown: t("It is not known whether {name} is free.", { name }),
    closed: t("{name} will decline: it is closed for bookings.", { name }),
    long: t("{name} will decline: it can be booked for at most {count} minutes.", { name, count: policy.maxMinutes }),
    taken: t("{name} will decline: it is taken on {dates}.", { name, dates: new Intl.ListFormat(locale()).format([...dates, ...more]) }),
  }[answer];
}

export class RoomField {
  /** @type {Principal[]} */
  all = [];
  /** The latest request for busy times. */
  request = { key: "", answer: Promise.resolve(new Map()) };
  asked = 0;
  select = field({ name: "room", type: "select", label: t("Room") });
  verdicts = h("div", { "class": "room-verdicts", "aria-live": "polite" });

  /**
   * @param {(horizon: number) => {wanted: Slot[], stored: Slot[]}} slots of the event as it would be saved, and as it is. It throws if they are not known
   * @param {(room: Principal, replaced?: Principal) => void} onChoose
   */
  constructor(slots, onChoose) {
    this.slots = slots;
    this.onChoose = onChoose;
    this.select.element.hidden = true;
    this.select.control.addEventListener("change", () => this.all.filter(({ address }) => address === this.select.control.value).forEach(room => onChoose(room)));
  }

  /**
   * @param {Principal[]} rooms
   * @param {boolean} isMeeting otherwise a month is enough: years of all rooms' busy times are costly
   * @returns {Promise<Room[]>}
   */
  async ask(rooms, isMeeting) {
    const { wanted, stored } = this.slots(isMeeting ? HORIZON : 5 * WEEK);
    const addresses = rooms.slice(0, CHECKED_MAX).map(({ address }) => address).sort();
    const [from, to] = [wanted[0]?.from ?? Date.now(), wanted.at(-1)?.to ?? Date.now()];
    const range = { from: midnight(from) - DAY, to: midnight(to) + WEEK };
    const key = JSON.stringify([addresses, range]);
    if (key !== this.request.key)
      this.request = { key, answer: busyTimes(addresses, range) };
    const busy = await this.request.answer;
    return rooms.map(room => ({ ...room, ...forecast(room.policy, wanted, busy.get(room.address), heldBy(stored, room.address)) }));
  }

  /**
   * @param {Person[]} guests
   * @returns {Promise<boolean>} whether all their rooms will be booked, as far as that is known
   */
  async update(guests) {
    const isChosen = (/** @type {Principal} */ { address }) => guests.some(guest => guest.address === address);
    const [asked, all] = [++this.asked, this.all.toSorted((a, b) => Number(isChosen(b)) - Number(isChosen(a)))];
    /** @type {Room[]} */
    const rooms = all.length === 0 ? [] : await this.ask(all, guests.length > 0).catch(() => { // an outage, or a rule that only the server can expand
      this.request.key = "";
      return all.map(room => ({ ...room, answer: "unknown", clashes: [] }));
    });
    if (asked === this.asked)
      this.draw(rooms.filter(isChosen), rooms.filter(room => !isChosen(room)));
    return rooms.filter(isChosen).every(isFree);
  }

  /**
   * @param {Room[]} chosen
   * @param {Room[]} others
   */
  draw(chosen, others) {
    const groups = Object.entries({ [t("Free#time")]: others.filter(isFree), [t("Not checked")]: others.filter(({ answer }) => answer === "unknown"), [t("Not available")]: others.filter(declines) });
    const distance = (/** @type {Room} */ a, /** @type {Room} */ b) => Math.abs(a.policy.capacity - b.policy.capacity);
    const offers = (/** @type {Room} */ old) => others.filter(isFree).sort((a, b) => distance(a, old) - distance(b, old)).slice(0, OFFERS)
      .map(room => button(labelOf(room), () => this.onChoose(room, old), { small: true }));
    this.select.element.hidden = this.all.length === 0;
    fill(this.select.control, h("option", {}, t("Add a room")),
      groups.map(([label, rooms]) => rooms.length > 0 && h("optgroup", { label }, rooms.map(room => h("option", { value: room.address }, labelOf(room))))));
    fill(this.verdicts, chosen.map(room => declines(room) ?
      notice("warning", h("p", {}, explain(room)), others.some(isFree) && row(t("Free instead:"), offers(room))) : h("p", { class: "muted" }, explain(room))));
  }
}
