// The screens of self-service, which are also the settings of webmail.

import { t } from "../lib/i18n.js";
import { appPasswordsScreen } from "./app_passwords.js";
import { deletedScreen } from "./deleted.js";
import { devicesScreen } from "./devices.js";
import { filtersScreen } from "./filters.js";
import { forwardingScreen } from "./forwarding.js";
import { outOfOfficeScreen } from "./out_of_office.js";
import { overviewScreen } from "./overview.js";
import { passwordScreen } from "./password.js";
import { sendersScreen } from "./senders.js";
import { setupScreen } from "./setup.js";
import { twoStepScreen } from "./two_step.js";

/** @type {import("../lib/shell.js").Application["groups"]} */
export const accountGroups = [
  { screens: [overviewScreen, setupScreen] },
  { title: t("Mail"), screens: [outOfOfficeScreen, forwardingScreen, filtersScreen, sendersScreen, deletedScreen] },
  { title: t("Security"), screens: [passwordScreen, twoStepScreen, appPasswordsScreen, devicesScreen] },
];
