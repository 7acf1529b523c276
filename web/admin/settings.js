// The cluster's settings: a form for each section, made from what "settings list" says about each setting.

import { Problem, call, can } from "../lib/api.js";
import { badge, button, card, empty, errorNotice, loaded, page, row, searchBox, toast, whileBusy } from "../lib/components.js";
import { fill, h, uniqueId, withCode } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { field } from "../lib/forms.js";
import { settingEntriesButton } from "./entries.js";

/** @type {Record<string, string>} */
const WORDS = { yes: "Yes", no: "No" };

/**
 * @param {Api.Setting} setting
 * @returns {import("../lib/forms.js").Field} in which an empty value stands for the default
 */
function fieldOf({ name, label, value, default: otherwise, choices, multiline }) {
  const common = { name, label, value, keepEmpty: true };
  /** @type {string[]} */
  const words = choices.length === 0 && Object.hasOwn(WORDS, otherwise) ? Object.keys(WORDS) : choices;
  if (words.length === 0)
    return { ...common, type: multiline || value.includes("\n") ? "textarea" : "text", placeholder: otherwise || "Not set" };
  const options = [...new Set([...words, value])].filter(Boolean).map(word => /** @type {[string, string]} */ ([word, WORDS[word] ?? word]));
  return { ...common, type: "select", options: [["", `Default (${WORDS[otherwise] ?? (otherwise || "not set")})`], ...options] };
}

/** One setting in its form. */
class SettingRow {
  /** @param {Api.Setting} setting */
  constructor(setting) {
    const { name, label, section, unit, default: otherwise } = setting;
    const { control, read } = field(fieldOf(setting));
    const text = setting.help.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1"); // the links lead into the manual
    const help = h("p", { class: "help", id: uniqueId() }, withCode(text));
    const suffix = h("span", { class: "muted", id: uniqueId(), hidden: !unit }, unit);
    this.name = name;
    this.control = control;
    this.read = read;
    this.saved = control.value;
    this.words = `${label} ${name} ${section} ${text}`;
    this.mark = h("span");
    this.error = h("div", { class: "form-error" });
    control.setAttribute("aria-describedby", `${suffix.id} ${help.id}`);
    control.disabled = !can("settings set");
    control.spellcheck = false;
    control.autocapitalize = "off";
    control.inputMode = "max" in setting ? "numeric" : "";
    this.element = h("div", { class: "setting" },
      h("div", {}, row(h("label", { class: "strong", for: control.id }, label), this.mark), help),
      h("div", {}, h("div", { class: unit ? "with-unit" : "" }, control, suffix),
        h("p", { class: "help" }, control.localName !== "select" && `Default: ${otherwise || "not set"} · `, h("code", {}, name)),
        settingEntriesButton(setting, () => this.refresh())),
      this.error);
  }

  isEdited() {
    return this.control.value !== this.saved;
  }

  showState() {
    fill(this.mark, this.isEdited() ? badge("Not saved", "warning") : this.saved !== "" && badge("Set", "good"));
  }

  discard() {
    this.control.value = this.saved;
    fill(this.error);
  }

  /** @returns {Promise<"saved" | "refused" | "canceled">} */
  async save() {
    const typed = this.control.value;
    fill(this.error);
    try {
      await call("settings set", { name: this.name, value: this.read() });
    } catch (error) {
      fill(this.error, errorNotice(error));
      return error instanceof Problem && error.code === "canceled" ? "canceled" : "refused";
    }
    this.saved = typed;
    await this.refresh().catch(() => {}); // passwords come back encrypted
    return "saved";
  }

  /** Shows the stored value, unless the user is editing it. */
  async refresh() {
    const { value } = await call("settings get", { name: this.name });
    if (this.isEdited())
      return;
    this.control.value = value;
    this.saved = this.control.value;
    this.showState();
  }
}

/**
 * Saves the edited settings one by one. Those that are refused keep their text, and show why.
 * @param {SettingRow[]} rows
 */
async function saveAll(rows) {
  const edited = rows.filter(setting => setting.isEdited());
  let saved = 0;
  for (const setting of edited) {
    const outcome = await setting.save();
    if (outcome === "canceled")
      break;
    saved += Number(outcome === "saved");
  }
  if (saved > 0)
    toast(`Saved ${saved < edited.length ? `${saved} of ` : ""}${count(edited.length, "setting")}.`);
  edited.find(setting => setting.isEdited())?.control.focus();
}

/**
 * @param {string} title
 * @param {SettingRow[]} rows
 * @returns {HTMLElement}
 */
function sectionForm(title, rows) {
  const save = h("button", { "type": "submit", "class": "primary", "aria-label": `Save ${title}` }, "Save");
  const discard = button("Discard", () => {
    rows.forEach(setting => setting.discard());
    showState();
  }, { label: `Discard the changes to ${title}` });
  const buttons = h("div", { class: "row save" }, save, discard);
  const element = h("form", { "class": "settings", "aria-label": title }, card({ title }, rows.map(setting => setting.element), buttons));
  function showState() {
    rows.forEach(setting => setting.showState());
    buttons.hidden = !rows.some(setting => setting.isEdited());
  }
  element.addEventListener("input", showState);
  element.addEventListener("submit", event => {
    event.preventDefault();
    whileBusy(save, () => saveAll(rows)).finally(showState);
  });
  showState();
  return element;
}

/**
 * @param {Api.Setting[]} settings
 * @param {string} [wanted] the name of a setting that gets the focus
 * @returns {import("../lib/dom.js").Content}
 */
function settingsForms(settings, wanted) {
  const sections = [...new Set(settings.map(setting => setting.section))].sort().map(title => {
    const rows = settings.filter(setting => setting.section === title).map(setting => new SettingRow(setting));
    return { title, rows, element: sectionForm(title, rows) };
  });
  const group = h("select", { "class": "filter", "aria-label": "Group" }, new Option("All groups", ""), sections.map(({ title }) => new Option(title)));
  const onlySet = field({ name: "set", label: "Only settings that are set", type: "checkbox" });
  const nothing = card({}, empty("No setting matches", "Options of a single node, such as listeners, are in its maild.conf."));
  let search = "";
  // An edited setting stays visible, so that Save changes nothing that is out of sight.
  function filter() {
    for (const { title, rows, element } of sections) {
      for (const setting of rows)
        setting.element.hidden = !setting.isEdited() && !([title, ""].includes(group.value) && (setting.saved || !onlySet.read()) &&
          `${setting.words} ${setting.saved}`.toLowerCase().includes(search));
      element.hidden = rows.every(setting => setting.element.hidden);
    }
    nothing.hidden = sections.some(({ element }) => !element.hidden);
  }
  const box = searchBox("Search settings", text => {
    search = text.toLowerCase();
    filter();
  });
  for (const control of [group, onlySet.control])
    control.addEventListener("change", filter);
  filter();
  const target = sections.flatMap(({ rows }) => rows).find(({ name }) => name === wanted);
  setTimeout(() => { // once the forms are in the document
    target?.element.scrollIntoView({ block: "center" });
    target?.control.focus();
  });
  return [row(box, group, onlySet.element), ...sections.map(({ element }) => element), nothing];
}

/** @type {(path: string[]) => HTMLElement} */
function settingsPage([name]) {
  return page({ title: "Settings", description: "These settings apply to the whole cluster. An empty field means the default." },
    loaded(async () => settingsForms((await call("settings list")).settings, name)));
}

/** @type {import("../lib/shell.js").Screen} */
export const settingsScreen = { id: "settings", title: "Settings", needs: "settings list", render: settingsPage };
