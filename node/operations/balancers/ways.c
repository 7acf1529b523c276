#include "node/operations/balancers/ways.h"

#include "io/resolver.h"

#include <stdio.h>

enum { STORE_FORMAT_BALANCERS = 7, LISTED_MAX = 16 };

int balancer_addresses_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    unsigned n = 0;
    for (struct slice word; (word = slice_word(&value)).n > 0;) {
        char text[RESOLVER_HOST_SIZE];
        union resolver_address address;
        (void)snprintf(text, sizeof text, "%.*s", (int)word.n, (const char *)word.p);
        if (!resolver_address_parse(text, &address) || ++n > LISTED_MAX)
            return err_set(e, ERR_INVALID, "%s: expected up to %d IP addresses without ports, separated by spaces",
                           name, LISTED_MAX);
    }
    return n ? setting_format_check(v, name, STORE_FORMAT_BALANCERS, e) : 0;
}
