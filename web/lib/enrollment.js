// Setting up the user's own authenticator app: in self-service, and after a login that requires one.

import { call, request, reword, session, setSession } from "./api.js";
import { createAppPassword } from "./app_password.js";
import { button, copyable, notice, row } from "./components.js";
import { dialog, formDialog, inform } from "./dialogs.js";
import { h, svg } from "./dom.js";
import { t, tNodes } from "./i18n.js";

const QUIET_ZONE = 4; // modules of white around a QR code (ISO/IEC 18004)

/**
 * Black on white in both color schemes, because some scanners cannot read inverted codes.
 * @param {string[]} rows of "0" and "1"
 * @returns {SVGElement}
 */
function qrCode(rows) {
  const size = rows.length + 2 * QUIET_ZONE;
  const path = rows.flatMap((line, y) =>
    [...line.matchAll(/1+/g)].map(run => `M${run.index + QUIET_ZONE} ${y + QUIET_ZONE}h${run[0].length}v1h-${run[0].length}z`));
  return svg("svg", { class: "qr", viewBox: `0 0 ${size} ${size}`, role: "img", "aria-label": t("QR code for your authenticator app"), "shape-rendering": "crispEdges" },
    svg("rect", { width: size, height: size, fill: "#fff" }), svg("path", { d: path.join(""), fill: "#000" }));
}

/**
 * @param {Api.Result<"user totp confirm">} result
 * @returns {Promise<void>}
 */
export function showRecoveryCodes(result) {
  const text = result.recovery_codes.map(item => item.code).join("\n");
  const file = `data:text/plain;charset=utf-8,${encodeURIComponent(`${t("Recovery codes for {address}", { address: session().address })}\n\n${text}\n`)}`;
  return inform(t("Save your recovery codes"),
    h("p", {}, t("If you lose your phone, each of these codes lets you sign in once. Keep them somewhere safe: you cannot see them again.")),
    copyable(text, t("recovery codes")),
    h("p", {}, h("a", { href: file, download: "recovery-codes.txt" }, t("Download as a file"))));
}

/** @returns {Promise<void>} */
function connectDevices() {
  return dialog(t("Connect your devices"), close => [
    h("p", {}, t("Create an app password for each phone, computer or scanner that uses your mail or calendar. Webmail does not need one.")),
    h("p", { class: "muted" }, t("You can also do this later, under App passwords in your account settings.")),
    row(button(t("New app password"), () => createAppPassword(), { kind: "primary" }), button(t("Done"), close)),
  ]);
}

/** @param {() => Promise<void>} then runs unless the user cancels */
export async function enroll(then) {
  const isFirst = !session().totp;
  const { secret, uri, qr } = await call("user totp enroll", { address: session().address });
  const wrong = t("That code is not right. Enter the six digits that the app shows now, and check your phone's clock.");
  /** @type {Api.Result<"user totp confirm"> | undefined} */
  const result = await formDialog({
    title: t("Set up your authenticator app"),
    description: [
      isFirst && notice("warning", t("Once this is on, mail and calendar apps no longer accept your own password. You then give each device an app password.")),
      h("p", {}, t("Scan this code with an authenticator app on your phone.")),
      qr && qrCode(qr),
      h("p", { class: "help" }, tNodes("Cannot scan it? {open}, or enter this key in it:", { open: h("a", { href: uri }, t("Open the app on this device")) })),
      copyable(secret.replace(/.{4}(?!$)/g, "$& "), t("key")),
    ],
    fields: [{ name: "code", label: t("Code from the app"), type: "code", required: true, placeholder: t("6 digits") }],
    submit: t("Turn on"),
    onSubmit: ({ code }) => call("user totp confirm", { address: session().address, code: code?.replace(/\s/g, "") }).catch(reword({ denied: wrong, invalid: wrong })),
  });
  if (!result)
    return;
  session().totp = true;
  await showRecoveryCodes(result);
  if (isFirst) {
    setSession(await request({ method: "GET", path: "/session" })); // a login that had to enroll gains its operations
    await connectDevices();
  }
  await then();
}

/**
 * @param {() => Promise<void>} onEnrolled
 * @param {() => Promise<void>} signOut
 * @returns {HTMLElement}
 */
export function enrollmentPage(onEnrolled, signOut) {
  return h("main", { class: "entry" }, h("div", { class: "card" },
    h("h1", {}, t("Set up two-step verification")),
    h("p", {}, t("Your organization requires a code from your phone when {address} signs in.", { address: session().address })),
    h("p", {}, t("You need an authenticator app, such as Google Authenticator, Microsoft Authenticator or a password manager.")),
    h("p", { class: "muted" }, t("Once this is on, mail and calendar apps no longer accept your own password. You then give each device an app password.")),
    row(button(t("Set up"), () => enroll(onEnrolled), { kind: "primary" }), button(t("Sign out"), signOut))));
}
