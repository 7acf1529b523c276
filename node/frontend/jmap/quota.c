/* The Quota data type (RFC 9425): the account's limits for storage and messages. A state holds their numbers, so changes need no log.
 * On the request's coroutine. */
#include "base/json.h"
#include "node/frontend/jmap/methods.h"
#include "node/frontend/jmap/method.h"
#include "node/frontend/jmap/states.h"
#include "protocol/jmap/query.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { QUOTAS = 2 };
static const struct {
    const char *id, *resource, *name;
} kinds[QUOTAS] = {{"Qcount", "count", "Messages"}, {"Qoctets", "octets", "Storage"}}; /* by name */

struct usage {
    uint64_t limit[QUOTAS], used[QUOTAS]; /* without a limit, the quota does not exist and both are 0 */
};

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"resourceType", JMAP_STRING, JMAP_SERVER_SET, NULL},
    {"used", JMAP_UNSIGNED, JMAP_SERVER_SET, NULL},
    {"hardLimit", JMAP_UNSIGNED, JMAP_SERVER_SET, NULL},
    {"scope", JMAP_STRING, JMAP_SERVER_SET, NULL},
    {"name", JMAP_STRING, JMAP_SERVER_SET, NULL},
    {"types", JMAP_STRINGS, JMAP_SERVER_SET, NULL},
    {"warnLimit", JMAP_UNSIGNED, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {"softLimit", JMAP_UNSIGNED, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {"description", JMAP_STRING, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {0},
};

/* ---- states ---- */

static struct usage usage_of(struct store_view *v, uint64_t account)
{
    struct store_account a;
    if (store_account_get(v, account, &a) != 0)
        return (struct usage){0};
    return (struct usage){{a.quota_messages, a.quota_bytes},
                          {a.quota_messages ? a.messages : 0, a.quota_bytes ? a.used_bytes : 0}};
}

static void state_format(const struct usage *u, char state_r[JMAP_STATE_SIZE])
{
    snprintf(state_r, JMAP_STATE_SIZE, "%" PRIx64 "-%" PRIx64 "-%" PRIx64 "-%" PRIx64, u->limit[0], u->used[0],
             u->limit[1], u->used[1]);
}

static bool state_parse(const char *text, struct usage *u_r)
{
    char again[JMAP_STATE_SIZE], *end;
    const char *at = text;
    for (unsigned i = 0; i < 2 * QUOTAS; i++) {
        (i % 2 ? u_r->used : u_r->limit)[i / 2] = strtoull(at, &end, 16);
        at = end + (*end == '-');
    }
    state_format(u_r, again);
    return strcmp(again, text) == 0;
}

void jmap_quota_state(struct store_view *v, uint64_t account, char state_r[JMAP_STATE_SIZE])
{
    struct usage u = usage_of(v, account);
    state_format(&u, state_r);
}

/* A client that does not use the mail capability knows none of the types that they apply to (section 4.1). */
static struct usage usage_shown(struct jmap_call *c)
{
    return jmap_is_using(c, JMAP_MAIL) ? usage_of(jmap_view(c), jmap_account(c)) : (struct usage){0};
}

static const char *state_of(struct jmap_call *c, struct usage u)
{
    char *text = arena_alloc(&c->arena, JMAP_STATE_SIZE);
    state_format(&u, text);
    return text;
}

static const char *quota_state(struct jmap_call *c)
{
    return state_of(c, usage_shown(c));
}

static bool quota_changes(struct jmap_call *c, struct jmap_changes *changes)
{
    struct usage then, now = usage_shown(c);
    bool only_used = true;
    if (!state_parse(changes->since, &then))
        return false;
    for (unsigned i = 0; i < QUOTAS; i++) {
        if (then.limit[i] == now.limit[i] && then.used[i] == now.used[i])
            continue;
        changes->has_more = json_object_size(changes->ids) == changes->max;
        if (changes->has_more)
            break;
        jmap_changes_add(changes, kinds[i].id,
                         !now.limit[i]   ? JMAP_DESTROYED
                         : then.limit[i] ? JMAP_UPDATED
                                         : JMAP_CREATED);
        only_used &= then.limit[i] == now.limit[i];
        then.limit[i] = now.limit[i];
        then.used[i] = now.used[i];
    }
    changes->new_state = state_of(c, then);
    json_object_set_new(changes->more, "updatedProperties", only_used ? json_pack("[s]", "used") : json_null());
    return true;
}

/* ---- records ---- */

static json_int_t number_of(uint64_t n)
{
    const uint64_t max = (UINT64_C(1) << 53) - 1; /* of an UnsignedInt */
    return (json_int_t)(n < max ? n : max);
}

static json_t *quota_get(struct jmap_call *c, const char *id, const json_t *)
{
    struct usage u = usage_shown(c);
    for (unsigned i = 0; i < QUOTAS; i++)
        if (u.limit[i] && strcmp(id, kinds[i].id) == 0)
            return json_pack("{s:s, s:I, s:I, s:s, s:s, s:[s], s:n, s:n, s:n}", "resourceType", kinds[i].resource,
                             "used", number_of(u.used[i]), "hardLimit", number_of(u.limit[i]), "scope", "account",
                             "name", kinds[i].name, "types", "Email", "warnLimit", "softLimit", "description");
    return NULL;
}

static void quota_all(struct jmap_call *c, json_t *ids)
{
    (void)c; /* one that does not exist is left out of the result */
    for (unsigned i = 0; i < QUOTAS; i++)
        json_array_append_new(ids, json_string(kinds[i].id));
}

/* ---- /query ---- */

static const struct jmap_field conditions[] = {
    {.name = "name", .kind = JMAP_STRING},
    {.name = "scope", .kind = JMAP_STRING},
    {.name = "resourceType", .kind = JMAP_STRING},
    {.name = "type", .kind = JMAP_STRING},
    {0},
};
static const char *const sorts[] = {"name", "used", NULL};

static bool condition_holds(void *record, const char *name, const json_t *value)
{
    if (strcmp(name, "name") == 0)
        return strcasestr(json_get_string(record, name), json_string_value(value)) != NULL;
    if (strcmp(name, "type") == 0)
        return jmap_strings_have(json_object_get(record, "types"), json_string_value(value));
    return json_equal(json_object_get(record, name), value);
}

static bool is_reversed(const struct jmap_query *query, const struct usage *u)
{
    for (const struct jmap_comparator *by = query->sort; by < query->sort + query->sort_n; by++) {
        if (strcmp(sorts[by->property], "name") == 0)
            return !by->is_ascending;
        if (u->used[0] != u->used[1])
            return (u->used[0] > u->used[1]) == by->is_ascending;
    }
    return false;
}

static void quota_query(struct jmap_call *c, struct jmap_query *query)
{
    struct usage u = usage_shown(c);
    bool wants_more = true;
    for (unsigned i = 0; i < QUOTAS && wants_more; i++) {
        const char *id = kinds[is_reversed(query, &u) ? QUOTAS - 1 - i : i].id;
        json_auto_t *record = quota_get(c, id, NULL);
        if (record && jmap_filter_matches(query->filter, condition_holds, record))
            wants_more = jmap_query_add(query, id);
    }
}

const struct jmap_type jmap_quota_type = {
    .properties = properties,
    .state = quota_state,
    .all = quota_all,
    .get = quota_get,
    .changes = quota_changes,
    .conditions = conditions,
    .sorts = sorts,
    .query = quota_query,
};
