/* Any bytes as relay.networks, as relay.senders and as a domain's old server. A value that is accepted never lets two distant public
 * addresses relay by the same rule, and an old server always has a host and a port. */
#include "node/transport/outbound/queue/plan/old_server.h"
#include "node/transport/relay/networks.h"
#include "tests/fuzz/fuzz.h"

static bool share_rule(struct slice networks, const char *a, const char *b)
{
    struct relay_rule first, second;
    return relay_rule_find(networks, a, &first) && relay_rule_find(networks, b, &second) &&
           first.text.p == second.text.p;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice in = slice_make(data, size);
    struct old_server server;
    struct err_detail e;
    if (relay_networks_validate(in, &e) == 0) {
        ENSURE(!share_rule(in, "198.51.100.1", "198.50.100.1"));
        ENSURE(!share_rule(in, "2001:db8::1", "2001:db9::1"));
    }
    if (relay_senders_validate(in, &e) == 0 && relay_senders_match(in, SLICE_LITERAL("@"), false))
        ENSURE(memmem(data, size, "any", 3));
    bool valid = old_server_parse(in, &server, &e) == 0;
    ENSURE(valid == (server.host[0] != '\0') && (!valid || server.port != 0));
    return 0;
}
