// Where the account is in use: browsers, connected mail apps, and recent logins.

import { call, session } from "../lib/api.js";
import { badge, button, card, empty, loaded, notice, page, row, table, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { time } from "../lib/format.js";
import { t, tNodes } from "../lib/i18n.js";
import { link, me, protocolName } from "./common.js";

// The first match counts: most browsers also name those that they descend from.
const BROWSERS = [["Edg", "Edge"], ["OPR/", "Opera"], ["Firefox/", "Firefox"], ["FxiOS/", "Firefox"], ["Chrome/", "Chrome"], ["CriOS/", "Chrome"], ["Safari/", "Safari"]];
const SYSTEMS = [["iPhone", "iPhone"], ["iPad", "iPad"], ["Android", "Android"], ["Windows", "Windows"], ["Mac OS", "Mac"], ["CrOS", "ChromeOS"], ["Linux", "Linux"]];

/**
 * @param {string} agent a User-Agent header
 * @returns {string}
 */
function browserName(agent) {
  const [browser, system] = [BROWSERS, SYSTEMS].map(names => names.find(([mark]) => agent.includes(mark))?.[1]);
  return browser && system ? t("{browser} on {system}", { browser, system }) : browser || agent || t("Unknown browser");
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
    const logins = (await call("user web-login list", { address: me() })).logins;
    const isThis = (/** @type {Api.Row<"user web-login list", "logins">} */ item) => item.id === session().id;
    const others = logins.filter(item => !isThis(item)).sort((a, b) => b.seen_ms - a.seen_ms);
    const signOut = async (/** @type {Api.Row<"user web-login list", "logins">[]} */ items, /** @type {string} */ title) => await confirmAction({
      title,
      description: t("Your password will be needed to sign in there again."),
      submit: t("Sign out"),
      async action() {
        for (const { id } of items)
          await call("user web-login remove", { address: me(), id }).catch(error => error.status === 404 || Promise.reject(error));
      },
    }) && reload();
    return card({
      title: t("Browsers"),
      description: t("Where you are signed in to these pages."),
      actions: others.length > 1 && button(t("Sign out all others"), () => signOut(others, t("Sign out all other browsers?"))),
    }, table(t("Browsers"), [
      { title: t("Browser"), cell: item => row(browserName(item.agent ?? ""), isThis(item) && badge(t("This browser"), "good")) },
      { title: t("IP address"), cell: item => ipAddress(item.client) },
      { title: t("Signed in"), cell: item => time(item.created_ms) },
      { title: t("Last active"), cell: item => time(item.seen_ms) },
      { title: t("Actions"), kind: "actions", cell: item => !isThis(item) &&
        button(t("Sign out"), () => signOut([item], t("Sign out this browser?")), { small: true, label: t("Sign out {browser}", { browser: browserName(item.agent ?? "") }) }) },
    ], [...logins.filter(isThis), ...others]));
  });
}

/** @returns {HTMLElement} */
function mailApps() {
  return loaded(async reload => {
    const { sessions, silent } = await call("session list", { who: me() });
    const disconnect = async () => await confirmAction({
      title: t("Disconnect all mail apps?"),
      description: t("An app that still has a valid password will connect again. To keep it out, change your password or remove its app password."),
      submit: t("Disconnect"),
      action: () => call("session kick", { who: me() }).then(() => toast(t("Your mail apps have been disconnected."))),
    }) && reload();
    return card({ title: t("Mail apps"), description: t("Connected right now. One app can have several connections."), actions: sessions.length > 0 && button(t("Disconnect all"), disconnect) },
      silent?.length > 0 && notice("warning", t("One of the servers did not answer, so this list may be incomplete.")),
      table(t("Mail apps"), [
        { title: t("Activity"), cell: item => protocolName(item.protocol) },
        { title: t("IP address"), cell: item => ipAddress(item.address) },
        { title: t("Since"), cell: item => time(item.since_ms) },
      ], sessions, empty(t("No mail app is connected"))));
  });
}

/** @returns {HTMLElement} */
function recentLogins() {
  return loaded(async () => card({ title: t("Recent sign-ins"), description: t("Repeated sign-ins may be listed only once.") }, table(t("Recent sign-ins"), [
    { title: t("Activity"), cell: item => protocolName(item.protocol) },
    { title: t("IP address"), cell: item => ipAddress(item.client ?? "") },
    { title: t("Time"), cell: item => time(item.time_ms) },
  ], (await call("user logins", { address: me() })).logins, empty(t("No sign-ins have been recorded yet")))));
}

/** @returns {HTMLElement} */
function pastSessions() {
  return loaded(async () => {
    const criteria = { address: me(), since: "7d" };
    const result = await call("user access", criteria);
    for (let next = result; next.after; result.sessions.push(...next.sessions))
      next = await call("user access", { ...criteria, after: next.after });
    return card({ title: t("Use in the last 7 days") },
      !result.complete && notice("warning", t("Some records may be missing.")),
      table(t("Use in the last 7 days"), [
        { title: t("Activity"), cell: item => row(protocolName(item.protocol), item.failed_logins > 0 && badge(t("Failed sign-in"), "warning")) },
        { title: t("IP address"), cell: item => item.client },
        { title: t("App passwords"), cell: item => /^app-password:(.*)/.exec(item.credential)?.[1] ?? "" },
        { title: t("Last active"), cell: item => time(item.last_ms) },
        { title: t("Messages downloaded"), cell: item => String(item.messages) },
      ], result.sessions.sort((a, b) => b.last_ms - a.last_ms), empty(t("No sign-ins have been recorded yet"))));
  });
}

/** @type {import("../lib/shell.js").Screen} */
export const devicesScreen = {
  id: "devices",
  title: t("Devices and sign-ins"),
  render: () => page({ title: t("Devices and sign-ins"),
    description: tNodes("If you see something that was not you, {change}.", { change: link(t("change your password"), "password") }) },
    browsers(), mailApps(), recentLogins(), pastSessions()),
};
