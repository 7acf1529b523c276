// Of whom a second factor is required, and who lacks one.

import { call } from "../lib/api.js";
import { button, card, empty, facts, loaded, pagedTable } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { href } from "../lib/shell.js";
import { ROLES, canAs, edit, muted, twoLines } from "./shared.js";

const PAGE_SIZE = 10;

/** @type {Record<string, string>} */
const CHOICES = { all: "All users", ...ROLES };

/**
 * @param {string} scope
 * @param {import("./shared.js").Reload} reload
 */
async function change(scope, reload) {
  const { roles } = await call("user totp policy show", { scope });
  await edit({
    title: "Require two-step verification",
    description: ["These users must set it up at their next sign-in, which may include you. Their mail clients are disconnected, and then need app passwords or single sign-on.",
      scope !== "cluster" && " What the cluster requires applies in addition."],
    fields: Object.entries(CHOICES).map(([name, label]) => ({ name, label, type: "checkbox", value: roles.includes(name) })),
    submit: "Save",
    onSubmit(values) {
      const chosen = Object.keys(CHOICES).filter(name => values[name]);
      return call("user totp policy", { scope, roles: chosen.length ? chosen : ["none"] });
    },
    done: "Saved the requirement.",
  }, reload);
}

/**
 * @param {string} scope a domain, or "cluster"
 * @returns {HTMLElement}
 */
export function secondFactorCard(scope) {
  const domain = scope === "cluster" ? undefined : scope;
  const area = loaded(async () => {
    /** @type {string[]} */
    const effective = (await call("user totp policy show", { scope })).effective;
    return [
      facts([[domain ? "Required of" : "The cluster requires it of", effective.map(name => CHOICES[name]).join(", ") || muted("No one")]]),
      await pagedTable("Users who have yet to set it up", [
        { title: "Yet to set it up", cell: user => twoLines(h("a", { href: href("users", user.address) }, user.address), user.name) },
      ], after => call("user list", { domain, totp: "missing", limit: PAGE_SIZE, after }), "users", empty("No one has yet to set it up")),
    ];
  });
  const actions = canAs("user totp policy", "administrator") &&
    button("Change", () => change(scope, area.reload), { small: true, label: "Change who needs two-step verification" });
  return card({ title: "Two-step verification", actions }, area);
}
