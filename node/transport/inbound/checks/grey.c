/* Greylisting: mail that nobody answers for (neither SPF nor DKIM proves anybody) is taken when it comes again, as many who send spam try
 * once. Who came when, by his network and the sender that he names, all nodes know (node/core/cluster/names.h): the second try may come to
 * another one. What is proven is never late, so big senders, who try again from elsewhere, are not held up. */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/inside.h"
#include "node/core/cluster/names.h"
#include "node/transport/inbound/checks/private_clients.h"

#include <stdio.h>

static uint64_t wait_s(struct services *s)
{
    AUTO_VIEW v = nullptr;
    if (!s->greys || store_view_open(s->store, &v))
        return 0;
    return setting_number(v, SETTING_CHECK_GREYLIST, CHECK_GREYLIST_MAX_S);
}

/* Of /24 in IPv4 and /64 in IPv6, and MAIL FROM. */
static void name_make(const struct check *k, uint8_t name[KNOWN_NAME_N])
{
    struct inside_address a = {{0}};
    AUTO_BUF all = {};
    inside_parse(k->client, &a);
    buf_append(&all, a.b, strchr(k->client, ':') ? 8 : 15);
    buf_append_str(&all, k->sender);
    struct body_hash h = body_hash_of(buf_slice(&all));
    memcpy(name, h.b, KNOWN_NAME_N);
}

bool grey_defers(struct run *r)
{
    struct services *s = r->all->services;
    uint8_t name[KNOWN_NAME_N];
    int64_t now = clock_steady_ms(), wait = (int64_t)wait_s(s);
    if (wait == 0 || client_is_private(r->check->client))
        return false;
    name_make(r->check, name);
    int64_t age = names_age_s(s->greys, name, now);
    if (age < 0)
        names_add(s->greys, name, now);
    return age < wait;
}

void grey_refusal(char out[CHECK_TEXT_MAX])
{
    snprintf(out, CHECK_TEXT_MAX, "Greylisted, try again later");
}
