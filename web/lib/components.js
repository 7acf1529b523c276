// The building blocks of screens. Forms are in forms.js, and dialogs in dialogs.js.

import { Problem } from "./api.js";
import { fill, h, uniqueId, withCode } from "./dom.js";
import { t } from "./i18n.js";

/** @typedef {import("./dom.js").Content} Content */
/** @typedef {"neutral" | "good" | "warning" | "danger"} Tone */

/**
 * The frame of a screen.
 * @param {{title: string, description?: Content, actions?: Content, back?: {label: string, href: string}}} head
 * @param {...Content} content
 * @returns {HTMLElement}
 */
export function page({ title, description, actions, back }, ...content) {
  return h("div", { class: "page" },
    h("div", { class: "page-head" },
      h("div", {},
        back && h("a", { class: "back", href: back.href }, back.label),
        h("h1", { tabindex: -1 }, title),
        description && h("p", { class: "muted" }, description)),
      actions && row(actions)),
    ...content);
}

/**
 * @param {{title?: string, description?: Content, actions?: Content}} head
 * @param {...Content} content
 * @returns {HTMLElement}
 */
export function card({ title, description, actions }, ...content) {
  return h("section", { class: "card" },
    title && h("div", { class: "card-head" },
      h("div", {}, h("h2", {}, title), description && h("p", { class: "muted" }, description)),
      actions && row(actions)),
    ...content);
}

/**
 * Items side by side, wrapping when there is no room.
 * @param {...Content} content
 * @returns {HTMLElement}
 */
export function row(...content) {
  return h("div", { class: "row" }, ...content);
}

/**
 * Items below each other, with even gaps.
 * @param {...Content} content
 * @returns {HTMLElement}
 */
export function stack(...content) {
  return h("div", { class: "stack" }, ...content);
}

/**
 * Cards in two columns on a wide screen.
 * @param {...Content} content
 * @returns {HTMLElement}
 */
export function columns(...content) {
  return h("div", { class: "columns" }, ...content);
}

/**
 * @param {string} text
 * @param {Tone} [tone]
 * @returns {HTMLElement}
 */
export function badge(text, tone = "neutral") {
  return h("span", { class: `badge ${tone}` }, text);
}

/**
 * @param {Tone} tone
 * @param {...Content} content
 * @returns {HTMLElement}
 */
export function notice(tone, ...content) {
  return h("div", { class: `notice ${tone}` }, ...content);
}

/**
 * The server's messages begin in lower case and have no full stop.
 * @param {string} text
 * @returns {string}
 */
export function sentence(text) {
  const capitalized = /^[a-z]+[ :,]/.test(text) ? text[0].toUpperCase() + text.slice(1) : text;
  return /[.!?。！？]$/.test(capitalized) ? capitalized : `${capitalized}.`;
}

/**
 * Such advice is of no use in a browser. Only whole words count: mailctl@xn--bcher-kva.example is an address.
 * @param {string} text a hint or a note
 * @returns {boolean} whether it names mailctl or one of its options
 */
export function isForCommandLine(text) {
  return /(^|[\s`(])(mailctl|--[a-z][a-z-]*)(=|[.,:;`)]*(\s|$))/.test(text);
}

/**
 * @param {unknown} error
 * @param {...Content} extra
 * @returns {HTMLElement}
 */
export function errorNotice(error, ...extra) {
  const isAbandoned = error instanceof DOMException && error.name === "AbortError"; // the user has left the screen
  if (!(error instanceof Problem) && !isAbandoned)
    console.error(error);
  const hint = error instanceof Problem && !isForCommandLine(error.hint) && error.hint;
  return h("div", { class: "notice danger", role: "alert" },
    h("p", {}, sentence(error instanceof Error ? error.message : String(error))),
    hint && h("p", {}, withCode(sentence(hint))),
    ...extra);
}

/**
 * The `notes` of an operation's result, and the nodes that it names as `silent`.
 * @param {Api.Remarks} result
 * @returns {HTMLElement | false}
 */
export function notesOf(result) {
  /** @type {string[]} */
  const lines = [...result.notes ?? []];
  if (result.silent?.length)
    lines.unshift(`No answer from ${result.silent.join(", ")}, so some entries may be missing.`);
  return lines.length > 0 && notice("warning", lines.map(line => h("p", {}, withCode(sentence(line)))));
}

/** @param {HTMLElement} item replaces the others, except warnings and those of the class `timed` */
function showToast(item) {
  const area = /** @type {HTMLElement} */ (document.getElementById("toasts"));
  for (const old of area.querySelectorAll(":scope > :not(.timed, .warning)"))
    old.remove();
  area.append(item);
}

let isPartlyDone = false; // what the user has last clicked on

/**
 * Shows what a result lacks, instead of the confirmation that the screen gives for it.
 * @param {string[]} missing
 * @param {boolean} isChange the warning stays until it is dismissed; that of a list or a preview ends with the next click
 */
export function showPartlyDone(missing, isChange) {
  showWarning(missing.join(" "));
  const item = document.querySelector("#toasts > .warning");
  isPartlyDone = true;
  addEventListener("click", () => {
    isPartlyDone = false;
    if (!isChange)
      item?.remove();
  }, { capture: true, once: true });
}

/**
 * A short confirmation that disappears by itself.
 * @param {string} text
 */
export function toast(text) {
  if (isPartlyDone)
    return;
  const item = h("p", { class: "toast" }, text);
  showToast(item);
  setTimeout(() => item.remove(), 6000);
}

/**
 * Shows an error that has no place in a form until the user dismisses it.
 * @param {unknown} error
 * @param {() => unknown} [retry]
 */
export function showError(error, retry) {
  const dismiss = button(t("Dismiss"), () => item.remove(), { small: true });
  const item = errorNotice(error, retry ? row(button(t("Try again"), () => (item.remove(), retry()), { small: true }), dismiss) : dismiss);
  item.classList.toggle("timed", Boolean(retry)); // no other toast replaces it
  showToast(item);
}

/**
 * Shows a warning until the user dismisses it, or another warning replaces it.
 * @param {string} text
 */
export function showWarning(text) {
  const item = notice("warning", h("p", {}, text), button(t("Dismiss"), () => item.remove(), { small: true }));
  document.querySelector("#toasts > .warning")?.remove();
  showToast(item);
}

/**
 * A button that is busy while its action runs, and shows the action's error.
 * @param {string} text
 * @param {() => unknown} action
 * @param {{kind?: "primary" | "danger", small?: boolean, label?: string}} [options] label: the accessible name, which should begin
 *   with the text, such as "Remove ann@example.org"
 * @returns {HTMLButtonElement}
 */
export function button(text, action, { kind, small, label } = {}) {
  const element = h("button", { type: "button", class: [kind, small && "small"].filter(Boolean).join(" "), "aria-label": label }, text);
  element.addEventListener("click", () => whileBusy(element, action).catch(showError));
  return element;
}

/**
 * Runs an action unless the button's previous one is still running. The button is not disabled, so it keeps the focus.
 * @param {HTMLElement} element
 * @param {() => unknown} action
 */
export async function whileBusy(element, action) {
  if (element.ariaBusy === "true")
    return;
  element.ariaBusy = "true";
  try {
    await action();
  } finally {
    element.ariaBusy = null;
  }
}

/**
 * @param {string} title
 * @param {...Content} content what to do about it
 * @returns {HTMLElement}
 */
export function empty(title, ...content) {
  return h("div", { class: "empty" }, h("p", { class: "strong" }, title), content.map(item => item && h("div", { class: "muted" }, item)));
}

/**
 * @param {string} [text]
 * @returns {HTMLElement}
 */
export function spinner(text = t("Loading…")) {
  return h("p", { class: "loading", role: "status" }, text);
}

/**
 * An area that loads its content, with loading and error states. Only the latest load is shown.
 * @param {(reload: () => Promise<void>) => Promise<Content>} load
 * @returns {HTMLElement & {reload: () => Promise<void>}}
 */
export function loaded(load) {
  const area = h("div", { class: "stack", tabindex: -1 }, spinner());
  let latest = 0;
  async function reload() {
    const mine = ++latest;
    area.ariaBusy = "true";
    const content = await load(reload).catch(error => errorNotice(error, button(t("Try again"), reload, { small: true })));
    if (mine !== latest)
      return;
    const hadFocus = area.contains(document.activeElement);
    fill(area, content);
    area.ariaBusy = null;
    if (hadFocus)
      area.focus({ preventScroll: true });
  }
  reload();
  return Object.assign(area, { reload });
}

/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(item: T) => Content} cell
 * @property {"number" | "actions" | "nowrap" | "select"} [kind] the titles of "actions" and "select" (a checkbox) are for screen readers only
 */

/**
 * @template T
 * @param {Column<T>[]} definitions
 * @param {T} item
 * @returns {HTMLElement}
 */
function tableRow(definitions, item) {
  return h("tr", {}, definitions.map(({ title, cell, kind }) => {
    const content = cell(item);
    const blank = content === "" || content === null || content === undefined || content === false;
    return h("td", { class: kind, "data-title": title }, !blank && h("div", {}, content));
  }));
}

/**
 * A table, which becomes a list of cards on a phone.
 * @template T
 * @param {string} label for screen readers
 * @param {Column<T>[]} definitions
 * @param {T[]} items
 * @param {Content} [whenEmpty]
 * @returns {HTMLElement}
 */
export function table(label, definitions, items, whenEmpty = empty("Nothing to show")) {
  if (items.length === 0)
    return stack(whenEmpty);
  return h("table", { "aria-label": label },
    h("thead", {}, h("tr", {}, definitions.map(({ title, kind }) =>
      h("th", { scope: "col", class: kind }, kind === "actions" || kind === "select" ? h("span", { class: "visually-hidden" }, title) : title)))),
    h("tbody", {}, items.map(item => tableRow(definitions, item))));
}

/**
 * A table of an operation that pages with `after`, and a button for the next page.
 * @template T
 * @template {string} Key
 * @param {string} label
 * @param {Column<T>[]} definitions
 * @param {(after: string | undefined) => Promise<Record<Key, T[]> & {after?: string | null}>} fetchPage
 * @param {Key} key the member of the result that has the rows
 * @param {Content} [whenEmpty]
 * @returns {Promise<HTMLElement>}
 */
export async function pagedTable(label, definitions, fetchPage, key, whenEmpty) {
  /** @type {string | undefined} */
  let after;
  /** @returns {Promise<T[]>} */
  async function next() {
    for (;;) { // a search may return empty pages before its end
      const result = await fetchPage(after);
      after = result.after ?? undefined;
      if (result[key].length > 0 || !after)
        return result[key];
    }
  }
  const element = table(label, definitions, await next(), whenEmpty);
  const more = row(button("Show more", async () => {
    element.querySelector("tbody")?.append(...(await next()).map(item => tableRow(definitions, item)));
    more.hidden = !after;
  }));
  more.hidden = !after;
  return stack(element, more);
}

/**
 * Labelled values. Entries that are false, or whose value is empty, are left out.
 * @param {([string, Content] | false)[]} entries
 * @returns {HTMLElement}
 */
export function facts(entries) {
  return h("dl", { class: "facts" }, entries.map(entry =>
    entry && (entry[1] || entry[1] === 0) ? h("div", {}, h("dt", {}, entry[0]), h("dd", {}, entry[1])) : null));
}

/**
 * Large figures side by side.
 * @param {[string, Content][]} entries
 * @returns {HTMLElement}
 */
export function figures(entries) {
  return h("dl", { class: "figures" }, entries.map(([title, value]) => h("div", {}, h("dt", {}, title), h("dd", {}, value))));
}

/**
 * @param {string} label
 * @param {number} used
 * @param {number} limit
 * @returns {HTMLElement}
 */
export function meter(label, used, limit) {
  const percent = limit ? Math.min(100, 100 * used / limit) : 0;
  const bar = h("span");
  bar.style.width = `${percent}%`;
  return h("div", { class: percent > 90 ? "meter danger" : "meter", role: "meter", "aria-label": label, "aria-valuenow": Math.round(percent) }, bar);
}

/**
 * A value with a button that copies it.
 * @param {string} text
 * @param {string} what for the button's accessible name, such as "token"
 * @returns {HTMLElement}
 */
export function copyable(text, what) {
  const code = h("code", {}, text);
  const copy = button(t("Copy"), async () => {
    getSelection()?.selectAllChildren(code);
    // Without HTTPS, as on the operator port, there is no clipboard API, but the selection can be copied.
    const copied = navigator.clipboard ? await navigator.clipboard.writeText(text).then(() => true, () => false) : document.execCommand("copy");
    copy.textContent = copied ? t("Copied") : t("Selected");
    setTimeout(() => { copy.textContent = t("Copy"); }, 2000);
  }, { small: true, label: t("Copy {what}", { what }) });
  return h("div", { class: "copyable" }, code, copy);
}

/**
 * Links to the parts of a screen.
 * @param {string} label
 * @param {{label: string, href: string, current: boolean}[]} items
 * @returns {HTMLElement}
 */
export function tabs(label, items) {
  return h("nav", { class: "tabs", "aria-label": label },
    items.map(item => h("a", { href: item.href, "aria-current": item.current && "page" }, item.label)));
}

/**
 * A field that reports its text shortly after the user stops typing.
 * @param {string} label
 * @param {(text: string) => unknown} onSearch
 * @returns {HTMLElement}
 */
export function searchBox(label, onSearch) {
  const id = uniqueId();
  const input = h("input", { id, type: "search", placeholder: label, autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  let timer = 0;
  input.addEventListener("input", () => {
    clearTimeout(timer);
    timer = window.setTimeout(() => onSearch(input.value.trim()), 200);
  });
  return h("div", { class: "search" }, h("label", { for: id, class: "visually-hidden" }, label), input);
}
