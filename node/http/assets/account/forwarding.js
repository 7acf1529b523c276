// Forwarding all mail to other addresses.

import { call, reword } from "../lib/api.js";
import { button, card, loaded, notice, page, toast } from "../lib/components.js";
import { confirmAction } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { form } from "../lib/forms.js";
import { comparable } from "../lib/idn.js";
import { invalid, link, me } from "./common.js";

/** @typedef {import("../lib/api.js").Data} Data */

/** @param {Data} values */
async function save({ targets, keep }) {
  if (!targets?.length)
    throw invalid("Enter an address.");
  if (targets.some((/** @type {string} */ target) => comparable(target) === comparable(me())))
    throw invalid("You cannot forward mail to yourself. To get it here too, choose “Keep a copy in my mailbox”.");
  await call("user forward", { address: me(), targets, keep })
    .catch(reword({ denied: "Your organization does not allow you to forward mail there." }));
  toast("Forwarding has been saved.");
}

/**
 * @param {string[]} targets
 * @returns {Promise<boolean>}
 */
function stop(targets) {
  return confirmAction({
    title: "Stop forwarding?",
    description: `New mail will stay in your mailbox, and no longer go to ${targets.join(", ")}.`,
    submit: "Stop forwarding",
    action: () => call("user forward", { address: me(), off: true }),
  });
}

/** @type {import("../lib/shell.js").Screen} */
export const forwardingScreen = {
  id: "forwarding",
  title: "Forwarding",
  render: () => page({ title: "Forwarding", description: "Send all new mail on to other addresses. Spam is not forwarded." },
    loaded(async reload => {
      const [{ state, targets, keep }, { forwards }] = await Promise.all([
        call("user forward", { address: me() }, { readOnly: true }), call("sieve forwards", { owner: me() })]);
      const byFilters = new Set(forwards.flatMap((/** @type {Data} */ item) => item.script && item.target && !item.blocked ? [item.target] : []));
      const on = state === "on";
      return card({},
        on ? notice("good", `Your mail is forwarded to ${targets.join(", ")}. ${keep ? "You keep a copy." : "You keep no copy."}`) :
          notice("neutral", "Forwarding is off."),
        byFilters.size > 0 && notice("warning", "Your ", link("filters", "filters"), ` send some mail to ${[...byFilters].join(", ")}.`),
        form({
          fields: [
            { name: "targets", label: "Forward to", type: "list", required: true, value: targets, help: "One email address on each line." },
            { name: "keep", label: "Keep a copy in my mailbox", type: "checkbox", value: keep, help: "Your filters apply only if you keep a copy." },
          ],
          submit: on ? "Save" : "Start forwarding",
          actions: on && button("Stop forwarding", async () => await stop(targets) && reload()),
          onSubmit: values => save(values).then(reload),
        }));
    }),
    h("p", { class: "muted" }, "To forward only some of your mail, use a ", link("filter", "filters"), ".")),
};
