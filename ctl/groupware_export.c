#include "ctl/groupware_export.h"

#include "base/file.h"
#include "base/hash.h"
#include "base/json.h"
#include "ctl/connection.h"
#include "ctl/groupware_command.h"
#include "ctl/import_report.h"
#include "ctl/source/files.h"
#include "protocol/admin/groupware.h"
#include "protocol/interchange/writer.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

struct exporter {
    const struct options *options;
    const struct moving *who; /* from: the path */
    struct connection connection;
    json_t *common; /* the arguments of every step */
    struct interchange_writer writer;
    struct arena arena;
    struct buf text;
    json_int_t collections, items;
    struct err_detail e;
};

/* ---- files ---- */

/* Creates it and its parents if needed. Returns its descriptor, or -1 with errno. */
static int directory_open(struct arena *a, const char *path)
{
    int fd = path_open(path, O_RDONLY | O_DIRECTORY);
    if (fd >= 0 || errno != ENOENT || strcmp(path, ".") == 0)
        return fd;
    const int parent = directory_open(a, dirname(arena_str(a, slice_str(path))));
    if (parent < 0)
        return -1;
    const int error = mkdirat(parent, basename(arena_str(a, slice_str(path))), 0700) ? errno : 0;
    close(parent);
    errno = error;
    return error ? -1 : path_open(path, O_RDONLY | O_DIRECTORY);
}

static int text_save(struct exporter *x, const char *path)
{
    char temporary[32];
    uint32_t serial;
    random_bytes(&serial, sizeof serial);
    snprintf(temporary, sizeof temporary, ".export-%08x", serial);
    const char *name = basename(arena_str(&x->arena, slice_str(path)));
    const int dir = directory_open(&x->arena, dirname(arena_str(&x->arena, slice_str(path))));
    const int error = dir < 0 ? errno : file_replace_at(dir, temporary, dir, name, buf_slice(&x->text), FILE_DURABLE);
    if (dir >= 0)
        close(dir);
    buf_clear(&x->text);
    return error ? err_set(&x->e, ERR_IO, "cannot write %s: %s", path, strerror(error)) : 0;
}

static bool has_suffix(const char *path, enum writer_format format)
{
    const char *dot = strrchr(path, '.');
    return dot && strcasecmp(dot, interchange_suffix(format)) == 0;
}

static enum writer_format format_of(const struct options *o)
{
    const char *format = json_get_string(o->args, "format");
    if (!groupware_is_contacts(o))
        return WRITE_ICS;
    if (!format)
        return has_suffix(json_get_string(o->args, "to"), WRITE_OUTLOOK_CSV) ? WRITE_OUTLOOK_CSV : WRITE_VCF;
    return strcmp(format, "outlook") == 0  ? WRITE_OUTLOOK_CSV
           : strcmp(format, "google") == 0 ? WRITE_GOOGLE_CSV
                                           : WRITE_VCF;
}

/* ---- one user ---- */

/* Takes the reference to args. */
static int ask(struct exporter *x, const char *step, json_t *args, json_t **data_r)
{
    AUTO(admin_answer) a = {};
    json_object_update(args, x->common);
    json_object_set_new(args, "step", json_string(step));
    int rc = connection_ask(&x->connection, x->options->verb->name, args, &a, &x->e);
    json_decref(args);
    if (rc)
        return rc;
    if (a.kind == ADMIN_ERROR)
        rc = err_set(&x->e, a.code, "%s", a.text);
    else if (data_r)
        *data_r = json_incref(a.data);
    return rc;
}

static int page_take(struct exporter *x, const json_t *page)
{
    const char *only = json_get_string(x->options->args, "only");
    const bool is_last = json_get_bool(page, "last");
    if (only && !slice_eq(slice_str(only), json_get_slice(page, "name")))
        return 0;
    x->collections += is_last;
    x->items += (json_int_t)interchange_write_page(&x->writer, page, &x->text);
    if (!is_last || x->writer.is_one_file)
        return 0;
    json_auto_t *path =
        json_sprintf("%s/%s%s", x->who->from, json_get_string(page, "file"), interchange_suffix(x->writer.format));
    return text_save(x, json_string_value(path));
}

static int pages_take(struct exporter *x)
{
    const char *only = json_get_string(x->options->args, "only");
    int rc = 0;
    if (x->writer.is_one_file)
        interchange_write_begin(&x->writer, slice_str(only), SLICE_LITERAL(""), &x->text);
    for (json_t *next = json_object(), *page = NULL; next && (rc = ask(x, "dav", next, &page)) == 0;
         json_decref(page)) {
        rc = json_get_string(page, "file") ? page_take(x, page) : 0;
        next = rc ? NULL : json_incref(json_object_get(page, "next"));
    }
    interchange_write_end(&x->writer, &x->text);
    if (rc == 0 && only && x->collections == 0)
        rc = err_set(&x->e, ERR_NOTFOUND, "%s has no calendar or address book named %s", x->who->account, only);
    return rc == 0 && x->writer.is_one_file ? text_save(x, x->who->from) : rc;
}

static int user_export(struct exporter *x)
{
    json_auto_t *start = NULL;
    int rc = connection_open(&x->connection, x->options, x->options->timeout_s, &x->e);
    x->common = json_pack("{s:s, s:s, s:O*}", "user", x->who->account, "to", x->who->from, "deleted",
                          json_object_get(x->options->args, "deleted"));
    if (rc == 0 && (rc = ask(x, "run", json_object(), &start)) == 0) {
        json_object_set(x->common, "account", json_object_get(start, "account"));
        json_object_set(x->common, "ticket", json_object_get(start, "ticket"));
        rc = pages_take(x);
        const struct err_detail why = x->e;
        (void)ask(x, "end", json_pack("{s:o*}", "error", rc ? report_string(why.text) : NULL),
                  NULL); /* for the audit log */
        x->e = why;
    }
    json_decref(x->common);
    connection_close(&x->connection);
    arena_close(&x->arena);
    buf_close(&x->text);
    return rc;
}

/* ---- all ---- */

static int users_take(const struct options *o, struct accounts *a, struct err_detail *e)
{
    const struct moving m = {.account = json_get_string(o->args, "user"), .from = json_get_string(o->args, "to")};
    if (!m.account == !(json_get_bool(o->args, "all") || json_get_string(o->args, "domain")))
        return err_set(e, ERR_INVALID, "specify either --user ADDRESS, --domain DOMAIN or --all");
    if (strcmp(m.from, "-") == 0 || groupware_is_server(m.from))
        return err_set(e, ERR_INVALID, "TO must be a file or a directory, such as ./%s", m.from);
    for (enum writer_format f = WRITE_ICS; f <= WRITE_OUTLOOK_CSV; f++)
        if (has_suffix(m.from, f) && !has_suffix(m.from, format_of(o)))
            return err_set(e, ERR_INVALID, "a file of this format must end with %s", interchange_suffix(format_of(o)));
    if (!m.account)
        return groupware_users_list(o, m, false, a, e);
    accounts_add(a, &m);
    return 0;
}

int groupware_export_run(const struct options *o, json_t **data_r, struct err_detail *e)
{
    AUTO(accounts) users = {};
    json_auto_t *rows = json_array(), *notes = json_array();
    const bool shows_progress = !o->json && isatty(STDERR_FILENO);
    bool is_whole = true;
    int rc = users_take(o, &users, e);
    for (size_t i = 0; i < users.n && rc == 0; i++) {
        struct exporter x = {
            .options = o,
            .who = &users.at[i],
            .writer = {.format = format_of(o), .is_one_file = has_suffix(users.at[i].from, format_of(o))}};
        if (shows_progress)
            fprintf(stderr, "exporting: user %zu of %zu", i + 1, users.n);
        const int status = user_export(&x);
        fputs(shows_progress ? "\r\033[K" : "", stderr);
        is_whole &= status == 0;
        if (status && json_get_string(o->args, "user"))
            rc = err_set(e, status, "%s", x.e.text);
        if (x.writer.omitted)
            json_array_append_new(notes, json_sprintf("%s: CSV cannot hold groups. Left out: %llu", x.who->account,
                                                      (unsigned long long)x.writer.omitted));
        json_array_append_new(rows,
                              json_pack("{s:s, s:s, s:I, s:I, s:o}", "user", x.who->account, "path", x.who->from,
                                        "collections", x.collections, "items", x.items - (json_int_t)x.writer.omitted,
                                        "error", report_string(status ? x.e.text : "")));
    }
    *data_r = rc ? NULL : json_pack("{s:O, s:O, s:b}", "users", rows, "notes", notes, "whole", is_whole);
    return rc;
}
