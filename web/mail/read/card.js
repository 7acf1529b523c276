// One message of a conversation: a line while it is collapsed, and otherwise its header, its actions and its body.

import { badge, button, errorNotice, showError, spinner } from "../../lib/components.js";
import { fill, h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { comparable } from "../../lib/idn.js";
import { markFlagged, reportPhishing } from "../actions.js";
import { email } from "../cache.js";
import { displayName, fullDate, shortDate } from "../format.js";
import { icon, iconButton } from "../icons.js";
import { ownAccount } from "../jmap.js";
import { FORWARD_PREFIXES } from "../kinds.js";
import { openMenu } from "../menu.js";
import { compose } from "../parts.js";
import { downloadLink, messageFile } from "./attachments.js";
import { messageBody } from "./body.js";
import { loadMessage } from "./content.js";
import { addressList, avatar, isolated, recipients, showSenderChecks } from "./header.js";
import { knownSenders, setKnown } from "./impersonation.js";
import { isSenderAllowed, setSenderAllowed } from "./remote.js";
import { isPersonal, verdictOf } from "./sender.js";

/** @typedef {import("./content.js").Message} Message */
/**
 * @typedef {object} Card
 * @property {HTMLElement} element
 * @property {() => boolean} isOpen
 * @property {(isOpen: boolean) => void} setOpen
 * @property {(isFirst: boolean) => void} update shows the Email's keywords as the cache has them. isFirst: nothing above shows what it quotes
 */
/**
 * @typedef {object} Options
 * @property {() => void} onShown its content has arrived
 */

/**
 * @param {Message} message
 * @param {ReturnType<typeof messageBody>} body
 * @param {() => unknown} recheck shows the sender's checks again
 * @returns {Parameters<typeof openMenu>[1]}
 */
function menuItems(message, body, recheck) {
  const { accountId, content: { id = "", from, to, replyTo } } = message;
  const person = [...from ?? [], ...to ?? []].find(address => address.email && !isPersonal(address.email));
  const known = knownSenders().find(address => [...from ?? [], ...replyTo ?? []].some(other => comparable(other.email ?? "") === comparable(address)));
  const isFlagged = Boolean(email(accountId, id)?.keywords.$flagged);
  return [
    { label: t("Reply all"), icon: "replyAll", action: () => compose({ mode: "replyAll", accountId, emailId: id }) },
    { label: t("Forward"), icon: "forward", action: () => compose({ mode: "forward", accountId, emailId: id }) },
    { label: t("Forward as attachment"), icon: "attachment", action: () => compose({ mode: "forwardAttached", accountId, emailId: id }) },
    { label: isFlagged ? t("Unflag this message") : t("Flag this message"), icon: "flagged", action: () => markFlagged({ accountId, ids: [id] }, !isFlagged) },
    person && { label: t("Add to contacts"), icon: "person", action: async () => (await import("../contacts/editor.js")).addAddress(person) },
    { label: t("Create event"), icon: "calendar", action: async () => (await import("../calendar/from_mail.js")).eventFromMail(message) },
    { label: t("Report phishing"), icon: "junk", action: () => reportPhishing(accountId, id) },
    { label: t("Print"), icon: "print", action: async () => (await import("./print.js")).printMessage(message) },
    { label: t("Show source"), icon: "drafts", action: async () => (await import("./preview.js")).showSource(message) },
    { label: t("Download"), icon: "download", action: () => downloadLink(accountId, messageFile(message), "").click() },
    known !== undefined && { label: t("Stop trusting {sender}", { sender: known }), icon: "warning", action: () => setKnown(known, false).then(recheck) },
    isSenderAllowed(message) && { label: t("Block remote images from this sender"), icon: "image", action() {
      setSenderAllowed(message, false);
      return body.redraw();
    } },
  ];
}

/**
 * @param {Message} message
 * @returns {HTMLElement | false} none for a forgery, whose author would only learn that the address is read
 */
function unsubscribeButton(message) {
  return Boolean(message.content["header:List-Unsubscribe:asURLs"]?.length) && verdictOf(message) !== "forged" &&
    button(t("Unsubscribe"), async () => (await import("./unsubscribe.js")).unsubscribe(message), { small: true });
}

/**
 * @param {Message} message
 * @returns {Promise<HTMLElement | false>}
 */
async function scheduledBar({ accountId, content: { id, sentAt } }) {
  return accountId === ownAccount() && id !== undefined && Date.parse(sentAt ?? "") > Date.now() &&
    (await import("../write/scheduled.js")).scheduledBar(id);
}

/**
 * @param {Message} message
 * @returns {Promise<HTMLElement | false>}
 */
async function receiptRequest(message) {
  return Boolean(message.content["header:Disposition-Notification-To:asAddresses"]) && (await import("./receipt.js")).receiptBar(message);
}

/**
 * @param {Jmap.Summary} summary
 * @param {() => unknown} onclick
 * @returns {HTMLElement}
 */
function collapsedLine({ from, preview, receivedAt, hasAttachment, keywords }, onclick) {
  return h("button", { type: "button", class: "card-line", "aria-expanded": !keywords.$draft && "false", onclick },
    avatar(from?.[0]), h("span", { class: "name" }, isolated(displayName(from?.[0] ?? {}))), keywords.$draft && badge(t("Draft"), "warning"),
    h("span", { class: "card-preview" }, preview), hasAttachment && icon("attachment"), h("span", { class: "flag" }, icon("flagged")),
    h("time", { datetime: receivedAt }, shortDate(receivedAt)));
}

/**
 * @param {Jmap.Summary} summary
 * @param {{marks: HTMLElement, below: HTMLElement, actions: HTMLElement}} slots are filled when the content has arrived
 * @param {() => void} collapse
 * @returns {HTMLElement}
 */
function openHeader({ from, receivedAt }, { marks, below, actions }, collapse) {
  const onclick = (/** @type {MouseEvent} */ event) => /** @type {Element} */ (event.target).closest("a, button, details") || !getSelection()?.isCollapsed || collapse();
  return h("header", { onclick }, avatar(from?.[0]),
    h("div", { class: "card-sender" }, addressList(from) || h("span", { class: "name" }, t("(no sender)")), marks),
    h("div", { class: "card-actions" }, h("span", { class: "flag", role: "img", "aria-label": t("Flagged") }, icon("flagged")),
      h("time", { datetime: receivedAt }, h("span", { class: "date-full" }, fullDate(receivedAt)), h("span", { class: "date-short" }, shortDate(receivedAt))),
      actions),
    below);
}

/**
 * @param {string} accountId
 * @param {Jmap.Summary} summary
 * @param {Options} options
 * @returns {Card} collapsed
 */
export function messageCard(accountId, summary, { onShown }) {
  const target = { accountId, emailId: summary.id };
  const slots = { marks: h("span", { class: "row" }), below: h("div", { class: "card-below" }), actions: h("span", { class: "card-buttons" }) };
  const area = h("div", { class: "card-content" });
  let isDraft = Boolean(summary.keywords.$draft);
  const onLine = () => isDraft ? compose({ mode: "draft", ...target }).catch(showError) : toggle(true);
  let line = collapsedLine(summary, onLine);
  const full = h("div", { hidden: true }, openHeader(summary, slots, () => element.matches(":only-child") || toggle(false)), area);
  const label = t("Message from {name}, {date}", { name: displayName(summary.from?.[0] ?? {}) || t("(no sender)"), date: fullDate(summary.receivedAt) });
  const element = h("article", { class: "message-card", "data-email": summary.id, tabindex: -1, "aria-label": label }, line, full);
  let onReply = () => {};
  const isReply = new Promise(resolve => { onReply = () => resolve(true); }); // the earlier messages may be fetched after this one

  async function load() {
    fill(area, spinner(t("Loading…"))).ariaBusy = "true";
    try {
      const message = await loadMessage(accountId, summary.id);
      const scheduled = await scheduledBar(message);
      const receipt = await receiptRequest(message);
      const body = messageBody(message);
      const check = () => showSenderChecks(message, slots.marks, area);
      isReply.then(body.foldQuotes);
      fill(slots.below, recipients(message), unsubscribeButton(message));
      fill(slots.actions, iconButton("reply", t("Reply to this message"), () => compose({ mode: "reply", ...target })),
        iconButton("more", t("More for this message"), anchor => openMenu(anchor, menuItems(message, body, check))));
      fill(area, scheduled, receipt, body);
      check();
      onShown();
    } catch (error) {
      fill(area, errorNotice(error, button(t("Try again"), load, { small: true })));
    }
    area.ariaBusy = null;
  }

  /** @param {boolean} isOpen */
  function setOpen(isOpen) {
    line.hidden = isOpen;
    full.hidden = !isOpen;
    if (isOpen && !area.firstChild)
      load();
  }

  /** @param {boolean} isOpen */
  function toggle(isOpen) {
    setOpen(isOpen);
    (isOpen ? element : line).focus({ preventScroll: true });
  }

  /** @param {boolean} isFirst */
  function update(isFirst) {
    if (!isFirst && !FORWARD_PREFIXES.test(summary.subject ?? ""))
      onReply();
    const keywords = email(accountId, summary.id)?.keywords ?? {};
    if (isDraft !== Boolean(keywords.$draft)) { // it has been sent, or sending was undone
      isDraft = !isDraft;
      line.replaceWith(line = collapsedLine({ ...summary, keywords }, onLine));
      setOpen(!isDraft);
    }
    element.classList.toggle("is-unread", !keywords.$seen);
    element.classList.toggle("is-flagged", Boolean(keywords.$flagged));
  }

  return { element, isOpen: () => !full.hidden, setOpen, update };
}
