// A domain's page: the DNS records to publish, their live check, and the DKIM keys.

import { call, can } from "../lib/api.js";
import { badge, button, card, copyable, errorNotice, loaded, notice, sentence, spinner, stack, table, whileBusy } from "../lib/components.js";
import { inform } from "../lib/dialogs.js";
import { fill, h, literal } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { destroy, edit, report, stateBadge, twoLines } from "./shared.js";

/** @typedef {import("./shared.js").Reload} Reload */
/** @typedef {{line: string, name: string, type: string, value: string}} DnsRecord */

/** @type {Record<string, [string, import("../lib/components.js").Tone]>} the worst first */
const STATES = {
  wrong: ["Wrong", "danger"],
  missing: ["Missing", "warning"],
  unknown: ["Unknown", "warning"],
  right: ["Correct", "good"],
  note: ["Note", "neutral"],
  unneeded: ["Not needed", "neutral"],
};

/**
 * @param {string} line of a zone file
 * @returns {DnsRecord[]} none for a comment. The strings of a TXT record are joined, as the forms of DNS providers expect.
 */
function parseRecord(line) {
  const [, name, type, data] = /^(\S+)\. IN (\w+) (.*)$/.exec(line) ?? [];
  return name ? [{ line, name, type, value: type === "TXT" ? data.slice(1, -1).replaceAll("\" \"", "") : data }] : [];
}

/**
 * @param {Api.Row<"domain check", "records">} finding whose type is the purpose of a record, if it is about one
 * @param {DnsRecord} record
 * @returns {boolean}
 */
function isAbout({ name, type, write }, record) {
  if (write)
    return write === record.line;
  const isText = ["SPF", "DKIM", "DMARC", "TLS-RPT"].includes(type);
  return name === record.name && (type === "MTA-STS" || record.type === (isText ? "TXT" : type));
}

/**
 * @param {DnsRecord} record
 * @param {Api.Row<"domain check", "records">[]} findings
 * @returns {DnsRecord & {state?: string, remarks: HTMLElement[]}} the record with its worst state, and the remarks that say more than the state
 */
function withFindings(record, findings) {
  const own = findings.filter(finding => isAbout(finding, record));
  const worst = Object.keys(STATES).find(key => own.some(finding => finding.state === key));
  const deciding = own.filter(finding => finding.state === worst);
  if (deciding.some(finding => finding.code === "unneeded"))
    return { ...record, state: "unneeded", remarks: [] };
  const telling = deciding.filter(finding => worst === "right" ? finding.code === "replaced" : finding.code !== "absent");
  const remarks = [...new Set(telling.map(finding => finding.what))];
  return { ...record, state: worst, remarks: remarks.map(text => h("p", {}, sentence(text))) };
}

/**
 * @param {DnsRecord[]} records
 * @param {Api.Row<"domain check", "records">[]} findings
 * @returns {HTMLElement[]}
 */
function recordTables(records, findings) {
  const groupOf = (/** @type {DnsRecord} */ { name, type }) =>
    type === "TLSA" ? "DANE" : name.includes("._tcp.") || name.startsWith("autoconfig.") ? "Setup of mail clients" : "Receiving and sending mail";
  return [...new Set(records.map(groupOf))].flatMap(group => [h("h3", {}, group), h("div", { class: "records" }, table(group, [
    { title: "Type", cell: record => record.type, kind: "nowrap" },
    { title: "Name", cell: record => copyable(record.name, `name ${record.name}`) },
    { title: "Value", cell: record => twoLines(copyable(record.value, `${record.type} value of ${record.name}`), record.remarks.length > 0 && record.remarks) },
    { title: "In DNS", cell: record => record.state && stateBadge(STATES, record.state), kind: "nowrap" },
  ], records.filter(record => groupOf(record) === group).map(record => withFindings(record, findings))))]);
}

/**
 * @param {Api.Result<"domain check">} check
 * @returns {HTMLElement}
 */
function summary({ missing, wrong, unknown }) {
  const problems = [missing && `${count(missing, "record is", "records are")} missing`, wrong && `${count(wrong, "record is", "records are")} wrong`,
    unknown && `${count(unknown, "check")} could not be completed`].filter(Boolean);
  return problems.length > 0 ? notice("warning", `${problems.join(", ")}. Changes in DNS can take some hours to appear.`)
    : notice("good", "All DNS records that the domain needs are published.");
}

/**
 * The records are shown at once, because the check can take many seconds.
 * @param {string} name
 * @param {string[]} lines of a zone file
 * @returns {HTMLElement}
 */
function recordsCard(name, lines) {
  const records = lines.flatMap(parseRecord);
  const status = h("div", { "aria-live": "polite" });
  const results = stack(recordTables(records, []));
  async function check() {
    fill(status, spinner("Checking DNS…"));
    const result = await call("domain check", { name }).catch(error => void fill(status, errorNotice(error)));
    if (!result)
      return;
    const findings = result.records;
    const others = findings.filter(finding => !records.some(record => isAbout(finding, record)));
    fill(status, summary(result));
    fill(results, recordTables(records, findings), others.length > 0 && [h("h3", {}, "Other checks"), table("Other checks", [
      { title: "Type", cell: finding => finding.type !== "-" && finding.type, kind: "nowrap" },
      { title: "Finding", cell: finding => twoLines(literal(finding.name), [sentence(finding.what), finding.write && copyable(finding.write, `record for ${finding.name}`)]) },
      { title: "Result", cell: finding => stateBadge(STATES, finding.state), kind: "nowrap" },
    ], others)]);
  }
  const zoneFile = () => inform(`Zone file records of ${name}`, copyable(lines.join("\n"), "all records"));
  const again = button("Check again", check, { small: true });
  const actions = [button("Show as zone file", zoneFile, { small: true }), again];
  whileBusy(again, check);
  return card({ title: "DNS records", description: "Publish these records at the domain's DNS provider.", actions }, status, results);
}

/**
 * @param {string} name
 * @param {boolean} hasKeys
 * @param {Reload} reload
 * @returns {HTMLElement}
 */
function dkimCard(name, hasKeys, reload) {
  const generate = async () => report(await call("domain sign", { name }), "Generated the DKIM keys. Publish their records.", reload);
  const rotate = () => edit({
    title: `Rotate the DKIM keys of ${name}?`,
    description: "The present keys stay in use until the new ones are published. Remove the old records a week after that.",
    fields: [],
    submit: "Rotate keys",
    onSubmit: () => call("domain sign", { name, rotate: true }),
    done: "Generated new DKIM keys. Publish their records.",
  }, reload);
  const remove = () => destroy({
    title: `Delete the DKIM keys of ${name}?`,
    description: "Mail from this domain is no longer signed, so other servers may treat it as spam. This cannot be undone.",
    submit: "Delete keys",
    action: () => call("domain unsign", { name }),
    done: "Deleted the DKIM keys.",
  }, reload);
  const actions = can("domain sign") && (hasKeys ? [button("Rotate keys", rotate, { small: true }), button("Delete keys", remove, { kind: "danger", small: true })]
    : button("Generate keys", generate, { kind: "primary", small: true }));
  const description = hasKeys ? [badge("On", "good"), " Outgoing mail is signed with each key as soon as its record is published."]
    : [badge("Off", "warning"), " Outgoing mail is not signed, so other servers may treat it as spam."];
  return card({ title: "DKIM signing", description, actions });
}

/**
 * @param {string} name
 * @returns {HTMLElement}
 */
export function dnsTab(name) {
  return loaded(async reload => {
    /** @type {string[]} */
    const lines = (await call("domain dns", { name })).records.map(item => item.record);
    return [dkimCard(name, lines.flatMap(parseRecord).some(record => record.name.includes("._domainkey.")), reload), recordsCard(name, lines)];
  });
}
