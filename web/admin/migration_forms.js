// The dialogs of the migration screen.

import { Problem, call } from "../lib/api.js";
import { button, empty, table } from "../lib/components.js";
import { inert, saveCsv } from "../lib/csv_download.js";
import { inform } from "../lib/dialogs.js";
import { count } from "../lib/format.js";
import { allRows, destroy, edit, report, twoLines } from "./shared.js";

/** @typedef {import("../lib/forms.js").Field} Field */
/** @typedef {import("./shared.js").Reload} Reload */
/** @typedef {{name: string, about: string, from?: string, fields: Field[]}} Source */

/** @type {Source[]} */
export const SOURCES = [{
  name: "Microsoft 365",
  about: "Needs an application in Microsoft Entra with the permissions IMAP.AccessAsApp, Calendars.Read and Contacts.Read, and full access to the mailboxes.",
  from: "imaps://outlook.office365.com",
  fields: [
    { name: "tenant_id", label: "Directory (tenant) ID", required: true },
    { name: "client_id", label: "Application (client) ID", required: true },
    { name: "client_secret", label: "Client secret", type: "password", required: true, help: "Its value, not its ID." },
    { name: "token_uri", label: "Token endpoint", help: "Leave it empty for login.microsoftonline.com." },
  ],
}, {
  name: "Google Workspace",
  about: "Needs a service account with domain-wide delegation of https://www.googleapis.com/auth/gmail.imap_admin, …/auth/calendar and …/auth/carddav.",
  from: "imaps://imap.gmail.com",
  fields: [{ name: "key", label: "Key file", type: "file", accept: ".json", required: true, help: "The service account's JSON key." }],
}, {
  name: "Other IMAP server",
  about: "Needs one password that opens all mailboxes, such as that of a Dovecot master user.",
  fields: [
    { name: "login", label: "Login", required: true, placeholder: "%u*master", help: "%u stands for each user's address, and %n for its local part." },
    { name: "password", label: "Master password", type: "password", required: true },
  ],
}];

/**
 * @param {string} help what it means to name nobody
 * @returns {Field[]}
 */
function selection(help) {
  return [{ name: "user", label: "Users", type: "list" }, { name: "group", label: "Group", type: "email", help: `The address of a list. ${help}` }];
}

const WHOLE_DOMAIN = selection("Leave both empty for all users of the domain.");

/**
 * Discards the result, whose notes repeat what the table of users shows.
 * @template {Api.Operation} Name
 * @param {Name} operation
 * @param {Api.Args<Name>} args
 */
async function begin(operation, args) {
  await call(operation, args);
}

/**
 * Windows PowerShell writes UTF-16.
 * @param {File} file
 * @returns {Promise<string>}
 */
async function textOf(file) {
  const content = new Uint8Array(await file.arrayBuffer());
  return new TextDecoder(content[0] === 0xff ? "utf-16le" : content[0] === 0xfe ? "utf-16be" : "utf-8").decode(content);
}

/**
 * Folder names may contain spaces and commas.
 * @param {string} [text]
 * @returns {string[] | undefined}
 */
function linesOf(text) {
  return text?.split("\n").map(line => line.trim()).filter(Boolean);
}

/**
 * @param {string} domain
 * @param {Source} source
 * @param {Reload} reload
 */
export function connect(domain, source, reload) {
  return edit({
    title: source.name,
    description: "The check logs in as each user, and compares the size of their mail with their quota. It copies nothing.",
    fields: [
      { name: "from", label: "Server", required: true, value: source.from, placeholder: "imaps://old.example.org" },
      ...source.fields,
      { name: "groupware", label: "Calendars and contacts", type: "list",
        help: source.from ? "Leave it empty to copy them too, or enter “none”." : "The URL of their DAV server, if there is one." },
      ...WHOLE_DOMAIN,
      { name: "exclude", label: "Folders to leave out", type: "textarea", help: "One on each line. * matches any text." },
      { name: "rename", label: "Folders to rename", type: "textarea", help: "OLD=NEW, one on each line." },
      { name: "uidl", label: "POP3 UIDL format", help: "The old server’s pop3_uidl_format, if it was set." },
    ],
    submit: "Check",
    async onSubmit({ from, login, password, groupware, user, group, key, exclude, rename, uidl, tenant_id, client_id, client_secret, token_uri }) {
      const oauth = key ? await textOf(key) : tenant_id && JSON.stringify({ tenant_id, client_id, client_secret, token_uri });
      return begin("migration check", { domain, from, oauth, login, password, groupware, user, group,
        exclude: linesOf(exclude), rename: linesOf(rename), uidl, background: true });
    },
    done: "The check has started.",
  }, reload);
}

/** @typedef {(domain: string, reload: Reload) => Promise<void>} Step */

/** @type {Step} */
export const check = (domain, reload) => edit({
  title: "Check access and quotas",
  fields: WHOLE_DOMAIN,
  submit: "Check",
  onSubmit: ({ user, group }) => begin("migration check", { domain, user, group, background: true }),
  done: "The check has started.",
}, reload);

/** @type {Step} */
export const start = (domain, reload) => edit({
  title: "Start copying",
  description: "The cluster copies the mail and then keeps it in step, also after you close this page. Users who have failed are retried now.",
  fields: WHOLE_DOMAIN,
  submit: "Start",
  onSubmit: ({ user, group }) => begin("migration start", { domain, user, group }),
  done: "Copying has started.",
}, reload);

/**
 * @param {string} domain
 * @param {Reload} reload
 * @param {string} [address] without one, the dialog asks for the users
 */
export function cutOver(domain, reload, address) {
  return edit({
    title: address ? `Cut over ${address}?` : "Cut over users",
    description: "Their mail is delivered here from now on, and a last pass makes both sides equal. Stop their use of the old server first: afterwards only new mail is fetched from it.",
    fields: [
      !address && { name: "all", label: "All users", type: "checkbox" },
      ...address ? [] : selection(""),
      { name: "allow_deletions", label: "Apply withheld deletions", type: "checkbox", help: "Deletes copied mail that the old server no longer has, however much it is." },
    ],
    kind: "danger",
    submit: "Cut over",
    onSubmit({ all, user, group, allow_deletions }) {
      if (!address && all === Boolean(user || group))
        throw new Problem(0, "invalid", "Either select “All users”, or name users or a group.");
      return begin("migration cutover", { domain, all, user: address ? [address] : user, group, allow_deletions, background: true });
    },
    done: "The cutover has started.",
  }, reload);
}

/** @type {Step} */
export async function compare(domain, reload) {
  await call("migration report", { domain, background: true });
  await report({}, "The comparison has started.", reload);
}

/** @type {Step} */
export async function review(domain, reload) {
  const { id, after, entries: first } = await call("migration left-behind", { domain });
  const entries = after ? await allRows("migration left-behind", "entries", { domain }) : first;
  const keys = /** @type {const} */ (["user", "kind", "items", "accepted", "where", "reason"]);
  const list = [table("Left behind", [
    { title: "User", cell: entry => twoLines(entry.user, entry.accepted ? "Accepted" : "Not accepted") },
    { title: "At the source", cell: ({ items, where, reason }) => twoLines(items > 1 ? `${count(items, "item")}, such as ${where}` : where, reason) },
  ], entries, empty("Nothing is left behind")),
  entries.length > 0 && button("Download list", () => saveCsv(`left-behind-${domain}.csv`, [...keys], entries.map(entry => keys.map(key => inert(`${entry[key]}`)))))];
  await (!id ? inform("Left behind", list) : destroy({
    title: "Leave these items behind?",
    description: ["They cannot be copied, and will be lost when the source is shut down. Any further item needs your consent again.", list],
    submit: "Accept",
    action: () => call("migration accept", { domain, id }),
    done: "Accepted the list.",
  }, reload));
}

/** @type {Step} */
export const finish = (domain, reload) => destroy({
  title: "Finish the migration?",
  description: "The cluster fetches late mail once more, and then deletes the credentials and the report. Mail that reaches the old server later stays there. "
    + "A migration never copies Sieve scripts, mail rules, online archives, calendar sharing, or Microsoft 365's tasks and contact groups: save them before you close the old service.",
  submit: "Finish",
  action: () => call("migration finish", { domain }, { onProgress() {} }), // the event stream keeps proxies from timing out
  done: "Finished the migration.",
}, reload);

/** @type {Step} */
export const cancel = (domain, reload) => edit({
  title: "Stop migrating?",
  description: "Copied mail stays, but no more is fetched. Mail that reaches the cluster for these users is delivered here from now on.",
  fields: selection("Leave both empty to cancel the whole migration and delete its credentials."),
  kind: "danger",
  submit: "Stop migrating",
  onSubmit: ({ user, group }) => call("migration cancel", { domain, user, group }),
  done: "Stopped migrating.",
}, reload);
