// The dialog that previews a file and imports it. An import only adds: it replaces nothing, and invites nobody.

import { Problem } from "../../lib/api.js";
import { button, errorNotice, notice, row, spinner, table } from "../../lib/components.js";
import { dialog } from "../../lib/dialogs.js";
import { fill, h } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { t } from "../../lib/i18n.js";
import { books, contactsOf, refresh } from "../contacts/store.js";
import { summarize } from "../contacts/vcard.js";
import { dav } from "../dav/client.js";
import { listCollections } from "../dav/collections.js";
import { FORMATS, changesSince, inParallel } from "../dav/items.js";
import { formatLines } from "../dav/lines.js";
import { digest, guessCharset, readFile } from "./read.js";

/** @typedef {import("../dav/collections.js").Collection} Collection */
/** @typedef {import("./read.js").FileItem & {href: string, state: "new" | "present" | "added"}} Planned */

const PREVIEW_ROWS = 5;
const PROBLEMS_SHOWN = 50;
const FILE_MB_MAX = 100;
const ITEM_BYTES_MAX = 1024 * 1024; // a node closes the connection on a far larger body, which looks like an outage
/** @type {[string, string][]} */
const CHARSETS = [["windows-1252", "Western (Windows)"], ["macintosh", "Western (Mac)"], ["gb18030", "简体中文 (GB18030)"], ["big5", "繁體中文 (Big5)"],
  ["shift_jis", "日本語 (Shift JIS)"], ["euc-kr", "한국어 (EUC-KR)"], ["windows-1250", "Central European"], ["windows-1251", "Кириллица"]];

const isTooLarge = (/** @type {string} */ text) => new TextEncoder().encode(text).length > ITEM_BYTES_MAX;

/**
 * While the item is too large, this leaves out what an export and the import may have added.
 * @param {import("./read.js").FileItem} item
 */
function textOf({ lines }) {
  return [/\r/g, /\nPRODID:-\/\/Merlion.*/].reduce((text, added) => isTooLarge(text) ? text.replace(added, "") : text, formatLines(lines));
}

/**
 * @param {Collection} collection
 * @returns {Promise<(item: import("./read.js").FileItem) => boolean>} whether the address book has a card. Without a UID, it is
 *   one with the same name and company, and all its addresses and numbers
 */
async function cardFinder({ href }) {
  await refresh();
  const chosen = books().filter(book => book.href === href);
  const [uids, byName] = [new Set(chosen.flatMap(book => [...book.cards.values()].map(({ uid }) => uid))), Map.groupBy(contactsOf(chosen), ({ name }) => name)];
  const marks = (/** @type {import("../contacts/vcard.js").Summary} */ { emails, phones, company }) =>
    [company, ...emails.map(email => email.toLowerCase()), ...phones.map(phone => phone.replace(/\D/g, ""))].filter(Boolean);
  return ({ uid, isUidMade, title, lines }) => {
    const wanted = marks(summarize(lines));
    return uids.has(uid) || (isUidMade && Boolean(byName.get(title)?.some(other => wanted.every(mark => marks(other).includes(mark)))));
  };
}

/**
 * @param {Collection} collection
 * @param {import("./read.js").FileItem[]} items
 * @returns {Promise<Planned[]>} Tasks go to the user's task list if the calendar takes none
 */
async function plan(collection, items) {
  const { kind } = collection;
  const candidates = [collection, ...(await listCollections(kind)).filter(other => other.isOwn)];
  const [hasCard, stored] = kind === "addressbook" ? [await cardFinder(collection)] : [undefined, (await changesSince(collection)).etags];
  return Promise.all(items.map(async item => {
    const href = `${(candidates.find(({ components }) => components.includes(item.type)) ?? collection).href}${await digest(item.uid)}.${FORMATS[kind].extension}`;
    const problem = isTooLarge(textOf(item)) ? t("This exceeds a limit of the server.") : item.problem;
    return { ...item, href, problem, state: hasCard?.(item) || stored?.get(href) ? "present" : "new" };
  }));
}

/**
 * Throws what would also fail for the next item.
 * @param {Collection} collection
 * @param {Planned} item
 */
async function store({ kind }, item) {
  try {
    const { status, wasRepeated } = await dav("PUT", item.href, { body: textOf(item), accept: [412],
      headers: { "Content-Type": `${FORMATS[kind].type}; charset=utf-8`, "If-None-Match": "*", "Scheduling-Enabled": "F" } });
    item.state = status === 412 && !wasRepeated ? "present" : "added";
  } catch (error) {
    if (!(error instanceof Problem) || ![400, 403, 409, 413, 415].includes(error.status) || ["denied", "need-privileges"].includes(error.code))
      throw error;
    if (["no-uid-conflict", "unique-scheduling-object-resource"].includes(error.code))
      item.state = "present";
    else
      item.problem = `${error.message} ${error.hint}`;
  }
}

/**
 * @param {Planned[]} items
 * @param {Planned["state"]} state
 */
function inState(items, state) {
  return items.filter(item => item.state === state && !item.problem);
}

/** @param {Planned[]} items */
function overview(items) {
  const [fresh, added, present, failed] = [inState(items, "new"), inState(items, "added"), inState(items, "present"), items.filter(item => item.problem)];
  /** @type {[Planned[], import("../../lib/i18n.js").Text][]} */
  const counts = [[added, "{count} imported"], [fresh, "{count} to import"], [present, "{count} already here"], [failed, "{count} cannot be imported"]];
  const title = (/** @type {Planned} */ item) => h("bdi", {}, item.title || t("(no name)"));
  return [
    h("p", { class: "strong" }, counts.filter(([list]) => list.length).map(([list, text]) => t(text, { count: list.length })).join(" · ") || t("The file has no entries.")),
    fresh.length > 0 && table(t("Import"), [{ title: t("Name"), cell: title }, { title: t("Details"), cell: item => item.detail }], fresh.slice(0, PREVIEW_ROWS)),
    fresh.length > PREVIEW_ROWS && h("p", { class: "help" }, t("and {count} more", { count: fresh.length - PREVIEW_ROWS })),
    failed.length > 0 && notice("warning", failed.slice(0, PROBLEMS_SHOWN).map(item => h("p", {}, title(item), ": ", item.problem))),
  ];
}

class Importer {
  /** @type {Planned[]} */
  items = [];
  /** Aborts when the choices change or the dialog closes. */
  current = new AbortController();
  /** @type {Promise<unknown> | undefined} */
  running;
  area = h("div", { class: "stack" });
  start = button(t("Import"), () => this.running = this.run(), { kind: "primary" });
  charset = field({ name: "charset", type: "select", label: t("Encoding"), options: CHARSETS, help: t("If the names below look wrong, choose another.") });
  order = field({ name: "order", type: "select", label: t("Order of dates"), options: [["", ""], ["dmy", t("Day first")], ["mdy", t("Month first")]] });

  /** @param {Collection} collection */
  constructor(collection) {
    this.collection = collection;
    this.file = field({ name: "file", type: "file", label: t("File"), ...collection.kind === "calendar" ?
      { accept: ".ics,.ical,text/calendar", help: t("An iCalendar (.ics) file. No invitations are sent.") } :
      { accept: ".vcf,.vcard,.csv,.tsv,.txt", help: t("A vCard (.vcf) file, or a CSV file from Outlook or Google.") } });
    this.choices = h("div", { class: "stack", onchange: event => this.preview(event.target === this.file.control) }, this.file.element, this.charset.element, this.order.element);
    this.charset.element.hidden = this.order.element.hidden = this.start.disabled = true;
  }

  /** @param {boolean} isNewFile */
  async preview(isNewFile) {
    this.current.abort();
    const { signal } = this.current = new AbortController();
    /** @type {File | undefined} */
    const file = this.file.read();
    this.start.disabled = true;
    fill(this.area, file && spinner());
    if (!file)
      return;
    try {
      if (file.size > FILE_MB_MAX * 1e6)
        throw new Problem(413, "toobig", t("The file exceeds {count} MB. Split it, or ask your administrator to import it.", { count: FILE_MB_MAX }));
      const bytes = new Uint8Array(await file.arrayBuffer());
      signal.throwIfAborted();
      if (isNewFile)
        this.charset.control.value = guessCharset(bytes) ?? "";
      const [charset, dateOrder] = [this.charset.read(), this.order.read()];
      this.charset.element.hidden = !charset; // also if the file cannot be read in this one
      const { items, ambiguousDate } = await readFile(this.collection.kind, bytes, { charset, dateOrder });
      if (charset) // the preview shows those in which the encoding matters
        items.sort((a, b) => Number(/[^ -~]/.test(b.title)) - Number(/[^ -~]/.test(a.title)));
      const planned = await plan(this.collection, items);
      const question = !dateOrder && ambiguousDate && notice("warning", t("Choose how to read dates such as {date}.", { date: ambiguousDate }));
      signal.throwIfAborted();
      [this.items, this.order.element.hidden] = [planned, !ambiguousDate];
      this.start.disabled = Boolean(question) || inState(planned, "new").length === 0;
      fill(this.area, question, overview(planned));
    } catch (error) {
      if (!signal.aborted)
        fill(this.area, errorNotice(error));
    }
  }

  async run() {
    const fresh = inState(this.items, "new");
    const progress = h("progress", { max: fresh.length, value: 0, "aria-label": t("Import") });
    this.choices.hidden = true;
    fill(this.area, progress, h("p", { class: "help" }, t("Closing stops the import. To continue it, import the same file again.")));
    const failure = await inParallel(fresh, async item => {
      this.current.signal.throwIfAborted();
      await store(this.collection, item);
      progress.value++;
    }).then(() => undefined, errorNotice);
    fill(this.area, failure, overview(this.items));
    this.start.hidden = !failure;
    /** @type {HTMLElement} */ (this.start.nextElementSibling).focus();
  }
}

/**
 * @param {Collection} collection
 * @param {File} [file] without it, the user chooses one
 */
export async function importDialog(collection, file) {
  const importer = new Importer(collection);
  if (file) {
    importer.file.read = () => file;
    importer.choices.hidden = true;
    importer.preview(true);
  }
  await dialog(t("Import into {name}", { name: collection.name }), close =>
    [importer.choices, h("div", { role: "status" }, importer.area), row(importer.start, button(t("Close"), close))]);
  importer.current.abort();
  await importer.running;
}
