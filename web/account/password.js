// Changing the user's own password.

import { call, session, setSession } from "../lib/api.js";
import { button, card, empty, loaded, notice, page, row } from "../lib/components.js";
import { bullets, credentialNames } from "../lib/credentials.js";
import { fill, h } from "../lib/dom.js";
import { form } from "../lib/forms.js";
import { t, tNodes } from "../lib/i18n.js";
import { link, me } from "./common.js";

/** @returns {Promise<HTMLElement | string>} an offer to revoke what the new password has not ended */
async function otherCredentials() {
  const names = credentialNames(await call("user credentials list", { address: me() }));
  const area = h("div", { class: "stack" });
  const revoke = async () => {
    const result = await call("user credentials revoke", { address: me() }, { confirmed: true });
    fill(area, result.other_api_tokens ? notice("warning", t("Your API tokens still work: ask an administrator to revoke them. The rest no longer works."))
      : notice("good", t("They no longer work.")));
  };
  fill(area, h("p", {}, t("These still give access to your account:")), bullets(names), row(button(t("Revoke them"), revoke, { kind: "danger", small: true })));
  return names.length > 0 ? area : "";
}

/**
 * @param {string[]} devices the names of the user's app passwords
 * @returns {HTMLElement}
 */
function passwordCard(devices) {
  const outcome = h("div", { role: "status", class: "stack" });
  const element = form({
    fields: [
      { name: "current", label: t("Current password"), type: "password", required: true, autocomplete: "current-password" },
      { name: "password", label: t("New password"), type: "password", required: true, help: t("A few unrelated words make a good password.") },
      { name: "again", label: t("Repeat the new password"), type: "password", required: true, repeats: "password" },
      session().totp && { name: "code", label: t("Verification code"), type: "code", required: true, help: t("From your authenticator app, or a recovery code.") },
      devices.length > 0 && { name: "revoke", label: t("Also sign out the devices that have an app password"), type: "checkbox",
        help: t("These are: {names}. Choose this if you do not know one of them, or if someone else knew your password.", { names: devices.join(", ") }) },
    ],
    submit: t("Change password"),
    async onSubmit({ revoke, ...values }) {
      fill(outcome);
      setSession(await call("session password", { ...values, app_passwords: revoke ? "revoke" : "keep" }));
      element.reset();
      fill(outcome, notice("good", h("p", { class: "strong" }, t("Your password has been changed.")),
        h("p", {}, tNodes("Enter the new one in your mail apps. If someone else knew the old one, also check your {forwarding} and {filters}.",
          { forwarding: link(t("forwarding"), "forwarding"), filters: link(t("filters"), "filters") }))));
      outcome.append(await otherCredentials());
    },
  });
  element.prepend(h("input", { hidden: true, autocomplete: "username", value: me() })); // tells password managers which entry to update
  return card({}, element, outcome);
}

/** @type {import("../lib/shell.js").Screen} */
export const passwordScreen = {
  id: "password",
  title: t("Password"),
  render: () => session().password === "local" ?
    page({ title: t("Password"), description: t("Changing it signs you out of other browsers and mail apps.") },
      loaded(async () => passwordCard((await call("user credentials list", { address: me() })).app_passwords))) :
    page({ title: t("Password") }, card({}, empty(t("Your organization manages your password"),
      t("Change it where you change the password of your company account, or ask your administrator.")))),
};
