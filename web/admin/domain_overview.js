// A domain's page: usage, limits, special addresses, other names, spoofing, suspension and removal.

import { call, can } from "../lib/api.js";
import { badge, button, card, columns, facts, figures, loaded, notice, stack } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { bytes, number } from "../lib/format.js";
import { href, navigate } from "../lib/shell.js";
import { secondFactorCard } from "./second_factor.js";
import { difference } from "./entries.js";
import { actionsCard, canAs, destroy, edit, muted, networksCard, protocolsCard, report, twoLines } from "./shared.js";

/** @typedef {import("./shared.js").Reload} Reload */

/**
 * @param {Api.Row<"domain usage", "domains">} domain
 * @returns {HTMLElement}
 */
export function domainState({ state, full }) {
  return state !== "active" ? badge("Suspended", "danger") : full ? badge("Full", "warning") : badge("Active", "good");
}

/**
 * @param {Api.Row<"domain usage", "domains">} domain
 * @returns {string}
 */
export function usersOf({ users, max_users }) {
  return max_users ? `${number(users)} of ${number(max_users)}` : number(users);
}

/**
 * @param {Api.Domain} domain
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function limitsCard(domain, reload) {
  const change = () => edit({
    title: `Limits of ${domain.name}`,
    description: "An empty field means no limit. A limit below the present usage deletes nothing.",
    fields: [
      { name: "quota", label: "Storage for all users", type: "size", value: domain.quota || undefined, help: "Such as 50 GB." },
      { name: "user_quota", label: "Quota of new users", type: "size", value: domain.user_quota || undefined },
      { name: "max_users", label: "Number of users", type: "number", value: domain.max_users || undefined },
      { name: "rate", label: "Remote recipients per hour", type: "number", value: domain.rate || undefined },
    ],
    submit: "Save",
    onSubmit: values => call("domain limit", { name: domain.name, ...Object.fromEntries(Object.entries(values).map(([key, value]) => [key, value ?? 0])) }),
    done: "Saved the limits.",
  }, reload);
  return card({ title: "Limits", actions: canAs("domain limit", "administrator") && button("Change", change, { small: true, label: "Change limits" }) }, facts([
    ["Storage", domain.quota ? bytes(domain.quota) : muted("No limit")],
    ["Quota of new users", domain.user_quota ? bytes(domain.user_quota) : muted("No limit")],
    ["Users", domain.max_users ? number(domain.max_users) : muted("No limit")],
    ["Sending", domain.rate ? [`${number(domain.rate)} recipients per hour`, muted(` (${number(domain.sent ?? 0)} used)`)] : muted("No limit")],
  ]));
}

/**
 * @param {Api.Domain} domain
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function addressesCard({ name, postmaster, catch_all }, reload) {
  const setPostmaster = () => edit({
    title: `Postmaster of ${name}`,
    description: postmaster.length > 1 && `This replaces all of ${postmaster.join(", ")}. To keep several, edit the alias instead.`,
    fields: [{ name: "address", label: `Who gets the mail for postmaster@${name}`, type: "email", value: postmaster[0], help: "Empty: the default of the cluster." }],
    submit: "Save",
    onSubmit: ({ address = "default" }) => call("domain postmaster", { name, address }),
    done: "Saved the postmaster.",
  }, reload);
  const setCatchAll = () => edit({
    title: `Catch-all of ${name}`,
    fields: [{ name: "address", label: "Who gets the mail for unknown addresses", type: "email", value: catch_all, help: "Empty: such mail is rejected." }],
    submit: "Save",
    onSubmit: ({ address = "none" }) => call("domain add", { name, catch_all: address }),
    done: "Saved the catch-all.",
  }, reload);
  return card({ title: "Special addresses" },
    h("div", { class: "action" }, h("div", {}, twoLines("Postmaster", postmaster.join(", ") || "The default of the cluster")),
      can("domain postmaster") && button("Change", setPostmaster, { small: true, label: "Change postmaster" })),
    h("div", { class: "action" }, h("div", {}, twoLines("Catch-all", catch_all || "None: mail for unknown addresses is rejected")),
      can("domain add") && button("Change", setCatchAll, { small: true, label: "Change catch-all" })));
}

/**
 * @param {Api.Domain} domain
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function domainAliasesCard(domain, reload) {
  const add = () => edit({
    title: `Add an alias of ${domain.name}`,
    fields: [{ name: "name", label: "Domain alias", type: "email", required: true, placeholder: "example.net" }],
    submit: "Add",
    onSubmit: ({ name }) => call("domain alias add", { name, domain: domain.name }),
    done: "Added the domain alias.",
  }, reload);
  const remove = (/** @type {string} */ name) => destroy({
    title: `Stop accepting mail for ${name}?`,
    description: "Its DKIM keys are deleted. Users and their mail are not affected.",
    submit: "Remove domain alias",
    preview: ["domain alias remove", { name }],
    action: () => call("domain alias remove", { name }),
    done: `Removed ${name}.`,
  }, reload);
  /** @type {string[]} */
  const names = domain.domain_aliases;
  const actions = can("domain alias add") && button("Add", add, { small: true, label: "Add domain alias" });
  return card({ title: "Domain aliases", description: "Other names at which all addresses of this domain also exist.", actions },
    names.length === 0 && muted("None"),
    names.map(name => h("div", { class: "action" }, h("a", { href: href("domains", name, "dns") }, name),
      can("domain alias remove") && button("Remove", () => remove(name), { small: true, label: `Remove ${name}` }))));
}

const SENDER_POLICIES = {
  "domain spoofing": {
    title: "Forged mail", noun: "forged mail", description: "Outside mail in this domain's name that passes neither SPF nor DKIM for it.",
    actions: { default: "The default of the cluster", junk: "Deliver to Junk", reject: "Reject", off: "Only apply the DMARC policy" },
    help: "Services that send in this domain's name: their own domains or envelope senders, which must pass SPF or DKIM, or their networks.",
  },
  "domain impostors": {
    title: "Impostors", noun: "impostors", description: "Outside mail under a colleague's name, or from a look-alike domain.",
    actions: { default: "The default of the cluster", warn: "Warn in webmail", subject: "Tag the subject", junk: "Deliver to Junk", off: "Do nothing" },
    help: "Colleagues' outside addresses, and the domains of services that write under their names.",
  },
};

/**
 * @param {keyof typeof SENDER_POLICIES} operation
 * @param {string} scope
 * @returns {HTMLElement | false}
 */
function senderPolicyCard(operation, scope) {
  const { title, noun, description, actions: labels, help } = SENDER_POLICIES[operation];
  const show = /** @type {const} */ (`${operation} show`);
  if (!can(show))
    return false;
  const area = loaded(async () => {
    const { action, effective, except } = await call(show, { scope });
    return facts([
      ["Action", [new Map(Object.entries(labels)).get(effective), action === "default" && muted(" (default)")]],
      ["Exceptions", except.join(", ") || muted("None")],
    ]);
  });
  async function change() {
    const { action, except } = await call(show, { scope });
    await edit({
      title: `${title} ${operation === "domain spoofing" ? "from" : "of"} ${scope}`,
      fields: [
        { name: "action", label: "Action", type: "select", value: action, options: Object.entries(labels) },
        { name: "except", label: "Exceptions", type: "list", value: except, help },
      ],
      submit: "Save",
      onSubmit(values) {
        const [added, removed] = difference(except, values.except ?? []);
        return call(operation, { scope, action: values.action, add_except: added, remove_except: removed });
      },
      done: `Saved the action for ${noun}.`,
    }, area.reload);
  }
  const actions = canAs(operation, "domain-administrator") && button("Change", change, { small: true, label: `Change the action for ${noun}` });
  return card({ title, description, actions }, area);
}

/**
 * @param {Api.Domain} domain
 * @param {Reload} reload
 * @returns {HTMLElement | false}
 */
function suspendOrRemoveCard({ name, state }, reload) {
  const suspend = () => edit({
    title: `Suspend ${name}?`,
    description: "Its users can no longer log in or send. Nothing is deleted.",
    fields: [{ name: "defer_mail", label: "Also reject incoming mail temporarily", type: "checkbox", help: "Senders give up after some days." }],
    submit: "Suspend",
    kind: "danger",
    preview: ["domain suspend", { name }],
    onSubmit: values => call("domain suspend", { name, ...values }),
    done: `Suspended ${name}.`,
  }, reload);
  const resume = async () => report(await call("domain resume", { name }), `${name} is active again.`, reload);
  const remove = () => destroy({
    title: `Remove ${name}?`,
    description: "The cluster stops accepting mail for it. Remove its users, aliases and domain aliases first. This cannot be undone.",
    typeToConfirm: name,
    submit: "Remove domain",
    action: () => call("domain remove", { name }),
    done: `Removed ${name}.`,
  }, () => navigate("domains"));
  return actionsCard("Suspend or remove", [
    can("domain suspend") && state === "active" && ["Stop all logins and sending.", button("Suspend domain", suspend, { small: true })],
    can("domain resume") && state !== "active" && ["Allow logins and sending again.", button("Resume domain", resume, { small: true })],
    can("domain remove") && ["Stop accepting its mail.", button("Remove domain", remove, { kind: "danger", small: true })],
  ]);
}

/**
 * @param {string} name
 * @returns {HTMLElement}
 */
export function overviewTab(name) {
  return loaded(async reload => {
    const domain = await call("domain show", { name });
    const mail = domain.state === "suspended" ? "still delivered" : "rejected temporarily";
    return [
      domain.name !== name && notice("neutral", `${name} is a name of the domain ${domain.name}, which is shown here.`),
      domain.state !== "active" && notice("warning", `This domain is suspended: its users cannot log in or send. Incoming mail is ${mail}.`),
      domain.full && notice("warning", "This domain has reached its storage limit, so its users receive no new mail."),
      figures([
        ["Users", h("a", { "href": href("users", domain.name), "aria-label": `${usersOf(domain)} users` }, usersOf(domain))],
        ["Aliases", h("a", { "href": href("aliases", domain.name), "aria-label": `${number(domain.aliases)} aliases` }, number(domain.aliases))],
        ["Messages", number(domain.messages)],
        ["Storage", [bytes(domain.used), domain.quota > 0 && h("small", {}, ` of ${bytes(domain.quota)}`)]],
      ]),
      columns(
        stack(limitsCard(domain, reload), protocolsCard("domain protocols", { name: domain.name }, canAs("domain protocols", "administrator")),
          senderPolicyCard("domain spoofing", domain.name), senderPolicyCard("domain impostors", domain.name)),
        stack(addressesCard(domain, reload), domainAliasesCard(domain, reload), secondFactorCard(domain.name),
          networksCard("domain networks", { name: domain.name }, canAs("domain networks", "administrator")), suspendOrRemoveCard(domain, reload))),
    ];
  });
}
