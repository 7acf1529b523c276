/* Adds names and a description to crash records. Any thread. */
#include "node/core/crash/report.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/core/crash/blocks.h"
#include "node/core/crash/records.h"
#include "store/store.h"

static const char *const scope_names[CRASH_SCOPES] = {
    [CRASH_CONTENT] = "message", [CRASH_HASH] = "message",    [CRASH_STRUCTURE] = "structure",
    [CRASH_REQUEST] = "request", [CRASH_COMMAND] = "command", [CRASH_CLIENT] = "client",
    [CRASH_SCRIPT] = "scripts"};

static json_t *scopes_json(unsigned scopes)
{
    json_t *names = json_array();
    if (scopes & 1U << CRASH_CONTENT)
        scopes &= ~(1U << CRASH_HASH);
    for (enum crash_scope scope = 0; scope < CRASH_SCOPES; scope++)
        if (scopes & 1U << scope)
            json_array_append_new(names, json_string(scope_names[scope]));
    return names;
}

static json_t *user_json(struct store_view *v, uint64_t id)
{
    struct store_account a;
    if (v && id && store_account_get(v, id, &a) == 0)
        return json_stringn((const char *)a.address.p, a.address.n);
    return id ? json_sprintf("account %llu", (unsigned long long)id) : json_string("");
}

static json_t *peer_json(struct store_view *v, uint64_t id)
{
    struct store_member m;
    if (v && id && store_member_get(v, id, &m) == 0)
        return json_stringn((const char *)m.name.p, m.name.n);
    return id ? json_sprintf("%llx", (unsigned long long)id) : json_string("");
}

/* "imap FETCH for ann@example.org from 192.0.2.1 on message 3fa90c1d77e2" */
static json_t *serving_json(const json_t *row)
{
    static const struct {
        const char *key, *before;
        int width;
    } words[] = {{"protocol", "", 40},
                 {"command", "", 80},
                 {"user", "for ", 400},
                 {"client", "from ", 80},
                 {"sender", "with sender ", 80},
                 {"hash", "on message ", 12},
                 {"scripts_of", "in the Sieve scripts of ", 400},
                 {"peer", "a frame from ", 80}};
    AUTO_BUF b = {};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        const char *value = json_get_text(row, words[i].key);
        if (value[0])
            buf_printf(&b, "%s%s%.*s", buf_len(&b) ? " " : "", words[i].before, words[i].width, value);
    }
    if (buf_len(&b) == 0)
        buf_append_str(&b, "no request");
    return json_stringn((const char *)buf_slice(&b).p, buf_len(&b));
}

static json_t *row_json(struct store_view *v, const json_t *record, const struct number_map *blocks)
{
    static const char *const copied[] = {"id",       "node",    "version", "cause",  "thread",
                                         "protocol", "command", "client",  "sender", "hash"};
    const struct crash_context c = crash_record_context(record);
    json_t *row = json_object(), *backtrace = json_object_get(record, "backtrace");
    for (size_t i = 0; i < sizeof copied / sizeof copied[0]; i++)
        json_object_set_new(row, copied[i], json_string(json_get_text(record, copied[i])));
    json_object_set_new(row, "time_ms", json_integer(crash_record_number(record, "time_ms")));
    json_object_set_new(row, "user", user_json(v, c.request.account));
    json_object_set_new(row, "scripts_of", user_json(v, c.script));
    json_object_set_new(row, "peer", peer_json(v, c.peer));
    json_object_set_new(row, "serving", serving_json(row));
    json_object_set_new(row, "blocks", scopes_json(crash_record_blocks(record, blocks)));
    json_object_set_new(row, "backtrace", json_is_array(backtrace) ? json_incref(backtrace) : json_array());
    return row;
}

json_t *crash_report(struct store *store)
{
    json_auto_t *set = crashes_copy(), *sorted = crash_set_sorted(set);
    json_t *rows = json_array();
    struct number_map blocks = crash_set_blocks(set, clock_wall_ms());
    AUTO_VIEW v = nullptr;
    if (json_array_size(sorted) > 0 && store_view_open(store, &v))
        v = NULL; /* numbers stand in for names */
    for (size_t i = 0; i < json_array_size(sorted) && !crash_record_is_cleared(json_array_get(sorted, i)); i++)
        json_array_append_new(rows, row_json(v, json_array_get(sorted, i), &blocks));
    number_map_close(&blocks);
    return rows;
}

enum condition_code crash_report_condition(const json_t *row)
{
    const json_t *blocks = json_object_get(row, "blocks");
    const char *widest = json_string_value(json_array_get(blocks, json_array_size(blocks) - 1));
    if (!widest)
        return CONDITION_NODE_CRASHED;
    bool is_message = strcmp(widest, scope_names[CRASH_HASH]) == 0 || strcmp(widest, scope_names[CRASH_STRUCTURE]) == 0;
    return is_message ? CONDITION_MESSAGE_BLOCKED : CONDITION_REQUEST_BLOCKED;
}
