/* Previews of quotas that leave no room for new mail. Compute threads. */
#include "node/admin/common/attributes.h"
#include "node/admin/preview/effects.h"
#include "protocol/admin/size.h"
#include "store/domain_limits.h"

static const struct effect full = {"over-quota", "The quota leaves no room, so new mail is not accepted", "user",
                                   "users"};
static const struct effect tiny = {"quota-tiny", "The quota is less than 1 MiB: a size without a unit is in bytes",
                                   "user", "users"};

void preview_quota(struct preview *p, const struct store_account *a, uint64_t bytes, uint64_t messages)
{
    struct store_account after = *a;
    after.quota_bytes = bytes;
    after.quota_messages = messages;
    if (store_account_full(&after) && !store_account_full(a))
        preview_add(p, &full, a->address, 0, 0);
    if (bytes != a->quota_bytes && size_is_tiny(bytes))
        preview_add(p, &tiny, a->address, 0, 0);
}

static void user_quota_count(struct preview *p)
{
    struct store_account a;
    if (preview_account(p, "address", &a))
        preview_quota(p, &a, admin_arg_given(p->request, "quota") ? admin_arg_size(p->request, "quota") : a.quota_bytes,
                      domain_number_parse(preview_argument(p, "messages")));
}
ADMIN_PREVIEW(user_quota, user_quota_count)

struct usage {
    struct preview *preview;
    uint64_t bytes;
};

static bool usage_add(void *arg, const struct store_account *a)
{
    struct usage *u = arg;
    u->bytes += a->used_bytes;
    return preview_step(u->preview);
}

void preview_domain_quota(struct preview *p, struct slice domain, uint64_t bytes)
{
    struct usage u = {p, 0};
    if (bytes == 0 || bytes == store_domain_number(p->view, domain, DOMAIN_QUOTA))
        return;
    store_account_each(p->view, domain, SLICE_LITERAL(""), usage_add, &u);
    if (u.bytes >= bytes || size_is_tiny(bytes))
        preview_add_users(p, owner_domain(domain), u.bytes >= bytes ? &full : &tiny);
}

static void domain_limits_count(struct preview *p)
{
    struct admin_scope scope;
    if (preview_scope(p, "name", &scope) && scope.owner.kind == OWNER_DOMAIN)
        preview_domain_quota(p, scope.owner.name, admin_arg_size(p->request, "quota"));
}
ADMIN_PREVIEW(domain_limits, domain_limits_count)
