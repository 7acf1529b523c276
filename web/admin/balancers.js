// The load balancers, and each way in through them (`balancer status`).

import { Problem, call, can } from "../lib/api.js";
import { card, empty, errorNotice, facts, notice, page, sentence, spinner, stack, table } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { count, duration } from "../lib/format.js";
import { area } from "../lib/health.js";
import { stateBadge } from "./shared.js";

/** @typedef {Api.Row<"balancer status", "balancers">} Balancer */
/** @typedef {Api.Element<Balancer["ways"]>} Way */

const POLL_MS = 2000;
const NOTICES_MS = 10000;
const GUIDE = "/manual/guide/load-balancers.md#add-a-load-balancer-later";

/** @type {Record<string, [string, import("../lib/components.js").Tone]>} */
const STATES = { "works": ["✓ Works", "good"], "fails": ["✕ Fails", "danger"], "not-tested": ["? Not tested", "warning"] };
/** @type {Record<string, string>} */
const KEEPALIVED = {
  master: "Master", backup: "Backup", starting: "Starting", aside: "Stands aside: takes the address last",
  fault: "Fault: would not take the address", stopped: "Not running", unknown: "Unknown",
};

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => unknown[]} keyOf
 * @returns {T[][]} in the order of their first items
 */
function grouped(items, keyOf) {
  const keys = items.map(item => JSON.stringify(keyOf(item)));
  return [...new Set(keys)].map(key => items.filter((_, i) => keys[i] === key));
}

/** @type {(balancer: Balancer) => Way[][]} */
const rowsOf = ({ ways }) => grouped([...ways].sort((a, b) => a.address.localeCompare(b.address) || a.port - b.port),
  way => [way.address, way.state, way.cause, way.witness]);

/** @type {(ways: Way[]) => string} of the oldest test */
const ageOf = ways => ways[0].witness ? duration(Math.max(...ways.map(way => way.age_ms ?? 0))) : "No test";

/** @type {(balancer: Balancer) => string} */
function roleOf({ kind, holds, shared_address: addresses }) {
  const shared = addresses.replaceAll(" ", " and ");
  if (kind === "separate")
    return "Separate load balancer";
  return holds ? `Has the shared address ${shared}` : holds === false ? `Standby for ${shared}` : `Unknown whether it has ${shared}`;
}

/** @type {(balancer: Balancer) => HTMLElement[]} each cause once. The load balancer's own may be about the nodes that it omits */
function causesOf(balancer) {
  const findings = [...balancer.ways, balancer].filter(({ cause }) => cause);
  return grouped(findings, ({ cause }) => [cause]).map(([{ state, cause, fix }]) =>
    notice(state === "fails" ? "danger" : "warning", h("p", {}, h("strong", {}, sentence(cause))), fix && h("p", {}, fix)));
}

/** @type {(balancer: Balancer) => HTMLElement} */
function balancerCard(balancer) {
  const { name, kind, state, keepalived, uses, unused } = balancer;
  return card({ title: name, description: roleOf(balancer), actions: stateBadge(STATES, state) },
    facts([
      kind === "node" && ["keepalived", KEEPALIVED[keepalived] ?? keepalived],
      ["Uses", uses.join(", ") || (unused.length > 0 ? "No node" : "Unknown")],
      ["Omits", unused.join(", ")],
    ]),
    causesOf(balancer),
    table(`Ways in through ${name}`, [
      { title: "Address", cell: ([way]) => way.address },
      { title: "Family", kind: "nowrap", cell: ([way]) => way.family },
      { title: "Ports", cell: ways => ways.map(way => way.port).join(", ") },
      { title: "State", cell: ([way]) => stateBadge(STATES, way.state) },
      { title: "Witness", cell: ([way]) => way.witness ?? "None" },
      { title: "Age", cell: () => h("span", { class: "age" }) },
    ], rowsOf(balancer), empty("No port is known yet")));
}

/** @type {(balancers: Balancer[]) => HTMLElement} */
function summary(balancers) {
  const failing = balancers.filter(({ state }) => state === "fails").length;
  const untested = balancers.filter(({ state }) => state !== "fails" && state !== "works").length;
  const partial = balancers.filter(({ state, unused }) => state !== "fails" && unused.length > 0).length;
  const findings = [
    failing > 0 && `${count(failing, "load balancer has", "load balancers have")} a way in that fails.`,
    untested > 0 && `${count(untested, "load balancer is", "load balancers are")} not fully tested, and may not work.`,
    partial > 0 && `${count(partial, "load balancer omits", "load balancers omit")} a node.`,
  ].filter(Boolean);
  return notice(failing > 0 ? "danger" : findings.length > 0 ? "warning" : "good", findings.join(" ") || "Every way in works.");
}

/** @type {(balancers: Balancer[] | null) => import("../lib/dom.js").Content} null: the nodes expect none */
function overview(balancers) {
  if (!balancers)
    return card({}, empty("The nodes expect no load balancer", "No listener has proxy_protocol, so clients connect to the nodes directly.",
      h("a", { href: GUIDE, target: "_blank" }, "How to add one")));
  if (balancers.length === 0)
    return card({}, empty("No load balancer has been found", "The nodes expect one, but none on another machine has been checking their health.",
      ["To have yours tested, list their addresses in balancer.addresses under ", h("a", { href: "#/settings" }, "Settings"), "."]));
  return [summary(balancers), balancers.map(balancerCard)];
}

/**
 * Repeats an action until the user leaves the screen, and pauses while the tab is hidden.
 * @param {number} ms
 * @param {AbortSignal} signal
 * @param {() => Promise<unknown>} action
 */
async function poll(ms, signal, action) {
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    if (isFirst || !document.hidden)
      await action();
    await new Promise(resolve => setTimeout(resolve, ms));
  }
}

/** @type {import("../lib/shell.js").Screen} */
export const balancersScreen = {
  id: "balancers",
  title: "Load balancers",
  needs: "balancer status",
  render(_, signal) {
    const interruption = stack(spinner());
    const body = area(h("div", { class: "stack balancers" }), overview);
    const rejected = area(stack(), (/** @type {string[]} */ texts) => texts.map(text => notice("warning", text)));
    const show = (/** @type {Balancer[] | null} */ balancers) => {
      // The ages change all the time. They are filled in apart, so that a fix can be selected and copied.
      body.show(balancers && balancers.map(balancer => ({ ...balancer, ways: balancer.ways.map(way => ({ ...way, age_ms: null })) })));
      const rows = balancers?.flatMap(rowsOf) ?? [];
      body.element.querySelectorAll(".age").forEach((cell, i) => { cell.textContent = ageOf(rows[i]); });
      body.element.classList.remove("stale");
      fill(interruption);
    };
    poll(POLL_MS, signal, () => call("balancer status", {}, { signal }).then(result => show(result.balancers), error => {
      if (error instanceof Problem && error.status === 404)
        return show(null);
      body.element.classList.add("stale");
      fill(interruption, errorNotice(error, h("p", {}, body.element.firstChild ? "What you see is out of date. Trying again…" : "Trying again…")));
    }));
    if (can("status"))
      poll(NOTICES_MS, signal, () => call("status", {}, { signal }).then(({ notices }) =>
        rejected.show(notices.filter(({ code }) => code === "balancer-lines-rejected").map(({ text }) => text)), () => {})); // the other poll reports it
    return page({ title: "Load balancers", description: "Each way in, updated live. It works only if another node, the witness, has just reached it." },
      interruption, rejected.element, body.element);
  },
};
