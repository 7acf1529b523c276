/* The record of a login that was refused for its network. */
#include "node/identity/auth/network_refusal.h"

#include "base/split.h"
#include "node/core/runtime/attribute_update.h"
#include "store/attribute_value.h"

#include <inttypes.h>
#include <stdio.h>

enum { UNVERIFIED_INTERVAL_MS = 10 * 60 * 1000 }; /* any client can cause such a record, so its rate is limited */

struct recording {
    struct attribute_update update;
    struct network_refusal refusal;
};

bool network_refusal_get(struct store_view *v, uint64_t account, struct network_refusal *r_r)
{
    struct slice rest = attribute_value(v, owner_account(account), NETWORK_REFUSAL_ATTRIBUTE);
    if (slice_u64(split_next(&rest, ' '), INT64_MAX, &r_r->time_ms) != 0 ||
        slice_u64(split_next(&rest, ' '), UINT64_MAX, &r_r->app_password) != 0 ||
        slice_u64(split_next(&rest, ' '), UINT8_MAX, &r_r->verified) != 0)
        return false;
    const struct slice scope = split_next(&rest, ' ');
    (void)snprintf(r_r->scope, sizeof r_r->scope, "%.*s", (int)scope.n, (const char *)scope.p);
    (void)snprintf(r_r->client, sizeof r_r->client, "%.*s", (int)rest.n, rest.n ? (const char *)rest.p : "");
    return true;
}

static int record_decide(struct attribute_update *u, struct store_view *v, struct slice before)
{
    const struct network_refusal *r = &container_of(u, struct recording, update)->refusal;
    struct network_refusal last;
    char text[160];
    (void)before;
    if (!r->verified && network_refusal_get(v, u->owner.account, &last) &&
        r->time_ms - last.time_ms < UNVERIFIED_INTERVAL_MS)
        return 0;
    (void)snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s %s", r->time_ms, r->app_password,
                   r->verified, r->scope, r->client);
    attribute_update_overwrite(u, slice_str(text));
    return 0;
}

static void record_done(struct attribute_update *u, enum attribute_update_outcome outcome, int status)
{
    (void)outcome;
    (void)status;
    mem_free(container_of(u, struct recording, update));
}

void network_refusal_record(struct services *s, struct task_queue *home, uint64_t account, struct network_refusal r)
{
    struct recording *recording = mem_alloc(sizeof *recording);
    r.time_ms = (uint64_t)replication_clock_ms(s->replication);
    *recording = (struct recording){.update = {.services = s,
                                               .home = home,
                                               .owner = owner_account(account),
                                               .name = NETWORK_REFUSAL_ATTRIBUTE,
                                               .rounds_max = 1,
                                               .decide = record_decide,
                                               .done = record_done},
                                    .refusal = r};
    attribute_update_start(&recording->update);
}
