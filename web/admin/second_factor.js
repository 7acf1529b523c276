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
    description: ["Every role needs it in any case. If all users do, they must set it up at their next sign-in. Their mail clients are disconnected, and then need app passwords or single sign-on.",
      scope !== "cluster" && " What the cluster requires applies in addition."],
    fields: [{ name: "all", label: CHOICES.all, type: "checkbox", value: roles.includes("all") }],
    submit: "Save",
    onSubmit({ all }) {
      const chosen = all ? ["all"] : roles.filter(name => name !== "all"); // single roles count until the upgrade is finalized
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
