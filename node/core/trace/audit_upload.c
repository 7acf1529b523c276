#include "node/core/trace/audit_upload.h"

#include "node/core/cluster/writes.h"
#include "node/core/runtime/rounds.h"
#include "node/core/trace/audit_event.h"
#include "node/core/trace/files.h"
#include "node/core/trace/trace.h"

enum {
    WRITE_WAIT_MS = 2000,
    OVERLAP_MS = 60 * 1000, /* a note reaches its file later than its time says */
};

struct audit_upload {
    struct services *services;
    struct rounds rounds;
    struct waiter waiter;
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
    Merlion__Command command = MERLION__COMMAND__INIT;
    struct arena arena = {0};
    struct err_detail why;
    struct note_view note;
    struct store_view *v;
    int rc = store_view_open(u->services->store, &v);
    if (rc)
        return rc;
    bool minor_full = store_audit_minor_full(v, replication_time_ms(u->services->replication));
    while (op.n_events < AUDIT_APPEND_MAX && note_read(notes, &note))
        if (note.time_ms >= u->since_ms && is_missing(v, &note, minor_full))
            events[op.n_events++] = audit_note_pack(&note, &arena);
    store_view_close(&v);
    if (op.n_events < AUDIT_APPEND_MAX)
        notes->n = 0;
    op.events = events;
    command.op_case = MERLION__COMMAND__OP_AUDIT_APPEND;
    command.audit_append = &op;
    if (op.n_events > 0)
        rc = write_command(u->services, &u->waiter, &command, NULL, NULL, &why);
    arena_close(&arena);
    return rc;
}

static int pass_run(struct audit_upload *u)
{
    struct files_reader *files = trace_audit_read(u->services->trace);
    int rc = 0;
    while (rc == 0 && files_next(files)) {
        int64_t first_ms;
        int64_t last_ms;
        files_times(files, &first_ms, &last_ms);
        if (last_ms < u->since_ms)
            break;
        for (struct slice notes = files_notes(files); rc == 0 && notes.n > 0;)
            rc = rounds_stopped(&u->rounds) ? ERR_CANCELED : batch_upload(u, &notes);
    }
    files_read_end(&files);
    return rc;
}

static bool is_possible(struct services *s)
{
    struct replication_now now;
    struct store_view *v;
    replication_now(s->replication, &now);
    if (!now.writable || !now.level || now.state_full || store_view_open(s->store, &v))
        return false;
    bool active = store_view_format(v) >= STORE_FORMAT_AUDIT;
    store_view_close(&v);
    return active;
}

static void round_run(void *arg)
{
    struct audit_upload *u = arg;
    uint64_t written = trace_audit_written(u->services->trace);
    if (written == u->written || !is_possible(u->services))
        return;
    int64_t begun_ms = replication_trusted_ms(u->services->replication);
    if (begun_ms - OVERLAP_MS < u->since_ms) /* the clock was set back */
        u->since_ms = begun_ms - OVERLAP_MS;
    if (pass_run(u) != 0)
        return;
    u->written = written;
    u->since_ms = begun_ms - OVERLAP_MS;
}

struct audit_upload *audit_upload_start(struct services *s)
{
    struct audit_upload *u = mem_alloc(sizeof *u);
    *u = (struct audit_upload){
        .services = s, .rounds = {.name = "audit", .rest_s = 1, .work = round_run, .arg = u}, .written = UINT64_MAX};
    waiter_init(&u->waiter);
    u->waiter.wait_ms = WRITE_WAIT_MS;
    rounds_start(&u->rounds);
    return u;
}

void audit_upload_stop(struct audit_upload **u)
{
    if (!*u)
        return;
    rounds_stop(&(*u)->rounds);
    waiter_close(&(*u)->waiter);
    mem_free(*u);
    *u = NULL;
}
