/* SPF's questions, asked. */
#include "node/transport/inbound/checks/internal.h"

#include "node/core/runtime/address.h"

static void go_on(struct run *r);

static void answered(struct ask *q, const struct dns_answer *a)
{
    spf_take(q->run->spf, a);
    go_on(q->run);
}

static void go_on(struct run *r)
{
    const struct spf_question *q = spf_question(r->spf);
    if (q) {
        run_ask(r, &r->asks[0], spf_dns_kind(q), q->name, answered);
        return;
    }
    r->spf_result = spf_result(r->spf);
    run_part_end(r);
}

void spf_begin(struct run *r)
{
    char sender[ADDRESS_TEXT_MAX];
    /* A paired cluster's address would pass for all its domains. Without an address, the result is "none". */
    const struct spf_identity who = {r->check->is_paired ? "" : r->check->client, r->check->helo,
                                     address_ascii(slice_str(r->check->sender), sender)};
    r->spf = spf_new(&who);
    run_part_begin(r);
    go_on(r);
}
