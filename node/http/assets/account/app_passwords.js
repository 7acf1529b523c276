// App passwords: one for each device, revocable separately.

import { call, reword } from "../lib/api.js";
import { badge, button, card, copyable, empty, loaded, page, table, toast } from "../lib/components.js";
import { confirmAction, formDialog, inform } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { me, protocolName } from "./common.js";

/** @typedef {import("../lib/api.js").Data} Data */

/**
 * @param {string[]} protocols
 * @returns {string}
 */
function accessText(protocols) {
  return protocols.includes("imap") && protocols.includes("submission") ? "Reading and sending mail" : protocols.map(protocolName).join(", ");
}

/** @param {() => Promise<void>} reload */
async function create(reload) {
  const created = await formDialog({
    title: "New app password",
    fields: [
      { name: "name", label: "Device or app", required: true, placeholder: "Such as: Work phone" },
      { name: "protocol", label: "Allow", type: "select",
        options: [["", "Reading and sending mail"], ["submission", "Only sending, as for a scanner"], ["imap", "Only reading (IMAP)"]] },
      { name: "expires", label: "Expires", type: "select", options: [["", "Never"], ["7d", "In a week"], ["90d", "In 90 days"], ["365d", "In a year"]] },
    ],
    submit: "Create",
    onSubmit: ({ name, protocol, expires }) => call("user app-password add", { address: me(), name, protocols: protocol && [protocol], expires })
      .catch(reword({ exists: "You already have an app password with this name. Choose another name." })),
  });
  if (!created)
    return;
  await Promise.all([reload(), inform(`App password for ${created.name}`,
    h("p", {}, `Enter it in the app instead of your own password, with the user name ${me()}. You cannot see it again.`),
    copyable(created.password, "app password"))]);
}

/**
 * @param {string} name
 * @param {() => Promise<void>} reload
 */
async function remove(name, reload) {
  if (!await confirmAction({
    title: `Remove the app password for ${name}?`,
    description: "Apps that use it are disconnected and cannot sign in again. Your other devices are not affected.",
    submit: "Remove",
    action: () => call("user app-password remove", { address: me(), name }),
  }))
    return;
  toast("The app password has been removed.");
  await reload();
}

/** @type {import("../lib/shell.js").Screen} */
export const appPasswordsScreen = {
  id: "app-passwords",
  title: "App passwords",
  render() {
    const list = loaded(async reload => table("App passwords", [
      { title: "Name", cell: item => item.name },
      { title: "Allows", cell: item => accessText(item.protocols) },
      { title: "Last used", cell: item => time(item.last_used_ms) || "Never" },
      { title: "Expires", cell: item => item.state === "expired" ? badge("Expired", "warning") : time(item.expires_ms) || "Never" },
      { title: "Actions", kind: "actions", cell: item => button("Remove", () => remove(item.name, reload), { small: true, label: `Remove ${item.name}` }) },
    ], (await call("user app-password list", { address: me() })).app_passwords, empty("You have no app passwords")));
    return page({
      title: "App passwords",
      description: "Give each phone or mail app a password of its own. If you lose a device, remove only its password.",
      actions: button("New app password", () => create(list.reload), { kind: "primary" }),
    }, card({}, list));
  },
};
