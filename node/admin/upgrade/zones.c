/* Clusters with voters in two zones, in which a write needs both zones once the upgrade is finalized. */
#include "node/core/cluster/zones.h"

#include "node/admin/upgrade/affected.h"
#include "node/core/settings/settings.h"
#include "replication/health.h"

static const struct effect two_zones = {
    .code = "two-zones",
    .title = "The voters are in two zones, so from now on " ZONES_COST
             ". To risk the loss of mail instead, run `mailctl settings set acknowledge.zones 1`"};

void upgrade_affected_zones(struct preview *p)
{
    struct replication_health h;
    replication_health(p->services->replication, &h);
    if (h.two_zones && setting_equals(p->view, SETTING_ACKNOWLEDGE_ZONES, "auto"))
        preview_add(p, &two_zones, SLICE_LITERAL(""), 0, 0);
}
