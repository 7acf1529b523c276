// A domain's LDAP directory: its configuration, and the sync of its users and groups.

import { call, can } from "../lib/api.js";
import { button, card, empty, facts, loaded, notice, pagedTable, row, sentence, spinner, stack } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { count, duration, number, time } from "../lib/format.js";
import { showTest } from "./directory_test.js";
import { consoleNotes, destroy, edit, muted, orMissing, stateBadge } from "./shared.js";

/** @typedef {import("./shared.js").Reload} Reload */

/** @type {Record<string, [string, import("../lib/components.js").Tone]>} */
export const SYNC_STATES = {
  ok: ["In sync", "good"],
  pending: ["Not synced yet", "neutral"],
  held: ["Removals held", "warning"],
  stale: ["Out of date", "warning"],
  failed: ["Sync failed", "danger"],
};

/** @type {Record<string, string>} */
const PRESETS = { ad: "Active Directory", openldap: "OpenLDAP" };

/**
 * @param {Api.Row<"directory status", "directories">} status
 * @returns {import("../lib/dom.js").Content}
 */
export function lastSync({ age_ms }) {
  return age_ms === null ? muted("Never") : `${duration(age_ms)} ago`;
}

/**
 * Only changed fields are sent, because the configuration as shown includes the defaults of its preset.
 * @param {string} domain
 * @param {Api.Result<"directory show"> | null} config
 * @param {Reload} reload
 */
function configure(domain, config, reload) {
  const help = "Empty: the default for this kind of directory.";
  /** @type {import("../lib/forms.js").Field[]} */
  const fields = [
    { name: "preset", label: "Kind of directory", type: "select", options: Object.entries(PRESETS), value: config?.preset },
    { name: "server", label: "Servers", type: "list", required: true, value: config?.servers, help: "One URL per line, such as ldaps://dc1.example.org." },
    { name: "base", label: "Base DN", required: true, value: config?.base, placeholder: "dc=example,dc=org" },
    { name: "bind_dn", label: "Service account", value: config?.bind_dn, keepEmpty: true, help: "Its bind DN. Empty: search anonymously." },
    { name: "password", label: "Password of the service account", type: "password", help: config?.bind_dn && "Empty: unchanged." },
    { name: "ca", label: "CA certificates", type: "file", help: `A PEM file. Without one: ${config ? "unchanged" : "the system's trust store"}.` },
    { name: "client_cert", label: "Client certificate", type: "file", help: `A PEM file, if the servers require one.${config?.client_cert ? " Without a file: unchanged." : ""}` },
    { name: "client_key", label: "Key of the client certificate", type: "file", help: "A PEM file without a passphrase. It is stored encrypted." },
    { name: "user_filter", label: "User filter", value: config?.user_filter, keepEmpty: true, help },
    { name: "group_filter", label: "Group filter", value: config && (config.group_filter ?? "none"), keepEmpty: true, help: `${help} “none”: no groups.` },
    { name: "map", label: "Attributes to change", type: "list", help: "One FIELD=ATTRIBUTE per line, such as quota=mailQuota." },
    { name: "sync_interval", label: "Seconds between syncs", type: "number", value: config && config.sync_interval_ms / 1000, help: "0: sync only by hand." },
  ];
  async function save(/** @type {FormValues} */ values) {
    const changed = fields.filter(({ name, value }) => String(values[name] ?? "") !== String(value ?? "")).map(({ name }) => [name, values[name]]);
    const files = { ca: await values.ca?.text(), client_cert: await values.client_cert?.text(), client_key: await values.client_key?.text() };
    return call("directory set", { domain, ...Object.fromEntries(changed), ...files });
  }
  return edit({ title: `LDAP directory of ${domain}`, fields, submit: "Save", onSubmit: save, done: "Saved the directory." }, reload);
}

/**
 * @param {string} domain
 * @param {Api.Result<"directory show">} config
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function configCard(domain, config, reload) {
  const disconnect = () => destroy({
    title: `Disconnect ${domain} from its directory?`,
    description: "The sync stops, and users can no longer log in with their directory passwords. Accounts, aliases and mail stay.",
    submit: "Disconnect",
    preview: ["directory remove", { domain }],
    action: () => call("directory remove", { domain }),
    done: "Disconnected the directory.",
  }, reload);
  const removeCertificate = () => destroy({
    title: "Remove the client certificate?",
    description: "Its key is removed too. Servers that require a certificate will refuse logins and the sync.",
    submit: "Remove",
    preview: ["directory set", { domain, client_cert: "" }],
    action: () => call("directory set", { domain, client_cert: "" }),
    done: "Removed the client certificate.",
  }, reload);
  const actions = [
    can("directory test") && button("Test", () => showTest("Test of the directory", "directory test", domain), { small: true, label: "Test the directory" }),
    can("directory set") && button("Change", () => configure(domain, config, reload), { small: true, label: "Change the directory" }),
    can("directory set") && config.client_cert !== null && button("Remove certificate", removeCertificate, { small: true }),
    can("directory remove") && button("Disconnect", disconnect, { kind: "danger", small: true }),
  ];
  const map = config.map;
  return card({ title: "LDAP directory", actions },
    config.plaintext && notice("warning", "Passwords are sent to the directory without encryption."),
    facts([
      ["Kind", PRESETS[config.preset]],
      ["Servers", config.servers.join(", ")],
      ["Base DN", config.base],
      ["Service account", config.bind_dn ?? muted(config.client_cert === null ? "Anonymous" : "That of the client certificate")],
      config.client_cert !== null && ["Client certificate", `${config.client_cert}, valid until ${time(config.client_cert_expires_ms)}`],
      ["User filter", h("code", {}, config.user_filter)],
      ["Group filter", config.group_filter ? h("code", {}, config.group_filter) : muted("No groups")],
      ["Attributes", h("code", {}, map.filter(item => item.attribute).map(item => `${item.field}=${item.attribute}`).join(" "))],
      ["Sync", config.sync_interval_ms ? `Every ${count(config.sync_interval_ms / 1000, "second")}` : "Only by hand"],
    ]));
}

/**
 * @param {Api.Result<"directory sync">} result
 * @param {(removals: number) => unknown} allowRemovals
 * @returns {Promise<import("../lib/dom.js").Content>}
 */
async function syncResult(result, allowRemovals) {
  const { domain, dry_run, changed = 0, skipped = 0, held_removals: held = 0 } = result;
  const totals = `${count(changed, "change")}, ${count(skipped, "entry", "entries")} skipped.`;
  return [
    dry_run ? notice("neutral", `Preview: ${totals} Nothing was changed.`) : skipped ? notice("warning", `Partly synced: ${totals}`) : notice("good", `Sync complete: ${totals}`),
    held > 0 && notice("warning", h("p", {}, `A sync holds ${count(held, "removal")}, because the directory lacks unusually many entries.`),
      button("Allow removals", () => allowRemovals(held), { kind: "danger", small: true })),
    result.changes.length > 0 && await pagedTable("Changes", [
      { title: "Action", cell: change => change.action, kind: "nowrap" },
      { title: "Object", cell: change => change.object },
      { title: "Detail", cell: change => change.detail },
    ], async after => after ? call("directory sync", { domain, after }) : result, "changes"),
  ];
}

/**
 * @param {string} domain
 * @returns {HTMLElement}
 */
function syncCard(domain) {
  const status = loaded(async () => {
    const result = await call("directory status", { domain });
    const [sync] = result.directories;
    return sync && [
      facts([
        ["State", stateBadge(SYNC_STATES, sync.state)],
        ["Last sync", lastSync(sync)],
        ["Found", `${count(sync.users, "user")}, ${count(sync.groups, "group")}`],
        sync.skipped > 0 && ["Skipped", number(sync.skipped)],
        sync.held_removals > 0 && ["Held removals", [number(sync.held_removals), can("directory sync") && muted(" Preview a sync to review them.")]],
        ["Problem", sync.error && sentence(sync.error)],
      ]),
      consoleNotes(result),
    ];
  });
  const output = stack();
  async function run(/** @type {Api.Args<"directory sync">} */ options) {
    const progress = spinner("Starting…");
    fill(output, progress);
    try {
      const result = await call("directory sync", { domain, ...options }, {
        onProgress: ({ what = "", bodies = 0, total = 0 }) => fill(progress, sentence(what), total > 0 && ` ${number(bodies)} of ${number(total)}`),
      });
      fill(output, await syncResult(result, allowRemovals));
    } finally {
      progress.remove();
      status.reload();
    }
  }
  const allowRemovals = (/** @type {number} */ removals) => confirmAction({
    title: `Allow ${count(removals, "removal")}?`,
    description: "Users who are no longer in the directory are locked. Their aliases and list memberships are removed. No mail is deleted.",
    submit: "Allow and sync",
    action: () => run({ allow_removals: removals }),
  });
  const actions = can("directory sync") &&
    row(button("Preview sync", () => run({ dry_run: true }), { small: true }), button("Sync now", () => run({}), { small: true }));
  return card({ title: "Sync", actions }, status, output);
}

/**
 * @param {string} domain
 * @returns {HTMLElement}
 */
export function ldapCards(domain) {
  return loaded(async reload => {
    const detailed = can("directory show");
    const found = await orMissing(call(detailed ? "directory show" : "directory status", { domain }));
    if (found)
      return ["servers" in found && configCard(domain, found, reload), syncCard(domain)];
    return card({ title: "LDAP directory" }, empty("Not connected", "The users of this domain are managed in this console.",
      can("directory set") && button("Connect a directory", () => configure(domain, null, reload))));
  });
}
