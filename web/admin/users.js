// The list of users, and the frame of a user's page.

import { call, can, session } from "../lib/api.js";
import { button, loaded, notice, page, tabs } from "../lib/components.js";
import { formDialog } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { href, navigate } from "../lib/shell.js";
import { removedUsersPage } from "./removed_users.js";
import { userList } from "./user_list.js";
import { muted, report, storage, twoLines } from "./shared.js";
import { addSharedMailbox } from "./shared_mailbox.js";
import { accessTab } from "./user_access.js";
import { mailTab } from "./user_mail.js";
import { overviewTab, userBadge } from "./user_overview.js";
import { NEW_PASSWORD_FIELDS, securityTab, showLink } from "./user_security.js";
import { sessionsTab } from "./user_sessions.js";

/** @typedef {import("../lib/forms.js").Field} Field */

const TABS = [
  { id: "", label: "Overview", render: overviewTab },
  { id: "security", label: "Security", render: securityTab },
  { id: "mail", label: "Mail", render: mailTab },
  { id: "sessions", label: "Sessions", render: sessionsTab },
  { id: "access", label: "Access", render: accessTab },
];

/** @type {import("../lib/components.js").Column<Api.ListedUser>[]} */
const COLUMNS = [
  { title: "User", cell: user => twoLines(h("a", { href: href("users", user.address) }, user.address), user.name) },
  { title: "State", cell: user => userBadge(user) },
  { title: "Storage", cell: user => storage(user.address, user), kind: "nowrap" },
  { title: "Last login", cell: user => time(user.last_login_ms) || muted("Never"), kind: "nowrap" },
];

/**
 * @param {string | undefined} domain
 * @returns {Field[]}
 */
function newUserFields(domain) {
  return [
    { name: "address", label: "Email address", type: "email", required: true, placeholder: `name@${domain ?? "example.org"}` },
    { name: "name", label: "Display name" },
    { name: "quota", label: "Storage quota", type: "size", help: "Such as 10 GB. Empty: the default of the domain." },
  ];
}

/** @param {string | undefined} domain */
async function addUser(domain) {
  /** @type {Api.Result<"user add"> | undefined} */
  const result = await formDialog({
    title: "Add a user",
    fields: [...newUserFields(domain), ...NEW_PASSWORD_FIELDS],
    submit: "Add user",
    onSubmit: values => call("user add", values),
  });
  await report(result, `Added ${result?.address}.`, () => result && navigate("users", result.address));
}

/** @param {string | undefined} domain */
async function inviteUser(domain) {
  /** @type {Api.Result<"user invite"> | undefined} */
  const link = await formDialog({
    title: "Invite a user",
    description: "This adds the user, and gives you a link with which they choose their own password.",
    fields: newUserFields(domain),
    submit: "Create invitation",
    onSubmit: values => call("user invite", values),
  });
  if (!link)
    return;
  await showLink("Invitation", link);
  navigate("users", link.address);
}

/**
 * @param {string | undefined} domain
 * @returns {HTMLElement}
 */
function listPage(domain) {
  const list = userList(COLUMNS, domain, name => { domain = name; });
  const actions = [
    can("user removed list") && button("Removed users", () => navigate("users", "removed", "list")),
    can("share create") && button("Add shared mailbox", () => addSharedMailbox(domain)),
    can("user invite") && button("Invite user", () => inviteUser(domain)),
    can("user add") && button("Add user", () => addUser(domain), { kind: "primary" }),
  ];
  return page({ title: "Users", actions }, list);
}

/**
 * @param {string} address
 * @param {string | undefined} tabId
 * @returns {HTMLElement}
 */
function userPage(address, tabId) {
  const current = TABS.find(tab => tab.id === tabId) ?? TABS[0];
  return page({ title: address, back: { label: "Users", href: href("users") } },
    tabs("User", TABS.map(tab => ({ label: tab.label, href: href("users", address, tab.id), current: tab === current }))),
    loaded(async reload => {
      const user = await call("user show", { address });
      const content = current.render(user, reload);
      if (user.manageable || session().role === "auditor")
        return content;
      const reason = user.address === session().address ? ["To change your own account, go to ", h("a", { href: "/account/" }, "self-service"), "."]
        : "This user's role is not below yours, so you can only look.";
      return [notice("neutral", reason), h("div", { class: "stack read-only" }, content)];
    }));
}

/** @type {import("../lib/shell.js").Screen} #/users, #/users/DOMAIN, #/users/removed/list and #/users/ADDRESS/TAB */
export const usersScreen = {
  id: "users",
  title: "Users",
  needs: "user list",
  render: ([name, tab]) => name?.includes("@") ? userPage(name, tab) : name === "removed" && tab ? removedUsersPage() : listPage(name),
};
