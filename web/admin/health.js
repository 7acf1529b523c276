// The health screen (lib/health.js) with the actions on nodes.

import { call, can, follow } from "../lib/api.js";
import { button, errorNotice, loaded, notice, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { h, withCode } from "../lib/dom.js";
import { healthView } from "../lib/health.js";
import { checklistView } from "./checklist.js";

/** @typedef {{name: string, isDrained: boolean}} OwnNode the node that serves this console */

const NOTICES_MS = 10000;
const BALANCER_NOTICES = ["way-in-fails", "balancer-omits-node", "balancer-lines-rejected"];

/**
 * @param {string} name
 * @returns {Promise<HTMLElement>} the answer of `node ok-to-stop`
 */
async function stopNotice(name) {
  const { ok_to_stop: isSafe, risks } = await call("node ok-to-stop", { name });
  if (isSafe)
    return notice("good", `It is safe to stop ${name}.`);
  return notice("danger", h("p", {}, h("strong", {}, `It is not safe to stop ${name}.`)), risks.map(({ code, text }) =>
    h("p", {}, `${text}.`, code === "clients" && " Mail and this console stop until you run mailctl node undrain on a node.")));
}

/** @type {(name: string) => HTMLElement} */
function wayBack(name) {
  return h("p", {}, withCode(`To return ${name} to service, use the console of another node, or run \`mailctl node undrain ${name}\` on any node.`));
}

/**
 * @param {string} name
 * @param {OwnNode} own
 * @returns {Promise<unknown>}
 */
function drain(name, own) {
  return confirmAction({
    title: `Drain ${name}?`,
    description: [
      h("p", {}, "The node hands over leadership, stops accepting clients and closes idle sessions. It keeps replicating mail."),
      name === own.name && notice("warning", h("p", {}, h("strong", {}, `${name} serves this console, which stops too,`),
        " unless you reach it through a load balancer or on the operator port."), wayBack(name)),
      loaded(() => stopNotice(name)),
    ],
    submit: "Drain",
    async action() {
      await call("node drain", { name });
      own.isDrained ||= name === own.name;
      toast(`${name} is draining.`);
    },
  });
}

/**
 * @param {string} name
 * @returns {Promise<unknown>}
 */
function makeLeader(name) {
  return confirmAction({
    title: `Make ${name} the leader?`,
    description: "Clients see a pause of a few milliseconds.",
    submit: "Transfer leadership",
    action: () => call("leader transfer", { to: name }).then(() => toast(`Leadership goes to ${name}.`)),
  });
}

/** @type {(node: import("../lib/health.js").NodeState, own: OwnNode) => import("../lib/dom.js").Content} */
function nodeActions({ name, state, leads, role }, own) {
  return [
    state === "ok" && can("node drain") && button("Drain", () => drain(name, own), { small: true, label: `Drain ${name}` }),
    state === "draining" && can("node undrain") &&
      button("Return to service", () => call("node undrain", { name }), { small: true, label: `Return to service: ${name}` }),
    state === "ok" && role === "voter" && !leads && can("leader transfer") &&
      button("Make leader", () => makeLeader(name), { small: true, label: `Make leader: ${name}` }),
  ];
}

/** @type {(code: string) => import("../lib/dom.js").Content} */
function noticeLink(code) {
  return BALANCER_NOTICES.includes(code) && can("balancer status") && h("p", {}, h("a", { href: "#/balancers" }, "Show the load balancers"));
}

/** @type {import("../lib/shell.js").Screen} */
export const healthScreen = {
  id: "health",
  title: "Health",
  needs: "cluster health",
  render(_, signal) {
    const checklist = checklistView();
    const own = { name: "", isDrained: false };
    const view = healthView(node => nodeActions(node, own), checklist.elements, noticeLink);
    let askedAt = -Infinity;
    const show = (/** @type {Api.Health} */ health) => {
      own.name = health.node;
      own.isDrained = health.members?.find(({ name }) => name === own.name)?.state === "draining";
      view.show(health);
      if (!health.leader || !can("status") || performance.now() - askedAt < NOTICES_MS)
        return;
      askedAt = performance.now();
      call("status").then(status => {
        view.showNotices(status.notices);
        checklist.show(status.cluster);
      }, () => {}); // the stream reports an interruption
    };
    follow("health events", signal, show, error =>
      view.interrupt(isStale => own.isDrained ? notice("warning", h("h3", {}, `This console has stopped, because ${own.name} is drained`), wayBack(own.name)) :
        errorNotice(error, h("p", {}, isStale ? "What you see is out of date. Trying again…" : "Trying again…"))));
    return view.element;
  },
};
