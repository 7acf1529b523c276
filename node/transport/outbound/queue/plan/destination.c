#include "node/transport/outbound/queue/plan/destination.h"

const char *queue_destination(struct slice address, char out[ADDRESS_TEXT_MAX])
{
    size_t at = address.n;
    while (at > 0 && address.p[at - 1] != '@')
        at--;
    out[0] = 0;
    if (at == 0)
        return out;
    address_ascii(slice_from(address, at), out);
    for (char *p = out; *p; p++)
        if (*p >= 'A' && *p <= 'Z')
            *p = (char)(*p + 32);
    return out;
}
