/* The setting time_zone, and the operation with which mailctl reads it. Main loop. */
#include "node/admin/cluster/time_zone.h"

#include "node/admin/admin.h"
#include "protocol/admin/date.h"

int time_zone_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    char tz[TIME_ZONE_MAX];
    if (time_zone_find(value, tz))
        return 0;
    return err_set(
        e, ERR_INVALID,
        "%s: expected UTC, an offset such as +08:00, or a name such as Asia/Singapore from the package tzdata", name);
}

/* Without a read barrier: mailctl status needs it most when there is no quorum. */
static void cluster_time(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    json_t *data = json_pack("{s:I, s:o}", "time_ms", (json_int_t)admin_now_ms(c), "time_zone",
                             admin_text(setting_value(v, SETTING_TIME_ZONE)));
    json_object_set_new(data, "confirm", json_boolean(!setting_equals(v, SETTING_MAILCTL_CONFIRM, "no")));
    admin_ok(c, data);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(cluster_time, 55, cluster_time,
    .name = "cluster time",
    .looks = true,
    .summary = "Show the cluster's time and time zone",
    .about = "mailctl prints and reads times in the zone of the setting `time_zone`, unless --time-zone names another. With --json, "
             "`confirm` is the effect of the setting `mailctl.confirm`.",
    .manual = "guide/mailctl.md",
    .examples = "mailctl cluster time\nmailctl cluster time --time-zone Europe/Berlin\n",
    .columns = {{"time_ms", "TIME", ADMIN_MOMENT}, {"time_zone", "TIME ZONE", ADMIN_TEXT}},
    .route = {"GET", "/cluster/time", "{time_ms:int, time_zone, confirm?:bool}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED})
