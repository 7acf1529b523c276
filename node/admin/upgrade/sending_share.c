/* The domains whose sending limit one user can no longer use up. On a compute thread. */
#include "node/admin/upgrade/affected.h"

#include "store/domain_limits.h"
#include "store/domains.h"
#include "store/sending_limit.h"

static bool domain_count(void *arg, const struct store_domain *d)
{
    static const struct effect shared = {
        "sending-limit-shared",
        "One user will get only half of the domain's sending limit. To give a user more, run `mailctl user limit`",
        "domain", "domains"};
    struct preview *p = arg;
    if (!store_domain_is_alias(p->view, d->name) && store_domain_number(p->view, d->name, DOMAIN_RATE) &&
        store_domain_has_several_users(p->view, d->name))
        preview_add(p, &shared, d->name, 0, 0);
    return preview_step(p);
}

void upgrade_affected_sending_share(struct preview *p)
{
    store_domain_each(p->view, SLICE_LITERAL(""), domain_count, p);
}
