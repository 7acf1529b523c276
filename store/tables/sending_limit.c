#include "store/sending_limit.h"

#include "store/domain_limits.h"

#include <inttypes.h>

struct sending_limit sending_limit_parse(struct slice value)
{
    struct sending_limit own = {.hourly = domain_number_parse(slice_word(&value))};
    own.daily = domain_number_parse(slice_word(&value));
    own.by_domain = domain_number_parse(slice_word(&value)) != 0;
    return own;
}

void sending_limit_write(struct sending_limit own, struct buf *out)
{
    if (own.hourly || own.daily)
        buf_printf(out, "%" PRIu64 " %" PRIu64 " %d", own.hourly, own.daily, own.by_domain);
}

static uint64_t stricter(uint64_t a, uint64_t b)
{
    return a == 0 || (b != 0 && b < a) ? b : a;
}

struct hourly_limit sending_limit_hourly(struct sending_limit own, uint64_t queue_rate, uint64_t domain_rate)
{
    const uint64_t share = domain_rate - domain_rate / (own.hourly ? 10 : 2);
    uint64_t max = own.hourly ? own.hourly : queue_rate;
    if (domain_rate && own.hourly > share && !own.by_domain)
        return (struct hourly_limit){.alone = max, .with_colleagues = max, .is_extra = true};
    if (domain_rate == 0 && own.by_domain)
        max = stricter(max, queue_rate);
    return (struct hourly_limit){.alone = stricter(max, domain_rate), .with_colleagues = stricter(max, share)};
}
