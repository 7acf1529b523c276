// The health screen (lib/health.js) with the actions on nodes.

import { call, can, follow } from "../lib/api.js";
import { button, errorNotice, loaded, notice, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { healthView } from "../lib/health.js";
import { checklistView } from "./checklist.js";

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

/**
 * @param {string} name
 * @returns {Promise<unknown>}
 */
function drain(name) {
  return confirmAction({
    title: `Drain ${name}?`,
    description: [
      h("p", {}, "The node hands over leadership, stops accepting clients and closes idle sessions. It keeps replicating mail."),
      loaded(() => stopNotice(name)),
    ],
    submit: "Drain",
    action: () => call("node drain", { name }).then(() => toast(`${name} is draining.`)),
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

/** @type {import("../lib/health.js").NodeActions} */
function nodeActions({ name, state, leads, role }) {
  return [
    state === "ok" && can("node drain") && button("Drain", () => drain(name), { small: true, label: `Drain ${name}` }),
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
    const view = healthView(nodeActions, checklist.element, noticeLink);
    let askedAt = -Infinity;
    const show = (/** @type {Api.Health} */ health) => {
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
      view.interrupt(isStale => errorNotice(error, h("p", {}, isStale ? "What you see is out of date. Trying again…" : "Trying again…"))));
    return view.element;
  },
};
