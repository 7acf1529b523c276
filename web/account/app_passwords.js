// App passwords: one for each device, revocable separately.

import { call } from "../lib/api.js";
import { createAppPassword } from "../lib/app_password.js";
import { badge, button, card, empty, loaded, page, table, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { time } from "../lib/format.js";
import { t } from "../lib/i18n.js";
import { me, protocolName } from "./common.js";

/**
 * @param {string[]} protocols
 * @returns {string}
 */
function accessText(protocols) {
  return protocols.includes("imap") && protocols.includes("submission") ? t("Reading and sending mail") : protocols.map(protocolName).join(", ");
}

/**
 * @param {string} name
 * @param {() => Promise<void>} reload
 */
async function remove(name, reload) {
  if (!await confirmAction({
    title: t("Remove the app password for {name}?", { name }),
    description: t("Apps that use it are disconnected and cannot sign in again. Your other devices are not affected."),
    submit: t("Remove"),
    action: () => call("user app-password remove", { address: me(), name }),
  }))
    return;
  toast(t("The app password has been removed."));
  await reload();
}

/** @type {import("../lib/shell.js").Screen} */
export const appPasswordsScreen = {
  id: "app-passwords",
  title: t("App passwords"),
  render() {
    const list = loaded(async reload => table(t("App passwords"), [
      { title: t("Name"), cell: item => item.name },
      { title: t("Allows"), cell: item => accessText(item.protocols) + (item.networks[0] === "any" ? "" : t(" (only from {networks})", { networks: item.networks.join(", ") })) },
      { title: t("Last used"), cell: item => time(item.last_used_ms) || t("Never") },
      { title: t("Expires"), cell: item => item.state === "expired" ? badge(t("Expired"), "warning") : time(item.expires_ms) || t("Never") },
      { title: t("Actions"), kind: "actions", cell: item => button(t("Remove"), () => remove(item.name, reload), { small: true, label: t("Remove {name}", { name: item.name }) }) },
    ], (await call("user app-password list", { address: me() })).app_passwords, empty(t("You have no app passwords"))));
    return page({
      title: t("App passwords"),
      description: t("Give each phone or mail app a password of its own. If you lose a device, remove only its password."),
      actions: button(t("New app password"), () => createAppPassword(list.reload), { kind: "primary" }),
    }, card({}, list));
  },
};
