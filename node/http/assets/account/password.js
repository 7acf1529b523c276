// Changing the user's own password.

import { call, session, setSession } from "../lib/api.js";
import { card, empty, notice, page } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { form } from "../lib/forms.js";
import { link, me } from "./common.js";

/** @returns {HTMLElement} */
function passwordCard() {
  const outcome = h("div", { role: "status", class: "stack" });
  const element = form({
    fields: [
      { name: "current", label: "Current password", type: "password", required: true, autocomplete: "current-password" },
      { name: "password", label: "New password", type: "password", required: true, help: "A few unrelated words make a good password." },
      { name: "again", label: "Repeat the new password", type: "password", required: true, repeats: "password" },
      session().totp && { name: "code", label: "Verification code", type: "code", required: true, help: "From your authenticator app, or a recovery code." },
    ],
    submit: "Change password",
    async onSubmit(values) {
      fill(outcome);
      setSession(await call("session password", values));
      element.reset();
      fill(outcome, notice("good", h("p", { class: "strong" }, "Your password has been changed."),
        h("p", {}, "Enter the new one in your mail apps. If someone else knew the old one, also check your ",
          link("app passwords", "app-passwords"), ", ", link("forwarding", "forwarding"), " and ", link("filters", "filters"), ".")));
    },
  });
  element.prepend(h("input", { hidden: true, autocomplete: "username", value: me() })); // tells password managers which entry to update
  return card({}, element, outcome);
}

/** @type {import("../lib/shell.js").Screen} */
export const passwordScreen = {
  id: "password",
  title: "Password",
  render: () => session().password === "local" ?
    page({ title: "Password", description: "Changing it signs you out of other browsers and mail apps. App passwords keep working." }, passwordCard()) :
    page({ title: "Password" }, card({}, empty("Your organization manages your password",
      "Change it where you change the password of your company account, or ask your administrator."))),
};
