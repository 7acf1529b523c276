#include "node/operations/monitor/alert_ledger.h"

#include "base/json.h"

#include <stdio.h>

enum { VERSION = 1, KEY_SIZE = 400 };

static const char *key_of(const char *kind, const char *name, char key_r[KEY_SIZE])
{
    snprintf(key_r, KEY_SIZE, "%s%s%s", kind, name ? "/" : "", name ? name : "");
    return key_r;
}

/* Both sides of a partition may write one revision. The majority's view wins, and any other tie ends alike on all nodes. */
static bool wins(const json_t *record, const json_t *present)
{
    if (json_get_int(record, "rev") != json_get_int(present, "rev"))
        return json_get_int(record, "rev") > json_get_int(present, "rev");
    if (!present || json_equal(record, present))
        return false;
    if (json_get_bool(record, "quorum") != json_get_bool(present, "quorum"))
        return json_get_bool(record, "quorum");
    struct buf a = {0}, b = {0};
    json_append(&a, record, JSON_COMPACT);
    json_append(&b, present, JSON_COMPACT);
    bool greater = slice_cmp(buf_slice(&a), buf_slice(&b)) > 0;
    buf_close(&a);
    buf_close(&b);
    return greater;
}

static bool offer(struct alert_ledger *l, const char *key, json_t *record)
{
    if (json_get_int(record, "rev") > INT32_MAX || !wins(record, json_object_get(l->records, key)))
        return false;
    json_object_set(l->records, key, record);
    l->unsaved = true;
    return true;
}

json_t *alert_ledger_get(const struct alert_ledger *l, const char *kind, const char *name)
{
    char key[KEY_SIZE];
    return json_object_get(l->records, key_of(kind, name, key));
}

void alert_ledger_put(struct alert_ledger *l, const char *kind, const char *name, json_t *record)
{
    char key[KEY_SIZE];
    if (!json_object_get(record, "rev"))
        json_object_set_new(record, "rev", json_integer(json_get_int(alert_ledger_get(l, kind, name), "rev") + 1));
    l->unannounced |= offer(l, key_of(kind, name, key), record);
    json_decref(record);
}

json_t *alert_ledger_list(const struct alert_ledger *l, const char *kind)
{
    json_t *found = json_object(), *record;
    const char *key;
    size_t n = strlen(kind);
    json_object_foreach(l->records, key, record)
    {
        if (strncmp(key, kind, n) == 0 && key[n] == '/')
            json_object_set(found, key + n + 1, record);
    }
    return found;
}

json_t *alert_ledger_pack(const struct alert_ledger *l)
{
    return json_pack("{s:i, s:O}", "version", VERSION, "records", l->records);
}

void alert_ledger_merge(struct alert_ledger *l, const json_t *packed)
{
    json_t *records = json_object_get(packed, "records"), *record;
    const char *key;
    if (json_get_int(packed, "version") != VERSION)
        return;
    json_object_foreach(records, key, record)
    {
        offer(l, key, record);
    }
}
