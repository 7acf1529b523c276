/* The endpoint "user download": a user's mail as a ZIP archive of .eml files. It makes the calls of mailctl user export
 * (node/admin/mail/user_export.c) as fast as the client reads. Main thread; the archive is written on the pool for bulk work.
 *
 *   run ─► mailboxes ─► messages ─► ... ─► calendars and contacts ─► what a legal hold retains ─► the archive's directory ─► end
 *              ▲────────────┘
 *
 * After any failure the response lacks both its last chunk and the end of the archive. */
#include "base/base64.h"
#include "base/clock.h"
#include "base/json.h"
#include "node/admin/api/bulk.h"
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
    struct api_coroutine *co;
    json_t *common;        /* the arguments of every call */
    const json_t *mailbox; /* the present one; NULL: the mail that a legal hold retains */
    json_t *exported;      /* by mailbox id: the UIDNEXT up to which it is */
    bool has_news;         /* in this pass */
    uint64_t id, uid;      /* the message in progress, or the next one */
    bool is_held;
    struct interchange_writer writer;

    struct zip_writer zip;
    struct spool *directory;
    struct buf out;
    int status;
    struct err_detail error;
};

/* Takes the reference to args. */
static int step_call(struct download *d, const char *step, json_t *args)
{
    json_object_update_new(args, json_deep_copy(d->common));
    json_object_set_new(args, "step", json_string(step));
    return api_call(d->co, "user export", args);
}

/* ---- the archive: on the pool ---- */

static void file_end(struct download *d)
{
    AUTO_BUF record = {};
    zip_entry_end(&d->zip, &d->out, &record);
    spool_write(d->directory, buf_slice(&record));
}

/* The mailbox's id keeps file names apart where the paths of two mailboxes are the same, or differ only in case. */
static void message_begin(struct download *d, const json_t *row)
{
    AUTO_BUF path = {};
    d->uid = json_get_u64(row, "uid");
    if (d->mailbox) {
        zip_directory_path(json_get_slice(d->mailbox, "name"), &path);
        buf_printf(&path, "%" PRIu64 "-%06" PRIu64 ".eml", d->id, d->uid);
    } else {
        d->id = json_get_u64(row, "id");
        buf_append_slice(&path, json_get_slice(row, "file"));
    }
    zip_entry_begin(&d->zip, buf_slice(&path), (int64_t)json_get_u64(row, "received_ms"), &d->out);
}

static int piece_write(struct download *d, const json_t *row)
{
    AUTO_BUF data = {};
    if (!json_is_string(json_object_get(row, "data")))
        return err_set(&d->error, ERR_CORRUPT, "no reachable node has the body of a message");
    if (json_get_u64(row, "size") > ZIP_ENTRY_MAX)
        return err_set(&d->error, ERR_TOOBIG, "a message is too large for the archive");
    if (buf_len(&d->zip.path) == 0)
        message_begin(d, row);
    ENSURE(base64_decode(json_get_slice(row, "data"), SIZE_MAX, &data) == 0);
    zip_entry_write(&d->zip, buf_slice(&data), &d->out);
    if (d->zip.size == json_get_u64(row, "size")) {
        file_end(d);
        d->uid++;
    }
    return 0;
}

static void messages_write(void *download)
{
    struct download *d = download;
    const json_t *rows = json_object_get(d->co->data, "messages");
    if (buf_len(&d->zip.path) && json_get_u64(json_array_get(rows, 0), "offset") != d->zip.size)
        d->status = err_set(&d->error, ERR_BUSY, "a message was moved or deleted while it was exported");
    for (size_t i = 0; i < json_array_size(rows) && d->status == 0; i++)
        d->status = piece_write(d, json_array_get(rows, i));
}

static void mailbox_write(void *download)
{
    struct download *d = download;
    AUTO_BUF path = {};
    zip_directory_path(json_get_slice(d->mailbox, "name"), &path);
    zip_entry_begin(&d->zip, buf_slice(&path), clock_wall_ms(), &d->out);
    file_end(d);
}

static void page_write(void *download)
{
    struct download *d = download;
    AUTO_BUF data = {}, path = {};
    interchange_write_page(&d->writer, d->co->data, &data);
    buf_append_slice(&path, json_get_slice(d->co->data, "file"));
    buf_append_str(&path, interchange_suffix(d->writer.format));
    if (buf_len(&d->zip.path) == 0)
        zip_entry_begin(&d->zip, buf_slice(&path), clock_wall_ms(), &d->out);
    if (d->zip.size + buf_len(&data) > ZIP_ENTRY_MAX)
        d->status = err_set(&d->error, ERR_TOOBIG, "a calendar or address book is too large for the archive");
    else if (buf_len(&data))
        zip_entry_write(&d->zip, buf_slice(&data), &d->out);
    if (json_get_bool(d->co->data, "last"))
        file_end(d);
}

static void directory_write(void *download)
{
    struct download *d = download;
    d->status = spool_read(d->directory, DIRECTORY_PIECE, &d->out);
    if (d->status)
        err_set(&d->error, d->status, "cannot read a temporary file: %s", err_text(d->status));
    else if (spool_unread(d->directory) == 0)
        zip_end(&d->zip, &d->out);
}

/* ---- the walk ---- */

/* Runs one of the functions above, and waits until the client has taken its output. */
static int output_send(struct download *d, void (*write)(void *download))
{
    int rc = api_compute(d->co, write, d);
    if (rc)
        return rc;
    if (d->status)
        return api_error_set(d->co, d->status, d->error.text, NULL);
    http_call_stream_write(d->co->request->call, buf_slice(&d->out));
    buf_clear(&d->out);
    return api_room_wait(d->co);
}

static int messages_send(struct download *d)
{
    int rc;
    do {
        rc = step_call(d, d->mailbox ? "messages" : "held",
                       json_pack("{s:I, s:I, s:I, s:I}", "id", (json_int_t)d->id, "uid", (json_int_t)d->uid, "end",
                                 (json_int_t)json_get_u64(d->mailbox, "uidnext"), "offset",
                                 (json_int_t)(buf_len(&d->zip.path) ? d->zip.size : 0)));
        if (rc == 0)
            rc = output_send(d, messages_write);
    } while (rc == 0 && json_get_bool(d->co->data, "more"));
    return rc;
}

/* What an earlier pass has not exported. */
static int mailbox_send(struct download *d, const json_t *mailbox)
{
    char id[24];
    (void)snprintf(id, sizeof id, "%" PRIu64, json_get_u64(mailbox, "id"));
    uint64_t exported = json_get_u64(d->exported, id);
    if (!json_get_bool(mailbox, "selectable") || exported == json_get_u64(mailbox, "uidnext"))
        return 0;
    json_object_set(d->exported, id, json_object_get(mailbox, "uidnext"));
    d->mailbox = mailbox;
    d->id = json_get_u64(mailbox, "id");
    d->has_news = true;
    d->uid = exported ? exported : 1;
    int rc = exported ? 0 : output_send(d, mailbox_write);
    return rc ? rc : messages_send(d);
}

static int pass_run(struct download *d)
{
    int rc = 0;
    d->has_news = false;
    for (json_t *args = json_object(); args;) {
        rc = step_call(d, "mailboxes", args);
        json_auto_t *page = json_incref(d->co->data);
        const json_t *rows = json_object_get(page, "mailboxes");
        for (size_t i = 0; i < json_array_size(rows) && rc == 0; i++)
            rc = mailbox_send(d, json_array_get(rows, i));
        json_t *last = json_object_get(json_array_get(rows, json_array_size(rows) - 1), "name");
        args = rc == 0 && json_get_bool(page, "more") ? json_pack("{s:O}", "after", last) : NULL;
    }
    return rc;
}

/* Calendars and contacts. */
static int pages_send(struct download *d, const char *step)
{
    int rc = step_call(d, step, json_object());
    while (rc == 0 && json_object_get(d->co->data, "next")) {
        rc = output_send(d, page_write);
        if (rc == 0)
            rc = step_call(d, step, json_deep_copy(json_object_get(d->co->data, "next")));
    }
    return rc;
}

/* It comes last, so that it has what was deleted during the download. */
static int held_send(struct download *d)
{
    d->mailbox = nullptr;
    d->id = 0;
    d->uid = 1;
    int rc = messages_send(d);
    return rc ? rc : pages_send(d, "held-dav");
}

static int archive_send(struct download *d)
{
    int rc = pass_run(d);
    for (unsigned pass = 1; rc == 0 && d->has_news && pass < PASSES_MAX; pass++)
        rc = pass_run(d);
    if (rc == 0)
        rc = pages_send(d, "dav");
    if (rc == 0 && d->is_held)
        rc = held_send(d);
    for (bool has_more = true; rc == 0 && has_more;) {
        has_more = spool_unread(d->directory) > DIRECTORY_PIECE;
        rc = output_send(d, directory_write);
    }
    return rc;
}

/* ---- the response ---- */

static void file_name_add(struct http_call *call, struct slice address)
{
    AUTO_FREE char *name = mem_strndup(address);
    for (char *c = name; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("@.-+", *c))
            *c = '_';
    http_call_add_header(call, "Content-Disposition", "attachment; filename=\"%s.zip\"", name);
}

static void response_begin(struct download *d, json_t *data)
{
    struct http_call *call = d->co->request->call;
    json_object_set(d->common, "account", json_object_get(data, "account"));
    json_object_set(d->common, "ticket", json_object_get(data, "ticket"));
    d->is_held = json_get_bool(data, "held");
    file_name_add(call, json_get_slice(data, "address"));
    http_call_add_header(call, "X-Estimated-Length", "%" PRIu64,
                         json_get_u64(data, "size") + MESSAGE_OVERHEAD * json_get_u64(data, "messages"));
    http_call_stream_begin(call, 200, "application/zip");
}

/* Tells the audit log, unless a failed call has done so or the node is stopping. This call fails too. */
static void failure_record(struct download *d)
{
    struct api_coroutine *co = d->co;
    const char *why = co->error.code == ERR_CANCELED ? "the download was interrupted" : co->error.text;
    if (co->client.transfer && co->frame.services->behind)
        (void)step_call(d, "end", json_pack("{s:o}", "error", admin_text(slice_str(why))));
}

static void download_run(struct download *d)
{
    struct api_request *r = d->co->request;
    if (step_call(d, "run", json_object())) {
        failure_record(d);
        api_error_respond(d->co);
        return;
    }
    response_begin(d, d->co->data);
    int rc = archive_send(d);
    if (rc)
        failure_record(d);
    if (rc || step_call(d, "end", json_pack("{s:b}", "sent", true)))
        http_call_abort(r->call);
    else
        http_call_stream_end(r->call);
    api_request_free(r);
}

void bulk_user_download(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    if (json_object_size(r->args) > 1) {
        api_operation_failed(r, ERR_INVALID, "the download takes no parameters", NULL);
        return;
    }
    int rc = http_call_reserve(r->call, DOWNLOAD_MEMORY);
    if (rc) {
        api_operation_failed(r, rc, "too many large requests are in progress", "try again shortly");
        return;
    }
    struct download d = {.co = co, .exported = frame_own(&co->frame, json_object())};
    /* Only mailctl writes to `dir`. Here it is a word for the audit log. */
    d.common = frame_own(&co->frame,
                         json_pack("{s:O, s:s}", "address", json_object_get(r->args, "address"), "dir", "download"));
    d.directory = spool_new(r->host->config->data, r->host->config->disk_reserve);
    download_run(&d);
    interchange_write_end(&d.writer, &d.out);
    zip_writer_close(&d.zip);
    spool_free(&d.directory);
    buf_close(&d.out);
}
