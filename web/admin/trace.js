// Message trace: what happened to each message, as a timeline.

import { call } from "../lib/api.js";
import { card, empty, notesOf, page, row, stack } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { releaseButton } from "./junk.js";
import { periodField } from "./periods.js";
import { senderButton } from "./senders.js";

/** @type {Record<string, string>} */
const TONES = {
  "delivered": "good", "relayed": "good", "sent": "good", "undeleted": "good", "deferred": "warning", "deleted": "warning", "is gone from": "warning",
  "refused": "danger", "failed": "danger", "not delivered": "danger",
};

/**
 * @param {Api.Row<"trace", "steps">} step
 * @returns {HTMLElement}
 */
function timelineItem({ step, address, what, time_ms: ms, node, id, junk }) {
  return h("li", { class: TONES[step] },
    h("p", {}, h("span", { class: "strong" }, step[0].toUpperCase() + step.slice(1)), " ", address),
    what && h("p", {}, what),
    h("p", { class: "help" }, [time(ms, true), node].filter(Boolean).join(" · ")),
    junk && row(releaseButton({ user: address, ...junk }, `${id} for ${address}`)));
}

/**
 * @param {Api.Row<"trace", "steps">[]} steps of one message
 * @returns {HTMLElement | false} for its envelope sender
 */
function senderAction(steps) {
  const arrival = steps.find(({ step }) => step === "received" || step === "refused");
  const users = steps.filter(({ step, address }) => step === "delivered" && address.includes("@")).map(({ address }) => address);
  const unwanted = arrival?.step === "received" && !steps.some(step => step.junk);
  return arrival !== undefined && senderButton(arrival.address, [...users, ...arrival.recipients ?? []], unwanted ? "block" : "allow");
}

/**
 * @param {Api.Row<"trace", "steps">[]} steps
 * @returns {HTMLElement[]} a card for each message, the latest first
 */
function timelines(steps) {
  /** @type {Map<string, Api.Row<"trace", "steps">[]>} */
  const messages = new Map();
  for (const step of steps)
    messages.set(step.id, [...messages.get(step.id) ?? [], step]);
  return [...messages].reverse().map(([id, own]) =>
    card({ title: id ? `Message ${id}` : "Other events", actions: id && senderAction(own) }, h("ol", { class: "timeline" }, own.map(timelineItem))));
}

/** @type {import("../lib/shell.js").Screen} */
export const traceScreen = {
  id: "trace",
  title: "Message trace",
  needs: "trace",
  render() {
    const results = stack(empty("Find out what happened to a message", "With two addresses, only mail between them is shown."));
    return page({ title: "Message trace", description: "Every step from receipt to delivery, bounce or deletion. Each search is recorded in the audit log." },
      card({}, form({
        inline: true,
        fields: [{ name: "what", label: "Addresses, domain or Message-ID", type: "email", required: true }, periodField("Received", "1d")],
        submit: "Trace",
        async onSubmit({ what, since }) {
          const result = await call("trace", { what: what.split(/[\s,]+/).filter(Boolean), since });
          fill(results, notesOf(result), result.steps.length ? timelines(result.steps) :
            empty("No message found", "It never reached the cluster, used another address, or arrived at another time.",
              "Mail that was refused before its header arrived has no From address on record: trace the recipient alone."));
        },
      })),
      results);
  },
};
