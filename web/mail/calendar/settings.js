// The screen of the settings with the choices of options.js.

import { button, card, page, row } from "../../lib/components.js";
import { t } from "../../lib/i18n.js";
import { choice } from "../choice.js";
import { BROWSER_ZONE, defaultReminders, viewerZone } from "./options.js";
import { zoneOptions } from "./period_field.js";
import { REMINDERS } from "./reminders_field.js";
import { describeReminder, weekdayName, zoneName } from "./words.js";

/** @type {(name: string, label: string, options: [string, string][], none?: string, value?: string) => HTMLElement} */
const select = (name, label, options, none = t("As the browser"), value = "") => choice({ name, label, type: "select", value, options: [["", none], ...options] });

function permissionRequest() {
  const element = row(button(t("Also show reminders as notifications of the system"), async () => {
    element.hidden = await Notification.requestPermission() !== "default";
  }));
  return window.Notification?.permission === "default" && element;
}

/** @type {import("../../lib/shell.js").Screen} */
export const calendarScreen = {
  id: "calendar-settings",
  title: t("Calendar settings"),
  render: () => page({ title: t("Calendar settings") },
    card({ title: t("Dates and times") },
      select("timeZone", t("Time zone"), zoneOptions(viewerZone().id), `${t("As the browser")} (${zoneName(BROWSER_ZONE)})`),
      select("weekStart", t("First day of the week"), [6, 7, 1].map(day => [String(day), weekdayName(day)])),
      select("hourCycle", t("Time format"), [["h12", t("12 hours")], ["h23", t("24 hours")]])),
    card({ title: t("Reminders") },
      select("reminder", t("Default reminder"), REMINDERS.map(before => [String(before), describeReminder(before)]), t("None"), defaultReminders().join()),
      permissionRequest())),
};
