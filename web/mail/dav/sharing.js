// Who has access: to one collection by CalendarServer's sharing or a secret link, and to all calendars as a delegate (calendar-proxy).

import { Problem, call, session } from "../../lib/api.js";
import { button, copyable, errorNotice, loaded, row, stack } from "../../lib/components.js";
import { dialog } from "../../lib/dialogs.js";
import { fill, h, uniqueId } from "../../lib/dom.js";
import { form } from "../../lib/forms.js";
import { t } from "../../lib/i18n.js";
import { comparable } from "../../lib/idn.js";
import { iconButton } from "../icons.js";
import { coalesced } from "../live.js";
import { dav, propfind, proppatch } from "./client.js";
import { discover, getPrincipal, searchPrincipals } from "./principals.js";
import { find, findAll, hrefsOf, textOf, x } from "./xml.js";

/** @typedef {{href: string, name: string, address: string}} Person */
/**
 * @typedef {object} Access
 * @property {[string, string][]} levels value and text
 * @property {() => Promise<(Person & {level: string})[]>} list
 * @property {(person: Person, level: string) => Promise<unknown>} set no level: no access
 * @property {boolean} [takesGroups] lists and the whole domain, which have no principals
 */

/**
 * @param {Access} access
 * @param {() => Promise<void>} onAdded
 */
function addForm({ levels, list, set, takesGroups }, onAdded) {
  const options = h("datalist", { id: uniqueId() });
  /** @type {HTMLFormElement} */
  const element = form({
    inline: true,
    fields: [{ name: "address", type: "email", label: t("Colleague’s address"), required: true }, { name: "level", type: "select", label: t("Access"), options: levels }],
    submit: t("Add"),
    async onSubmit({ address = "", level }) {
      const refusal = new Problem(400, "notfound", t("No colleague has the address {address}.", { address }));
      const person = await getPrincipal(`/dav/principals/${encodeURIComponent(address)}/`).catch(error => [403, 404].includes(error.status) ? null : Promise.reject(error));
      if (person ? !person.address || person.isRoom || person.address === (await discover()).address : !takesGroups)
        throw refusal;
      await set(person ?? { href: "", name: "", address }, level).catch(error => Promise.reject(/own domain/.test(error.hint) ? refusal : error));
      if (person && !(await list()).some(other => comparable(other.address) === comparable(person.address)))
        throw refusal;
      element.reset();
      await onAdded();
    },
  });
  const input = /** @type {HTMLInputElement} */ (element.querySelector("input"));
  input.setAttribute("list", options.id);
  input.after(options);
  input.addEventListener("input", coalesced(async () => fill(options, input.value.trim() &&
    (await searchPrincipals(input.value.trim())).filter(({ isRoom }) => !isRoom).map(({ name, address }) => h("option", { value: address }, name))), 200));
  return element;
}

/** @param {Access} access */
function accessList(access) {
  const errors = h("div", { class: "form-error" });
  let queue = Promise.resolve();
  const change = (/** @type {Person} */ person, level = "") => queue = queue.then(async () => {
    const failure = await access.set(person, level).then(() => undefined, errorNotice);
    fill(errors, failure);
    if (failure || !level)
      await people.reload();
  });
  const people = loaded(async () => {
    const rows = (await access.list()).map(({ level, ...person }) => h("div", { class: "grant" },
      h("div", {}, h("bdi", {}, person.name), h("p", { class: "help" }, person.address)),
      h("select", { "aria-label": t("Access for {name}", person), onchange: event => change(person, event.target.value) },
        access.levels.map(([value, text]) => h("option", { value, selected: value === level }, text))),
      iconButton("close", t("Remove {name}", person), () => change(person))));
    return rows.length > 0 ? rows : h("p", { class: "muted" }, t("You have not added anybody."));
  });
  const everybody = session().address.replace(/^.*@/, "*@");
  return stack(addForm(access, people.reload),
    access.takesGroups && h("p", { class: "help" }, t("You can also enter a list, or {everybody} for all your colleagues.", { everybody })), people, errors);
}

/** @param {string} href of one of the user's calendars */
function linkList(href) {
  const [user, calendar] = [session().address, decodeURIComponent(href.split("/").at(-2) ?? "")];
  /** @type {["read" | "busy", string][]} */
  const kinds = [["read", t("Link to the events")], ["busy", t("Link to the busy times")]];
  /** @type {Record<string, string>} the server shows each only once */
  const urls = {};
  return loaded(async reload => {
    const { links, may_add: mayAdd } = await call("calendar link list", { user });
    const rows = kinds.map(([access, name]) => {
      const exists = links.some(link => link.calendar === calendar && link.access === access);
      const toggle = async () => {
        if (exists)
          await call("calendar link remove", { user, calendar, access });
        else
          urls[access] = location.origin + (await call("calendar link add", { user, calendar, access })).path;
        await reload();
      };
      const [text, label] = exists ? [t("Revoke"), t("Revoke: {name}", { name })] : [t("Create"), t("Create: {name}", { name })];
      return (exists || mayAdd) && stack(h("div", { class: "grant" }, h("div", {}, name), button(text, toggle, { small: true, label })),
        exists && urls[access] && copyable(urls[access], name));
    });
    return rows.some(Boolean) && [h("p", { class: "help" },
      t("Anybody who has a link can subscribe to this calendar, for example in Outlook. Private events show only their times. A link is shown only once.")), rows];
  });
}

/** @param {import("./collections.js").Collection} collection */
export function shareDialog({ kind, href, name }) {
  /** @type {[string, string][]} */
  const levels = [["CS:read", t("Can view")], ["CS:read-write", t("Can edit")]];
  if (kind === "calendar")
    levels.push(["C:read-free-busy", t("Sees busy times")]);
  return dialog(t("Share {name}", { name }), close => [accessList({
    levels,
    takesGroups: true,
    list: async () => findAll((await propfind(href, ["CS:invite"]))[0], "CS:user").map(user => {
      const address = textOf(user, "D:href").replace(/^mailto:/i, "");
      const shown = address.startsWith("*@") ? t("All colleagues") : textOf(user, "CS:common-name");
      return { href: "", address, name: shown || address, level: levels.find(([level]) => find(user, level))?.[0] ?? "" };
    }),
    set: ({ address }, level) => dav("POST", href, { body: x("CS:share", {}, x(level ? "CS:set" : "CS:remove", {}, x("D:href", {}, `mailto:${address}`), level && x(level))) }),
  }), kind === "calendar" && linkList(href), row(button(t("Close"), close))]);
}

/** @param {import("./principals.js").Self} self */
export function delegateList(self) {
  /** @type {[string, string][]} */
  const levels = [["read", t("Can view")], ["write", t("Can edit and answer")]];
  const group = (/** @type {string} */ level) => `${self.href}calendar-proxy-${level}/`;
  const members = async (/** @type {string} */ level) => hrefsOf((await propfind(group(level), ["D:group-member-set"]))[0], "D:group-member-set");
  // The principal of a locked account may be hidden, and must still be removable.
  const personAt = (/** @type {string} */ href) => getPrincipal(href).catch(() => ({ href, name: t("(no name)"), address: "" }));
  return accessList({
    levels,
    list: async () => (await Promise.all(levels.map(async ([level]) => Promise.all((await members(level)).map(async href => ({ ...await personAt(href), level })))))).flat(),
    async set({ href }, wanted) {
      for (const [level] of levels) {
        const others = (await members(level)).filter(other => other !== href);
        await proppatch(group(level), [x("D:group-member-set", {}, [...others, ...level === wanted ? [href] : []].map(member => x("D:href", {}, member)))]);
      }
    },
  });
}
