// Who may use the console and the API: roles and API tokens.

import { call, can, session } from "../lib/api.js";
import { badge, button, card, copyable, empty, loaded, page, pagedTable, table } from "../lib/components.js";
import { formDialog, inform } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { href } from "../lib/shell.js";
import { secondFactorCard } from "./second_factor.js";
import { ROLES, canAs, destroy, edit, muted, twoLines } from "./shared.js";

/** @typedef {import("./shared.js").Reload} Reload */

/** @type {Record<string, string>} */
const ROLE_HELP = {
  "auditor": "looks at everything but mail and secrets, and changes nothing.",
  "helpdesk": "resets passwords, locks and unlocks users, and traces mail.",
  "domain-administrator": "manages the users, aliases and mail of some domains.",
  "administrator": "may do everything.",
};

/** @type {import("../lib/components.js").Column<{role: string, domains: string[] | null}>[]} */
const ROLE_COLUMNS = [
  { title: "Role", cell: item => ROLES[/** @type {keyof typeof ROLES} */ (item.role)] },
  { title: "Domains", cell: item => item.domains ? item.domains.join(", ") || muted("None (removed)") : muted("All") },
];

/**
 * @param {Partial<Api.Row<"role list", "roles">>} current
 * @returns {import("../lib/forms.js").Field[]}
 */
function roleFields({ role = "auditor", domains = session().domains }) {
  const options = Object.entries(ROLES).filter(([key]) => canAs("role grant", /** @type {keyof typeof ROLES} */ (key)));
  const confined = session().domains !== null;
  return [
    { name: "role", label: "Role", type: "select", options, value: role,
      help: options.map(([key, title]) => h("span", { class: "line" }, h("strong", {}, title), ` ${ROLE_HELP[key]}`)) },
    { name: "domain", label: "Domains", type: "list", value: domains, required: confined,
      help: confined ? "One per line." : "One per line. Empty: all domains. A domain administrator needs at least one." },
  ];
}

/**
 * @param {Partial<Api.Row<"role list", "roles">>} holder empty for a new one
 * @param {Reload} reload
 */
function grantRole(holder, reload) {
  return edit({
    title: holder.address ? `Role of ${holder.address}` : "Grant a role",
    fields: [!holder.address && { name: "address", label: "User", type: "email", required: true }, ...roleFields(holder)],
    submit: "Grant role",
    onSubmit: values => call("role grant", { address: holder.address, ...values }),
    done: "Granted the role.",
  }, reload);
}

/** @returns {HTMLElement} */
function rolesCard() {
  const area = loaded(reload => {
    const revoke = (/** @type {string} */ address) => destroy({
      title: `Revoke the role of ${address}?`,
      description: address === session().address ? "This is your own role. You lose access to this console at once. If you are the last administrator, only mailctl on a node can appoint another."
        : "The user keeps their mail and self-service. Their personal API tokens end for good.",
      submit: "Revoke role",
      action: () => call("role revoke", { address }),
      done: "Revoked the role.",
    }, address === session().address ? () => location.reload() : reload);
    return pagedTable("Roles", [
      { title: "User", cell: (/** @type {Api.Row<"role list", "roles">} */ { address }) => h("a", { href: href("users", address) }, address) },
      ...ROLE_COLUMNS,
      { title: "Actions", kind: "actions", cell: holder => can("role grant") && (session().role === "administrator" || holder.role !== session().role) && [
        button("Change", () => grantRole(holder, reload), { small: true, label: `Change the role of ${holder.address}` }),
        button("Revoke", () => revoke(holder.address), { small: true, label: `Revoke the role of ${holder.address}` }),
      ] },
    ], after => call("role list", { after }), "roles", empty("No user has a role"));
  });
  const actions = can("role grant") && button("Grant role", () => grantRole({}, area.reload), { small: true });
  return card({ title: "Roles", description: "Users who may sign in to this console.", actions }, area);
}

/** @param {Reload} reload */
async function addToken(reload) {
  /** @type {Api.Result<"token add"> | undefined} */
  const result = await formDialog({
    title: "Create an API token",
    fields: [
      { name: "name", label: "Name", required: true, help: "What the token is for. The audit log shows this name." },
      ...roleFields({}),
      { name: "program", label: "For a program", type: "checkbox",
        help: "It then outlives your role and account. A personal token is paused by your lock, and ends with your role." },
      { name: "expires", label: "Expires", type: "select", value: "90d",
        options: [["1d", "In a day"], ["30d", "In 30 days"], ["90d", "In 90 days"], ["365d", "In a year"], ["never", "Never"]] },
    ],
    submit: "Create token",
    onSubmit: values => call("token add", values),
  });
  if (!result)
    return;
  await inform(`Token ${result.name}`, h("p", {}, "Copy the token now. It is not shown again."), copyable(result.token, "token"));
  await reload();
}

/** @returns {HTMLElement} */
function tokensCard() {
  const area = loaded(async reload => {
    const revoke = (/** @type {string} */ name) => destroy({
      title: `Revoke the token ${name}?`,
      description: "Programs that use it stop working at once. This cannot be undone.",
      submit: "Revoke token",
      action: () => call("token remove", { name }),
      done: "Revoked the token.",
    }, reload);
    const handOver = (/** @type {string} */ name) => destroy({
      title: `Make ${name} a program's token?`,
      description: "It keeps its secret, and no longer stops with the lock, role or account of the user who created it.",
      submit: "Make it a program's",
      action: () => call("token set", { name, program: true }),
      done: "The token is now a program's.",
    }, reload);
    return table("API tokens", [
      { title: "Name", cell: token => twoLines(token.name, token.created_by && `Created by ${token.created_by}`) },
      { title: "For", cell: token => [token.kind === "program" ? "A program" : token.owner ?? muted("A former user"), " ",
        token.state === "paused" && badge("Paused", "warning"), token.state === "ended" && badge("Ended", "warning")] },
      ...ROLE_COLUMNS,
      { title: "Expires", kind: "nowrap", cell: token => token.state === "expired" ? badge("Expired", "warning") : time(token.expires_ms) || muted("Never") },
      { title: "Actions", kind: "actions", cell: ({ name, kind, state }) => [
        can("token set") && kind === "personal" && state !== "ended" &&
          button("For a program", () => handOver(name), { small: true, label: `For a program: ${name}` }),
        can("token remove") && button("Revoke", () => revoke(name), { small: true, label: `Revoke the token ${name}` }),
      ] },
    ], (await call("token list")).tokens, empty("No API tokens"));
  });
  const actions = can("token add") && button("Create token", () => addToken(area.reload), { small: true });
  return card({ title: "API tokens", description: ["For scripts, and for ", h("code", {}, "mailctl --server"), " on another machine."], actions }, area);
}

/** @type {import("../lib/shell.js").Screen} */
export const accessScreen = {
  id: "access",
  title: "Roles and tokens",
  needs: "role list",
  render: () => page({ title: "Roles and tokens" }, rolesCard(), session().domains === null && secondFactorCard("cluster"),
    can("token list") && tokensCard()),
};
