/* Postmaster addresses whose mail goes to an ordinary user until the upgrade is finalized, and is then deferred. */
#include "node/admin/upgrade/affected.h"
#include "store/postmaster.h"

#include <limits.h>

static const struct effect missing = {
    "postmaster-missing", "Mail for postmaster will be deferred until you run mailctl settings set postmaster ADDRESS",
    "address", "addresses"};

static void address_add(void *arg, struct slice address)
{
    preview_add(arg, &missing, address, 0, 0);
}

void upgrade_affected_postmaster(struct preview *p)
{
    store_postmasters_missing(p->view, UINT_MAX, address_add, p);
}
