#include "node/core/trace/audit_upload.h"

#include "node/core/cluster/writes.h"
#include "node/core/trace/audit_event.h"
#include "node/core/trace/files.h"
#include "node/core/trace/trace.h"
#include "store/command_of.h"

enum {
    WRITE_WAIT_MS = 2000,
    OVERLAP_MS = 60 * 1000, /* a note reaches its file later than its time says */
};

struct audit_upload {
    struct background_job *job;
    uint64_t written; /* trace_audit_written before the last complete pass */
    int64_t since_ms; /* the notes before it have been compared */
};

static bool is_missing(struct store_view *v, const struct note_view *note, bool minor_full)
{
    uint64_t minor = note_field_find(note, NOTE_MINOR).number;
    return minor != AUDIT_MINOR_LOCAL && !(minor && minor_full) &&
           !store_audit_covers(v, audit_note_id(note), note->time_ms);
}

/* Takes notes off *notes, and appends the missing ones with one command. */
static int batch_upload(struct audit_upload *u, struct slice *notes)
{
    Merlion__AuditEvent *events[AUDIT_APPEND_MAX];
    Merlion__AuditAppend op = MERLION__AUDIT_APPEND__INIT;
    AUTO_ARENA arena = {};
    struct note_view note;
    struct store_view *v;
    int rc = store_view_open(u->job->services->store, &v);
    if (rc)
        return rc;
    bool minor_full = store_audit_minor_full(v, replication_time_ms(u->job->services->replication));
    while (op.n_events < AUDIT_APPEND_MAX && note_read(notes, &note))
        if (note.time_ms >= u->since_ms && is_missing(v, &note, minor_full))
            events[op.n_events++] = audit_note_pack(&note, &arena);
    store_view_close(&v);
    if (op.n_events < AUDIT_APPEND_MAX)
        notes->n = 0;
    op.events = events;
    Merlion__Command command = COMMAND_OF(AUDIT_APPEND, audit_append, &op);
    if (op.n_events > 0)
        rc = write_command_within(u->job->services, WRITE_WAIT_MS, &command, &u->job->error);
    return rc;
}

static int pass_run(struct audit_upload *u)
{
    struct files_reader *files = trace_audit_read(u->job->services->trace);
    int rc = 0;
    while (rc == 0 && files_next(files)) {
        int64_t first_ms;
        int64_t last_ms;
        files_times(files, &first_ms, &last_ms);
        if (last_ms < u->since_ms)
            break;
        for (struct slice notes = files_notes(files); rc == 0 && notes.n > 0;)
            rc = background_is_stopping(u->job) ? ERR_CANCELED : batch_upload(u, &notes);
    }
    files_read_end(&files);
    return rc;
}

static int upload_run(struct background_job *job)
{
    struct audit_upload *u = job->state;
    uint64_t written = trace_audit_written(job->services->trace);
    if (job->now.state_full)
        job->waits_for = "space in the metadata store";
    if (job->waits_for || written == u->written)
        return 0;
    int64_t begun_ms = replication_trusted_ms(job->services->replication);
    if (begun_ms - OVERLAP_MS < u->since_ms) /* the clock was set back */
        u->since_ms = begun_ms - OVERLAP_MS;
    u->job = job;
    int rc = pass_run(u);
    if (rc)
        return rc;
    u->written = written;
    u->since_ms = begun_ms - OVERLAP_MS;
    return 0;
}

struct audit_upload *audit_upload_new(void)
{
    struct audit_upload *u = mem_alloc(sizeof *u);
    *u = (struct audit_upload){.written = UINT64_MAX};
    return u;
}

const struct background_calls audit_upload_job = {.run = upload_run, .close = background_state_free};
