/* `storage usage`: collects what each node says about its disk. It needs no quorum. Main loop. */
#include "base/json.h"
#include "node/admin/steps.h"

enum { ASK_MS = 5000 };

/* The accounts are the same on all nodes, so the node that has watched them longest speaks for all. */
static void answer_add(json_t *result, json_t *name, struct slice answer)
{
    json_t *row = answer.n ? json_loadb((const char *)answer.p, answer.n, 0, NULL) : NULL;
    json_t *growth_ms = json_object_get(row, "growth_ms");
    if (!growth_ms) {
        json_array_append_new(json_object_get(result, "unreached"), name);
        json_decref(row);
        return;
    }
    if (json_integer_value(growth_ms) > json_get_int(result, "growth_ms")) {
        json_object_set(result, "growth_ms", growth_ms);
        json_object_set(result, "accounts", json_object_get(row, "accounts"));
    }
    json_object_del(row, "growth_ms");
    json_object_del(row, "accounts");
    json_object_set_new(row, "name", name);
    json_array_append_new(json_object_get(result, "nodes"), row);
}

ADMIN_COROUTINE(storage_usage)
{
    AUTO(question) q = {.kind = QUESTION_DISK_USAGE, .wait_ms = ASK_MS};
    if (!admin_needs_member(c))
        return;
    (void)admin_ask(c, &q); /* if the node is stopping, the view fails */
    struct store_view *v = admin_view(c);
    if (v) {
        json_t *result = json_pack("{s:[], s:[], s:i, s:[]}", "nodes", "accounts", "growth_ms", 0, "unreached");
        for (unsigned i = 0; i < q.answer_n; i++)
            answer_add(result, admin_node_name(v, q.answers[i].node), buf_slice(&q.answers[i].bytes));
        admin_ok(c, result);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(storage_usage, 1310, storage_usage,
    .name = "storage usage",
    .looks = true,
    .summary = "Show what fills each node's disk, and which accounts grow fastest",
    .about = "  LIVE         bodies of mail in mailboxes and in the queue, as stored\n"
             "  RETAINED     bodies of deleted mail that can still be restored\n"
             "  RECLAIMABLE  space in the body files that compaction can free\n"
             "  METADATA     the metadata store, whose file shrinks only when it is repacked\n"
             "  INDEXES      the full-text index, the cold index, and the index of the bodies\n"
             "  LOGS         the Raft log and trace records\n"
             "  OTHER        all else on the file system, such as backups and unrelated files\n"
             "  FULL IN      until bytes or inodes run out, at the rate of the last day\n\n"
             "The first three are estimates. FULL IN is empty while free space does not shrink, and in a node's first hour. "
             "A second table has the ten accounts that grew most in the last 12 to 24 hours, or since the nodes started. "
             "The command works without a quorum.",
    .manual = "runbooks/disk-full.md",
    .examples = "mailctl storage usage\nmailctl storage usage --json\n",
    .head = {{"unreached", "NO ANSWER FROM", ADMIN_JOINED}},
    .rows = "nodes",
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"size_bytes", "SIZE", ADMIN_BYTES}, {"free_bytes", "FREE", ADMIN_BYTES},
                {"live_bytes", "LIVE", ADMIN_BYTES}, {"retained_bytes", "RETAINED", ADMIN_BYTES},
                {"reclaimable_bytes", "RECLAIMABLE", ADMIN_BYTES}, {"metadata_bytes", "METADATA", ADMIN_BYTES},
                {"index_bytes", "INDEXES", ADMIN_BYTES}, {"log_bytes", "LOGS", ADMIN_BYTES}, {"other_bytes", "OTHER", ADMIN_BYTES},
                {"free_inodes", "FREE INODES", ADMIN_NUMBER}, {"full_in_ms", "FULL IN", ADMIN_DURATION}},
    .route = {"GET", "/storage/usage",
              "{nodes:[{name, size_bytes:int, free_bytes:int, live_bytes:int, retained_bytes:int, reclaimable_bytes:int, "
              "metadata_bytes:int, index_bytes:int, log_bytes:int, other_bytes:int, free_inodes:int|null, full_in_ms:int|null}], "
              "accounts:[{address, growth_bytes:int, used_bytes:int, retained_bytes:int}], growth_ms:int, " UNREACHED "}"},
    .access = {ADMINISTRATORS_ONLY})
