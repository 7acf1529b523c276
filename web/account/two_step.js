// Two-step verification: enrolling an authenticator app, and recovery codes.

import { call, session } from "../lib/api.js";
import { badge, button, card, facts, loaded, notice, page, row, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { enroll, showRecoveryCodes } from "../lib/enrollment.js";
import { time } from "../lib/format.js";
import { t, tNodes } from "../lib/i18n.js";
import { link, me } from "./common.js";

const FEW_CODES = 3;

/** @param {() => Promise<void>} reload */
async function replaceRecoveryCodes(reload) {
  /** @type {Api.Result<"user totp recovery-codes"> | undefined} */
  const result = await confirmAction({
    title: t("Create new recovery codes?"),
    description: t("Your present recovery codes will stop working."),
    submit: t("Create new codes"),
    action: () => call("user totp recovery-codes", { address: me() }),
  });
  if (result)
    await showRecoveryCodes(result).then(reload);
}

/** @param {() => Promise<void>} reload */
async function turnOff(reload) {
  if (!await confirmAction({
    title: t("Turn off two-step verification?"),
    description: t("Your password alone will be enough to sign in. The entry in your authenticator app and your recovery codes will stop working."),
    submit: t("Turn off"),
    action: () => call("user totp remove", { address: me() }),
  }))
    return;
  toast(t("Two-step verification is off."));
  await reload();
}

/** @type {import("../lib/shell.js").Screen} */
export const twoStepScreen = {
  id: "two-step",
  title: t("Two-step verification"),
  render: () => page({ title: t("Two-step verification"), description: t("Protect your account with a code from your phone, in addition to your password.") },
    loaded(async reload => {
      const state = await call("user totp show", { address: me() });
      session().totp = state.enabled;
      if (!state.enabled)
        return card({ title: t("Two-step verification is off") },
          h("p", {}, t("You need an authenticator app, such as Google Authenticator, Microsoft Authenticator or a password manager.")),
          row(button(t("Set up"), () => enroll(reload), { kind: "primary" })));
      return card({ title: t("Two-step verification is on") },
        state.recovery_codes_left <= FEW_CODES && notice("warning", t("You are running out of recovery codes. Create new ones.")),
        facts([
          [t("Set up"), time(state.confirmed_ms)],
          [t("Last used"), time(state.last_used_ms)],
          [t("Recovery codes"), badge(t("{count} code left|{count} codes left", { count: state.recovery_codes_left }))],
        ]),
        row(button(t("Move to a new phone"), () => enroll(reload)), button(t("New recovery codes"), () => replaceRecoveryCodes(reload)),
          !state.required && button(t("Turn off"), () => turnOff(reload), { kind: "danger" })),
        state.required && h("p", { class: "muted" }, t("Your organization requires it, so you cannot turn it off.")));
    }),
    h("p", { class: "muted" }, tNodes("Mail apps cannot ask for a code. With two-step verification, each one needs an {password} instead of your own.",
      { password: link(t("app password"), "app-passwords") }))),
};
