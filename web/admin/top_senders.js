// The ranking of domains and users by their outbound mail.

import { call } from "../lib/api.js";
import { badge, card, empty, loaded, page, stack, table } from "../lib/components.js";
import { h } from "../lib/dom.js";
import { number } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { href } from "../lib/shell.js";

/** @type {Record<string, string>} */
const STATES = { "no-sending": "Cannot send", "no-login": "Locked", locked: "Locked", suspended: "Suspended" };

/**
 * @param {string} title
 * @param {string} screen that of a row's page
 * @param {Api.Row<"queue senders", "senders">[]} rows
 * @returns {HTMLElement}
 */
function ranking(title, screen, rows) {
  return card({ title }, table(title, [
    { title: "Sender", cell: ({ name, state }) => [h("a", { href: href(screen, name) }, name), " ", state in STATES && badge(STATES[state], "danger")] },
    { title: "Recipients", kind: "number", cell: row => number(row.volume) },
    { title: "Failures", kind: "number", cell: row => `${number(row.failures)} (${row.failure_percent}%)` },
    { title: "Complaints", kind: "number", cell: row => number(row.complaints) },
  ], rows));
}

/** @type {import("../lib/shell.js").Screen} */
export const topSendersScreen = {
  id: "top-senders",
  title: "Top senders",
  needs: "queue senders",
  render(_, signal) {
    /** @type {FormValues} */
    let values = { days: "7" };
    const list = loaded(async () => {
      const { senders } = await call("queue senders", { ...values, days: Number(values.days) }, { signal });
      return senders.length === 0 ? empty("No mail was sent to other servers in this period") : stack(
        ranking("Domains", "domains", senders.filter(row => row.kind === "domain")),
        ranking("Users", "users", senders.filter(row => row.kind === "user")));
    });
    return page({ title: "Top senders", description: "Mail that users sent to other servers. Forwards, vacation replies and bounces do not count." },
      card({}, form({
        inline: true,
        fields: [
          { name: "name", label: "Domain", placeholder: "All" },
          { name: "sort", label: "Rank by", type: "select", value: "volume", options: [["volume", "Recipients"], ["failures", "Failures"], ["complaints", "Complaints"]] },
          { name: "days", label: "Period", type: "select", value: "7", options: [["1", "Today (UTC)"], ["2", "Since yesterday"], ["7", "7 days"]] },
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
