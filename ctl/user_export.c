#include "ctl/user_export.h"

#include "base/base64.h"
#include "base/clock.h"
#include "base/escape.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/mem.h"
#include "ctl/connection.h"
#include "ctl/export/file_names.h"
#include "ctl/export/format.h"
#include "ctl/show.h"
#include "protocol/admin/result.h"
#include "protocol/admin/text.h"
#include "protocol/interchange/writer.h"

#include <stdio.h>
#include <unistd.h>

enum {
    CHECKPOINT_MS = 5000,
    PROGRESS_MS = 500,
    PASSES_MAX = 4, /* over the mailboxes, to catch mail that arrives or is moved meanwhile */
};

struct user_export {
    const struct options *options;
    struct connection connection;
    struct admin_answer account;
    struct archive archive;
    struct err_detail *error;
    bool node_failed; /* the error is not the archive's, so its files are in order */

    uint64_t *scanned; /* by position in archive.mailbox: the UIDNEXT up to which this run has exported it */
    size_t scanned_n;
    json_t *extra_subscriptions;
    uint64_t offset; /* in the message in progress */
    struct body_hasher hasher;
    struct buf data;

    uint64_t done, done_bytes, added, renamed_scripts, held_messages, held_lost;
    json_int_t calendar_items, contacts, held_items;
    int64_t checkpoint_ms, progress_ms;
    bool is_changing, has_shown_progress;
};

static int malformed(struct user_export *x, const char *what)
{
    x->node_failed = true;
    return err_set(x->error, ERR_PROTOCOL, "the node sent %s", what);
}

/* Consumes args. The caller closes the answer if this returns 0. */
static int ask(struct user_export *x, const char *step, json_t *args, struct admin_answer *answer_r)
{
    json_object_update(args, x->options->args);
    json_object_set_new(args, "step", json_string(step));
    if (x->account.data) {
        json_object_set(args, "account", json_object_get(x->account.data, "account"));
        json_object_set(args, "ticket", json_object_get(x->account.data, "ticket"));
    }
    int rc = connection_ask(&x->connection, "user export", args, answer_r, x->error);
    json_decref(args);
    if (rc == ERR_UNAVAILABLE)
        err_set(x->error, rc, "the node does not answer");
    if (rc == 0 && answer_r->kind == ADMIN_ERROR) {
        rc = err_set(x->error, answer_r->code, "%s%s%s", answer_r->text, answer_r->hint ? "; " : "",
                     answer_r->hint ? answer_r->hint : "");
        admin_answer_close(answer_r);
    }
    x->node_failed |= rc != 0;
    return rc;
}

static void progress_show(struct user_export *x)
{
    AUTO_BUF size = {};
    if (x->options->json || clock_steady_ms() < x->progress_ms || !isatty(STDERR_FILENO))
        return;
    x->progress_ms = clock_steady_ms() + PROGRESS_MS;
    x->has_shown_progress = true;
    show_bytes(x->done_bytes + x->offset, &size);
    buf_append_str(&size, " of ");
    show_bytes(json_get_u64(x->account.data, "size"), &size);
    (void)fprintf(stderr, "\r\033[Kexporting: %llu of %llu messages, %.*s", (unsigned long long)x->done,
                  (unsigned long long)json_get_u64(x->account.data, "messages"), (int)buf_len(&size),
                  (const char *)buf_slice(&size).p);
}

/* ---- messages ---- */

static int message_discard(struct user_export *x)
{
    body_hasher_drop(&x->hasher);
    x->offset = 0;
    return archive_message_discard(&x->archive);
}

static int message_begin(struct user_export *x, const json_t *row, const json_t *keyword_names)
{
    const struct archive_message m = {.uid = (uint32_t)json_get_u64(row, "uid"),
                                      .flags = (uint32_t)json_get_u64(row, "flags"),
                                      .received_ms = (int64_t)json_get_u64(row, "received_ms"),
                                      .size = json_get_u64(row, "size"),
                                      .uidl = json_get_string(row, "uidl"),
                                      .keyword_names = keyword_names,
                                      .keywords = json_object_get(row, "keywords")};
    return archive_message_begin(&x->archive, &m);
}

static int checksum_check(struct user_export *x, const json_t *row, struct body_hash hash)
{
    char sha256[2 * BODY_HASH_SIZE + 1];
    hex_encode(slice_make(hash.b, sizeof hash.b), sha256);
    return strcmp(sha256, json_get_text(row, "sha256")) == 0
               ? 0
               : malformed(x, "a message that does not match its checksum");
}

static int message_end(struct user_export *x, const json_t *row)
{
    if (checksum_check(x, row, body_hasher_end(&x->hasher)))
        return ERR_PROTOCOL;
    x->done++;
    x->added++;
    x->done_bytes += x->offset;
    x->offset = 0;
    int rc = archive_message_end(&x->archive);
    if (rc == 0 && clock_steady_ms() >= x->checkpoint_ms) {
        rc = archive_checkpoint(&x->archive, false);
        x->checkpoint_ms = clock_steady_ms() + CHECKPOINT_MS;
    }
    return rc;
}

static int piece_take(struct user_export *x, const json_t *row, const json_t *keyword_names)
{
    struct archive *a = &x->archive;
    bool is_lost = json_is_null(json_object_get(row, "data"));
    int rc = is_lost || json_get_u64(row, "uid") != a->uid ? message_discard(x) : 0; /* it was expunged meanwhile */
    if (is_lost) {
        a->current->lost++;
        a->current->last_uid = json_get_u64(row, "uid");
        return rc;
    }
    buf_truncate(&x->data, 0);
    if (json_get_u64(row, "uid") <= a->current->last_uid || json_get_u64(row, "offset") != x->offset ||
        base64_decode(slice_str(json_get_text(row, "data")), ADMIN_LINE_MAX, &x->data))
        return malformed(x, "a malformed part of a message");
    if (rc == 0 && a->uid == 0)
        rc = message_begin(x, row, keyword_names);
    if (rc == 0)
        rc = archive_message_write(a, buf_slice(&x->data));
    body_hasher_feed(&x->hasher, buf_slice(&x->data));
    x->offset += buf_len(&x->data);
    return rc == 0 && x->offset >= json_get_u64(row, "size") ? message_end(x, row) : rc;
}

static int page_export(struct user_export *x, const struct archive_mailbox *m, bool *has_more_r)
{
    AUTO(admin_answer) page = {};
    uint64_t uid = x->archive.uid ? x->archive.uid : m->last_uid + 1;
    int rc = ask(x, "messages",
                 json_pack("{s:I, s:I, s:I, s:I}", "id", (json_int_t)m->id, "uid", (json_int_t)uid, "end",
                           (json_int_t)m->uidnext, "offset", (json_int_t)x->offset),
                 &page);
    if (rc)
        return rc;
    const json_t *rows = json_object_get(page.data, "messages");
    /* Otherwise it is gone, or the next listing reports the change. */
    bool is_same = json_get_u64(page.data, "uidvalidity") == m->uidvalidity;
    for (size_t i = 0; is_same && i < json_array_size(rows) && rc == 0; i++)
        rc = piece_take(x, json_array_get(rows, i), json_object_get(page.data, "keywords"));
    *has_more_r = is_same && json_get_bool(page.data, "more");
    progress_show(x);
    return rc;
}

static int mailbox_export(struct user_export *x, struct archive_mailbox *m)
{
    int rc = archive_mailbox_open(&x->archive, m);
    if (rc)
        return rc;
    for (bool has_more = m->last_uid + 1 < m->uidnext; rc == 0 && has_more;)
        rc = page_export(x, m, &has_more);
    if (rc && !x->node_failed)
        return rc;
    int closed = message_discard(x);
    if (closed == 0)
        closed = archive_mailbox_close(&x->archive);
    x->node_failed &= closed == 0;
    return closed ? closed : rc;
}

/* ---- mailboxes ---- */

static int mailbox_take(struct user_export *x, const json_t *row)
{
    const struct archive_mailbox m = {.name = (char *)(uintptr_t)json_get_text(row, "name"),
                                      .id = json_get_u64(row, "id"),
                                      .uidvalidity = json_get_u64(row, "uidvalidity"),
                                      .uidnext = json_get_u64(row, "uidnext"),
                                      .use = json_get_u64(row, "use"),
                                      .subscribed = json_get_bool(row, "subscribed")};
    if (json_get_bool(row, "selectable"))
        return archive_mailbox_set(&x->archive, &m);
    if (m.subscribed)
        json_array_append(x->extra_subscriptions, json_object_get(row, "name"));
    return 0;
}

static int mailboxes_list(struct user_export *x)
{
    int rc = 0;
    json_array_clear(x->extra_subscriptions);
    for (json_t *args = json_object(); args;) {
        AUTO(admin_answer) page = {};
        rc = ask(x, "mailboxes", args, &page);
        if (rc)
            return rc;
        const json_t *rows = json_object_get(page.data, "mailboxes"), *row = NULL;
        for (size_t i = 0; i < json_array_size(rows) && rc == 0; i++) {
            row = json_array_get(rows, i);
            rc = mailbox_take(x, row);
        }
        bool has_more = rc == 0 && json_get_bool(page.data, "more");
        args = has_more ? json_pack("{s:s}", "after", json_get_text(row, "name")) : NULL;
    }
    x->scanned = mem_realloc(x->scanned, (x->archive.mailbox_n + 1) * sizeof *x->scanned);
    while (x->scanned_n < x->archive.mailbox_n)
        x->scanned[x->scanned_n++] = 0;
    x->is_changing = false;
    for (size_t i = 0; i < x->archive.mailbox_n; i++)
        x->is_changing |= x->scanned[i] != x->archive.mailbox[i].uidnext;
    return rc;
}

static int mail_export(struct user_export *x)
{
    struct archive *a = &x->archive;
    int rc = mailboxes_list(x);
    for (unsigned pass = 1; rc == 0 && x->is_changing; pass++) {
        rc = archive_mailboxes_save(a, x->extra_subscriptions);
        x->checkpoint_ms = clock_steady_ms() + CHECKPOINT_MS;
        for (size_t i = 0; i < a->mailbox_n && rc == 0; i++) {
            if (x->scanned[i] != a->mailbox[i].uidnext)
                rc = mailbox_export(x, &a->mailbox[i]);
            x->scanned[i] = a->mailbox[i].uidnext;
        }
        if (rc || pass == PASSES_MAX)
            break;
        rc = mailboxes_list(x);
    }
    return rc;
}

/* ---- scripts ---- */

static int script_export(struct user_export *x, const json_t *script)
{
    int rc = 0;
    bool is_renamed = false;
    buf_truncate(&x->data, 0);
    while (rc == 0 && buf_len(&x->data) < json_get_u64(script, "size")) {
        AUTO(admin_answer) piece = {};
        size_t had = buf_len(&x->data);
        rc = ask(x, "script",
                 json_pack("{s:I, s:I}", "id", (json_int_t)json_get_u64(script, "version"), "offset", (json_int_t)had),
                 &piece);
        if (rc)
            return rc;
        if (base64_decode(slice_str(json_get_text(piece.data, "data")), ADMIN_LINE_MAX, &x->data) ||
            buf_len(&x->data) == had)
            rc = malformed(x, "a malformed part of a script");
    }
    if (rc == 0)
        rc = archive_script_write(&x->archive, json_get_text(script, "name"), buf_slice(&x->data),
                                  json_get_bool(script, "active"), &is_renamed);
    x->renamed_scripts += is_renamed;
    return rc;
}

/* ---- calendars and contacts ---- */

static int collections_export(struct user_export *x, bool is_held)
{
    struct interchange_writer w = {0};
    struct admin_answer page;
    int rc = 0;
    buf_truncate(&x->data, 0);
    for (json_t *next = json_object(); next && (rc = ask(x, is_held ? "held-dav" : "dav", next, &page)) == 0;
         admin_answer_close(&page)) {
        const size_t n = interchange_write_page(&w, page.data, &x->data);
        *(is_held ? &x->held_items : w.format == WRITE_ICS ? &x->calendar_items : &x->contacts) += (json_int_t)n;
        if (json_get_bool(page.data, "last")) {
            json_auto_t *path = json_sprintf("%s%s", json_get_text(page.data, "file"), interchange_suffix(w.format));
            rc = (is_held ? archive_tree_file_write : archive_file_write)(&x->archive, json_string_value(path),
                                                                          buf_slice(&x->data));
            buf_clear(&x->data);
        }
        next = rc ? NULL : json_incref(json_object_get(page.data, "next"));
    }
    interchange_write_end(&w, &x->data);
    return rc;
}

/* ---- what a legal hold retains ---- */

/* x->data has the earlier pieces of the message, and is empty again after the last. */
static int held_piece_take(struct user_export *x, const json_t *row)
{
    const bool is_lost = json_is_null(json_object_get(row, "data"));
    buf_truncate(&x->data, json_get_u64(row, "offset") && !is_lost ? buf_len(&x->data) : 0);
    x->held_lost += is_lost;
    if (!is_lost && base64_decode(json_get_slice(row, "data"), ADMIN_LINE_MAX, &x->data))
        return malformed(x, "a malformed part of a message");
    if (is_lost || buf_len(&x->data) < json_get_u64(row, "size"))
        return 0;
    int rc = checksum_check(x, row, body_hash_of(buf_slice(&x->data)));
    rc = rc ? rc : archive_tree_file_write(&x->archive, json_get_text(row, "file"), buf_slice(&x->data));
    buf_truncate(&x->data, 0);
    x->held_messages++;
    return rc;
}

/* It comes last, so that it has what was deleted during the export. */
static int held_export(struct user_export *x)
{
    struct admin_answer page;
    int rc = 0;
    for (json_t *next = json_pack("{s:i}", "uid", 1); next && (rc = ask(x, "held", next, &page)) == 0;
         admin_answer_close(&page)) {
        const json_t *rows = json_object_get(page.data, "messages");
        const json_t *row = nullptr;
        for (size_t i = 0; i < json_array_size(rows) && rc == 0; i++)
            rc = held_piece_take(x, row = json_array_get(rows, i));
        const json_int_t offset = (json_int_t)buf_len(&x->data);
        next = rc || !json_get_bool(page.data, "more")
                   ? nullptr
                   : json_pack("{s:I, s:I, s:I}", "id", json_get_int(row, "id"), "uid",
                               json_get_int(row, "uid") + !offset, "offset", offset);
    }
    return rc ? rc : collections_export(x, true);
}

/* ---- the result ---- */

static void note_add(json_t *data, uint64_t count, const char *note)
{
    if (count)
        json_array_append_new(json_object_get(data, "notes"),
                              json_sprintf("%s: %llu", note, (unsigned long long)count));
}

static void notes_add(const struct user_export *x, json_t *data, uint64_t escaped)
{
    note_add(
        data, json_get_u64(data, "lost"),
        "INCOMPLETE: see mailctl status, repair with mailctl backup restore, and export to a new directory. Messages "
        "left out because no reachable node has their body");
    note_add(data, json_get_u64(data, "without_keywords"),
             x->archive.format == &archive_maildir
                 ? "A Maildir holds 26 keywords per mailbox; --format mbox has no such limit. Messages that lack some"
                 : "An mbox file cannot hold a keyword with a comma. Messages that lack one");
    note_add(data, json_get_u64(data, "altered"),
             "--format maildir keeps every byte. Messages that got a final line end or a \">\" in the mbox file");
    note_add(data, escaped,
             "mailctl import restores all names. Mailboxes whose names other programs will show escaped or shortened");
    note_add(data, json_array_size(x->extra_subscriptions),
             "Subscriptions to names that are not the user's mailboxes, which mailctl import ignores");
    note_add(data, x->renamed_scripts, "Sieve scripts whose file names are escaped or shortened");
    if (json_get_bool(x->account.data, "held"))
        admin_note(data,
                   json_sprintf("%s/legal-hold has what the legal hold retains. Leave it out of a copy for the user.",
                                x->archive.shown));
    else if (faccessat(x->archive.dir, "legal-hold", F_OK, 0) == 0)
        admin_incomplete(data,
                         json_sprintf("%s/legal-hold remains from a legal hold that has ended. Move it away before "
                                      "you give this copy to the user.",
                                      x->archive.shown));
    if (x->is_changing)
        json_array_append_new(json_object_get(data, "notes"),
                              json_string("Mail keeps arriving in this account: run the command again to add it."));
}

static json_t *result_make(const struct user_export *x)
{
    const struct archive *a = &x->archive;
    uint64_t lost = x->held_lost, altered = 0, without_keywords = 0, escaped = 0;
    for (size_t i = 0; i < a->mailbox_n; i++) {
        const struct archive_mailbox *m = &a->mailbox[i];
        lost += m->lost;
        altered += m->altered;
        without_keywords += m->without_keywords;
        escaped += !export_path_is_plain(m->path, m->name);
    }
    json_t *data = json_pack(
        "{s:s, s:s, s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:[]}", "address",
        json_get_text(x->account.data, "address"), "format", a->format->name, "path",
        json_sprintf("%s/%s", a->shown, a->format->directory), "mailboxes", (json_int_t)a->mailbox_n, "messages",
        (json_int_t)x->done, "size", (json_int_t)x->done_bytes, "added", (json_int_t)x->added, "scripts",
        (json_int_t)json_array_size(json_object_get(x->account.data, "scripts")), "lost", (json_int_t)lost, "altered",
        (json_int_t)altered, "without_keywords", (json_int_t)without_keywords, "notes");
    json_object_update_new(data, json_pack("{s:I, s:I, s:I, s:I}", "calendar_items", x->calendar_items, "contacts",
                                           x->contacts, "held_messages", (json_int_t)x->held_messages, "held_items",
                                           x->held_items));
    notes_add(x, data, escaped);
    return data;
}

static int account_export(struct user_export *x)
{
    struct archive *a = &x->archive;
    const json_t *scripts = json_object_get(x->account.data, "scripts");
    int rc = 0;
    for (size_t i = 0; i < a->mailbox_n; i++) {
        x->done += a->mailbox[i].messages;
        x->done_bytes += a->mailbox[i].size;
    }
    for (size_t i = 0; i < json_array_size(scripts) && rc == 0; i++)
        rc = script_export(x, json_array_get(scripts, i));
    if (rc == 0)
        rc = mail_export(x);
    if (rc == 0)
        rc = collections_export(x, false);
    if (rc == 0 && json_get_bool(x->account.data, "held"))
        rc = held_export(x);
    int saved = rc == 0 || x->node_failed ? archive_checkpoint(a, true) : 0;
    if (x->has_shown_progress)
        (void)fputs("\r\033[K", stderr);
    if (rc == 0 && saved == 0)
        return 0;
    struct err_detail cause = x->node_failed ? *x->error : a->error;
    rc = rc ? rc : saved;
    return err_set(x->error, rc, "%s%s", cause.text,
                   rc == ERR_CONFLICT || rc == ERR_NOTFOUND ? "" : ". Run the command again to resume");
}

static int archive_fill(struct user_export *x, json_t **data_r)
{
    const json_t *args = x->options->args;
    const struct archive_format *format =
        strcmp(json_get_text(args, "format"), "mbox") == 0 ? &archive_mbox : &archive_maildir;
    /* Not the address, which can change. */
    json_auto_t *owner = json_pack("{s:I, s:I}", "account", (json_int_t)json_get_u64(x->account.data, "account"),
                                   "created_ms", (json_int_t)json_get_u64(x->account.data, "created_ms"));
    int rc = archive_open(&x->archive, json_get_text(args, "dir"), format, owner);
    if (rc)
        *x->error = x->archive.error;
    else
        rc = account_export(x);
    *data_r = rc ? NULL : result_make(x);
    archive_close(&x->archive);
    return rc;
}

/* Tells the audit log how the export ended. The node has recorded its own errors. */
static void outcome_report(struct user_export *x, int rc, const json_t *data)
{
    struct admin_answer answer;
    struct err_detail ignored;
    AUTO_BUF why = {};
    json_t *args = json_object();
    if (rc)
        escape_text(slice_str(x->error->text), ESCAPE_LINE, &why);
    else if (json_get_u64(data, "lost") > 0)
        buf_append_str(&why, "incomplete: message bodies are lost");
    if (buf_len(&why) > 0)
        json_object_set_new(args, "error", json_stringn((const char *)buf_slice(&why).p, buf_len(&why)));
    x->error = &ignored;
    if (ask(x, "end", args, &answer) == 0)
        admin_answer_close(&answer);
    x->error = NULL;
}

int user_export_run(const struct options *o, json_t **data_r, struct err_detail *e)
{
    struct user_export x = {.options = o, .error = e, .extra_subscriptions = json_array()};
    int rc = connection_open(&x.connection, o, o->timeout_s, e);
    if (rc == 0)
        rc = ask(&x, "run", json_object(), &x.account);
    if (rc == 0) {
        rc = archive_fill(&x, data_r);
        if (!x.node_failed)
            outcome_report(&x, rc, rc ? NULL : *data_r);
        admin_answer_close(&x.account);
    }
    connection_close(&x.connection);
    body_hasher_drop(&x.hasher);
    buf_close(&x.data);
    json_decref(x.extra_subscriptions);
    mem_free(x.scanned);
    return rc;
}
