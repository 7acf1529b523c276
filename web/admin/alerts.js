// The current alerts, their channels, a test and the silence.

import { call, can } from "../lib/api.js";
import { badge, button, card, empty, loaded, notice, page, row, table } from "../lib/components.js";
import { formDialog, inform } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { count, time } from "../lib/format.js";
import { href } from "../lib/shell.js";
import { twoLines } from "./shared.js";

/** @type {Record<string, string>} */
const KINDS = {
  mailbox: "Local mailbox", mail: "Outside address", json: "JSON", slack: "Slack", teams: "Teams", alertmanager: "Alertmanager",
  heartbeat: "Heartbeat",
};
/** @type {Record<string, string>} */
const STATES = { pending: "Pending", silenced: "Silenced", maintenance: "Maintenance", resolved: "Resolved" };

/**
 * @param {Api.Row<"alert list", "alerts">} alert
 * @returns {HTMLElement}
 */
function stateBadge({ state, severity }) {
  if (state === "firing")
    return severity === "page" ? badge("Critical", "danger") : badge("Warning", "warning");
  return badge(STATES[state] ?? state, state === "resolved" ? "good" : "neutral");
}

/** @typedef {Api.Row<"alert list", "channels"> | Api.Row<"alert test", "channels">} Channel */

/**
 * @param {Channel} channel
 * @returns {import("../lib/dom.js").Content}
 */
function channelState(channel) {
  if (channel.error) return twoLines(badge("Failing", "danger"), channel.error);
  if ("result" in channel) return badge("Accepted", "good");
  return channel.test_error ? twoLines(badge("Test failed", "warning"), channel.test_error) : "No failures";
}

/**
 * @param {Channel[]} channels
 * @returns {import("../lib/dom.js").Content}
 */
function channelTable(channels) {
  return table("Channels", [
    { title: "Channel", cell: item => item.name },
    { title: "Kind", cell: item => KINDS[item.kind] ?? item.kind },
    { title: "State", cell: channelState },
  ], channels, empty("Nobody gets alerts"));
}

/** @returns {Promise<void>} */
async function test() {
  const { node, failed, channels } = await call("alert test");
  await inform(`Test from ${node}`,
    failed ? notice("danger", `${count(failed, "channel")} did not accept the test.`) : h("p", {}, "Check that each message has arrived."),
    channelTable(channels));
}

/** @returns {Promise<unknown>} */
function silence() {
  return formDialog({
    title: "Silence alerts",
    description: "A problem that outlasts the silence is sent then.",
    fields: [
      { name: "duration", label: "For", type: "select", options: [["30m", "30 minutes"], ["2h", "2 hours"], ["8h", "8 hours"], ["1d", "1 day"]] },
      { name: "all", label: "Also critical alerts, for a planned outage", type: "checkbox" },
    ],
    submit: "Silence",
    onSubmit: values => call("alert silence", values),
  });
}

/**
 * @param {Api.Result<"alert list">} data
 * @param {() => Promise<void>} reload
 * @returns {import("../lib/dom.js").Content}
 */
function overview({ alerts, channels, silenced_until_ms: until, silenced_all: all }, reload) {
  return [
    until && notice("warning", row(`${all ? "All alerts" : "Warnings"} are silenced until ${time(until)}.`,
      can("alert silence") && button("End the silence", () => call("alert silence", { duration: "0" }).then(reload), { small: true }))),
    card({ title: "Current and recent alerts" }, table("Alerts", [
      { title: "Problem", cell: item => twoLines(item.title, item.unsent.length > 0 && `Not yet sent to ${item.unsent.join(", ")}`) },
      { title: "State", cell: stateBadge },
      { title: "Since", cell: item => twoLines(time(item.since_ms), item.ended_ms && `Ended ${time(item.ended_ms)}`) },
    ], alerts, empty("No alerts"))),
    card({ title: "Channels", actions: h("a", { href: href("settings", "alert.to") }, "Change in Settings") },
      channels.every(channel => channel.kind === "mailbox") &&
        notice("warning", "No channel works during an outage. Add an outside address or a webhook."),
      channelTable(channels)),
  ];
}

/** @type {import("../lib/shell.js").Screen} */
export const alertsScreen = {
  id: "alerts",
  title: "Alerts",
  needs: "alert list",
  render(_, signal) {
    const view = loaded(async reload => overview(await call("alert list", {}, { signal }), reload));
    const actions = [
      button("Refresh", view.reload),
      can("alert silence") && button("Silence…", () => silence().then(view.reload)),
      can("alert test") && button("Send a test", () => test().then(view.reload)),
    ];
    return page({ title: "Alerts", description: "Problems that last are sent by mail and to webhooks.", actions }, view);
  },
};
