/* mailctl backup status: the latest directory backups and verifications from the audit logs of all nodes, and the bucket's last run
 * and the last drill from the cluster's records. Main loop. */
#include "node/admin/storage/backup_status.h"

#include "base/json.h"
#include "node/admin/steps.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/encryption.h"
#include "node/transfer/backup/records.h"
#include "node/mailbox/objectstore/storage_config.h"
#include "node/core/trace/trail.h"
#include "protocol/admin/result.h"
#include "store/audit.h"

enum { WAIT_MS = 5000, ROWS_MAX = 50 };

static const char *const counts[] = {"messages", "added_bytes", "lost", "damaged", "damaged_files", "points"};
enum { COUNT_N = sizeof counts / sizeof counts[0] };

void admin_backup_result_record(struct admin_call *c, const json_t *answer)
{
    if (!admin_arg_given(&c->request, "folder")) /* the bucket has records of its own */
        return;
    json_t *words = json_array();

    if (answer)
        json_array_append_new(words, json_sprintf("point=%s", json_get_string(answer, "point")));
    for (size_t i = 0; i < COUNT_N; i++)
        if (json_object_get(answer, counts[i]))
            json_array_append_new(words,
                                  json_sprintf("%s=%" JSON_INTEGER_FORMAT, counts[i], json_get_int(answer, counts[i])));
    json_decref(c->audit.words);
    c->audit.words = words;
}

/* Reads one of the words that admin_backup_result_record wrote. */
static void result_read(struct slice word, json_t *row)
{
    struct slice name = slice_first(word, slice_find(word, '='));
    struct slice value = slice_from(word, name.n + 1);
    uint64_t n;

    if (slice_eq(name, SLICE_LITERAL("point")))
        json_object_set_new(row, "point", admin_text(value));
    for (size_t i = 0; i < COUNT_N; i++)
        if (slice_eq(name, slice_str(counts[i])) && slice_u64(value, INT64_MAX, &n) == 0)
            json_object_set_new(row, counts[i], json_integer((json_int_t)n));
}

static const char *outcome_of(const json_t *row)
{
    if (json_is_string(json_object_get(row, "error")))
        return "failed";
    if (json_get_int(row, "damaged") > 0)
        return "damaged";
    return json_get_int(row, "lost") > 0 ? "incomplete" : "ok";
}

static json_t *row_of(struct store_view *v, const struct trail_step *step, const char *kind)
{
    struct slice error = note_field_find(&step->note, NOTE_REPLY).text;
    const bool has_failed = error.n && !slice_eq(error, SLICE_LITERAL(AUDIT_INCOMPLETE));
    struct note_field field;
    json_t *row = json_pack("{s:o, s:I, s:s, s:o, s:o, s:n}", "node", admin_node_name(v, step->node), "time_ms",
                            (json_int_t)step->note.time_ms, "kind", kind, "folder",
                            admin_text(note_field_find(&step->note, NOTE_WORD).text), "error",
                            has_failed ? admin_text(error) : json_null(), "point");

    for (size_t i = 0; i < COUNT_N; i++)
        json_object_set_new(row, counts[i], json_null());
    for (struct slice rest = step->note.fields; note_field_next(&rest, &field);)
        if (field.tag == NOTE_OPTION)
            result_read(field.text, row);
    json_object_set_new(row, "outcome", json_string(outcome_of(row)));
    json_object_set(row, "destination", json_object_get(row, "folder"));
    return row;
}

/* Inserts a record of the cluster among the rows, which are newest first. A record without a folder is of the bucket. */
static void record_insert(json_t *rows, const json_t *record, const char *kind, const char *bucket)
{
    const int64_t time_ms = json_get_int(record, "time_ms");
    const char *folder = json_get_string(record, "folder");
    size_t at = 0;
    if (!record)
        return;
    json_t *row = json_pack("{s:s, s:I, s:s, s:s, s:s, s:s?, s:s?}", "node", json_get_text(record, "node"), "time_ms",
                            (json_int_t)time_ms, "kind", kind, "folder", json_get_text(record, "folder"), "destination",
                            folder ? folder : bucket, "error", json_get_string(record, "error"), "point",
                            json_get_string(record, "point"));
    for (size_t i = 0; i < COUNT_N; i++) {
        json_t *count = json_object_get(record, counts[i]);
        json_object_set(row, counts[i], count ? count : json_null());
    }
    json_object_set_new(row, "outcome", json_string(outcome_of(row)));
    while (at < json_array_size(rows) && json_get_int(json_array_get(rows, at), "time_ms") > time_ms)
        at++;
    json_array_insert_new(rows, at, row);
}

void admin_backup_bucket_explain(const struct services *s, const struct bucket_state *st, json_t *answer)
{
    const char *error = json_get_string(st->failure, "error");
    if (st->paused)
        admin_note(answer,
                   json_sprintf("Backups are paused, because %s. See: mailctl backup resume --help", st->paused));
    else if (buf_len(&st->bucket) && st->next_ms == 0)
        admin_note(answer, json_string("No backups are scheduled (backup.every_hours)."));
    if (st->alive)
        admin_note(answer, json_sprintf("%s is %s: %lld of %lld messages.", json_get_string(st->alive, "node"),
                                        json_get_string(st->alive, "what"), json_get_int(st->alive, "messages"),
                                        json_get_int(st->alive, "total")));
    if (error && !st->paused)
        admin_note(answer, json_sprintf("The last backup failed: %s", error));
    if (st->damaged)
        admin_note(answer, json_string(BACKUP_DAMAGE_ADVICE));
    if (backup_key_is_unexported(s, buf_len(&st->bucket) > 0))
        admin_note(answer, json_string(BACKUP_KEY_ADVICE));
    if (json_get_int(st->result, "undeleted"))
        admin_note(answer,
                   json_string("The last backup could not delete all unneeded objects. The next one tries again."));
}

static void records_add(const struct services *s, json_t *data)
{
    json_t *rows = json_object_get(data, "backups");
    json_auto_t *drill = backup_record_get(s, BACKUP_DRILL);
    AUTO(storage_config) config = {};
    AUTO(bucket_state) st;
    char bucket[3 * STORAGE_TEXT_SIZE] = "the bucket";
    const bool configured = bucket_state_read(s, &st, NULL) == 0 && buf_len(&st.bucket);
    if (configured && storage_config_decode(buf_slice(&st.bucket), NULL, &config, NULL) == 0)
        (void)snprintf(bucket, sizeof bucket, "s3://%s%s%s", config.bucket, config.prefix[0] ? "/" : "", config.prefix);
    record_insert(rows, st.result, "backup", bucket);
    record_insert(rows, st.failure, "backup", bucket);
    record_insert(rows, drill, "drill", bucket);
    json_auto_t *summary =
        json_pack("{s:s, s:s, s:s, s:o?, s:O?}", "destination", bucket, "endpoint", config.endpoint, "state",
                  bucket_state_name(&st), "next_ms", st.next_ms && !st.alive ? json_integer(st.next_ms) : NULL,
                  "locked_until_ms", json_object_get(st.result, "locked_until_ms"));
    json_object_set(data, "bucket", configured ? summary : json_null());
    admin_backup_bucket_explain(s, &st, data);
    backup_summary_add(s, data);
}

static json_t *rows_of(struct store_view *v, struct trail *trail)
{
    const struct trail_step *steps;
    json_t *rows = json_array();

    for (size_t i = trail_steps(trail, &steps); i > 0 && json_array_size(rows) < ROWS_MAX; i--) {
        struct slice command = note_field_find(&steps[i - 1].note, NOTE_COMMAND).text;
        if (slice_eq(note_field_find(&steps[i - 1].note, NOTE_REPLY).text, SLICE_LITERAL(AUDIT_STARTED)))
            continue;
        if (!slice_istarts(note_field_find(&steps[i - 1].note, NOTE_WORD).text, SLICE_LITERAL("/"))) /* no directory */
            continue;
        if (slice_eq(command, SLICE_LITERAL("backup")) /* in records up to 0.8.0 */ ||
            slice_eq(command, SLICE_LITERAL("backup run")))
            json_array_append_new(rows, row_of(v, &steps[i - 1], "backup"));
        else if (slice_eq(command, SLICE_LITERAL("backup verify")))
            json_array_append_new(rows, row_of(v, &steps[i - 1], "verify"));
    }
    return rows;
}

static json_t *answer_of(const struct question *q, struct trail *trail, struct store_view *v)
{
    json_t *silent = json_array();

    for (unsigned i = 0; i < q->without_n; i++)
        json_array_append_new(silent, admin_node_name(v, q->without[i]));
    for (unsigned i = 0; i < q->answer_n; i++)
        if (q->answers[i].heard)
            trail_take(trail, q->answers[i].node, buf_slice(&q->answers[i].bytes));
        else
            json_array_append_new(silent, admin_node_name(v, q->answers[i].node));
    json_t *answer = json_pack("{s:o, s:o, s:[]}", "backups", rows_of(v, trail), "silent", silent, "notes");
    for (size_t i = 0; i < json_array_size(silent); i++)
        admin_incomplete(answer, json_sprintf("%s did not answer: its backups are not listed.",
                                              json_string_value(json_array_get(silent, i))));
    return answer;
}

ADMIN_COROUTINE(status_ask)
{
    AUTO(question) q = {.kind = QUESTION_TRACE, .wait_ms = WAIT_MS};
    struct search_query query;

    struct trail *trail = trail_new(&(struct trail_config){.until_ms = INT64_MAX, .audit = true});
    struct keys *keys = trail_word(trail);
    keys_add(keys, note_key_by_command());
    keys_add(keys, note_key_text(NOTE_COMMAND, SLICE_LITERAL("backup")));
    keys_add(keys, note_key_text(NOTE_COMMAND, SLICE_LITERAL("backup run")));
    keys_add(keys, note_key_text(NOTE_COMMAND, SLICE_LITERAL("backup verify")));
    ENSURE(trail_next(trail, &query));
    search_query_write(&query, &q.ask);
    search_query_close(&query);
    (void)admin_ask(c, &q);
    struct store_view *v = admin_view(c);
    if (v) {
        json_t *data = answer_of(&q, trail, v);
        records_add(c->host->services, data);
        admin_ok(c, data);
    }
    trail_free(&trail);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(backup_status, 1280, status_ask,
    .name = "backup status",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Show the latest backups and drills",
    .about = "Lists the last backup to the bucket, the last restore drill, and the last 50 backups and "
             "verifications of directories that the nodes' audit logs still hold, newest first. POINTS is the number of restore "
             "points that the destination had afterwards. OUTCOME is `ok`, `incomplete` (message bodies were lost before the backup), "
             "`damaged` or `failed`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup status\n",
    .rows = "backups",
    .columns = {{"time_ms", "TIME", ADMIN_TIME},
                {"node", "NODE", ADMIN_TEXT},
                {"kind", "KIND", ADMIN_TEXT},
                {"outcome", "OUTCOME", ADMIN_TEXT},
                {"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"points", "POINTS", ADMIN_NUMBER},
                {"destination", "DESTINATION", ADMIN_TEXT},
                {"error", "ERROR", ADMIN_TEXT}},
    .route = {"GET", "/backups",
              "{backups:[{node, time_ms:int, kind, folder, destination, outcome, error:string|null, point:string|null, "
              "messages:int|null, added_bytes:int|null, lost:int|null, damaged:int|null, damaged_files:int|null, "
              "points:int|null}], silent:[string], "
              "bucket:{destination, endpoint, state, next_ms:int|null, locked_until_ms:int|null}|null, "
              "backup_age_ms:int|null, drill_age_ms:int|null, drill_error:string|null, backup_damage:string|null}"},
    .access = {.roles = AUDITOR})
