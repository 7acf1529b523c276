// A field of addresses, with completion (the combobox pattern of WAI-ARIA).

import { fill, h, uniqueId } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { displayName } from "../format.js";
import { icon, iconButton } from "../icons.js";
import { distinct, formatAddress, isValid, parseAddresses } from "./addresses.js";
import { loadRecent, search, suggest } from "./suggestions.js";

/** @typedef {import("./suggestions.js").Suggestion} Suggestion */

const SEARCH_DELAY_MS = 120;

/**
 * @param {KeyboardEvent} event
 * @returns {boolean} whether the key belongs to an input method. Safari reports the last one only by its code
 */
export function isComposing(event) {
  return event.isComposing || event.keyCode === 229;
}

export class Recipients {
  /** @type {Suggestion[]} */
  options = [];
  active = 0;
  /** @type {Set<string>} addresses that the server has refused */
  refused = new Set();
  searching = new AbortController();
  chips = h("span", { class: "chips" });

  /**
   * @param {string} label
   * @param {Jmap.Address[]} addresses
   * @param {() => void} onChange
   */
  constructor(label, addresses, onChange) {
    this.addresses = addresses;
    this.onChange = onChange;
    this.list = h("ul", { id: uniqueId(), class: "suggestions", role: "listbox", "aria-label": t("Suggestions"), hidden: true });
    this.summary = h("span", { id: uniqueId(), hidden: true });
    this.input = h("input", {
      id: uniqueId(), role: "combobox", "aria-autocomplete": "list", "aria-expanded": "false", "aria-controls": this.list.id,
      "aria-describedby": this.summary.id, autocomplete: "off", autocapitalize: "off", spellcheck: "false", enterkeyhint: "next",
      onfocus: loadRecent,
      onblur: () => document.hasFocus() && this.commit(),
      oninput: event => this.typed(event.isComposing),
      oncompositionend: () => this.typed(false),
      onkeydown: event => isComposing(event) || this.pressed(event),
      onpaste: event => this.pasted(event),
    });
    const box = h("div", { class: "composer-addresses", onclick: event => event.target === event.currentTarget && this.input.focus() }, this.chips, this.input);
    this.element = h("div", { class: "composer-field" }, h("label", { for: this.input.id }, label), box, this.summary, this.list);
    this.render();
  }

  /** @returns {Jmap.Address[]} with what is still being typed */
  value() {
    return distinct([...this.addresses, ...parseAddresses(this.input.value)]);
  }

  /** @param {Jmap.Address[]} addresses */
  set(addresses) {
    this.addresses = distinct(addresses);
    this.render();
    this.onChange();
  }

  /** @param {Suggestion[]} [chosen] instead of the typed text */
  commit(chosen = parseAddresses(this.input.value)) {
    this.input.value = "";
    this.closeList();
    if (chosen.length > 0)
      this.set([...this.addresses, ...chosen.flatMap(address => address.members ?? address)]);
  }

  /** @param {Jmap.Address} address becomes text again */
  edit(address) {
    this.commit();
    this.input.value = formatAddress(address);
    this.set(this.addresses.filter(other => other !== address));
    this.input.focus();
  }

  /** @param {boolean} isUnfinished an input method is composing, so the text must not be replaced */
  typed(isUnfinished) {
    const text = this.input.value;
    this.onChange();
    if (!isUnfinished && /[,;，；、\s]$/.test(text) && parseAddresses(text).length > 0 && parseAddresses(text).every(isValid))
      return this.commit();
    this.closeList();
    const { signal } = this.searching;
    const update = (/** @type {boolean} */ withStrangers) => signal.aborted || this.offer(suggest(text, this.addresses, withStrangers));
    update(false);
    if (text.trim())
      setTimeout(() => signal.aborted || search(text.trim(), signal, update), SEARCH_DELAY_MS);
  }

  /** @param {ClipboardEvent} event The field itself would join the lines of a pasted list */
  pasted(event) {
    const addresses = parseAddresses(event.clipboardData?.getData("text/plain") ?? "");
    if (!this.input.value && addresses.some(isValid)) {
      event.preventDefault();
      this.commit(addresses);
    }
  }

  /** @param {KeyboardEvent} event */
  pressed(event) {
    const { key } = event;
    const count = this.options.length;
    const last = this.addresses.at(-1);
    if (count && (key === "ArrowDown" || key === "ArrowUp"))
      this.highlight(key === "ArrowDown" ? (this.active + 1) % count : (Math.max(this.active, 0) + count - 1) % count);
    else if (count && key === "Escape")
      this.closeList();
    else if (this.options[this.active] && (key === "Enter" || (key === "Tab" && !event.shiftKey)))
      this.commit([this.options[this.active]]);
    else if (key === "Enter" && !event.ctrlKey && !event.metaKey)
      this.commit();
    else if (key === "Backspace" && !this.input.value && last)
      this.set(this.addresses.slice(0, -1));
    else
      return;
    event.preventDefault();
  }

  closeList() {
    this.searching.abort();
    this.searching = new AbortController();
    this.offer([]);
  }

  /** @param {Suggestion[]} options */
  offer(options) {
    const current = this.options[this.active]?.email;
    const isComplete = parseAddresses(this.input.value).some(address => isValid(address) && /@.*\../.test(address.email));
    this.options = options;
    fill(this.list, options.map((address, i) => h("li", { id: `${this.list.id}-${i}`, role: "option", onclick: () => this.commit([address]),
      onmousedown: event => event.preventDefault() }, address.name && h("bdi", {}, address.name), " ",
    h("span", { class: "muted" }, address.members ? t("Group of {count}", { count: address.members.length }) : address.email))));
    this.list.hidden = options.length === 0;
    this.input.ariaExpanded = String(options.length > 0);
    // Enter must not turn a whole address into a longer one, and a late answer must not move the highlight.
    this.highlight(Math.max(options.findIndex(({ email }) => email === current), isComplete ? -1 : 0));
  }

  /** @param {number} index */
  highlight(index) {
    this.active = index;
    [...this.list.children].forEach((option, i) => { option.ariaSelected = String(i === index); });
    this.input.setAttribute("aria-activedescendant", this.list.children[index]?.id ?? "");
  }

  /**
   * @param {Jmap.Address} address
   * @returns {HTMLElement}
   */
  chip(address) {
    const isBad = !isValid(address) || this.refused.has(address.email);
    const name = formatAddress(address);
    const remove = iconButton("close", t("Remove {name}", { name }), () => {
      this.set(this.addresses.filter(other => other !== address));
      this.input.focus();
    });
    remove.tabIndex = -1; // Backspace does the same, and a long list would take long to pass
    // A name alone would hide where a forged Reply-To leads.
    const text = [h("bdi", {}, displayName(address)), address.name && h("span", { class: "muted" }, ` ${address.email}`)];
    return h("span", { class: isBad ? "chip invalid" : "chip" }, isBad && icon("warning"), h("span", { title: name, ondblclick: () => this.edit(address) }, text), remove);
  }

  render() {
    fill(this.chips, this.addresses.map(address => this.chip(address)));
    fill(this.summary, this.addresses.map(formatAddress).join(", "));
  }
}
