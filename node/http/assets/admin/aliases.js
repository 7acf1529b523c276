// Aliases and distribution lists: an alias with several members is a list.

import { Problem, call, can } from "../lib/api.js";
import { button, card, empty, loaded, page, pagedTable, row, searchBox } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { comparable } from "../lib/idn.js";
import { allRows, destroy, domainFilter, edit, muted } from "./shared.js";

/** @typedef {{address: string, targets: string[], senders: string[], send_as: string[]}} Alias */
/** @typedef {import("../lib/api.js").Data} Data */
/** @typedef {import("./shared.js").Reload} Reload */

const MEMBERS_SHOWN = 3;

/** @type {Alias} */
const NEW_ALIAS = { address: "", targets: [], senders: ["anyone"], send_as: ["members"] };

/** @type {Record<string, string>} by the keywords of `senders`, sorted */
const SENDERS = {
  "anyone": "Anyone",
  "members": "Members",
  "domain": "Users of the domain",
  "domain members": "Members and users of the domain",
  "listed": "Only the permitted senders",
};

/**
 * @param {string[]} words
 * @returns {string[]}
 */
function addressesIn(words) {
  return words.filter(word => word.includes("@"));
}

/**
 * @param {string[]} senders
 * @returns {string} a key of SENDERS
 */
function senderRule(senders) {
  return senders.filter(word => !word.includes("@")).sort().join(" ") || "listed";
}

/**
 * @param {string[]} a
 * @param {string[]} b
 * @returns {boolean}
 */
function sameSet(a, b) {
  return a.length === b.length && a.every(word => b.includes(word));
}

/**
 * Only what differs from the alias as it was loaded, so that another administrator's change to the rest is kept.
 * @param {Alias} alias
 * @param {Data} values of the form
 * @returns {Data}
 */
function changedArguments(alias, { targets, rule, permitted = [], membersSendAs, othersSendAs = [] }) {
  if (rule === "anyone" && permitted.length > 0)
    throw new Problem(400, "invalid", "Permitted senders have no effect while anyone may send. Choose who may send, or clear the list.");
  if (rule === "listed" && permitted.length === 0)
    throw new Problem(400, "invalid", "Enter at least one permitted sender.");
  const senders = [...rule === "listed" ? [] : rule.split(" "), ...permitted];
  const allowed = [...membersSendAs ? ["members"] : [], ...othersSendAs];
  const sendAs = allowed.length > 0 ? allowed : ["none"];
  const sameRules = sameSet(senders, alias.senders) && sameSet(sendAs, alias.send_as);
  return { ...!sameSet(targets, alias.targets) && { targets }, ...!sameRules && { senders, send_as: sendAs } };
}

/**
 * `alias add` would add the members to an existing alias.
 * @param {string} address
 * @returns {Promise<boolean>}
 */
async function exists(address) {
  const domain = address.slice(address.lastIndexOf("@") + 1);
  const local = (/** @type {string} */ text) => text.slice(0, text.lastIndexOf("@")).toLowerCase();
  const aliases = await allRows("alias list", "aliases", { domain }).catch(() => []); // `alias add` explains a bad domain
  return aliases.some(alias => local(alias.address) === local(address));
}

/**
 * @param {Alias} alias NEW_ALIAS to add one
 * @param {Reload} reload
 */
function editAlias(alias, reload) {
  const adding = alias === NEW_ALIAS;
  return edit({
    title: adding ? "Add an alias or list" : `Edit ${alias.address}`,
    fields: [
      adding && { name: "address", label: "Address", type: "email", required: true },
      { name: "targets", label: "Members", type: "list", required: true, value: alias.targets, help: "Who gets the mail: one local or remote address per line." },
      { name: "rule", label: "Who may send to it", type: "select", options: Object.entries(SENDERS), value: senderRule(alias.senders) },
      { name: "permitted", label: "Permitted senders", type: "list", value: addressesIn(alias.senders), help: "In addition to the choice above." },
      { name: "membersSendAs", label: "Members may send from this address", type: "checkbox", value: alias.send_as.includes("members") },
      { name: "othersSendAs", label: "Others who may send from it", type: "list", value: addressesIn(alias.send_as) },
    ],
    submit: adding ? "Add alias" : "Save",
    async onSubmit(values) {
      if (adding && await exists(values.address))
        throw new Problem(409, "exists", `${values.address} already exists. To change it, choose Edit in the list.`);
      const changes = changedArguments(alias, values);
      return Object.keys(changes).length > 0 ? call(adding ? "alias add" : "alias set", { address: values.address ?? alias.address, ...changes }) : {};
    },
    done: "Saved the alias.",
  }, reload);
}

/**
 * @param {Alias} alias
 * @param {Reload} reload
 */
function removeAlias({ address, targets }, reload) {
  return destroy({
    title: `Remove ${address}?`,
    description: `Mail for this address no longer reaches its ${count(targets.length, "member")}.`,
    submit: "Remove alias",
    action: () => call("alias remove", { address }),
    done: `Removed ${address}.`,
  }, reload);
}

/**
 * @param {string[]} addresses
 * @returns {import("../lib/dom.js").Content}
 */
function addressList(addresses) {
  const lines = addresses.map(address => h("div", {}, address));
  return lines.length > MEMBERS_SHOWN ? h("details", {}, h("summary", {}, count(lines.length, "address", "addresses")), lines) : lines;
}

/**
 * @param {Reload} reload
 * @returns {import("../lib/components.js").Column[]}
 */
function aliasColumns(reload) {
  return [
    { title: "Address", cell: alias => h("span", { class: "strong" }, alias.address) },
    { title: "Members", cell: alias => addressList(alias.targets) },
    { title: "Who may send", cell: ({ senders }) => [senderRule(senders) !== "listed" && muted(SENDERS[senderRule(senders)]), h("div", {}, addressList(addressesIn(senders)))] },
    { title: "Actions", kind: "actions", cell: item => {
      const alias = /** @type {Alias} */ (item);
      return can("alias set") && [
        button("Edit", () => editAlias(alias, reload), { small: true, label: `Edit ${alias.address}` }),
        button("Remove", () => removeAlias(alias, reload), { small: true, label: `Remove ${alias.address}` }),
      ];
    } },
  ];
}

/**
 * @param {string | undefined} domain
 * @returns {HTMLElement}
 */
function aliasesPage(domain) {
  let search = "";
  const list = loaded(reload => {
    const wanted = search.toLowerCase();
    const matches = (/** @type {Alias} */ alias) => [alias.address, ...alias.targets].some(address => address.toLowerCase().includes(wanted) || comparable(address).includes(comparable(wanted)));
    async function fetchPage(/** @type {string | undefined} */ after) {
      const result = await call("alias list", { domain, after });
      return { ...result, aliases: result.aliases.filter(matches) };
    }
    const whenEmpty = wanted ? empty("No alias matches", "The search looks at addresses and members.")
      : empty("No aliases yet", "An alias such as info@ passes its mail to one or more members.");
    return pagedTable("Aliases", aliasColumns(reload), fetchPage, "aliases", whenEmpty);
  });
  const box = searchBox("Search aliases", text => {
    search = text;
    list.reload();
  });
  const filter = domainFilter("aliases", domain, name => {
    domain = name;
    list.reload();
  });
  return page({ title: "Aliases and lists", actions: can("alias add") && button("Add alias", () => editAlias(NEW_ALIAS, list.reload), { kind: "primary" }) },
    card({}, row(box, filter), list));
}

/** @type {import("../lib/shell.js").Screen} #/aliases and #/aliases/DOMAIN */
export const aliasesScreen = { id: "aliases", title: "Aliases and lists", needs: "alias list", render: ([domain]) => aliasesPage(domain) };
