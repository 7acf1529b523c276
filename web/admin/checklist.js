// The go-live checklist on the health screen. Once it was complete, this browser no longer asks for it.

import { call, can } from "../lib/api.js";
import { button, card, copyable, errorNotice, notice, sentence, stack, table } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { area } from "../lib/health.js";
import { href } from "../lib/shell.js";
import { stateBadge } from "./shared.js";

/** @typedef {Api.Row<"checklist", "items">} Item */

const COMPLETE_KEY = "admin/checklist-complete";
const DNS_INTERVAL_MS = 60000;
/** @type {Record<string, string>} */
const TITLES = { nodes: "Nodes", certificates: "Certificates", dns: "DNS", filter: "Spam filter", alerts: "Alerts", backup: "Backup" };
/** @type {Record<string, [string, import("../lib/components.js").Tone]>} */
const STATES = { done: ["Done", "good"], todo: ["To do", "warning"], unknown: ["Not checked", "neutral"], skipped: ["Skipped", "neutral"] };
/** @type {[RegExp, (name: string) => [text: string, ...path: string[]]][]} the commands that have a form */
const FORMS = [
  [/^mailctl settings (?:set|add) (\S+)/, name => [`Set ${name} in Settings`, "settings", name]],
  [/^mailctl domain add/, () => ["Add a domain", "domains"]],
  [/^mailctl domain (?:sign|check) (\S+)/, name => [`Open DNS and DKIM of ${name}`, "domains", name, "dns"]],
  [/^mailctl alert test/, () => ["Send a test under Alerts", "alerts"]],
  [/^mailctl backup status/, () => ["Open Backups", "backups"]],
];

/**
 * @param {Item} item
 * @returns {import("../lib/dom.js").Content}
 */
function nextStep({ item, next }) {
  for (const [pattern, form] of FORMS) {
    const match = pattern.exec(next);
    if (!match)
      continue;
    const [text, ...path] = form(match[1]);
    return [h("p", {}, h("a", { href: href(...path) }, text)), h("p", { class: "help" }, "Or on a node: ", h("code", {}, next))];
  }
  return next !== "" && next !== "mailctl checklist" && copyable(next, `command for ${TITLES[item]}`);
}

/**
 * @param {Api.Result<"checklist">} list
 * @param {(withDns?: boolean) => Promise<void>} load
 * @returns {HTMLElement}
 */
function checklistCard({ left, items, time_zone_unset: usesUtc }, load) {
  const skip = (/** @type {string} */ item) => call("settings add", { name: "checklist.skip", entries: [item] }).then(() => load());
  return card({
    title: "Before going live",
    description: `${count(left, "item is", "items are")} left. Commands run on a node, after you replace the words in capitals.`,
    actions: button("Check with DNS", () => load(true), { small: true }),
  }, table("Before going live", [
    { title: "Item", cell: (/** @type {Item} */ { item }) => h("strong", {}, TITLES[item] ?? item), kind: "nowrap" },
    { title: "State", cell: ({ state }) => stateBadge(STATES, state), kind: "nowrap" },
    { title: "Next step", cell: item => [h("p", {}, sentence(item.detail)), ...[nextStep(item)].flat(2)] },
    { title: "Actions", kind: "actions", cell: ({ item, next }) => next !== "" && can("settings add") &&
      button("Skip", () => skip(item), { small: true, label: `Skip this item: ${TITLES[item]}` }) },
  ], items),
  usesUtc && notice("neutral", h("p", {}, "Calendars, rooms and reports use UTC until you ", h("a", { href: href("settings", "time_zone") }, "set the time zone"),
    `. This browser is in ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`)));
}

/** @returns {{elements: HTMLElement[], show: (cluster: string) => void}} `show` takes the cluster's ID, and refreshes the list */
export function checklistView() {
  const failure = stack();
  const view = area(stack(), (/** @type {Api.Result<"checklist">} */ list) => list.left > 0 && checklistCard(list, load));
  /** @type {{row?: Item, at: number} | undefined} the last DNS lookups */
  let dns;
  let running = 0;
  const isDns = (/** @type {Item} */ { item }) => item === "dns";
  // DNS lookups take seconds, so they begin on request, or when no other item is left. They are then repeated less often than the rest.
  const load = async (withDns = false) => {
    running++;
    const list = await call("checklist", withDns ? {} : { domains: 0 }).finally(() => running--);
    if (withDns)
      dns = { row: list.items.find(isDns), at: performance.now() };
    const needsDns = !withDns && list.items.some(item => isDns(item) && item.state === "unknown");
    if (needsDns && (list.left === 1 || dns) && (!dns || performance.now() - dns.at > DNS_INTERVAL_MS))
      return load(true);
    const items = list.items.map(item => (needsDns && isDns(item) && dns?.row) || item);
    const left = items.filter(item => item.next !== "").length;
    fill(failure);
    view.show({ ...list, items, left });
    if (left === 0)
      localStorage.setItem(COMPLETE_KEY, list.cluster);
  };
  return {
    elements: [failure, view.element],
    show(cluster) {
      if (running === 0 && can("checklist") && localStorage.getItem(COMPLETE_KEY) !== cluster)
        load().catch(error => fill(failure, errorNotice(error)));
    },
  };
}
