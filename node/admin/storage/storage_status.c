/* `storage status`: the nodes' problems are collected on the main loop, and the packs counted on the command's thread. */
#include "node/admin/storage/storage.h"

#include "base/json.h"
#include "node/core/cluster/problems.h"
#include "node/mailbox/objectstore/monitor.h"
#include "node/core/settings/settings.h"

enum { NODES_WAIT_MS = 1000, DAMAGED_LISTED_MAX = 100 };

json_t *admin_storage_summary(const struct services *s)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    AUTO(storage_config) config = {};
    if (store_view_open(s->store, &v))
        return json_null();
    store_tiering_get(v, &t);
    if (t.bucket.n == 0 || storage_config_decode(t.bucket, NULL, &config, NULL) != 0)
        return json_null();
    json_t *summary = json_pack("{s:b, s:s, s:s, s:s}", "enabled", t.enabled, "endpoint", config.endpoint, "region",
                                config.region, "bucket", config.bucket);
    return summary ? summary : json_null();
}

/* ---- on the command's thread ---- */

struct census {
    struct store_tiering tiering;
    uint32_t key; /* the newest; 0: not known */
    uint64_t empty, shared, rewriting, old_key;
};

static bool pack_count(void *arg, const struct store_pack *p)
{
    struct census *c = arg;
    c->empty += p->live_bodies == 0;
    c->shared += p->id < c->tiering.shared_below;
    c->rewriting += p->live_bodies && p->id < c->tiering.rewrite_below;
    c->old_key += p->live_bodies && c->key && p->key != c->key;
    return true;
}

static void damaged_add(void *arg, const struct store_pack *p)
{
    char name[PACK_NAME_SIZE];
    store_pack_name(p, name);
    if (json_array_size(arg) < DAMAGED_LISTED_MAX)
        json_array_append_new(arg, json_string(name));
}

static void number_set(struct storage_command *c, const char *name, uint64_t value)
{
    json_object_set_new(c->answer, name, json_integer((json_int_t)value));
}

static void bucket_describe(struct storage_command *c, const struct store_tiering *t)
{
    AUTO(storage_config) config = {0};
    struct err_detail why;
    if (t->bucket.n && storage_config_decode(t->bucket, c->services->replication, &config, &why)) {
        storage_command_note(c, "WARNING: %s. Set it again with mailctl storage set --access-key ID.", why.text);
        storage_config_decode(t->bucket, NULL, &config, NULL);
    }
    json_object_set_new(c->answer, "configured", json_boolean(t->bucket.n));
    json_object_set_new(c->answer, "enabled", json_boolean(t->enabled));
    json_object_update_new(c->answer, storage_config_json(&config));
}

/* Returns the newest key's id, or 0. */
static uint32_t keys_describe(struct storage_command *c, const struct store_tiering *t)
{
    struct storage_keys keys;
    struct err_detail why;
    if (storage_keys_open(t->keys, c->services->replication, &keys, &why))
        storage_command_note(c, "WARNING: %s. See mailctl storage key import --help.", why.text);
    else if (storage_keys_have_old_seal(t->keys, c->services->replication))
        storage_command_note(
            c, "The storage keys are still encrypted with the old encryption key, until every member has the "
               "new one. If this lasts, start any stopped node, and make any spare a standby.");
    const uint32_t id = keys.n ? keys.keys[keys.n - 1].id : 0;
    number_set(c, "keys", keys.n);
    json_object_set_new(c->answer, "key", id ? json_sprintf("%08x", id) : json_null());
    storage_keys_wipe(&keys);
    return id;
}

static void policy_explain(struct storage_command *c, struct store_view *v, const struct store_tiering *t)
{
    const unsigned long long days = setting_number(v, SETTING_STORAGE_AFTER_DAYS, UINT32_MAX);
    const unsigned long long local_mb = setting_number(v, SETTING_STORAGE_LOCAL_MB, UINT32_MAX);
    if (t->bucket.n == 0)
        storage_command_note(c,
                             "No bucket is configured, so every node stores all mail. See mailctl storage set --help.");
    else if (!t->enabled && t->cold_bodies)
        storage_command_note(c, "Tiering is off, and cold mail is being brought back to the nodes.");
    else if (!t->enabled && t->packs)
        storage_command_note(c, "Tiering is off, and all mail is back on the nodes.");
    else if (!t->enabled)
        storage_command_note(c, "Tiering is off, and the bucket holds no packs. To forget it: mailctl storage remove");
    else if (local_mb)
        storage_command_note(c,
                             "Mail moves to the bucket after %llu days, beyond %llu MiB, or when a disk is three "
                             "quarters full or near its reserve.",
                             days, local_mb);
    else
        storage_command_note(
            c, "Mail moves to the bucket after %llu days, or when a disk is three quarters full or near its reserve.",
            days);
}

static void packs_explain(struct storage_command *c, struct store_view *v, const struct census *census)
{
    struct slice hold;
    if (census->empty)
        storage_command_note(c,
                             "Empty packs are deleted after %llu days (storage.delete_after_days; at least 3 hours)%s.",
                             (unsigned long long)setting_number(v, SETTING_STORAGE_DELETE_AFTER_DAYS, UINT32_MAX),
                             store_setting_get(v, SLICE_LITERAL(TIERING_BACKUP_HOLD), &hold) == 0 && hold.n
                                 ? ", once no retained backup needs them"
                                 : "");
    if (census->rewriting && census->tiering.enabled)
        storage_command_note(c, "Packs that mailctl storage compact has yet to rewrite: %llu.",
                             (unsigned long long)census->rewriting);
    else if (census->old_key && census->tiering.enabled)
        storage_command_note(c, "Packs with an older key: %llu. To rewrite them: mailctl storage compact",
                             (unsigned long long)census->old_key);
    if (census->tiering.packs && setting_number(v, SETTING_STORAGE_SCRUB_DAYS, UINT32_MAX) == 0)
        storage_command_note(c, "The scrub is off (storage.scrub_days), so damage is noticed only when mail is read.");
}

static void problems_explain(struct storage_command *c)
{
    const json_t *problems = json_object_get(c->answer, "problems");
    const json_t *damaged = json_object_get(c->answer, "damaged");
    JSON_EACH(p, problems)
        storage_command_note(c, "PROBLEM on %s: %s. %s", json_get_string(p, "node"), json_get_string(p, "text"),
                             json_get_string(p, "advice"));
    for (size_t i = 0; i < json_array_size(damaged); i++)
        storage_command_note(c, "Missing or corrupt: %s", json_string_value(json_array_get(damaged, i)));
}

static int status_work(struct storage_command *c, struct err_detail *e)
{
    struct census census = {0};
    const struct store_tiering *t = &census.tiering;
    struct cold_claim claim;
    AUTO_VIEW v = nullptr;
    const int rc = store_view_open(c->services->store, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    json_t *damaged = json_array();
    const int64_t scrubbed_ms = storage_scrub_completed_ms(v);
    store_tiering_get(v, &census.tiering);
    if (c->may_be_outdated)
        storage_command_note(c, "WARNING: this node could not confirm that it is up to date. Ask the leader.");
    bucket_describe(c, t);
    census.key = keys_describe(c, t);
    store_pack_each(v, 0, pack_count, &census);
    number_set(c, "hot_bytes", storage_hot_bytes(c->services->store, t));
    number_set(c, "cold_bodies", t->cold_bodies);
    number_set(c, "cold_bytes", t->cold_bytes);
    number_set(c, "packs", t->packs);
    number_set(c, "pack_bytes", t->pack_bytes);
    number_set(c, "live_bytes", t->live_bytes);
    number_set(c, "empty_packs", census.empty);
    number_set(c, "shared_packs", census.shared);
    number_set(c, "rewriting_packs", census.rewriting);
    number_set(c, "old_key_packs", census.old_key);
    number_set(c, "damaged_packs", storage_damaged_each(v, damaged_add, damaged));
    json_object_set_new(c->answer, "damaged", damaged);
    json_object_set_new(c->answer, "scrubbed_ms", admin_time_or_null(scrubbed_ms));
    cold_claim_get(v, &claim);
    storage_claim_describe(c, &claim);
    policy_explain(c, v, t);
    packs_explain(c, v, &census);
    storage_claim_explain(c, &claim);
    problems_explain(c);
    return 0;
}

/* ---- main loop ---- */

static void problem_add(json_t *problems, const struct condition *c)
{
    if (condition_kinds[c->code].topic != TOPIC_STORAGE)
        return;
    json_auto_t *shown = problem_json(c, true);
    json_array_append_new(problems, json_pack("{s:s, s:s, s:s, s:s}", "node", json_get_text(shown, "subject"), "code",
                                              c->code_text, "text", json_get_text(shown, "detail"), "advice",
                                              json_get_text(shown, "advice")));
}

static void nodes_answered(struct task *task)
{
    struct admin_call *call = container_of(task, struct admin_call, status.task);
    json_t *problems = json_array();
    CONDITIONS_EACH(c, &call->conditions)
        problem_add(problems, c);
    storage_command_start(call, status_work, json_pack("{s:o}", "problems", problems));
}

static void nodes_ask(struct admin_call *call)
{
    admin_status(call, false, NODES_WAIT_MS, nodes_answered);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(storage_status, 1310, nodes_ask,
    .name = "storage status",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Show how much mail is on the nodes and in the bucket",
    .about = "  HOT       mail that every node stores, uncompressed\n"
             "  COLD      mail that only the bucket stores, uncompressed\n"
             "  PACKS     objects in the bucket, each with many compressed and encrypted messages\n"
             "  LIVE      the part of their size that still holds mail\n"
             "  EMPTY     packs that are being uploaded, or wait for their deletion\n"
             "  SHARED    packs that a restored or cloned cluster may use; see `mailctl storage claim`\n"
             "  DAMAGED   packs with mail that the scrub found missing or corrupt\n"
             "  SCRUBBED  when all packs were last verified\n\n"
             "Notes below say what tiering is doing, when the grace period of a claim ends, and which node has problems. "
             "The command makes no request to the bucket; `mailctl storage test` does.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage status\nmailctl storage status --json\n",
    .columns = {{"enabled", "TIERING", ADMIN_TEXT},
                {"endpoint", "ENDPOINT", ADMIN_TEXT},
                {"region", "REGION", ADMIN_TEXT},
                {"bucket", "BUCKET", ADMIN_TEXT},
                {"prefix", "PREFIX", ADMIN_TEXT},
                {"access_key", "ACCESS KEY", ADMIN_TEXT},
                {"key", "STORAGE KEY", ADMIN_TEXT},
                {"hot_bytes", "HOT", ADMIN_BYTES},
                {"cold_bytes", "COLD", ADMIN_BYTES},
                {"cold_bodies", "COLD MESSAGES", ADMIN_NUMBER},
                {"packs", "PACKS", ADMIN_NUMBER},
                {"pack_bytes", "SIZE", ADMIN_BYTES},
                {"live_bytes", "LIVE", ADMIN_BYTES},
                {"empty_packs", "EMPTY", ADMIN_NUMBER},
                {"shared_packs", "SHARED", ADMIN_NUMBER},
                {"damaged_packs", "DAMAGED", ADMIN_NUMBER},
                {"scrubbed_ms", "SCRUBBED", ADMIN_TIME}},
    .route = {"GET", "/storage",
              "{configured:bool, " BUCKET_FIELDS ", keys:int, key:string|null, hot_bytes:int, cold_bodies:int, cold_bytes:int, packs:int, "
              "pack_bytes:int, live_bytes:int, empty_packs:int, shared_packs:int, rewriting_packs:int, old_key_packs:int, "
              "damaged_packs:int, damaged:[string], scrubbed_ms:int|null, claim:string|null, claim_ends_ms:int|null, "
              "problems:[{node, code, text, advice}]}"},
    .access = {ADMINISTRATORS_ONLY})
