// The health screen of the status page and the console: a verdict, problems with advice, live charts and the nodes.

import { badge, card, copyable, facts, figures, meter, notice, page, row, sentence, spinner, stack } from "./components.js";
import { fill, h, svg, withCode } from "./dom.js";
import { bytes, count, duration, number } from "./format.js";

/** @typedef {import("./components.js").Tone} Tone */
/** @typedef {import("./dom.js").Content} Content */
/** @typedef {{at: number, received: number, sent: number, clients: number, queue: number}} Sample */
/** @typedef {{name: string, state: string, role: string, leads: boolean}} NodeState */
/** @typedef {(node: NodeState) => Content} NodeActions */

const SAMPLES_MAX = 150;
const RATE_WINDOW_MS = 20000;

/** @type {Record<string, string>} */
const STATES = {
  "ok": "Serving mail", "starting": "Starting", "syncing": "Syncing from another node", "healing": "Rebuilding corrupt metadata",
  "catching-up": "Catching up", "draining": "Drained", "unreachable": "Unreachable", "no-answer": "Not responding",
  "too-old": "Version too old",
  "invited": "Invited, has not joined yet", "refused": "Rejected by the cluster", "no-leader": "Waiting for quorum",
  "disk-full": "Disk full", "state-full": "Metadata full", "memory-full": "Memory full", "slow": "Slow: out of service",
  "out-of-service": "Failed its self-test: out of service",
};

/**
 * @param {Api.Member} member
 * @returns {member is Required<Api.Member>}
 */
const isAnswering = member => member.answers;

/**
 * @param {Api.Health} health
 * @returns {[Tone, string, string]} the tone, the headline and its explanation
 */
export function verdictOf({ given_up: isFenced, member, leader, voters, reachable, problems = [], node }) {
  if (isFenced)
    return ["danger", "This node is fenced", "The cluster was recovered without it, so it serves no clients. Run `mailctl status` on this node for instructions."];
  if (!member)
    return ["warning", "This node is not in a cluster yet", "Run `merlion-setup` on this node to create or join a cluster."];
  const spare = reachable - Math.floor(voters / 2) - 1;
  if (!leader && spare >= 0)
    return ["warning", "Leader election in progress", "This takes a second or two. Clients wait, and no data is lost."];
  if (!leader)
    return ["danger", "No quorum: mail service is down", `${node} reaches ${reachable} of ${voters} voters, including itself, and serves no clients until it reaches a majority.`];
  let margin = `${count(spare, "node")} can fail without stopping service.`;
  if (spare <= 0)
    margin = voters === 1 ? "Add two more nodes to tolerate the failure of one." : "If one more node fails, service stops until it is back.";
  if (problems.some(problem => problem.code === "no-node-serves"))
    return ["danger", "No node is ready", "The cluster has a quorum, but load balancers have no node for new mail."];
  if (problems.length === 0)
    return ["good", "The cluster is healthy", margin];
  const tone = problems.some(problem => problem.grave) ? "danger" : "warning";
  return [tone, `${count(problems.length, "problem needs", "problems need")} attention`, `Mail service is running. ${margin}`];
}

/**
 * @param {[Tone, string, string]} verdict
 * @returns {HTMLElement}
 */
function verdictCard([tone, title, text]) {
  return h("div", { class: `card verdict ${tone}` },
    svg("svg", { viewBox: "0 0 48 48", "aria-hidden": "true" },
      svg("circle", { cx: 24, cy: 24, r: 21 }), svg("path", { d: tone === "good" ? "M15 25l6.5 6.5L34 18" : "M24 14v13M24 33.5v.5" })),
    h("div", {}, h("h2", {}, title), h("p", { class: "muted" }, withCode(text))));
}

/**
 * @param {Api.Row<"cluster health", "problems">} problem
 * @returns {HTMLElement}
 */
function problemNotice({ grave, title, advice, command: look, fix, runbook, anywhere, node, nodes }) {
  const command = fix || look;
  const where = anywhere ? "On any node:" : `On ${nodes?.join(", ") ?? node}:`;
  const placeholders = command?.match(/\b[A-Z]{4,}\b/g);
  return notice(grave ? "danger" : "warning", h("h3", {}, title), advice && h("p", {}, withCode(advice)),
    command && [h("p", { class: "help" }, placeholders ? `${where.slice(0, -1)}, after replacing ${placeholders.join(" and ")}:` : where), copyable(command, "command")],
    runbook && h("p", { class: "help" }, h("a", { href: `/manual/${runbook}`, target: "_blank" }, "Open the runbook"), ` (/usr/share/doc/merlion/${runbook})`));
}

/**
 * An area that is redrawn only when its data changes, so that its buttons keep the focus and its text can be selected.
 * @template T
 * @param {HTMLElement} element
 * @param {(data: T) => Content} draw
 * @returns {{element: HTMLElement, show: (data: T) => void}}
 */
export function area(element, draw) {
  let shown = "";
  return {
    element,
    show(data) {
      const key = JSON.stringify(data);
      if (key !== shown)
        fill(element, draw(data));
      shown = key;
    },
  };
}

/**
 * @param {string} name
 * @param {NodeActions} nodeActions
 * @returns {{element: HTMLElement, show: (member: Api.Member) => void}}
 */
function nodeCard(name, nodeActions) {
  const details = stack();
  const head = area(row(), (/** @type {{leads: boolean, role: string}} */ { leads, role }) => [h("h3", {}, name), leads ? badge("leader", "good") : role !== "voter" && badge(role)]);
  const actions = area(row(), nodeActions);
  return {
    element: card({}, head.element, details, actions.element),
    show(member) {
      const { state, leads, role, answers } = member;
      head.show({ leads, role });
      actions.show({ name, state, leads, role });
      fill(details, h("p", {}, badge(state === "ok" && !member.serves_clients ? "Serves no clients" : STATES[state] ?? state, state === "ok" ? "good" : answers ? "warning" : "danger")), isAnswering(member) && [
        facts([
          member.zone !== "" && ["Zone", member.zone],
          ["Clients", number(member.connections)],
          ["Up", `${duration(1000 * member.uptime_s)}, version ${member.version}`],
          member.lag_ms > 0 && ["Lag", `${duration(member.lag_ms)}, ${bytes(member.lag_bytes)}`],
          member.behind > 100 && ["Behind", count(member.behind, "change")],
          member.missing > 0 && ["Missing", count(member.missing, "message body", "message bodies")],
          ["Disk", `${bytes(member.disk_free)} free of ${bytes(member.disk_size)}`],
        ]),
        meter(`Disk use of ${name}`, member.disk_size - member.disk_free, member.disk_size),
      ]);
    },
  };
}

/**
 * @param {NodeActions} nodeActions
 * @returns {{element: HTMLElement, show: (members: Api.Member[]) => void}}
 */
function nodeList(nodeActions) {
  /** @type {Map<string, ReturnType<typeof nodeCard>>} */
  const cards = new Map();
  const cardOf = (/** @type {string} */ name) => cards.get(name) ?? /** @type {ReturnType<typeof nodeCard>} */ (cards.set(name, nodeCard(name, nodeActions)).get(name));
  const list = area(h("div", { class: "nodes" }), (/** @type {string[]} */ names) => names.map(name => cardOf(name).element));
  return {
    element: list.element,
    show(members) {
      list.show(members.map(member => member.name));
      for (const member of members)
        cardOf(member.name).show(member);
    },
  };
}

/**
 * @param {number[]} values
 * @param {string} unit
 * @returns {Content}
 */
function chart(values, unit) {
  const top = Math.max(...values, 1);
  const points = values.length > 1 ? values : [values[0], values[0]];
  const line = points.map((value, i) => `${i ? "L" : "M"}${(150 * i / (points.length - 1)).toFixed(1)} ${(38 - 34 * value / top).toFixed(1)}`).join("");
  return [number(values[values.length - 1]), " ", h("small", {}, unit),
    svg("svg", { class: "chart", viewBox: "0 0 150 40", preserveAspectRatio: "none", "aria-hidden": "true" },
      svg("path", { class: "area", d: `${line}L150 40L0 40Z` }), svg("path", { class: "line", d: line }))];
}

/** @returns {{element: HTMLElement, show: (health: Api.Health) => void}} charts of the time since the screen was opened */
function trafficCharts() {
  const element = stack();
  /** @type {Sample[]} */
  const samples = [];
  /** @type {Map<string, Required<Api.Member>>} */
  let previous = new Map();
  const perMinute = (/** @type {"received" | "sent"} */ key) => samples.map(sample => {
    const first = samples.find(earlier => sample.at - earlier.at <= RATE_WINDOW_MS) ?? sample;
    return first === sample ? 0 : (sample[key] - first[key]) * 60000 / (sample.at - first.at || 1);
  });
  return {
    element,
    show({ members = [], queue = { messages: 0, held: 0, quarantined: 0, oldest_s: 0 } }) {
      const answering = members.filter(isAnswering);
      // Counters start again when a node restarts.
      const growth = (/** @type {"taken" | "sent"} */ key) =>
        answering.reduce((sum, member) => sum + Math.max(0, member[key] - (previous.get(member.name) ?? member)[key]), 0);
      const last = samples.at(-1) ?? { received: 0, sent: 0 };
      samples.push({
        at: performance.now(), received: last.received + growth("taken"), sent: last.sent + growth("sent"),
        clients: answering.reduce((sum, member) => sum + member.connections, 0), queue: queue.messages,
      });
      samples.splice(0, samples.length - SAMPLES_MAX);
      previous = new Map(answering.map(member => [member.name, member]));
      fill(element, figures([
        ["Received", chart(perMinute("received"), "per minute")],
        ["Sent", chart(perMinute("sent"), "per minute")],
        ["Clients connected", chart(samples.map(sample => sample.clients), "")],
        ["Outbound queue", chart(samples.map(sample => sample.queue), queue.messages ? `oldest: ${duration(1000 * queue.oldest_s)}` : "")],
      ]));
    },
  };
}

/**
 * `show` takes the result of `cluster health`. `interrupt` says why there is none; what was shown before stays until the next one.
 * `showNotices` takes those of `status`, which may name users.
 * @param {NodeActions} [nodeActions] the buttons of a node
 * @param {Content} [afterProblems]
 * @param {(code: string) => Content} [noticeLink] follows the text of a notice
 * @returns {{element: HTMLElement, show: (health: Api.Health) => void, showNotices: (list: Api.Row<"status", "notices">[]) => void,
 *   interrupt: (why: (isStale: boolean) => Content) => void}}
 */
export function healthView(nodeActions = () => null, afterProblems = null, noticeLink = () => null) {
  const source = h("span", {}, "The state of all nodes, updated live.");
  const interruption = stack(spinner());
  const verdict = area(h("div", { role: "status", class: "stack" }), verdictCard);
  const problems = area(stack(), (/** @type {Api.Row<"cluster health", "problems">[]} */ list) => list.map(problemNotice));
  const quarantine = area(stack(), (/** @type {number} */ n) => n > 0 &&
    notice("neutral", `${count(n, "message is", "messages are")} in the quarantine of the outbound queue, to be released or canceled.`));
  const notices = area(stack(), (/** @type {Api.Row<"status", "notices">[]} */ list) => list.length > 0 &&
    [h("h2", {}, "Notices"), list.map(({ code, text }) => notice("neutral", withCode(sentence(text)), noticeLink(code)))]);
  const nodes = nodeList(nodeActions);
  const traffic = trafficCharts();
  const details = stack(problems.element, afterProblems, quarantine.element, notices.element, h("h2", {}, "Mail"), traffic.element, h("h2", {}, "Nodes"), nodes.element);
  const body = stack(verdict.element, details);
  body.hidden = true;
  return {
    element: page({ title: "Cluster health", description: source }, interruption, body),
    show(health) {
      body.hidden = false;
      body.classList.remove("stale");
      fill(interruption);
      fill(source, `The state of all nodes as seen from ${health.node}, updated live.`);
      verdict.show(verdictOf(health));
      details.hidden = health.given_up || !health.member;
      if (details.hidden)
        return;
      problems.show([...health.problems ?? []].sort((a, b) => Number(b.grave) - Number(a.grave)));
      quarantine.show(health.queue?.quarantined ?? 0);
      nodes.show(health.members ?? []);
      traffic.show(health);
    },
    showNotices(list) {
      notices.show(list.filter(item => item.code !== "mail-quarantined")); // the quarantine has its own line
    },
    interrupt(why) {
      fill(interruption, why(!body.hidden));
      body.classList.add("stale");
    },
  };
}
