// A user's page: state, storage, retention, renaming and removal.

import { call, can, session } from "../lib/api.js";
import { badge, button, card, columns, facts, notice, row } from "../lib/components.js";
import { formDialog } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { bytes, count, number, time } from "../lib/format.js";
import { href, navigate } from "../lib/shell.js";
import { endOfDay, leave, leaverCard } from "./leaver.js";
import { referencesCard, referencesSummary } from "./references.js";
import { erase } from "./removed_users.js";
import { actionsCard, canAs, destroy, edit, muted, report, stateBadge, storage } from "./shared.js";
import { raiseQuotaButton } from "./user_quota.js";
import { convertToShared } from "./shared_mailbox.js";

/** @typedef {import("./shared.js").Reload} Reload */

/** @type {Record<string, [string, import("../lib/components.js").Tone]>} */
export const USER_STATES = {
  "active": ["Active", "good"],
  "no-sending": ["Sending suspended", "warning"],
  "no-login": ["Locked", "danger"],
  "locked": ["Locked, mail refused", "danger"],
};

/**
 * @param {Api.ListedUser} user a row of "user list", or
 * @returns {HTMLElement}
 */
export function userBadge({ kind, state }) {
  const refused = state === "locked" ? ", mail refused" : "";
  if (kind === "shared")
    return badge(`Shared mailbox${refused}`, refused ? "danger" : "neutral");
  return kind === "leaver" ? badge(`Leaver${refused}`, "warning") : stateBadge(USER_STATES, state);
}

/**
 * @param {Api.User} user
 * @param {Reload} reload
 */
function lock({ address }, reload) {
  return edit({
    title: `Lock ${address}?`,
    description: address === session().address ? notice("warning", "This is your own account. Once its logins are stopped, only another administrator can unlock it.")
      : "The user's sessions are closed at once. You can unlock the user at any time.",
    fields: [{ name: "what", label: "What to stop", type: "select", options: [
      ["", "Logins (mail is still received)"],
      ["only_sending", "Sending only"],
      ["refuse_mail", "Logins and incoming mail"],
    ] }],
    submit: "Lock",
    kind: "danger",
    onSubmit: ({ what }) => call("user lock", { address, ...(what && { [what]: true }) }),
    done: `Locked ${address}.`,
  }, reload);
}

/**
 * @param {Api.User} user
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function accountCard(user, reload) {
  const { address } = user;
  const changeName = () => edit({
    title: "Display name",
    fields: [{ name: "name", label: "Display name", value: user.name, keepEmpty: true }],
    submit: "Save",
    onSubmit: values => call("user name", { address, ...values }),
    done: "Saved the display name.",
  }, reload);
  const unlock = async () => report(await call("user unlock", { address }), `Unlocked ${address}.`, reload);
  const resume = async () => report(await call("user resume", { address }), `${address} can send again, and the held mail is released.`, reload);
  const actions = [
    canAs("user name", "domain-administrator") && button("Change name", changeName, { small: true }),
    user.kind === "user" && user.state !== "active" && can("user unlock") && button("Unlock", unlock, { small: true }),
    user.state === "no-sending" && can("user resume") && button("Unlock and release mail", resume, { small: true }),
    user.kind === "user" && ["active", "no-sending"].includes(user.state) && can("user lock") && button("Lock", () => lock(user, reload), { small: true }),
  ];
  return card({ title: "Account", actions }, facts([
    ["Display name", user.name || muted("None")],
    ["State", [userBadge(user), user.directory?.locked_by_sync && muted(" by the directory sync")]],
    user.source === "directory" && ["Managed by", "The LDAP directory"],
    ["Created", time(user.created_ms)],
    user.kind !== "shared" && ["Last login", time(user.last_login_ms) || muted("Never")],
    ["Forwards to", user.forward?.join(", ")],
    ["Filter script", user.script],
  ]));
}

/**
 * @param {Api.User} user
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function storageCard(user, reload) {
  const change = () => edit({
    title: "Quota",
    description: "A quota below the present usage deletes nothing, but new mail is rejected.",
    fields: [
      { name: "quota", label: "Storage quota", type: "size", value: user.quota, required: true, help: "Such as 10 GB. 0: no limit." },
      canAs("user quota", "administrator") &&
        { name: "messages", label: "Message limit", help: "A number, 0 for no separate limit, or “default”. Empty: unchanged." },
    ],
    submit: "Save",
    onSubmit: values => call("user quota", { address: user.address, ...values }),
    done: "Saved the quota.",
  }, reload);
  const actions = canAs("user quota", "domain-administrator") ? button("Change quota", change, { small: true }) : raiseQuotaButton(user, reload);
  return card({ title: "Storage", actions }, facts([
    ["Used", storage(user.address, user)],
    !user.quota && ["Quota", muted("No limit")],
    ["Messages", user.quota_messages ? `${number(user.messages)} of ${number(user.quota_messages)}` : number(user.messages)],
  ]));
}

/**
 * @param {Api.User} user
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function retentionCard(user, reload) {
  const { address, retention_days: days, retention_own: own } = user;
  const change = () => edit({
    title: "Retention of deleted mail",
    description: "A shorter period permanently purges older deleted mail at once, unless the user is on legal hold.",
    fields: [{ name: "days", label: "Days", type: "number", value: own ? days : undefined, help: "Empty: the setting deleted.days." }],
    submit: "Save",
    onSubmit: values => call("user retention", { address, days: String(values.days ?? "default") }),
    done: "Saved the retention period.",
  }, reload);
  const hold = () => edit({
    title: `Place ${address} on legal hold?`,
    description: "Everything that is deleted from the account is retained, and the user cannot be removed. The user is not notified.",
    fields: [],
    submit: "Place on hold",
    onSubmit: () => call("user hold", { address }),
    done: `${address} is on legal hold.`,
  }, reload);
  const release = () => destroy({
    title: `Release the legal hold on ${address}?`,
    description: "Deleted mail that is past its retention period is purged permanently.",
    submit: "Release hold",
    preview: ["user release", { address }],
    action: () => call("user release", { address }),
    done: "Released the legal hold.",
  }, reload);
  const actions = [
    can("user retention") && button("Change retention", change, { small: true }),
    user.held ? can("user release") && button("Release hold", release, { small: true }) : can("user hold") && button("Place on hold", hold, { small: true }),
  ];
  return card({ title: "Deleted mail" }, facts([
    ["Retained", `${count(user.deleted_messages, "message")}, ${bytes(user.deleted)}`],
    ["Retention", [count(days, "day"), !own && muted(" (default)")]],
    ["Legal hold", user.held ? badge("On hold", "warning") : muted("No")],
  ]), actions.some(Boolean) && row(actions));
}

/** @param {string} old */
async function rename(old) {
  /** @type {Api.Result<"user rename"> | undefined} */
  const result = await formDialog({
    title: `Rename ${old}`,
    description: "Mail, password and shares stay. The user's sessions are closed, and the new address becomes the login name.",
    fields: [
      { name: "address", label: "New address", type: "email", required: true, value: old },
      { name: "alias", label: "Keep the old address as an alias", type: "checkbox", value: true },
      { name: "login", label: "Last day on which the old address logs in", type: "date", help: "So that devices keep working. Needs the alias. Empty: only the new address logs in." },
    ],
    submit: "Rename",
    onSubmit: ({ address, alias, login }) => call("user rename", { old, new: address, no_alias: !alias, keep_login: login && endOfDay(login) }),
  });
  await report(result, `Renamed ${old}.`, () => result && navigate("users", result.new));
}

/** @param {Api.User} user */
function remove({ address }) {
  return destroy({
    title: `Remove ${address}?`,
    description: ["The address is free at once.", referencesSummary(address)],
    preview: ["user remove", { address }],
    typeToConfirm: address,
    submit: "Remove user",
    action: () => call("user remove", { address }),
    done: `Removed ${address}.`,
  }, () => navigate("users"));
}

/**
 * @param {Api.User} user
 * @param {Reload} reload
 * @returns {import("../lib/dom.js").Content}
 */
export function overviewTab(user, reload) {
  const isUser = user.kind === "user";
  return [
    isUser && user.login_problems.map(problem => notice("warning", problem.text)),
    user.kind === "shared" && notice("neutral", "Nobody can log in to a shared mailbox. ", h("a", { href: href("users", user.address, "mail") }, "Manage its members")),
    user.leaver && leaverCard({ ...user, leaver: user.leaver }, reload),
    columns(accountCard(user, reload), storageCard(user, reload), retentionCard(user, reload), actionsCard("Rename or remove", [
      can("user rename") && ["Change the address, and keep all mail.", button("Rename user", () => rename(user.address), { small: true })],
      isUser && can("user leave") && ["For someone who has left: end access, hand over, delete later.", button("Offboard user", () => leave(user, reload), { small: true })],
      isUser && user.source !== "directory" && can("share create") &&
        ["End logins, and give a team the mail.", button("Make shared", () => convertToShared(user.address, reload), { small: true })],
      can("user remove") && ["Free the address. See Removed users for the way back.", button("Remove user", () => remove(user), { kind: "danger", small: true })],
      can("user erase") && ["Delete all data now, for good.", button("Erase user", () => erase(user, () => navigate("users")), { kind: "danger", small: true })],
    ])),
    referencesCard(user.address),
  ];
}
