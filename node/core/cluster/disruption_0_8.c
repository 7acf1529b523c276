#include "node/core/cluster/disruption_0_8.h"

#include "base/clock.h"
#include "node/core/cluster/tell.h"
#include "store/binary.h"
#include "store/safe_defaults.h"

constexpr size_t PADDING_MAX = 16;
constexpr int64_t CLAIM_MS = 1500; /* a claim is heard and answered by then */
constexpr int64_t TELL_MS = 500;
constexpr int64_t HEARD_MS = 4000; /* after so long, a silent node has lost its turn */

/* The turn is {id, name, state, started_ms, deadline_ms}, or {ended_ms} if it is free. */
static const struct {
    const char *name, *setting;
} records[DISRUPTION_KINDS] = {
    [DISRUPTION_MAINTENANCE] = {"maintenance", "member.turn"},
    [DISRUPTION_RESTART] = {"restart", "member.restart"},
    [DISRUPTION_DRILL] = {"drill", DISRUPTION_DRILL_SETTING},
};

void disruption_0_8_read(struct disruption *d, struct store_view *v)
{
    if (d->stored.n)
        return;
    d->records[DISRUPTION_MAINTENANCE] = arena_copy(&d->arena, setting_get(v, records[DISRUPTION_MAINTENANCE].setting));
    for (enum disruption_kind k = DISRUPTION_MAINTENANCE; k < DISRUPTION_KINDS && !d->held; k++) {
        json_auto_t *record = disruption_record(d, k);
        const uint64_t id = json_get_u64(record, "id");
        if (k == DISRUPTION_MAINTENANCE ? !id || store_member_get(v, id, &(struct store_member){}) != 0
                                        : !disruption_is_running(record))
            continue;
        json_object_set_new(record, "kind", json_string(records[k].name));
        d->held = json_incref(record);
        d->kind = k;
    }
}

/* 0.8.0 compares only the record that it writes. Other white space after the same JSON makes that comparison fail, so it cannot
 * start on the strength of what it read before the lock was taken. */
static struct slice padding_change(struct slice record, struct arena *a)
{
    size_t n = record.n;
    while (n > 0 && record.p[n - 1] == ' ')
        n--;
    const size_t padding = (record.n - n) % PADDING_MAX + 1;
    char *text = arena_alloc(a, n + padding);
    memset(text, ' ', n + padding);
    if (n)
        memcpy(text, record.p, n);
    return slice_make(text, n + padding);
}

void disruption_0_8_command(struct disruption *d, enum disruption_kind kind, struct setting_command *command)
{
    if (d->stored.n)
        return;
    const bool is_final = d->format >= STORE_FORMAT_SAFE_DEFAULTS;
    for (enum disruption_kind k = DISRUPTION_MAINTENANCE; k < DISRUPTION_KINDS; k++) {
        struct slice value = d->records[k];
        if (k == DISRUPTION_MAINTENANCE && is_final)
            value = (struct slice){};
        else if (k == DISRUPTION_MAINTENANCE && k == kind)
            value = binary_slice(command->one.value);
        else if (k == kind)
            continue; /* the command has it already */
        else if (!d->kind && !is_final)
            value = padding_change(value, &d->arena);
        setting_swap_add(command, records[k].setting, value, d->records[k]);
    }
    if (!is_final) /* its condition stays, for a command that is applied after finalizing */
        command->one.value = (ProtobufCBinaryData){};
}

/* ---- repacking ---- */

bool repack_claims_apply(const struct disruption *d)
{
    return d->format < STORE_FORMAT_SAFE_DEFAULTS;
}

bool repack_claim(struct repack_claims *c, const struct background_job *job, bool has_turn)
{
    const int64_t now_ms = clock_steady_ms(), outranked_ms = c->outranked_ms;
    c->id = job->now.id;
    if (has_turn || now_ms - c->asked_ms >= HEARD_MS) /* the next repack, or one that was not wanted meanwhile */
        c->claimed_ms = now_ms;
    c->asked_ms = has_turn ? 0 : now_ms;
    has_turn |= now_ms - c->claimed_ms >= CLAIM_MS && (!outranked_ms || now_ms - outranked_ms >= HEARD_MS);
    if (now_ms - c->told_ms >= TELL_MS) {
        const uint8_t bytes[] = {TELL_REPACK, has_turn};
        c->told_ms = now_ms;
        replication_tell(job->services->replication, 0, slice_make(bytes, sizeof bytes));
    }
    return has_turn;
}

void repack_claims_told(struct repack_claims *c, uint64_t member, struct slice bytes)
{
    const bool has_turn = bytes.n > 0 && bytes.p[0];
    if (has_turn || member < c->id)
        c->outranked_ms = clock_steady_ms();
}
