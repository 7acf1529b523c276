// The screen of the settings on which users choose their delegates.

import { card, loaded, page } from "../../lib/components.js";
import { t } from "../../lib/i18n.js";
import { discover } from "./principals.js";
import { delegateList } from "./sharing.js";

/** @type {import("../../lib/shell.js").Screen} */
export const delegatesScreen = {
  id: "delegates",
  title: t("Delegates"),
  render: () => page({ title: t("Delegates"), description: t("Delegates see all your calendars. Those who can edit also send and answer invitations for you.") },
    loaded(async () => card({}, delegateList(await discover())))),
};
