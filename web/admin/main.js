// The admin console.

import { start } from "../lib/shell.js";
import { accessScreen } from "./access.js";
import { alertsScreen } from "./alerts.js";
import { aliasesScreen } from "./aliases.js";
import { auditScreen } from "./audit.js";
import { backupsScreen } from "./backups.js";
import { balancersScreen } from "./balancers.js";
import { deletedScreen } from "./deleted.js";
import { directoryScreen } from "./directory.js";
import { domainsScreen } from "./domains.js";
import { healthScreen } from "./health.js";
import { importScreen } from "./import.js";
import { junkScreen } from "./junk.js";
import { migrationScreen } from "./migration.js";
import { purgeScreen } from "./purge.js";
import { queueScreen } from "./queue.js";
import { roomsScreen } from "./rooms.js";
import { sendersScreen } from "./senders.js";
import { settingsScreen } from "./settings.js";
import { topSendersScreen } from "./top_senders.js";
import { traceScreen } from "./trace.js";
import { uptimeScreen } from "./uptime.js";
import { usersScreen } from "./users.js";

start({
  title: "Admin console",
  needsRole: true,
  link: { label: "My account", href: "/account/" },
  groups: [
    { screens: [healthScreen, balancersScreen, alertsScreen, uptimeScreen] },
    { title: "Accounts", screens: [usersScreen, aliasesScreen, roomsScreen, domainsScreen, importScreen, migrationScreen, directoryScreen] },
    { title: "Mail", screens: [queueScreen, topSendersScreen, traceScreen, junkScreen, sendersScreen, deletedScreen, purgeScreen] },
    { title: "System", screens: [backupsScreen, accessScreen, settingsScreen, auditScreen] },
  ],
});
