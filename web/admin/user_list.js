// The table of users, with its search, filters and sort orders.

import { Problem, call, can } from "../lib/api.js";
import { card, empty, loaded, pagedTable, row, searchBox } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { count, number } from "../lib/format.js";
import { domainFilter } from "./shared.js";
import { UserSelection } from "./user_selection.js";

/** @typedef {import("../lib/components.js").Column<Api.ListedUser>} Column */
/** @typedef {[string, Api.Args<"user list">][]} Choices each with its arguments of "user list" */

const PAGE_SIZE = 50;
const LIMIT_MAX = 1000; // of "user list"

/** @type {Choices} */
const FILTERS = [
  ["All accounts", {}],
  ["Active", { state: "active" }],
  ["Sending suspended", { state: "no-sending", kind: "user" }],
  ["Locked", { state: "no-login", kind: "user" }],
  ["Locked, mail refused", { state: "locked", kind: "user" }],
  ["Shared mailboxes", { kind: "shared" }],
  ["Leavers", { kind: "leaver" }],
  ["Quota 80% full", { full: 80 }],
  ["Quota full", { full: 100 }],
  ["No login for 30 days", { idle: 30, kind: "user" }],
  ["No login for 180 days", { idle: 180, kind: "user" }],
  ["Required second factor missing", { totp: "missing" }],
];

/** @type {Choices} */
const ORDERS = [
  ["Address, A to Z", {}],
  ["Address, Z to A", { sort: "address", reverse: true }],
  ["Largest first", { sort: "size" }],
  ["Smallest first", { sort: "size", reverse: true }],
  ["Latest login first", { sort: "last-login" }],
  ["Oldest login first", { sort: "last-login", reverse: true }],
];

/**
 * @param {string} label
 * @param {Choices} choices
 * @param {(args: Api.Args<"user list">) => void} onChange
 * @returns {HTMLElement}
 */
function chooser(label, choices, onChange) {
  const select = h("select", { "class": "filter", "aria-label": label }, choices.map(([text]) => h("option", {}, text)));
  select.addEventListener("change", () => onChange(choices[select.selectedIndex][1]));
  return select;
}

/**
 * A sorted list has no cursor, so each further page asks for a longer list.
 * @param {Api.Args<"user list">} query
 * @param {HTMLElement} caption gets the number of users
 * @returns {() => Promise<{users: Api.ListedUser[], after?: string}>}
 */
function sortedPages(query, caption) {
  const shown = new Set();
  let limit = 0;
  return async () => {
    const wanted = Math.min(Math.max(2 * limit, PAGE_SIZE), LIMIT_MAX);
    const { users, total = 0 } = await call("user list", { sort: "address", ...query, limit: wanted });
    const added = users.filter(user => !shown.has(user.address));
    for (const user of added)
      shown.add(user.address);
    limit = wanted;
    fill(caption, total > 0 && `${total > limit ? `The first ${number(limit)} of ` : ""}${count(total, "account")}`);
    return { users: added, after: total > limit && limit < LIMIT_MAX ? String(limit) : undefined };
  };
}

/**
 * @param {Api.Args<"user list">} query
 * @returns {Promise<Api.ListedUser[]>}
 */
async function allMatching(query) {
  const { users, total = 0 } = await call("user list", { ...query, sort: "address", limit: LIMIT_MAX });
  if (total > LIMIT_MAX)
    throw new Problem(0, "toobig", `${number(total)} users match, but you can select at most ${number(LIMIT_MAX)} at once.`, "Narrow the search or the filter.");
  return users;
}

/**
 * @param {Column[]} definitions
 * @param {string | undefined} domain
 * @param {(domain: string | undefined) => void} onDomain
 * @returns {HTMLElement}
 */
export function userList(definitions, domain, onDomain) {
  /** @type {{domain?: string, search?: string, filter: Api.Args<"user list">, order: Api.Args<"user list">}} */
  const view = { domain, filter: {}, order: {} };
  const query = () => ({ domain: view.domain, search: view.search, ...view.filter });
  const selection = new UserSelection(() => allMatching(query()), () => list.reload());
  /** @type {Column[]} */
  const checkboxes = selection.offered ? [{ title: "Selected", kind: "select", cell: user => selection.checkbox(user) }] : [];
  const list = loaded(async () => {
    const filtered = Object.keys(view.filter).length > 0;
    const args = { ...query(), ...view.order };
    const caption = h("p", { class: "help" });
    const pages = filtered || view.order.sort ? sortedPages(args, caption) : (/** @type {string | undefined} */ after) => call("user list", { ...args, limit: PAGE_SIZE, after });
    const whenEmpty = filtered || view.search ? empty("No user matches", view.search && "The search looks at addresses and display names.")
      : empty("No users yet", can("user add") && "Add or invite the first one.");
    return [await pagedTable("Users", [...checkboxes, ...definitions], pages, "users", whenEmpty), caption];
  });
  /** @param {Partial<typeof view>} changes */
  function show(changes) {
    Object.assign(view, changes);
    onDomain(view.domain);
    list.reload();
  }
  return h("div", { class: "user-list" }, card({},
    row(searchBox("Search users", text => show({ search: text || undefined })), domainFilter("users", domain, name => show({ domain: name })),
      chooser("Show", FILTERS, filter => show({ filter })), chooser("Sort", ORDERS, order => show({ order }))),
    selection.bar, list));
}
