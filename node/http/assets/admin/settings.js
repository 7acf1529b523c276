// The cluster's settings, with their help texts and defaults.

import { call, can } from "../lib/api.js";
import { button, card, empty, loaded, page, row, searchBox, stack, table } from "../lib/components.js";
import { fill, h, withCode } from "../lib/dom.js";
import { field } from "../lib/forms.js";
import { edit, muted, twoLines } from "./shared.js";

/** @typedef {import("../lib/api.js").Data} Data */
/** @typedef {import("./shared.js").Reload} Reload */

/**
 * @param {Data} setting
 * @returns {string} its help without the links, which lead into the manual
 */
function helpOf({ help }) {
  return help.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1");
}

/**
 * @param {Data} setting
 * @returns {import("../lib/forms.js").Field}
 */
function valueField(setting) {
  const common = { name: "value", label: "Value", value: setting.value, keepEmpty: true };
  /** @type {string[]} */
  const choices = setting.choices;
  if (choices.length > 0)
    return { ...common, type: "select", options: [["", `Default (${setting.default})`], ...choices.map(word => /** @type {[string, string]} */ ([word, word]))] };
  const hasLines = setting.value.includes("\n") || setting.multiline;
  return { ...common, type: hasLines ? "textarea" : "text", help: `Empty: the default (${setting.default || "not set"}).` };
}

/**
 * @param {Data} setting
 * @param {Reload} reload
 */
function change(setting, reload) {
  return edit({
    title: setting.name,
    description: h("p", {}, withCode(helpOf(setting))),
    fields: [valueField(setting)],
    submit: "Save",
    onSubmit: ({ value }) => call("settings set", { name: setting.name, value }),
    done: `Saved ${setting.name}.`,
  }, reload);
}

/**
 * @param {Data} setting
 * @returns {import("../lib/dom.js").Content}
 */
function valueCell({ value, default: otherwise }) {
  if (value)
    return twoLines(h("code", { class: "lines strong" }, value), `Default: ${otherwise || "not set"}`);
  return otherwise ? [h("code", {}, otherwise), muted(" (default)")] : muted("Not set");
}

/**
 * @param {Data[]} settings
 * @param {Reload} reload
 * @returns {import("../lib/dom.js").Content}
 */
function sections(settings, reload) {
  if (settings.length === 0)
    return card({}, empty("No setting matches", "Options of a single node, such as listeners, are in its maild.conf."));
  return [...new Set(settings.map(setting => setting.section))].sort().map(title => card({ title }, h("div", { class: "settings" }, table(title, [
    { title: "Setting", cell: setting => twoLines(h("span", { class: "strong" }, setting.name), withCode(helpOf(setting))) },
    { title: "Value", cell: valueCell },
    { title: "Actions", kind: "actions", cell: setting =>
      can("settings set") && button("Change", () => change(setting, reload), { small: true, label: `Change ${setting.name}` }) },
  ], settings.filter(setting => setting.section === title)))));
}

/** @returns {HTMLElement} */
function settingsPage() {
  let search = "";
  let show = () => {};
  const onlySet = field({ name: "set", label: "Only settings that are set", type: "checkbox" });
  const area = loaded(async reload => {
    /** @type {Data[]} */
    const settings = (await call("settings list")).settings;
    const list = stack();
    const matches = (/** @type {Data} */ setting) => (setting.value || !onlySet.read()) &&
      `${setting.name} ${setting.section} ${helpOf(setting)} ${setting.value}`.toLowerCase().includes(search);
    show = () => void fill(list, sections(settings.filter(matches), reload));
    show();
    return list;
  });
  onlySet.control.addEventListener("change", () => show());
  const box = searchBox("Search settings", text => {
    search = text.toLowerCase();
    show();
  });
  return page({ title: "Settings", description: "These settings apply to the whole cluster. A change takes effect on all nodes." }, row(box, onlySet.element), area);
}

/** @type {import("../lib/shell.js").Screen} */
export const settingsScreen = { id: "settings", title: "Settings", needs: "settings list", render: settingsPage };
