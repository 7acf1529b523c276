/* The record of a login that was refused for its network, or for lack of an app password. */
#include "node/identity/auth/network_refusal.h"

#include "base/split.h"
#include "node/core/runtime/attribute_update.h"
#include "store/attribute_value.h"
#include "store/safe_defaults.h"

#include <inttypes.h>
#include <stdio.h>

enum { UNVERIFIED_INTERVAL_MS = 10 * 60 * 1000 }; /* any client can cause such a record, so its rate is limited */
enum { PASSWORD_INTERVAL_MS = 60 * 60 * 1000 };   /* a device repeats its login until the user notices */

struct recording {
    struct attribute_update update;
    struct network_refusal refusal;
    uint64_t interval_ms; /* since the stored one */
};

static bool refusal_parse(struct slice rest, struct network_refusal *r_r)
{
    if (slice_u64(split_next(&rest, ' '), INT64_MAX, &r_r->time_ms) != 0 ||
        slice_u64(split_next(&rest, ' '), UINT64_MAX, &r_r->app_password) != 0 ||
        slice_u64(split_next(&rest, ' '), UINT8_MAX, &r_r->verified) != 0)
        return false;
    const struct slice scope = split_next(&rest, ' ');
    (void)snprintf(r_r->scope, sizeof r_r->scope, "%.*s", (int)scope.n, (const char *)scope.p);
    (void)snprintf(r_r->client, sizeof r_r->client, "%.*s", (int)rest.n, rest.n ? (const char *)rest.p : "");
    return true;
}

bool network_refusal_get(struct store_view *v, uint64_t account, struct network_refusal *r_r)
{
    return refusal_parse(attribute_value(v, owner_account(account), NETWORK_REFUSAL_ATTRIBUTE), r_r);
}

bool password_refusal_get(struct store_view *v, uint64_t account, struct network_refusal *r_r)
{
    return refusal_parse(attribute_value(v, owner_account(account), PASSWORD_REFUSAL_ATTRIBUTE), r_r);
}

static int record_decide(struct attribute_update *u, struct store_view *, struct slice before)
{
    const struct recording *recording = container_of(u, struct recording, update);
    const struct network_refusal *r = &recording->refusal;
    struct network_refusal last;
    char text[160];
    if (refusal_parse(before, &last) && r->time_ms - last.time_ms < recording->interval_ms)
        return 0;
    (void)snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s %s", r->time_ms, r->app_password,
                   r->verified, r->scope, r->client);
    attribute_update_overwrite(u, slice_str(text));
    return 0;
}

static void record_done(struct attribute_update *u, enum attribute_update_outcome, int)
{
    mem_free(container_of(u, struct recording, update));
}

static void record(struct services *s, struct task_queue *home, uint64_t account, struct network_refusal r,
                   const char *name, uint64_t interval_ms)
{
    struct recording *recording = mem_alloc(sizeof *recording);
    r.time_ms = (uint64_t)replication_clock_ms(s->replication);
    *recording = (struct recording){.update = {.services = s,
                                               .home = home,
                                               .owner = owner_account(account),
                                               .name = name,
                                               .rounds_max = 1,
                                               .decide = record_decide,
                                               .done = record_done},
                                    .refusal = r,
                                    .interval_ms = interval_ms};
    attribute_update_start(&recording->update);
}

void network_refusal_record(struct services *s, struct task_queue *home, uint64_t account, struct network_refusal r)
{
    record(s, home, account, r, NETWORK_REFUSAL_ATTRIBUTE, r.verified ? 0 : UNVERIFIED_INTERVAL_MS);
}

void password_refusal_record(struct services *s, struct task_queue *home, uint64_t account, struct network_refusal r)
{
    if (store_format(s->store) >= STORE_FORMAT_SAFE_DEFAULTS)
        record(s, home, account, r, PASSWORD_REFUSAL_ATTRIBUTE, PASSWORD_INTERVAL_MS);
}
