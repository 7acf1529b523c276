// The availability report, for the screen and for print.

import { call } from "../lib/api.js";
import { badge, button, card, empty, figures, loaded, notesOf, page, sentence, table } from "../lib/components.js";
import { formDialog } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { number } from "../lib/format.js";
import { navigate } from "../lib/shell.js";
import { save } from "../lib/save.js";
import { PROTOCOLS, twoLines } from "./shared.js";
import { dayOf, exactDuration, uptimeChart } from "./uptime_chart.js";

const MONTHS = 14; // the records last 13 months
/** @type {Record<string, string>} */
const NAMES = { ...PROTOCOLS, https: "HTTPS", smtp: "Inbound SMTP", dav: "CalDAV and CardDAV", lmtp: "LMTP", sieve: "ManageSieve",
  all: "All protocols", outbound: "Outbound mail", failover: "Failover", transfer: "Transfer", upgrade: "Upgrade", drill: "Drill" };

const moment = (/** @type {string} */ time) => `${dayOf(time, { dateStyle: "medium" })}, ${time.slice(11, 19)}`;
const monthName = (/** @type {string} */ time) => dayOf(time, { month: "long", year: "numeric" });
const budgetLeft = (/** @type {Api.Row<"uptime", "protocols">} */ { budget_left_ms: ms }) => ms < 0 ? `${exactDuration(999 - ms)} over` : exactDuration(ms);

/**
 * @param {Api.Uptime} report
 * @param {boolean} isMonth
 * @returns {HTMLElement[]}
 */
function summary(report, isMonth) {
  const [all] = report.protocols;
  const isPartial = report.to_ms < report.until_ms;
  const verdict = all.met ? `Target met${isPartial ? " so far" : ""}` : `Target missed${all.budget_left_ms >= 0 ? " so far" : ""}`;
  const detail = (/** @type {string} */ text) => h("small", { class: "line" }, text);
  return [
    h("div", { class: "report-head" },
      h("div", {},
        h("h2", {}, "Mail service availability", isMonth && `, ${monthName(report.since)}`),
        h("p", { class: "muted" }, report.server && `${report.server} · `, `${moment(report.from)} to ${moment(report.to)} (${report.time_zone})`)),
      badge(verdict, all.met ? "good" : "danger")),
    figures([
      ["Availability", [`${all.availability}%`, detail(`Target: ${Number(report.target)}%`)]],
      ["Time lost", [exactDuration(all.down_ms + all.unmeasured_ms), detail(`Not measured: ${exactDuration(all.unmeasured_ms)}`)]],
      ["Error budget left", [budgetLeft(all), detail(`Budget: ${exactDuration(all.budget_ms)}`)]],
      ["Incidents", [number(report.incident_count),
        report.incident_count > 0 && detail(`Longest: ${exactDuration(Math.max(...report.incidents.map(i => i.duration_ms)))}`)]],
    ]),
  ];
}

/**
 * @param {Api.Row<"uptime", "failover_drills">} drill
 * @returns {HTMLElement}
 */
function drillCard(drill) {
  const title = `Failover drill ${drill.number}`;
  const tone = drill.state === "passed" ? "good" : drill.state === "failed" ? "danger" : "neutral";
  return card({
    title,
    description: `Started ${moment(drill.start)} by ${drill.scheduled ? "the schedule" : drill.by}${drill.zone && `, for the zone ${drill.zone}`}.`,
  }, h("p", {}, badge(drill.state[0].toUpperCase() + drill.state.slice(1), tone), " ", drill.error && sentence(drill.error)), table(title, [
    { title: "Step", cell: step => `${step.nodes.join(", ")} ${step.kind === "away" ? "taken away" : "at the shared address"}` },
    { title: "Witness", cell: step => step.witness },
    { title: "Result", cell: step => step.state },
    { title: "Wait", kind: "number", cell: step => step.wait_ms === null ? "" : `${(step.wait_ms / 1000).toFixed(1)} s` },
    { title: "Messages sent", kind: "number", cell: step => number(step.sent) },
    { title: "Lost", kind: "number", cell: step => twoLines(number(step.lost), step.unchecked > 0 && `${number(step.unchecked)} not read back`) },
  ], drill.steps), drill.not_rehearsed.length > 0 && h("p", { class: "help" }, `Not rehearsed: ${drill.not_rehearsed.join("; ")}.`));
}

/**
 * @param {Api.Uptime} report
 * @returns {HTMLElement[]}
 */
function details(report) {
  const affected = (/** @type {string[]} */ names) =>
    names.length === report.protocols.length - 1 && names[0] !== "outbound" ? "All" : names.map(name => NAMES[name]).join(", ");
  return [
    card({ title: "Time lost by day" }, uptimeChart(report)),
    card({ title: "Protocols" }, table("Protocols", [
      { title: "Protocol", cell: row => NAMES[row.protocol] },
      { title: "Availability", kind: "number", cell: row => `${row.availability}%` },
      { title: "Down", kind: "number", cell: row => exactDuration(row.down_ms) },
      { title: "Not measured", kind: "number", cell: row => exactDuration(row.unmeasured_ms) },
      { title: "Error budget left", kind: "number", cell: budgetLeft },
      { title: "Target", kind: "number", cell: row => row.met ? badge("Met", "good") : badge("Missed", "danger") },
    ], report.protocols.slice(1).concat(report.outbound ?? []))),
    card({ title: "Requests of clients" }, table("Requests of clients", [
      { title: "Protocol", cell: row => NAMES[row.protocol] },
      { title: "Served", kind: "number", cell: row => `${row.availability}%` },
      { title: "Attempted", kind: "number", cell: row => number(row.attempted) },
      { title: "Failed", kind: "number", cell: row => number(row.failed) },
      { title: "Target", kind: "number", cell: row => row.met ? badge("Met", "good") : badge("Missed", "danger") },
    ], report.requests, empty("None counted in this period"))),
    card({ title: "Incidents" }, table("Incidents", [
      { title: "Start", kind: "nowrap", cell: row => moment(row.start) },
      { title: "Length", kind: "nowrap", cell: row => twoLines(exactDuration(row.duration_ms), row.ongoing && "Ongoing") },
      { title: "Kind", kind: "nowrap", cell: row => row.kind === "outage" ? badge("Outage", "danger") : row.kind === "read-only" ? badge("Read-only", "danger") : badge("Not measured") },
      { title: "Protocols", cell: row => affected(row.protocols) },
      { title: "Cause", cell: row => row.cause },
    ], report.incidents.concat(report.outbound?.incidents ?? []).sort((a, b) => a.start_ms - b.start_ms), empty("No incidents"))),
    card({ title: "Failovers, upgrades and drills" }, table("Failovers, upgrades and drills", [
      { title: "Time", kind: "nowrap", cell: row => moment(row.time) },
      { title: "Kind", kind: "nowrap", cell: row => NAMES[row.kind] },
      { title: "Event", cell: row => row.text },
    ], report.events, empty("None in this period"))),
    ...(report.failover_drills ?? []).map(drillCard),
    h("p", { class: "help" }, "Each node regularly uses the service as a mail client does. The service is available while every listed protocol works ",
      "for at least one node; outbound mail is counted separately. ",
      "Time without a measurement and planned maintenance count as lost, and percentages are rounded down. ",
      "The error budget is the time that the target allows to be lost in the whole period. Requests are counted by the hour, ",
      "without clients' own errors, such as wrong passwords."),
  ];
}

/**
 * @param {string | undefined} shown such as "2026-11"; empty: the current month; undefined: another period
 * @returns {HTMLElement}
 */
function monthChoice(shown) {
  const today = new Date();
  const months = Array.from({ length: MONTHS }, (_, i) => new Date(Date.UTC(today.getFullYear(), today.getMonth() - i)).toISOString());
  const options = [["", "This month"], ...months.map(time => [time.slice(0, 7), monthName(time)])];
  return h("select", { class: "filter", "aria-label": "Month", onchange: event => navigate("uptime", event.target.value) },
    !options.some(([value]) => value === shown) && h("option", { disabled: true, selected: true }, "Month"),
    options.map(([value, text]) => h("option", { value, selected: value === shown }, text)));
}

async function choosePeriod() {
  const period = await formDialog({
    title: "Choose a period",
    fields: [{ name: "since", label: "First day", type: "date", required: true }, { name: "until", label: "Last day", type: "date", required: true }],
    submit: "Show report",
    onSubmit: values => values,
  });
  if (period)
    navigate("uptime", period.since, period.until);
}

/** @type {import("../lib/shell.js").Screen} */
export const uptimeScreen = {
  id: "uptime",
  title: "Uptime",
  needs: "uptime",
  render([first = "", last]) {
    const period = last ? { since: first, until: last } : { month: first || undefined };
    const download = async () => save(new Blob([(await call("uptime", { ...period, csv: true })).csv ?? ""], { type: "text/csv" }),
      `${["uptime", first, last].filter(Boolean).join("-")}.csv`);
    const actions = [monthChoice(last ? undefined : first), button("Other period", choosePeriod), button("Download CSV", download), button("Print", () => window.print())];
    const element = page({ title: "Uptime", actions }, loaded(async () => {
      const report = /** @type {Api.Uptime} */ (await call("uptime", period));
      return report.protocols.length ? [summary(report, !last), notesOf(report), details(report)] : notesOf(report);
    }));
    element.classList.add("uptime");
    return element;
  },
};
