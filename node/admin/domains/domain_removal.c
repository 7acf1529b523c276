#include "node/admin/domains/domain_removal.h"

#include "node/transport/outbound/queue/plan/sender_route.h"
#include "node/core/settings/settings.h"

bool domain_removal_allowed(struct admin_call *c, const char *name)
{
    struct err_detail e;
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    int rc = sender_route_removal_check(setting_value(v, SETTING_QUEUE_ROUTES), slice_str(name), &e);
    if (rc)
        admin_fail(c, rc, "see: mailctl settings remove queue.routes @DOMAIN", "%s", e.text);
    return rc == 0;
}
