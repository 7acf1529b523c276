/* Previews of the operations that make a user a leaver or a shared mailbox. Compute threads. */
#include "node/admin/preview/effects.h"

static const struct effect deleted = {"deletion-scheduled", "Mail is deleted at the chosen time", "user", "users"};

static void leave_count(struct preview *p)
{
    struct store_account a;
    struct slice when = preview_argument(p, "delete_after");
    if (!preview_account(p, "address", &a))
        return;
    preview_state(p, &a, ACCOUNT_NO_LOGIN);
    if (when.n && !slice_eq(when, SLICE_LITERAL("never")))
        preview_add(p, &deleted, a.address, a.messages, a.used_bytes);
}
ADMIN_PREVIEW(leave, leave_count)

static void conversion_count(struct preview *p)
{
    struct store_account a;
    if (admin_arg_bool(p->request, "convert") && preview_account(p, "address", &a))
        preview_state(p, &a, ACCOUNT_NO_LOGIN);
}
ADMIN_PREVIEW(shared_conversion, conversion_count)
