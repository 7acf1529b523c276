#include "node/mailbox/mailstore/intake.h"

#include "base/clock.h"
#include "node/core/cluster/debts.h"
#include "protocol/backend_mailbox.h"

enum { HOUR_MS = 3600 * 1000 };

/* The owner's, else that of who saves there. 0: there is none. */
static uint64_t quota_of(struct services *s, uint64_t account, uint64_t mailbox, uint64_t *owner_r)
{
    AUTO_VIEW v = nullptr;
    struct store_mailbox m;
    struct store_account a;
    if (store_view_open(s->store, &v))
        return 0;
    bool found = store_mailbox_get(v, mailbox, &m) == 0 && store_account_get(v, m.account, &a) == 0;
    if (!found || a.quota_bytes == 0)
        found = store_account_get(v, account, &a) == 0;
    *owner_r = found ? a.id : 0;
    return found ? a.quota_bytes : 0;
}

/* Octets cost their share of the hour. Who has anything left may save the whole message, and owes the rest. */
bool intake_take(struct services *s, uint64_t account, uint64_t mailbox, uint64_t octets)
{
    static const struct price price = {.kind = LIMIT_INTAKE, .ms = 1, .free = HOUR_MS, .most = LIMITS_MS};
    struct payment p = {.price = &price, .a = account};
    uint64_t quota = quota_of(s, account, mailbox, &p.b);
    int64_t now = clock_steady_ms(), wait_ms;
    if (quota == 0)
        return true;
    if (debts_left(s->limits, &p, now, &wait_ms) == 0)
        return false;
    uint64_t a_ms = quota / (HOUR_MS / 2) + INTAKE_BESIDE / HOUR_MS;
    debts_owe(s->limits, &p, (unsigned)(octets / a_ms + 1), now);
    return true;
}
