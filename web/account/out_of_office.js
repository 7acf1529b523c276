// The out-of-office reply.

import { call } from "../lib/api.js";
import { button, card, loaded, notice, page, toast } from "../lib/components.js";
import { boundary, localDay, momentOf } from "../lib/days.js";
import { confirmAction } from "../lib/dialogs.js";
import { form } from "../lib/forms.js";
import { locale, t } from "../lib/i18n.js";
import { invalid, me } from "./common.js";

/**
 * @param {Api.Result<"user vacation">} reply
 * @returns {HTMLElement}
 */
function stateNotice(reply) {
  const [first, last] = [momentOf(reply.from, false), momentOf(reply.until, true)]
    .map(moment => moment?.toLocaleDateString(locale(), { dateStyle: "full" }) ?? "");
  const end = last ? t("through {last}", { last }) : t("until you turn it off");
  if (reply.state === "on")
    return notice("good", t("Your reply is on {end}.", { end }));
  if (reply.state === "scheduled")
    return notice("good", t("Your reply is scheduled from {first} {end}.", { first, end }));
  return notice("neutral", reply.state === "ended" ? t("Your reply ended on {last}. Choose new dates to use it again.", { last }) : t("Your reply is off."));
}

/**
 * @param {Api.Result<"user vacation">} reply as stored
 * @param {FormValues} values
 */
async function save(reply, { first, last, subject, text }) {
  if (!text.trim())
    throw invalid(t("Enter a message."));
  if (last && last < String(localDay(new Date())))
    throw invalid(t("The last day is in the past."));
  if (first && last && last < first)
    throw invalid(t("The last day is before the first day."));
  await call("user vacation", {
    address: me(), text, subject, interval: reply.interval, from: boundary(first, false, reply.from), until: boundary(last, true, reply.until),
  });
  toast(t("Your reply has been saved."));
}

/** @returns {Promise<boolean>} */
function turnOff() {
  return confirmAction({
    title: t("Turn off your reply?"),
    description: t("Its text and dates will be deleted."),
    submit: t("Turn off"),
    action: () => call("user vacation", { address: me(), off: true }),
  });
}

/** @type {import("../lib/shell.js").Screen} */
export const outOfOfficeScreen = {
  id: "out-of-office",
  title: t("Out of office"),
  render: () => page({ title: t("Out of office"), description: t("Answer mail automatically while you are away. Mailing lists and spam get no reply.") },
    loaded(async reload => {
      const reply = await call("user vacation", { address: me() }, { readOnly: true });
      return card({}, stateNotice(reply), form({
        fields: [
          { name: "first", label: t("First day"), type: "date", value: localDay(momentOf(reply.from, false)), help: t("Leave empty to start now.") },
          { name: "last", label: t("Last day"), type: "date", value: localDay(momentOf(reply.until, true)), help: t("Leave empty to reply until you turn it off.") },
          { name: "subject", label: t("Subject"), value: reply.subject, help: t("Leave empty to use the subject of the sender's message.") },
          { name: "text", label: t("Message#text"), type: "textarea", required: true, value: reply.text,
            help: (reply.interval ?? "7d") === "7d" && t("Each sender gets it at most once a week.") },
        ],
        submit: reply.state === "off" ? t("Turn on") : t("Save"),
        actions: reply.state !== "off" && button(t("Turn off"), async () => await turnOff() && reload()),
        onSubmit: values => save(reply, values).then(reload),
      }));
    })),
};
