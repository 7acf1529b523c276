// Two-step verification: enrolling an authenticator app, and recovery codes.

import { call, session } from "../lib/api.js";
import { badge, button, card, copyable, facts, loaded, notice, page, row, toast } from "../lib/components.js";
import { confirmAction, formDialog, inform } from "../lib/dialogs.js";
import { h, svg } from "../lib/dom.js";
import { count, time } from "../lib/format.js";
import { link, me, reword } from "./common.js";

/** @typedef {import("../lib/api.js").Data} Data */

const QUIET_ZONE = 4; // modules of white around a QR code (ISO/IEC 18004)
const FEW_CODES = 3;

/**
 * Black on white in both color schemes, because some scanners cannot read inverted codes.
 * @param {string[]} rows of "0" and "1"
 * @returns {SVGElement}
 */
function qrCode(rows) {
  const size = rows.length + 2 * QUIET_ZONE;
  const path = rows.flatMap((line, y) =>
    [...line.matchAll(/1+/g)].map(run => `M${run.index + QUIET_ZONE} ${y + QUIET_ZONE}h${run[0].length}v1h-${run[0].length}z`));
  return svg("svg", { class: "qr", viewBox: `0 0 ${size} ${size}`, role: "img", "aria-label": "QR code for your authenticator app", "shape-rendering": "crispEdges" },
    svg("rect", { width: size, height: size, fill: "#fff" }), svg("path", { d: path.join(""), fill: "#000" }));
}

/**
 * @param {Data} result
 * @returns {Promise<void>}
 */
function showRecoveryCodes(result) {
  const text = result.recovery_codes.map((/** @type {Data} */ item) => item.code).join("\n");
  const file = `data:text/plain;charset=utf-8,${encodeURIComponent(`Recovery codes for ${me()}\n\n${text}\n`)}`;
  return inform("Save your recovery codes",
    h("p", {}, "If you lose your phone, each of these codes lets you sign in once. Keep them somewhere safe: you cannot see them again."),
    copyable(text, "recovery codes"),
    h("p", {}, h("a", { href: file, download: "recovery-codes.txt" }, "Download as a file")));
}

/** @param {() => Promise<void>} reload */
async function enroll(reload) {
  const { secret, uri, qr } = await call("user totp enroll", { address: me() });
  const wrong = "That code is not right. Enter the six digits that the app shows now, and check your phone's clock.";
  const result = await formDialog({
    title: "Set up your authenticator app",
    description: [
      h("p", {}, "Scan this code with an authenticator app on your phone."),
      qr && qrCode(qr),
      h("p", { class: "help" }, "Cannot scan it? ", h("a", { href: uri }, "Open the app on this device"), ", or enter this key in it:"),
      copyable(secret.replace(/.{4}(?!$)/g, "$& "), "key"),
    ],
    fields: [{ name: "code", label: "Code from the app", type: "code", required: true, placeholder: "6 digits" }],
    submit: "Turn on",
    onSubmit: ({ code }) => call("user totp confirm", { address: me(), code: code?.replace(/\s/g, "") }).catch(reword({ denied: wrong, invalid: wrong })),
  });
  if (!result)
    return;
  session().totp = true;
  await showRecoveryCodes(result);
  await reload();
}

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
          button("Turn off", () => turnOff(reload), { kind: "danger" })));
    }),
    h("p", { class: "muted" }, "Mail apps never ask for a code. To keep your password off your devices, give each one an ",
      link("app password", "app-passwords"), ".")),
};
