#include "node/transport/outbound/queue/plan/destination.h"

#include "base/domain_part.h"

const char *domain_canonical(struct slice domain, char out[ADDRESS_TEXT_MAX])
{
    address_ascii(domain, out);
    slice_lower(out, slice_str(out));
    return out;
}

const char *queue_destination(struct slice address, char out[ADDRESS_TEXT_MAX])
{
    return domain_canonical(domain_part(address), out);
}
