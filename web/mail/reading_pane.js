// The pane beside the list: the commands for the open conversation or message, and the reader.

import { button, empty, errorNotice, spinner } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";
import { SUMMARY, email, omittedCount, readCurrent, remember, thread } from "./cache.js";
import { on } from "./events.js";
import { icon, iconButton } from "./icons.js";
import { call, getEmails } from "./jmap.js";
import { coalesced } from "./live.js";
import { reader } from "./parts.js";
import { SAMPLING } from "./threads.js";
import { commandsFor, showCommands } from "./toolbar.js";

/** @typedef {import("./read/reader.js").Target & {isResult?: boolean}} Target isResult: of a search, whose commands apply only to it */

/**
 * Brings a target's Emails and Thread in the cache up to date.
 * @param {Target} target
 * @param {AbortSignal} signal
 */
async function refresh({ accountId, emailId, conversation }, signal) {
  remember(accountId, await readCurrent(async () => {
    const threadId = (email(accountId, emailId) ?? (await getEmails(accountId, [emailId], ["threadId"], signal))[0])?.threadId;
    const threads = conversation && threadId ? (await call("Thread/get", { accountId, ids: [threadId], ...SAMPLING }, { signal })).list : [];
    return { threads, emails: await getEmails(accountId, threads[0]?.emailIds ?? [emailId], SUMMARY, signal) };
  }));
}

export class ReadingPane {
  /** @type {Target | undefined} */
  target;
  leaving = new AbortController();
  bar = h("div", { class: "commands mail-commands" });
  content = h("div", { class: "reading", tabindex: -1 });

  /**
   * @param {{close: () => void, step: (by: number) => unknown}} listener
   * @param {AbortSignal} signal
   */
  constructor(listener, signal) {
    this.listener = listener;
    this.head = h("div", { class: "reading-head" }, iconButton("back", t("Back to the list"), listener.close), this.bar,
      iconButton("up", t("Previous in the list"), () => listener.step(-1)), iconButton("down", t("Next in the list"), () => listener.step(1)));
    this.element = h("section", { class: "reading-pane", "aria-label": t("Message") }, this.head, this.content);
    on("emails", () => showCommands(this.bar, () => this.commands()), signal);
    signal.addEventListener("abort", () => this.leaving.abort());
    this.draw();
  }

  /** @returns {import("./toolbar.js").Command[]} for the messages of the conversation that are in the list's folder */
  commands() {
    if (!this.target)
      return [];
    const { accountId, emailId, conversation, mailboxId, isResult } = this.target;
    const threadId = email(accountId, emailId)?.threadId ?? "";
    const members = conversation && mailboxId && !isResult ? thread(accountId, threadId) : undefined;
    const sampleOf = members && omittedCount(accountId, threadId) > 0 ? threadId : undefined;
    const ids = (members ?? [emailId]).filter(id => mailboxId ? email(accountId, id)?.mailboxIds[mailboxId] : email(accountId, id));
    return ids.length > 0 ? commandsFor({ accountId, mailboxId, ids, sampleOf }, this.listener.close) : [];
  }

  /** @param {Target | undefined} target */
  show(target) {
    if (JSON.stringify(target) === JSON.stringify(this.target))
      return;
    this.target = target;
    this.draw();
  }

  async draw() {
    this.leaving.abort();
    const { signal } = this.leaving = new AbortController();
    const { target } = this;
    this.content.scrollTop = 0; // before the page changes, which would have to be laid out for this
    this.head.hidden = !target;
    showCommands(this.bar, () => this.commands());
    fill(this.content, target ? spinner() : h("div", { class: "nothing-open" }, icon("unread"), empty(t("No message is open"))));
    if (!target)
      return;
    const update = coalesced(() => refresh(target, signal), 200);
    on("push", change => change.accountId === target.accountId && change.types.includes("Email") && update(), signal);
    try {
      const { showMessages } = await reader();
      signal.throwIfAborted();
      fill(this.content, showMessages(target, signal));
    } catch (error) {
      if (!signal.aborted)
        fill(this.content, h("div", { class: "list-state" }, errorNotice(error, button(t("Try again"), () => this.draw(), { small: true }))));
    }
  }
}
