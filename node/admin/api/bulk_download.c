/* The endpoint "user download": a user's mail as a ZIP archive of .eml files. It makes the calls of mailctl user export
 * (node/admin/mail/user_export.c) as fast as the client reads. Main thread; the archive is written on the pool for bulk work.
 *
 *   run ─► mailboxes ─► messages ─► ... ─► calendars and contacts ─► the archive's directory ─► end
 *              ▲────────────┘
 *
 * After any failure the response lacks both its last chunk and the end of the archive. */
#include "base/base64.h"
#include "base/clock.h"
#include "base/json.h"
#include "node/admin/api/bulk_sequence.h"
#include "base/spool.h"
#include "protocol/interchange/writer.h"
#include "protocol/zip/zip_writer.h"

#include <ctype.h>
#include <inttypes.h>

enum {
    DOWNLOAD_MEMORY = 2 * 1024 * 1024, /* a page of messages in its forms */
    DIRECTORY_PIECE = 256 * 1024,
    MESSAGE_OVERHEAD = 180, /* about, in the archive */
    PASSES_MAX = 4,         /* over the mailboxes, to catch mail that arrives or is moved meanwhile */
};

struct download {
    struct sequence sequence;
    json_t *common;    /* the arguments of every call */
    json_t *mailboxes; /* the present page */
    size_t position;   /* in it */
    json_t *exported;  /* by mailbox id: the UIDNEXT up to which it is */
    unsigned pass;
    bool has_news;     /* in this pass */
    uint64_t uid;      /* the message in progress, or the next one */
    json_t *next_page; /* of calendars and contacts */
    struct interchange_writer writer;

    struct zip_writer zip;
    struct spool *directory;
    struct buf out;
    void (*next)(struct download *d); /* when `out` is sent */
    int status;
    struct err_detail error;
    bool is_streaming, is_ending;
};

static struct download *download_of(struct sequence *s)
{
    return container_of(s, struct download, sequence);
}

static const json_t *mailbox_of(const struct download *d)
{
    return json_array_get(json_object_get(d->mailboxes, "mailboxes"), d->position);
}

/* Takes the reference to args. */
static void step_call(struct download *d, const char *step, json_t *args, sequence_step *then)
{
    json_object_update_new(args, json_deep_copy(d->common));
    json_object_set_new(args, "step", json_string(step));
    sequence_call(&d->sequence, "user export", args, then);
}

/* ---- the archive: on the pool ---- */

static void file_end(struct download *d)
{
    struct buf record = {0};
    zip_entry_end(&d->zip, &d->out, &record);
    spool_write(d->directory, buf_slice(&record));
    buf_close(&record);
}

/* The mailbox's id keeps file names apart where the paths of two mailboxes are the same, or differ only in case. */
static void message_begin(struct download *d, const json_t *row)
{
    struct buf path = {0};
    d->uid = json_get_u64(row, "uid");
    zip_directory_path(json_get_slice(mailbox_of(d), "name"), &path);
    buf_printf(&path, "%" PRIu64 "-%06" PRIu64 ".eml", json_get_u64(mailbox_of(d), "id"), d->uid);
    zip_entry_begin(&d->zip, buf_slice(&path), (int64_t)json_get_u64(row, "received_ms"), &d->out);
    buf_close(&path);
}

static int piece_write(struct download *d, const json_t *row)
{
    struct buf data = {0};
    if (!json_is_string(json_object_get(row, "data")))
        return err_set(&d->error, ERR_CORRUPT, "no reachable node has the body of a message");
    if (json_get_u64(row, "size") > ZIP_ENTRY_MAX)
        return err_set(&d->error, ERR_TOOBIG, "a message is too large for the archive");
    if (buf_len(&d->zip.path) == 0)
        message_begin(d, row);
    ENSURE(base64_decode(json_get_slice(row, "data"), SIZE_MAX, &data) == 0);
    zip_entry_write(&d->zip, buf_slice(&data), &d->out);
    buf_close(&data);
    if (d->zip.size == json_get_u64(row, "size")) {
        file_end(d);
        d->uid++;
    }
    return 0;
}

static void messages_write(struct sequence *s)
{
    struct download *d = download_of(s);
    const json_t *rows = json_object_get(s->data, "messages");
    if (buf_len(&d->zip.path) && json_get_u64(json_array_get(rows, 0), "uid") != d->uid)
        d->status = err_set(&d->error, ERR_BUSY, "a message was moved or deleted while it was exported");
    for (size_t i = 0; i < json_array_size(rows) && d->status == 0; i++)
        d->status = piece_write(d, json_array_get(rows, i));
}

static void mailbox_write(struct sequence *s)
{
    struct download *d = download_of(s);
    struct buf path = {0};
    zip_directory_path(json_get_slice(mailbox_of(d), "name"), &path);
    zip_entry_begin(&d->zip, buf_slice(&path), clock_wall_ms(), &d->out);
    file_end(d);
    buf_close(&path);
}

static void page_write(struct sequence *s)
{
    struct download *d = download_of(s);
    struct buf data = {0}, path = {0};
    interchange_write_page(&d->writer, s->data, &data);
    buf_append_slice(&path, json_get_slice(s->data, "file"));
    buf_append_str(&path, interchange_suffix(d->writer.format));
    if (buf_len(&d->zip.path) == 0)
        zip_entry_begin(&d->zip, buf_slice(&path), clock_wall_ms(), &d->out);
    if (d->zip.size + buf_len(&data) > ZIP_ENTRY_MAX)
        d->status = err_set(&d->error, ERR_TOOBIG, "a calendar or address book is too large for the archive");
    else if (buf_len(&data))
        zip_entry_write(&d->zip, buf_slice(&data), &d->out);
    if (json_get_bool(s->data, "last"))
        file_end(d);
    buf_close(&data);
    buf_close(&path);
}

static void directory_write(struct sequence *s)
{
    struct download *d = download_of(s);
    d->status = spool_read(d->directory, DIRECTORY_PIECE, &d->out);
    if (d->status)
        err_set(&d->error, d->status, "cannot read a temporary file: %s", err_text(d->status));
    else if (spool_unread(d->directory) == 0)
        zip_end(&d->zip, &d->out);
}

/* ---- the response ---- */

static void download_free(struct sequence *s)
{
    struct download *d = download_of(s);
    json_decref(d->common);
    json_decref(d->mailboxes);
    json_decref(d->exported);
    json_decref(d->next_page);
    interchange_write_end(&d->writer, &d->out);
    zip_writer_close(&d->zip);
    spool_free(&d->directory);
    buf_close(&d->out);
    mem_free(d);
}

static void response_end(struct sequence *s, json_t *data)
{
    (void)data;
    http_call_stream_end(s->request->call);
    sequence_end(s);
}

/* Tells the audit log, unless a failed call has done so or the node is stopping. That call fails too, and returns here. */
static void download_fail(struct sequence *s, int err, const char *why, const char *hint)
{
    struct download *d = download_of(s);
    if (s->client.transfer && !d->is_ending && s->request->host->services->behind) {
        d->is_ending = true;
        step_call(d, "end", json_pack("{s:s}", "error", err == ERR_CANCELED ? "the download was interrupted" : why),
                  response_end);
    } else if (d->is_streaming) {
        http_call_abort(s->request->call);
        sequence_end(s);
    } else {
        sequence_fail(s, err, why, hint);
    }
}

static void output_taken(struct http_call *call)
{
    struct download *d = call->owner;
    if (call->gone)
        download_fail(&d->sequence, ERR_CANCELED, "the client is gone", NULL);
    else if (!api_is_still_authorized(d->sequence.request))
        download_fail(&d->sequence, ERR_DENIED, "the login or token has ended", NULL);
    else
        d->next(d);
}

static void output_send(struct sequence *s, json_t *data)
{
    struct download *d = download_of(s);
    (void)data;
    if (d->status) {
        download_fail(s, d->status, d->error.text, NULL);
        return;
    }
    http_call_stream_write(s->request->call, buf_slice(&d->out));
    buf_clear(&d->out);
    http_call_stream_wait(s->request->call, output_taken);
}

static void output_make(struct download *d, void (*write)(struct sequence *s), void (*next)(struct download *d))
{
    d->next = next;
    sequence_compute(&d->sequence, write, output_send);
}

/* ---- the walk ---- */

static void mailbox_next(struct download *d);

static void end_record(struct download *d)
{
    d->is_ending = true;
    step_call(d, "end", json_pack("{s:b}", "sent", true), response_end);
}

static void directory_send(struct download *d)
{
    output_make(d, directory_write, spool_unread(d->directory) > DIRECTORY_PIECE ? directory_send : end_record);
}

static void page_fetch(struct download *d);

static void page_take(struct sequence *s, json_t *data)
{
    struct download *d = download_of(s);
    d->next_page = json_deep_copy(json_object_get(data, "next"));
    if (d->next_page)
        output_make(d, page_write, page_fetch);
    else
        directory_send(d);
}

static void page_fetch(struct download *d)
{
    json_t *args = d->next_page ? d->next_page : json_object();
    d->next_page = NULL;
    step_call(d, "dav", args, page_take);
}

static void mailbox_done(struct download *d)
{
    d->position++;
    mailbox_next(d);
}

static void messages_fetch(struct download *d);

static void messages_take(struct sequence *s, json_t *data)
{
    output_make(download_of(s), messages_write, json_get_bool(data, "more") ? messages_fetch : mailbox_done);
}

static void messages_fetch(struct download *d)
{
    step_call(d, "messages",
              json_pack("{s:I, s:I, s:I, s:I}", "id", (json_int_t)json_get_u64(mailbox_of(d), "id"), "uid",
                        (json_int_t)d->uid, "end", (json_int_t)json_get_u64(mailbox_of(d), "uidnext"), "offset",
                        (json_int_t)(buf_len(&d->zip.path) ? d->zip.size : 0)),
              messages_take);
}

static void mailboxes_take(struct sequence *s, json_t *data)
{
    struct download *d = download_of(s);
    json_decref(d->mailboxes);
    d->mailboxes = json_incref(data);
    d->position = 0;
    mailbox_next(d);
}

static void pass_begin(struct download *d)
{
    d->pass++;
    d->has_news = false;
    step_call(d, "mailboxes", json_object(), mailboxes_take);
}

/* False: nothing of it is left to export. */
static bool mailbox_begin(struct download *d, const json_t *mailbox)
{
    char id[24];
    (void)snprintf(id, sizeof id, "%" PRIu64, json_get_u64(mailbox, "id"));
    uint64_t exported = json_get_u64(d->exported, id);
    if (!json_get_bool(mailbox, "selectable") || exported == json_get_u64(mailbox, "uidnext"))
        return false;
    json_object_set(d->exported, id, json_object_get(mailbox, "uidnext"));
    d->has_news = true;
    d->uid = exported ? exported : 1;
    if (exported)
        messages_fetch(d);
    else
        output_make(d, mailbox_write, messages_fetch);
    return true;
}

static void mailbox_next(struct download *d)
{
    for (; mailbox_of(d); d->position++)
        if (mailbox_begin(d, mailbox_of(d)))
            return;
    d->position--;
    if (json_get_bool(d->mailboxes, "more"))
        step_call(d, "mailboxes", json_pack("{s:O}", "after", json_object_get(mailbox_of(d), "name")), mailboxes_take);
    else if (d->has_news && d->pass < PASSES_MAX)
        pass_begin(d);
    else
        page_fetch(d);
}

static void file_name_add(struct http_call *call, struct slice address)
{
    char *name = mem_strndup(address);
    for (char *c = name; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("@.-+", *c))
            *c = '_';
    http_call_add_header(call, "Content-Disposition", "attachment; filename=\"%s.zip\"", name);
    mem_free(name);
}

static void response_begin(struct sequence *s, json_t *data)
{
    struct download *d = download_of(s);
    struct http_call *call = s->request->call;
    json_object_set(d->common, "account", json_object_get(data, "account"));
    json_object_set(d->common, "ticket", json_object_get(data, "ticket"));
    file_name_add(call, json_get_slice(data, "address"));
    http_call_add_header(call, "X-Estimated-Length", "%" PRIu64,
                         json_get_u64(data, "size") + MESSAGE_OVERHEAD * json_get_u64(data, "messages"));
    call->owner = d;
    d->is_streaming = true;
    http_call_stream_begin(call, 200, "application/zip");
    pass_begin(d);
}

void bulk_user_download(struct api_request *r)
{
    if (json_object_size(r->args) > 1) {
        api_operation_failed(r, ERR_INVALID, "the download takes no parameters", NULL);
        return;
    }
    int rc = http_call_reserve(r->call, DOWNLOAD_MEMORY);
    if (rc) {
        api_operation_failed(r, rc, "too many large requests are in progress", "try again shortly");
        return;
    }
    struct download *d = mem_zalloc(sizeof *d);
    sequence_init(&d->sequence, r, download_free);
    d->sequence.failed = download_fail;
    /* Only mailctl writes to `dir`. Here it is a word for the audit log. */
    d->common = json_pack("{s:O, s:s}", "address", json_object_get(r->args, "address"), "dir", "download");
    d->exported = json_object();
    d->directory = spool_new(r->host->config->data, r->host->config->disk_reserve);
    step_call(d, "run", json_object(), response_begin);
}
