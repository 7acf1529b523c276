/* The file goes to maild, which compares it with what is and says what it would change. Passwords that it makes are written down
 * here before the users are: whoever exists has a password that somebody knows, wherever this is cut short. */
#include "ctl/apply.h"

#include "base/json.h"
#include "base/mem.h"
#include "base/task.h"
#include "base/utf8.h"
#include "protocol/admin/readable.h"
#include "protocol/admin/result.h"
#include "protocol/csv/apply_input.h"
#include "protocol/csv/csv.h"
#include "ctl/connection.h"
#include "ctl/preview.h"
#include "ctl/run.h"
#include "ctl/text_file.h"
#include "ctl/accounts.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PIECE_MAX = 128 * 1024 /* each octet may become six of JSON */, FILE_MAX = 256 << 20 };

struct talk {
    const struct options *o;
    struct connection c;
    struct admin_answer answer; /* to the last request */
    enum ctl_exit code;         /* of what went wrong */
    json_t *shown;              /* --json: the changes, a string each */
    json_t *notes;              /* about what was ignored or assumed in the file */
    FILE *passwords;            /* with --server: where generated passwords go */
    size_t skipped;             /* lines, with --skip-invalid */
    size_t without_address;     /* users that are left out */
    json_t *result;             /* the plan's "withheld" and "incomplete" */
    bool passwords_seen, passwords_failed;
};

/* Takes args. False: it failed, and code says how. */
static bool ask(struct talk *t, json_t *args)
{
    struct err_detail detail = {{0}};

    admin_answer_close(&t->answer);
    int rv = connection_ask(&t->c, t->o->verb->name, args, &t->answer, &detail);
    json_decref(args);
    if (rv != 0)
        t->code = ctl_fail(t->o, rv, detail.text, NULL);
    else if (t->answer.kind == ADMIN_ERROR)
        t->code = ctl_fail(t->o, t->answer.code, t->answer.text, t->answer.hint);
    return rv == 0 && t->answer.kind != ADMIN_ERROR;
}

static json_t *step(const struct talk *t, const char *name)
{
    const json_t *file = json_object_get(t->o->args, "file");

    return json_pack("{s:s, s:s}", "file", json_string_value(file), "step", name);
}

static json_int_t number(const struct talk *t, const char *name)
{
    return json_get_int(t->answer.data, name);
}

/* ---- there ---- */

static void notes_print(const struct talk *t)
{
    for (size_t i = 0; !t->o->json && i < json_array_size(t->notes); i++)
        fprintf(stderr, "Note: %s\n", json_string_value(json_array_get(t->notes, i)));
}

static bool is_table_name(const char *path)
{
    struct slice extension = slice_str(strrchr(path, '.'));
    return slice_ieq(extension, SLICE_LITERAL(".csv")) || slice_ieq(extension, SLICE_LITERAL(".tsv"));
}

static bool file_read(struct talk *t, struct buf *text)
{
    const char *path = json_get_string(t->o->args, "file");
    char full[PATH_MAX];
    struct apply_input in = {.is_table = is_table_name(path),
                             .skips_invalid = ctl_flag(t->o, "skip_invalid"),
                             .domain =
                                 slice_str(realpath(path, full) ? basename(dirname(full)) : ""), /* as in cPanel */
                             .notes = t->notes};
    struct err_detail why, error;
    int rv = text_file_read(path, FILE_MAX, text, &why);

    if (rv == 0)
        rv = apply_input_convert(text, &in, &why);
    t->skipped = in.n_skipped;
    t->without_address = in.n_without_address;
    notes_print(t);
    if (rv != 0) {
        err_set(&error, rv, "%s: %s", path, why.text);
        /* A file that cannot be opened has the exit status of a missing one. */
        t->code = ctl_fail(t->o, rv == ERR_DENIED ? ERR_NOTFOUND : rv, error.text,
                           rv == ERR_NOTFOUND ? "Create an accounts file with mailctl export >FILE."
                                              : "Nothing was changed.");
    }
    return rv == 0;
}

static bool piece_send(struct talk *t, struct slice piece)
{
    json_t *args = step(t, "text");

    json_object_set_new(args, "text", json_stringn((const char *)piece.p, piece.n));
    return ask(t, args);
}

static bool file_send(struct talk *t, struct slice rest)
{
    while (rest.n > 0) {
        struct slice piece = slice_first(rest, PIECE_MAX);
        while (piece.n < rest.n && piece.n > 0 && piece.p[piece.n - 1] != '\n')
            piece.n--;
        if (piece.n == 0) /* a longer line, such as a script, is split between characters */
            piece = utf8_cut(rest, PIECE_MAX);
        if (!piece_send(t, piece))
            return false;
        rest = slice_from(rest, piece.n);
    }
    return true;
}

/* ---- back ---- */

static void shown_add(struct talk *t, const char *text)
{
    for (size_t n; *text; text += n + (text[n] == '\n')) {
        n = strcspn(text, "\n");
        json_array_append_new(t->shown, json_stringn(text, n));
    }
}

/* An export is read by programs, and keeps its A-labels. */
static void lines_print(const struct talk *t, const char *text, FILE *to)
{
    AUTO_BUF shown = {};
    if (t->o->json || strcmp(t->o->verb->name, "export") == 0)
        buf_append_str(&shown, text);
    else
        readable_write(slice_str(text), &shown);
    ctl_print_escaped(to, buf_slice(&shown));
}

/* What the answer has of them, and all that follow. to NULL: into the answer of --json. */
static bool lines_take(struct talk *t, FILE *to)
{
    for (;;) {
        const char *text = json_get_string(t->answer.data, "text");
        if (text && (to == stdout || to == stderr))
            lines_print(t, text, to);
        else if (text && to)
            fputs(text, to);
        else if (text)
            shown_add(t, text);
        if (text && !json_get_bool(t->answer.data, "more"))
            return true;
        if (!ask(t, strcmp(t->o->verb->name, "export") != 0 ? step(t, "lines") : json_pack("{s:b}", "more", 1)))
            return false;
    }
}

static void progress(const json_t *told)
{
    fprintf(stderr, "\r\033[K%lld of %lld", (long long)json_get_int(told, "done"), (long long)json_get_int(told, "of"));
}

/* ---- new passwords ---- */

static FILE *passwords_open(struct talk *t)
{
    const char *path = json_get_string(t->o->args, "passwords");
    char error[512];

    if (!path)
        return stdout;
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    FILE *f = fd >= 0 ? fdopen(fd, "a") : NULL;
    if (!f) {
        snprintf(error, sizeof(error), "%s: %s", path, strerror(errno));
        t->code = ctl_fail(t->o, ERR_IO, error, "Nothing was changed.");
    }
    return f;
}

static bool passwords_flush(FILE *to)
{
    return fflush(to) == 0 && !ferror(to) && (to == stdout || fsync(fileno(to)) == 0);
}

/* A server sends them just before it makes the users, and again with the result. */
static void passwords_receive(struct connection *c, const json_t *passwords)
{
    struct talk *t = container_of(c, struct talk, c);
    AUTO_SECRET text = {};

    if (t->passwords_seen || json_array_size(passwords) == 0)
        return;
    t->passwords_seen = true;
    for (size_t i = 0; i < json_array_size(passwords); i++) {
        const char *address = "", *password = "";
        (void)json_unpack(json_array_get(passwords, i), "{s:s, s:s}", "address", &address, "password", &password);
        buf_printf(&text, "%s %s\n", address, password);
    }
    if (!t->passwords) /* the plan had none */
        t->passwords = passwords_open(t);
    if (t->passwords && t->passwords != stdout)
        fwrite(buf_slice(&text).p, 1, buf_len(&text), t->passwords);
    t->passwords_failed = !t->passwords || !passwords_flush(t->passwords);
    if (t->passwords == stdout || t->passwords_failed) { /* it is too late to stop */
        FILE *to = t->o->json ? stderr : stdout;
        fputs("\nNew passwords, shown only once:\n", to);
        buf_append_byte(&text, '\n');
        ctl_print_escaped(to, buf_slice(&text));
    }
}

/* Whoever reads them from a pipe has them before anybody is made, too. */
static bool passwords_take(struct talk *t)
{
    FILE *to = passwords_open(t);

    if (!to)
        return false;
    if (t->c.remote) {
        t->passwords = to;
        return true;
    }
    if (to == stdout)
        puts("\nNew passwords, shown only once:");
    bool good = ask(t, step(t, "passwords")) && lines_take(t, to);
    if (to == stdout)
        puts("");
    bool written = passwords_flush(to);
    if (to != stdout)
        fclose(to);
    if (good && !written)
        t->code = ctl_fail(t->o, ERR_IO, "cannot write the new passwords", "Nothing was changed.");
    return good && written;
}

/* ---- apply ---- */

static enum ctl_exit answer_show(struct talk *t, const char *what, json_int_t n)
{
    if (t->o->json) {
        json_auto_t *all = json_pack("{s:O, s:I}", "changes", t->shown, what, n);
        if (json_array_size(t->notes) > 0)
            json_object_set(all, "notes", t->notes);
        if (t->skipped > 0)
            json_object_set_new(all, "skipped", json_integer((json_int_t)t->skipped));
        json_object_update(all, t->result);
        char *text = json_dumps(all, JSON_INDENT(2));
        ctl_print_escaped(stdout, slice_str(text ? text : "null"));
        putchar('\n');
        free(text);
    } else if (n == 0 && !admin_is_incomplete(t->result)) {
        puts("Nothing to change: the cluster already matches the file.");
    } else {
        printf("%lld change%s %s.\n", (long long)n, n == 1 ? "" : "s", strcmp(what, "made") == 0 ? "made" : "to make");
        if (t->skipped > 0)
            printf("%zu invalid line%s skipped.\n", t->skipped, t->skipped == 1 ? "" : "s");
    }
    return fflush(stdout) == 0 ? ctl_incomplete_print(t->o, t->result) : CTL_FAILED;
}

static enum ctl_exit wrong(struct talk *t, int code, const char *rest)
{
    char error[128];
    json_int_t n = number(t, "wrong");

    json_array_clear(t->shown); /* the changes */
    if (!lines_take(t, t->o->json ? NULL : stderr))
        return t->code;
    snprintf(error, sizeof(error), "%lld line%s %s %s", (long long)n, n == 1 ? "" : "s", n == 1 ? "is" : "are", rest);
    return ctl_fail_lines(t->o, code, error, t->shown);
}

static enum ctl_exit run(struct talk *t)
{
    if (t->o->verb && !t->o->json && isatty(STDERR_FILENO))
        t->c.progress = progress;
    t->c.passwords = passwords_receive;
    bool good = ask(t, step(t, "run"));
    if (t->c.told)
        fputs("\r\033[K", stderr);
    if (!good)
        return t->code;
    if (t->passwords_failed)
        return ctl_fail(t->o, ERR_IO, "cannot write the new passwords to the file", "Copy them from above.");
    json_t *notes = json_object_get(t->answer.data, "notes");
    json_array_extend(t->notes, notes);
    for (size_t i = 0; !t->o->json && i < json_array_size(notes); i++)
        puts(json_string_value(json_array_get(notes, i)));
    return number(t, "wrong")
               ? wrong(t, ERR_CONFLICT, "rejected because of a limit or of concurrent changes: run the command again")
               : answer_show(t, "made", number(t, "made"));
}

static bool agreed(struct talk *t, const char *question, const json_t *preview)
{
    struct err_detail detail = {{0}};
    int rv = preview_wanted(t->o, question != NULL, &detail);

    if (rv > 0 && preview_print(preview) && !question)
        question = "Continue?";
    if (rv >= 0)
        rv = question ? preview_question(t->o, question, &detail) : 0;
    if (rv != 0)
        t->code = ctl_fail(t->o, rv, detail.text, NULL);
    return rv == 0;
}

static void kept_passwords_note(struct talk *t)
{
    json_int_t n = number(t, "passwords_kept");

    if (n == 0)
        return;
    json_t *note = passwords_kept_note(n);
    if (!t->o->json)
        fprintf(stderr, "Note: %s\n", json_string_value(note));
    json_array_append_new(t->notes, note);
}

static enum ctl_exit planned(struct talk *t)
{
    const char *asked = json_get_string(t->answer.data, "question");
    json_int_t changes = number(t, "changes");
    bool passwords = json_get_bool(t->answer.data, "passwords");

    if (number(t, "wrong") > 0)
        return wrong(t, ERR_INVALID, "invalid: nothing was changed");
    if (json_get_bool(t->answer.data, "one_zone") && !ctl_flag(t->o, "dry_run"))
        return ctl_fail(t->o, ERR_TIMEOUT, "the cluster matches the file, but a second zone has not confirmed that",
                        "Repeat the command later. See: mailctl status");
    kept_passwords_note(t);
    t->result =
        json_pack("{s:o*, s:O*}", "withheld", number(t, "withheld") ? json_integer(number(t, "withheld")) : NULL,
                  "incomplete", json_object_get(t->answer.data, "incomplete"));
    if (t->skipped > 0)
        admin_incomplete(t->result,
                         json_string("Invalid lines are left out. Correct them, and import the file again."));
    if (t->without_address > 0)
        admin_incomplete(t->result,
                         json_sprintf("Users without a usable address are left out: %zu. Give them an address "
                                      "or delete their rows, and import the file again.",
                                      t->without_address));
    char *question = asked ? mem_strdup(asked) : NULL;
    json_auto_t *preview = json_incref(json_object_get(t->answer.data, "preview"));
    bool good = lines_take(t, t->o->json ? NULL : stdout);
    fflush(stdout);
    if (good && (ctl_flag(t->o, "dry_run") || changes == 0))
        t->code = answer_show(t, "to_make", changes);
    else if (good && passwords && t->o->json && !json_object_get(t->o->args, "passwords"))
        t->code = ctl_fail(t->o, ERR_INVALID, "with --json, generated passwords require --passwords FILE", NULL);
    else if (good && agreed(t, question, preview) && (!passwords || passwords_take(t)))
        t->code = run(t);
    mem_free(question);
    return t->code;
}

static json_t *plan(const struct talk *t)
{
    static const char *const names[] = {"prune", "prune_users", "restore_access"};
    json_t *args = step(t, "plan");

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (json_object_get(t->o->args, names[i]))
            json_object_set(args, names[i], json_object_get(t->o->args, names[i]));
    return args;
}

/* --skip-invalid: blanks the lines that the plan has refused, and notes why. False: there are none, or it failed. */
static bool invalid_lines_drop(struct talk *t, struct buf *text)
{
    const json_t *details = json_object_get(t->answer.data, "error_details");
    const size_t before = t->skipped;
    for (size_t i = 0; i < json_array_size(details); i++) {
        const char *code = json_get_string(json_array_get(details, i), "code");
        if (code && strcmp(code, "alias-conflict") == 0) /* skipping one row would give its mail to the other */
            return false;
    }
    for (struct csv_cursor at = {buf_slice(text), 1}; ctl_flag(t->o, "skip_invalid") && at.rest.n > 0;) {
        const unsigned line = at.line;
        const struct slice row = csv_line_take(&at);
        for (size_t i = 0; i < json_array_size(details) && slice_trim(row).n > 0; i++)
            if (json_get_int(json_array_get(details, i), "line") == line) {
                memset((void *)(uintptr_t)row.p, ' ', row.n);
                t->skipped++;
            }
    }
    if (t->skipped == before || !lines_take(t, t->o->json ? NULL : stderr))
        return false;
    json_array_extend(t->notes, t->shown);
    json_array_clear(t->shown);
    return true;
}

static bool talk_begin(struct talk *t, const struct options *o)
{
    struct err_detail detail;
    *t = (struct talk){.o = o, .shown = json_array(), .notes = json_array()};
    int rv = connection_open(&t->c, o, o->timeout_s, &detail);

    if (rv != 0)
        t->code = ctl_fail(o, rv, detail.text, NULL);
    return rv == 0;
}

static enum ctl_exit talk_end(struct talk *t)
{
    admin_answer_close(&t->answer);
    connection_close(&t->c);
    if (t->passwords && t->passwords != stdout)
        fclose(t->passwords);
    json_decref(t->shown);
    json_decref(t->notes);
    json_decref(t->result);
    return t->code;
}

enum ctl_exit apply_file(const struct options *o)
{
    struct talk t;
    AUTO_SECRET text = {};

    bool good = talk_begin(&t, o) && file_read(&t, &text);
    do
        good = good && file_send(&t, buf_slice(&text)) && ask(&t, plan(&t));
    while (good && invalid_lines_drop(&t, &text));
    if (t.code == CTL_OK)
        t.code = planned(&t);
    return talk_end(&t);
}

enum ctl_exit apply_export(const struct options *o)
{
    struct talk t;

    if (talk_begin(&t, o) && ask(&t, json_pack("{s:b}", "hashes", ctl_flag(o, "hashes"))) && lines_take(&t, stdout) &&
        (fflush(stdout) != 0 || ferror(stdout)))
        t.code = ctl_fail(o, ERR_IO, "cannot write the output", NULL);
    return talk_end(&t);
}
