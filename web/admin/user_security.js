// A user's page: password, second factor, app passwords, protocols, and securing a stolen account.

import { call, can } from "../lib/api.js";
import { badge, button, card, columns, copyable, empty, facts, loaded, notesOf, notice, row, stack, table } from "../lib/components.js";
import { bullets, credentialNames } from "../lib/credentials.js";
import { confirmAction, formDialog, inform } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { count, number, time } from "../lib/format.js";
import { PROTOCOLS, actionsCard, canAs, destroy, muted, networksCard, protocolsCard, report } from "./shared.js";

/** @typedef {import("./shared.js").Reload} Reload */

/** @type {import("../lib/forms.js").Field[]} */
export const NEW_PASSWORD_FIELDS = [
  { name: "password", label: "Password", type: "password", required: true },
  { name: "again", label: "Repeat the password", type: "password", required: true, repeats: "password" },
];

/**
 * @param {string} title
 * @param {Api.Result<"user invite">} link the result of "user invite" or "user reset-link"
 */
export function showLink(title, link) {
  return inform(title,
    h("p", {}, `Give this link to the owner of ${link.address}. Anyone who has it can set the password.`),
    copyable(link.url ?? location.origin + link.path, "link"),
    h("p", { class: "help" }, `It works once, until ${time(link.expires_ms)}, and is not shown again.`));
}

/**
 * @param {string} address
 * @param {Reload} reload
 */
async function changePassword(address, reload) {
  /** @type {Api.Result<"user passwd"> | undefined} */
  const result = await formDialog({
    title: `Set the password of ${address}`,
    description: "This closes the user's sessions, and permanently revokes their app passwords.",
    fields: NEW_PASSWORD_FIELDS,
    submit: "Set password",
    onSubmit: values => call("user passwd", { address, ...values }, { confirmed: true }),
  });
  const valid = result?.still_valid ? credentialNames(result.still_valid) : [];
  await report(result && { ...result, notes: result.unreached.length || result.one_zone ? result.notes : [] }, "Changed the password.", reload);
  if (valid.length)
    await destroy({
      title: "Revoke the user's other credentials?",
      description: [h("p", {}, "The new password does not end these:"), bullets(valid)],
      submit: "Revoke them",
      action: () => call("user credentials revoke", { address }),
      done: "Revoked the credentials.",
    }, reload);
}

/**
 * @param {string} address
 * @param {Reload} reload
 */
async function secure(address, reload) {
  /** @type {Api.Result<"user secure"> | undefined} */
  const result = await confirmAction({
    title: `Secure ${address}?`,
    description: "This locks the user, and revokes the password, two-step verification and all other credentials. " +
      "It also removes the forward, the out-of-office reply, signatures, sender rules and the mailbox rights that the user gave, " +
      "deactivates the filter scripts and holds queued mail. No mail is deleted. The credentials cannot be brought back.",
    submit: "Secure",
    action: () => call("user secure", { address }),
  });
  if (!result)
    return;
  const done = [
    "Locked the user, and closed their sessions and web logins",
    result.password && "Replaced the password",
    ...credentialNames({ ...result, other_api_tokens: 0 }).map(name => `Revoked: ${name}`),
    result.link && "Revoked the one-time link",
    result.second_factor && "Turned off two-step verification",
    result.forward.length > 0 && `Removed the forward to ${result.forward.join(", ")}`,
    result.identity_targets?.length > 0 && `Removed ${result.identity_targets.join(", ")} from the Bcc and Reply-To of identities`,
    result.script && `Deactivated the filter script ${result.script}`,
    ...(result.removed ?? []).map(({ kind, name, value }) =>
      `Removed the ${kind.replace("-", " ")} ${name}${value && `: ${value}`}`),
    ...(result.found_earlier ?? []).map(({ kind, name, value }) =>
      `An earlier run found the ${kind.replace("-", " ")} ${name}${value && `: ${value}`}`),
    result.truncated && "Removed more than is listed here",
    `Put ${count(result.held_messages, "queued message")} on hold`,
  ];
  await inform(`Secured ${address}`, bullets(done.flatMap(text => text || [])),
    result.unreached.length > 0 && notice("warning", `Sessions may stay open for a moment on ${result.unreached.join(", ")}.`),
    result.one_zone && notice("warning", "This is stored in one zone only. If that zone is lost before a second one has caught up, secure the account again."),
    h("p", { class: "strong" }, "Left to do"), bullets(result.todo.map(item => item.text)));
  await reload();
}

/**
 * @param {Api.User} user
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function passwordCard({ address, source }, reload) {
  if (source === "directory")
    return card({ title: "Password", description: "The LDAP directory checks this user's password. Change it there." });
  const resetLink = async () => showLink("Reset link", await call("user reset-link", { address }));
  const description = can("user reset-link") ? "With a reset link, the user chooses a new password that you never see." : "Stored in this cluster, as a hash.";
  return card({ title: "Password", description }, can("user passwd") && row(
    can("user reset-link") && button("Create reset link", resetLink, { small: true }),
    button("Set password", () => changePassword(address, reload), { small: true })));
}

/**
 * @param {string} address
 * @returns {HTMLElement}
 */
function secondFactorCard(address) {
  return card({ title: "Two-step verification", description: "Users turn it on in self-service." }, loaded(async reload => {
    const totp = await call("user totp show", { address });
    const remove = () => destroy({
      title: `Turn off two-step verification for ${address}?`,
      description: "The password alone then opens the user's mail. Make sure that the request really comes from this user. This cannot be undone.",
      submit: "Turn off",
      action: () => call("user totp remove", { address }),
      done: "Turned off two-step verification.",
    }, reload);
    return [
      facts([
        ["State", totp.enabled ? badge("On", "good") : badge("Off")],
        ["Last used", time(totp.last_used_ms)],
        totp.enabled && ["Recovery codes", `${number(totp.recovery_codes_left)} left`],
        totp.failures > 0 && ["Wrong codes", `${number(totp.failures)} in a row`],
      ]),
      totp.enabled && canAs("user totp remove", "helpdesk") && row(button("Turn off", remove, { kind: "danger", small: true })),
    ];
  }));
}

/**
 * @param {string} address
 * @param {Reload} reload
 */
async function addAppPassword(address, reload) {
  /** @type {Api.Result<"user app-password add"> | undefined} */
  const result = await formDialog({
    title: "Add an app password",
    fields: [
      { name: "name", label: "Device or program", required: true },
      { name: "protocol", label: "Valid for", type: "select", options: [["", "All protocols"], ...Object.entries(PROTOCOLS)] },
      { name: "networks", label: "Only from these networks", placeholder: "192.0.2.0/24, 2001:db8::/48" },
      { name: "expires", label: "Expires", type: "select", options: [["", "Never"], ["30d", "In 30 days"], ["90d", "In 90 days"], ["365d", "In a year"]] },
    ],
    submit: "Add",
    onSubmit: ({ name, protocol, networks, expires }) =>
      call("user app-password add", { address, name, protocols: protocol && [protocol], networks: networks && [networks], expires }),
  });
  if (!result)
    return;
  await inform(`App password for ${result.name}`, notesOf(result), h("p", {}, "Copy the password now. It is not shown again."), copyable(result.password, "password"));
  await reload();
}

/**
 * @param {string} address
 * @returns {HTMLElement}
 */
function appPasswordsCard(address) {
  const area = loaded(async reload => {
    const revoke = (/** @type {string} */ name) => destroy({
      title: `Revoke the app password ${name}?`,
      description: "Mail clients that use it are disconnected. This cannot be undone.",
      submit: "Revoke",
      action: () => call("user app-password remove", { address, name }),
      done: "Revoked the app password.",
    }, reload);
    return table("App passwords", [
      { title: "Name", cell: item => [item.name, " ", item.state === "expired" && badge("Expired", "warning")] },
      { title: "Protocols", cell: item => item.protocols.map(name => PROTOCOLS[name]).join(", ") + (item.networks[0] === "any" ? "" : ` (only from ${item.networks.join(", ")})`) },
      { title: "Last used", cell: item => time(item.last_used_ms) || muted("Never"), kind: "nowrap" },
      { title: "Expires", cell: item => time(item.expires_ms) || muted("Never"), kind: "nowrap" },
      { title: "Actions", kind: "actions", cell: ({ name }) =>
        canAs("user app-password remove", "helpdesk") && button("Revoke", () => revoke(name), { small: true, label: `Revoke ${name}` }) },
    ], (await call("user app-password list", { address })).app_passwords, empty("No app passwords"));
  });
  const add = canAs("user app-password add", "domain-administrator") && button("Add app password", () => addAppPassword(address, area.reload), { small: true });
  return card({ title: "App passwords", description: "Separate passwords for single devices and programs.", actions: add }, area);
}

/**
 * @param {Api.User} user
 * @param {Reload} reload
 * @returns {import("../lib/dom.js").Content}
 */
export function securityTab(user, reload) {
  const { address } = user;
  if (user.kind === "shared")
    return card({}, empty("No credentials", "Nobody can log in to a shared mailbox. Its members use their own."));
  return [
    columns(stack(passwordCard(user, reload), secondFactorCard(address), networksCard("user networks", { address }, canAs("user networks", "domain-administrator"))),
      protocolsCard("user protocols", { address }, canAs("user protocols", "domain-administrator"))),
    appPasswordsCard(address),
    actionsCard("Stolen account", [
      can("user secure") && ["Lock the user, and end all access.", button("Secure account", () => secure(address, reload), { kind: "danger", small: true })],
    ]),
  ];
}
