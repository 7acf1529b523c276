// The commands for chosen mail, as buttons and as shortcuts.

import { fill, h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";
import { deleteForever, markFlagged, markSeen, move, moveToRole, snooze } from "./actions.js";
import { email } from "./cache.js";
import { iconButton } from "./icons.js";
import { ownAccount } from "./jmap.js";
import { canSnooze, mailbox, mailboxByRole, snoozedMailboxId } from "./mailboxes.js";
import { openMenu } from "./menu.js";

/** @typedef {import("./actions.js").Selection} Selection */
/** @typedef {{icon: import("./icons.js").Icon, label: string, keys: string[], run: (anchor?: HTMLElement) => unknown, hidden?: boolean}} Command */

const SNOOZE_MAX_S = 3650 * 86400;
const ON_PHONE = ["archive", "trash", "inbox", "move"]; // by icon

/** @returns {HTMLElement} where a shortcut opens its menu */
function shortcutAnchor() {
  const buttons = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(".list-head button, .reading-head button"));
  return [...buttons].find(element => element.checkVisibility({ visibilityProperty: true })) ?? document.body;
}

/**
 * @param {Selection} selection
 * @param {() => void} release deselects or closes the mail, when it leaves the list
 * @returns {Command[]} those that the user's rights allow
 */
export function commandsFor(selection, release) {
  const { accountId, mailboxId, ids } = selection;
  const place = mailbox(accountId, mailboxId ?? "");
  const { mayRemoveItems = true, maySetSeen = true, maySetKeywords = true } = place?.myRights ?? {};
  const has = (/** @type {string} */ role) => accountId === ownAccount() || Boolean(mailboxByRole(accountId, role));
  const emails = ids.flatMap(id => email(accountId, id) ?? []);
  const [isSeen, isFlagged] = [emails.every(item => item.keywords.$seen), emails.some(item => item.keywords.$flagged)];
  const leaving = (/** @type {() => unknown} */ action) => () => {
    release();
    return action();
  };
  const to = (/** @type {Parameters<typeof moveToRole>[1]} */ role) => leaving(() => moveToRole(selection, role));
  async function chooseAndMove() {
    const target = await (await import("./folder_dialogs.js")).chooseFolder(accountId, mailboxId);
    if (target)
      await leaving(() => move(selection, target))();
  }
  async function chooseAndSnooze(anchor = shortcutAnchor()) {
    (await import("./write/schedule.js")).openScheduleMenu(anchor, date => leaving(() => snooze(selection, date))(),
      { title: t("Snooze"), submit: t("Snooze"), maxSeconds: SNOOZE_MAX_S });
  }
  const isSnoozed = Boolean(mailboxId) && mailboxId === snoozedMailboxId(accountId);
  /** @type {(Command | false)[]} */
  const moves = [
    has("archive") && place?.role !== "archive" && { icon: "archive", label: t("Archive"), keys: ["e", "y"], run: to("archive") },
    mailboxId && (place?.role === "trash" || !has("trash")) ?
      { icon: "trash", label: t("Delete permanently"), keys: ["#", "Delete"], run: async () => await deleteForever({ ...selection, mailboxId }) && release() } :
      has("trash") && { icon: "trash", label: t("Delete"), keys: ["#", "Delete"], run: to("trash") },
    place?.role === "junk" || isSnoozed ?
      has("inbox") && { icon: "inbox", label: isSnoozed ? t("Unsnooze") : t("Not junk"), keys: [isSnoozed ? "B" : "!"], run: to("inbox") } :
      has("junk") && { icon: "junk", label: t("Report junk"), keys: ["!"], run: to("junk") },
    canSnooze(accountId) && ["inbox", "archive", ""].includes(place?.role ?? "") && { icon: "clock", label: t("Snooze"), keys: ["b"], run: chooseAndSnooze },
    { icon: "move", label: t("Move to…"), keys: ["v"], run: chooseAndMove },
  ];
  /** @type {(Command | false)[]} */
  const marks = [
    maySetSeen && { icon: "read", label: t("Mark as read"), keys: ["I"], hidden: isSeen && emails.length === ids.length, run: () => markSeen(selection, true) },
    maySetSeen && { icon: "unread", label: t("Mark as unread"), keys: ["U"], hidden: emails.length === ids.length && !emails.some(item => item.keywords.$seen),
      run: leaving(() => markSeen(selection, false)) },
    maySetKeywords && { icon: "flagged", label: isFlagged ? t("Remove flag") : t("Flag"), keys: ["s"], run: () => markFlagged(selection, !isFlagged) },
  ];
  return [...mayRemoveItems ? moves : [], ...marks].flatMap(command => command || []);
}

/** The keys of all commands. */
export const COMMAND_KEYS = ["e", "y", "#", "Delete", "!", "b", "B", "v", "I", "U", "s"];

/**
 * @param {import("./icons.js").Icon} name
 * @param {string} label
 * @param {(anchor: HTMLElement) => unknown} action
 * @returns {HTMLElement} Its text shows only on a phone
 */
function commandButton(name, label, action) {
  const element = iconButton(name, label, action);
  element.append(h("span", {}, label));
  element.classList.add(name === "more" ? "overflow" : ON_PHONE.includes(name) ? "frequent" : "rare");
  return element;
}

/**
 * Shows commands as buttons; a phone has the rare ones in a menu. A button outlasts a change of its label, so it keeps the focus.
 * @param {HTMLElement} bar
 * @param {() => Command[]} commands is asked again at each click
 */
export function showCommands(bar, commands) {
  const all = commands();
  const run = (/** @type {string} */ icon, /** @type {HTMLElement} */ anchor) => commands().find(command => command.icon === icon)?.run(anchor);
  const showRare = (/** @type {HTMLElement} */ anchor) => openMenu(anchor, commands().map(({ icon, label, hidden }) =>
    !hidden && !ON_PHONE.includes(icon) && { icon, label, action: () => run(icon, anchor) }));
  if (bar.dataset.icons !== all.map(command => command.icon).join())
    fill(bar, all.map(({ icon, label }) => commandButton(icon, label, anchor => run(icon, anchor))), all.length > 0 && commandButton("more", t("More"), showRare));
  bar.dataset.icons = all.map(command => command.icon).join();
  all.forEach(({ label, keys, hidden = false }, i) => {
    Object.assign(bar.children[i], { ariaLabel: label, title: `${label} (${keys[0].replace(/^[A-Z]$/, "Shift+$&")})`, hidden });
    bar.children[i].children[1].textContent = label;
  });
}
