#include "node/transfer/backup/drill.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/transfer/backup/losses.h"
#include "node/transfer/backup/sources.h"
#include "node/mailbox/objectstore/storage.h"

struct drill {
    const struct backup_watch *watch;
    struct err_detail *e;
    struct backup *backup;
    struct scratch scratch;
    struct body_sources sources;
    struct backup_progress progress;
    struct buf lost; /* email ids */
    struct losses losses;
    int keys; /* the status of backup_keys */
    int status;
};

/* ---- reading ---- */

static bool body_check(void *arg, const struct store_content *c)
{
    struct drill *d = arg;
    AUTO_BYTES record = NULL;
    const int rc = body_sources_read(&d->sources, c, &record, d->e);
    if (rc == ERR_NOTFOUND || (rc == 0 && blob_record_verify(bytes_slice(record)) != 0))
        buf_put_u64(&d->lost, c->email_id);
    else if (rc == 0)
        d->progress.bytes += record->n;
    else
        d->status = rc;
    d->progress.bodies++;
    if (d->status == 0 && !d->watch->step(d->watch->arg, &d->progress))
        d->status = err_set(d->e, ERR_CANCELED, "stopped");
    return d->status == 0;
}

static int point_read(struct drill *d, struct services *s, const struct drill_order *o)
{
    struct buf keys = {0};
    int rc = backup_state_check(d->backup, d->watch, d->e); /* a restore reads the metadata twice too */
    if (rc || (rc = scratch_open(&d->scratch, &o->scratch, d->backup, d->watch, d->e)) != 0)
        return rc;
    d->keys = backup_keys(d->backup, &keys, d->e);
    buf_wipe(&keys);
    if (d->keys && d->keys != ERR_NOTFOUND && d->keys != ERR_CORRUPT)
        return d->keys;
    d->sources = (struct body_sources){
        .backup = d->backup, .store = d->scratch.store, .cold = s->storage ? storage_access(s->storage) : NULL};
    d->progress = (struct backup_progress){.what = "checking messages", .total = backup_point(d->backup)->bodies};
    store_content_each(d->scratch.view, 0, body_check, d);
    if (d->status)
        return d->status;
    losses_begin(&d->losses, o->scratch.data, LOSSES_OF_DRILL);
    losses_add_bodies(&d->losses, d->scratch.view, buf_slice(&d->lost));
    losses_end(&d->losses);
    return 0;
}

/* ---- the result ---- */

static uint64_t lost_count(const struct drill *d)
{
    return buf_len(&d->lost) / sizeof(uint64_t);
}

static bool found_damage(const struct drill *d)
{
    return lost_count(d) > backup_point(d->backup)->lost || d->keys == ERR_CORRUPT || d->sources.salvaged ||
           backup_was_salvaged(d->backup);
}

/* False if the drill has passed. */
static bool failure_text(const struct drill *d, struct err_detail *text_r)
{
    text_r->text[0] = 0;
    if (lost_count(d))
        err_set(text_r, 0, "message bodies that a restore would lose: %llu", (unsigned long long)lost_count(d));
    else if (d->keys == ERR_CORRUPT)
        err_set(text_r, 0, "a restore would lose the cluster's secrets, because their keys are missing or corrupt");
    else if (found_damage(d))
        err_set(text_r, 0, "the restore point is damaged, although a restore would find other copies of everything");
    return text_r->text[0] != 0;
}

static json_t *result_of(const struct drill *d, int64_t restore_ms, const char *error)
{
    json_t *notes = json_array();
    if (error)
        json_array_append_new(notes, json_sprintf("FAILED: %s.", error));
    if (d->losses.messages)
        json_array_append_new(notes, json_string(d->losses.summary.text));
    if (d->sources.cold_error.text[0])
        json_array_append_new(notes, json_pack("s+", "The bucket for cold mail may have copies, but cannot be read: ",
                                               d->sources.cold_error.text));
    if (d->keys == ERR_NOTFOUND)
        json_array_append_new(notes,
                              json_string("The backup has no keys for the cluster's secrets, such as the DKIM keys. "
                                          "They must be set again after a restore."));
    if (backup_is_encrypted(d->backup))
        json_array_append_new(notes, json_string("The drill used the cluster's own storage keys. A restore needs your "
                                                 "copy from mailctl storage key export."));
    return json_pack("{s:s, s:b, s:I, s:I, s:I, s:I, s:I, s:s?, s:o}", "point", backup_point(d->backup)->name, "passed",
                     !error, "messages", (json_int_t)d->progress.bodies, "bytes", (json_int_t)d->progress.bytes, "lost",
                     (json_int_t)lost_count(d), "salvaged", (json_int_t)d->sources.salvaged, "restore_ms",
                     (json_int_t)restore_ms, "losses_file", d->losses.messages ? d->losses.path : NULL, "notes", notes);
}

/* result may be NULL. */
static int record(struct services *s, const struct drill_order *o, const json_t *result, const char *error,
                  struct err_detail *e)
{
    static const char *const copied[] = {"point", "messages", "lost", "restore_ms"};
    const int64_t now_ms = replication_trusted_ms(s->replication);
    json_auto_t *before = backup_record_get(s, BACKUP_DRILL);
    json_t *text = error ? json_string(error) : NULL;
    json_auto_t *drill =
        json_pack("{s:I, s:s, s:s?, s:o?, s:I}", "time_ms", (json_int_t)now_ms, "node", o->destination.node, "folder",
                  o->destination.folder, "error", text || !error ? text : json_string("failed"), "passed_ms",
                  (json_int_t)(error ? json_get_int(before, "passed_ms") : now_ms));
    for (size_t i = 0; result && i < sizeof copied / sizeof *copied; i++)
        json_object_set(drill, copied[i], json_object_get(result, copied[i]));
    if (error)
        log_event(LOG_ERROR, "backup drill failed", LOG_S("why", error));
    else
        log_event(LOG_INFO, "backup drill passed", LOG_S("point", json_get_string(result, "point")),
                  LOG_U("messages", json_get_u64(result, "messages")));
    return backup_record_set(s, BACKUP_DRILL, drill, e);
}

void drill_failure_record(struct services *s, const struct drill_order *o, const char *error)
{
    record(s, o, NULL, error, NULL);
}

static json_t *remedy(const struct drill *d, const struct drill_order *o)
{
    if (o->destination.folder)
        return json_sprintf("To write again what is damaged: mailctl backup run %s --verify", o->destination.folder);
    if (backup_used_versions(d->backup))
        return json_string("Objects were deleted or overwritten. If that may be an attack, follow the runbook \"Backup "
                           "and restore\". Otherwise run mailctl backup run.");
    return json_string(o->point ? "To write again what is damaged: mailctl backup run --verify"
                                : "The next backup checks everything, and writes again what is damaged.");
}

static json_t *conclude(const struct drill *d, struct services *s, const struct drill_order *o, int64_t restore_ms)
{
    struct err_detail failure;
    struct err_detail why;
    const char *error = failure_text(d, &failure) ? failure.text : NULL;
    json_t *result = result_of(d, restore_ms, error);
    json_t *notes = json_object_get(result, "notes");
    if (found_damage(d))
        json_array_append_new(notes, remedy(d, o));
    if (o->point || !s->replication)
        return result;
    if (backup_check_record(s, &o->destination, found_damage(d), o->scratch.user == SCRATCH_COMMAND, &why) != 0 ||
        record(s, o, result, error, &why) != 0)
        json_array_append_new(notes, json_pack("s+", "mailctl status does not show this drill: ", why.text));
    return result;
}

/* A mistyped directory says nothing about the cluster's backups. */
static void abort_record(struct services *s, const struct drill_order *o, int status, const struct err_detail *e)
{
    json_auto_t *known = o->destination.folder ? backup_directory_get(s, &o->destination) : json_true();
    if (known && !o->point && s->replication && status != ERR_CANCELED) {
        if (status == ERR_CORRUPT || status == ERR_NOTFOUND)
            backup_check_record(s, &o->destination, true, false, NULL);
        drill_failure_record(s, o, e->text);
    }
}

int drill_run(struct services *s, const struct drill_order *o, struct node_place *place, struct job *job,
              json_t **result_r, struct err_detail *e)
{
    AUTO_FREE struct drill *d = mem_zalloc(sizeof *d);
    const int64_t began_us = clock_steady_us() - job->rested_us;
    d->watch = place->place.salvage = &place->reading;
    d->e = e;
    *result_r = NULL;
    int rc = backup_open(&place->place, o->point, &d->backup, e);
    if (rc == 0)
        rc = point_read(d, s, o);
    if (rc == 0)
        *result_r = conclude(d, s, o, (clock_steady_us() - job->rested_us - began_us) / 1000);
    else
        abort_record(s, o, rc, e);
    body_sources_close(&d->sources);
    scratch_close(&d->scratch);
    backup_close(&d->backup);
    buf_close(&d->lost);
    return rc;
}
