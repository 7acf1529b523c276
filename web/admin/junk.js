// The mail in users' Junk folders, why it is there, and its release.

import { call } from "../lib/api.js";
import { badge, button, card, empty, loaded, notesOf, page, row, stack, table, toast } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { count, time } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { periodField } from "./periods.js";
import { senderButton } from "./senders.js";
import { canAs, muted, twoLines } from "./shared.js";

/** @type {Record<string, string>} */
const REASONS = {
  dmarc: "Failed DMARC", spoofing: "Forged own domain", blocklist: "DNS blocklist", filter: "Spam filter", milter: "Milter",
  impostor: "Possible impostor", sieve: "Filter rule", moved: "Moved after delivery",
};

/**
 * @param {{user: string, mailbox: string, uid: number, released?: boolean}} message `released` is set afterwards
 * @param {string} name tells the button from others
 * @returns {HTMLElement | false}
 */
export function releaseButton(message, name) {
  const released = badge("Released", "good");
  const release = button("Release", async () => {
    await call("junk release", { user: message.user, mailbox: message.mailbox, uid: message.uid });
    message.released = true;
    release.replaceWith(released);
    toast(`Moved the message to the inbox of ${message.user}.`);
  }, { small: true, label: `Release ${name}` });
  return message.released ? released : canAs("junk release", "helpdesk") && release;
}

/**
 * @param {Api.Row<"mail search", "mail">} message
 * @returns {HTMLElement}
 */
export function messageButtons(message) {
  return row(
    message.in_junk && releaseButton(message, `${message.subject} for ${message.user}`),
    senderButton(message.from_address, [message.user], message.in_junk ? "allow" : "block"));
}

/**
 * @param {Api.Row<"junk list", "mail">} message
 * @returns {import("../lib/dom.js").Content}
 */
function why({ reasons, checks }) {
  const names = reasons.map(reason => REASONS[reason] ?? reason).join(", ");
  return twoLines(names || muted("Not recorded"), checks?.replace(/flagged=\S+ /, ""));
}

/**
 * The server lists user by user. What has been loaded is shown with the newest first.
 * @param {Api.Args<"junk list">} criteria
 * @param {AbortSignal} signal
 * @returns {Promise<HTMLElement>}
 */
async function junkMail(criteria, signal) {
  const area = stack();
  /** @type {Api.Row<"junk list", "mail">[]} */
  const mail = [];
  /** @type {Set<string>} */
  const silent = new Set();
  /** @type {string | undefined} */
  let after;
  async function more() {
    let result;
    do {
      result = await call("junk list", { ...criteria, after }, { signal });
      after = result.after;
    } while (after && result.mail.length === 0);
    mail.push(...result.mail);
    mail.sort((a, b) => b.received_ms - a.received_ms);
    for (const node of result.silent)
      silent.add(node);
    fill(area, notesOf({ notes: silent.size ? [`No answer from ${[...silent].join(", ")}, so some reasons may be missing.`] : [] }),
      mail.length === 0 ? empty("No mail in Junk matches") : card({ title: `${count(mail.length, "message")}${after ? " so far" : ""}` },
        table("Mail in Junk", [
          { title: "To", cell: item => twoLines(item.user, time(item.received_ms)) },
          { title: "Message", cell: item => twoLines(item.subject || muted("No subject"), item.from) },
          { title: "Why", cell: why },
          { title: "Actions", kind: "actions", cell: messageButtons },
        ], mail),
        after && row(button("Show more", more), h("span", { class: "help" }, "Further messages may be newer than these."))));
  }
  await more();
  return area;
}

/** @type {import("../lib/shell.js").Screen} */
export const junkScreen = {
  id: "junk",
  title: "Junk mail",
  needs: "junk list",
  render([given], signal) {
    /** @type {FormValues} */
    let values = { scope: given, since: "1d" };
    const list = loaded(() => {
      const { scope, ...criteria } = values;
      return junkMail({ ...criteria, ...(scope?.includes("@") ? { user: [scope] } : { domain: scope }) }, signal);
    });
    return page({ title: "Junk mail", description: "Releasing a message moves it to the inbox and trains the spam filter. Each search is recorded in the audit log." },
      card({}, form({
        inline: true,
        fields: [
          { name: "scope", label: "User or domain", type: "email", placeholder: "All", value: given },
          { name: "from", label: "From", type: "email", placeholder: "Address or @domain" },
          { name: "subject", label: "Subject contains" },
          periodField("Received", "1d"),
        ],
        submit: "Show",
        onSubmit(submitted) {
          values = submitted;
          return list.reload();
        },
      })),
      list);
  },
};
