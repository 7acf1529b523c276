// The go-live checklist on the health screen. Once it was complete, this browser no longer asks for it.

import { call, can } from "../lib/api.js";
import { button, card, copyable, errorNotice, sentence, stack, table } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { stateBadge } from "./shared.js";

/** @typedef {Api.Row<"checklist", "items">} Item */

const COMPLETE_KEY = "admin/checklist-complete";
/** @type {Record<string, string>} */
const TITLES = { nodes: "Nodes", certificates: "Certificates", dns: "DNS", filter: "Spam filter", alerts: "Alerts", backup: "Backup" };
/** @type {Record<string, [string, import("../lib/components.js").Tone]>} */
const STATES = { done: ["Done", "good"], todo: ["To do", "warning"], unknown: ["Not checked", "neutral"], skipped: ["Skipped", "neutral"] };

/**
 * @param {Api.Result<"checklist">} list
 * @param {(withDns?: boolean) => Promise<void>} load
 * @returns {HTMLElement}
 */
function checklistCard({ left, items }, load) {
  const skip = (/** @type {string} */ item) => call("settings add", { name: "checklist.skip", entries: [item] }).then(() => load());
  return card({
    title: "Before going live",
    description: `${count(left, "item is", "items are")} left. Run each command on a node, after replacing the words in capitals.`,
    actions: button("Check with DNS", () => load(true), { small: true }),
  }, table("Before going live", [
    { title: "Item", cell: (/** @type {Item} */ { item }) => h("strong", {}, TITLES[item] ?? item), kind: "nowrap" },
    { title: "State", cell: ({ state }) => stateBadge(STATES, state), kind: "nowrap" },
    { title: "Next step", cell: ({ item, detail, next }) => [h("p", {}, sentence(detail)), next && copyable(next, `command for ${TITLES[item]}`)] },
    { title: "Actions", kind: "actions", cell: ({ item, next }) => next !== "" && can("settings add") &&
      button("Skip", () => skip(item), { small: true, label: `Skip this item: ${TITLES[item]}` }) },
  ], items));
}

/** @returns {{element: HTMLElement, show: (cluster: string) => void}} `show` takes the cluster's ID, and loads the list once */
export function checklistView() {
  const element = stack();
  let isLoaded = false;
  // DNS lookups take seconds, so they are made on request, or when no other item is left.
  const load = async (withDns = false) => {
    const list = await call("checklist", withDns ? {} : { domains: 0 });
    if (!withDns && list.left === 1 && list.items.some(({ item, state }) => item === "dns" && state === "unknown"))
      return load(true);
    fill(element, list.left > 0 && checklistCard(list, load));
    if (list.left === 0)
      localStorage.setItem(COMPLETE_KEY, list.cluster);
  };
  return {
    element,
    show(cluster) {
      if (!isLoaded && can("checklist") && localStorage.getItem(COMPLETE_KEY) !== cluster)
        load().catch(error => fill(element, errorNotice(error)));
      isLoaded = true;
    },
  };
}
