// A user's page: the access record, and the messages that an address or a credential was given.

import { call, can } from "../lib/api.js";
import { button, card, empty, loaded, notesOf, row, table } from "../lib/components.js";
import { inert, saveCsv } from "../lib/csv_download.js";
import { time } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { save } from "../lib/save.js";
import { periodField } from "./periods.js";
import { PROTOCOLS } from "./shared.js";

const ROWS_SHOWN = 200;
const EXPORTED = /** @type {const} */ (["user", "protocol", "client", "credential", "given", "owner", "mailbox", "uid", "moved_or_deleted",
  "from", "to", "subject", "message_id"]);

/**
 * @param {Api.Args<"user access">} criteria
 * @returns {Promise<import("../lib/dom.js").Content>}
 */
async function sessionsTable(criteria) {
  const result = await call("user access", criteria);
  for (let page = result; page.after; result.sessions.push(...page.sessions))
    page = await call("user access", { ...criteria, after: page.after });
  return [notesOf(result), table("Sessions", [
    { title: "First", kind: "nowrap", cell: item => time(item.first_ms, true) },
    { title: "Last", kind: "nowrap", cell: item => time(item.last_ms, true) },
    { title: "User", cell: item => item.user },
    { title: "Protocol", cell: item => PROTOCOLS[item.protocol] ?? item.protocol },
    { title: "From", kind: "nowrap", cell: item => item.client },
    { title: "Credential", cell: item => item.credential },
    { title: "What it did", cell: item => item.what },
  ], result.sessions.reverse(), empty("No session matches"))];
}

/**
 * @param {Api.Args<"user access">} criteria
 * @returns {Promise<import("../lib/dom.js").Content>}
 */
async function messagesTable(criteria) {
  const result = await call("user access messages", criteria);
  for (let page = result; page.after; result.messages.push(...page.messages))
    page = await call("user access messages", { ...criteria, after: page.after });
  const { messages } = result;
  const name = `access-${criteria.address}`;
  return [notesOf(result), row(
    `Messages: ${messages.length}${messages.length > ROWS_SHOWN ? `. The first ${ROWS_SHOWN} are shown, and the files have all.` : ""}`,
    button("Export CSV", () => saveCsv(`${name}.csv`, ["time", ...EXPORTED],
      messages.map(item => [new Date(item.time_ms).toISOString(), ...EXPORTED.map(key => inert(String(item[key])))])), { small: true }),
    button("Export JSON", () => save(new Blob([JSON.stringify({ ...result, after: undefined }, null, 2)], { type: "application/json" }),
      `${name}.json`), { small: true }),
  ), table("Messages", [
    { title: "Time", kind: "nowrap", cell: item => time(item.time_ms, true) },
    { title: "Client", kind: "nowrap", cell: item => item.client },
    { title: "Given", cell: item => item.given },
    { title: "Mailbox", cell: item => `${item.owner === result.address ? "" : `${item.owner}: `}${item.mailbox}` },
    { title: "From", cell: item => item.from },
    { title: "Subject", cell: item => item.subject || `UID ${item.uid}` },
  ], messages.slice(0, ROWS_SHOWN), empty("No message was given"))];
}

/**
 * @param {Api.User} user
 * @returns {import("../lib/dom.js").Content}
 */
export function accessTab({ address }) {
  /** @type {Api.Args<"user access">} */
  let criteria = { address, since: "7d" };
  let listsMessages = false;
  const sessions = loaded(() => sessionsTable(criteria));
  const messages = loaded(async reload => listsMessages ? messagesTable(criteria) : row(button("List the messages", () => {
    listsMessages = true;
    return reload();
  })));
  return [
    card({ title: "Sessions and failed logins", description: "What each address and credential did in this account." }, form({
      inline: true,
      fields: [
        { name: "client", label: "IP address or network", placeholder: "All" },
        { name: "credential", label: "Credential", placeholder: "All" },
        periodField("Period", "7d"),
      ],
      submit: "Filter",
      async onSubmit({ client, credential, since }) {
        criteria = { address, client, credential, since };
        await Promise.all([sessions.reload(), messages.reload()]);
      },
    }), sessions),
    can("user access messages") &&
      card({ title: "Messages that these sessions were given", description: "Listing them is recorded in the audit log." }, messages),
  ];
}
