// Creating one of the user's own app passwords.

import { call, reword, session } from "./api.js";
import { copyable } from "./components.js";
import { formDialog, inform } from "./dialogs.js";
import { h } from "./dom.js";
import { t } from "./i18n.js";

/** @param {() => Promise<void>} [reload] runs when the password exists */
export async function createAppPassword(reload) {
  const { address } = session();
  /** @type {Api.Result<"user app-password add"> | undefined} */
  const created = await formDialog({
    title: t("New app password"),
    fields: [
      { name: "name", label: t("Device or app"), required: true, placeholder: t("Such as: Work phone") },
      { name: "protocol", label: t("Allow"), type: "select",
        options: [["", t("Reading and sending mail")], ["submission", t("Only sending, as for a scanner")], ["imap", t("Only reading (IMAP)")]] },
      { name: "networks", label: t("Only from these networks"), help: t("IP addresses or networks, separated by commas. Leave it empty for a device that travels.") },
      { name: "expires", label: t("Expires"), type: "select", options: [["", t("Never")], ["7d", t("In a week")], ["90d", t("In 90 days")], ["365d", t("In a year")]] },
    ],
    submit: t("Create"),
    onSubmit: ({ name, protocol, networks, expires }) => call("user app-password add", { address, name, protocols: protocol && [protocol], networks: networks && [networks], expires })
      .catch(reword({ exists: t("You already have an app password with this name. Choose another name.") })),
  });
  if (!created)
    return;
  await Promise.all([reload?.(), inform(t("App password for {name}", { name: created.name }),
    h("p", {}, t("Enter it in the app instead of your own password, with the user name {address}. You cannot see it again.", { address })),
    copyable(created.password, t("app password")))]);
}
