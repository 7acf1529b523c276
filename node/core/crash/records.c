/* Sets of crash records, and the policy that derives blocks from them. Pure. */
#include "node/core/crash/records.h"

#include "base/json.h"
#include "base/mem.h"

#include <stdlib.h>

/* ---- records ---- */

int64_t crash_record_number(const json_t *record, const char *key)
{
    int64_t number = json_get_int(record, key);
    return number > 0 ? number : 0;
}

bool crash_record_is_cleared(const json_t *record)
{
    return json_object_get(record, "cleared") != NULL;
}

struct crash_context crash_record_context(const json_t *record)
{
    struct crash_context c = {.request = {.protocol = json_get_string(record, "protocol"),
                                          .command = json_get_string(record, "command"),
                                          .account = (uint64_t)crash_record_number(record, "account"),
                                          .fingerprint = strtoull(json_get_text(record, "fingerprint"), NULL, 16)},
                              .message.content = (uint64_t)crash_record_number(record, "content"),
                              .script = (uint64_t)crash_record_number(record, "script"),
                              .peer = strtoull(json_get_text(record, "peer"), NULL, 16)};
    crash_text(c.request.client, sizeof c.request.client, json_get_text(record, "client"));
    crash_text(c.request.sender, sizeof c.request.sender, json_get_text(record, "sender"));
    (void)hex_decode(slice_str(json_get_text(record, "hash")), c.message.hash.b, BODY_HASH_SIZE);
    return c;
}

/* ---- sets ---- */

static int by_importance(const void *a, const void *b)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    int64_t x_ms = crash_record_number(x, "time_ms"), y_ms = crash_record_number(y, "time_ms");
    if (crash_record_is_cleared(x) != crash_record_is_cleared(y))
        return crash_record_is_cleared(x) ? 1 : -1;
    if (x_ms != y_ms)
        return x_ms < y_ms ? 1 : -1;
    return strcmp(json_get_text(x, "id"), json_get_text(y, "id"));
}

json_t *crash_set_sorted(json_t *set)
{
    json_t **records = mem_alloc(json_object_size(set) * sizeof(json_t *)), *sorted = json_array();
    size_t n = 0;
    JSON_EACH_MEMBER(key, value, set)
        records[n++] = value;
    qsort(records, n, sizeof(json_t *), by_importance);
    for (size_t i = 0; i < n; i++)
        json_array_append(sorted, records[i]);
    mem_free(records);
    return sorted;
}

/* Clearing must not push a record over the limit, or it would come back from another node. */
static void trim(json_t *set)
{
    json_auto_t *sorted = crash_set_sorted(set);
    size_t bytes = strlen("{}");
    JSON_EACH(record, sorted) {
        const char *id = json_get_text(record, "id");
        bytes += strlen("\"\":,") + strlen(id) + json_dumpb(record, NULL, 0, JSON_COMPACT) +
                 (crash_record_is_cleared(record) ? 0 : strlen(",\"cleared\":true"));
        if (bytes > CRASH_SET_BYTES_MAX)
            json_object_del(set, id);
    }
}

bool crash_set_merge(json_t *set, json_t *other)
{
    json_auto_t *before = json_deep_copy(set);
    JSON_EACH_MEMBER(key, value, other) {
        json_auto_t *record = json_deep_copy(value);
        const char *id = json_get_text(record, "id");
        if (json_object_get(set, id))
            json_object_update_missing(json_object_get(set, id), record);
        else if (id[0])
            json_object_set(set, id, record);
    }
    trim(set);
    return !json_equal(before, set);
}

/* ---- blocks ---- */

/* A key is blocked when the weights of its crashes reach the threshold. The narrowest block is tried first, so a crash weighs less
 * the more precisely its cause is known. */
enum { WEIGHT_MESSAGE = 1, WEIGHT_REQUEST = 3, WEIGHT_VAGUE = 6 };
static const struct {
    unsigned threshold;
    bool is_temporary;
} policy[CRASH_SCOPES] = {
    [CRASH_CONTENT] = {0, false},
    [CRASH_HASH] = {0, false},
    [CRASH_STRUCTURE] = {0, false},
    [CRASH_REQUEST] = {WEIGHT_REQUEST, false},
    [CRASH_COMMAND] = {2 * WEIGHT_REQUEST, true},
    [CRASH_CLIENT] = {4 * WEIGHT_REQUEST, true},
    [CRASH_SCRIPT] = {3 * WEIGHT_REQUEST, true},
};

static unsigned weight_of(const json_t *record, const struct crash_context *c)
{
    if (crash_key(c, CRASH_CONTENT) || crash_key(c, CRASH_HASH))
        return strcmp(json_get_text(record, "cause"), CRASH_CAUSE_PARSER) == 0 ? 0 : WEIGHT_MESSAGE;
    return c->request.fingerprint ? WEIGHT_REQUEST : WEIGHT_VAGUE;
}

/* One node's damaged disk must not block a message or request on the others. */
static bool points_to_storage(const json_t *record)
{
    const json_t *frames = json_object_get(record, "backtrace");
    for (size_t i = 0; i < json_array_size(frames); i++)
        if (slice_istarts(json_slice_at(frames, i), SLICE_LITERAL("liblmdb.")))
            return true;
    return strcmp(json_get_text(record, "cause"), "SIGBUS") == 0;
}

struct tally {
    struct number_map places, blocks; /* places: of each key in `sums` */
    struct sum {
        unsigned weight;
        const char *node;          /* of one of the crashes */
        bool is_recent, is_shared; /* is_shared: the cause is not confined to one node */
    } * sums;
};

static void record_count(struct tally *t, const json_t *record, int64_t now_ms)
{
    const struct crash_context c = crash_record_context(record);
    const char *node = json_get_text(record, "node");
    bool is_local = points_to_storage(record);
    int64_t age_ms = llabs(now_ms - crash_record_number(record, "time_ms")); /* its clock may have been ahead */
    for (enum crash_scope scope = 0; scope < CRASH_SCOPES; scope++) {
        uint64_t key = crash_key(&c, scope), place = t->places.n;
        if (!key || (policy[scope].is_temporary && age_ms >= CRASH_COUNTED_MS))
            continue;
        /* Several nodes may crash on a message at once. That does not show that blocking it is not enough. */
        if (scope == CRASH_STRUCTURE && !crash_record_number(record, "was_blocked"))
            continue;
        if (!number_map_add(&t->places, key, place))
            (void)number_map_get(&t->places, key, &place);
        struct sum *sum = &t->sums[place];
        sum->weight += weight_of(record, &c);
        sum->is_recent |= age_ms < CRASH_TEMPORARY_MS;
        sum->is_shared |= !is_local || (sum->node && strcmp(sum->node, node) != 0);
        sum->node = node;
        if (sum->is_shared && sum->weight >= policy[scope].threshold && (sum->is_recent || !policy[scope].is_temporary))
            (void)number_map_add(&t->blocks, key, 0);
    }
}

struct number_map crash_set_blocks(json_t *set, int64_t now_ms)
{
    struct tally t = {.sums = mem_zalloc(json_object_size(set) * CRASH_SCOPES * sizeof *t.sums)};
    JSON_EACH_MEMBER(key, value, set)
        if (!crash_record_is_cleared(value))
            record_count(&t, value, now_ms);
    number_map_close(&t.places);
    mem_free(t.sums);
    return t.blocks;
}

unsigned crash_record_blocks(const json_t *record, const struct number_map *blocks)
{
    const struct crash_context c = crash_record_context(record);
    unsigned scopes = 0;
    for (enum crash_scope scope = 0; scope < CRASH_SCOPES && !crash_record_is_cleared(record); scope++)
        if (crash_key(&c, scope) && number_map_get(blocks, crash_key(&c, scope), NULL))
            scopes |= 1U << scope;
    return scopes;
}

unsigned crash_set_clear(json_t *set, const char *id, int64_t now_ms)
{
    const json_t *named = id ? json_object_get(set, id) : NULL;
    const struct crash_context c = crash_record_context(named);
    struct number_map blocks = crash_set_blocks(set, now_ms), lifted = {0};
    unsigned scopes = crash_record_blocks(named, &blocks), cleared = 0;
    for (enum crash_scope scope = 0; scope < CRASH_SCOPES; scope++)
        if (scopes & 1U << scope)
            (void)number_map_add(&lifted, crash_key(&c, scope), 0);
    JSON_EACH_MEMBER(key, record, set) {
        if (!crash_record_is_cleared(record) && (!id || record == named || crash_record_blocks(record, &lifted))) {
            json_object_set_new(record, "cleared", json_true());
            cleared++;
        }
    }
    number_map_close(&blocks);
    number_map_close(&lifted);
    return cleared;
}
