// The selection in the list of users, and the actions on it.

import { can, session } from "../lib/api.js";
import { runBatch } from "../lib/batch.js";
import { button, row } from "../lib/components.js";
import { formDialog } from "../lib/dialogs.js";
import { fill, h } from "../lib/dom.js";
import { number } from "../lib/format.js";

/**
 * @typedef {object} Action
 * @property {string} label
 * @property {Api.Operation} operation
 * @property {string} verb
 * @property {string} done
 * @property {string} description
 * @property {import("../lib/forms.js").Field[]} [fields]
 * @property {(values: FormValues) => object} [args] besides the address; by default the values of the fields
 * @property {(user: Api.ListedUser, values: FormValues) => string | false} [skip] why a user is left out
 * @property {boolean} [permanent]
 */

/** From the weakest lock to the strictest, and the option of "user lock" that sets each. */
const STATES = ["active", "no-sending", "no-login", "locked"];
/** @type {Record<string, object>} */
const LOCK_OPTIONS = { "no-sending": { only_sending: true }, "no-login": {}, "locked": { refuse_mail: true } };

/** @type {(user: Api.ListedUser) => string | false} */
const ownAccount = user => user.address === session().address && "This is your own account.";

/** @returns {Action[]} those that the role allows */
function actions() {
  const raises = session().role === "helpdesk";
  /** @type {Action[]} */
  const all = [{
    label: "Lock", operation: "user lock", verb: "Lock", done: "Locked",
    description: "Their sessions are closed at once. You can unlock them at any time.",
    fields: [{ name: "state", label: "What to stop", type: "select", options: [
      ["no-login", "Logins (mail is still received)"], ["no-sending", "Sending only"], ["locked", "Logins and incoming mail"],
    ] }],
    args: ({ state }) => LOCK_OPTIONS[state],
    skip: (user, { state }) => ownAccount(user) || (STATES.indexOf(user.state) > STATES.indexOf(state) && "A stricter lock is already in place."),
  }, {
    label: "Unlock", operation: "user unlock", verb: "Unlock", done: "Unlocked",
    description: "They can log in, send and receive mail again.",
  }, {
    label: raises ? "Raise quota" : "Set quota", operation: "user quota", verb: `${raises ? "Raise" : "Set"} the quota of`,
    done: `${raises ? "Raised" : "Set"} the quota of`,
    description: "The new quota applies to each of them.",
    fields: [{ name: "quota", label: "Storage quota", type: "size", required: true, help: `Such as 10 GB.${raises ? "" : " 0: no limit."}` }],
  }, {
    label: "Remove", operation: "user remove", verb: "Remove", done: "Removed", permanent: true,
    description: "Their addresses are free at once.",
    skip: ownAccount,
  }];
  return all.filter(action => can(action.operation));
}

export class UserSelection {
  /**
   * The selection outlasts searches and filters, so that it can be put together from several.
   * @param {() => Promise<Api.ListedUser[]>} allMatching
   * @param {() => unknown} reload
   */
  constructor(allMatching, reload) {
    /** @type {Map<string, Api.ListedUser>} */
    this.users = new Map();
    /** @type {Map<string, HTMLInputElement>} the checkboxes of the listed users */
    this.boxes = new Map();
    this.reload = reload;
    this.offered = actions().length > 0;
    this.total = h("span", { class: "strong", role: "status" });
    this.controls = row(button("Clear", () => this.set([...this.users.values()], false), { small: true, label: "Clear the selection" }),
      actions().map(action => button(action.label, () => this.run(action), { small: true, kind: action.permanent ? "danger" : undefined })));
    this.bar = h("div", { class: "row selection", hidden: !this.offered },
      button("Select all", async () => this.set(await allMatching(), true), { small: true }), this.total, this.controls);
    this.set([], false);
  }

  /**
   * @param {Api.ListedUser[]} users
   * @param {boolean} selected
   */
  set(users, selected) {
    for (const user of users) {
      if (selected)
        this.users.set(user.address, user);
      else
        this.users.delete(user.address);
    }
    for (const [address, box] of this.boxes)
      box.checked = this.users.has(address);
    fill(this.total, this.users.size > 0 && `${number(this.users.size)} selected`);
    this.controls.hidden = this.users.size === 0;
  }

  /**
   * @param {Api.ListedUser} user
   * @returns {HTMLElement}
   */
  checkbox(user) {
    const box = h("input", { "type": "checkbox", "aria-label": `Select ${user.address}`, "checked": this.users.has(user.address) });
    box.addEventListener("change", () => this.set([user], box.checked));
    this.boxes.set(user.address, box);
    if (box.checked)
      this.users.set(user.address, user);
    return box;
  }

  /** @param {Action} action */
  async run(action) {
    const { label, fields, args = values => values, skip } = action;
    const values = fields ? await formDialog({ title: label, fields, submit: "Continue", onSubmit: given => given }) : {};
    if (!values)
      return;
    const items = [...this.users.values()].map(user => ({ name: user.address, args: { address: user.address, ...args(values) }, skip: skip?.(user, values) }));
    const succeeded = await runBatch({ ...action, items, noun: "user" });
    this.set(succeeded.flatMap(address => this.users.get(address) ?? []), false);
    await this.reload();
  }
}
