#include "node/admin/domains/domain_removal.h"

#include "node/admin/steps.h"
#include "node/transport/outbound/queue/plan/sender_route.h"
#include "node/core/settings/settings.h"
#include "store/removal.h"

enum { POLL_MS = 50, POLLS_MAX = 400 };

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

void domain_removal_wait(struct admin_call *c, const char *name, json_t *result)
{
    char lower[ADMIN_ADDRESS_MAX];
    for (unsigned i = 0; i < POLLS_MAX; i++) {
        struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
        if (!v || !store_removal_pending(v, admin_lower(name, lower)) || admin_sleep(c, POLL_MS) != 0)
            return;
    }
    admin_note(result, json_string("References to the name are still being changed. Until that is complete, it cannot "
                                   "be added again, and new references to it may be changed too."));
}
