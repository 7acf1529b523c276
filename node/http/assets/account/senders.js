// The user's own blocked, allowed and trusted senders.

import { call, reword } from "../lib/api.js";
import { button, card, empty, loaded, page, table, toast } from "../lib/components.js";
import { confirmAction, formDialog } from "../lib/dialogs.js";
import { invalid, me } from "./common.js";

/** @typedef {import("../lib/api.js").Data} Data */

const LISTS = [
  { action: "block", verb: "Block", title: "Blocked senders", none: "You have not blocked anyone",
    description: "Their mail is refused. People who send from an account on this mail server cannot be blocked here; use a filter instead.",
    removal: "Mail from this sender will no longer be refused." },
  { action: "allow", verb: "Allow", title: "Allowed senders", none: "You have no allowed senders",
    description: "Their mail is kept out of the Junk folder, unless it is forged or dangerous.",
    removal: "Mail from this sender will be treated like any other mail." },
  { action: "trust", verb: "Trust", title: "Trusted mailing lists and forwarders", none: "You have no trusted lists or forwarders",
    description: "Mail that they pass on is kept out of the Junk folder even if its author cannot be verified. Enter the address or domain in the Return-Path of their messages, never the domain of a large mail provider.",
    removal: "Mail that this sender passes on will be treated like any other mail." },
];

/** @returns {Promise<Data[]>} */
async function fetchEntries() {
  /** @type {Data[]} */
  const entries = [];
  let after;
  do {
    const result = await call("sender list", { for: me(), after });
    entries.push(...result.entries);
    after = result.after;
  } while (after);
  return entries;
}

/**
 * @param {typeof LISTS[number]} list
 * @returns {Promise<boolean>}
 */
function add({ action, verb }) {
  const expected = "Enter an address such as eve@example.com, or a domain such as example.com.";
  return formDialog({
    title: `${verb} a sender`,
    fields: [{ name: "sender", label: "Address or domain", type: "email", required: true, help: "A domain such as example.com covers all its addresses." }],
    submit: verb,
    async onSubmit({ sender = "" }) {
      if (!/\.[^.]|:/.test(sender.replace(/^\*?@?\.?/, ""))) // "com" would cover a large part of all mail
        throw invalid(expected);
      await call(`sender ${action}`, { for: me(), senders: [sender.replace(/^\*?@/, "")] }).catch(reword({ invalid: expected }));
      toast(`${verb}ed ${sender}.`);
    },
  });
}

/**
 * @param {string} sender
 * @param {string} description
 * @returns {Promise<boolean>}
 */
function remove(sender, description) {
  return confirmAction({ title: `Remove ${sender}?`, description, submit: "Remove", action: () => call("sender remove", { for: me(), senders: [sender] }) });
}

/** @type {import("../lib/shell.js").Screen} */
export const sendersScreen = {
  id: "senders",
  title: "Blocked senders",
  render: () => page({ title: "Blocked and allowed senders" }, loaded(async reload => {
    const entries = await fetchEntries();
    return LISTS.map(list => card(
      { title: list.title, description: list.description, actions: button(`${list.verb} a sender`, async () => await add(list) && reload()) },
      table(list.title, [
        { title: "Sender", cell: item => item.sender },
        { title: "Actions", kind: "actions",
          cell: item => button("Remove", async () => await remove(item.sender, list.removal) && reload(), { small: true, label: `Remove ${item.sender}` }) },
      ], entries.filter(item => item.action === list.action), empty(list.none))));
  })),
};
