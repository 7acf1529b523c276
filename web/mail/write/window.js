// The window of a composer. Windows are docked at the bottom of the page, and at most one is open; on a phone it fills the screen.

import { Problem } from "../../lib/api.js";
import { errorNotice } from "../../lib/components.js";
import { formDialog } from "../../lib/dialogs.js";
import { fill, h, uniqueId } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { on } from "../events.js";
import { iconButton } from "../icons.js";
import { isConnected, isTransient } from "../jmap.js";
import { openMenu } from "../menu.js";
import { compose } from "../parts.js";
import { notify } from "../toasts.js";
import { Autosave } from "./autosave.js";
import { Body } from "./body.js";
import { moveDraft, removeVersions } from "./draft.js";
import { Fields } from "./fields.js";
import { filePicker, takeFiles } from "./file_input.js";
import { isComposing } from "./recipients.js";
import { openScheduleMenu } from "./schedule.js";
import { approve, finish, prepare } from "./sending.js";

/** @typedef {import("./draft.js").Draft} Draft */

const EXPAND = { path: "M14 4h6v6M10 20H4v-6M20 4l-6 6M4 20l6-6" };

/** @type {Set<Composer>} */
export const composers = new Set();
export const dock = h("div", { class: "composers" });

export class Composer {
  closing = new AbortController();
  status = h("span", { class: "composer-status help" });
  errors = h("div", { class: "composer-errors" });
  title = h("h2", { id: uniqueId() });
  /** The text that replaces the state of saving while the window is locked. */
  busyText = "";
  hasSaveError = false;

  /**
   * @param {Draft} draft
   * @param {object} parts
   * @param {Jmap.Identity[]} parts.identities
   * @param {import("./attachments.js").Attachments} parts.attachments with their images loaded
   * @param {import("./backup.js").Backup} parts.backup
   * @param {Element | null} parts.opener gets the focus back
   */
  constructor(draft, { identities, attachments, backup, opener }) {
    const onChange = () => this.autosave.changed();
    const onEdit = () => {
      if (!this.hasSaveError)
        this.showError(null);
      onChange();
    };
    this.draft = draft;
    this.opener = opener;
    // The upload of a signature's logo must not make a draft of an untouched window.
    this.attachments = Object.assign(attachments, { onChange, onUploaded: () => this.autosave.edits > 0 && onChange() });
    this.autosave = new Autosave(draft, backup, {
      collect: () => this.collect(), repair: error => this.attachments.repair(error), onState: error => this.showState(error),
    });
    this.fields = new Fields(draft, identities, onEdit, (from, to) => this.body.changeSignature(from, to, draft.intro));
    const images = filePicker("image/*", t("Insert image"), files => this.addFiles(files, true));
    this.body = new Body(draft, { attachments: this.attachments, onChange, onPage: page => this.listen(page), chooseImages: () => images.click() });
    this.content = h("div", { class: "composer-content" }, this.fields.element, this.body.element, this.attachments.element, images);
    this.toggle = iconButton("down", t("Minimize"), () => this.element.classList.contains("minimized") ? this.show() : this.setMinimized(true));
    /** @type {HTMLElement} */
    this.element = h("section", { class: "composer", role: "dialog", "aria-labelledby": this.title.id, tabindex: -1 },
      this.head(), this.content, this.errors, this.foot());
    this.element.classList.toggle("answer", Boolean(draft.intro) || draft.references.length > 0);
    this.listen(this.element);
    on("connection", () => this.showState(), this.closing.signal);
  }

  head() {
    const enlarge = iconButton(EXPAND, t("Larger window"), () => { enlarge.ariaPressed = String(this.element.classList.toggle("large")); });
    enlarge.ariaPressed = "false";
    enlarge.classList.add("enlarge");
    this.title.addEventListener("click", () => this.toggle.click());
    return h("div", { class: "composer-head" }, this.title, this.toggle, enlarge, iconButton("close", t("Save and close"), () => this.close()));
  }

  foot() {
    const files = filePicker("", t("Attach files"), chosen => this.addFiles(chosen, false));
    const more = iconButton("more", t("More options"), anchor => openMenu(anchor, [
      { label: this.body.rich ? t("Switch to plain text") : t("Switch to rich text"), action: () => this.switchFormat() },
      { label: t("Insert template"), action: async () => (await import("./templates.js")).insertTemplate(this) },
      { label: t("Save as template"), action: async () => (await import("./templates.js")).saveTemplate(this) },
      { label: t("Request a read receipt"), checked: Boolean(this.draft.wantsReceipt), isToggle: true, action: () => this.toggleReceipt() },
      { label: t("Save draft"), action: () => this.autosave.saveInBackground() },
    ]));
    const later = iconButton("clock", t("Send later"), anchor => openScheduleMenu(anchor, date => this.send(date)));
    more.ariaHasPopup = later.ariaHasPopup = "menu";
    const send = h("button", { type: "button", class: "primary", onclick: () => this.send() }, t("Send"));
    return h("div", { class: "composer-foot" }, send, later, iconButton("attachment", t("Attach files"), () => files.click()), files, more,
      this.status, iconButton("trash", t("Discard draft"), () => this.discard()));
  }

  /** @param {HTMLElement | Document} target the window, or the editor's frame */
  listen(target) {
    const handle = (/** @type {string} */ type, /** @type {(event: any) => unknown} */ listener) => target.addEventListener(type, listener, type !== "keydown");
    handle("keydown", event => isComposing(event) || event.defaultPrevented || this.pressed(event));
    handle("dragover", event => {
      if (event.dataTransfer.types.includes("Files")) {
        event.preventDefault();
        this.element.classList.add("dropping");
      }
    });
    handle("dragleave", () => this.element.classList.remove("dropping"));
    takeFiles(target, (files, isPasted) => {
      this.element.classList.remove("dropping");
      this.addFiles(files, isPasted);
    });
  }

  /** @param {KeyboardEvent} event */
  pressed(event) {
    const isCommand = event.ctrlKey || event.metaKey;
    if (isCommand && event.key === "Enter")
      this.send();
    else if (isCommand && event.key === "s")
      this.autosave.saveInBackground();
    else if (event.key === "Escape")
      this.close();
    else if (event.key === "Enter" && event.target === this.fields.subject)
      this.body.focus();
    else
      return;
    event.preventDefault();
  }

  /** Puts the window into the page. */
  async open() {
    composers.add(this);
    dock.append(this.element);
    this.showState();
    this.setMinimized(false);
    (this.draft.to.length ? this.element : this.fields.to.input).focus();
    await this.body.ready;
    if (document.activeElement === this.element)
      this.show();
  }

  show() {
    this.setMinimized(false);
    this.element.focus();
    (this.fields.to.value().length === 0 ? this.fields.to.input : this.fields.subject.value ? this.body : this.fields.subject).focus();
  }

  /** @param {boolean} value */
  setMinimized(value) {
    for (const other of value ? [] : composers)
      if (other !== this)
        other.setMinimized(true);
    this.element.classList.toggle("minimized", value);
    this.toggle.ariaLabel = this.toggle.title = value ? t("Restore#window") : t("Minimize");
  }

  collect() {
    Object.assign(this.draft, this.fields.read(), this.body.read(), { attachments: this.attachments.used().map(item => item.part) });
  }

  /** @param {unknown} [error] of saving */
  showState(error) {
    const { autosave } = this;
    const isWaiting = !isConnected() || isTransient(error) || (error instanceof Problem && error.status === 401);
    if (error && !isWaiting)
      this.showError(error, t("The draft is not saved."));
    else if (this.hasSaveError && !autosave.isDirty())
      this.showError(null);
    this.hasSaveError = Boolean(error && !isWaiting) || (this.hasSaveError && autosave.isDirty());
    const unsaved = !isWaiting ? "" : autosave.isBackedUp ? t("Offline. Kept in this browser.") : t("The draft is not saved.");
    const saving = autosave.isDirty() ? unsaved : this.draft.versions.length > 0 ? t("Draft saved") : "";
    this.status.textContent = this.busyText ? isWaiting ? t("Waiting for the server…") : this.busyText : saving;
    fill(this.title, this.fields.subject.value.trim() || t("New message"));
  }

  /**
   * @param {unknown} error null removes the message
   * @param {string} [consequence]
   */
  showError(error, consequence) {
    fill(this.errors, error ? errorNotice(error, consequence && h("p", {}, consequence)) : null);
  }

  /**
   * @param {File[]} files
   * @param {boolean} asImages in the text, where that is possible
   */
  addFiles(files, asImages) {
    for (const file of this.busyText ? [] : files) {
      try {
        if (asImages)
          this.body.insertImage(file);
        else
          this.attachments.add(file);
      } catch (error) {
        this.showError(error);
      }
    }
    this.autosave.changed();
  }

  toggleReceipt() {
    this.draft.wantsReceipt = !this.draft.wantsReceipt;
    this.autosave.changed();
  }

  async switchFormat() {
    const isFormatted = this.body.rich?.content().querySelector(":not(div, br, blockquote), div[style]");
    if (isFormatted && !await formDialog({ title: t("Remove all formatting?"), fields: [], submit: t("Switch to plain text"), onSubmit() {} }))
      return;
    await this.body.switchFormat(this.fields.identity);
    this.autosave.changed();
    this.body.focus();
  }

  /**
   * Locks the window while an action runs, and removes it if that succeeds. Otherwise the window shows the error.
   * @param {string} text
   * @param {() => Promise<unknown>} action
   * @returns {Promise<boolean>} whether it has succeeded
   */
  async end(text, action) {
    if (this.busyText || this.closing.signal.aborted)
      return false;
    this.lock(text);
    try {
      await action();
      this.remove();
      return true;
    } catch (error) {
      this.lock("");
      this.showError(error);
      this.fields.markRefused(/** @type {{cause?: Jmap.SetError}} */ (error).cause?.invalidRecipients ?? []);
      this.show();
      this.autosave.schedule();
      return false;
    }
  }

  /** @param {string} text empty to unlock */
  lock(text) {
    if (text && this.element.contains(document.activeElement))
      this.element.focus();
    this.busyText = text;
    this.autosave.isPaused = this.content.inert = Boolean(text);
    this.status.role = text ? "status" : null;
    for (const button of /** @type {NodeListOf<HTMLButtonElement>} */ (this.element.querySelectorAll(".composer-foot button")))
      button.disabled = Boolean(text);
    this.showError(null);
    this.showState();
  }

  /** Waits for the uploads, and throws if one has failed. */
  async completeAttachments() {
    await this.attachments.uploaded();
    this.collect();
    this.attachments.checkComplete();
  }

  /** @param {Date} [later] */
  async send(later) {
    if (this.busyText)
      return;
    this.fields.recipients.forEach(field => field.commit());
    this.collect();
    if (!await approve(this.draft, this.fields.identity).catch(error => this.showError(error)))
      return;
    await this.end(t("Sending…"), async () => {
      await this.completeAttachments();
      await finish(this.autosave, await prepare(this.autosave, () => this.attachments.checkComplete(), later));
    });
  }

  /** Continues after a reload. */
  resumeSending() {
    return this.end(t("Sending…"), () => finish(this.autosave));
  }

  /** @returns {Promise<boolean>} false if the draft could not be saved, and the window remains */
  close() {
    return this.end(t("Saving…"), async () => {
      await this.completeAttachments();
      await this.autosave.save();
      if (this.autosave.edits > 0)
        notify(t("Draft saved"));
    });
  }

  /** Moves the draft to Trash, so that this can be undone. */
  discard() {
    const { autosave, draft } = this;
    const { accountId } = draft;
    return this.end(t("Discarding…"), async () => {
      if (isConnected())
        await autosave.save().catch(() => {}); // a full mailbox must not prevent discarding
      const emailId = await autosave.inTurn(async () => draft.versions.at(-1));
      if (!emailId)
        return;
      await removeVersions(draft, emailId);
      await moveDraft(accountId, emailId, "drafts", "trash");
      notify(t("Draft moved to Trash."), { async undo() {
        await moveDraft(accountId, emailId, "trash", "drafts");
        await compose({ mode: "draft", accountId, emailId });
      } });
    });
  }

  remove() {
    const hadFocus = this.element.contains(document.activeElement);
    composers.delete(this);
    this.closing.abort();
    this.autosave.close();
    this.attachments.close();
    this.body.rich?.close();
    this.element.remove();
    if (hadFocus && this.opener instanceof HTMLElement)
      this.opener.focus();
  }
}
