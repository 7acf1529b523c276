// Lists whose entries are added and removed one by one, so that another administrator's change to the rest is kept.

import { call, can } from "../lib/api.js";
import { button, empty, loaded, row, searchBox, stack, table } from "../lib/components.js";
import { dialog } from "../lib/dialogs.js";
import { fill, h, uniqueId } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { comparable } from "../lib/idn.js";

const SEARCH_FROM = 6; // entries
const ROWS_SHOWN = 50;
const SUGGESTIONS = 10;

/**
 * @param {string} text addresses, or "Name <address>", separated by commas or spaces
 * @returns {string[]}
 */
export function addressesOf(text) {
  return text.split(/[,;]/).flatMap(part => part.includes("<") ? [...part.matchAll(/<([^<>]*)>/g)].map(match => match[1]) : part.split(/\s+/)).filter(Boolean);
}

/**
 * Suggests users while an address is typed. They are from one domain only, whatever else the session may see.
 * @param {HTMLInputElement} input
 * @param {() => string} domain
 */
export function completeAddresses(input, domain) {
  const options = h("datalist", { id: uniqueId() });
  let timer = 0;
  async function suggest() {
    const search = input.value.trim();
    const { users } = await call("user list", { domain: domain(), search, limit: SUGGESTIONS }).catch(() => ({ users: [] }));
    if (search === input.value.trim())
      fill(options, users.map(user => h("option", { value: user.address }, user.name)));
  }
  input.setAttribute("list", options.id);
  input.after(options);
  input.addEventListener("input", () => {
    clearTimeout(timer);
    fill(options);
    if (input.value.trim() && domain())
      timer = window.setTimeout(suggest, 200);
  });
}

/**
 * @template Entry
 * @typedef {object} EntryList
 * @property {string} label
 * @property {() => Promise<Entry[]>} load
 * @property {import("../lib/components.js").Column<Entry>[]} columns
 * @property {import("../lib/dom.js").Content} whenEmpty
 * @property {false | {label: string, submit: string, domain?: string, run: (text: string) => Promise<unknown>}} add domain: of the suggestions
 * @property {false | ((entry: Entry) => Promise<unknown>)} remove
 */

/**
 * A searchable table with a field that adds an entry, and a button in each row that removes it.
 * @template {{text: string, name?: string}} Entry
 * @param {EntryList<Entry>} list
 * @returns {HTMLElement}
 */
export function entryList({ label, load, columns, whenEmpty, add, remove }) {
  /** @type {Entry[]} */
  let entries = [];
  let search = "";
  const rows = stack();
  const box = row(searchBox(`Search ${label.toLowerCase()}`, text => {
    search = text;
    show();
  }));
  const area = loaded(async () => {
    entries = await load();
    show();
    return rows;
  });
  /** @type {import("../lib/components.js").Column<Entry>[]} */
  const actions = remove ? [{ title: "Actions", kind: "actions", cell: entry =>
    button("Remove", () => remove(entry).finally(area.reload), { small: true, label: `Remove ${entry.text} from ${label.toLowerCase()}` }) }] : [];
  function show(limit = ROWS_SHOWN) {
    const found = entries.filter(({ text, name = "" }) =>
      `${text} ${name}`.toLowerCase().includes(search.toLowerCase()) || comparable(text).includes(comparable(search)));
    box.hidden = entries.length < SEARCH_FROM && !search;
    fill(rows, table(label, [...columns, ...actions], found.slice(0, limit), search ? empty("Nothing matches") : whenEmpty),
      found.length > limit && row(button(`Show all ${count(found.length, "entry", "entries")}`, () => show(Infinity), { small: true })));
  }
  box.hidden = true;
  return stack(add && addForm(add, area.reload), box, area);
}

/**
 * @param {Exclude<EntryList<unknown>["add"], false>} add
 * @param {() => Promise<void>} reload
 * @returns {HTMLElement}
 */
function addForm({ label, submit, domain, run }, reload) {
  const element = form({
    inline: true,
    fields: [{ name: "entry", label, type: "email", required: true }],
    submit,
    async onSubmit({ entry }) {
      await run(entry);
      element.reset();
      await reload();
    },
  });
  if (domain)
    completeAddresses(/** @type {HTMLInputElement} */ (element.querySelector("input")), () => domain);
  return element;
}

/**
 * @param {string[]} before
 * @param {string[]} after
 * @returns {(string[] | undefined)[]} what was added, and what was removed; undefined for nothing
 */
export function difference(before, after) {
  return [after.filter(entry => !before.includes(entry)), before.filter(entry => !after.includes(entry))].map(list => list.length > 0 ? list : undefined);
}

/**
 * Opens the entries of a setting that is a list.
 * @param {Api.Setting} setting from `settings list`
 * @param {() => unknown} onClose
 * @returns {HTMLElement | false} false for other settings, and for roles that may not change it
 */
export function settingEntriesButton({ name, label = name, entries }, onClose) {
  const list = () => entryList({
    label: "Entries",
    load: async () => (await call("settings get", { name })).entries?.map(text => ({ text })) ?? [],
    columns: [{ title: "Entry", cell: entry => h("code", {}, entry.text) }],
    whenEmpty: empty("No entries"),
    add: { label: "New entry", submit: "Add", run: text => call("settings add", { name, entries: [text] }) },
    remove: ({ text }) => call("settings remove", { name, entries: [text.split(" ")[0]] }),
  });
  return Boolean(entries) && can("settings add") &&
    button("Add or remove", () => dialog(label, close => [list(), row(button("Close", close))]).then(onClose), { small: true, label: `Add or remove entries of ${name}` });
}
