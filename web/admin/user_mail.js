// A user's page: forwarding, the out-of-office reply, shared mailboxes, restore and download.

import { call, can } from "../lib/api.js";
import { badge, button, card, columns, empty, facts, loaded, pagedTable, row } from "../lib/components.js";
import { boundary, localDay, momentOf } from "../lib/days.js";
import { h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { href } from "../lib/shell.js";
import { downloadMail } from "./mail_download.js";
import { restoreMail } from "./mail_restore.js";
import { actionsCard, canAs, destroy, edit, stateBadge } from "./shared.js";
import { difference } from "./entries.js";

/** @typedef {import("./shared.js").Reload} Reload */

/** @type {Record<string, [string, import("../lib/components.js").Tone]>} */
const VACATION_STATES = { on: ["On", "good"], off: ["Off", "neutral"], scheduled: ["Scheduled", "warning"], ended: ["Ended", "neutral"] };

/** @type {Record<string, string>} */
const RIGHTS = { all: "Read and write", read: "Read only" };

/**
 * @param {string} address
 * @returns {HTMLElement}
 */
function forwardingCard(address) {
  return card({ title: "Forwarding" }, loaded(async reload => {
    const { state, targets, keep } = await call("user forward", { address });
    const on = state === "on";
    const change = () => edit({
      title: `Forward the mail of ${address}`,
      fields: [
        { name: "targets", label: "Forward to", type: "list", required: true, value: targets, help: "One address per line, up to 20." },
        { name: "keep", label: "Also keep the mail in this mailbox", type: "checkbox", value: keep },
      ],
      submit: "Save",
      onSubmit(values) {
        const [add, remove] = difference(targets, values.targets);
        return call("user forward", on && values.keep === keep ? { address, add, remove } : { address, ...values });
      },
      done: "Saved the forwarding.",
    }, reload);
    const stop = () => destroy({
      title: "Stop forwarding?",
      description: `New mail for ${address} is no longer sent to ${targets.join(", ")}.`,
      submit: "Stop forwarding",
      action: () => call("user forward", { address, off: true }),
      done: "Stopped forwarding.",
    }, reload);
    return [
      facts([["State", on ? badge("On", "good") : badge("Off")], ["Forwards to", targets.join(", ")], on && ["Keeps a copy", keep ? "Yes" : "No"]]),
      canAs("user forward", "domain-administrator") &&
        row(button(on ? "Change forwarding" : "Set up forwarding", change, { small: true }), on && button("Stop forwarding", stop, { small: true })),
    ];
  }));
}

/**
 * @param {Api.User} user
 * @returns {HTMLElement}
 */
function vacationCard({ address, vacation }) {
  const title = "Out-of-office reply";
  if (!canAs("user vacation", "helpdesk"))
    return card({ title }, facts([["State", stateBadge(VACATION_STATES, vacation ?? "off")]]));
  return card({ title }, loaded(async reload => {
    const reply = await call("user vacation", { address });
    const exists = reply.state !== "off";
    const [start, end] = [momentOf(reply.from, false), momentOf(reply.until, true)];
    const change = () => edit({
      title,
      fields: [
        { name: "subject", label: "Subject", value: reply.subject, help: "Empty: derived from the subject of each message." },
        { name: "text", label: "Message", type: "textarea", value: reply.text, required: true },
        { name: "first", label: "First day", type: "date", value: localDay(start) },
        { name: "last", label: "Last day", type: "date", value: localDay(end) },
      ],
      submit: "Save",
      onSubmit: ({ first, last, ...values }) => call("user vacation",
        { address, interval: reply.interval, ...values, from: boundary(first, false, reply.from), until: boundary(last, true, reply.until) }),
      done: "Saved the out-of-office reply.",
    }, reload);
    const remove = () => destroy({
      title: "Remove the out-of-office reply?",
      description: "Its text is deleted.",
      submit: "Remove reply",
      action: () => call("user vacation", { address, off: true }),
      done: "Removed the out-of-office reply.",
    }, reload);
    return [
      facts([
        ["State", stateBadge(VACATION_STATES, reply.state)],
        ["Start", start && time(start.getTime())],
        ["End", end && time(end.getTime())],
        ["Subject", reply.subject],
        ["Message", reply.text && h("div", { class: "lines" }, reply.text)],
      ]),
      row(button(exists ? "Change reply" : "Set up a reply", change, { small: true }), exists && button("Remove reply", remove, { small: true })),
    ];
  }));
}

/**
 * @param {string} address
 * @param {Reload} reload
 */
function addShare(address, reload) {
  return edit({
    title: `Share the mailboxes of ${address}`,
    description: "Members see these mailboxes next to their own. For an existing member, this replaces the rights.",
    fields: [
      { name: "members", label: "Members", type: "list", required: true, help: "One address per line." },
      { name: "read_only", label: "Read only", type: "checkbox" },
      { name: "send_as", label: "Members may send from this address", type: "checkbox" },
      { name: "common_seen", label: "A message that one member has read is read for all", type: "checkbox" },
    ],
    submit: "Share",
    onSubmit: values => call("share add", { address, ...values }),
    done: "Shared the mailboxes.",
  }, reload);
}

/**
 * @param {string} address
 * @returns {HTMLElement}
 */
function sharesCard(address) {
  const user = (/** @type {string} */ name) => name === address ? name : h("a", { href: href("users", name, "mail") }, name);
  const area = loaded(reload => {
    const remove = (/** @type {Api.Row<"share list", "shares">} */ share) => destroy({
      title: "Stop sharing?",
      description: `${share.member} loses access to the mailboxes of ${share.address}.`,
      submit: "Stop sharing",
      action: () => call("share remove", { address: share.address, members: [share.member] }),
      done: "Stopped sharing.",
    }, reload);
    return pagedTable("Shared mailboxes", [
      { title: "Owner", cell: share => user(share.address) },
      { title: "Member", cell: share => user(share.member) },
      { title: "Rights", cell: share => `${RIGHTS[share.may] ?? share.may}${share.send_as ? ", send as the owner" : ""}` },
      { title: "Actions", kind: "actions", cell: share =>
        can("share remove") && button("Remove", () => remove(share), { small: true, label: `Remove ${share.member} from ${share.address}` }) },
    ], after => call("share list", { address, after }), "shares", empty("Nothing is shared by or with this user"));
  });
  return card({ title: "Shared mailboxes", actions: can("share add") && button("Share mailboxes", () => addShare(address, area.reload), { small: true }) }, area);
}

/**
 * @param {string} address
 * @returns {HTMLElement | false}
 */
function copiesCard(address) {
  return actionsCard("Restore or download", [
    can("backup restore") && ["Bring back folders that are lost.", button("Restore from a backup", () => restoreMail(address), { small: true })],
    can("user download") && ["Save all mail as a ZIP archive.", button("Download mail", () => downloadMail(address), { small: true })],
  ]);
}

/**
 * @param {Api.User} user
 * @returns {import("../lib/dom.js").Content}
 */
export function mailTab(user) {
  return [columns(forwardingCard(user.address), vacationCard(user)), sharesCard(user.address), copiesCard(user.address)];
}
