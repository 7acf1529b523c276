/* The preview of `mailctl upgrade finalize`. */
#include "node/admin/upgrade/affected.h"

#include "store/safe_defaults.h"

static void finalize_count(struct preview *p)
{
    if (store_view_format(p->view) >= STORE_FORMAT_SAFE_DEFAULTS)
        return;
    p->lists_all = true;
#define AFFECTED(name) upgrade_affected_##name(p);
#include "node/admin/upgrade/affected.def"
#undef AFFECTED
}
ADMIN_PREVIEW(upgrade_finalize, finalize_count)
