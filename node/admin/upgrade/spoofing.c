/* The domains for which the spoofing action changes from off to junk. On a compute thread. */
#include "node/admin/upgrade/affected.h"

#include "node/transport/senders/spoofing.h"

static const struct effect junked = {"spoofing-junked",
                                     "Unauthenticated outside mail in the domain's name will go to Junk, and not be "
                                     "forwarded. To exempt a service that sends such mail, run `mailctl domain "
                                     "spoofing DOMAIN --add-except SERVICE`",
                                     "domain", "domains"};

static bool domain_count(void *arg, const struct store_domain *d)
{
    struct preview *p = arg;
    if (spoofing_action_chosen(p->view, d->name) == SPOOFING_ACTIONS)
        preview_add(p, &junked, d->name, 0, 0);
    return preview_step(p);
}

void upgrade_affected_spoofing(struct preview *p)
{
    store_domain_each(p->view, SLICE_LITERAL(""), domain_count, p);
}
