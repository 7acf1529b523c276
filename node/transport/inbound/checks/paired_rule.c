/* The request is a domain. The reply is u8 action, u32 length and the old server's host, and then the exceptions. */
#include "node/transport/inbound/checks/paired_rule.h"

#include "node/transport/outbound/queue/plan/old_server.h"
#include "store/old_server.h"
#include "store/pair_route.h"

#define METHOD "spoofing.rule"

enum { RULE_TIMEOUT_MS = 5000 };

static bool exception_write(void *out, struct slice pattern)
{
    buf_append_slice(out, pattern);
    buf_append_byte(out, ' ');
    return false;
}

static void rule_write(struct store_view *v, struct slice domain, struct buf *out)
{
    struct old_server old = {0};
    (void)old_server_parse(store_old_server(v, domain), &old, nullptr);
    buf_put_u8(out, (uint8_t)spoofing_action_find(v, domain));
    buf_put_bytes(out, slice_str(old.host));
    (void)spoofing_is_excepted(v, domain, exception_write, out);
}

/* Like the check of a local domain, it needs no read barrier. */
static int rule_serve(struct pair_request *r)
{
    AUTO_VIEW v = nullptr;
    int rc = store_view_open(r->services->store, &v);
    if (rc)
        return rc;
    if (pair_route_find(v, r->payload).place == PAIR_HERE)
        rule_write(v, r->payload, &r->reply);
    else
        rc = ERR_STALE;
    return rc;
}

void paired_rule_register(struct services *s)
{
    pair_method_add(s, METHOD, rule_serve, NULL);
}

struct pair_call paired_rule_call(uint64_t cluster, struct slice domain)
{
    return (struct pair_call){.cluster = cluster, .method = METHOD, .request = domain, .timeout_ms = RULE_TIMEOUT_MS};
}

bool paired_rule_read(const struct pair_call *call, struct paired_rule *rule_r)
{
    struct reader in = {.in = buf_slice(&call->reply)};
    rule_r->action = read_u8(&in);
    rule_r->old_server = read_bytes(&in, PAIR_DOMAIN_MAX);
    rule_r->exceptions = in.in;
    return call->status == 0 && !in.failed && rule_r->action < SPOOFING_ACTIONS;
}
