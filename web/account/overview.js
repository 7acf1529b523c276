// The first screen: storage, and the state of the account's settings.

import { call, session } from "../lib/api.js";
import { badge, card, columns, empty, loaded, meter, notice, page, stack } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { bytes } from "../lib/format.js";
import { t, tNodes } from "../lib/i18n.js";
import { folderName, link, me } from "./common.js";

const FOLDERS_SHOWN = 8;
const NEARLY_FULL = 0.9;

/**
 * @param {import("../lib/dom.js").Content} title
 * @param {import("../lib/dom.js").Content} value
 * @returns {HTMLElement}
 */
function entry(title, value) {
  return h("div", {}, h("dt", {}, title), h("dd", {}, value));
}

/**
 * @param {Api.User} user
 * @returns {HTMLElement}
 */
function storage(user) {
  const share = Math.max(user.quota ? user.used / user.quota : 0, user.quota_messages ? user.messages / user.quota_messages : 0);
  const advice = t("Delete mail that you no longer need and empty the trash, or ask your administrator for more space.");
  return card({ title: t("Storage") },
    share >= 1 ? notice("danger", t("Your mailbox is full, so new mail cannot arrive."), " ", advice) :
      share >= NEARLY_FULL && notice("warning", t("Your mailbox is almost full."), " ", advice),
    h("p", {}, h("span", { class: "strong" }, user.quota ? t("{used} of {quota} used", { used: bytes(user.used), quota: bytes(user.quota) }) :
      t("{used} used", { used: bytes(user.used) })),
      h("span", { class: "muted" }, " · ", user.quota_messages && user.messages > user.quota_messages / 2 ?
        t("{used} of {count} message|{used} of {count} messages", { used: user.messages, count: user.quota_messages }) :
        t("{count} message|{count} messages", { count: user.messages }))),
    user.quota > 0 && meter(t("Storage used"), user.used, user.quota));
}

/**
 * @param {Api.Row<"mailbox list", "mailboxes">[]} mailboxes
 * @returns {HTMLElement}
 */
function largestFolders(mailboxes) {
  const largest = mailboxes.filter(item => item.messages > 0).sort((a, b) => b.bytes - a.bytes).slice(0, FOLDERS_SHOWN);
  return card({ title: t("Largest folders") }, largest.length === 0 ? empty(t("You have no mail yet"), link(t("Set up a device"), "setup")) :
    h("dl", { class: "states" }, largest.map(item =>
      entry(folderName(item.name), [h("span", { class: "muted" }, t("{count} message|{count} messages", { count: item.messages }), " · "), bytes(item.bytes)]))));
}

/**
 * @param {Api.User} user
 * @returns {HTMLElement}
 */
function settings(user) {
  const state = (/** @type {unknown} */ on) => on ? badge(t("On"), "good") : badge(t("Off"));
  return card({ title: t("Settings") }, h("dl", { class: "states" },
    entry(link(t("Out of office"), "out-of-office"), user.vacation === "scheduled" ? badge(t("Scheduled"), "good") : state(user.vacation === "on")),
    entry(link(t("Forwarding"), "forwarding"), user.forward ? t("To {targets}", { targets: user.forward.join(", ") }) : state(false)),
    entry(link(t("Filters"), "filters"), state(user.script)),
    entry(link(t("Two-step verification"), "two-step"), state(session().totp))));
}

/** @type {import("../lib/shell.js").Screen} */
export const overviewScreen = {
  id: "overview",
  title: t("Overview"),
  render: () => page({ title: t("Overview"), description: [session().name, me()].filter(Boolean).join(" · ") }, loaded(async () => {
    const [user, { mailboxes }] = await Promise.all([call("user show", { address: me() }), call("mailbox list", { user: me() })]);
    return stack(
      user.state === "no-sending" && notice("danger", t("Your account cannot send mail at the moment. Contact your administrator.")),
      user.login_problems.some(problem => problem.code === "app-password-required") && notice("warning",
        tNodes("Mail apps do not accept your own password. Create an {password} first.", { password: link(t("app password"), "app-passwords") })),
      storage(user),
      columns(largestFolders(mailboxes), settings(user)));
  })),
};
