#include "node/mailbox/search/converter.h"

#include "base/clock.h"
#include "base/crash.h"
#include "base/log.h"
#include "node/mailbox/search/texts/attached.h"
#include "node/mailbox/search/texts/convert.h"
#include "node/core/runtime/body_source.h"
#include "node/core/sandbox/parsers.h"
#include "node/mailbox/search/deferred.h"
#include "protocol/mime/attachments.h"
#include "store/tiering.h"

#include <unistd.h>

enum {
    LISTED = 64,          /* messages with attachments that are listed at once */
    LOOKED = 4096,        /* and messages that are looked at for that */
    ATTACHMENTS_MAX = 20, /* of a message; what is behind them is not read */
    PARTS = 256,          /* of attached_sweep */
    TRIES = 5,            /* rounds, of what may be this machine's fault */
    FAILURES_MIN = 20,    /* in a row, before the program is blamed instead of the attachments */
    BUCKET_WAIT_MS = 5000,
    COLD_ROUND_MS = 5000, /* then new mail has its turn again */
    COLD_REST_MS = 30000, /* after the bucket has failed */
};

struct listed {
    uint64_t email_id;
    struct body_hash hash;
    struct bytes *summary;
};

struct converter {
    struct services *services;
    struct attached *attached;  /* services' own, or what is to be removed */
    struct background_job *job; /* NULL in tests */
    char *program;              /* NULL: there is none */
    uint64_t reserve;
    bool is_off;            /* off: this machine has no sandbox, or all is removed */
    unsigned part, wait_ms; /* part: that is swept next; wait: for a message */
    struct counter *made, *failed;
    /* A step's messages. */
    struct store_view *view;
    struct listed listed[LISTED];
    unsigned n, looked;
    uint64_t at; /* email id that was looked at last */
    uint64_t stuck,
        missing; /* stuck: which message could not be read at the last try; missing: bodies, at the last round */
    unsigned tries;
    bool cannot_start; /* the program, at its last run */
    unsigned failures; /* of the program, in a row */
    int write_status;  /* of the last text that was to be stored */
    /* Cold messages that this node has no copy of have a pass of their own, so that the bucket never holds up new mail. */
    bool in_cold_pass;
    uint64_t cold_at, cold_end, cold_failed; /* email ids; cold_failed: where the next pass starts, or 0 */
    int64_t cold_next_ms;
    struct deferred deferred;
};

static bool is_stopped(void *arg)
{
    struct converter *c = arg;
    return c->job && background_is_stopping(c->job);
}

/* ---- an attachment ---- */

/* ERR_STALE: the body is cold, and not read in this pass. ERR_BUSY: the bucket has failed. */
static int piece_read(struct converter *c, const struct body_hash *hash, uint64_t at, uint64_t count,
                      struct blob_range *piece_r)
{
    int rc = blob_range_read(c->services->blobs, hash, at, count, piece_r);
    if (rc == 0 || !body_is_cold(c->services, hash))
        return rc;
    if (!c->in_cold_pass)
        return ERR_STALE;
    struct body_get get = {.hash = *hash, .from = at, .deadline_ms = clock_steady_ms() + BUCKET_WAIT_MS};
    return body_source_wait(c->services, &get, count, piece_r) ? ERR_BUSY : 0;
}

struct part_reader {
    struct converter *converter;
    const struct body_hash *hash;
    uint64_t at; /* of the part, in the message */
    struct blob_range piece;
};

static int part_read(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r)
{
    struct part_reader *p = arg;
    bytes_unref(&p->piece.octets);
    int r = is_stopped(p->converter) ? ERR_CANCELED : piece_read(p->converter, p->hash, p->at + at, count, &p->piece);
    if (r == 0)
        *bytes_r = slice_from(bytes_slice(p->piece.octets), (size_t)(p->at + at - p->piece.at));
    return r;
}

/* Decoded. ERR_INVALID: it is too large; else as parsers_run. */
static int octets_write(struct converter *c, const struct body_hash *hash, const struct attachment *a, int to)
{
    struct part_reader reader = {.converter = c, .hash = hash, .at = a->at};
    struct parser_job job = {.kind = PARSE_ATTACHMENT,
                             .arguments = a->encoding,
                             .hash = *hash,
                             .size = a->n,
                             .read = part_read,
                             .arg = &reader};
    AUTO_BUF out = {};
    int r = a->n > PARSER_ATTACHMENT_MAX ? ERR_INVALID : parsers_run(c->services->parsers, &job, &out);
    if (r == 0 && write(to, buf_slice(&out).p, buf_len(&out)) != (ssize_t)buf_len(&out))
        r = ERR_NOSPACE;
    bytes_unref(&reader.piece.octets);
    return r;
}

/* ERR_INVALID: it has no text. Decoding moves *end_ms: a wait for the parser process must not cost the text. */
static int attachment_convert(struct converter *c, const struct body_hash *hash, const struct attachment *a,
                              int64_t *end_ms, struct buf *text)
{
    struct convert how = {.program = c->program, .in = convert_open(), .stopped = is_stopped, .arg = c};
    if (how.in < 0)
        return ERR_UNAVAILABLE;
    int64_t left_ms = *end_ms - clock_steady_ms();
    int r = octets_write(c, hash, a, how.in);
    how.end_ms = *end_ms = clock_steady_ms() + left_ms;
    if (r == 0) {
        r = convert_run(&how, a->type, a->ending, text);
        c->cannot_start = r == CONVERT_NO_PROGRAM;
        c->failures = r ? c->failures + (r != ERR_CANCELED && !c->cannot_start) : 0;
    }
    close(how.in);
    counter_add(r ? c->failed : c->made, r == 0 || r == ERR_INVALID);
    return r;
}

/* 0: it is known now, whatever it has. */
static int message_convert(struct converter *c, const struct listed *m)
{
    struct attachments all;
    struct attachment a;
    AUTO_BUF text = {};
    int r = 0;
    if (attached_has(c->attached, &m->hash))
        return 0;
    CRASH_MESSAGE(.content = m->email_id, .hash = m->hash);
    if (crash_message_is_blocked())
        return PARSER_REFUSED;
    int64_t end_ms = clock_steady_ms() + c->wait_ms; /* of all of them: a message costs no more */
    attachments_open(&all, bytes_slice(m->summary));
    for (unsigned i = 0; i < ATTACHMENTS_MAX && r == 0 && clock_steady_ms() < end_ms && attachments_next(&all, &a);
         i++) {
        r = attachment_convert(c, &m->hash, &a, &end_ms, &text);
        r = r == ERR_INVALID ? 0 : r;
        buf_append_byte(&text, 0); /* nothing goes on over it */
        if (buf_len(&text) > CONVERT_TEXT_MAX)
            break;
    }
    bool any = false;
    for (size_t i = 0; i < buf_len(&text) && !any; i++)
        any = buf_slice(&text).p[i] > ' ';
    if (r == 0)
        r = c->write_status = attached_add(c->attached, &m->hash, any ? buf_slice(&text) : slice_make(NULL, 0));
    return r;
}

static int message_convert_or_defer(struct converter *c, const struct listed *m)
{
    int r = message_convert(c, m);
    return r == PARSER_REFUSED || r == PARSER_KILLED ? deferred_add(&c->deferred, &m->hash) : r;
}

static int deferred_convert(void *arg, const struct body_hash *hash)
{
    struct converter *c = arg;
    struct listed m = {.hash = *hash};
    struct store_view *v;
    struct store_content content;
    struct slice summary;
    if (is_stopped(c) || store_view_open(c->services->store, &v))
        return ERR_CANCELED;
    if (store_content_get(v, hash, &content) == 0 && store_summary(v, content.email_id, &summary) == 0)
        m.summary = bytes_copy(summary);
    store_view_close(&v);
    c->in_cold_pass = true; /* it may be in the bucket by now */
    int r = m.summary ? message_convert(c, &m) : 0;
    c->in_cold_pass = false;
    bytes_unref(&m.summary);
    return r;
}

/* ---- all mail ---- */

static bool content_look(void *arg, const struct store_content *m)
{
    struct converter *c = arg;
    struct slice summary;
    if (c->in_cold_pass && m->email_id > c->cold_end)
        return false;
    CRASH_MESSAGE(.content = m->email_id, .hash = m->hash);
    if ((m->pack || !c->in_cold_pass) && store_summary(c->view, m->email_id, &summary) == 0 &&
        (crash_message_is_blocked() || attachments_any(summary)))
        c->listed[c->n++] = (struct listed){m->email_id, m->hash, bytes_copy(summary)};
    c->at = m->email_id;
    return c->n < LISTED && ++c->looked < LOOKED;
}

/* The next ones with attachments. False: that was all mail. */
static bool messages_list(struct converter *c)
{
    c->n = c->looked = 0;
    if (store_view_open(c->services->store, &c->view))
        return false;
    store_content_each(c->view, c->at, content_look, c);
    store_view_close(&c->view);
    return c->n == LISTED || c->looked == LOOKED;
}

static void no_sandbox(struct converter *c)
{
    log_event(LOG_ERROR,
              "attachments are not searched: this machine has no sandbox for their converter (Landlock, seccomp)",
              LOG_S("program", c->program));
    c->is_off = true;
}

/* Is it worth another try? What is gone, or was lost, is not waited for; and no message holds up the others for ever. */
static bool tries_again(struct converter *c, uint64_t email_id, int status)
{
    if (status == ERR_CANCELED || status == ERR_VERSION || status == PARSER_DOWN || status == CONVERT_NO_PROGRAM)
        return true;
    if (status == ERR_STALE)
        return false;
    if (status == ERR_NOTFOUND && blob_missing_count(c->services->blobs) == c->missing)
        return false;
    c->tries = c->stuck == email_id ? c->tries + 1 : 1;
    c->stuck = email_id;
    return c->tries < TRIES;
}

/* Up to where all went well; the rest comes with the next round. */
static bool messages_convert(struct converter *c)
{
    int r = 0;
    for (unsigned i = 0; i < c->n; i++) {
        if (r == 0)
            r = is_stopped(c) ? ERR_CANCELED : message_convert_or_defer(c, &c->listed[i]);
        if (r && c->at >= c->listed[i].email_id && !tries_again(c, c->listed[i].email_id, r))
            r = 0;
        if (r && c->at >= c->listed[i].email_id)
            c->at = c->listed[i].email_id - 1;
        bytes_unref(&c->listed[i].summary);
    }
    if (r == ERR_VERSION)
        no_sandbox(c);
    return r == 0;
}

/* One batch of the cold pass. After a failure the pass pauses, and goes on with the next message. */
static void cold_messages_convert(struct converter *c, int64_t end_ms)
{
    bool goes_on = true;
    for (unsigned i = 0; i < c->n; i++) {
        uint64_t id = c->listed[i].email_id;
        bool skips = !goes_on || is_stopped(c) || (i > 0 && clock_steady_ms() > end_ms);
        int r = skips ? ERR_CANCELED : message_convert_or_defer(c, &c->listed[i]);
        if (r && r != ERR_CANCELED && (c->cold_failed == 0 || id < c->cold_failed))
            c->cold_failed = id;
        if (r && goes_on)
            c->at = r == ERR_CANCELED ? id - 1 : id;
        if (r && r != ERR_CANCELED)
            c->cold_next_ms = clock_steady_ms() + COLD_REST_MS;
        goes_on &= r == 0;
        bytes_unref(&c->listed[i].summary);
    }
}

static uint64_t tiering_horizon(struct converter *c)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    if (store_view_open(c->services->store, &v))
        return 0;
    store_tiering_get(v, &t);
    return t.cold_bodies ? t.horizon : 0;
}

/* done: how far the first pass is. The position on disk stays before the first message that failed. */
static void cold_pass(struct converter *c, uint64_t done)
{
    uint64_t horizon = tiering_horizon(c), saved = horizon ? attached_cold_done(c->attached) : 0;
    int64_t end_ms = clock_steady_ms() + COLD_ROUND_MS;
    c->cold_end = horizon < done ? horizon : done;
    c->at = c->cold_failed ? c->cold_at : saved;
    c->in_cold_pass = true;
    while (c->at < c->cold_end && !is_stopped(c) && clock_steady_ms() < end_ms &&
           clock_steady_ms() >= c->cold_next_ms) {
        if (!messages_list(c))
            c->at = c->cold_end;
        cold_messages_convert(c, end_ms);
    }
    c->in_cold_pass = false;
    c->cold_at = c->at;
    uint64_t complete = c->cold_failed ? c->cold_failed - 1 : c->at;
    if (complete > saved)
        attached_cold_done_set(c->attached, complete);
    if (c->at >= c->cold_end)
        c->cold_failed = 0;
}

static bool is_wanted(void *arg, const struct body_hash *hash)
{
    struct store_content found;
    return store_content_get(((struct converter *)arg)->view, hash, &found) != ERR_NOTFOUND;
}

static void sweep(struct converter *c)
{
    if (store_view_open(c->services->store, &c->view))
        return;
    attached_sweep(c->attached, c->part++ % PARTS, is_wanted, c);
    store_view_close(&c->view);
}

static void remove_all(struct converter *c)
{
    for (unsigned i = 0; i < PARTS && !is_stopped(c); i++)
        attached_sweep(c->attached, i, NULL, NULL);
    attached_end(c->attached);
}

/* Mail comes first, as with the index (indexer.c). */
static bool has_room(struct converter *c)
{
    struct blob_stats st;
    blob_stats(c->services->blobs, &st);
    if (st.free_bytes < c->reserve + c->reserve / 4 && attached_any(c->attached))
        remove_all(c);
    return st.free_bytes >= 2 * c->reserve;
}

void converter_round(struct converter *c, unsigned wait_ms)
{
    c->wait_ms = wait_ms;
    if (!c->program && !c->is_off) {
        remove_all(c);
        c->is_off = true;
    }
    if (c->is_off || !has_room(c))
        return;
    deferred_retry(&c->deferred, deferred_convert, c);
    uint64_t done = c->at = attached_done(c->attached);
    for (bool more = true; more && !is_stopped(c) && has_room(c);) {
        more = messages_list(c);
        more = messages_convert(c) && more;
        if (c->at != done)
            attached_done_set(c->attached, c->at);
        done = c->at;
    }
    if (!c->is_off && has_room(c))
        cold_pass(c, done);
    c->missing = blob_missing_count(c->services->blobs);
    sweep(c);
}

static int job_run(struct background_job *job)
{
    struct converter *c = job->state;
    c->job = job;
    converter_round(c, CONVERT_MS);
    if (c->program && c->is_off)
        return err_set(&job->error, ERR_VERSION, "this machine has no sandbox for the converter");
    if (c->cannot_start)
        err_set(&job->work_error, 0, "cannot execute %s: check the file and its interpreter", c->program);
    else if (c->failures >= FAILURES_MIN)
        err_set(&job->work_error, 0, "%s has failed on the last %u attachments", c->program, c->failures);
    if (c->program && !has_room(c))
        job->waits_for = "free disk space";
    return c->write_status ? err_set(&job->error, c->write_status, "the text of attachments cannot be stored") : 0;
}

struct converter *converter_new(struct services *s, const char *program, uint64_t reserve, struct metrics *m)
{
    struct converter *c = mem_zalloc(sizeof *c);
    c->services = s;
    c->attached = s->attached;
    c->program = program ? mem_strdup(program) : NULL;
    c->reserve = reserve;
    if (program)
        deferred_init(&c->deferred, c->attached);
    c->made = metrics_counter(m, "merlion_attachments_read_total",
                              "Attachments whose text was extracted for full-text search", NULL);
    c->failed = metrics_counter(m, "merlion_attachments_unread_total",
                                "Attachments for which the converter returned no text or timed out", NULL);
    return c;
}

void converter_free(struct converter **cp)
{
    struct converter *c = PTR_TAKE(*cp);
    deferred_close(&c->deferred);
    mem_free(c->program);
    mem_free(c);
}

struct converter *converter_open(struct services *s, const char *data, const char *program, uint64_t reserve,
                                 struct metrics *m)
{
    struct attached *old = program ? NULL : attached_open(data, NULL);
    if (old && !attached_any(old)) {
        attached_close(&old);
        return NULL;
    }
    struct converter *c = converter_new(s, program, reserve, m);
    c->attached = old ? old : s->attached;
    return c;
}

static void job_close(struct background_job *job)
{
    struct converter *c = job->state;
    if (!c->program)
        attached_close(&c->attached);
    converter_free(&c);
}

const struct background_calls converter_job = {.run = job_run, .close = job_close};
