#include "node/operations/readiness/shared_address_0_8.h"

#include "base/inside.h"

#include <stdio.h>

bool shared_address_is_held(const struct config *c)
{
    char first[64];
    if (!c->shared_address)
        return false;
    (void)snprintf(first, sizeof first, "%.*s", (int)strcspn(c->shared_address, " \t"), c->shared_address);
    return inside_machine(first);
}
