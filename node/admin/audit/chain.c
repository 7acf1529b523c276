/* mailctl audit dump and audit verify: the replicated audit log as a hash chain. Main loop; verification runs on the compute pool. */
#include "node/admin/audit/records.h"
#include "node/admin/common/moment.h"
#include "node/admin/steps.h"
#include "store/audit.h"

enum {
    PAGE_BYTES_MAX = 100 * 1000, /* JSON may take six times as much */
    RECORD_OVERHEAD = 100,
    VERIFY_STEP = 2000,
    VERIFICATIONS = 0x6176, /* one thread for all */
};

static json_t *hash_json(const struct body_hash *hash)
{
    char hex[AUDIT_HEX_SIZE];
    hex_encode(slice_make(hash->b, sizeof hash->b), hex);
    return json_string(hex);
}

/* ---- audit dump ---- */

static json_t *record_json(const struct audit_record *r, bool with_detail)
{
    char operation[AUDIT_OPERATION_SIZE];
    char detail_hash[AUDIT_HEX_SIZE];
    audit_operation_text(r, operation);
    audit_detail_hash(r, detail_hash);
    return json_pack("{s:I, s:I, s:I, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:s, s:o, s:o}", "seq", (json_int_t)r->seq,
                     "time_ms", (json_int_t)r->time_ms, "logged_ms", (json_int_t)r->logged_ms, "operation", operation,
                     "node", admin_text(r->node), "who", admin_text(r->who), "client", admin_text(r->client), "command",
                     admin_text(r->command), "outcome", admin_text(r->outcome), "detail",
                     admin_text(with_detail ? r->detail : SLICE_LITERAL("")), "detail_hash", detail_hash, "previous",
                     hash_json(&r->previous), "hash", hash_json(&r->hash));
}

/* The records from `seq` up to `end`, as far as they fit. NULL: one is missing. */
static json_t *page_of(struct store_view *v, uint64_t seq, uint64_t end, bool with_detail)
{
    struct audit_record r;
    json_t *rows = json_array();
    json_t *data = json_pack("{s:o}", "records", rows);
    for (size_t bytes = 0; seq < end && bytes < PAGE_BYTES_MAX; seq++) {
        if (store_audit_get(v, seq, &r)) {
            json_decref(data);
            return NULL;
        }
        json_array_append_new(rows, record_json(&r, with_detail));
        bytes += RECORD_OVERHEAD + r.who.n + r.command.n + r.outcome.n + r.detail.n;
    }
    if (seq < end)
        json_object_set_new(data, "after", json_sprintf("%llu", (unsigned long long)(seq - 1)));
    return data;
}

static void audit_dump(struct admin_call *c)
{
    const char *after = admin_arg_string(&c->request, "after");
    int64_t since_ms = 0;
    int64_t until_ms = INT64_MAX - 1;
    uint64_t last = 0;
    if (after && slice_u64(slice_str(after), INT64_MAX, &last)) {
        admin_fail(c, ERR_INVALID, NULL, "--after must be the number (seq) of a record");
        return;
    }
    struct store_view *v = admin_times(c, &since_ms, &until_ms) ? admin_view(c) : NULL;
    if (!v)
        return;
    struct audit_head head;
    store_audit_head(v, &head);
    if (last > 0 && last >= head.next) {
        admin_fail(c, ERR_NOTFOUND, "keep the earlier export, and start a new one without --after",
                   "the audit log ends before record %llu: a restore may have rolled it back",
                   (unsigned long long)last);
        return;
    }
    /* An age such as 7d names a later time with each page. */
    uint64_t first = last > 0 ? last + 1 : store_audit_find(v, since_ms);
    json_t *data = page_of(v, first, store_audit_find(v, until_ms + 1), audit_shows_detail(&c->principal));
    if (data)
        admin_ok(c, data);
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl audit verify", "records from %llu on have expired or are missing",
                   (unsigned long long)first);
}

/* ---- audit verify ---- */

struct verification {
    struct audit_check check;
    int status;
};

static bool verify_step(void *arg, struct store_view *v)
{
    struct verification *x = arg;
    x->status = store_audit_check(v, &x->check, VERIFY_STEP);
    return x->status == ERR_BUSY;
}

/* Compares a record with a hash that was noted earlier. False: the call has failed. */
static bool anchor_check(struct admin_call *c, struct store_view *v)
{
    struct audit_head head;
    struct audit_record r;
    struct body_hash noted;
    const char *hash = admin_arg_string(&c->request, "hash");
    unsigned long long seq = admin_arg_size(&c->request, "seq");
    if (!hash && !admin_arg_given(&c->request, "seq"))
        return true;
    store_audit_head(v, &head);
    if (!hash || seq == 0 || hex_decode(slice_str(hash), noted.b, sizeof noted.b))
        admin_fail(c, ERR_INVALID, NULL, "give both --seq and --hash: LAST and HASH of an earlier verification");
    else if (seq < head.first)
        admin_fail(c, ERR_NOTFOUND, NULL, "record %llu has expired: the log begins with record %llu", seq,
                   (unsigned long long)head.first);
    else if (store_audit_get(v, seq, &r) || !body_hash_eq(&r.hash, &noted))
        admin_fail(c, ERR_CORRUPT, "a restore from a backup also has this effect",
                   "the audit log was rewritten or cut short: it has no record %llu with this hash", seq);
    else
        return true;
    return false;
}

ADMIN_COROUTINE(audit_verify)
{
    struct verification x = {};
    const struct audit_check *k = &x.check;
    struct store_view *v = admin_view(c);
    if (!v || !anchor_check(c, v) || !admin_pieces(c, c->host->services->compute, VERIFICATIONS, verify_step, &x))
        return;
    if (x.status == ERR_CORRUPT)
        admin_fail(c, x.status, "run this on the other nodes, and compare them with: mailctl verify",
                   "the audit log on this node is corrupt: record %llu is missing or was altered",
                   (unsigned long long)k->next);
    else if (x.status)
        admin_fail(c, x.status, NULL, "cannot read the metadata store: %s", err_text(x.status));
    else
        admin_ok(c, json_pack("{s:I, s:I, s:I, s:o}", "records", (json_int_t)(k->next - k->first), "first",
                              (json_int_t)k->first, "last", (json_int_t)(k->next - 1), "hash", hash_json(&k->hash)));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(audit_dump, 1511, audit_dump,
    .name = "audit dump",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Export the audit log as JSON lines or CSV",
    .about = "Writes the records of the replicated audit log to standard output, in the order of its hash chain. "
             "JSON lines can be verified without Merlion; the manual has a script for that. CSV is for spreadsheets: "
             "a cell that could be taken for a formula begins with an apostrophe.",
    .manual = "guide/audit-log.md",
    .examples = "mailctl audit dump >audit.jsonl\nmailctl audit dump --since 30d --format csv >audit.csv\n"
                "mailctl audit dump --after 4711 >>audit.jsonl\n",
    .args = {{"format", ADMIN_STRING, .choices = "jsonl csv", .help = "`jsonl` (default) or `csv`; for mailctl only"},
             SINCE_UNTIL("records logged"),
             {"after", ADMIN_STRING, .help = "begin after the record with this number (`seq`), instead of at --since"}},
    .done = "",
    .route = {"GET", "/audit/records",
              "{records:[{seq:int, time_ms:int, logged_ms:int, operation, node, who, client, command, outcome, detail, "
              "detail_hash, previous, hash}], after?}"},
    .access = {.roles = AUDITOR, .free = "format since until after"})

ADMIN_OPERATION(audit_verify, 1512, audit_verify,
    .name = "audit verify",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Verify the hash chain of the audit log",
    .about = "Checks that no record in this node's copy was altered, removed or reordered. Keep LAST and HASH outside "
             "the cluster, and pass them to a later verification: only that detects a log that was rewritten as a whole.",
    .manual = "guide/audit-log.md",
    .examples = "mailctl audit verify\n",
    .args = {{"seq", ADMIN_COUNT, .help = "LAST of an earlier verification"},
             {"hash", ADMIN_STRING, .help = "HASH of that verification"}},
    .columns = {{"records", "RECORDS", ADMIN_NUMBER},
                {"first", "FIRST", ADMIN_NUMBER},
                {"last", "LAST", ADMIN_NUMBER},
                {"hash", "HASH", ADMIN_TEXT}},
    .route = {"GET", "/audit/verification", "{records:int, first:int, last:int, hash}"},
    .access = {.roles = AUDITOR, .free = "seq hash"})
