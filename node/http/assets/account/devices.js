// Where the account is in use: browsers, connected mail apps, and recent logins.

import { call, session } from "../lib/api.js";
import { badge, button, card, empty, loaded, notice, page, row, table, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { time } from "../lib/format.js";
import { link, me, protocolName } from "./common.js";

/** @typedef {import("../lib/api.js").Data} Data */

// The first match counts: most browsers also name those that they descend from.
const BROWSERS = [["Edg", "Edge"], ["OPR/", "Opera"], ["Firefox/", "Firefox"], ["FxiOS/", "Firefox"], ["Chrome/", "Chrome"], ["CriOS/", "Chrome"], ["Safari/", "Safari"]];
const SYSTEMS = [["iPhone", "iPhone"], ["iPad", "iPad"], ["Android", "Android"], ["Windows", "Windows"], ["Mac OS", "Mac"], ["CrOS", "ChromeOS"], ["Linux", "Linux"]];

/**
 * @param {string} agent a User-Agent header
 * @returns {string}
 */
function browserName(agent) {
  const [browser, system] = [BROWSERS, SYSTEMS].map(names => names.find(([mark]) => agent.includes(mark))?.[1]);
  return browser ? [browser, system].filter(Boolean).join(" on ") : agent || "Unknown browser";
}

/**
 * @param {string} client with or without a port
 * @returns {string}
 */
function ipAddress(client) {
  return /^\[(.*)\]:\d+$/.exec(client)?.[1] ?? /^([\d.]+):\d+$/.exec(client)?.[1] ?? client;
}

/** @returns {HTMLElement} */
function browsers() {
  return loaded(async reload => {
    /** @type {Data[]} */
    const logins = (await call("user web-login list", { address: me() })).logins;
    const isThis = (/** @type {Data} */ item) => item.id === session().id;
    const others = logins.filter(item => !isThis(item)).sort((a, b) => b.seen_ms - a.seen_ms);
    const signOut = async (/** @type {Data[]} */ items, /** @type {string} */ title) => await confirmAction({
      title,
      description: "Your password will be needed to sign in there again.",
      submit: "Sign out",
      async action() {
        for (const { id } of items)
          await call("user web-login remove", { address: me(), id }).catch(error => error.status === 404 || Promise.reject(error));
      },
    }) && reload();
    return card({
      title: "Browsers",
      description: "Where you are signed in to these pages.",
      actions: others.length > 1 && button("Sign out all others", () => signOut(others, "Sign out all other browsers?")),
    }, table("Browsers", [
      { title: "Browser", cell: item => row(browserName(item.agent ?? ""), isThis(item) && badge("This browser", "good")) },
      { title: "IP address", cell: item => ipAddress(item.client) },
      { title: "Signed in", cell: item => time(item.created_ms) },
      { title: "Last active", cell: item => time(item.seen_ms) },
      { title: "Actions", kind: "actions", cell: item => !isThis(item) &&
        button("Sign out", () => signOut([item], "Sign out this browser?"), { small: true, label: `Sign out ${browserName(item.agent ?? "")}` }) },
    ], [...logins.filter(isThis), ...others]));
  });
}

/** @returns {HTMLElement} */
function mailApps() {
  return loaded(async reload => {
    const { sessions, silent } = await call("session list", { who: me() });
    const disconnect = async () => await confirmAction({
      title: "Disconnect all mail apps?",
      description: "An app that still has a valid password will connect again. To keep it out, change your password or remove its app password.",
      submit: "Disconnect",
      action: () => call("session kick", { who: me() }).then(() => toast("Your mail apps have been disconnected.")),
    }) && reload();
    return card({ title: "Mail apps", description: "Connected right now. One app can have several connections.", actions: sessions.length > 0 && button("Disconnect all", disconnect) },
      silent?.length > 0 && notice("warning", "One of the servers did not answer, so this list may be incomplete."),
      table("Mail apps", [
        { title: "Activity", cell: item => protocolName(item.protocol) },
        { title: "IP address", cell: item => ipAddress(item.address) },
        { title: "Since", cell: item => time(item.since_ms) },
      ], sessions, empty("No mail app is connected")));
  });
}

/** @returns {HTMLElement} */
function recentLogins() {
  return loaded(async () => card({ title: "Recent sign-ins", description: "Repeated sign-ins may be listed only once." }, table("Recent sign-ins", [
    { title: "Activity", cell: item => protocolName(item.protocol) },
    { title: "IP address", cell: item => ipAddress(item.client ?? "") },
    { title: "Time", cell: item => time(item.time_ms) },
  ], (await call("user logins", { address: me() })).logins, empty("No sign-ins have been recorded yet"))));
}

/** @type {import("../lib/shell.js").Screen} */
export const devicesScreen = {
  id: "devices",
  title: "Devices and sign-ins",
  render: () => page({ title: "Devices and sign-ins", description: ["If you see something that was not you, ", link("change your password", "password"), "."] },
    browsers(), mailApps(), recentLogins()),
};
