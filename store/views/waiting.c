/* Whether an account can take mail (store/waiting.h). Any thread. */
#include "store/waiting.h"

#include "store/domain_limits.h"
#include "store/tables/text.h"
#include "store/views/address.h"

static bool inbox_has_room(struct store_view *v, const struct store_account *a)
{
    struct key k;
    struct slice value;
    struct mailbox_record inbox;
    return view_get(v, TABLE_MAILBOX, key_u64(&k, a->inbox), &value) &&
           view_whole(v, TABLE_MAILBOX, record_mailbox_read(value, &inbox)) && !record_mailbox_full(&inbox, 1);
}

bool store_account_has_room(struct store_view *v, const struct store_account *a)
{
    return !store_account_full(a) && !store_domain_full(v, address_domain(a->address)) && inbox_has_room(v, a);
}

static bool is_below(uint64_t has, uint64_t max)
{
    return max == 0 || has < max;
}

bool store_account_within_allowance(struct store_view *v, const struct store_account *a)
{
    struct slice domain = address_domain(a->address);
    return store_view_format(v) < STORE_FORMAT_WAITING ||
           (is_below(a->used_bytes, allowance_bytes(a->quota_bytes)) &&
            is_below(a->messages, allowance_messages(a->quota_messages)) &&
            is_below(store_domain_number(v, domain, DOMAIN_MEASURED),
                     allowance_bytes(store_domain_number(v, domain, DOMAIN_QUOTA))));
}

bool store_queue_notice_fits(struct store_view *v, const struct store_account *a)
{
    return inbox_has_room(v, a) && store_account_within_allowance(v, a);
}

bool store_waiting_jammed(struct store_view *v, uint64_t account)
{
    char name[WAITING_DESTINATION_SIZE];
    struct store_queue_destination d;
    return store_queue_destination(v, waiting_destination(account, true, name), &d) == 0 && waiting_is_full(&d, 0);
}
