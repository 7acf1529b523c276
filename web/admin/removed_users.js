// Removed users, shared mailboxes and rooms: reinstating and erasing them.

import { call, can } from "../lib/api.js";
import { button, empty, loaded, page, pagedTable, row } from "../lib/components.js";
import { count, time } from "../lib/format.js";
import { href } from "../lib/shell.js";
import { destroy, edit } from "./shared.js";

/**
 * @param {{address: string, id: number}} user
 * @param {() => unknown} then
 */
export function erase({ address, id }, then) {
  return destroy({
    title: `Erase ${address}?`,
    description: "This deletes the account with its mail, calendars and contacts at once.",
    preview: ["user erase", { address, id }],
    typeToConfirm: address,
    submit: "Erase user",
    action: () => call("user erase", { address, id }),
    done: `Erased ${address}.`,
  }, then);
}

/**
 * @param {Api.Row<"user removed list", "users">} user
 * @param {import("./shared.js").Reload} reload
 */
function actions(user, reload) {
  const { address, id } = user;
  const reinstate = () => edit({
    title: `Reinstate ${address}`,
    fields: [{ name: "as", label: "Email address", type: "email", required: true, value: address, help: "If it has a new owner, choose another one." }],
    submit: "Reinstate user",
    onSubmit: ({ as }) => call("user reinstate", { address, id, as }),
    done: "User reinstated",
  }, reload);
  return row(can("user reinstate") && button("Reinstate", reinstate, { small: true, label: `Reinstate ${address}` }),
    can("user erase") && button("Erase", () => erase(user, reload), { small: true, label: `Erase ${address}` }));
}

/** @returns {HTMLElement} */
export function removedUsersPage() {
  return page({ title: "Removed users", back: { label: "Users", href: href("users") } }, loaded(reload => pagedTable("Removed users", [
    { title: "User", cell: (/** @type {Api.Row<"user removed list", "users">} */ user) => user.address },
    { title: "Mail", cell: user => count(user.messages, "message") },
    { title: "Removed", cell: user => time(user.removed_ms), kind: "nowrap" },
    { title: "Kept until", cell: user => time(user.kept_until_ms), kind: "nowrap" },
    { title: "Actions", cell: user => actions(user, reload), kind: "actions" },
  ], after => call("user removed list", { after }), "users", empty("No removed users"))));
}
