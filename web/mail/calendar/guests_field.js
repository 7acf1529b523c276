// The editor's guests and rooms.

import { Problem } from "../../lib/api.js";
import { badge } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { listRooms } from "../dav/principals.js";
import { iconButton } from "../icons.js";
import { isValid, withAsciiDomain } from "../write/addresses.js";
import { Recipients } from "../write/recipients.js";
import { learn } from "../write/suggestions.js";
import { RoomField } from "./room_field.js";

/** @import {Person} from "./model/event.js" */

const CHECKED_MAX = 50; // guests whose busy times are fetched
/** @type {Record<string, [import("../../lib/i18n.js").Text, import("../../lib/components.js").Tone]>} */
const STATUSES = { ACCEPTED: ["Accepted", "good"], TENTATIVE: ["Maybe", "warning"], DECLINED: ["Declined", "danger"], DELEGATED: ["Delegated", "neutral"] };

/** @param {Person} person A name alone could be anybody's */
export const guestLabel = ({ name, address }) => h("span", { class: "guest", title: address }, h("bdi", {}, name || address), name && h("small", { class: "muted" }, address));

/** @param {Person} person */
export function guestStatus({ status, isUnreachable }) {
  const [text, tone] = STATUSES[status ?? ""] ?? (isUnreachable ? ["Not delivered", "danger"] : ["No answer yet", "neutral"]);
  return status && badge(t(text), tone);
}

export class GuestsField {
  /** @type {RoomField} */
  rooms;
  list = h("ul", { class: "guests" });
  input = new Recipients(t("Guests"), [], () => this.takeAddresses());

  /**
   * @param {Person[]} guests
   * @param {import("./model/edit.js").Owner} owner
   * @param {import("./availability.js").Availability} availability
   * @param {RoomField["slots"]} slots
   * @param {(old: Person[]) => void} onChange
   */
  constructor(guests, owner, availability, slots, onChange) {
    this.value = guests;
    this.owner = owner;
    this.availability = availability;
    this.onChange = onChange;
    this.input.input.placeholder = t("Name or address");
    this.rooms = new RoomField(slots, (room, replaced) => {
      this.set([...this.value.filter(({ address }) => address !== replaced?.address), ...[room].filter(this.isNew)]);
      this.rooms.select.control.focus();
    });
    this.element = h("div", { class: "stack" }, this.input.element, this.rooms.select.element, this.list, availability.element);
    availability.chart.after(this.rooms.verdicts);
    this.draw();
    listRooms().catch(() => []).then(rooms => { // without the list, a room can still be invited by its address
      this.rooms.all = rooms.sort((a, b) => a.name.localeCompare(b.name));
      learn(rooms.map(({ name, address }) => ({ name, email: address })), "directory", false);
      this.check();
    });
  }

  takeAddresses() {
    const valid = this.input.addresses.filter(isValid).map(({ name, email }) => ({ name: name ?? "", address: withAsciiDomain(email).toLowerCase() }));
    if (valid.length === 0)
      return;
    this.input.set(this.input.addresses.filter(address => !isValid(address)));
    this.add(valid.map(person => this.rooms.all.find(({ address }) => address === person.address) ?? person));
  }

  /** Takes what is still being typed. */
  commit() {
    this.input.commit();
    if (this.input.addresses.length > 0)
      throw new Problem(400, "invalid", t("“{text}” is not an email address.", { text: this.input.addresses[0].email }));
  }

  /** @param {Person} person */
  isNew = ({ address }) => !this.owner.addresses.includes(address) && !this.value.some(guest => guest.address === address);

  /** @param {Person[]} people */
  add(people) {
    this.set([...this.value, ...people.filter(this.isNew)]);
  }

  /** @param {Person[]} guests */
  set(guests) {
    const old = this.value;
    this.value = guests;
    this.draw();
    this.check();
    this.onChange(old);
  }

  draw() {
    fill(this.list, this.value.map((guest, i) => h("li", {}, guestLabel(guest), guestStatus(guest),
      !guest.isRoom && h("label", {}, h("input", { type: "checkbox", checked: guest.isOptional, onchange: event => {
        this.value = this.value.with(i, { ...guest, isOptional: event.target.checked });
        this.check();
      } }), t("Optional")),
      iconButton("close", t("Remove {name}", { name: guest.name || guest.address }), () => {
        this.set(this.value.toSpliced(i, 1));
        this.input.input.focus();
      }))));
  }

  /** Finds out who is free. */
  check() {
    const people = this.value.length > CHECKED_MAX ? this.value.filter(({ isRoom }) => isRoom).slice(0, CHECKED_MAX) : this.value;
    this.availability.update([this.owner, ...people], this.rooms.update(this.value).then(areBooked => areBooked && people.length === this.value.length));
  }
}
