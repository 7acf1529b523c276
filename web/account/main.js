// Self-service: what users can do for their own account.

import { start } from "../lib/shell.js";
import { accountGroups } from "./screens.js";

start({ title: "Your mail account", groups: accountGroups });
