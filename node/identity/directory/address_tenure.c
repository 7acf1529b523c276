#include "node/identity/directory/address_tenure.h"

#include "store/address_release.h"
#include "store/attribute_value.h"
#include "store/clock_gap.h"

#include <inttypes.h>
#include <stdio.h>

void address_tenure_restart(struct arena *a, struct Merlion__AttributesSet *set, uint64_t account, int64_t now_ms)
{
    char now[24];
    snprintf(now, sizeof now, "%" PRId64, now_ms / 1000);
    attributes_command_add(a, set, owner_account(account), SLICE_LITERAL(RENAMED_ATTRIBUTE), slice_str(now));
}

/* 0: never. */
static int64_t renamed_get(struct store_view *v, uint64_t account)
{
    struct slice value = attribute_value(v, owner_account(account), RENAMED_ATTRIBUTE);
    return (int64_t)slice_u64_or(value, UINT32_MAX, 0);
}

int64_t address_tenure_start(struct store_view *v, const struct store_account *account)
{
    int64_t created = account->created_ms / 1000;
    int64_t renamed = renamed_get(v, account->id);
    return renamed > created ? renamed : created;
}

bool address_tenure_covers_token(struct store_view *v, const struct store_account *account, struct slice named,
                                 double issued)
{
    int64_t after_creation = store_latest_ms(v, account->created_ms) / 1000 - TENURE_CLOCK_SKEW_S;
    int64_t after_rename = store_latest_s(v, renamed_get(v, account->id) + 1);
    if (issued >= (double)after_creation && issued >= (double)after_rename)
        return true;
    int64_t start = address_tenure_start(v, account);
    return issued >= (double)(store_latest_s(v, start) - TENURE_BACKDATING_S - TENURE_CLOCK_SKEW_S) &&
           store_latest_s(v, store_address_released(v, account->address)) < start - TENURE_VACANCY_S &&
           store_latest_s(v, store_address_released(v, named)) < start - TENURE_VACANCY_S;
}
