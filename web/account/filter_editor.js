// The dialog that edits one filter, and a filter in words.

import { button, row, stack } from "../lib/components.js";
import { dialog } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { exactSize, parseSize } from "../lib/format.js";
import { field, form } from "../lib/forms.js";
import { t } from "../lib/i18n.js";
import { comparable } from "../lib/idn.js";
import { folderName, invalid, me } from "./common.js";

/** @typedef {import("./filter_script.js").Rule} Rule */
/** @typedef {import("./filter_script.js").Condition} Condition */

const FIELDS = { from: t("Sender"), to: t("Recipient"), subject: t("Subject"), size: t("Size") };
const TEXT_TESTS = { contains: t("contains"), lacks: t("does not contain"), is: t("is exactly") };
const SIZE_TESTS = { over: t("is larger than"), under: t("is smaller than") };
const CONDITIONS_MAX = 20;
const NEW_FOLDER = "/"; // not a possible folder name

/** @type {Condition} */
const NEW_CONDITION = { field: "from", test: "contains", value: "" };
/** @type {Rule} */
const NEW_RULE = { name: "", any: false, conditions: [NEW_CONDITION], folder: "", read: false, flag: false, forward: "", discard: false, stop: true };

/**
 * @param {Rule} rule
 * @returns {string}
 */
export function describe(rule) {
  const conditions = rule.conditions.map(({ field: part, test, value }) =>
    t("the {part} {test} {value}",
      { part: FIELDS[part].toLowerCase(), test: { ...TEXT_TESTS, ...SIZE_TESTS }[test], value: part === "size" ? exactSize(Number(value)) : `“${value}”` }));
  const actions = [rule.folder && t("move to “{folder}”", { folder: folderName(rule.folder) }), rule.read && t("mark as read"), rule.flag && t("flag"),
    rule.forward && t("forward to {address}", { address: rule.forward }), rule.discard && t("discard"), !rule.stop && t("continue with the next filter")];
  return t("If {conditions}: {actions}.",
    { conditions: conditions.join(rule.any ? t(" or ") : t(" and ")), actions: actions.filter(Boolean).join(", ") || t("skip the later filters") });
}

/**
 * @param {Condition} condition
 * @param {() => void} onRemove
 * @returns {{element: HTMLElement, read: () => Condition}}
 */
function conditionRow(condition, onRemove) {
  const part = h("select", { "aria-label": t("Part of the message") },
    Object.entries(FIELDS).map(([key, text]) => h("option", { value: key, selected: key === condition.field }, text)));
  const test = h("select", { "aria-label": t("Comparison") });
  const value = h("input", { "aria-label": t("Value"), required: true, autocapitalize: "off",
    value: condition.field === "size" ? exactSize(Number(condition.value)) : condition.value });
  function update() {
    const chosen = test.value || condition.test;
    fill(test, Object.entries(part.value === "size" ? SIZE_TESTS : TEXT_TESTS).map(([key, text]) => h("option", { value: key, selected: key === chosen }, text)));
    value.placeholder = { size: t("Such as 5 MB"), subject: t("Words in the subject") }[part.value] ?? t("Name or address");
  }
  part.addEventListener("change", update);
  update();
  function read() {
    const text = value.value.trim();
    const size = parseSize(text);
    if (part.value === "size" && !Number.isSafeInteger(size))
      throw invalid(t("Enter a size with its unit, such as 500 KB or 5 MB."));
    if (!text)
      throw invalid(t("Enter the text to look for."));
    if (test.value === "is" && part.value !== "subject" && !text.includes("@"))
      throw invalid(t("“Is exactly” needs a whole email address. To look for a name, choose “contains”."));
    return /** @type {Condition} */ ({ field: part.value, test: test.value, value: part.value === "size" ? size : text });
  }
  return { element: h("div", { class: "condition" }, part, test, value, button(t("Remove"), onRemove, { small: true, label: t("Remove this condition") })), read };
}

/**
 * @param {Rule} rule
 * @returns {{element: HTMLElement, read: () => Pick<Rule, "any" | "conditions">}}
 */
function conditionsPart(rule) {
  /** @type {Set<ReturnType<typeof conditionRow>>} */
  const rows = new Set();
  const list = h("div", { class: "stack conditions" });
  const match = field({ name: "match", label: t("The message meets"), type: "select", value: rule.any ? "any" : "all",
    options: [["all", t("All of these conditions")], ["any", t("Any of these conditions")]] });
  const more = button(t("Add a condition"), () => add(NEW_CONDITION).querySelector("select")?.focus(), { small: true });
  function update() {
    match.element.hidden = rows.size < 2;
    more.hidden = rows.size >= CONDITIONS_MAX;
  }
  /** @param {Condition} condition */
  function add(condition) {
    const item = conditionRow(condition, () => {
      rows.delete(item);
      item.element.remove();
      update();
      more.focus();
    });
    rows.add(item);
    list.append(item.element);
    update();
    return item.element;
  }
  rule.conditions.forEach(add);
  return {
    element: h("fieldset", { class: "stack" }, h("legend", {}, t("If")), match.element, list, row(more)),
    read: () => ({ any: match.read() === "any", conditions: [...rows].map(item => item.read()) }),
  };
}

/**
 * @param {Rule} rule
 * @param {string[]} folders
 * @returns {{element: HTMLElement, read: () => Omit<Rule, "name" | "any" | "conditions">}}
 */
function actionsPart(rule, folders) {
  const place = field({ name: "place", label: t("Action"), type: "select", value: rule.discard ? "discard" : rule.folder || rule === NEW_RULE ? "move" : "keep",
    options: [["move", t("Move it to a folder")], ["keep", t("Leave it in the inbox")], ["discard", t("Discard it")]] });
  const names = [...new Set([...folders, rule.folder])].filter(Boolean).sort((a, b) => a.localeCompare(b));
  const folder = field({ name: "folder", label: t("Folder"), type: "select", value: rule.folder,
    options: [["", t("Choose…")], ...names.map(name => /** @type {[string, string]} */ ([name, folderName(name)])), [NEW_FOLDER, t("New folder…")]] });
  const newFolder = field({ name: "new", label: t("Name of the new folder"), help: t("It appears when the first message arrives.") });
  const read = field({ name: "read", label: t("Mark it as read"), type: "checkbox", value: rule.read });
  const flag = field({ name: "flag", label: t("Flag it"), type: "checkbox", value: rule.flag });
  const forward = field({ name: "forward", label: t("Also forward it to"), type: "email", value: rule.forward, placeholder: t("Email address (optional)") });
  const stop = field({ name: "stop", label: t("Skip the later filters"), type: "checkbox", value: rule.stop });
  const warning = h("p", { class: "notice warning" }, t("Discarded mail never reaches your mailbox. You can restore it under “Deleted mail” for a limited time."));
  const marks = h("div", { class: "row marks" }, read.element, flag.element);
  const element = h("fieldset", { class: "stack" }, h("legend", {}, t("Then")),
    h("div", { class: "pair" }, place.element, folder.element), newFolder.element, warning, marks, forward.element, stop.element);
  function update() {
    folder.element.hidden = place.read() !== "move";
    newFolder.element.hidden = folder.element.hidden || folder.read() !== NEW_FOLDER;
    marks.hidden = place.read() === "discard";
    warning.hidden = !marks.hidden;
  }
  element.addEventListener("change", update);
  update();
  return {
    element,
    read() {
      const discard = place.read() === "discard";
      const target = folder.element.hidden ? "" : (newFolder.element.hidden ? folder : newFolder).read();
      const address = forward.read() ?? "";
      if (target === undefined)
        throw invalid(t("Choose a folder, or enter the name of a new one."));
      if (!newFolder.element.hidden && /[*%]|^\/|\/\/|\/$/.test(target))
        throw invalid(t("A folder name cannot contain * or %. Use / only between a folder and its subfolder."));
      if (address && (!/^[^\s@<>(),;:"\\]+@[^\s@<>(),;:"\\]+\.[^\s@<>(),;:"\\]+$/.test(address) || comparable(address) === comparable(me())))
        throw invalid(t("To forward the message, enter one email address other than your own."));
      return { folder: target, read: !discard && read.read(), flag: !discard && flag.read(), forward: address, discard, stop: stop.read() };
    },
  };
}

/**
 * @param {Rule | null} existing
 * @param {string[]} folders
 * @param {(rule: Rule) => Promise<unknown>} save the dialog stays open if it fails
 * @returns {Promise<void>}
 */
export function editRule(existing, folders, save) {
  const rule = existing ?? NEW_RULE;
  const name = field({ name: "name", label: t("Name"), required: true, value: rule.name, placeholder: t("Such as: Newsletters") });
  const [conditions, actions] = [conditionsPart(rule), actionsPart(rule, folders)];
  return dialog(existing ? t("Edit filter") : t("New filter"), close => {
    const element = form({
      fields: [],
      submit: t("Save"),
      actions: button(t("Cancel"), close),
      onSubmit: () => save({ name: name.read() ?? t("Filter"), ...conditions.read(), ...actions.read() }).then(close),
    });
    element.classList.add("filter-editor");
    element.prepend(stack(name.element, conditions.element, actions.element));
    return element;
  });
}
