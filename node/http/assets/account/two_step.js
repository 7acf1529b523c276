// Two-step verification: enrolling an authenticator app, and recovery codes.

import { call, session } from "../lib/api.js";
import { badge, button, card, facts, loaded, notice, page, row, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { enroll, showRecoveryCodes } from "../lib/enrollment.js";
import { count, time } from "../lib/format.js";
import { link, me } from "./common.js";

const FEW_CODES = 3;

/** @param {() => Promise<void>} reload */
async function replaceRecoveryCodes(reload) {
  const result = await confirmAction({
    title: "Create new recovery codes?",
    description: "Your present recovery codes will stop working.",
    submit: "Create new codes",
    action: () => call("user totp recovery-codes", { address: me() }),
  });
  if (result)
    await showRecoveryCodes(result).then(reload);
}

/** @param {() => Promise<void>} reload */
async function turnOff(reload) {
  if (!await confirmAction({
    title: "Turn off two-step verification?",
    description: "Your password alone will be enough to sign in. The entry in your authenticator app and your recovery codes will stop working.",
    submit: "Turn off",
    action: () => call("user totp remove", { address: me() }),
  }))
    return;
  toast("Two-step verification is off.");
  await reload();
}

/** @type {import("../lib/shell.js").Screen} */
export const twoStepScreen = {
  id: "two-step",
  title: "Two-step verification",
  render: () => page({ title: "Two-step verification", description: "Protect these pages with a code from your phone, in addition to your password." },
    loaded(async reload => {
      const state = await call("user totp show", { address: me() });
      session().totp = state.enabled;
      if (!state.enabled)
        return card({ title: "Two-step verification is off" },
          h("p", {}, "You need an authenticator app, such as Google Authenticator, Microsoft Authenticator or a password manager."),
          row(button("Set up", () => enroll(reload), { kind: "primary" })));
      return card({ title: "Two-step verification is on" },
        state.recovery_codes_left <= FEW_CODES && notice("warning", "You are running out of recovery codes. Create new ones."),
        facts([
          ["Set up", time(state.confirmed_ms)],
          ["Last used", time(state.last_used_ms)],
          ["Recovery codes", badge(`${count(state.recovery_codes_left, "code")} left`)],
        ]),
        row(button("Move to a new phone", () => enroll(reload)), button("New recovery codes", () => replaceRecoveryCodes(reload)),
          !state.required && button("Turn off", () => turnOff(reload), { kind: "danger" })),
        state.required && h("p", { class: "muted" }, "Your organization requires it, so you cannot turn it off."));
    }),
    h("p", { class: "muted" }, "Mail apps never ask for a code. To keep your password off your devices, give each one an ",
      link("app password", "app-passwords"), ".")),
};
